// The groups where dead letters arrive, and their way back.

import { purgeGroup } from "../actions/groups.js";
import { sendBack } from "../actions/move.js";
import { peekInto } from "../actions/peek.js";
import { read } from "../broker.js";
import { tags } from "../drawing.js";
import { rowAction } from "../parts/fields.js";
import { COLUMNS, groupIdentity, groupLink } from "../parts/group-columns.js";
import { empty } from "../parts/layout.js";
import { controls, listingWish, pager, table, toolbar } from "../parts/table.js";

const { div } = tags;

export const deadLetters = {
  title: "Dead letters",
  summary: "Messages that were rejected, expired, pushed out or tried too often. Peek to see why, then send them back.",
  load: (parameters) =>
    read("api/braidmq/groups", { ...listingWish(parameters), sort: "ready", sort_reverse: true, dead_letters: true }),
  view,
};

function origins({ vhost, dead_letters_of: names }) {
  return div("badges", names.map((name) => groupLink({ vhost, name })));
}

function view(listing, { search }) {
  return div("card",
    toolbar("Search groups"),
    table({
      columns: [
        COLUMNS.name,
        { title: "Dead letters of", kind: "wide", cell: origins },
        COLUMNS.ready,
        { ...COLUMNS.published, title: "Arriving/s" },
        controls((group) => group.kind === "declared" && [
          rowAction("Peek", group.name, () => peekInto(group)),
          rowAction("Send back", group.name, () => sendBack(group)),
          rowAction("Purge", group.name, () => purgeGroup(group)),
        ]),
      ],
      rows: listing.items,
      identity: groupIdentity,
      otherwise: search
        ? empty("No group matches", "The search looks for a part of the name.")
        : empty("No group takes dead letters", "Give queues a dead-letter-exchange by a policy, and bind one to it."),
    }),
    pager(listing, "group"),
  );
}
