// What was done, by whom and from where.

import { monitors, read } from "../broker.js";
import { tags } from "../drawing.js";
import { EVENTS_MAX } from "../limits.js";
import { badge, empty } from "../parts/layout.js";
import { pageOf, pager, table, toolbar } from "../parts/table.js";
import { counted, moment } from "../wording.js";

const { div, span } = tags;

/** Actions after which something is gone. */
const LOSSES = /deleted|purged|removed|closed|lost/;

const COLUMNS = [
  { title: "When", cell: (event) => span("muted moment", moment(event.at_ms)) },
  { title: "What", kind: "wide", cell: ({ action }) => badge(action, LOSSES.test(action) ? "warning" : "") },
  {
    title: "Subject",
    kind: "wide",
    cell: ({ subject, vhost }) => [subject, Boolean(vhost) && vhost !== "/" && span("muted", ` in ${vhost}`)],
  },
  { title: "User", cell: (event) => event.user || "–" },
  { title: "From", kind: "wide", cell: (event) => span("muted", event.peer || "–") },
  { title: "Node", kind: "number", cell: (event) => event.node },
];

export const events = {
  title: "Events",
  summary: "Who changed what, newest first.",
  isFor: monitors,
  load: ({ search }) => read("v1/events", { search, limit: EVENTS_MAX }),
  view,
};

function view({ events: all }, { page, search }) {
  const listing = pageOf(all, { page });
  const extent = all.length < EVENTS_MAX ? counted(all.length, "event") : `The newest ${EVENTS_MAX}; search for older`;
  return div("card",
    toolbar("Search events", span("muted", extent)),
    table({
      columns: COLUMNS,
      rows: listing.items,
      identity: (event) => event,
      otherwise: empty(search ? "No event matches" : "Nothing has happened yet"),
    }),
    pager(listing, "event"),
  );
}
