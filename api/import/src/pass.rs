//! What the phases of one pass share.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufRead, BufReader, Split};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};

use api_sync_engine::transfer::engine::Engine;
use api_sync_engine::{Exit, Failure};
use serde::{Deserialize, Serialize};

use crate::content::Content;
use crate::disk;
use crate::findings::{Finding, FindingKind, Findings};
use crate::journal::{Journal, Kind, ServerCopy};
use crate::manifest::{Header, Record};

/// The scratch table of [`Listed`] items, by id.
pub(crate) const LISTED: &str = "core.listed";
/// The copies of the manifest's valid lines, in [`Pass::folder`].
pub(crate) const ITEMS_FILE: &str = "items.jsonl";
pub(crate) const RECORDS_FILE: &str = "records.jsonl";

#[derive(Debug, Clone, Default)]
pub struct Options {
    pub manifest: PathBuf,
    pub journal: Option<PathBuf>,
    /// The folder of the report. In a [`Pass`], it is always set.
    pub report: Option<PathBuf>,
    /// Replaces the root of the manifest's content.
    pub data_dir: Option<PathBuf>,
    pub dry_run: bool,
    pub welcome: bool,
    /// Carries deletions although the export could not read a folder.
    pub allow_deletions: bool,
    /// Imports although the server has traces of an import whose journal is gone.
    pub again: bool,
    /// The server's first URL.
    pub server: String,
}

/// A share, folder or file of this pass's manifest.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Listed {
    /// `None` for a share.
    pub parent: Option<String>,
    pub name: String,
    pub kind: Kind,
}

pub struct Pass {
    pub engine: Engine,
    pub options: Options,
    pub header: Header,
    pub content: Content,
    pub journal: Journal,
    pub(crate) server_copy: ServerCopy,
    /// Tables that last for this pass, and would not fit in memory.
    pub scratch: Journal,
    pub findings: Findings,
    /// A private folder, which is removed after the pass.
    pub folder: PathBuf,
    /// Whether the manifest has its correct end, and no line that may hide a restriction.
    pub is_complete: bool,
    pub is_operator: bool,
    /// The caller.
    pub user_id: String,
    pub tenant_id: String,
    pub(crate) totals: Mutex<BTreeMap<&'static str, u64>>,
    pub(crate) is_over_quota: AtomicBool,
}

impl Pass {
    /// Makes the journal's writes durable. It does nothing in a dry run.
    pub(crate) async fn commit(&self) -> Result<(), Failure> {
        Box::pin(self.server_copy.commit(&self.journal)).await
    }

    /// Returns the valid records, except the header, folders, files and the end.
    pub fn records(&self) -> Result<Records, Failure> {
        Records::open(self.folder.join(RECORDS_FILE))
    }

    /// Returns the shares, folders and files. A parent comes before its children.
    pub fn items(&self) -> Result<Records, Failure> {
        Records::open(self.folder.join(ITEMS_FILE))
    }

    pub fn listed(&self, id: &str) -> Result<Option<Listed>, Failure> {
        self.scratch.get(LISTED, id)
    }

    /// Returns an item's path at the source, or its id if the manifest does not list it.
    pub fn path(&self, id: &str) -> String {
        let (mut names, mut next) = (Vec::new(), Some(id.to_owned()));
        while let Some(id) = next {
            let listed = self.listed(&id).ok().flatten();
            let (name, parent) = listed.map_or((id, None), |it| (it.name, it.parent));
            names.push(name);
            next = parent;
        }
        names.reverse();
        names.join("/")
    }

    /// Adds to a total of the summary.
    pub fn count(&self, name: &'static str, amount: u64) {
        let mut totals = self.totals.lock().unwrap_or_else(PoisonError::into_inner);
        let total = totals.entry(name).or_default();
        *total = total.saturating_add(amount);
    }

    pub fn counts(&self) -> BTreeMap<&'static str, u64> {
        self.totals.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub fn report(&self, kind: FindingKind, path: impl Into<String>, detail: impl Into<String>) {
        self.findings.add(Finding { kind, path: path.into(), user: None, detail: detail.into() });
    }

    /// Reports the failure of one item. Returns it instead if all other items would fail too.
    pub fn fail(
        &self,
        path: impl Into<String>,
        failure: impl Into<Failure>,
    ) -> Result<(), Failure> {
        let failure = failure.into();
        if ends_the_pass(&failure) {
            return Err(failure);
        }
        // The usual hints about quotas and conflicts are for the owner of the files.
        let hint = match failure.exit {
            Exit::Quota => {
                self.is_over_quota.store(true, Ordering::Relaxed);
                Some("raise the quota, and run the import again")
            }
            Exit::Conflict => Some("run the import again"),
            _ => failure.hint.as_deref(),
        };
        let line = failure.line();
        let advised = hint.map(|hint| format!("{}; {hint}", line.trim_end_matches('.')));
        self.report(FindingKind::Failed, path, advised.unwrap_or(line));
        Ok(())
    }
}

/// Whether the server is away, or the sign-in has ended. A lock, with 423, concerns one item.
pub(crate) fn ends_the_pass(failure: &Failure) -> bool {
    (failure.exit == Exit::Unavailable && failure.status != Some(423))
        || failure.status == Some(401)
}

/// Records that were checked at the start of the pass.
pub struct Records {
    lines: Split<BufReader<File>>,
    path: PathBuf,
}

impl Records {
    fn open(path: PathBuf) -> Result<Self, Failure> {
        let file = disk::open(&path).map_err(|error| Failure::file("reading", &path, &error))?;
        Ok(Self { lines: BufReader::new(file).split(b'\n'), path })
    }
}

impl Iterator for Records {
    type Item = Result<Record, Failure>;

    fn next(&mut self) -> Option<Self::Item> {
        let record = self.lines.next()?.and_then(|line| Ok(serde_json::from_slice(&line)?));
        Some(record.map_err(|error| Failure::file("reading", &self.path, &error)))
    }
}
