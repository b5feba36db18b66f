// One group: what stands in its way, who its members are, and what can be done to it.

import { deleteGroup, publishTo, purgeGroup } from "../actions/groups.js";
import { moveFrom, sendBack } from "../actions/move.js";
import { peekInto } from "../actions/peek.js";
import { monitors, path, read } from "../broker.js";
import { tags } from "../drawing.js";
import { BINDINGS_MAX } from "../limits.js";
import { action } from "../parts/fields.js";
import { findingsAbout } from "../parts/findings.js";
import { COLUMNS, figureOf, groupIdentity, groupLink } from "../parts/group-columns.js";
import { callout, card, empty, facts, figures, protocol, remarked, state } from "../parts/layout.js";
import { depthPlot, ratesPlot } from "../parts/plot.js";
import { numbers, pageOf, pager, table } from "../parts/table.js";
import { address } from "../route.js";
import { record } from "../samples.js";
import { capitalised, counted, number, size } from "../wording.js";

const { a, code, div, li, span, ul } = tags;

const STORAGE = {
  direct: "none: handed over at once",
  memory: "in memory",
  disk: "on the disk of its node",
  quorum: "on disk, replicated",
};

const MEMBER_COLUMNS = [
  { title: "Member", cell: (member) => div("badges", protocol(member.protocol), label(member)) },
  { title: "Client", kind: "wide", cell: client },
  { title: "Joined by", cell: ({ filter }) => (filter === null ? span("muted", "name") : code({}, filter)) },
  numbers("Priority", (member) => member.priority),
  { title: "Credit", kind: "number", cell: credit },
  numbers("Unacknowledged", (member) => member.unacked),
  {
    title: "State",
    kind: "wide",
    cell: ({ skipped }) => (skipped ? state("warning", `Skipped: ${skipped}`) : state("good", "Takes messages")),
  },
];

export const group = {
  title: "Group",
  parent: "groups",
  subject: ({ vhost, name }) => ({ vhost, name }),
  load,
  view,
  actions,
};

async function load({ vhost = "/", name = "" }) {
  const explanation = await read(path`api/braidmq/groups/${vhost}/${name}`).catch((failure) => {
    if (failure.status !== 404) throw failure;
  });
  if (!explanation?.groups) return {};
  const own = explanation.groups.find((one) => one.group.name === name) ?? explanation.groups[0];
  const samples = record(JSON.stringify(groupIdentity(own.group)), {
    published: figureOf(own.group, "published_per_s"),
    delivered: figureOf(own.group, "delivered_per_s"),
    acknowledged: figureOf(own.group, "acknowledged_per_s"),
    ready: figureOf(own.group, "ready"),
    unacked: figureOf(own.group, "unacked"),
  });
  const siblings = explanation.groups.filter((one) => one !== own);
  return { ...own, siblings, confusions: explanation.findings, samples };
}

/** The API acts on queues alone: other groups belong to their subscribers. */
function actions({ group }) {
  return group?.kind === "declared" && [
    action("Peek", () => peekInto(group)),
    action("Publish", () => publishTo(group)),
    action("Move", () => moveFrom(group)),
    group.dead_letters_of.length > 0 && action("Send back", () => sendBack(group)),
    action("Purge", () => purgeGroup(group), { class: "dangerous" }),
    action("Delete", () => deleteGroup(group), { class: "dangerous" }),
  ];
}

function view({ group, bindings, findings, siblings, confusions, samples }, parameters) {
  if (!group) {
    const events = a({ href: address("events", { search: parameters.name }) }, "See who did it");
    return div("card", empty("There is no such group", ["It may have been deleted. ", monitors() && events]));
  }
  const members = pageOf(group.members, parameters);
  return [
    div("findings",
      findingsAbout((finding) => finding.group?.vhost === group.vhost && finding.group.name === group.name),
      confusions.map((text) => callout("warning", text)),
      findings.length > 0 && callout("note", findings.map((text) => `${capitalised(text)}.`).join(" ")),
    ),
    totals(group),
    div("columns", ratesPlot(samples), depthPlot(samples)),
    card("Members", span("muted", counted(group.members.length, "member")),
      table({
        columns: MEMBER_COLUMNS,
        rows: members.items,
        identity: ({ node, connection, label, filter }) => [node, connection, label, filter],
        otherwise: empty("No members", "AMQP consumers, MQTT shared subscribers and NATS queue subscribers can join."),
      }),
      pager(members, "member"),
    ),
    div("columns", bindingsCard(bindings), aboutCard(group)),
    siblings.length > 0 && siblingsCard(siblings),
  ];
}

function totals(group) {
  const count = (name) => number(figureOf(group, name));
  return figures(
    ["Ready", count("ready"), size(figureOf(group, "ready_bytes"))],
    ["Unacknowledged", count("unacked"), "held by members"],
    ["Delayed", count("delayed"), "wait for their next try"],
    ["Published", count("published_total"), "since its node started"],
    ["Acknowledged", count("acknowledged_total"), "since its node started"],
  );
}

/** All that a NATS member has for a name is the number of its subscription. */
function label(member) {
  return member.protocol === "nats" ? `subscription ${member.label}` : member.label;
}

function credit({ credit_messages: left }) {
  return left === null ? "unlimited" : number(left);
}

function client({ peer, node }) {
  return [peer && a({ href: address("connections", { search: peer }) }, peer), span("muted", ` on node ${node}`)];
}

function bindingsCard(bindings) {
  const shown = bindings.slice(0, BINDINGS_MAX).map((binding) => li({}, code({}, binding)));
  return card("Bindings", bindings.length > shown.length && span("muted", `${shown.length} of ${bindings.length}`),
    shown.length > 0 ? ul("bindings", shown) : empty("No bindings", "No exchange routes messages to it."));
}

function aboutCard({ vhost, kind, class: storage, leader, partition, dead_letters_of: origins }) {
  return card("About", null, facts([
    ["Vhost", vhost],
    ["Kind", kind],
    ["Storage", STORAGE[storage] ?? storage],
    ["Leader", `node ${leader}, partition ${partition}`],
    origins.length > 0 && ["Dead letters of", div("badges", origins.map((name) => groupLink({ vhost, name })))],
  ]));
}

function siblingsCard(siblings) {
  return card("Other groups of this name", null, table({
    columns: [
      { title: "Group", cell: (row) => remarked(groupLink(row), row.findings.join("; ")) },
      { title: "Filter", cell: (row) => code({}, row.bindings.slice(0, BINDINGS_MAX).join(", ")) },
      COLUMNS.members,
      COLUMNS.ready,
    ],
    rows: siblings.map(({ group, ...said }) => ({ ...group, ...said })),
    identity: (row) => [row.name, row.bindings],
  }));
}
