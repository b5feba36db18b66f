// Where the user is: `#/PAGE?PARAMETERS`. Searches, orders and pages stand there, so every view has an address.

import { query } from "./broker.js";

export function route() {
  const [, name, parameters] = location.hash.match(/^#?\/?([^?]*)(.*)$/);
  return { name: name || "overview", parameters: Object.fromEntries(new URLSearchParams(parameters)) };
}

export const address = (name, parameters = {}) => `#/${name}${query(parameters)}`;
export const groupAddress = ({ vhost, name }) => address("group", { vhost, name });

/** Changes parameters of this page, without a step in the browser's history. */
export function amend(changes) {
  const { name, parameters } = route();
  location.replace(address(name, { ...parameters, ...changes }));
}

/** Has the page ask the broker at once. */
export const refresh = () => dispatchEvent(new Event("refresh"));

/** Has the page drawn again from what it knows. */
export const redraw = () => dispatchEvent(new Event("redraw"));
