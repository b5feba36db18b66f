// Asks before something is done, shows why it was refused, and says when it is done.
//
// A dialog stands outside the page, so no refresh touches it. Where it only asks for consent, the focus begins on
// "Cancel".

import { draw, tags } from "../drawing.js";
import { NOTICE_MS } from "../limits.js";
import { refresh } from "../route.js";
import { action } from "./fields.js";
import { callout } from "./layout.js";

const { button, div, form, h2, p } = tags;

let noticeTimer;

/**
 * `perform(values, { report, isOpen })` does the work, and may `report` what is to be seen below the fields. If it
 * returns a sentence, that is announced and the dialog closes.
 */
export function ask(question) {
  const dialog = document.body.appendChild(document.createElement("dialog"));
  const progress = { isBusy: false, refusal: null, reported: null };
  const show = (changes) => draw(dialog, view(question, Object.assign(progress, changes), submit, dialog));
  async function submit(event) {
    event.preventDefault();
    if (progress.isBusy) return;
    const values = Object.fromEntries(new FormData(event.target));
    show({ isBusy: true, refusal: null });
    try {
      const report = (reported) => show({ reported });
      const outcome = await question.perform(values, { report, isOpen: () => dialog.open });
      if (outcome) {
        dialog.close();
        announce(outcome);
      }
    } catch (failure) {
      progress.refusal = failure.message;
      if (!dialog.open) announce(failure.message);
    }
    show({ isBusy: false });
    refresh();
  }
  dialog.setAttribute("aria-labelledby", "dialog-title");
  dialog.onclose = () => dialog.remove();
  show();
  dialog.showModal();
}

export function closeDialogs() {
  document.querySelectorAll("dialog").forEach((dialog) => dialog.close());
}

function view({ title, text, fields, verb, dismissal = "Cancel", destroys }, progress, onsubmit, dialog) {
  return form({ onsubmit },
    h2({ id: "dialog-title" }, title),
    text && p("muted", text),
    fields,
    progress.reported,
    progress.refusal && callout("failure", progress.refusal),
    div("actions",
      action(dismissal, () => dialog.close()),
      button({ class: destroys ? "destroying" : "primary", "aria-disabled": progress.isBusy }, verb),
    ),
  );
}

function announce(sentence) {
  const notice = document.getElementById("notice");
  draw(notice, p({}, sentence));
  clearTimeout(noticeTimer);
  noticeTimer = setTimeout(() => draw(notice), NOTICE_MS);
}
