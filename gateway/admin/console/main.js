// Starts the console: signs in, follows the address, and keeps the page that it names up to date.
//
// A page has a `title`, `load(parameters, lastAnswer)`, which asks the broker, and `view(answer, parameters)`.
// It may have a `summary`, `findings()`, `actions(answer)`, `isFor()`, which says whether the user may see it, and,
// if it is about one thing of many, `subject(parameters)` and the page of all as its `parent`.

import { monitors, resume, user } from "./broker.js";
import { draw } from "./drawing.js";
import { frame } from "./frame.js";
import { REFRESH_MS } from "./limits.js";
import { askForLogin } from "./login.js";
import { pageNamed } from "./pages.js";
import { closeDialogs } from "./parts/dialog.js";
import { findingsPoll } from "./parts/findings.js";
import { Poll } from "./poll.js";
import { route } from "./route.js";

const root = document.getElementById("console");

/** The page that is open, with its parameters and its poll. */
let visit = null;

function show() {
  draw(root, frame(visit));
}

function follow() {
  const { name, parameters } = route();
  const page = pageNamed(name);
  const subject = page.subject?.(parameters);
  const key = JSON.stringify([name, subject]);
  if (visit?.key === key) {
    visit.parameters = parameters;
  } else {
    visit?.poll.end();
    closeDialogs();
    const poll = new Poll(() => page.load(visit.parameters, poll.answer), REFRESH_MS);
    visit = { key, name, page, parameters, poll, title: subject?.name ?? page.title };
    document.title = `${visit.title} · BraidMQ`;
    show();
    scrollTo(0, 0);
    root.querySelector("h1").focus({ preventScroll: true });
  }
  visit.poll.refresh();
}

function refreshAll() {
  visit.poll.refresh();
  if (monitors()) findingsPoll.refresh();
}

await resume();
if (!user) await askForLogin(root);
addEventListener("hashchange", follow);
addEventListener("redraw", show);
addEventListener("refresh", refreshAll);
addEventListener("online", refreshAll);
document.addEventListener("visibilitychange", refreshAll);
addEventListener("keydown", (event) => {
  const search = root.querySelector("input[type=search]");
  if (event.key !== "/" || !search || event.target.closest("input, select, dialog")) return;
  event.preventDefault();
  search.focus();
});
follow();
if (monitors()) findingsPoll.refresh();
