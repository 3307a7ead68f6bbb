//! Where the user may not write, and which files may therefore need another mode.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{State, StateError};

/// Beyond this many single items, the entire folder is checked instead.
pub(crate) const PENDING_MAX: usize = 4_096;

/// The files at or below an item that the server is asked about. Each includes the ones before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Recheck {
    /// The writable files below a denial.
    Writable,
    /// All files below a denial.
    Denied,
    /// Also the read-only files elsewhere, because the item has left a denial.
    Released,
}

/// Items are named by id. That of a share's root is empty.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct WriteAccess {
    /// The synced folder and its restricted items, as far as the user may not write to them.
    pub(crate) denied: BTreeSet<String>,
    /// Permissions have changed since `denied` was read.
    pub(crate) is_stale: bool,
    pub(crate) pending: BTreeMap<String, Recheck>,
}

impl WriteAccess {
    pub(crate) fn add(&mut self, id: &str, recheck: Recheck) {
        if recheck == Recheck::Released || !self.denied.is_empty() {
            let known = self.pending.entry(id.to_owned()).or_insert(recheck);
            *known = recheck.max(*known);
        }
    }
}

impl State {
    /// Returns `None` unless the desktop app has synced this folder.
    pub(crate) fn write_access(&self) -> Result<Option<WriteAccess>, StateError> {
        self.record("write_access")
    }
}
