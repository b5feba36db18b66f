// Users, their tags, and what they may do in each vhost.

import { deleteUser, editPermission, editUser, revokePermission } from "../actions/users.js";
import { administers, read, user, vhostNames } from "../broker.js";
import { tags } from "../drawing.js";
import { action, rowAction } from "../parts/fields.js";
import { badge, card, empty } from "../parts/layout.js";
import { controls, pageOf, pager, table, toolbar } from "../parts/table.js";
import { capitalised, counted } from "../wording.js";

const { code, div, span } = tags;

export const users = {
  title: "Users",
  summary: "Tags say what a user may do here. Permissions say what it may do with queues and messages.",
  isFor: administers,
  load,
  view,
  actions: ({ all }) => action("Add a user", () => editUser(all), { class: "primary" }),
};

async function load(_, before) {
  const [all, permissions, vhosts] =
    await Promise.all([read("api/users"), read("api/permissions"), before?.vhosts ?? vhostNames()]);
  return { all, permissions, vhosts };
}

function view({ all, permissions, vhosts }, parameters) {
  const listing = pageOf(all, parameters, (one) => one.name);
  const shown = new Set(listing.items.map((one) => one.name));
  const tagsOf = (one) => (one.tags.length > 0 ? one.tags.map((tag) => badge(tag)) : span("muted", "none"));
  return [
    div("card",
      toolbar("Search users", span("muted", counted(listing.filtered_count, "user"))),
      table({
        columns: [
          { title: "User", cell: (one) => div("badges", one.name, one.name === user.name && badge("you", "note")) },
          { title: "Tags", kind: "wide", cell: (one) => div("badges", tagsOf(one)) },
          controls((one) => [
            rowAction("Permit", one.name, () => editPermission(vhosts, { user: one.name })),
            rowAction("Edit", one.name, () => editUser(all, one)),
            rowAction("Delete", one.name, () => deleteUser(one)),
          ]),
        ],
        rows: listing.items,
        identity: (one) => one.name,
        otherwise: empty("No user matches"),
      }),
      pager(listing, "user"),
    ),
    permissionsCard(permissions.filter((permission) => shown.has(permission.user))),
  ];
}

function permissionsCard(rows) {
  const pattern = (right) =>
    ({ title: capitalised(right), cell: (row) => (row[right] ? code({}, row[right]) : span("muted", "nothing")) });
  return card("Permissions", span("muted", "of the users above"), table({
    columns: [
      { title: "User", cell: (row) => row.user },
      { title: "Vhost", cell: (row) => row.vhost },
      ...["configure", "write", "read"].map(pattern),
      controls((row) => [
        rowAction("Change", `${row.user} in ${row.vhost}`, () => editPermission([row.vhost], row)),
        rowAction("Revoke", `${row.user} in ${row.vhost}`, () => revokePermission(row)),
      ]),
    ],
    rows,
    identity: (row) => [row.user, row.vhost],
    otherwise: empty("No permissions", "Without one, a user cannot connect."),
  }));
}
