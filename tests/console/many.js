// By hand: how long the pages take with very many groups. It prints times and asserts none.

import { amqpClient, fill } from "./broker.js";

const GROUPS = 20_000;
const DECLARERS = 50;

const nameOf = (number) => `many-${String(number).padStart(5, "0")}`;

async function timed(what, work) {
  const beganMs = performance.now();
  await work();
  console.log(`${String(Math.round(performance.now() - beganMs)).padStart(7)} ms  ${what}`);
}

async function declareShare(_, first) {
  const { channel, connection } = await amqpClient("declarer");
  for (let number = first; number < GROUPS; number += DECLARERS) await channel.assertQueue(nameOf(number));
  await connection.close();
}

export async function measureMany(tab) {
  await timed(`declaring ${GROUPS} groups`, () => Promise.all(Array.from({ length: DECLARERS }, declareShare)));
  await fill(nameOf(17_000), 500);
  await timed("signing in, and the overview", () => tab.signIn().then(() => tab.sees("Busiest groups")));
  await timed("the groups", () => tab.visit("groups").then(() => tab.sees("Page 1 of")));
  await timed("their next page", () => tab.press("Next").then(() => tab.sees("Page 2 of")));
  await timed("sorting by depth", () => tab.press("Ready").then(() => tab.sees(nameOf(17_000))));
  await timed("a search", () => tab.fill({ "Search groups": "12345" }).then(() => tab.sees(nameOf(12_345))));
  await timed("one group", () => tab.visitGroup(nameOf(12_345)).then(() => tab.sees("No members")));
  await timed("dead letters", () => tab.visit("dead-letters").then(() => tab.sees("parked")));
  const requests = await tab.page.evaluate(() => performance.getEntriesByType("resource").map((one) => one.toJSON()));
  console.log("The broker's part in that:");
  for (const { name, duration } of requests.filter((request) => request.initiatorType === "fetch")) {
    console.log(`${String(Math.round(duration)).padStart(7)} ms  ${name.slice(new URL(name).origin.length)}`);
  }
}
