// Bounded waits that say what did not come.

import { setTimeout as pause } from "node:timers/promises";

/** Far above what anything needs on a busy machine. */
export const PATIENCE_MS = 45_000;

const LOOK_AGAIN_MS = 50;

/** Resolves as `promise` does, or fails when the patience ends. */
export function within(what, promise, patienceMs = PATIENCE_MS) {
  let timer;
  const late = new Promise((_, reject) => {
    timer = setTimeout(() => reject(new Error(`waited in vain for ${what}`)), patienceMs);
  });
  return Promise.race([promise, late]).finally(() => clearTimeout(timer));
}

/** For a state that no event announces. */
export async function until(what, isSo) {
  const endMs = Date.now() + PATIENCE_MS;
  while (!(await isSo())) {
    if (Date.now() > endMs) throw new Error(`waited in vain for ${what}`);
    await pause(LOOK_AGAIN_MS);
  }
}
