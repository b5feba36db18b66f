// A small shop, so that every page has something to show.

import { addUser, amqpMember, channel, fill, mqttMember, natsMember, put, reject } from "./broker.js";

/** All pages, by the names of their pictures. */
export const PAGES = {
  overview: "overview",
  groups: "groups",
  group: "group?vhost=%2F&name=orders",
  "dead-letters": "dead-letters",
  connections: "connections",
  cluster: "cluster",
  events: "events",
  policies: "policies",
  users: "users",
};

/** `orders` has members of three protocols, `invoices` one that never acknowledges, and `parked` dead letters. */
export async function setScene() {
  await fill("invoices", 40);
  await amqpMember("billing", "invoices", 5);
  await channel.assertQueue("orders");
  await channel.bindQueue("orders", "amq.topic", "orders.*");
  await amqpMember("warehouse", "orders", 64, 400);
  await mqttMember("packing-robot", "$share/orders/orders/+", { receiveMaximum: 32 });
  await natsMember("dispatch", "orders.*", "orders");
  await mqttMember("cold-store", "$share/climate/sensors/#");
  await reject("payments", "parked", 3);
  await addUser("grafana", "monitoring", "");
  await addUser("shop", "", "^(orders|payments)");
  const definition = { "max-length": 100_000, overflow: "reject-publish" };
  await put("policies/%2F/bounded", { pattern: "^orders", "apply-to": "queues", definition });
}
