//! What a migration has done so far, and what it has not.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::limits::REPORT_LINES_MAX;

/// What one run has done.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Report {
    /// Definitions that were made at the target, by kind.
    pub definitions: BTreeMap<&'static str, usize>,
    /// By the name of a queue, a filter or a subject.
    pub rows: BTreeMap<String, Row>,
    /// What is otherwise at the target, and is meant to be.
    pub notes: Vec<String>,
    /// What is not at the target.
    pub left_out: Vec<String>,
    /// How many such things there are: the list has the first ones.
    pub left_out_count: u64,
}

/// The counts of a queue, a filter or a subject.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Row {
    /// Messages that the source had at the start.
    pub found: Option<u64>,
    /// Messages that the target has taken.
    pub moved: u64,
    /// Those of them that are flagged, because the target may have them twice.
    pub flagged: u64,
    /// Messages that the source alone had at the end.
    pub left: Option<u64>,
    /// Messages that waited at the target then.
    pub at_target: Option<u64>,
    /// Why it does not go on, or is not finished.
    pub trouble: Option<String>,
}

impl Report {
    /// All that was asked for is at the target.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        self.left_out.is_empty() && self.rows.values().all(|row| row.trouble.is_none() && row.left.unwrap_or(0) == 0)
    }

    pub(crate) fn note(&mut self, line: String) {
        if self.notes.len() < REPORT_LINES_MAX {
            self.notes.push(line);
        }
    }

    pub(crate) fn leave_out(&mut self, line: String) {
        self.left_out_count += 1;
        if self.left_out.len() < REPORT_LINES_MAX {
            self.left_out.push(line);
        }
    }
}
