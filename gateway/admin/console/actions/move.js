// Moves messages to another queue, or dead letters back to where they died.
//
// Never more are moved than waited at the start, so letters that die again at once do not go round for ever.

import { path, read, request } from "../broker.js";
import { tags } from "../drawing.js";
import { MOVE_MESSAGES_MAX } from "../limits.js";
import { ask } from "../parts/dialog.js";
import { field } from "../parts/fields.js";
import { counted, number } from "../wording.js";

const { label, progress } = tags;

const COUNT_FIELD = field("How many", { name: "count", type: "number", min: 1, placeholder: "All that wait" });

export function moveFrom(group) {
  ask({
    title: `Move messages from “${group.name}”`,
    text: "They leave this group in their order, and join the end of the other one.",
    fields: [field("To the queue", { name: "to", required: true }, `One in vhost ${group.vhost}.`), COUNT_FIELD],
    verb: "Move",
    perform: async ({ to, count }, dialog) => `Moved ${await move(group, { to }, count, dialog)} to “${to}”.`,
  });
}

export function sendBack(group) {
  ask({
    title: `Send back from “${group.name}”`,
    text: "Each dead letter goes to the queue in which it last died. Mend the cause first, or it comes here again.",
    fields: COUNT_FIELD,
    verb: "Send back",
    perform: async ({ count }, dialog) => `Sent ${await move(group, { back: true }, count, dialog)} back.`,
  });
}

/** Says how many were moved. Closing the dialog stops it after the call that is on its way. */
async function move({ vhost, name }, destination, wanted, { report, isOpen }) {
  const { messages_ready: ready } = await read(path`api/queues/${vhost}/${name}`, { columns: "messages_ready" });
  if (!ready) throw new Error(ready === 0 ? "No message waits in this group." : "The group is down.");
  const total = Math.min(ready, Number(wanted) || ready);
  let moved = 0;
  try {
    while (moved < total && isOpen()) {
      report(label({}, `${number(moved)} of ${number(total)} moved`, progress({ max: total, value: moved })));
      const count = Math.min(total - moved, MOVE_MESSAGES_MAX);
      const answer = await request("POST", path`api/braidmq/groups/${vhost}/${name}/move`, { ...destination, count });
      moved += answer.moved;
      if (answer.stopped) throw new Error(answer.stopped);
      if (answer.moved === 0 || answer.remaining === 0) break;
    }
  } catch (failure) {
    throw new Error(`Stopped after ${counted(moved, "message")}: ${failure.message}`);
  } finally {
    report(null);
  }
  return counted(moved, "message");
}
