// Connections, users, policies and nodes.

import assert from "node:assert/strict";

import { ORIGIN, call, fill, look, mqttMember, queue } from "../broker.js";
import { within } from "../waiting.js";

async function connections(tab) {
  const client = await mqttMember("unwanted", "news");
  const peer = `127.0.0.1:${client.stream.localPort}`;
  const closed = new Promise((resolve) => client.once("close", resolve));
  await tab.signIn();
  await tab.visit("connections?page=9");
  await tab.row("warehouse", "AMQP").waitFor();
  await tab.row(peer, "MQTT").waitFor();
  await tab.act(`Close ${peer}`);
  await within("the end of the connection", closed);
  await tab.row(peer).waitFor({ state: "detached" });
}

async function users(tab) {
  await tab.signIn();
  await tab.visit("users");
  await tab.press("Add a user");
  await tab.submit({ Name: "shop", Password: "engine" });
  await tab.sees("There is a user “shop” already.");
  await tab.submit({ Name: "ada" });
  await tab.act("Permit ada", { Configure: "", Write: "^ada" });
  await tab.press("Edit ada");
  await tab.dialog.getByLabel("monitoring").check();
  await tab.submit();
  await tab.row("ada", "monitoring").waitFor();
  const whoami = await call("GET", "whoami", undefined, "ada:engine");
  assert.deepEqual((await whoami.json()).tags, ["monitoring"], "the password outlasts a change of tags");
  await tab.act("Change ada in /", { Read: "^news" });
  const { configure, write, read } = await look("permissions/%2F/ada");
  assert.deepEqual([configure, write, read], ["", "^ada", "^news"]);
  await tab.act("Revoke ada in /");
  assert.equal(await look("permissions/%2F/ada"), null);
  await tab.act("Delete ada");
  assert.equal(await look("users/ada"), null);
}

async function policies(tab) {
  await fill("ruled", 0);
  await tab.signIn();
  await tab.visit("policies");
  await tab.act("Add a policy", { Name: "short", Pattern: "^ruled$", Definition: '{"max-length": 5}' });
  assert.deepEqual((await queue("ruled")).effective_policy_definition, { "max-length": 5 });
  await tab.act("Edit short", { Priority: "3" });
  const { priority, pattern, definition } = await look("policies/%2F/short");
  assert.deepEqual([priority, pattern, definition], [3, "^ruled$", { "max-length": 5 }]);
  await tab.act("Delete short");
  assert.equal((await queue("ruled")).policy, null);
}

/** Lag and a full disk are written into the broker's answers: this is about showing them. */
async function cluster(tab) {
  const first = tab.page.getByRole("region", { name: "Node 1" });
  const seen = await (await fetch(`${ORIGIN}/v1/cluster`)).json();
  seen.nodes.push({ ...seen.nodes[0], node: 9, behind: 4_200 });
  const resources = (await look("nodes")).map((node) => ({ ...node, disk_free_alarm: true }));
  await tab.signIn();
  await tab.visit("cluster");
  await tab.sees("running", first);
  await tab.sees(/\d .iB free/, first);
  await tab.page.route("**/v1/cluster", (route) => route.fulfill({ json: seen }));
  await tab.page.route("**/api/nodes", (route) => route.fulfill({ json: resources }));
  await tab.sees("4,200 entries behind", tab.page.getByRole("region", { name: "Node 9" }));
  await tab.sees("it does not answer");
  await tab.sees("full", first);
}

export const administration = {
  "a connection is closed": connections,
  "a user is added, permitted, changed and deleted": users,
  "a policy is added, changed and deleted": policies,
  "the cluster shows resources, lag and alarms": cluster,
};
