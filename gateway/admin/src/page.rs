//! A page of metrics in the text format of Prometheus (version 0.0.4).

use std::fmt;

/// Version of the text format, for the scraper.
pub(super) const FORMAT: &str = "text/plain; version=0.0.4; charset=utf-8";

/// The text as it grows.
#[derive(Default)]
pub(super) struct Page(String);

impl Page {
    pub(super) fn into_text(self) -> String {
        self.0
    }

    pub(super) fn metric(&mut self, name: &str, kind: &str, help: &str, value: u64) {
        self.head(name, kind, help);
        self.sample(name, value);
    }

    pub(super) fn head(&mut self, name: &str, kind: &str, help: &str) {
        self.line(format_args!("# HELP {name} {}", escaped_help(help)));
        self.line(format_args!("# TYPE {name} {kind}"));
    }

    pub(super) fn sample(&mut self, name: &str, value: impl fmt::Display) {
        self.line(format_args!("{name} {value}"));
    }

    fn line(&mut self, line: fmt::Arguments<'_>) {
        self.0.push_str(&line.to_string());
        self.0.push('\n');
    }
}

/// In a help text, backslash and line feed are escaped.
fn escaped_help(text: &str) -> String {
    text.replace('\\', "\\\\").replace('\n', "\\n")
}

/// In a label's value, the quotation mark too.
pub(super) fn escaped_label(text: &str) -> String {
    escaped_help(text).replace('"', "\\\"")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn help_and_labels_are_escaped() {
        assert_eq!(escaped_help("a\\b\nc\"d"), "a\\\\b\\nc\"d");
        assert_eq!(escaped_label("a\\b\nc\"d"), "a\\\\b\\nc\\\"d");
    }
}
