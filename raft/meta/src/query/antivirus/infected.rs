//! Lists and counts a tenant's infected versions for its administrators.

use node_base::{FileId, ShareId, TenantId, Timestamp, UserId};
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::antivirus::{
    ContentKey, InfectedVersions, ScanStatus, ScanVerdict, UnscannedFiles,
};
use raft_schema::table::item::{ItemId, Version, Versions};
use raft_schema::table::people::Users;
use raft_schema::tables::{Reader, TableError};

use crate::access::Viewer;
use crate::query::Denied;
use crate::query::vectorization::administered_tenant;

/// Rows that one count or page examines.
const EXAMINED_MAX: usize = 10_000;

/// A version in the administrators' list.
#[derive(Debug, Clone)]
pub struct ListedVersion {
    pub chain: Chain,
    pub version: Version,
    pub key: ContentKey,
    /// It has a signature.
    pub verdict: ScanVerdict,
}

impl ListedVersion {
    pub const fn is_released(&self) -> bool {
        matches!(self.verdict.status, ScanStatus::Released(_))
    }
}

/// Each count stops at 10,000.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ScanSummary {
    pub is_enabled: bool,
    pub policy: UnscannedFiles,
    pub infected: u64,
    pub released: u64,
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
    pub signature: String,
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

/// Returns an infected or released version, without a permission check. One that is being purged or
/// is in the second-stage trash is left out.
pub fn listed(
    tables: &dyn Reader,
    key @ (tenant, file, _): (TenantId, FileId, u32),
) -> Result<Option<ListedVersion>, TableError> {
    let Some(version) = table::get::<Versions>(tables, &key)? else { return Ok(None) };
    let found = super::verdict(tables, tenant, &version.content)?;
    let found = found.filter(|(_, verdict)| verdict.status.signature().is_some());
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
    for key in table::some::<InfectedVersions>(tables, &(tenant,), EXAMINED_MAX)? {
        match listed(tables, key)? {
            Some(found) if found.is_released() => summary.released += 1,
            Some(_) => summary.infected += 1,
            None => {}
        }
    }
    Ok(summary)
}

/// Returns a page of the infected and released versions, oldest file first. Requires an
/// administrator.
pub fn infected(
    tables: &dyn Reader,
    viewer: &Viewer,
    after: Option<(FileId, u32)>,
    limit: usize,
) -> Result<InfectedPage, Denied> {
    let tenant = administered_tenant(viewer)?;
    let start = after.map(|(file, number)| (tenant, file, number));
    let rows = table::range::read::<InfectedVersions>(
        tables,
        &(tenant,),
        start.as_ref(),
        false,
        EXAMINED_MAX,
    )?;
    let is_cut_short = rows.len() == EXAMINED_MAX;
    let (mut files, mut examined) = (Vec::new(), after);
    for (key @ (_, file, number), ()) in rows.into_iter().filter(|(key, ())| Some(*key) != start) {
        if let Some(found) = listed(tables, key)? {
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
        found_at: verdict.scanned_at,
        uploaded_by: version.created_by,
        uploader_name: uploader.map(|user| user.display_name).filter(|name| !name.is_empty()),
        is_current: version.superseded_at.is_none(),
        is_released,
    })
}
