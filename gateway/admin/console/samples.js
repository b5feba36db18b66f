// The figures that plots are made of. The broker keeps no history, so they are gathered while a page is open.

import { HISTORIES_MAX, PLOT_SPANS_MS } from "./limits.js";

/** By subject; the one that was seen last stands last. */
const histories = new Map();

/** Adds the figures of this moment, and returns all samples of the subject, oldest first. */
export function record(subject, figures) {
  const atMs = Date.now();
  const samples = (histories.get(subject) ?? []).filter((sample) => atMs - sample.atMs <= PLOT_SPANS_MS.at(-1));
  samples.push({ ...figures, atMs });
  histories.delete(subject);
  histories.set(subject, samples);
  if (histories.size > HISTORIES_MAX) histories.delete(histories.keys().next().value);
  return samples;
}
