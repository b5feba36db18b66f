// Figures over time. The lines stretch with their box; the labels are text beside them, which does not.
//
// The scale begins at zero. Lines differ in their dashes as well as in their colours.

import { tags } from "../drawing.js";
import { PLOT_GAP_MS, PLOT_SPANS_MS } from "../limits.js";
import { redraw } from "../route.js";
import { clock, compact, duration, number } from "../wording.js";
import { card } from "./layout.js";

const { div, path, span, strong, svg } = tags;

/** Width and height of the drawing in its own units. */
const SIDE = 100;

/** Tops of the scale whose halves are round too, for each power of ten. */
const ROUND_TOPS = [2, 4, 6, 8, 10];

const RATES = [["published", "Published"], ["delivered", "Delivered"], ["acknowledged", "Acknowledged"]];
const DEPTHS = [["ready", "Ready"], ["unacked", "Unacknowledged"]];

/** How far back the pointer is, as a part of the width; null when it is on no plot. */
let pointedBack = null;

export const ratesPlot = (samples) => plot("Messages per second", RATES, samples);
export const depthPlot = (samples) => plot("Depth", DEPTHS, samples);

function plot(title, series, samples) {
  const last = samples.at(-1);
  const spanMs = PLOT_SPANS_MS.find((lengthMs) => last.atMs - samples[0].atMs <= lengthMs) ?? PLOT_SPANS_MS.at(-1);
  const highest = Math.max(...samples.flatMap((sample) => series.map(([name]) => sample[name] ?? 0)));
  const top = roundTop(highest);
  const across = (sample) => (SIDE * (1 - (last.atMs - sample.atMs) / spanMs)).toFixed(2);
  const down = (value) => (SIDE * (1 - value / top)).toFixed(2);
  const read = samples.find((sample) => last.atMs - sample.atMs <= (pointedBack ?? 0) * spanMs) ?? last;
  const lines = ([name]) => stretches(samples, name).map((stretch) => {
    const points = stretch.map((sample) => `${across(sample)} ${down(sample[name])}`).join("L");
    return [
      path({ class: `area ${name}`, d: `M${points}V${SIDE}H${across(stretch[0])}z` }),
      path({ class: `line ${name}`, d: `M${points}` }),
    ];
  });
  const dot = ([name]) =>
    Number.isFinite(read[name]) && path({ class: `dot ${name}`, d: `M${across(read)} ${down(read[name])}h0.001` });
  const legend = series.map(([name, label]) => span(name, label, strong({}, number(read[name]))));
  const isYoung = last.atMs - samples[0].atMs < spanMs / 2;
  const remark = read === last ? isYoung && span({}, "fills while you watch") : strong({}, clock(read.atMs));
  return card(title, null,
    div("legend", legend),
    div("plot",
      div("scale", [top, top / 2, 0].map((value) => span({}, compact(value)))),
      canvas(`${title}: at most ${number(highest)} in the last ${duration(spanMs)}`,
        path({ class: "grid", d: `M0 0H${SIDE}M0 ${SIDE / 2}H${SIDE}M0 ${SIDE}H${SIDE}` }),
        read !== last && path({ class: "grid", d: `M${across(read)} 0V${SIDE}` }),
        series.map(lines),
        series.map(dot),
      ),
      div("times", span({}, clock(last.atMs - spanMs)), remark, span({}, clock(last.atMs))),
    ),
  );
}

function canvas(label, ...content) {
  const point = ({ type, clientX, currentTarget }) => {
    const { right, width } = currentTarget.getBoundingClientRect();
    pointedBack = type === "pointerleave" ? null : (right - clientX) / width;
    redraw();
  };
  const box = { viewBox: `0 0 ${SIDE} ${SIDE}`, preserveAspectRatio: "none" };
  return svg({ ...box, role: "img", "aria-label": label, onpointermove: point, onpointerleave: point }, content);
}

function roundTop(highest) {
  const power = 10 ** Math.floor(Math.log10(Math.max(highest, 1)));
  return power * (ROUND_TOPS.find((top) => top * power > highest) ?? ROUND_TOPS.at(-1));
}

/** The runs of samples that know the figure and have no gap between them. */
function stretches(samples, name) {
  const all = [];
  samples.forEach((sample, position) => {
    if (!Number.isFinite(sample[name])) return;
    const before = samples[position - 1];
    if (!Number.isFinite(before?.[name]) || sample.atMs - before.atMs > PLOT_GAP_MS) all.push([]);
    all.at(-1).push(sample);
  });
  return all;
}
