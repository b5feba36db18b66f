// A browser tab with the console in it, used as a person would: by the words on it.
//
// Every tab notes errors of scripts, violations of the content security policy and requests to other places.

import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";

import { ORIGIN } from "./broker.js";
import { PATIENCE_MS } from "./waiting.js";

export const POLICY = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
  + "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'";

export const DESKTOP = { width: 1280, height: 800 };
export const PHONE = { width: 360, height: 780 };

const TREE = fileURLToPath(new URL("../../gateway/admin/console/", import.meta.url));

export class Tab {
  complaints = [];

  static async open(browser, isFromTree, deviceScaleFactor) {
    const tab = new Tab();
    tab.context = await browser.newContext({ viewport: DESKTOP, deviceScaleFactor });
    tab.context.setDefaultTimeout(PATIENCE_MS);
    if (isFromTree) await tab.context.route(new RegExp(`^${ORIGIN}/($|console/)`), serveFromTree);
    const page = (tab.page = await tab.context.newPage());
    page.on("pageerror", (error) => tab.complaints.push(error.stack));
    page.on("request", (request) => request.url().startsWith(`${ORIGIN}/`) || tab.complaints.push(request.url()));
    await page.addInitScript(() => addEventListener("securitypolicyviolation", (event) => {
      throw new Error(`${event.violatedDirective} forbids ${event.blockedURI}`);
    }));
    tab.response = await page.goto(ORIGIN);
    tab.dialog = page.getByRole("dialog");
    return tab;
  }

  async checkConduct() {
    assert.deepEqual(this.complaints, []);
    assert.deepEqual(await this.context.cookies(), []);
  }

  async signIn(user = "guest", password = "guest") {
    await this.fill({ User: user, Password: password });
    await this.press("Sign in");
    await this.page.getByRole("navigation").waitFor();
  }

  /** Goes to a page, and waits until the broker has answered for it. */
  async visit(address) {
    await this.page.evaluate((hash) => location.hash === hash || new Promise((resolve) => {
      addEventListener("hashchange", () => resolve(), { once: true });
      location.hash = hash;
    }), `#/${address}`);
    await this.page.locator("main:not([aria-busy])").waitFor();
  }

  visitGroup(name) {
    return this.visit(`group?vhost=%2F&name=${encodeURIComponent(name)}`);
  }

  press(name, place = this.page) {
    return place.getByRole("button", { name, exact: true }).click();
  }

  async fill(values) {
    for (const [label, value] of Object.entries(values)) await this.page.getByLabel(label, { exact: true }).fill(value);
  }

  /** Fills in the dialog that is open, and confirms it. */
  async submit(values = {}) {
    await this.fill(values);
    await this.dialog.getByRole("button").last().click();
  }

  /** Opens a dialog by its button, submits it, and waits until it has done its work. */
  async act(button, values) {
    await this.press(button);
    await this.submit(values);
    await this.dialog.waitFor({ state: "detached" });
  }

  sees(text, place = this.page) {
    return place.getByText(text).first().waitFor();
  }

  /** The rows that have all these texts. */
  row(...texts) {
    return texts.reduce((rows, hasText) => rows.filter({ hasText }), this.page.locator("tbody tr"));
  }

  async fitsWidth(where) {
    const excess = await this.page.locator("html, dialog, .card").evaluateAll((boxes) =>
      Math.max(...boxes.map((box) => box.scrollWidth - box.clientWidth)));
    assert.equal(excess, 0, `${where} is wider than its place`);
  }
}

function serveFromTree(route) {
  const file = new URL(route.request().url()).pathname.replace(/^\/(console\/)?/, "") || "index.html";
  return route.fulfill({ path: TREE + file, headers: { "Content-Security-Policy": POLICY } });
}
