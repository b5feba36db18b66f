// Policies and operator policies: settings for all queues or exchanges whose names match.

import { deletePolicy, editPolicy } from "../actions/policies.js";
import { administers, makesPolicies, read, vhostNames } from "../broker.js";
import { tags } from "../drawing.js";
import { action, rowAction } from "../parts/fields.js";
import { empty, remarked } from "../parts/layout.js";
import { controls, numbers, pageOf, pager, table, toolbar } from "../parts/table.js";
import { spelled } from "../wording.js";

const { code, div } = tags;

const isOrdinary = (policy) => policy.kind === "policies";
const setting = ([name, value]) => code({}, `${name}: ${spelled(value)}`);

export const policies = {
  title: "Policies",
  summary: "Settings for all queues or exchanges whose names match. Of several, the highest priority holds.",
  load,
  view,
  actions: (known) => makesPolicies() && action("Add a policy", () => editPolicy(known), { class: "primary" }),
};

async function load(_, before) {
  const ofKind = async (kind) => (await read(`api/${kind}`)).map((policy) => ({ ...policy, kind }));
  const [vhosts, ...lists] =
    await Promise.all([before?.vhosts ?? vhostNames(), ofKind("policies"), ofKind("operator-policies")]);
  return { vhosts, all: lists.flat() };
}

function view(known, parameters) {
  const listing = pageOf(known.all, parameters, (policy) => policy.name);
  const place = (policy) => `${isOrdinary(policy) ? "" : "operator policy "}in ${policy.vhost}`;
  return div("card",
    toolbar("Search policies"),
    table({
      columns: [
        { title: "Policy", cell: (policy) => remarked(policy.name, place(policy)) },
        { title: "Pattern", cell: (policy) => code({}, policy.pattern) },
        { title: "Applies to", cell: (policy) => policy["apply-to"] },
        numbers("Priority", (policy) => policy.priority),
        {
          title: "Definition",
          kind: "wide",
          cell: (policy) => div("badges", Object.entries(policy.definition).map(setting)),
        },
        makesPolicies() && controls((policy) => (isOrdinary(policy) || administers()) && [
          rowAction("Edit", policy.name, () => editPolicy(known, policy)),
          rowAction("Delete", policy.name, () => deletePolicy(policy)),
        ]),
      ],
      rows: listing.items,
      identity: ({ kind, vhost, name }) => [kind, vhost, name],
      otherwise: parameters.search
        ? empty("No policy matches")
        : empty("No policies yet", "A policy gives queues a length limit or dead letters while they are at work."),
    }),
    pager(listing, "row"),
  );
}
