// What surrounds every page: the navigation, the heading, and whether the figures are fresh.

import { signOut, user } from "./broker.js";
import { tags } from "./drawing.js";
import { openPages, pageNamed } from "./pages.js";
import { action } from "./parts/fields.js";
import { findingsCount } from "./parts/findings.js";
import { icon } from "./parts/icons.js";
import { callout } from "./parts/layout.js";
import { address, refresh } from "./route.js";
import { clock } from "./wording.js";

const { a, div, h1, header, img, main, nav, p, span } = tags;

export function frame(visit) {
  const { key, page, parameters, poll, title } = visit;
  const isStale = poll.failure !== null || poll.isLate;
  return div("frame",
    sidebar(visit),
    main({ key, class: isStale && "stale", "aria-busy": !poll.answer && !poll.failure },
      div("heading",
        div({},
          page.parent && a({ class: "parent", href: address(page.parent) }, `‹ ${pageNamed(page.parent).title}`),
          h1({ tabindex: -1 }, title),
          page.summary && p("muted", page.summary),
        ),
        div("actions", poll.answer && page.actions?.(poll.answer)),
      ),
      isStale && trouble(poll),
      // They are needed most when the figures do not come.
      page.findings?.(),
      poll.answer ? page.view(poll.answer, parameters) : !poll.failure && p("empty muted", "Asking the broker…"),
    ),
  );
}

function sidebar(visit) {
  const current = visit.page.parent ?? visit.name;
  const link = ([name, page]) => a({ href: address(name), "aria-current": name === current && "page" },
    icon(name), page.title, name === "overview" && findingsCount());
  const [tone, word] = freshness(visit.poll);
  return header("sidebar",
    action("Skip to the page", () => document.querySelector("h1").focus(), { class: "skip" }),
    div("brand",
      img({ src: "console/logo.svg", alt: "", width: 28, height: 28 }), "BraidMQ", span(`state ${tone}`, word)),
    nav({ "aria-label": "Pages" }, openPages().filter(([, page]) => !page.parent).map(link)),
    div("account", span("muted", user.name), action("Sign out", signOut)),
  );
}

function freshness({ failure, isLate }) {
  if (failure?.status === 0) return ["failure", "Offline"];
  return failure || isLate ? ["warning", "Stale"] : ["good", "Live"];
}

function trouble({ answer, answeredAtMs, failure }) {
  return callout(failure ? "failure" : "warning",
    failure?.message ?? "The broker is slow to answer.",
    answer && `What you see is from ${clock(answeredAtMs)}.`,
    failure && action("Try now", refresh),
  );
}
