//! What somebody sees who waits for a command: on standard error, on a terminal only, and gone when it is dropped.

use std::time::Duration;

use indicatif::{ProgressBar, ProgressStyle};

/// Time between two drawings.
pub(super) const TICK: Duration = Duration::from_millis(200);

/// For so many messages.
pub(super) fn bar(messages: u64) -> ProgressBar {
    styled(ProgressBar::new(messages), "{wide_bar} {human_pos} of {human_len} messages, {eta} to go")
}

/// For a wait of which only the time is known.
pub(super) fn spinner(what: &str) -> ProgressBar {
    styled(ProgressBar::new_spinner().with_message(what.to_owned()), "{spinner} {msg}, {elapsed}")
}

fn styled(bar: ProgressBar, template: &str) -> ProgressBar {
    ProgressStyle::with_template(template).into_iter().for_each(|style| bar.set_style(style));
    bar.enable_steady_tick(TICK);
    bar
}
