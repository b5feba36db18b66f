// What the broker finds wrong with itself, and what to do about it. One poll serves all pages.

import { read } from "../broker.js";
import { tags } from "../drawing.js";
import { FINDINGS_REFRESH_MS, FINDINGS_UNFOLDED } from "../limits.js";
import { Poll } from "../poll.js";
import { address, groupAddress } from "../route.js";
import { capitalised, counted } from "../wording.js";
import { badge, callout } from "./layout.js";

const { a, code, details, div, section, span, summary } = tags;

export const findingsPoll = new Poll(() => read("v1/findings"), FINDINGS_REFRESH_MS);

/** Failures stand first. */
function known() {
  const weight = (finding) => Number(finding.severity === "failure");
  return [...(findingsPoll.answer?.findings ?? [])].sort((one, other) => weight(other) - weight(one));
}

export function findingsCount() {
  const all = known();
  return all.length > 0 && badge([all.length, span("unseen", " to look at")], all[0].severity);
}

/** Those that concern the page that is open. */
export function findingsAbout(isMeant) {
  return known().filter(isMeant).map((finding) => describe(finding, null));
}

/** All of them, each with the way to its subject. All is called well only when the broker has just said so. */
export function allFindings() {
  const { answer, failure, isLate } = findingsPoll;
  const all = known().map((finding) => describe(finding, link(finding)));
  const folded = all.slice(FINDINGS_UNFOLDED);
  const verdict = () => (answer && !isLate
    ? callout("good", "Nothing needs your attention", `Checked: ${answer.checks.join(", ")}.`)
    : callout("note", "Checking…", "The broker is looking at its nodes and groups."));
  return section({ class: "findings", "aria-label": "Findings" },
    failure ? callout("warning", "The checks could not be run", failure.message) : all.length === 0 && verdict(),
    all.slice(0, FINDINGS_UNFOLDED),
    folded.length > 0 && details({}, summary({}, counted(folded.length, "more finding")), div("findings", folded)),
  );
}

function describe({ severity, check, what, remedy, node, group }, control) {
  const title = [span("unseen", `${capitalised(severity)}: `), capitalised(what)];
  // Commands stand between backticks.
  const advice = remedy.split("`").map((part, position) => (position % 2 ? code({}, part) : part));
  const key = JSON.stringify([check, node, group]);
  return div({ key }, callout(severity, title, advice, control, { lasts: true }));
}

function link({ group, node }) {
  if (group) return a({ href: groupAddress(group), "aria-label": `Open group ${group.name}` }, "Open group");
  return node !== null && a({ href: address("cluster") }, `See node ${node}`);
}
