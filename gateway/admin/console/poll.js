// Asks one question again and again: never twice at a time, and never while the tab is hidden.

import { PAUSE_FACTOR, PAUSE_MS_MAX, STALE_MS } from "./limits.js";
import { redraw } from "./route.js";

export class Poll {
  /** The last answer, which outlasts failures, and when it came. */
  answer = null;
  answeredAtMs = null;
  /** Why the last try failed, or null. */
  failure = null;
  /** The answer that is awaited is overdue. */
  isLate = false;

  #ask;
  #periodMs;
  #timer;
  #isAsking = false;
  #isOutdated = false;
  #isEnded = false;

  constructor(ask, periodMs) {
    this.#ask = ask;
    this.#periodMs = periodMs;
  }

  /** Asks now, or as soon as the answer that is on its way has come. That one is dropped then. */
  async refresh() {
    this.#isOutdated = this.#isAsking;
    if (this.#isAsking) return;
    clearTimeout(this.#timer);
    if (this.#isEnded || document.hidden) return;
    const beganMs = performance.now();
    const outcome = await this.#try();
    if (this.#isOutdated) return this.refresh();
    Object.assign(this, outcome, { isLate: false });
    const pauseMs = Math.min((performance.now() - beganMs) * PAUSE_FACTOR, PAUSE_MS_MAX);
    this.#timer = setTimeout(() => this.refresh(), Math.max(this.#periodMs, pauseMs));
    redraw();
  }

  end() {
    this.#isEnded = true;
  }

  async #try() {
    this.#isAsking = true;
    const overdue = setTimeout(() => {
      this.isLate = true;
      redraw();
    }, STALE_MS);
    try {
      return { answer: await this.#ask(), answeredAtMs: Date.now(), failure: null };
    } catch (failure) {
      return { failure };
    } finally {
      clearTimeout(overdue);
      this.#isAsking = false;
    }
  }
}
