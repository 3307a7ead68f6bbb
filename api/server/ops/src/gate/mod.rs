//! The one check between stored content and its reader: the verdict of the virus scanner, the wait
//! for a save in progress, and for outsiders the content rules.
//!
//! The functions that read chunks are private to this module. Other code gets an [`OpenContent`] or
//! [`AdmittedChunks`] from the [`Gate`], or calls one of the named readers in [`exempt`].

mod content;
mod draft;
mod excerpts;
pub(crate) mod exempt;
mod verdict;

use chunkstore::{ChunkKey, GetError, VerifiedChunk};
use node_base::{ConflictId, FileId, Timestamp, UserId};
use raft_meta::access::Viewer;
use raft_meta::outcome::ResourceKind;
use raft_meta::query::antivirus::{self, ScanState};
use raft_meta::query::version::{self, NumberedVersion};
use raft_meta::query::{Denied, sync};
use raft_meta::table::antivirus::ScanSubject;
use raft_meta::table::guest::GuestRefusal;
use raft_meta::table::item::ItemId;
use raft_meta::table::link::LinkRefusal;
use raft_meta::{Actor, Reader, Refusal, TableError};

use crate::call::{Call, Ops};
use crate::content_rules::RuleVerdict;
use crate::error::OpError;
use content::LocatedChunks;
pub(crate) use content::Priority;
pub use content::{FileVersion, OpenContent, VersionSelector};
pub(crate) use verdict::ScanWait;

/// Content that the caller has permission to read, and that has not passed the gate yet.
pub(crate) struct Candidate {
    file: FileId,
    pub(crate) numbered: NumberedVersion,
    subject: ScanSubject,
    is_for_guest: bool,
    /// `None` if the scanner has no say.
    scan: Option<ScanState>,
    /// The user who reads in person.
    reader: Option<UserId>,
    /// It may be the temporary file of a save in progress.
    held_until: Option<Timestamp>,
}

impl Candidate {
    /// Reads what the gate decides on, in the query that found the version.
    pub(crate) fn of_version(
        tables: &dyn Reader,
        viewer: &Viewer,
        file: FileId,
        numbered: NumberedVersion,
    ) -> Result<Box<Self>, TableError> {
        let subject = ScanSubject::Version(file, numbered.number);
        Self::of_subject(tables, viewer, (file, subject), numbered)
    }

    fn of_subject(
        tables: &dyn Reader,
        viewer: &Viewer,
        (file, subject): (FileId, ScanSubject),
        numbered: NumberedVersion,
    ) -> Result<Box<Self>, TableError> {
        let (now, tenant) = (viewer.now(), viewer.tenant());
        let (reader, version) = (viewer.in_person(), &numbered.version);
        let scan = antivirus::state_for_reader(tables, now, (tenant, reader), subject, version)?;
        let held_until = raft_meta::query::draft::held_until(tables, viewer, file, version)?;
        let is_for_guest = viewer.is_guest();
        Ok(Box::new(Self { file, numbered, subject, is_for_guest, scan, reader, held_until }))
    }
}

/// A version that a query has found for a download, and that has not passed the gate yet.
pub struct FoundVersion {
    candidate: Box<Candidate>,
    chunks: Option<LocatedChunks>,
}

impl FoundVersion {
    /// Requires READ. `auth_epoch` is [`Ops::auth_epoch`] before the query.
    pub(crate) fn read(
        tables: &dyn Reader,
        viewer: &Viewer,
        (file, which): (FileId, VersionSelector),
        auth_epoch: u64,
    ) -> Result<Self, Denied> {
        let numbered = version::get(tables, viewer, file, which)?;
        // A link can end while its visitor waits at the gate, and only a later query shows that.
        let chunks = match viewer.actor().as_user() {
            Some(_) => LocatedChunks::find(tables, viewer.tenant(), &numbered.version, auth_epoch)?,
            None => None,
        };
        Ok(Self { candidate: Candidate::of_version(tables, viewer, file, numbered)?, chunks })
    }
}

/// Chunks of versions that have passed the gate.
#[derive(Default)]
pub(crate) struct AdmittedChunks(Vec<ChunkKey>);

impl AdmittedChunks {
    pub(crate) fn count(&self) -> usize {
        self.0.len()
    }

    pub(crate) fn append(&mut self, other: Self) {
        self.0.extend(other.0);
    }

    /// Reads the chunks in the order in which they were added.
    pub(crate) async fn read(self, ops: &Ops) -> Vec<Result<VerifiedChunk, GetError>> {
        ops.get_chunks(self.0).await
    }
}

/// Whether a content rule that matches leaves an audit event.
#[derive(Clone, Copy, PartialEq, Eq)]
enum RuleAudit {
    Recorded,
    Unrecorded,
}

/// The gate for one call.
#[derive(Clone, Copy)]
pub(crate) struct Gate<'a> {
    ops: &'a Ops,
    call: &'a Call,
    /// Set if the call opens many files, which then share one wait for verdicts.
    shared_wait: Option<&'a ScanWait>,
}

impl Ops {
    pub(crate) fn gate<'a>(&'a self, call: &'a Call) -> Gate<'a> {
        Gate { ops: self, call, shared_wait: None }
    }
}

impl<'a> Gate<'a> {
    pub(crate) fn sharing(self, wait: &'a ScanWait) -> Self {
        Self { shared_wait: Some(wait), ..self }
    }

    /// Opens a version for reading.
    pub(crate) async fn open(
        self,
        file: FileId,
        which: VersionSelector,
    ) -> Result<OpenContent, OpError> {
        let auth_epoch = self.ops.auth_epoch();
        let found = self.ops.query(self.call, move |tables, viewer| {
            FoundVersion::read(tables, viewer, (file, which), auth_epoch)
        });
        self.open_found(found.await?).await
    }

    /// Opens a version that an earlier query of the same actor has found.
    pub(crate) async fn open_found(self, found: FoundVersion) -> Result<OpenContent, OpError> {
        let open = self.open_candidate(found.candidate, RuleAudit::Recorded).await?;
        Ok(open.with_chunks(found.chunks))
    }

    /// Opens the current version for a thumbnail that the caller has not asked to see.
    pub(crate) async fn open_unrecorded(self, file: FileId) -> Result<OpenContent, OpError> {
        let candidate = self.find(file, VersionSelector::Current).await?;
        self.open_candidate(candidate, RuleAudit::Unrecorded).await
    }

    /// Opens the client's content that an unresolved conflict over a file holds.
    pub(crate) async fn open_conflict(self, conflict: ConflictId) -> Result<OpenContent, OpError> {
        let found = self.ops.query(self.call, move |tables, viewer| {
            let row = sync::conflict(tables, viewer, conflict)?;
            let (ItemId::File(file), Some(version)) = (row.item, row.content) else {
                return Err(Refusal::NotFound(ResourceKind::Version).into());
            };
            let file_name = row.item_name.as_str().to_owned();
            let numbered = NumberedVersion { number: 0, version, file_name };
            let subject = ScanSubject::Conflict(conflict);
            Ok(Candidate::of_subject(tables, viewer, (file, subject), numbered)?)
        });
        self.open_candidate(found.await?, RuleAudit::Recorded).await
    }

    /// Returns a version without its content. The verdict does not apply, because a sync client
    /// needs the size and the chunk list to see that its own copy is current.
    pub(crate) async fn describe(
        self,
        file: FileId,
        which: VersionSelector,
    ) -> Result<FileVersion, OpError> {
        let candidate = self.find(file, which).await?;
        // For the same reason, only a rule that blocks the file refuses this.
        match self.check_rules(&candidate, RuleAudit::Unrecorded).await {
            Ok(()) | Err(OpError::Withheld(_)) => {}
            Err(_) => self.check_rules(&candidate, RuleAudit::Recorded).await?,
        }
        Ok(FileVersion::new(self.ops, self.call, file, candidate.numbered))
    }

    /// Admits the chunks of one file of a batch. Call [`Self::request_scans`] for the batch first.
    pub(crate) async fn admit_chunks(
        self,
        candidate: &Candidate,
        keys: Vec<ChunkKey>,
    ) -> Result<AdmittedChunks, OpError> {
        self.check(candidate, RuleAudit::Recorded).await?;
        Ok(AdmittedChunks(keys))
    }

    async fn find(self, file: FileId, which: VersionSelector) -> Result<Box<Candidate>, OpError> {
        let found = self.ops.query(self.call, move |tables, viewer| {
            let numbered = version::get(tables, viewer, file, which)?;
            Ok(Candidate::of_version(tables, viewer, file, numbered)?)
        });
        found.await
    }

    async fn open_candidate(
        self,
        candidate: Box<Candidate>,
        audit: RuleAudit,
    ) -> Result<OpenContent, OpError> {
        if candidate.scan.is_some() {
            Box::pin(self.request_scans(vec![&*candidate])).await;
        }
        self.check(&candidate, audit).await?;
        let conflict = match candidate.subject {
            ScanSubject::Conflict(conflict) => Some(conflict),
            ScanSubject::Version(..) => None,
        };
        let version = FileVersion::new(self.ops, self.call, candidate.file, candidate.numbered);
        Ok(OpenContent::new(version, conflict))
    }

    /// The verdict comes first, so that no content rule parses a file that is known to be infected.
    async fn check(self, candidate: &Candidate, audit: RuleAudit) -> Result<(), OpError> {
        if let Some(state) = &candidate.scan {
            Box::pin(self.check_verdict(candidate, state)).await?;
        }
        if let Some(until) = candidate.held_until {
            Box::pin(self.wait_for_save(candidate.file, until)).await?;
        }
        self.check_rules(candidate, audit).await
    }

    async fn check_rules(self, candidate: &Candidate, audit: RuleAudit) -> Result<(), OpError> {
        let is_for_visitor = matches!(self.call.actor, Actor::Link(_));
        if !is_for_visitor && !candidate.is_for_guest {
            return Ok(());
        }
        let (rules, version) = (self.ops.content_rules(), (candidate.file, &candidate.numbered));
        let verdict = Box::pin(rules.judge(self.call, version, audit == RuleAudit::Recorded));
        match (verdict.await?, is_for_visitor) {
            (RuleVerdict::Allowed, _) => Ok(()),
            (RuleVerdict::Blocked, true) => Err(Refusal::Link(LinkRefusal::ContentBlocked).into()),
            (RuleVerdict::Blocked, false) => {
                Err(Refusal::Guest(GuestRefusal::ContentBlocked).into())
            }
            (RuleVerdict::Withheld(withheld), _) => Err(OpError::Withheld(withheld)),
        }
    }
}
