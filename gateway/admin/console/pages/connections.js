// The clients of all nodes and protocols, and the way to end one's connection.

import { administers, path, read, request, user } from "../broker.js";
import { tags } from "../drawing.js";
import { ask } from "../parts/dialog.js";
import { rowAction } from "../parts/fields.js";
import { badge, empty, protocol, remarked, state } from "../parts/layout.js";
import { controls, listingWish, pager, table, toolbar } from "../parts/table.js";
import { counted, duration, size } from "../wording.js";

const { div, span } = tags;

const peer = (client) => client.name.split(" -> ")[0];

/** Clients describe themselves, so this may be anything. */
function ownName({ user_provided_name: name, client_properties: properties }) {
  return [name, properties?.client_id, properties?.name, properties?.product].find((one) => typeof one === "string");
}

const COLUMNS = [
  { title: "Client", sort: "name", cell: (client) => remarked(peer(client), ownName(client)) },
  {
    title: "Protocol",
    sort: "protocol",
    cell: (client) => div("badges", protocol(client.protocol), client.ssl && badge("TLS")),
  },
  { title: "User", sort: "user", cell: (client) => remarked(client.user || "anonymous", `in ${client.vhost}`) },
  {
    title: "Connected",
    sort: "connected_at",
    cell: (client) => remarked(`${duration(Date.now() - client.connected_at)} ago`, client.node),
  },
  { title: "State", sort: "state", cell: ({ state: word }) => state(word === "running" ? "good" : "warning", word) },
  { title: "From client", sort: "recv_oct", kind: "number", cell: (client) => size(client.recv_oct) },
  { title: "To client", sort: "send_oct", kind: "number", cell: (client) => size(client.send_oct) },
  controls((client) =>
    (administers() || client.user === user.name) && rowAction("Close", peer(client), () => close(client))),
];

export const connections = { title: "Connections", summary: "Who is connected, on every node.", load, view };

async function load(parameters) {
  const wish = listingWish(parameters);
  try {
    return await read("api/connections", wish);
  } catch (failure) {
    if (failure.status !== 400 || wish.page === 1) throw failure;
    // So many clients have left that the page is gone.
    return read("api/connections", { ...wish, page: 1 });
  }
}

function view(listing, parameters) {
  return div("card",
    toolbar("Search by address", span("muted", counted(listing.filtered_count, "connection"))),
    table({
      columns: COLUMNS,
      rows: listing.items,
      identity: (client) => client.name,
      order: listingWish(parameters),
      otherwise: empty(parameters.search ? "No connection matches" : "Nobody is connected"),
    }),
    pager(listing, "connection"),
  );
}

function close(client) {
  ask({
    title: `Close the connection of ${peer(client)}?`,
    text: "What it has not acknowledged is delivered again, and its exclusive queues are deleted. It may reconnect.",
    verb: "Close connection",
    destroys: true,
    async perform() {
      await request("DELETE", path`api/connections/${client.name}`);
      return `Closed the connection of ${peer(client)}.`;
    },
  });
}
