// The columns that tables of groups share.

import { tags } from "../drawing.js";
import { groupAddress } from "../route.js";
import { badge, protocol } from "./layout.js";
import { numbers } from "./table.js";

const { a, div, span } = tags;

const PROTOCOLS = ["amqp", "mqtt", "nats"];

export const groupIdentity = ({ vhost, name }) => [vhost, name];
export const groupLink = (group) => a({ href: groupAddress(group) }, group.name);

/** Nobody knows the figures of a group whose node is down. */
export const figureOf = (group, name) => (group.is_away ? null : group[name]);

const figure = (title, name) => numbers(title, (group) => figureOf(group, name), name);

export const COLUMNS = {
  name: {
    title: "Group",
    sort: "name",
    cell: (group) => div("badges",
      groupLink(group),
      group.vhost !== "/" && span("muted", `in ${group.vhost}`),
      group.is_away && badge("down", "failure"),
    ),
  },
  storage: { title: "Storage", kind: "minor", cell: (group) => span("muted", group.class) },
  members: { title: "Members", sort: "members", kind: "wide", cell: members },
  ready: figure("Ready", "ready"),
  unacked: figure("Unacknowledged", "unacked"),
  published: figure("Published/s", "published_per_s"),
  delivered: figure("Delivered/s", "delivered_per_s"),
};

function members(group) {
  if (group.members.length === 0) return span("muted", group.is_away ? "–" : "none");
  const count = (name) => group.members.filter((member) => member.protocol === name).length;
  return div("badges", PROTOCOLS.filter(count).map((name) => protocol(name, count(name))));
}
