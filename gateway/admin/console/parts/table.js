// Tables, with their search, order and pages, which all live in the address.
//
// A column has a `title` and `cell(row)`, and may have a `kind` (`number`, `wide`, `minor` or `controls`) and the
// `sort` that the broker knows it by. On a phone each row is a block, whose cells carry their titles.

import { tags } from "../drawing.js";
import { PAGE_ROWS, TYPING_MS } from "../limits.js";
import { amend, route } from "../route.js";
import { counted, number } from "../wording.js";
import { action } from "./fields.js";

const { div, input, span, tbody, td, th, thead, tr } = tags;

let typingTimer;

/** `identity(row)` tells rows apart, `otherwise` stands for none, and `order` is given where it can be changed. */
export function table({ columns, rows, identity, otherwise, order }) {
  if (rows.length === 0) return otherwise;
  const shown = columns.filter(Boolean);
  const line = (row) => tr({ key: JSON.stringify(identity(row)) },
    shown.map(({ title, kind, cell }) => td({ class: kind, "data-title": title }, cell(row))));
  return tags.table({}, thead({}, tr({}, shown.map((column) => heading(column, order)))), tbody({}, rows.map(line)));
}

function heading({ title, kind, sort }, order) {
  if (kind === "controls") return th({ scope: "col" }, span("unseen", title));
  if (!order || !sort) return th({ class: kind, scope: "col" }, title);
  const isChosen = order.sort === sort;
  const direction = order.sort_reverse ? "descending" : "ascending";
  const choose = () => amend({ sort, sort_reverse: isChosen ? !order.sort_reverse : kind === "number", page: null });
  return th({ class: kind, scope: "col", "aria-sort": isChosen && direction }, action(title, choose));
}

/** A column of numbers, in which zeros step back. */
export function numbers(title, value, sort) {
  return { title, sort, kind: "number", cell: (row) => span({ class: !value(row) && "muted" }, number(value(row))) };
}

export function controls(cell) {
  return { title: "Actions", kind: "controls", cell: (row) => div("actions", cell(row)) };
}

/** The search field above a table, and what stands beside it. */
export function toolbar(label, ...others) {
  const oninput = ({ target }) => {
    clearTimeout(typingTimer);
    typingTimer = setTimeout(() => target.isConnected && amend({ search: target.value, page: null }), TYPING_MS);
  };
  const value = route().parameters.search;
  const attributes = { type: "search", "aria-label": label, placeholder: label, autocapitalize: "off", value, oninput };
  return div("toolbar", input(attributes), others);
}

/** What the broker is asked for the parameters of a page. */
export function listingWish({ page, search, sort = "name", sort_reverse }) {
  return { page: pageNumber(page), page_size: PAGE_ROWS, name: search, sort, sort_reverse };
}

/** A page of a list that came whole, in the form in which the broker sends pages. `text(item)` is searched. */
export function pageOf(all, { page: wanted, search = "" }, text = () => "") {
  const found = all.filter((item) => text(item).toLowerCase().includes(search.toLowerCase()));
  const pageCount = Math.max(1, Math.ceil(found.length / PAGE_ROWS));
  const page = Math.min(pageNumber(wanted), pageCount);
  const items = found.slice((page - 1) * PAGE_ROWS, page * PAGE_ROWS);
  return { items, page, page_count: pageCount, filtered_count: found.length };
}

export function pager({ page, page_count: pageCount, filtered_count: found }, noun) {
  const step = (text, to) => {
    const isThere = to >= 1 && to <= pageCount;
    return action(text, () => isThere && amend({ page: to }), { "aria-disabled": !isThere });
  };
  return pageCount > 1 && div("pager",
    span("muted", `Page ${number(page)} of ${number(pageCount)} · ${counted(found, noun)}`),
    div("actions", step("Previous", page - 1), step("Next", page + 1)),
  );
}

function pageNumber(text) {
  return Math.max(1, Number.parseInt(text, 10) || 1);
}
