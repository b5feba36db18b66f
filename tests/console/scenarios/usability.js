// The keyboard, small screens, the rules of accessibility, and how the console asks when times are bad.

import assert from "node:assert/strict";

import { fill, holds } from "../broker.js";
import { axe } from "../packages.js";
import { PAGES } from "../scene.js";
import { DESKTOP, PHONE } from "../tab.js";
import { until } from "../waiting.js";

/** More stops than lie between any two that a scenario wants. */
const TAB_STOPS_MAX = 30;

/** Many periods of a poll, on the page's simulated clock. */
const LONG_WHILE_MS = 20_000;

const focusedText = (page) => page.evaluate(() => document.activeElement.textContent);

async function tabTo(page, text) {
  for (let stops = 0; (await focusedText(page)) !== text; stops++) {
    assert.ok(stops < TAB_STOPS_MAX, `the Tab key does not reach ${text}`);
    await page.keyboard.press("Tab");
  }
}

async function keyboardAlone(tab) {
  const { page, page: { keyboard } } = tab;
  await fill("keys-one", 1);
  await page.locator("input:focus").waitFor();
  await keyboard.type("guest");
  await keyboard.press("Tab");
  await keyboard.type("guest\n");
  await page.locator("h1:focus").waitFor();
  await tab.visit("groups?sort=ready");
  await keyboard.type("/keys");
  await fill("keys-two", 2);
  await tab.sees(/^2 groups$/);
  await keyboard.type("-");
  assert.equal(await page.locator(":focus").inputValue(), "keys-");
  await tabTo(page, "keys-two");
  await fill("keys-one", 5);
  await tab.sees("keys-two", tab.row().first());
  assert.equal(await focusedText(page), "keys-two", "the focus moves with its row");
  await page.waitForURL(/search=keys-/);
  await keyboard.press("Enter");
  await tab.sees("No members");
  await tabTo(page, "Purge");
  await keyboard.press("Enter");
  assert.equal(await focusedText(page), "Cancel");
  await keyboard.press("Escape");
  assert.equal(await focusedText(page), "Purge");
  for (const key of ["Enter", "Tab", "Enter"]) await keyboard.press(key);
  await holds("keys-two", 0);
}

async function accessible(tab) {
  const judge = async (where) => {
    for (const [colorScheme, viewport] of [["dark", PHONE], ["light", DESKTOP]]) {
      await tab.page.emulateMedia({ colorScheme });
      await tab.page.setViewportSize(viewport);
      await tab.fitsWidth(`${where} at ${viewport.width}`);
      const violations = await tab.page.evaluate(async () =>
        (await window.axe.run({ preload: false, resultTypes: ["violations"] })).violations);
      const told = violations.flatMap(({ nodes }) => nodes.map((node) => `${node.html}: ${node.failureSummary}`));
      assert.deepEqual(told, [], `${where}, ${colorScheme}: ${told.join("\n")}`);
    }
  };
  await tab.page.evaluate(axe.source);
  await tab.sees("Sign in to BraidMQ");
  await judge("login");
  await tab.signIn();
  for (const address of Object.values(PAGES).reverse()) {
    await tab.visit(address);
    await tab.page.locator(".card").first().waitFor();
    await judge(address);
  }
  await tab.visit("dead-letters");
  await tab.press("Peek parked");
  await tab.submit();
  await tab.sees("Rejected in payments");
  await judge("peek");
}

async function badTimes(tab) {
  const { page } = tab;
  const reveal = () => page.evaluate(() => {
    delete document.hidden;
    document.dispatchEvent(new Event("visibilitychange"));
  });
  const questions = () => page.evaluate(() => window.held.length);
  await page.clock.install();
  await tab.signIn();
  await tab.visit("connections");
  // From here on, the tab is hidden, and its questions are held until the scenario lets them go.
  await page.evaluate(() => {
    Object.defineProperty(document, "hidden", { value: true, configurable: true });
    Object.assign(window, { held: [], realFetch: fetch });
    window.fetch = (address, options) => (address.startsWith("api/")
      ? new Promise((_, fail) => window.held.push(fail))
      : window.realFetch(address, options));
  });
  await page.clock.runFor(LONG_WHILE_MS);
  assert.equal(await questions(), 0, "a hidden tab asks nothing");
  await reveal();
  await until("a question", questions);
  await reveal();
  await page.clock.runFor(LONG_WHILE_MS);
  await tab.sees("The broker is slow to answer.");
  assert.equal(await questions(), 1, "no question is asked while one is open");
  await tab.context.setOffline(true);
  await page.evaluate(() => {
    window.fetch = window.realFetch;
    window.held.forEach((fail) => fail(new TypeError("the network is gone")));
  });
  await tab.sees("Offline");
  await tab.sees("What you see is from");
  await tab.row("warehouse").waitFor();
  await tab.context.setOffline(false);
  await tab.sees(/^Live$/);
}

export const usability = {
  "every page passes axe and fits its width, light on a desktop and dark on a phone": accessible,
  "the keyboard is enough, and focus and typed text outlast a refresh": keyboardAlone,
  "polls rest while hidden and never overlap; slow and offline are said, and pass": badTimes,
};
