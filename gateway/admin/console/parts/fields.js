// Buttons and the fields of forms, each with its label.

import { tags } from "../drawing.js";

const { button, div, input, label, option, select, small, textarea } = tags;

const VERBATIM = { autocomplete: "off", autocapitalize: "off", spellcheck: "false" };

export function action(text, onclick, attributes = {}) {
  return button({ type: "button", onclick, ...attributes }, text);
}

/** A button in a row of a table. Screen readers are told which row. */
export function rowAction(text, subject, onclick) {
  return action(text, onclick, { "aria-label": `${text} ${subject}` });
}

/** A line of text, or several if `rows` says so. */
export function field(text, attributes, hint) {
  return labelled(text, attributes.rows ? textarea : input, { ...VERBATIM, ...attributes }, hint);
}

/** One of several options, each a value, or a value and its words. */
export function choice(text, attributes, all) {
  return labelled(text, (given) => select(given, options(all)), attributes);
}

export function options(all) {
  return all.map((one) => (Array.isArray(one) ? option({ value: one[0] }, one[1]) : option({ value: one }, one)));
}

export function tick(text, attributes) {
  return label("tick", input({ type: "checkbox", ...attributes }), text);
}

/** The JSON object that was typed into a field. Nothing is an empty one. */
export function typedObject(what, text) {
  let value;
  try {
    value = JSON.parse(text.trim() || "{}");
  } catch (error) {
    throw new Error(`${what} must be JSON: ${error.message}`);
  }
  if (value === null || typeof value !== "object" || Array.isArray(value)) {
    throw new Error(`${what} must be a JSON object, in braces.`);
  }
  return value;
}

function labelled(text, control, attributes, hint) {
  const id = `field-${attributes.name}`;
  return div("field",
    label({ for: id }, text),
    control({ id, "aria-describedby": hint && `${id}-hint`, ...attributes }),
    hint && small({ id: `${id}-hint` }, hint),
  );
}
