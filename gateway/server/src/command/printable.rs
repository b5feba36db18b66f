//! Bytes and texts of others as they may be shown on a terminal: on one line, and without control characters, which
//! could move the cursor or worse.

use crate::limits::{COLUMN_LETTERS_MAX, SHOWN_LETTERS_MAX};

/// `text` with control characters escaped.
pub(super) fn line(text: &str) -> String {
    let mut shown = String::with_capacity(text.len());
    for letter in text.chars() {
        // The others turn the direction of what follows.
        if letter.is_control() || matches!(letter, '\u{202A}'..='\u{202E}' | '\u{2066}'..='\u{2069}') {
            shown.extend(letter.escape_default());
        } else {
            shown.push(letter);
        }
    }
    shown
}

/// The same, with the middle left out of what is too long to be read.
fn shortened(text: &str) -> String {
    let letters: Vec<char> = line(text).chars().collect();
    if letters.len() <= SHOWN_LETTERS_MAX {
        return letters.into_iter().collect();
    }
    let half = SHOWN_LETTERS_MAX / 2;
    letters.iter().take(half).chain(&['…']).chain(letters.iter().skip(letters.len() - half)).collect()
}

/// Each text on a line of its own.
pub(super) fn lines(texts: &[String]) -> String {
    texts.iter().map(|text| shortened(text) + "\n").collect()
}

/// A value of JSON in a table: a text without its quotes, and a dash for nothing.
pub(super) fn cell(value: &serde_json::Value) -> String {
    match value {
        serde_json::Value::String(text) => text.clone(),
        serde_json::Value::Null => "-".to_owned(),
        other => other.to_string(),
    }
}

/// A time, from milliseconds since the Unix epoch.
pub(super) fn time(at_ms: u64) -> String {
    let at = time::OffsetDateTime::from_unix_timestamp((at_ms / 1_000).cast_signed());
    at.map(|at| format!("{} {:02}:{:02}:{:02}Z", at.date(), at.hour(), at.minute(), at.second())).unwrap_or_default()
}

/// A body: text if it is UTF-8, otherwise its bytes with escapes.
pub(super) fn body(body: &[u8]) -> String {
    str::from_utf8(body).map_or_else(|_| body.escape_ascii().to_string(), line)
}

/// Rows under headings, in columns as wide as they must be.
pub(super) fn table(headings: &[&str], rows: &[Vec<String>]) -> String {
    let heading_row: Vec<String> = headings.iter().map(|heading| (*heading).to_owned()).collect();
    let all = || std::iter::once(&heading_row).chain(rows);
    let width = |column: usize| all().filter_map(|row| row.get(column)).map(|cell| line(cell).chars().count()).max();
    let widths: Vec<usize> =
        (0..headings.len()).map(|column| width(column).unwrap_or_default().min(COLUMN_LETTERS_MAX)).collect();
    let mut text = String::new();
    for row in all() {
        let cells = row.iter().zip(&widths).map(|(cell, width)| format!("{:width$}", shortened(cell)));
        text.push_str(cells.collect::<Vec<_>>().join("  ").trim_end());
        text.push('\n');
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_long_name_does_not_widen_all_rows() {
        let rows = [vec!["x".repeat(70_000), "1".into()], vec!["short".into(), "2".into()]];
        assert!(table(&["NAME", "READY"], &rows).len() < 1_000);
    }

    #[test]
    fn nothing_moves_the_cursor() {
        assert_eq!(line("a\nb\u{1b}[2Jü\t"), "a\\nb\\u{1b}[2Jü\\t");
        assert_eq!(body("grüße\r\n".as_bytes()), "grüße\\r\\n");
        assert_eq!(body(b"\xff\x00a\n"), "\\xff\\x00a\\n");
    }

    #[test]
    fn columns_line_up() {
        let rows = [vec!["ü".to_owned(), "1".to_owned()], vec!["longer\n".to_owned(), "22".to_owned()]];
        assert_eq!(table(&["A", "BB"], &rows), "A         BB\nü         1\nlonger\\n  22\n");
    }
}
