// Groups and their messages. What the console says it has done is checked at the broker.

import assert from "node:assert/strict";

import { channel, fill, holds, look, mqttMember, natsMember, put, queue, reject } from "../broker.js";
import { until } from "../waiting.js";

async function members(tab) {
  await tab.signIn();
  await tab.visit("groups");
  await tab.row("AMQP", "MQTT", "NATS").getByRole("link", { name: "orders" }).click();
  await tab.row("AMQP", "warehouse").getByRole("cell", { name: "64", exact: true }).waitFor();
  await tab.row("MQTT", "packing-robot", "orders/+").waitFor();
  await tab.row("NATS", "Takes messages").waitFor();
  await tab.sees("amq.topic orders.*");
  await natsMember("stray", "sensors.>", "climate");
  await tab.visit("groups");
  await tab.row("climate", "MQTT").getByRole("link").click();
  await tab.row("cold-store").waitFor();
  await tab.sees("look alike");
  await tab.sees("Other groups of this name");
}

async function findings(tab) {
  const says = (hasText) => tab.page.locator(".callout", { hasText }).count();
  await mqttMember("mistyped", "$share/meters/metres/+");
  await fill("forgotten", 7);
  await tab.signIn();
  await until("a finding about the filter", () => {
    channel.publish("amq.topic", "meters.gas", Buffer.from("1"));
    return says(/metres.*mistyped/);
  });
  await until("a finding about the queue", () => says("forgotten: nobody reads it"));
  await channel.deleteQueue("forgotten");
  await tab.page.getByRole("link", { name: "Open group invoices" }).first().click();
  await tab.row("billing", "Skipped: ").waitFor();
  await tab.sees("35 messages wait, and every member is skipped");
  await tab.page.getByRole("img", { name: "Depth: at most 35 " }).waitFor();
}

async function life(tab) {
  await tab.signIn();
  await tab.visit("groups");
  await tab.press("Declare a group");
  await tab.submit({ Name: "trial", Topics: "trial.*", Arguments: "{" });
  await tab.sees("Arguments must be JSON");
  await tab.submit({ Arguments: '{"x-max-length": 9}' });
  await tab.sees("amq.topic trial.*");
  assert.equal((await queue("trial")).arguments["x-max-length"], 9);

  await tab.act("Publish", { Body: "Grüße", Headers: '{"test": 7}' });
  await tab.press("Peek");
  await tab.submit();
  await tab.sees("Grüße", tab.dialog);
  await tab.press("Close");
  await holds("trial", 1);
  const { content, properties } = await channel.get("trial", { noAck: true });
  assert.deepEqual([content.toString(), properties.headers.test], ["Grüße", 7]);

  await fill("trial", 4, { maxLength: 9 });
  await tab.press("Purge");
  await tab.press("Cancel");
  await holds("trial", 4);
  await tab.act("Purge");
  await holds("trial", 0);

  await tab.act("Delete");
  assert.equal(await queue("trial"), null);
  await tab.visitGroup("trial");
  await tab.page.getByRole("link", { name: "See who did it" }).click();
  await tab.row("group.deleted", "trial", "guest").waitFor();
}

async function move(tab) {
  await fill("source", 1_020);
  await fill("target", 0);
  await tab.signIn();
  await tab.visitGroup("source");
  await tab.press("Move");
  await tab.submit({ "To the queue": "nowhere" });
  await tab.sees("Stopped after 0 messages");
  await holds("source", 1_020);
  await tab.submit({ "To the queue": "target", "How many": "1010" });
  await tab.dialog.waitFor({ state: "detached" });
  await holds("target", 1_010);
  await holds("source", 10);
  assert.equal((await channel.get("target", { noAck: true })).content.toString(), '{"order":0}');
}

async function deadLetters(tab) {
  await reject("mails", "failed", 2);
  await reject("texts", "failed", 1);
  // This one dies again as soon as it is back.
  await fill("doomed", 1, { messageTtl: 0, deadLetterExchange: "", deadLetterRoutingKey: "failed" });
  await holds("failed", 4);
  await tab.signIn();
  await tab.visit("dead-letters");
  await tab.row("failed", "mails", "texts").waitFor();
  assert.equal(await tab.row("invoices").count(), 0);
  await tab.press("Peek failed");
  await tab.submit();
  await tab.sees("Rejected in texts");
  await tab.sees("Expired in doomed");
  await tab.press("Close");
  await holds("failed", 4);
  await tab.act("Send back failed");
  await Promise.all([holds("mails", 2), holds("texts", 1), holds("failed", 1)]);
}

async function listing(tab) {
  for (let number = 10; number < 62; number++) await fill(`shelf-${number}`, number === 33 ? 2 : 0);
  await put("vhosts/annex", {});
  await put("permissions/annex/guest", { configure: ".*", write: ".*", read: ".*" });
  await put("queues/annex/shelf-99", {});
  await tab.signIn();
  await tab.visit("groups");
  await tab.fill({ "Search groups": "shelf-" });
  await tab.sees("Page 1 of 2 · 53 groups");
  assert.equal(await tab.row().count(), 50);
  await tab.press("Next");
  await tab.sees("shelf-60", tab.row().first());
  await tab.press("Ready");
  await tab.sees("shelf-33", tab.row().first());
  await tab.page.getByLabel("Vhost").selectOption("annex");
  await tab.row().first().getByRole("link", { name: "shelf-99" }).click();
  await tab.act("Delete");
  assert.deepEqual(await look("queues/annex"), []);
  await tab.fill({ "Search groups": "no such name" });
  await tab.sees("No group matches");
}

export const groups = {
  "a group shows its members of three protocols, and groups that look alike": members,
  "findings name a mistyped filter and an unread queue, and lead to the member that never acknowledges": findings,
  "a group is declared, fed, peeked into, purged and deleted, and the events say by whom": life,
  "more messages are moved than one call takes, and none to a queue that is not there": move,
  "dead letters say why they died, and each goes back to its own queue": deadLetters,
  "groups are searched, paged, sorted and chosen by vhost": listing,
};
