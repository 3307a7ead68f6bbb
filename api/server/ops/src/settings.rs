//! The settings of background work.

use serde::{Deserialize, Serialize};

/// Rows above which an operation becomes a job: the default, and the largest setting that applies.
pub(crate) const STEP_ROWS_DEFAULT: u32 = 1_000;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct BackgroundSettings {
    /// The pause between maintenance rounds.
    pub round_ms: u64,
    /// Rows that one maintenance command, or one step of a job, touches at most.
    pub rows_per_command: u32,
    /// The interval between scans for expired rows.
    pub expire_seconds: u64,
    /// The interval at which the node rotates its write lease.
    pub lease_seconds: u64,
    /// How long deleted shards stay in the drive trash, in log time.
    pub trash_seconds: u64,
    /// With less free space, re-encoding pauses and the drive trash is emptied after an hour.
    pub free_percent: u64,
    /// The interval between searches for shards that no chunk record references.
    pub orphan_seconds: u64,
}

impl Default for BackgroundSettings {
    fn default() -> Self {
        Self {
            round_ms: 1_000,
            rows_per_command: STEP_ROWS_DEFAULT,
            expire_seconds: 30,
            lease_seconds: 3_600,
            trash_seconds: 24 * 3_600,
            free_percent: 10,
            orphan_seconds: 6 * 3_600,
        }
    }
}
