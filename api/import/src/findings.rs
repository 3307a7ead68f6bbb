//! What a pass has to report. Findings wait in a file, as there can be one for every item.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufReader, BufWriter, Write};
use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard, PoisonError};

use api_sync_engine::Failure;
use serde::{Deserialize, Serialize};

use crate::disk;

/// The most serious come first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FindingKind {
    /// Something was not imported, and a later pass tries again.
    Failed,
    /// Both sides changed an item.
    Conflict,
    AccessGained,
    AccessLost,
    /// Something cannot be imported.
    LeftBehind,
    Renamed,
    /// Something arrived in another form.
    Changed,
    Note,
}

impl FindingKind {
    pub const ALL: [Self; 8] = [
        Self::Failed,
        Self::Conflict,
        Self::AccessGained,
        Self::AccessLost,
        Self::LeftBehind,
        Self::Renamed,
        Self::Changed,
        Self::Note,
    ];

    /// Returns the name that JSON has.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Failed => "failed",
            Self::Conflict => "conflict",
            Self::AccessGained => "access_gained",
            Self::AccessLost => "access_lost",
            Self::LeftBehind => "left_behind",
            Self::Renamed => "renamed",
            Self::Changed => "changed",
            Self::Note => "note",
        }
    }

    /// Whether it makes the command fail.
    pub const fn needs_attention(self) -> bool {
        matches!(self, Self::Failed | Self::Conflict | Self::AccessGained)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding {
    pub kind: FindingKind,
    /// The item's path at the source, or whatever else names the subject.
    pub path: String,
    pub user: Option<String>,
    pub detail: String,
}

pub struct Findings {
    path: PathBuf,
    spool: Mutex<Spool>,
}

struct Spool {
    output: BufWriter<File>,
    counts: BTreeMap<FindingKind, u64>,
    /// The first failed write, which [`Findings::read`] reports.
    error: Option<io::Error>,
}

impl Findings {
    pub fn create(path: PathBuf) -> Result<Self, Failure> {
        let file = disk::create(&path).map_err(|error| Failure::file("creating", &path, &error))?;
        let spool = Spool { output: BufWriter::new(file), counts: BTreeMap::new(), error: None };
        Ok(Self { path, spool: Mutex::new(spool) })
    }

    fn spool(&self) -> MutexGuard<'_, Spool> {
        self.spool.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn add(&self, finding: Finding) {
        let mut spool = self.spool();
        *spool.counts.entry(finding.kind).or_default() += 1;
        if let Err(error) = serde_json::to_writer(&mut spool.output, &finding) {
            spool.error.get_or_insert(error.into());
        }
    }

    /// Kinds without a finding are absent.
    pub fn counts(&self) -> BTreeMap<FindingKind, u64> {
        self.spool().counts.clone()
    }

    /// Returns all findings so far, in the order in which they were added.
    pub fn read(&self) -> Result<impl Iterator<Item = Result<Finding, Failure>> + use<>, Failure> {
        let (mut spool, path) = (self.spool(), self.path.clone());
        let flushed = spool.output.flush();
        if let Some(error) = spool.error.as_ref().or(flushed.as_ref().err()) {
            return Err(Failure::file("writing", &path, error));
        }
        let file = disk::open(&path).map_err(|error| Failure::file("reading", &path, &error))?;
        let findings = serde_json::Deserializer::from_reader(BufReader::new(file)).into_iter();
        Ok(findings.map(move |finding: serde_json::Result<Finding>| {
            finding.map_err(|error| Failure::file("reading", &path, &error.into()))
        }))
    }
}
