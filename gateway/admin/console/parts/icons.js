// Small line drawings on a grid of 20 by 20. They always stand beside words, so screen readers skip them.

import { tags } from "../drawing.js";

const RING = "M10 2.5a7.5 7.5 0 1 0 0 15a7.5 7.5 0 1 0 0-15";

const OUTLINES = {
  overview: "M3 3v14h14M6.5 12l3-4 3 2.5L17 5",
  groups: "M3 5v10M6.5 5v10M10 5v10M13 10h5M15.5 7.5L18 10l-2.5 2.5",
  "dead-letters": "M10 15H2.5V4h14v6M2.5 5l7 5 7-5M13.5 13l4 4M17.5 13l-4 4",
  connections: "M3 6.5h13M13 3.5l3 3-3 3M17 13.5H4M7 10.5l-3 3 3 3",
  cluster: "M7.5 2.5h5v5h-5zM2 12.5h5v5H2zM13 12.5h5v5h-5zM8 7.5l-3 5M12 7.5l3 5M7 15h6",
  events: `${RING}M10 6v4l3 2`,
  policies: "M3 6h14M3 14h14M7 3.5v5M13 11.5v5",
  users: "M10 3a3 3 0 1 0 0 6a3 3 0 1 0 0-6M4 17c0-6.5 12-6.5 12 0",
  good: `${RING}M7 10l2 2.5 4-5`,
  note: `${RING}M10 9.5v4M10 6.5v.1`,
  warning: "M10 3l8 13.5H2zM10 8.5v3M10 14v.1",
  failure: `${RING}M7.5 7.5l5 5M12.5 7.5l-5 5`,
};

export function icon(name) {
  return tags.svg({ class: "icon", viewBox: "0 0 20 20", "aria-hidden": true }, tags.path({ d: OUTLINES[name] }));
}
