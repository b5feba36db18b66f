// Requests to the broker, and who makes them.
//
// The password is in memory, and in the tab's storage only on request. No cookie is ever sent or set. Signing out
// loads the document anew, so that nothing of one user is left for the next.

import { REQUEST_MS_MAX } from "./limits.js";

const STORAGE_KEY = "braidmq.authorization";
const LOGIN_FAILED = "Login failed";

let authorization = null;

/** Who is signed in: name and tags, or null. */
export let user = null;

/** Why a request came to nothing. The status is 0 when there was no answer. */
export class Failure extends Error {
  constructor(status, message) {
    super(message);
    this.status = status;
  }
}

export const administers = () => user.tags.includes("administrator");
export const monitors = () => administers() || user.tags.includes("monitoring");
export const makesPolicies = () => administers() || user.tags.includes("policymaker");

/** A template whose values are names, each of them one segment of the path. */
export function path(texts, ...names) {
  // Browsers resolve dots however they are written: purging "." would delete the queue "contents".
  const dots = names.find((name) => name === "." || name === "..");
  if (dots) throw new Error(`A browser cannot ask for the name “${dots}”. Use the command line for it.`);
  return String.raw(texts, ...names.map(encodeURIComponent));
}

/** A question mark and the parameters that say something, or nothing. */
export function query(parameters) {
  const said = Object.entries(parameters).filter(([, value]) => value);
  return said.map(([name, value], position) => `${position ? "&" : "?"}${name}=${encodeURIComponent(value)}`).join("");
}

export function read(address, parameters = {}) {
  return request("GET", address + query(parameters));
}

/** The answer's document, or null if it has none. Throws a Failure. */
export async function request(method, address, body) {
  let response, text;
  try {
    response = await fetch(address, {
      method,
      headers: { Authorization: authorization, ...(body && { "Content-Type": "application/json" }) },
      body: body && JSON.stringify(body),
      credentials: "omit",
      cache: "no-store",
      signal: AbortSignal.timeout(REQUEST_MS_MAX),
    });
    text = await response.text();
  } catch {
    const doubt = method === "GET" ? "" : " It may have carried this out all the same.";
    throw new Failure(0, `The broker does not answer.${doubt}`);
  }
  const answer = text && response.headers.get("Content-Type")?.includes("json") ? JSON.parse(text) : null;
  if (response.ok) return answer;
  const reason = answer?.reason ?? answer?.error?.message ?? `The answer has the status ${response.status}.`;
  // A right that is missing has the same status, and is no reason to leave.
  if (user && response.status === 401 && reason === LOGIN_FAILED) signOut();
  throw new Failure(response.status, reason);
}

export async function vhostNames() {
  return (await read("api/vhosts", { columns: "name" })).map((vhost) => vhost.name);
}

export async function signIn(name, password, stays) {
  authorization = `Basic ${btoa(String.fromCodePoint(...new TextEncoder().encode(`${name}:${password}`)))}`;
  user = await read("api/whoami");
  if (stays) storage()?.setItem(STORAGE_KEY, authorization);
}

/** Signs in whoever asked to stay in this tab, if the broker still lets them in. */
export async function resume() {
  authorization = storage()?.getItem(STORAGE_KEY);
  if (!authorization) return;
  user = await read("api/whoami").catch(() => null);
  if (!user) storage().removeItem(STORAGE_KEY);
}

export function signOut() {
  storage()?.removeItem(STORAGE_KEY);
  location.reload();
}

/** A browser that blocks all cookies refuses its storage too. */
function storage() {
  try {
    return sessionStorage;
  } catch {
    return null;
  }
}
