// Declares, feeds, purges and deletes a group.

import { path, request } from "../broker.js";
import { ask } from "../parts/dialog.js";
import { choice, field, typedObject } from "../parts/fields.js";
import { address, groupAddress } from "../route.js";
import { counted } from "../wording.js";

const QUEUE_TYPES = [["", "Durable, as the vhost prefers"], ["quorum", "Replicated"], ["classic", "On one node"]];

/** AMQP's delivery mode of a message that is to be kept. */
const PERSISTENT = 2;

export function declareGroup(vhosts) {
  ask({
    title: "Declare a group",
    fields: [
      field("Name", { name: "name", required: true }),
      choice("Vhost", { name: "vhost", required: true }, vhosts),
      choice("Storage", { name: "type" }, QUEUE_TYPES),
      field("Topics", { name: "topics", placeholder: "jobs.*" }, "Optional. Binds it to amq.topic, for all protocols."),
      field("Arguments", { name: "settings", rows: 2, placeholder: '{"x-max-length": 10000}' }, "Optional, as JSON."),
    ],
    verb: "Declare",
    async perform({ name, vhost, type, topics, settings }) {
      const all = { ...typedObject("Arguments", settings), ...(type && { "x-queue-type": type }) };
      await request("PUT", path`api/queues/${vhost}/${name}`, { durable: true, arguments: all });
      if (topics) await bind(vhost, name, topics);
      location.assign(groupAddress({ vhost, name }));
      return `Declared “${name}”.`;
    },
  });
}

async function bind(vhost, name, topics) {
  try {
    await request("POST", path`api/bindings/${vhost}/e/amq.topic/q/${name}`, { routing_key: topics });
  } catch (failure) {
    throw new Error(`The group is declared, but binding it failed: ${failure.message}`);
  }
}

export function publishTo({ vhost, name }) {
  ask({
    title: `Publish to “${name}”`,
    text: "The message goes straight to this group, and a member gets it like any other.",
    fields: [
      field("Body", { name: "payload", rows: 4 }),
      field("Headers", { name: "headers", rows: 2, placeholder: '{"test": true}' }, "Optional, as JSON."),
    ],
    verb: "Publish",
    async perform({ payload, headers }) {
      const properties = { delivery_mode: PERSISTENT, headers: typedObject("Headers", headers) };
      const message = { routing_key: name, payload, payload_encoding: "string", properties };
      const { routed } = await request("POST", path`api/exchanges/${vhost}/amq.default/publish`, message);
      if (!routed) throw new Error("No group took the message.");
      return `Published to “${name}”.`;
    },
  });
}

export function purgeGroup({ vhost, name, ready }) {
  ask({
    title: `Purge “${name}”?`,
    text: `All that waits in it is dropped for good: ${counted(ready, "message")} just now. What members hold stays.`,
    verb: "Purge",
    destroys: true,
    async perform() {
      await request("DELETE", path`api/queues/${vhost}/${name}/contents`);
      return `Purged “${name}”.`;
    },
  });
}

export function deleteGroup({ vhost, name, ready, delayed, unacked, members, is_away: isAway }) {
  const content = isAway
    ? "Its node is down, so nobody knows what is in it."
    : `Just now it has ${counted(ready + delayed + unacked, "message")} and ${counted(members.length, "member")}.`;
  ask({
    title: `Delete “${name}”?`,
    text: `The group is removed from vhost ${vhost} for good, with its bindings and messages. ${content}`,
    verb: "Delete",
    destroys: true,
    async perform() {
      await request("DELETE", path`api/queues/${vhost}/${name}`);
      location.assign(address("groups"));
      return `Deleted “${name}”.`;
    },
  });
}
