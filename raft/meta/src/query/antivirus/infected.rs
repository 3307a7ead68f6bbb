//! Lists and counts a tenant's infected versions, and those that could not be scanned.

use node_base::{FileId, Permission, ShareId, TenantId, Timestamp, UserId, VersionId};
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::antivirus::{
    ContentKey, InfectedVersions, NotScannedCause, ScanStatus, ScanVerdict, UnscannedFiles,
    UnscannedVersions,
};
use raft_schema::table::item::{ItemId, Items, Version, Versions};
use raft_schema::table::people::Users;
use raft_schema::tables::{Reader, TableError};

use crate::access::Viewer;
use crate::query::Denied;
use crate::query::vectorization::administered_tenant;

/// Rows that one count or page examines.
const EXAMINED_MAX: usize = 10_000;
/// Rows of a tenant among which a sync client's infected versions are looked for.
const SEARCHED_MAX: usize = 100_000;

type VersionKey = (TenantId, FileId, u32);

/// Selects one of the administrators' two lists. Each includes its released versions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Finding {
    Infected,
    NotScanned,
}

impl Finding {
    pub fn of(status: &ScanStatus) -> Option<Self> {
        let infected = status.signature().map(|_| Self::Infected);
        infected.or(status.cause().map(|_| Self::NotScanned))
    }

    /// Returns up to 10,000 keys of the list, from `start` on. [`listed`] says which still count.
    pub fn keys(
        self,
        tables: &dyn Reader,
        tenant: TenantId,
        start: Option<&VersionKey>,
    ) -> Result<Vec<VersionKey>, TableError> {
        let read = match self {
            Self::Infected => table::range::read::<InfectedVersions>,
            Self::NotScanned => table::range::read::<UnscannedVersions>,
        };
        let rows = read(tables, &(tenant,), start, false, EXAMINED_MAX)?;
        Ok(rows.into_iter().map(|(key, ())| key).collect())
    }
}

/// A version in the administrators' list.
#[derive(Debug, Clone)]
pub struct ListedVersion {
    pub chain: Chain,
    pub version: Version,
    pub key: ContentKey,
    pub verdict: ScanVerdict,
}

impl ListedVersion {
    pub const fn is_released(&self) -> bool {
        matches!(self.verdict.status, ScanStatus::Released(_) | ScanStatus::ReleasedUnscanned(_))
    }
}

/// Each count stops at 10,000.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ScanSummary {
    pub is_enabled: bool,
    pub policy: UnscannedFiles,
    pub infected: u64,
    pub released: u64,
    /// Versions that could not be scanned, including the released ones.
    pub not_scanned: u64,
    /// Versions in the queue.
    pub waiting: u64,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InfectedFile {
    pub file: FileId,
    pub number: u32,
    pub share: ShareId,
    pub share_name: String,
    /// From the share's root, with a slash at the start.
    pub path: String,
    pub size: u64,
    /// Empty for a version that could not be scanned.
    pub signature: String,
    pub cause: Option<NotScannedCause>,
    pub found_at: Timestamp,
    pub uploaded_by: UserId,
    pub uploader_name: Option<String>,
    pub is_current: bool,
    pub is_trashed: bool,
    pub is_released: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct InfectedPage {
    pub files: Vec<InfectedFile>,
    /// The version after which the next page starts.
    pub next: Option<(FileId, u32)>,
}

/// Returns a version that has this finding, without a permission check. One that is being purged or
/// is in the second-stage trash is left out.
pub fn listed(
    tables: &dyn Reader,
    key @ (tenant, file, _): VersionKey,
    finding: Finding,
) -> Result<Option<ListedVersion>, TableError> {
    let Some(version) = table::get::<Versions>(tables, &key)? else { return Ok(None) };
    let found = super::verdict(tables, tenant, &version.content)?;
    let found = found.filter(|(_, verdict)| Finding::of(&verdict.status) == Some(finding));
    let Some((key, verdict)) = found else { return Ok(None) };
    let chain = Chain::of(tables, tenant, ItemId::File(file))?;
    Ok(chain.map(|chain| ListedVersion { chain, version, key, verdict }))
}

/// Requires an administrator.
pub fn summary(tables: &dyn Reader, viewer: &Viewer) -> Result<ScanSummary, Denied> {
    let tenant = administered_tenant(viewer)?;
    let mut summary = ScanSummary {
        is_enabled: super::is_enabled(tables)?,
        policy: super::policy(tables, tenant)?,
        waiting: super::queued(tables, Some(tenant), EXAMINED_MAX as u64)?,
        ..ScanSummary::default()
    };
    for key in Finding::NotScanned.keys(tables, tenant, None)? {
        summary.not_scanned += u64::from(listed(tables, key, Finding::NotScanned)?.is_some());
    }
    for key in Finding::Infected.keys(tables, tenant, None)? {
        match listed(tables, key, Finding::Infected)? {
            Some(found) if found.is_released() => summary.released += 1,
            Some(_) => summary.infected += 1,
            None => {}
        }
    }
    Ok(summary)
}

/// Returns the infected versions in a share that the viewer may read, for a device that may hold
/// them. A guest gets only current ones.
pub fn infected_in_share(
    tables: &dyn Reader,
    viewer: &Viewer,
    share: ShareId,
) -> Result<Vec<(FileId, VersionId)>, TableError> {
    let (tenant, mut versions) = (viewer.tenant(), Vec::new());
    for key @ (_, file, _) in table::some::<InfectedVersions>(tables, &(tenant,), SEARCHED_MAX)? {
        let item = table::get::<Items>(tables, &(tenant, ItemId::File(file)))?;
        if item.is_some_and(|item| item.share == share)
            && let Some(found) = listed(tables, key, Finding::Infected)?
            && !found.is_released()
            && !found.chain.is_trashed()
            && (found.version.superseded_at.is_none() || !viewer.is_guest())
            && viewer.mask(tables, &found.chain)?.contains(Permission::Read)
        {
            versions.push((file, found.version.id));
        }
    }
    Ok(versions)
}

/// Returns a page of the versions with a finding, oldest file first. Requires an administrator.
pub fn infected(
    tables: &dyn Reader,
    viewer: &Viewer,
    finding: Finding,
    after: Option<(FileId, u32)>,
    limit: usize,
) -> Result<InfectedPage, Denied> {
    let tenant = administered_tenant(viewer)?;
    let start = after.map(|(file, number)| (tenant, file, number));
    let rows = finding.keys(tables, tenant, start.as_ref())?;
    let is_cut_short = rows.len() == EXAMINED_MAX;
    let (mut files, mut examined) = (Vec::new(), after);
    for key @ (_, file, number) in rows.into_iter().filter(|key| Some(*key) != start) {
        if let Some(found) = listed(tables, key, finding)? {
            if files.len() >= limit.max(1) {
                return Ok(InfectedPage { files, next: examined });
            }
            files.push(describe(tables, key, found)?);
        }
        examined = Some((file, number));
    }
    Ok(InfectedPage { files, next: examined.filter(|_| is_cut_short) })
}

fn describe(
    tables: &dyn Reader,
    (tenant, file, number): (TenantId, FileId, u32),
    found: ListedVersion,
) -> Result<InfectedFile, TableError> {
    let is_released = found.is_released();
    let ListedVersion { chain, version, verdict, .. } = found;
    let uploader = table::get::<Users>(tables, &(tenant, version.created_by))?;
    Ok(InfectedFile {
        file,
        number,
        share: chain.share_id,
        path: chain.items.iter().rev().flat_map(|(_, item)| ["/", item.name.as_str()]).collect(),
        is_trashed: chain.is_trashed(),
        share_name: chain.share.name,
        size: version.size,
        signature: verdict.status.signature().unwrap_or_default().to_owned(),
        cause: verdict.status.cause(),
        found_at: verdict.scanned_at,
        uploaded_by: version.created_by,
        uploader_name: uploader.map(|user| user.display_name).filter(|name| !name.is_empty()),
        is_current: version.superseded_at.is_none(),
        is_released,
    })
}
