// The broker as the scenarios reach it behind the console's back: its API, and real clients.

import assert from "node:assert/strict";

import { amqplib, mqtt, nats } from "./packages.js";
import { until } from "./waiting.js";

export const ORIGIN = `http://127.0.0.1:${process.env.HTTP_PORT}`;

export function call(method, path, body, login = "guest:guest") {
  const headers = { Authorization: `Basic ${Buffer.from(login).toString("base64")}` };
  return fetch(`${ORIGIN}/api/${path}`, { method, headers, body: JSON.stringify(body) });
}

/** The document at a path, or null if there is none. */
export async function look(path) {
  const response = await call("GET", path);
  assert.ok([200, 404].includes(response.status), `${path}: ${response.status}`);
  return response.ok ? response.json() : null;
}

export async function put(path, body) {
  const response = await call("PUT", path, body);
  assert.ok(response.ok, `${path}: ${await response.text()}`);
}

export async function addUser(name, tags, rights) {
  await put(`users/${encodeURIComponent(name)}`, { password: "secret", tags });
  await put(`permissions/%2F/${encodeURIComponent(name)}`, { configure: rights, write: rights, read: rights });
}

export async function amqpClient(name) {
  const clientProperties = { connection_name: name };
  const connection = await amqplib.connect(`amqp://127.0.0.1:${process.env.AMQP_PORT}`, { clientProperties });
  return { connection, channel: await connection.createConfirmChannel() };
}

export const { channel } = await amqpClient("checkout");

export const queue = (name) => look(`queues/%2F/${encodeURIComponent(name)}`);

export function holds(name, count) {
  return until(`${count} messages in ${name}`, async () => (await queue(name)).messages_ready === count);
}

/** Declares a queue with that many messages in it. */
export async function fill(name, count, options = {}) {
  await channel.assertQueue(name, options);
  for (let order = 0; order < count; order++) channel.sendToQueue(name, Buffer.from(JSON.stringify({ order })));
  await channel.waitForConfirms();
}

/** Has that many messages of a new queue `origin` rejected into `destination`. */
export async function reject(origin, destination, count) {
  await channel.assertQueue(destination);
  await fill(origin, count, { deadLetterExchange: "", deadLetterRoutingKey: destination });
  for (let done = 0; done < count; done++) channel.reject(await channel.get(origin), false);
}

export async function mqttMember(clientId, filter, properties = {}) {
  const options = { clientId, protocolVersion: 5, reconnectPeriod: 0, properties };
  const client = await mqtt.connectAsync(`mqtt://127.0.0.1:${process.env.MQTT_PORT}`, options);
  await client.subscribeAsync(filter, { qos: 1 });
  return client;
}

export async function natsMember(name, subject, group) {
  const client = await nats.connect({ servers: `127.0.0.1:${process.env.NATS_PORT}`, name, reconnect: false });
  client.subscribe(subject, { queue: group, callback() {} });
  await client.flush();
}

/** A consumer that acknowledges each message after `workMs`, or never. */
export async function amqpMember(consumerTag, group, prefetch, workMs) {
  const { channel: own } = await amqpClient(consumerTag);
  await own.prefetch(prefetch);
  await own.consume(group, (message) => workMs && setTimeout(() => own.ack(message), workMs), { consumerTag });
}
