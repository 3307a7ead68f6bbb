//! Combines a content's verdict, its age and the tenant's policy into the state of one version.

use node_base::limits::CLOCK_SKEW_MAX;
use node_base::plant::{self, Bug};
use node_base::{Duration, FileId, TenantId, Timestamp, UserId, feature};
use raft_schema::table;
use raft_schema::table::antivirus::{
    ContentKey, ContentScans, InfectedVersions, ManifestKeys, NotScannedCause, QueuedScans,
    ScanPriority, ScanStatus, ScanSubject, ScanVerdict, Scanner, Scanners, UnscannedFiles,
    UnscannedVersions,
};
use raft_schema::table::item::{Content, Version};
use raft_schema::tables::{Reader, TableError};

use crate::access::Viewer;
use crate::query::Denied;
use crate::query::version::{self, CurrentVersions, NumberedVersion};

/// The longest that a failed scan stands before a read causes another.
const FAILURE_KEPT_MAX: Duration = Duration::from_secs(3_600);

/// What virus scanning knows about the content of a version or a conflict.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ScanState {
    /// `None` while the content has no verdict.
    pub status: Option<ScanStatus>,
    pub scanned_at: Option<Timestamp>,
    /// The verdict still counts, but a read causes another scan.
    pub is_aged: bool,
    /// Whether the content must not be delivered now.
    pub is_withheld: bool,
    pub policy: UnscannedFiles,
    /// It is still queued, and came from a guest, a link's visitor, a connector or a copy.
    pub is_from_outsider: bool,
    /// The reader has uploaded it, and waits for no scan that the policy does not demand.
    pub is_own: bool,
    /// Since when it is queued as [`ScanPriority::Urgent`].
    pub urgent_since: Option<Timestamp>,
    is_queued: bool,
    /// It has a signature or was not scanned, but the administrators' list lacks it.
    is_unlisted: bool,
    /// The verdict is from before the operator ordered everything to be scanned again.
    is_from_earlier_round: bool,
}

impl ScanState {
    /// Returns whether the content needs a scan, which a reader can wait for.
    pub const fn is_due(&self) -> bool {
        self.status.is_none() || self.is_aged
    }

    /// Returns whether the version belongs in one of the administrators' lists, and is not there.
    pub const fn is_unlisted(&self) -> bool {
        self.is_unlisted
    }

    /// Returns whether a reader should propose `RequestScans`. Once that is applied it returns
    /// false, so further reads write nothing.
    pub const fn needs_request(&self, is_awaited: bool) -> bool {
        if self.is_queued {
            self.is_due() && is_awaited && self.urgent_since.is_none()
        } else {
            self.is_due() || self.is_unlisted
        }
    }

    /// Returns whether the job queues the version. It leaves a clean verdict that has only aged to
    /// the next read, or each job would scan everything.
    pub fn needs_job(&self) -> bool {
        let has_only_aged = self.status == Some(ScanStatus::Clean) && !self.is_from_earlier_round;
        self.needs_request(false) && !has_only_aged
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VersionScan {
    pub file: FileId,
    pub number: u32,
    pub state: ScanState,
}

/// Returns the verdict of content with its key, if it has one.
pub fn verdict(
    tables: &dyn Reader,
    tenant: TenantId,
    content: &Content,
) -> Result<Option<(ContentKey, ScanVerdict)>, TableError> {
    let key = match content {
        Content::Inline(chunks) => ContentKey::of(chunks),
        Content::Paged(manifest) => table::get::<ManifestKeys>(tables, &(tenant, *manifest))?,
    };
    let Some(key) = key else { return Ok(None) };
    Ok(table::get::<ContentScans>(tables, &key.in_tenant(tenant))?.map(|verdict| (key, verdict)))
}

pub(super) fn is_aged(
    tables: &dyn Reader,
    now: Timestamp,
    scanner: &Scanner,
    verdict: &ScanVerdict,
) -> Result<bool, TableError> {
    let Some(settings) = &scanner.settings else { return Ok(false) };
    // After a reset of the clock, a verdict from the future has an unknown age.
    let is_older_than = |span| {
        now.since(verdict.scanned_at) >= span || verdict.scanned_at.since(now) > CLOCK_SKEW_MAX
    };
    Ok(match verdict.status {
        ScanStatus::Infected(_) | ScanStatus::Released(_) => false,
        _ if verdict.round != scanner.round => true,
        ScanStatus::NotScanned(cause) | ScanStatus::ReleasedUnscanned(cause) => {
            cause == NotScannedCause::Failed
                && is_older_than(settings.rescan_after.min(FAILURE_KEPT_MAX))
        }
        ScanStatus::Clean => {
            is_older_than(settings.rescan_after)
                && super::reports(tables)?.iter().any(|(_, it)| it.signatures > verdict.signatures)
        }
    })
}

/// Returns the state of a subject's content, without a permission check. While scanning is off,
/// only infected and released content has one. If it was never on, this reads one row.
pub fn state(
    tables: &dyn Reader,
    now: Timestamp,
    tenant: TenantId,
    subject: ScanSubject,
    version: &Version,
) -> Result<Option<ScanState>, TableError> {
    let Some(scanner) = table::get::<Scanners>(tables, &())? else { return Ok(None) };
    let verdict = verdict(tables, tenant, &version.content)?.map(|(_, verdict)| verdict);
    let has_signature = verdict.as_ref().is_some_and(|it| it.status.signature().is_some());
    let is_enabled = scanner.settings.is_some();
    if !is_enabled && !has_signature {
        return Ok(None);
    }
    let mut state = ScanState { policy: super::policy(tables, tenant)?, ..ScanState::default() };
    if let Some(verdict) = verdict {
        state.is_aged = is_aged(tables, now, &scanner, &verdict)?;
        state.is_from_earlier_round = verdict.round != scanner.round;
        state.scanned_at = Some(verdict.scanned_at);
        state.status = Some(verdict.status);
    } else if version.size == 0 {
        state.status = Some(ScanStatus::Clean);
    }
    state.is_withheld = match state.status {
        Some(ScanStatus::Clean | ScanStatus::Released(_) | ScanStatus::ReleasedUnscanned(_)) => {
            false
        }
        Some(ScanStatus::Infected(_)) => {
            version.superseded_at.is_none() || !plant::on(Bug::SkipGateForOldVersions)
        }
        Some(ScanStatus::NotScanned(_)) | None => state.policy == UnscannedFiles::Refuse,
    };
    if let (true, ScanSubject::Version(file, number)) = (is_enabled, subject) {
        let key = (tenant, file, number);
        if has_signature {
            state.is_unlisted = !table::has::<InfectedVersions>(tables, &key)?;
        } else if state.status.as_ref().is_some_and(|status| status.cause().is_some())
            && table::level::active(tables)? >= feature::UNSCANNED_RELEASE
        {
            state.is_unlisted = !table::has::<UnscannedVersions>(tables, &key)?;
        }
    }
    if (state.is_due() || state.is_unlisted)
        && let Some(entry) = table::get::<QueuedScans>(tables, &(tenant, subject))?
    {
        state.is_queued = true;
        state.is_from_outsider = entry.is_from_outsider;
        state.urgent_since = (entry.priority == ScanPriority::Urgent).then_some(entry.queued_at);
    }
    Ok(Some(state))
}

/// Like [`state`], for one reader. While a scanner works, content without a verdict is withheld
/// from everyone but its uploader. `reader` is that of [`Viewer::in_person`].
pub fn state_for_reader(
    tables: &dyn Reader,
    now: Timestamp,
    (tenant, reader): (TenantId, Option<UserId>),
    subject: ScanSubject,
    version: &Version,
) -> Result<Option<ScanState>, TableError> {
    let Some(mut state) = state(tables, now, tenant, subject, version)? else { return Ok(None) };
    if state.status.is_none() && table::level::active(tables)? >= feature::PENDING_DELIVERY {
        // An upload through a link has the link's creator as its author.
        state.is_own = reader == Some(version.created_by)
            && (!state.is_from_outsider
                || table::guest::is_guest(tables, tenant, version.created_by)?);
        state.is_withheld |= !state.is_own && !super::is_down(tables)?;
    }
    Ok(Some(state))
}

fn of_version(
    tables: &dyn Reader,
    viewer: &Viewer,
    file: FileId,
    NumberedVersion { number, version, .. }: NumberedVersion,
) -> Result<Option<VersionScan>, TableError> {
    let subject = ScanSubject::Version(file, number);
    let reader = (viewer.tenant(), viewer.in_person());
    let state = state_for_reader(tables, viewer.now(), reader, subject, &version)?;
    Ok(state.map(|state| VersionScan { file, number, state }))
}

/// Returns the states of the current versions of those files that the viewer may read.
pub fn current_states(
    tables: &dyn Reader,
    viewer: &Viewer,
    files: &[FileId],
) -> Result<Vec<VersionScan>, TableError> {
    let (mut versions, mut states) = (CurrentVersions::new(tables, viewer), Vec::new());
    for &file in files {
        match versions.get(file) {
            Ok(current) => states.extend(of_version(tables, viewer, file, current)?),
            Err(Denied::Refused(_)) => {}
            Err(Denied::Failed(error)) => return Err(error),
        }
    }
    Ok(states)
}

/// Returns the states of the versions on a page of [`version::list`].
///
/// # Errors
/// Refused as that is.
pub fn version_states(
    tables: &dyn Reader,
    viewer: &Viewer,
    file: FileId,
    offset: u64,
    limit: u32,
) -> Result<Vec<VersionScan>, Denied> {
    let mut states = Vec::new();
    for numbered in version::list(tables, viewer, file, offset, limit)?.items {
        states.extend(of_version(tables, viewer, file, numbered)?);
    }
    Ok(states)
}
