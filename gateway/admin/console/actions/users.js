// Adds, changes and deletes users and their permissions.

import { path, read, request, user } from "../broker.js";
import { tags } from "../drawing.js";
import { ask } from "../parts/dialog.js";
import { choice, field, tick } from "../parts/fields.js";

const { fieldset, legend, span } = tags;

const TAGS = new Map([
  ["management", "sees its own vhosts"],
  ["policymaker", "also sets their policies"],
  ["monitoring", "sees everything"],
  ["administrator", "may do everything"],
]);

/** Without `known`, a new one. */
export function editUser(all, known) {
  const offered = [...new Set([...TAGS.keys(), ...(known?.tags ?? [])])];
  const offer = (tag) =>
    tick([tag, span("muted", TAGS.get(tag))], { name: `tag-${tag}`, checked: known?.tags.includes(tag) });
  ask({
    title: known ? `Edit the user “${known.name}”` : "Add a user",
    text: known?.name === user.name && "This is you. With a new password you have to sign in again.",
    fields: [
      !known && field("Name", { name: "user", required: true }),
      field("Password", { name: "password", type: "password", autocomplete: "new-password", required: !known },
        known && "Leave it empty to keep the old one."),
      fieldset({}, legend({}, "Tags"), offered.map(offer)),
    ],
    verb: "Save",
    async perform({ user: name = known.name, password, ...ticked }) {
      if (!known && all.some((one) => one.name === name)) throw new Error(`There is a user “${name}” already.`);
      const secret = password ? { password } : await presentSecret(name);
      await request("PUT", path`api/users/${name}`, { ...secret, tags: offered.filter((tag) => ticked[`tag-${tag}`]) });
      return `Saved the user “${name}”.`;
    },
  });
}

/** A user that is saved without a password loses it, so its hash is sent back. */
async function presentSecret(name) {
  const { password_hash, hashing_algorithm } = await read(path`api/users/${name}`);
  return { password_hash, hashing_algorithm };
}

export function deleteUser({ name }) {
  ask({
    title: `Delete the user “${name}”?`,
    text: name === user.name ? "This is you: you cannot sign in again." : "Its permissions go with it.",
    verb: "Delete",
    destroys: true,
    async perform() {
      await request("DELETE", path`api/users/${name}`);
      return `Deleted the user “${name}”.`;
    },
  });
}

export function editPermission(vhosts, permission) {
  const pattern = (label, name, hint) => field(label, { name, value: permission[name] ?? ".*" }, hint);
  ask({
    title: `Permissions of “${permission.user}”`,
    text: "Regular expressions for names; an empty one allows nothing. They replace what the user has in that vhost.",
    fields: [
      choice("Vhost", { name: "vhost", required: true }, vhosts),
      pattern("Configure", "configure", "What it may declare and delete."),
      pattern("Write", "write", "Where it may publish."),
      pattern("Read", "read", "What it may consume and purge."),
    ],
    verb: "Save",
    async perform({ vhost, ...rights }) {
      await request("PUT", path`api/permissions/${vhost}/${permission.user}`, rights);
      return `Saved the permissions of “${permission.user}”.`;
    },
  });
}

export function revokePermission({ user: name, vhost }) {
  ask({
    title: `Revoke the permissions of “${name}”?`,
    text: `It can no longer use vhost ${vhost}, and loses its topic permissions there too.`,
    verb: "Revoke",
    destroys: true,
    async perform() {
      await request("DELETE", path`api/permissions/${vhost}/${name}`);
      return `Revoked the permissions of “${name}”.`;
    },
  });
}
