// Numbers, sizes and times as people read them. What is not known is a dash, never a zero.

const WHOLE = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });
const FINE = new Intl.NumberFormat("en", { maximumFractionDigits: 1 });
const COMPACT = new Intl.NumberFormat("en", { notation: "compact", maximumFractionDigits: 1 });
const CLOCK = new Intl.DateTimeFormat("en-GB", { timeStyle: "medium" });
const MOMENT = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium", timeStyle: "medium" });
const SIZE_UNITS = ["B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"];
const TIME_UNITS = [["d", 86_400_000], ["h", 3_600_000], ["min", 60_000], ["s", 1_000]];

export const number = (value) => (Number.isFinite(value) ? (value < 10 ? FINE : WHOLE).format(value) : "–");
export const compact = (value) => COMPACT.format(value);
export const counted = (count, noun) => `${number(count)} ${noun}${count === 1 ? "" : "s"}`;
export const clock = (atMs) => CLOCK.format(atMs);
export const moment = (atMs) => MOMENT.format(atMs);
export const capitalised = (text) => text.charAt(0).toUpperCase() + text.slice(1);

/** Any value of a document as text. */
export const spelled = (value) => (typeof value === "string" ? value : JSON.stringify(value));

export function size(bytes) {
  if (!Number.isFinite(bytes)) return "–";
  const power = Math.floor(Math.log2(Math.max(bytes, 1)) / 10);
  return `${number(bytes / 1024 ** power)} ${SIZE_UNITS[power]}`;
}

export function duration(spanMs) {
  const [unit, unitMs] = TIME_UNITS.find(([, lengthMs]) => spanMs >= lengthMs) ?? TIME_UNITS.at(-1);
  return `${Math.max(0, Math.floor(spanMs / unitMs))} ${unit}`;
}
