// Shows the first messages of a group, and why they died if they did.
//
// Headers are written by publishers, so nothing in them is trusted to have the form that it should.

import { path, request } from "../broker.js";
import { tags } from "../drawing.js";
import { PEEK_BYTES_MAX, PEEK_MESSAGES, PEEK_MESSAGES_MAX } from "../limits.js";
import { ask } from "../parts/dialog.js";
import { field } from "../parts/fields.js";
import { badge, empty, facts } from "../parts/layout.js";
import { counted, size, spelled } from "../wording.js";

const { details, div, li, ol, pre, span, strong, summary } = tags;

const DEATHS = new Map([
  ["rejected", "Rejected"],
  ["expired", "Expired"],
  ["maxlen", "Over the length limit"],
  ["delivery_limit", "Tried too often"],
]);

export function peekInto({ vhost, name }) {
  const range = { type: "number", min: 1, max: PEEK_MESSAGES_MAX, required: true };
  ask({
    title: `Peek into “${name}”`,
    text: "The first messages are taken and put back. That marks them as redelivered.",
    fields: field("How many", { name: "count", ...range, value: PEEK_MESSAGES }),
    verb: "Peek",
    dismissal: "Close",
    async perform({ count }, { report }) {
      const wish = { count: Number(count), ackmode: "ack_requeue_true", encoding: "auto", truncate: PEEK_BYTES_MAX };
      const messages = await request("POST", path`api/queues/${vhost}/${name}/get`, wish);
      report(messages.length > 0
        ? ol({ class: "messages", tabindex: 0, "aria-label": "Messages" }, messages.map(describe))
        : empty("No message waits", "What members hold cannot be seen."));
    },
  });
}

function describe(message) {
  const { headers = {}, ...properties } = message.properties;
  const all = [...Object.entries(properties), ...Object.entries(headers)];
  return li({},
    div("badges",
      strong({}, message.routing_key),
      span("muted", `by ${message.exchange || "the default exchange"} · ${size(message.payload_bytes)}`),
      death(headers["x-death"]?.[0]),
      message.redelivered && badge("redelivered"),
      message.payload_encoding === "base64" && badge("base64"),
      message.payload_bytes > PEEK_BYTES_MAX && badge(`first ${size(PEEK_BYTES_MAX)}`),
    ),
    pre({}, message.payload),
    all.length > 0
      && details({}, summary({}, "Properties and headers"), facts(all.map(([name, value]) => [name, spelled(value)]))),
  );
}

function death(last) {
  if (!last?.reason || !last.queue) return null;
  const times = Number.isFinite(last.count) && last.count > 1 ? `, ${counted(last.count, "time")}` : "";
  return badge(`${DEATHS.get(last.reason) ?? spelled(last.reason)} in ${spelled(last.queue)}${times}`, "warning");
}
