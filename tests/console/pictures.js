// By hand: pictures of the console while real messages flow.

import assert from "node:assert/strict";
import { setTimeout as pause } from "node:timers/promises";
import { fileURLToPath } from "node:url";

import { amqpMember, channel } from "./broker.js";
import { PAGES } from "./scene.js";
import { DESKTOP, PHONE } from "./tab.js";

const IMAGES = fileURLToPath(new URL("../../docs/images/", import.meta.url));
const PICTURE_BYTES_MAX = 200_000;

/** Nearly fills a plot of two minutes. */
const GATHERING_MS = 118_000;
const PUBLISH_EVERY_MS = 100;

/** Publishes in slow waves until the process ends. */
async function startTraffic() {
  await channel.assertQueue("receipts");
  await channel.bindQueue("receipts", "amq.topic", "orders.*");
  await amqpMember("mailer", "receipts", 48, 150);
  setInterval(() => {
    const nowMs = performance.now();
    const count = 22 + 8 * Math.sin(nowMs / 14_000) + 3 * Math.sin(nowMs / 5_000);
    for (let sent = 0; sent < count; sent++) channel.publish("amq.topic", "orders.new", Buffer.from("{}"));
    channel.publish("amq.topic", "sensors.door", Buffer.from("4"));
  }, PUBLISH_EVERY_MS);
}

export async function takeScreenshots(tab) {
  const take = async (name, colorScheme, viewport) => {
    await tab.page.emulateMedia({ colorScheme });
    await tab.page.setViewportSize(viewport);
    const picture = await tab.page.screenshot({ path: `${IMAGES}console-${name}.png` });
    assert.ok(picture.length < PICTURE_BYTES_MAX, `${name} has ${picture.length} bytes`);
  };
  await startTraffic();
  await tab.signIn();
  await tab.page.mouse.move(0, 0);
  await pause(GATHERING_MS);
  await take("overview", "light", { ...DESKTOP, height: 790 });
  await tab.visit(PAGES.group);
  await pause(GATHERING_MS);
  await take("light", "light", { ...DESKTOP, height: 724 });
  await take("dark", "dark", { ...DESKTOP, height: 724 });
  await take("phone", "light", { width: 390, height: 844 });
}

export async function takeGallery(tab, folder) {
  const looks = { dark: ["dark", DESKTOP], phone: ["light", PHONE], light: ["light", DESKTOP] };
  const take = async (name) => {
    for (const [look, [colorScheme, viewport]] of Object.entries(looks)) {
      await tab.page.emulateMedia({ colorScheme });
      await tab.page.setViewportSize(viewport);
      await tab.page.screenshot({ path: `${folder}/${look}-${name}.png`, fullPage: true });
    }
  };
  await startTraffic();
  await take("login");
  await tab.signIn();
  for (const [name, address] of Object.entries(PAGES).reverse()) {
    await tab.visit(address);
    await take(name);
  }
  await tab.visit("users");
  await tab.press("Add a user");
  await take("dialog");
  await tab.visit("dead-letters");
  await tab.press("Peek parked");
  await tab.submit();
  await tab.sees("Rejected in payments");
  await take("peek");
  await tab.visitGroup("invoices");
  await take("stuck");
  await tab.context.setOffline(true);
  await tab.sees("Offline");
  await take("offline");
}
