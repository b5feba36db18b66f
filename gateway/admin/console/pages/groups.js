// All groups. The broker searches, sorts and cuts them, so the browser only ever has one page.

import { declareGroup } from "../actions/groups.js";
import { read, vhostNames } from "../broker.js";
import { tags } from "../drawing.js";
import { action, options } from "../parts/fields.js";
import { COLUMNS, groupIdentity } from "../parts/group-columns.js";
import { empty } from "../parts/layout.js";
import { listingWish, pager, table, toolbar } from "../parts/table.js";
import { amend } from "../route.js";
import { counted } from "../wording.js";

const { div, select, span } = tags;

export const groups = {
  title: "Groups",
  summary: "Queues and shared subscriptions. Each message goes to one member, whatever that member speaks.",
  load,
  view,
  actions: ({ vhosts }) => action("Declare a group", () => declareGroup(vhosts), { class: "primary" }),
};

async function load(parameters, before) {
  const [listing, vhosts] = await Promise.all([
    read("api/braidmq/groups", { ...listingWish(parameters), vhost: parameters.vhost }),
    before?.vhosts ?? vhostNames(),
  ]);
  return { listing, vhosts };
}

function view({ listing, vhosts }, parameters) {
  const onchange = ({ target }) => amend({ vhost: target.value, page: null });
  const choices = options([["", "All vhosts"], ...vhosts]);
  return div("card",
    toolbar("Search groups",
      vhosts.length > 1 && select({ "aria-label": "Vhost", value: parameters.vhost, onchange }, choices),
      span("muted", counted(listing.filtered_count, "group")),
    ),
    table({
      columns: Object.values(COLUMNS),
      rows: listing.items,
      identity: groupIdentity,
      order: listingWish(parameters),
      otherwise: parameters.search || parameters.vhost
        ? empty("No group matches", "The search looks for a part of the name.")
        : empty("No groups yet", "Declare one here, or let a client declare a queue or share a subscription."),
    }),
    pager(listing, "group"),
  );
}
