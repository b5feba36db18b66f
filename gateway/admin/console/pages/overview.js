// The first page: what is wrong, how much flows, and where.

import { monitors, read } from "../broker.js";
import { tags } from "../drawing.js";
import { OVERVIEW_ROWS } from "../limits.js";
import { allFindings } from "../parts/findings.js";
import { COLUMNS, groupIdentity } from "../parts/group-columns.js";
import { card, empty, figures } from "../parts/layout.js";
import { depthPlot, ratesPlot } from "../parts/plot.js";
import { table } from "../parts/table.js";
import { address } from "../route.js";
import { record } from "../samples.js";
import { counted, number } from "../wording.js";

const { a, div, span } = tags;

export const overview = {
  title: "Overview",
  findings: () => monitors() && allFindings(),
  load,
  view,
  actions: ({ totals }) => span("muted", `${totals.cluster_name} · version ${totals.product_version}`),
};

async function load() {
  const [totals, busiest] = await Promise.all([
    read("api/overview"),
    read("api/braidmq/groups", { page: 1, page_size: OVERVIEW_ROWS, sort: "published_per_s", sort_reverse: true }),
  ]);
  const rate = (name) => totals.message_stats[`${name}_details`]?.rate;
  const samples = record("overview", {
    published: rate("publish"),
    delivered: rate("deliver_get"),
    acknowledged: rate("taken"),
    unroutable: rate("drop_unroutable") + rate("return_unroutable"),
    ready: busiest.totals.ready,
    unacked: busiest.totals.unacked,
  });
  return { totals, busiest, samples };
}

function view({ totals, busiest, samples }) {
  const now = samples.at(-1);
  return [
    figures(
      ["Ready", number(now.ready), "wait in queues"],
      ["Unacknowledged", number(now.unacked), "held by their members"],
      monitors() && ["Unroutable/s", number(now.unroutable), "reach nobody"],
      ["Groups", number(busiest.total_count), `${counted(totals.object_totals.queues, "queue")} among them`],
      ["Connections", number(totals.object_totals.connections), monitors() ? "on all nodes" : "of your own"],
    ),
    div("columns", monitors() && ratesPlot(samples), depthPlot(samples)),
    card("Busiest groups", a({ href: address("groups", { sort: "ready", sort_reverse: true }) }, "See the deepest"),
      table({
        columns: Object.values(COLUMNS),
        rows: busiest.items,
        identity: groupIdentity,
        otherwise: empty("No groups yet", "A group appears when a client declares a queue or shares a subscription."),
      }),
    ),
  ];
}
