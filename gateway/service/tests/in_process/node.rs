//! A node of a test's own.

use std::future::Future;
use std::path::Path;

use braid_service::{
    AccessSettings, ClusterOptions, Doors, Node, Options, SecondWindowSettings, SessionQueueSettings, Settings,
};

/// What groups may hold in memory.
pub(crate) const MEMORY_BYTES_MAX: usize = 4 * 1024 * 1024;

/// Runs `test` with a node that has its files in `data_dir`. Afterwards the node is gone as after a crash: nothing of it is
/// told to stop.
pub(crate) fn with_node<F: Future<Output = ()>>(data_dir: &Path, test: impl FnOnce(Node) -> F) {
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
    runtime.block_on(async { test(Node::start(options(data_dir)).await.unwrap()).await });
}

fn options(data_dir: &Path) -> Options {
    Options {
        cluster: ClusterOptions::default(),
        data_dir: data_dir.to_owned(),
        partitions: 1,
        memory_bytes_max: MEMORY_BYTES_MAX,
        in_flight_bytes_max: 256 * 1024,
        segment_bytes: Some(16 * 1024 * 1024),
        cache_bytes: 1024 * 1024,
        settings: Settings {
            is_traced: false,
            session_queue: SessionQueueSettings { messages_max: 1_000, size_bytes_max: 1 << 20 },
            second_window: SecondWindowSettings { messages_max: 0, prefetch_min: 1, quick_ms: 1 },
            mqtt_join_declared: true,
            nats_join_declared: true,
        },
        access: AccessSettings {
            doors: Doors { has_guest: true, lets_anonymous: true, ..Doors::default() },
            ..AccessSettings::default()
        },
        simulated: None,
    }
}
