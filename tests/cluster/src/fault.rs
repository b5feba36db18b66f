//! What can happen to a cluster's nodes while clients work: each begins with all nodes whole, and ends when they are again.

use std::fs::{self, File};
use std::io::{Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use braid_conformance::{Failure, Fleet, Options, Outcome, Site};

use crate::{leader_of_storm, until_caught_up, until_in_service, until_states};

/// A file that is long enough to be a secret.
const SECRET_FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/Cargo.toml");

/// Room for an empty node, and for some messages.
const DISK_MB: u32 = 400;

/// Longer than a lease: the others give the node up.
const LONG: Duration = Duration::from_secs(6);

/// Shorter than a lease.
const SHORT: Duration = Duration::from_millis(1_500);

/// Something that happens to nodes of a cluster of three.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// Who leads the queue is killed.
    KillLeader,
    /// Two are killed at once.
    KillTwo,
    /// All are killed at once.
    KillAll,
    /// Who leads stops in order.
    StopLeader,
    /// All stop and start in order, one after the other.
    Rolling,
    /// Who leads stands still for a moment.
    PauseLeader,
    /// Who leads stands still until it is given up, and goes on.
    FreezeLeader,
    /// Who leads stands still, another one is killed, and the first goes on.
    PauseThenKill,
    /// Who leads has a tenth of a processor.
    Throttle,
    /// Nobody hears who leads.
    CutLeader,
    /// Two nodes do not hear each other; the third one hears both.
    CutTwo,
    /// Packets between two nodes are lost in bursts.
    Flap,
    /// A node is killed, and bits of its log change.
    Rot,
    /// A node is killed, and a file of its log is half as long.
    CutFile,
    /// A node is killed, and its log is gone.
    LoseLog,
    /// A node's disk is full for a while.
    FullDisk,
    /// A node is killed again and again while it starts.
    KillStarting,
}

impl Fault {
    /// All of them, in the order of the table.
    pub const ALL: [Self; 17] = [
        Self::KillLeader,
        Self::KillTwo,
        Self::KillAll,
        Self::StopLeader,
        Self::Rolling,
        Self::PauseLeader,
        Self::FreezeLeader,
        Self::PauseThenKill,
        Self::Throttle,
        Self::CutLeader,
        Self::CutTwo,
        Self::Flap,
        Self::Rot,
        Self::CutFile,
        Self::LoseLog,
        Self::FullDisk,
        Self::KillStarting,
    ];

    /// Its name on the command line.
    #[must_use]
    pub fn name(self) -> String {
        format!("{self:?}").chars().fold(String::new(), |mut words, letter| {
            if letter.is_uppercase() && !words.is_empty() {
                words.push('-');
            }
            words.push(letter.to_ascii_lowercase());
            words
        })
    }

    /// Three nodes that it can happen to, with `settings` as their configuration.
    ///
    /// # Errors
    /// When they do not start, or whoever runs this may not make networks and disks.
    pub async fn fleet(self, settings: &str) -> Result<(Vec<Arc<Site>>, Fleet), Failure> {
        let sites = match self {
            Self::CutLeader | Self::CutTwo | Self::Flap => Site::several(3)?,
            _ => Vec::new(),
        };
        let disk_mb = (self == Self::FullDisk).then_some(DISK_MB);
        let options = |site: Option<&Arc<Site>>| {
            let config = site.map_or_else(String::new, |_| format!("[cluster]\nsecret_file = \"{SECRET_FILE}\"\n"));
            Options { config: config + settings, site: site.cloned(), disk_mb, ..Options::default() }
        };
        let fleet = Fleet::start_with((0..3).map(|position| options(sites.get(position))).collect()).await?;
        Ok((sites, fleet))
    }

    /// Lets it happen, and waits until all is whole again. Returns when it began for clients, and on which nodes they should not have
    /// been disconnected.
    ///
    /// # Errors
    /// When the nodes do not come back.
    pub async fn strike(self, fleet: &mut Fleet, sites: &[Arc<Site>]) -> Result<(Instant, Vec<usize>), Failure> {
        let leader = leader_of_storm(fleet).await?;
        let (one, other) = ((leader + 1) % 3, (leader + 2) % 3);
        let mut began = Instant::now();
        let mut staying = vec![one, other];
        match self {
            Self::KillLeader => revive(fleet, &[leader], |_| Ok(())).await?,
            Self::KillTwo | Self::KillAll => {
                let gone = if self == Self::KillAll { vec![leader, one, other] } else { vec![leader, one] };
                revive(fleet, &gone, |_| Ok(())).await?;
                // Nobody can be served before.
                (began, staying) = (Instant::now(), vec![leader, one, other]);
            }
            Self::StopLeader => {
                fleet.nodes[leader].terminate().await?;
                fleet.nodes[leader].start_again().await?;
            }
            Self::Rolling => {
                roll(fleet).await?;
                staying.clear();
            }
            Self::PauseLeader | Self::FreezeLeader => {
                let time = if self == Self::PauseLeader { SHORT } else { LONG };
                sleep_through(fleet, leader, time).await?;
            }
            Self::PauseThenKill => {
                pause_then_kill(fleet, leader, one).await?;
                staying = vec![other];
            }
            Self::Throttle => {
                for _ in 0..30 {
                    sleep_through(fleet, leader, Duration::from_millis(90)).await?;
                    tokio::time::sleep(Duration::from_millis(10)).await;
                }
            }
            Self::CutLeader => cut(sites, &[(leader, one), (leader, other)], LONG).await?,
            Self::CutTwo => {
                cut(sites, &[(one, other)], LONG).await?;
                staying = vec![leader];
            }
            Self::Flap => {
                for _ in 0..20 {
                    cut(sites, &[(leader, one)], Duration::from_millis(40)).await?;
                    tokio::time::sleep(Duration::from_millis(60)).await;
                }
                staying = vec![leader, one, other];
            }
            Self::Rot => revive(fleet, &[leader], rot).await?,
            Self::CutFile => revive(fleet, &[leader], cut_file).await?,
            Self::LoseLog => revive(fleet, &[leader], |log| Ok(fs::remove_dir_all(log)?)).await?,
            Self::FullDisk => {
                fill_for_a_while(&fleet.nodes[leader].folder().join("data")).await?;
                staying.push(leader);
            }
            Self::KillStarting => kill_starting(fleet, leader).await?,
        }
        // A file without its end may have held anything: what only this node has waits for an operator.
        whole(fleet, self != Self::CutFile).await?;
        Ok((began, staying))
    }
}

/// Waits until all nodes are there, with all that they should have; `has_all`: also with what only one of them has.
async fn whole(fleet: &Fleet, has_all: bool) -> Outcome {
    for node in &fleet.nodes {
        until_states(node, &["running"; 3]).await?;
    }
    for (position, node) in fleet.nodes.iter().enumerate() {
        if has_all {
            until_in_service(node).await?;
        }
        until_caught_up(fleet, position as u64 + 1).await?;
    }
    Ok(())
}

/// Kills nodes at once, does something to their logs, and starts them again.
async fn revive(fleet: &mut Fleet, gone: &[usize], meanwhile: impl Fn(&Path) -> Outcome) -> Outcome {
    for node in gone {
        fleet.nodes[*node].kill().await?;
        meanwhile(&fleet.nodes[*node].folder().join("data/log"))?;
    }
    if gone.len() == 1 {
        tokio::time::sleep(SHORT).await;
    }
    let nodes = fleet.nodes.iter_mut().enumerate().filter(|(position, _)| gone.contains(position));
    futures_util::future::try_join_all(nodes.map(|(_, node)| node.start_again())).await?;
    Ok(())
}

/// All nodes stop and start in order, one after the other.
async fn roll(fleet: &mut Fleet) -> Outcome {
    for node in 0..3 {
        fleet.nodes[node].terminate().await?;
        fleet.nodes[node].start_again().await?;
        whole(fleet, true).await?;
    }
    Ok(())
}

async fn pause_then_kill(fleet: &mut Fleet, paused: usize, killed: usize) -> Outcome {
    fleet.nodes[paused].signal("STOP").await?;
    tokio::time::sleep(SHORT).await;
    fleet.nodes[killed].kill().await?;
    fleet.nodes[paused].signal("CONT").await?;
    tokio::time::sleep(SHORT).await;
    fleet.nodes[killed].start_again().await
}

async fn kill_starting(fleet: &mut Fleet, node: usize) -> Outcome {
    fleet.nodes[node].kill().await?;
    for alive in [50, 150, 300, 500, 800] {
        fleet.nodes[node].start_briefly(Duration::from_millis(alive)).await?;
    }
    fleet.nodes[node].start_again().await
}

async fn sleep_through(fleet: &Fleet, node: usize, time: Duration) -> Outcome {
    fleet.nodes[node].signal("STOP").await?;
    tokio::time::sleep(time).await;
    fleet.nodes[node].signal("CONT").await
}

async fn cut(sites: &[Arc<Site>], pairs: &[(usize, usize)], time: Duration) -> Outcome {
    for (one, other) in pairs {
        sites[*one].cut(&sites[*other])?;
    }
    tokio::time::sleep(time).await;
    for (one, other) in pairs {
        sites[*one].mend(&sites[*other])?;
    }
    Ok(())
}

/// The files of a log that hold anything, each with the place of its last byte that is not zero.
fn written(log: &Path) -> Result<Vec<(PathBuf, usize)>, Failure> {
    let mut files = Vec::new();
    for file in fs::read_dir(log)? {
        let path = file?.path();
        let mut bytes = Vec::new();
        File::open(&path)?.read_to_end(&mut bytes)?;
        if let Some(last) = bytes.iter().rposition(|byte| *byte != 0).filter(|last| *last > 10_000) {
            files.push((path, last));
        }
    }
    Ok(files)
}

/// Three bits change in each file.
fn rot(log: &Path) -> Outcome {
    for (path, last) in written(log)? {
        let mut file = File::options().read(true).write(true).open(path)?;
        for part in 1..4 {
            let place = (last / 4 * part) as u64;
            let mut byte = [0];
            file.seek(SeekFrom::Start(place))?;
            file.read_exact(&mut byte)?;
            file.seek(SeekFrom::Start(place))?;
            file.write_all(&[byte[0] ^ 0b100])?;
        }
    }
    Ok(())
}

/// The first file is half as long.
fn cut_file(log: &Path) -> Outcome {
    let (path, last) = written(log)?.into_iter().next().ok_or_else(|| Failure::new("the log is empty"))?;
    Ok(File::options().write(true).open(path)?.set_len(last as u64 / 2)?)
}

/// Somebody else writes the disk full, and removes it later.
async fn fill_for_a_while(data: &Path) -> Outcome {
    let path = data.join("somebody-elses");
    let mut file = File::create(&path)?;
    while file.write_all(&[1; 1 << 16]).is_ok() {}
    tokio::time::sleep(SHORT).await;
    drop(file);
    Ok(fs::remove_file(path)?)
}
