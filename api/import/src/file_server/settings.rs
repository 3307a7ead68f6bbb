//! The options that later passes of a move remember.

use std::path::Path;

use api_sync_engine::Failure;
use api_sync_engine::transfer::engine::Engine;
use serde::{Deserialize, Serialize};

use super::FileServer;

const ACCOUNTS_BYTES_MAX: usize = 8 << 20;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Settings {
    pub(super) user: String,
    pub(super) homes: Option<String>,
    pub(super) excluded: Vec<String>,
    /// The file of the table, which the server reads.
    pub(super) accounts: Option<Vec<u8>>,
}

impl Settings {
    pub(super) fn of(engine: &Engine, wanted: &FileServer) -> Result<Self, Failure> {
        Ok(Self {
            user: wanted.user.clone(),
            homes: wanted.homes.clone(),
            excluded: wanted.excluded.clone(),
            accounts: wanted.accounts.as_ref().map(|it| read_accounts(engine, it)).transpose()?,
        })
    }

    /// Takes over what a command leaves out. Patterns add up, except those that are `included`.
    pub(super) fn complete(&mut self, earlier: &Self, included: &[String]) {
        self.homes = self.homes.take().or_else(|| earlier.homes.clone());
        self.accounts = self.accounts.take().or_else(|| earlier.accounts.clone());
        self.excluded.extend(earlier.excluded.iter().filter(|it| !included.contains(it)).cloned());
        self.excluded.sort();
        self.excluded.dedup();
    }
}

fn read_accounts(engine: &Engine, path: &Path) -> Result<Vec<u8>, Failure> {
    let bytes = engine.host.read_small(path, ACCOUNTS_BYTES_MAX);
    let bytes = bytes.map_err(|error| Failure::file("reading", path, &error))?;
    bytes.ok_or_else(|| Failure::usage(format!("{} is larger than 8 MiB", path.display())))
}
