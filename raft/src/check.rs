//! The offline consistency check of a stopped node's Raft log and metadata store.
//!
//! It verifies all checksums and decodes every row. Corruption goes into the report instead of
//! failing the check, so that one damaged part does not hide the others. `World` is real or
//! simulated I/O and time.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;

use node_base::{IncompatibleVersion, Levels, NodeId};
use node_world::World;
use raft_meta::query::level;
use raft_meta::{Reader, TableError, table};

use crate::folder::{Folder, FolderError, Identity};
use crate::log::{self, LogError, LogReport};
use crate::settings::{EngineKind, Settings};
use crate::snapshot::{ApplyState, read_page};
use crate::tables::redb::Redb;
use crate::tables::{Engine, Row};

const PAGE_BYTES: usize = 1 << 20;
const EXAMPLES_MAX: usize = 20;

/// Why the check cannot run at all.
#[derive(Debug, thiserror::Error)]
pub enum CheckError {
    #[error(transparent)]
    Folder(#[from] FolderError),
    #[error("{} contains no node data", path.display())]
    NoNodeData { path: PathBuf },
    #[error("only the redb engine can be checked")]
    Engine,
    #[error(transparent)]
    Level(IncompatibleVersion),
}

#[derive(Debug, Default)]
pub struct TablesReport {
    /// Row counts by table.
    pub rows: BTreeMap<&'static str, u64>,
    pub invalid_rows: u64,
    /// The error and the hexadecimal key of the first invalid rows.
    pub examples: Vec<String>,
    /// Whether every page of the database file passes its checksum.
    pub is_intact: bool,
    /// The number of applied commands.
    pub commands: u64,
    /// The index of the last applied entry.
    pub applied: Option<u64>,
}

/// The result of [`check`]. The Raft folder stays locked until it is dropped.
pub struct RaftReport {
    pub node: NodeId,
    pub log: Result<LogReport, LogError>,
    pub tables: Result<TablesReport, TableError>,
    engine: Option<Box<dyn Engine>>,
    world: World,
    _folder: Folder,
}

impl RaftReport {
    /// Describes the gap if the log was deleted, or is purged beyond the last applied entry.
    pub fn gap(&self) -> Option<String> {
        let (Ok(log), Ok(tables)) = (&self.log, &self.tables) else { return None };
        if log.is_new && tables.applied.is_some() {
            return Some(LogError::Deleted.to_string());
        }
        let missing = log.purged.filter(|purged| tables.applied < Some(*purged))?;
        Some(format!(
            "the Raft log is purged up to entry {missing}, but the last entry applied to the \
             metadata store is {}",
            tables.applied.map_or("nothing".to_owned(), |entry| entry.to_string()),
        ))
    }

    /// Runs a query. Returns `None` if the metadata store could not be opened.
    ///
    /// # Errors
    /// If the query fails.
    pub async fn read<T: Send + 'static>(
        &mut self,
        read: impl FnOnce(&dyn Reader) -> Result<T, TableError> + Send + 'static,
    ) -> Result<Option<T>, TableError> {
        let Some(engine) = self.engine.take() else { return Ok(None) };
        let inspect = move || {
            let report = engine.snapshot().and_then(|tables| read(&*tables));
            (engine, report)
        };
        let (engine, report) = self.world.blocking(inspect).await;
        self.engine = Some(engine);
        report.map(Some)
    }
}

/// Checks the Raft folder at `path`. `levels` are the feature levels (cluster-wide format versions)
/// that this binary supports.
///
/// # Errors
/// If the folder holds no node's data or is in use.
pub async fn check(
    world: &World,
    path: PathBuf,
    settings: &Settings,
    levels: Levels,
) -> Result<RaftReport, CheckError> {
    let (inner, settings) = (world.clone(), settings.clone());
    let inspect = move || {
        if settings.engine != EngineKind::Redb {
            return Err(CheckError::Engine);
        }
        let exists = inner.disk().list(&path).is_ok_and(|entries| !entries.is_empty());
        if !exists {
            return Err(CheckError::NoNodeData { path });
        }
        let folder = Folder::open(&inner, &path)?;
        let Some(Identity { node, .. }) = folder.identity() else {
            return Err(CheckError::NoNodeData { path });
        };
        let log = log::check(&inner, &path.join("log"), settings.log());
        // redb panics on some kinds of corruption.
        let inspect = AssertUnwindSafe(|| check_tables(&inner, &path, &settings, levels));
        let result = catch_unwind(inspect)
            .unwrap_or(Err(TableError::Invariant("the metadata file is too corrupt to open")));
        let (tables, engine) = match result {
            Ok((report, engine)) => (Ok(report), Some(engine)),
            Err(TableError::Level(level_error)) => return Err(CheckError::Level(level_error)),
            Err(error) => (Err(error), None),
        };
        Ok(RaftReport { node, log, tables, engine, world: inner, _folder: folder })
    };
    world.blocking(inspect).await
}

fn check_tables(
    world: &World,
    path: &std::path::Path,
    settings: &Settings,
    levels: Levels,
) -> Result<(TablesReport, Box<dyn Engine>), TableError> {
    let (engine, is_intact) =
        Redb::open_checked(world, &path.join("tables"), settings.tables_cache_bytes)?;
    let tables = engine.snapshot()?;
    level::require_known(&*tables, levels.newest)?;
    let state = ApplyState::of(&*tables)?;
    let mut report = TablesReport {
        is_intact,
        commands: state.commands,
        applied: state.applied.map(|id| id.index),
        ..TablesReport::default()
    };
    let mut from = Some(Vec::new());
    while let Some(start) = from {
        let (rows, rest) = read_page(&*tables, &start, PAGE_BYTES)?;
        rows.iter().for_each(|row| report.check_row(row));
        from = rest;
    }
    drop(tables);
    Ok((report, Box::new(engine)))
}

impl TablesReport {
    fn check_row(&mut self, (key, value): &Row) {
        match table::check(key, value) {
            Ok(name) => *self.rows.entry(name).or_default() += 1,
            Err(error) => {
                self.invalid_rows += 1;
                if self.examples.len() < EXAMPLES_MAX {
                    let key: String = key.iter().map(|byte| format!("{byte:02x}")).collect();
                    self.examples.push(format!("{error}: key {key}"));
                }
            }
        }
    }
}
