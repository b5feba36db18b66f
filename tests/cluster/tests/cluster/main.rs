//! A cluster of processes, seen by real clients.
#![allow(clippy::tests_outside_test_module, clippy::unwrap_used, clippy::panic, reason = "this whole file is tests")]

mod cuts;
mod damage;
mod failures;
mod full_disk;
mod home;
mod links;
mod management;
mod quorum;
mod routing;
mod sessions;
mod storm;
mod windows;
