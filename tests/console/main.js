// Runs the scenarios one after the other, each in a fresh tab. A broken one never stops the others.

import { parseArgs } from "node:util";

import { measureMany } from "./many.js";
import { chromium } from "./packages.js";
import { takeGallery, takeScreenshots } from "./pictures.js";
import { administration } from "./scenarios/administration.js";
import { groups } from "./scenarios/groups.js";
import { safety } from "./scenarios/safety.js";
import { usability } from "./scenarios/usability.js";
import { setScene } from "./scene.js";
import { Tab } from "./tab.js";
import { PATIENCE_MS, within } from "./waiting.js";

const SCENARIO_MS_MAX = 10 * PATIENCE_MS;

/** Sharp in a README, and still small. */
const SCREENSHOT_SCALE = 1.25;

const [flag, text] = [{ type: "boolean" }, { type: "string" }];
const options = { "from-tree": flag, only: text, many: flag, screenshots: flag, gallery: text };
const { values: wishes } = parseArgs({ options });

function chosen() {
  if (wishes.many) return [["many groups", measureMany]];
  if (wishes.screenshots) return [["screenshots", takeScreenshots]];
  if (wishes.gallery) return [["gallery", (tab) => takeGallery(tab, wishes.gallery)]];
  const all = Object.entries({ ...usability, ...groups, ...administration, ...safety });
  return all.filter(([name]) => name.includes(wishes.only ?? ""));
}

await within("the scene", setScene());
const browser = await chromium.launch({ executablePath: process.env.CHROMIUM, args: ["--disable-lcd-text"] });
let [passed, failed] = [0, 0];
for (const [name, scenario] of chosen()) {
  const tab = await Tab.open(browser, wishes["from-tree"], wishes.screenshots ? SCREENSHOT_SCALE : 1);
  try {
    await within("its end", scenario(tab), SCENARIO_MS_MAX);
    await tab.checkConduct();
    passed++;
    console.log(`ok      ${name}`);
  } catch (error) {
    failed++;
    const shown = await tab.page.locator("body").innerText().catch(() => "nothing");
    console.log(`FAILED  ${name}\n${error.stack}\nThe page says: ${shown.replace(/\s+/g, " ")}`, tab.complaints);
  }
  await tab.context.close();
}
await browser.close();
console.log(`${passed} passed, ${failed} failed`);
// The members of the scene would keep the process alive.
process.exit(failed === 0 && passed > 0 ? 0 : 1);
