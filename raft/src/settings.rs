//! The `[raft]` section of a node's settings, and its translation to openraft's configuration.

use std::error::Error;

use node_base::Duration;
use node_base::limits::MESSAGE_MAX;
use openraft::{Config, SnapshotPolicy};
use serde::{Deserialize, Serialize};

use crate::log::LogSettings;

/// The storage engine of the metadata store, which is the replicated state machine.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum EngineKind {
    /// For production.
    #[default]
    Redb,
    /// For comparison only: it loses acknowledged data on power loss.
    Sled,
    /// For tests.
    Memory,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Settings {
    /// Also the time after which openraft retries an AppendEntries request.
    pub heartbeat_ms: u64,
    /// The range of the election timeout. A follower also refuses to vote for `election_max_ms`
    /// after it last heard from a leader.
    pub election_min_ms: u64,
    pub election_max_ms: u64,
    /// How long a proposal or a read waits while the cluster makes no progress.
    pub patience_ms: u64,
    /// How often the leader probes its peers for liveness and progress.
    pub probe_ms: u64,
    /// A node that is unresponsive for this long is marked out: its shards are rebuilt elsewhere.
    pub out_after_ms: u64,
    pub engine: EngineKind,
    /// The cache of the metadata store.
    pub tables_cache_bytes: usize,
    /// The flush interval of the metadata store. It bounds the log replay after a crash.
    pub durable_every_ms: u64,
    pub log_segment_bytes: u64,
    pub log_cache_bytes: usize,
    /// The log is purged after this many entries, or when it reaches `log_bytes_max`.
    pub snapshot_entries: u64,
    pub log_bytes_max: u64,
    /// How many entries a purge leaves for lagging followers.
    pub kept_entries: u64,
    /// The drive space that file content leaves free for metadata, copied from `[chunks]`. With
    /// zero, free space is not monitored.
    #[serde(skip)]
    pub reserve_bytes: u64,
    /// A new node replays a log of up to this size, and gets a snapshot instead of a longer one.
    /// Only tests change it.
    #[serde(skip)]
    pub replay_bytes_max: u64,
    /// The size of a snapshot's messages. Only tests change it.
    #[serde(skip)]
    pub snapshot_piece_bytes: usize,
    /// How long a restarted node withholds its vote for a longer log that it knows of or suspects.
    /// Only tests change it.
    #[serde(skip)]
    pub voter_wait_ms: u64,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            heartbeat_ms: 200,
            election_min_ms: 400,
            election_max_ms: 600,
            patience_ms: 5_000,
            probe_ms: 1_000,
            out_after_ms: 10 * 60 * 1_000,
            engine: EngineKind::Redb,
            tables_cache_bytes: 64 << 20,
            durable_every_ms: 3_000,
            log_segment_bytes: 64 << 20,
            log_cache_bytes: 16 << 20,
            snapshot_entries: 20_000,
            log_bytes_max: 512 << 20,
            kept_entries: 100_000,
            reserve_bytes: 0,
            replay_bytes_max: 1 << 20,
            snapshot_piece_bytes: 1 << 20,
            voter_wait_ms: 30_000,
        }
    }
}

const SNAPSHOT_PIECE_TIMEOUT: Duration = Duration::from_secs(10);

impl Settings {
    pub(crate) fn timeout(&self) -> Duration {
        Duration::from_millis(self.patience_ms)
    }

    pub(crate) fn log(&self) -> LogSettings {
        LogSettings { segment_bytes: self.log_segment_bytes, cache_bytes: self.log_cache_bytes }
    }

    pub(crate) fn openraft(&self) -> Result<Config, Box<dyn Error + Send + Sync>> {
        Config {
            cluster_name: "scaidrive".to_owned(),
            heartbeat_interval: self.heartbeat_ms,
            election_timeout_min: self.election_min_ms,
            election_timeout_max: self.election_max_ms,
            install_snapshot_timeout: SNAPSHOT_PIECE_TIMEOUT.as_millis() as u64,
            max_payload_entries: 300,
            replication_lag_threshold: self.kept_entries,
            snapshot_policy: SnapshotPolicy::LogsSinceLast(self.snapshot_entries),
            snapshot_max_chunk_size: MESSAGE_MAX as u64,
            max_in_snapshot_log_to_keep: self.kept_entries,
            purge_batch_size: self.kept_entries.clamp(1, 256),
            ..Config::default()
        }
        .validate()
        .map_err(Into::into)
    }
}
