// The nodes: who leads, who lags, and what each has left.

import { monitors, read } from "../broker.js";
import { tags } from "../drawing.js";
import { LAG_ENTRIES_USUAL } from "../limits.js";
import { findingsAbout } from "../parts/findings.js";
import { badge, callout, card, facts, figures, state } from "../parts/layout.js";
import { counted, duration, number, size } from "../wording.js";

const { div, progress, span } = tags;

const TONES = { running: "good", new: "note", silent: "failure", lost: "failure" };

export const cluster = {
  title: "Cluster",
  summary: "The nodes, as the one that serves this console sees them.",
  isFor: monitors,
  load,
  view,
};

async function load() {
  const [seen, resources] = await Promise.all([read("v1/cluster"), read("api/nodes")]);
  return { ...seen, nodes: seen.nodes.map((node) => withResources(node, resources)) };
}

/** A node that does not answer is listed with zeros, and counts as running until the others give it up. */
function withResources(node, all) {
  const resources = all.find(({ name, uptime }) => name === `braidmq@node${node.node}` && uptime > 0);
  return { ...node, resources, state: node.state === "running" && !resources ? "silent" : node.state };
}

function view(seen) {
  const running = seen.nodes.filter((node) => node.state === "running").length;
  return [
    div("findings",
      !seen.is_serving && callout("failure", "This node serves no clients", "It is drained, or reaches no majority."),
      findingsAbout((finding) => finding.node !== null),
    ),
    figures(
      ["Running", `${running} of ${seen.nodes.length}`, "nodes"],
      ["Leader", seen.leader === null ? "nobody" : `Node ${seen.leader}`, "of the catalog"],
      ["This console", `Node ${seen.node}`, "knows the lag of what it leads"],
    ),
    div("columns nodes", seen.nodes.map((node) => nodeCard(node, seen))),
  ];
}

function nodeCard(node, seen) {
  const { resources } = node;
  const role = node.votes ? "votes" : "follows";
  return card(`Node ${node.node}`,
    div("badges", resources?.being_drained && badge("drained", "warning"), badge(node.state, TONES[node.state])),
    facts([
      ["Address", node.address || "–"],
      ["Catalog", node.node === seen.leader ? "leads" : role],
      ["Partitions", `leads ${number(node.leads)}, votes in ${number(node.decides_in)}`],
      ["Only here", counted(node.groups, "group")],
      ["Lag", lag(node, seen)],
      ...(resources ? resourceFacts(resources) : [["Resources", state("failure", "it does not answer")]]),
    ]),
  );
}

function lag({ node, behind }, seen) {
  if (behind === null) return span("muted", node === seen.node ? "measured from here" : "not known");
  if (behind === 0) return state("good", "none");
  const tone = behind > LAG_ENTRIES_USUAL ? "warning" : "good";
  return state(tone, `${number(behind)} ${behind === 1 ? "entry" : "entries"} behind`);
}

function resourceFacts(resources) {
  const gauge = (label, word, used, limit, alarm) => [label, [
    limit > 0 ? `${word(used)} of ${word(limit)} ` : word(used),
    alarm && badge("full", "failure"),
    limit > 0 && progress({ "aria-label": label, max: limit, value: used }),
  ]];
  return [
    gauge("Memory", size, resources.mem_used, resources.mem_limit, resources.mem_alarm),
    gauge("Open files", number, resources.fd_used, resources.fd_total),
    ["Disk", [`${size(resources.disk_free)} free `, resources.disk_free_alarm && badge("full", "failure")]],
    ["Up for", duration(resources.uptime)],
  ];
}
