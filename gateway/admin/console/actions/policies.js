// Adds, changes and deletes a policy. Its `kind` is the part of the API that has it.

import { administers, path, request } from "../broker.js";
import { ask } from "../parts/dialog.js";
import { choice, field, typedObject } from "../parts/fields.js";

const KINDS = [["policies", "Policy"], ["operator-policies", "Operator policy"]];
const TARGETS = ["queues", "classic_queues", "quorum_queues", "exchanges", "all"];

/** Without `policy`, a new one. */
export function editPolicy({ vhosts, all }, policy) {
  const target = policy?.["apply-to"] ?? TARGETS[0];
  const written = policy && JSON.stringify(policy.definition, null, 2);
  ask({
    title: policy ? `Edit the policy “${policy.name}”` : "Add a policy",
    text: "It holds at once, also for queues that are at work: a lower limit can drop messages.",
    fields: [
      !policy && [
        field("Name", { name: "name", required: true }),
        choice("Vhost", { name: "vhost", required: true }, vhosts),
        administers() && choice("Kind", { name: "kind" }, KINDS),
      ],
      field("Pattern", { name: "pattern", required: true, placeholder: "^jobs\\.", value: policy?.pattern }),
      choice("Applies to", { name: "apply-to", value: target }, [...new Set([...TARGETS, target])]),
      field("Priority", { name: "priority", type: "number", value: policy?.priority ?? 0 }),
      field("Definition", { name: "definition", rows: 4, required: true, value: written },
        'As JSON: {"max-length": 10000, "dead-letter-exchange": "dead"}'),
    ],
    verb: "Save",
    async perform(values) {
      const { kind = "policies", vhost, name } = policy ?? values;
      if (!policy && all.some((one) => one.kind === kind && one.vhost === vhost && one.name === name)) {
        throw new Error(`There is a policy “${name}” already.`);
      }
      await request("PUT", path`api/${kind}/${vhost}/${name}`, {
        pattern: values.pattern,
        "apply-to": values["apply-to"],
        priority: Number(values.priority),
        definition: typedObject("The definition", values.definition),
      });
      return `Saved the policy “${name}”.`;
    },
  });
}

export function deletePolicy({ kind, vhost, name }) {
  ask({
    title: `Delete the policy “${name}”?`,
    text: "What it applies to loses these settings at once.",
    verb: "Delete",
    destroys: true,
    async perform() {
      await request("DELETE", path`api/${kind}/${vhost}/${name}`);
      return `Deleted the policy “${name}”.`;
    },
  });
}
