//! The compliance operations that read all of a tenant's files: previews of retention policies,
//! and eDiscovery exports. Each reads in pages, so that no snapshot stays open for long.

use bytes::Bytes;
use futures_util::stream::{self, BoxStream, StreamExt, TryStreamExt};
use node_base::{ExportId, FileId, LegalHoldId, RetentionPolicyId, Timestamp};
use raft::Consistency;
use raft_meta::Refusal;
use raft_meta::command::compliance::{CreateExport, PutPolicy, RecordExportDownload};
use raft_meta::outcome::Invalid;
use raft_meta::query::comment::records::{self, HeldText, TextPosition};
use raft_meta::query::compliance::export::{
    self, HeldAttributes, HeldFile, HeldFiles, HeldVersion,
};
use raft_meta::query::compliance::retention::{self, PolicyPreview};
use raft_meta::query::version::NumberedVersion;
use raft_meta::table::budget::BudgetKind;
use raft_meta::table::compliance::{ExportContents, RetentionAction, RetentionTerms};

use crate::call::{Call, Ops};
use crate::error::OpError;
use crate::gate::exempt;

/// An archive of an export ends with the file that reaches one of these.
const PART_VERSIONS_MAX: u64 = 20_000;
const PART_BYTES_MAX: u64 = 8 << 30;

/// One step of an export's archive. A version precedes its content.
#[derive(Debug)]
pub enum ExportPart {
    /// The file has no `versions` here.
    Version(Box<(HeldFile, HeldVersion)>),
    Content(Bytes),
    /// A page of the comments on a file, after its versions. Pages count from 1.
    Comments(Box<(HeldFile, u32, Vec<HeldText>)>),
    /// A page of the attributes of a file, after its comments. Pages count from 1.
    Attributes(FileId, u32, Vec<HeldAttributes>),
}

/// Complete only if it ends without an error.
pub type ExportParts = BoxStream<'static, Result<ExportPart, OpError>>;

/// Returns the code that shows that exactly these terms have been previewed.
pub fn confirmation(replaces: Option<RetentionPolicyId>, terms: &RetentionTerms) -> String {
    let bytes = postcard::to_allocvec(&(replaces, terms)).expect("plain data can be encoded");
    node_base::sha256(&bytes).to_string()[..12].to_owned()
}

fn invalid(field: &str, rule: String) -> OpError {
    Refusal::invalid(field, Invalid::Rule(rule)).into()
}

/// For the pages after the first, which has brought this replica up to date.
fn stale(call: &Call) -> Call {
    Call { consistency: Consistency::Stale, ..Call::new(call.actor.clone()) }
}

/// The operations of retention and exports.
#[derive(Clone, Copy)]
pub struct ComplianceOps<'a> {
    ops: &'a Ops,
}

impl Ops {
    pub fn compliance(&self) -> ComplianceOps<'_> {
        ComplianceOps { ops: self }
    }
}

impl ComplianceOps<'_> {
    /// Returns what a policy with these terms would do now.
    ///
    /// # Errors
    /// If the caller is no administrator, or the terms are invalid.
    pub async fn preview_retention(
        self,
        call: &Call,
        replaces: Option<RetentionPolicyId>,
        terms: &RetentionTerms,
    ) -> Result<PolicyPreview, OpError> {
        let mut reader = Call::new(call.actor.clone());
        let (mut preview, mut after) = (PolicyPreview::default(), None);
        loop {
            let terms = terms.clone();
            let page = self.ops.query(&reader, move |tables, viewer| {
                let draft = (replaces, &terms);
                let next = retention::preview(tables, viewer, draft, after, &mut preview)?;
                Ok((preview, next))
            });
            (preview, after) = page.await?;
            if after.is_none() {
                return Ok(preview);
            }
            reader = stale(call);
        }
    }

    /// Creates or replaces a policy. If its action is already due for a file, `confirmed` must be
    /// the [`confirmation`] of its terms.
    ///
    /// # Errors
    /// If the caller is no administrator, or the policy is invalid or unconfirmed.
    pub async fn put_retention_policy(
        self,
        call: &Call,
        policy: PutPolicy,
        confirmed: Option<&str>,
    ) -> Result<RetentionPolicyId, OpError> {
        let (replaces, terms) = (policy.replaces.map(|(id, _)| id), &policy.terms);
        let is_confirmed = confirmed == Some(confirmation(replaces, terms).as_str());
        if terms.retention_days.is_some() && !is_confirmed {
            let PolicyPreview { due, files, .. } =
                self.preview_retention(call, replaces, terms).await?;
            let verb = match terms.action {
                RetentionAction::Archive => "archive",
                RetentionAction::Quarantine => "quarantine",
                RetentionAction::Delete => "delete",
            };
            if due > 0 {
                let rule = format!(
                    "the policy would {verb} {due} of the {files} files in its scope at once; \
                     preview it, and send the preview's confirmation"
                );
                return Err(invalid("confirmation", rule));
            }
        }
        self.ops.propose(call, policy).await
    }

    async fn held_files(
        self,
        call: &Call,
        hold: (LegalHoldId, Timestamp),
        after: Option<FileId>,
    ) -> Result<HeldFiles, OpError> {
        self.ops
            .query(call, move |tables, viewer| export::held_files(tables, viewer, hold, after))
            .await
    }

    /// Counts what a legal hold covers, and records an export of it.
    ///
    /// # Errors
    /// If the caller is no administrator, or the hold is unknown or released.
    pub async fn create_export(self, call: &Call, hold: LegalHoldId) -> Result<ExportId, OpError> {
        let mut reader = Call::new(call.actor.clone());
        let (mut contents, mut after) = (ExportContents::default(), None);
        let (mut versions, mut bytes, mut last) = (0, 0, None);
        loop {
            let page =
                self.held_files(&reader, (hold, Timestamp::from_millis(i64::MAX)), after).await?;
            for file in page.files {
                if versions >= PART_VERSIONS_MAX || bytes >= PART_BYTES_MAX {
                    contents.part_ends.extend(last);
                    (versions, bytes) = (0, 0);
                }
                let size: u64 = file.versions.iter().map(|version| version.row.size).sum();
                versions += file.versions.len() as u64;
                bytes += size;
                last = Some(file.id);
                contents.files += 1;
                contents.versions += file.versions.len() as u64;
                contents.bytes += size;
            }
            after = page.next;
            if after.is_none() {
                return self.ops.propose(call, CreateExport { hold, contents }).await;
            }
            reader = stale(call);
        }
    }

    /// Records the download of one archive of an export, counted from 1, and returns its contents.
    ///
    /// # Errors
    /// If the caller is no administrator, the part does not exist, or the hold has been released.
    pub async fn open_export(
        self,
        call: &Call,
        id: ExportId,
        part: Option<u32>,
    ) -> Result<ExportParts, OpError> {
        let call = Call::new(call.actor.clone());
        let row =
            self.ops.query(&call, move |tables, viewer| export::get(tables, viewer, id)).await?;
        self.ops.keys().check_available().await?;
        let ends = &row.contents.part_ends;
        let part = part.unwrap_or(u32::from(ends.is_empty()));
        let Some(index) = (part as usize).checked_sub(1).filter(|index| *index <= ends.len())
        else {
            return Err(invalid("part", format!("must be between 1 and {}", ends.len() + 1)));
        };
        let (after, end) = (index.checked_sub(1).map(|at| ends[at]), ends.get(index).copied());
        let hold = (row.hold, row.created_at);
        // A released hold or a budget that is used up is reported before the response starts.
        self.held_files(&call, hold, after).await?;
        let user = Some(call.user());
        Box::pin(self.ops.limits().check_budget(call.tenant(), user, BudgetKind::EgressBytes, 1))
            .await?;
        self.ops.propose(&call, RecordExportDownload { id, part }).await?;
        let source = ExportSource { ops: self.ops.clone(), call: stale(&call), hold, end };
        let pages = stream::try_unfold((source.clone(), Some(after)), ExportSource::next_page);
        let parts = pages
            .map_ok(|files| stream::iter(files).map(Ok::<_, OpError>))
            .try_flatten()
            .map_ok(move |file| source.read(file))
            .try_flatten();
        Ok(parts.boxed())
    }
}

/// Reads one archive of an export.
#[derive(Clone)]
struct ExportSource {
    ops: Ops,
    call: Call,
    hold: (LegalHoldId, Timestamp),
    /// The archive's last file, unless it is the last archive.
    end: Option<FileId>,
}

/// A source and the file after which its next page starts. The outer `None` is the end.
type Position = (ExportSource, Option<Option<FileId>>);

impl ExportSource {
    async fn next_page(position: Position) -> Result<Option<(Vec<HeldFile>, Position)>, OpError> {
        let (source, Some(after)) = position else { return Ok(None) };
        let mut page = source.ops.compliance().held_files(&source.call, source.hold, after).await?;
        page.files.retain(|file| source.end.is_none_or(|end| file.id <= end));
        let next = page.next.filter(|next| source.end.is_none_or(|end| *next < end));
        Ok(Some((page.files, (source, next.map(Some)))))
    }

    fn read(&self, mut file: HeldFile) -> ExportParts {
        let (source, versions) = (self.clone(), std::mem::take(&mut file.versions));
        let attributes = self.clone().attributes(&file);
        let comments = self.clone().comments(file.clone());
        let parts = stream::iter(versions).flat_map(move |version| {
            let (number, file_name) = (version.number, file.name.clone());
            let numbered = NumberedVersion { number, version: version.row.clone(), file_name };
            let open = exempt::open_for_ediscovery(&source.ops, &source.call, file.id, numbered);
            let content = open.read(0..open.size()).map_ok(ExportPart::Content);
            let header = ExportPart::Version(Box::new((file.clone(), version)));
            stream::iter([Ok(header)]).chain(content).boxed()
        });
        parts.chain(comments).chain(attributes).boxed()
    }

    fn attributes(self, file: &HeldFile) -> ExportParts {
        let (id, hold, first) = (file.id, self.hold, file.has_attributes.then_some(0_u64));
        let pages = stream::try_unfold((self, first), move |(source, start)| async move {
            let Some(start) = start else { return Ok::<_, OpError>(None) };
            let read = source.ops.query(&source.call, move |tables, viewer| {
                export::held_attributes(tables, viewer, hold, (id, start))
            });
            let (page, next) = read.await?;
            Ok(Some((page, (source, next))))
        });
        let mut number = 0;
        let pages = pages.try_filter(|page| std::future::ready(!page.is_empty()));
        let parts = pages.map_ok(move |page| {
            number += 1;
            ExportPart::Attributes(id, number, page)
        });
        parts.boxed()
    }

    fn comments(self, file: HeldFile) -> ExportParts {
        // The outer `None` is the end.
        let first: Option<Option<TextPosition>> = file.is_commented.then_some(None);
        let subject = (file.id, self.hold.1);
        let pages = stream::try_unfold((self, first), move |(source, start)| async move {
            let Some(start) = start else { return Ok::<_, OpError>(None) };
            let read = source.ops.query(&source.call, move |tables, viewer| {
                records::held_texts(tables, viewer, subject, start)
            });
            let page = read.await?;
            Ok(Some((page.texts, (source, page.next.map(Some)))))
        });
        let mut number = 0;
        let pages = pages.try_filter(|texts| std::future::ready(!texts.is_empty()));
        let parts = pages.map_ok(move |texts| {
            number += 1;
            ExportPart::Comments(Box::new((file.clone(), number, texts)))
        });
        parts.boxed()
    }
}
