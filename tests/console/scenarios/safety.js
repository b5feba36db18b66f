// Passwords, rights, and names that mean harm.

import assert from "node:assert/strict";

import { addUser, amqpMember, channel, fill, holds, put, queue } from "../broker.js";
import { PHONE, POLICY } from "../tab.js";

const HOSTILE = `"><img id=planted src=x onerror=alert(1)>/../?a=b&c#%2F+\\ ${"W".repeat(120)}`;

async function login(tab) {
  const stored = () => tab.page.evaluate(() => [localStorage.length, sessionStorage.length]);
  assert.equal(tab.response.headers()["content-security-policy"], POLICY);
  await put("users/zoë", { password: "pass:wörd€", tags: "management" });
  await tab.fill({ User: "zoë", Password: "wrong" });
  await tab.press("Sign in");
  await tab.sees("The user or the password is wrong.");
  await tab.signIn("zoë", "pass:wörd€");
  assert.deepEqual(await stored(), [0, 0]);
  await tab.page.reload();
  await tab.page.getByLabel("Stay signed in in this tab").check();
  await tab.signIn();
  assert.deepEqual(await stored(), [0, 1]);
  await tab.page.reload();
  await tab.press("Sign out");
  await tab.sees("Sign in to BraidMQ");
  assert.deepEqual(await stored(), [0, 0]);
}

async function rights(tab) {
  await addUser("onlooker", "management", "^nothing$");
  await tab.signIn("onlooker", "secret");
  await tab.sees("Busiest groups");
  const offered = await tab.page.getByRole("navigation").getByRole("link").allInnerTexts();
  assert.deepEqual(offered, ["Overview", "Groups", "Dead letters", "Connections", "Policies"]);
  await tab.visitGroup("invoices");
  await tab.press("Purge");
  await tab.submit();
  await tab.sees(/refused/i, tab.dialog.getByRole("alert"));
  await tab.press("Cancel");
  await holds("invoices", 35);
  await put("users/onlooker", { password: "another", tags: "management" });
  await tab.sees("Sign in to BraidMQ");
}

async function hostileNames(tab) {
  const isHarmless = async (where, place) => {
    await tab.sees(HOSTILE, place);
    assert.equal(await tab.page.locator("#planted").count(), 0);
    await tab.fitsWidth(where);
  };
  await fill(HOSTILE, 1);
  await amqpMember(HOSTILE, HOSTILE, 1);
  const headers = { [HOSTILE]: HOSTILE, "x-death": [{ reason: { tag: "img" }, queue: HOSTILE }] };
  channel.sendToQueue(HOSTILE, Buffer.from(`${HOSTILE}\u202e`), { headers });
  await channel.waitForConfirms();
  await put(`policies/%2F/${encodeURIComponent(HOSTILE)}`, { pattern: "^<b>$", definition: { "max-length": 1 } });
  await addUser(HOSTILE, "", "");
  await tab.page.setViewportSize(PHONE);
  await tab.signIn();
  for (const address of ["connections", "policies", "users", "events", "groups"]) {
    await tab.visit(address);
    await isHarmless(address);
  }
  await tab.page.getByRole("link", { name: HOSTILE }).click();
  await tab.press("Peek");
  await tab.submit();
  await tab.sees("W\\u{202e}");
  await isHarmless("the peek", tab.dialog);
  await tab.press("Close");
  await tab.act("Delete");
  assert.equal(await queue(HOSTILE), null);
}

async function dots(tab) {
  await fill(".", 0);
  await fill("contents", 1, { deadLetterExchange: "", deadLetterRoutingKey: "." });
  await tab.signIn();
  await tab.visit("dead-letters");
  await tab.press("Purge .");
  await tab.submit();
  await tab.sees("A browser cannot ask for the name “.”");
  await holds("contents", 1);
}

export const safety = {
  "the password is stored on request only, and gone after signing out": login,
  "a missing right is told, and a changed password signs out": rights,
  "hostile names are only text": hostileNames,
  "purging a queue called “.” does not delete the one called “contents”": dots,
};
