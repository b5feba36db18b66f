// All pages by the names in their addresses, in the order of the navigation.

import { cluster } from "./pages/cluster.js";
import { connections } from "./pages/connections.js";
import { deadLetters } from "./pages/dead-letters.js";
import { events } from "./pages/events.js";
import { group } from "./pages/group.js";
import { groups } from "./pages/groups.js";
import { overview } from "./pages/overview.js";
import { policies } from "./pages/policies.js";
import { users } from "./pages/users.js";
import { empty } from "./parts/layout.js";

const PAGES = { overview, groups, group, "dead-letters": deadLetters, connections, cluster, events, policies, users };

const MISSING = {
  title: "No such page",
  load: async () => ({}),
  view: () => empty("Nothing is here", "The address is wrong, or the page is for users with other tags."),
};

/** Name and page of those that the user may see. */
export const openPages = () => Object.entries(PAGES).filter(([, page]) => page.isFor?.() ?? true);

export const pageNamed = (name) => new Map(openPages()).get(name) ?? MISSING;
