//! The settings of background work.

use serde::{Deserialize, Serialize};

/// Rows above which an operation becomes a job: the default, and the largest setting that applies.
pub(crate) const STEP_ROWS_DEFAULT: u32 = 1_000;

/// How often a node looks after things.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct BackgroundSettings {
    /// Milliseconds between two rounds of upkeep.
    pub round_ms: u64,
    /// Rows that one maintenance command, or one step of a job, touches at most.
    pub rows_per_command: u32,
    /// Seconds between two looks for what has expired.
    pub expire_seconds: u64,
    /// Seconds after which the node writes under another lease.
    pub lease_seconds: u64,
    /// Seconds of log time that deleted bytes stay in the drives' trash.
    pub trash_seconds: u64,
    /// Where less of a node's drives is free, what can wait takes no more of them, and their trash
    /// is emptied after an hour.
    pub free_percent: u64,
    /// Seconds between two searches of the drives for bytes that nothing names.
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
