// The shapes that pages are made of. A tone is `good`, `note`, `warning` or `failure`.

import { tags } from "../drawing.js";
import { icon } from "./icons.js";

const { dd, div, dl, dt, h2, p, section, small, span, strong } = tags;

/** A box with a title; `aside` stands opposite to that. */
export function card(title, aside, ...content) {
  return section({ class: "card", "aria-label": title }, div("card-head", h2({}, title), aside), content);
}

/** Large figures in a row, each given as label, value and remark. */
export function figures(...all) {
  const figure = ([label, value, remark]) => div({}, dt({}, label), dd({}, strong({}, value), small({}, remark)));
  return dl("card figures", all.filter(Boolean).map(figure));
}

/** Labels and their values, one below the other. */
export function facts(all) {
  return dl("facts", all.filter(Boolean).map(([label, value]) => div({}, dt({}, label), dd({}, value))));
}

export function empty(title, advice) {
  return div("empty", strong({}, title), p("muted", advice));
}

/** Something to be read first. A failure is read out at once, unless it is one that lasts. */
export function callout(tone, title, detail, control, { lasts = false } = {}) {
  return div({ class: `callout ${tone}`, role: tone === "failure" && !lasts && "alert" },
    icon(tone), div({}, strong({}, title), detail && p({}, detail)), control);
}

export const badge = (text, tone = "") => span(`badge ${tone}`, text);
export const state = (tone, text) => span(`state ${tone}`, text);

/** A text with a quieter one below it. */
export const remarked = (text, remark) => div({}, text, small({}, remark));

/** The badge of a protocol, however the broker spells it. */
export function protocol(name, count) {
  const [word] = name.split(" ");
  return badge([word.toUpperCase(), count > 1 && ` × ${count}`], word.toLowerCase());
}
