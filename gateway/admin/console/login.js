// The form that asks who is there.

import { signIn } from "./broker.js";
import { draw, tags } from "./drawing.js";
import { field, tick } from "./parts/fields.js";
import { callout } from "./parts/layout.js";

const { button, form, h1, img, main, p } = tags;

const ADVICE = new Map([
  ["Login failed", "The user or the password is wrong. The user guest comes in from the broker’s own machine only."],
  ["Not management user", "This user needs one of the tags management, policymaker, monitoring or administrator."],
]);

/** Resolves when somebody has signed in. */
export function askForLogin(root) {
  return new Promise((resolve) => {
    let isBusy = false;
    const show = (refusal) => draw(root, view(submit, isBusy, refusal));
    async function submit(event) {
      event.preventDefault();
      if (isBusy) return;
      const { user, password, stays } = Object.fromEntries(new FormData(event.target));
      isBusy = true;
      show();
      try {
        resolve(await signIn(user, password, Boolean(stays)));
      } catch (failure) {
        isBusy = false;
        show(ADVICE.get(failure.message) ?? failure.message);
      }
    }
    show();
    root.querySelector("input").focus();
  });
}

function view(onsubmit, isBusy, refusal) {
  return main("login", form({ class: "card", onsubmit },
    img({ src: "console/logo.svg", alt: "", width: 44, height: 44 }),
    h1({}, "Sign in to BraidMQ"),
    p("muted", "One broker for AMQP, MQTT and NATS."),
    field("User", { name: "user", autocomplete: "username", required: true }),
    field("Password", { name: "password", type: "password", autocomplete: "current-password", required: true }),
    tick("Stay signed in in this tab", { name: "stays" }),
    refusal && callout("failure", refusal),
    button({ class: "primary", "aria-disabled": isBusy }, "Sign in"),
  ));
}
