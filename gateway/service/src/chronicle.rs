//! The chronicle, which users know as `braidmq events`: who changed what through this node, as lines of JSON in its data directory.
//!
//! Routine has files of its own, so that programs which declare all day do not push out who deleted a queue; so has what only
//! administrators do. A line is written after
//! its change, and is not synced: a crash can take the last ones.

use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use braid_broker::{Broker, run_beside};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use crate::actor::Actor;
use crate::deed::Deed;
use crate::limits::CHRONICLE_FILE_BYTES_MAX;

const FOLDER: &str = "events";
const CHANGES: [&str; 2] = ["changes.older.jsonl", "changes.jsonl"];
const ADMINISTRATION: [&str; 2] = ["administration.older.jsonl", "administration.jsonl"];
const ROUTINE: [&str; 2] = ["routine.older.jsonl", "routine.jsonl"];

/// The chronicle of one node.
#[derive(Debug)]
pub struct Chronicle {
    broker: Arc<Broker>,
    /// Held while a file is written or put aside.
    folder: Arc<Mutex<PathBuf>>,
}

/// Who did what, and when.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub struct ChronicleLine {
    /// Milliseconds since the Unix epoch.
    pub at_ms: u64,
    /// The node that was asked.
    pub node: u64,
    /// What was done.
    #[serde(flatten)]
    pub deed: Deed,
    /// By whom.
    pub user: String,
    /// From where.
    pub peer: String,
}

impl Chronicle {
    pub(crate) fn new(broker: Arc<Broker>, data_dir: &Path) -> Self {
        Self { broker, folder: Arc::new(Mutex::new(data_dir.join(FOLDER))) }
    }

    /// Writes down what the [`Actor`] of this task has done. If the disk does not take it, the node's log has it.
    pub async fn note(&self, deed: Deed) {
        let (Actor { user, peer }, folder) = (Actor::present(), Arc::clone(&self.folder));
        let line = ChronicleLine { at_ms: self.broker.clock.now().0, node: self.broker.node(), deed, user, peer };
        let writing = run_beside(move || {
            if let Err(error) = append(&folder.lock(), &line) {
                tracing::warn!(%error, ?line, "an event could not be written down");
            }
        });
        // It fails only when the node stops.
        drop(writing.await);
    }

    /// The newest lines that have all words of `search` in them, newest first.
    pub async fn find(&self, search: String, count_max: usize) -> Vec<ChronicleLine> {
        let folder = Arc::clone(&self.folder);
        let finding = run_beside(move || {
            let folder = folder.lock().clone();
            find(&folder, &search.to_lowercase(), count_max)
        });
        finding.await.unwrap_or_default()
    }
}

fn append(folder: &Path, line: &ChronicleLine) -> io::Result<()> {
    let files = match &line.deed {
        deed if deed.is_routine() => ROUTINE,
        deed if deed.is_of_clients() => CHANGES,
        _ => ADMINISTRATION,
    };
    let [older, newer] = files.map(|name| folder.join(name));
    match fs::metadata(&newer) {
        Ok(file) if file.len() >= CHRONICLE_FILE_BYTES_MAX => fs::rename(&newer, older)?,
        Ok(_) => {}
        Err(_) => fs::create_dir_all(folder)?,
    }
    // The end of a line comes first, so that one which a full disk cut off does not spoil the next.
    let text = format!("\n{}", serde_json::to_string(line)?);
    OpenOptions::new().create(true).append(true).open(newer)?.write_all(text.as_bytes())
}

fn find(folder: &Path, search: &str, count_max: usize) -> Vec<ChronicleLine> {
    let is_meant = |ChronicleLine { deed, user, peer, .. }: &ChronicleLine| {
        let text = format!("{} {} {} {user} {peer}", deed.action, deed.vhost, deed.subject).to_lowercase();
        search.split_whitespace().all(|word| text.contains(word))
    };
    let mut found = Vec::new();
    for name in ROUTINE.into_iter().chain(CHANGES).chain(ADMINISTRATION).rev() {
        let file = fs::read(folder.join(name)).unwrap_or_default();
        let lines = file.rsplit(|byte| *byte == b'\n').filter_map(|line| serde_json::from_slice(line).ok());
        found.extend(lines.filter(is_meant).take(count_max));
    }
    found.sort_by_key(|line| std::cmp::Reverse(line.at_ms));
    found.truncate(count_max);
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(at_ms: u64, action: &str, subject: &[u8]) -> ChronicleLine {
        ChronicleLine {
            at_ms,
            node: 1,
            deed: Deed::new(action, b"/", subject),
            user: "ada".into(),
            peer: String::new(),
        }
    }

    #[test]
    fn routine_is_bounded_and_pushes_no_deletion_out() {
        let folder = tempfile::tempdir().unwrap();
        append(folder.path(), &line(0, "group.deleted", b"Orders")).unwrap();
        (1..8_000).for_each(|at_ms| append(folder.path(), &line(at_ms, "group.declared", &[b'q'; 800])).unwrap());
        let size_bytes: u64 = fs::read_dir(&folder).unwrap().map(|file| file.unwrap().metadata().unwrap().len()).sum();
        assert!(size_bytes < 2 * CHRONICLE_FILE_BYTES_MAX + 4_096);
        assert_eq!(find(folder.path(), "orders ada", 9), [line(0, "group.deleted", b"Orders")]);
        assert_eq!(find(folder.path(), "", 1)[0].at_ms, 7_999);
    }

    #[test]
    fn a_line_that_was_cut_off_costs_no_other() {
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join(CHANGES[1]), b"{\"at_ms\":\xFF").unwrap();
        append(folder.path(), &line(1, "user.deleted", b"two\nlines")).unwrap();
        assert_eq!(find(folder.path(), "", 9), [line(1, "user.deleted", b"two\nlines")]);
    }
}
