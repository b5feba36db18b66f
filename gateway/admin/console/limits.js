// Every period, size and count of the console, with its reason.

/** Often enough to look alive. */
export const REFRESH_MS = 2_000;

/** Findings look at all groups and nodes, and change slowly. */
export const FINDINGS_REFRESH_MS = 5_000;

/** A slow answer is followed by a pause this many times as long, so that a busy broker is left alone. */
export const PAUSE_FACTOR = 3;

/** A broker that has recovered is noticed this soon. */
export const PAUSE_MS_MAX = 10_000;

/** Figures are called stale when an answer takes longer than this. */
export const STALE_MS = 5_000;

/** Longer than a cluster needs to give a node up. */
export const REQUEST_MS_MAX = 60_000;

/** A search waits this long for the next key. */
export const TYPING_MS = 200;

/** Long enough to read a sentence twice. */
export const NOTICE_MS = 6_000;

/** A plot shows the shortest of these spans that holds its samples. Older samples are forgotten. */
export const PLOT_SPANS_MS = [60_000, 120_000, 300_000, 600_000];

/** No line joins samples that are further apart: nobody looked in between. */
export const PLOT_GAP_MS = 20_000;

/** Samples are kept for the pages that were seen last. */
export const HISTORIES_MAX = 20;

/** Rows of a page of a table. */
export const PAGE_ROWS = 50;

/** Rows of the short lists of the overview. */
export const OVERVIEW_ROWS = 6;

/** Further findings are folded, so that the figures stay in sight. */
export const FINDINGS_UNFOLDED = 5;

/** Further bindings are only counted. */
export const BINDINGS_MAX = 100;

/** A healthy replica under load is always some entries behind. */
export const LAG_ENTRIES_USUAL = 100;

/** Older events are found by searching. */
export const EVENTS_MAX = 200;

/** A peek keeps its messages from the members while it lasts. */
export const PEEK_MESSAGES = 10;
export const PEEK_MESSAGES_MAX = 100;

/** Enough of a body to recognise it. */
export const PEEK_BYTES_MAX = 4_096;

/** What the broker moves in one call. */
export const MOVE_MESSAGES_MAX = 1_000;
