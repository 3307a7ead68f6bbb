//! Finds the files that contain given chunks. Checks no permissions, and also works on the metadata
//! of a backup.
//!
//! No index leads from a chunk to its files, because every commit would pay for it. These queries
//! scan the versions and conflicts of the tenants that have damage.

use std::collections::BTreeSet;
use std::fmt;
use std::ops::ControlFlow;
use std::str::FromStr;

use node_base::{ConflictId, FileId, IdError, Sha256, ShareId, TenantId, VersionId, limits};
use raft_schema::table;
use raft_schema::table::chunk::{ContentChecks, LostChunks};
use raft_schema::table::conflict::{Conflict, Conflicts};
use raft_schema::table::derived::DerivedResults;
use raft_schema::table::item::{Body, ItemId, ItemState, Items, Version, Versions};
use raft_schema::table::people::Tenants;
use raft_schema::table::second_stage::RetainedItems;
use raft_schema::table::share::Shares;
use raft_schema::tables::{Reader, TableError};

use super::version;

/// A page ends after the version with which it has examined this many rows and chunks.
const PAGE_WORK: usize = 100_000;
/// Rows that are loaded together.
const BATCH_ROWS: usize = 256;

pub type ChunkSet = BTreeSet<(TenantId, Sha256)>;

/// The chunks whose files are wanted.
#[derive(Debug, Clone, Copy)]
pub enum Damage<'a> {
    /// Those that the metadata records as lost.
    Recorded,
    Chunks(&'a ChunkSet),
}

impl Damage<'_> {
    fn contains(self, tables: &dyn Reader, key: (TenantId, Sha256)) -> Result<bool, TableError> {
        match self {
            Self::Recorded => table::has::<LostChunks>(tables, &key),
            Self::Chunks(chunks) => Ok(chunks.contains(&key)),
        }
    }

    /// Returns the first tenant with damage, starting at `from`.
    fn next_tenant(
        self,
        tables: &dyn Reader,
        from: TenantId,
    ) -> Result<Option<TenantId>, TableError> {
        if let Self::Chunks(chunks) = self {
            return Ok(chunks.range((from, Sha256([0; 32]))..).next().map(|key| key.0));
        }
        let mut found = None;
        table::scan_from::<LostChunks>(tables, &(), &(from,), &mut |key, _| {
            found = Some(key.0);
            ControlFlow::Break(())
        })?;
        Ok(found)
    }
}

/// A version of a file, or the content of an open conflict, that contains a damaged chunk.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LostFile {
    pub tenant: TenantId,
    pub tenant_name: String,
    pub share: ShareId,
    pub share_name: String,
    /// `None` for a conflict with a folder.
    pub file: Option<FileId>,
    /// From the share's root, with a leading slash.
    pub path: String,
    /// `None` for the content of a conflict.
    pub version: Option<u32>,
    pub version_id: VersionId,
    pub conflict: Option<ConflictId>,
    pub is_current: bool,
    /// Whether the file, a folder above it or its share is in the trash.
    pub is_trashed: bool,
    pub size: u64,
    pub lost_chunks: u64,
    pub lost_bytes: u64,
}

impl fmt::Display for LostFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Users choose these names, and the text goes to an operator's terminal.
        let name = format!("{}: {}{}", self.tenant_name, self.share_name, self.path);
        write!(f, "{} (", name.replace(char::is_control, "?"))?;
        match self.version {
            Some(number) if self.is_current => write!(f, "version {number}")?,
            Some(number) => write!(f, "old version {number}")?,
            None => f.write_str("unresolved conflict")?,
        }
        f.write_str(if self.is_trashed { ", in the trash)" } else { ")" })
    }
}

/// The last row that a page has examined.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cursor {
    Version(TenantId, FileId, u32),
    Conflict(TenantId, ConflictId),
}

impl fmt::Display for Cursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Version(tenant, file, number) => write!(f, "{tenant}.{file}.{number}"),
            Self::Conflict(tenant, conflict) => write!(f, "{tenant}.{conflict}"),
        }
    }
}

impl FromStr for Cursor {
    type Err = IdError;

    fn from_str(text: &str) -> Result<Self, IdError> {
        let (tenant, rest) = text.split_once('.').ok_or(IdError::Ulid)?;
        let Some((file, number)) = rest.split_once('.') else {
            return Ok(Self::Conflict(tenant.parse()?, rest.parse()?));
        };
        let number = number.parse().map_err(|_| IdError::Ulid)?;
        Ok(Self::Version(tenant.parse()?, file.parse()?, number))
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct FilePage {
    pub files: Vec<LostFile>,
    /// `None` at the end. A page may be empty before that.
    pub next: Option<Cursor>,
}

/// Returns up to `limit` damaged files of one tenant or of all, with a bounded amount of work.
pub fn files(
    tables: &dyn Reader,
    damage: Damage<'_>,
    only: Option<TenantId>,
    after: Option<Cursor>,
    limit: usize,
) -> Result<FilePage, TableError> {
    let mut search = Search { tables, damage, limit, work: 0, files: Vec::new() };
    let resumed = after.map(|(Cursor::Version(tenant, ..) | Cursor::Conflict(tenant, _))| tenant);
    let (mut from, mut next) = (only.max(resumed).or(Some(TenantId::from(0))), None);
    while let Some(start) = from.filter(|_| next.is_none()) {
        let found = damage.next_tenant(tables, start)?;
        let Some(tenant) = found.filter(|_| only.is_none() || only == found) else { break };
        next = search.scan_tenant(tenant, after.filter(|_| resumed == found))?;
        from = u128::from_be_bytes(tenant.to_bytes()).checked_add(1).map(TenantId::from);
    }
    Ok(FilePage { files: search.files, next })
}

/// The first damaged files, and the number of all.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct FileSummary {
    pub files: Vec<LostFile>,
    pub total: u64,
}

impl FileSummary {
    /// Returns a line for each file, and one that counts the rest.
    pub fn lines(&self) -> Vec<String> {
        let rest = self.total.saturating_sub(self.files.len() as u64);
        let rest = (rest > 0).then(|| format!("and {rest} more"));
        self.files.iter().map(ToString::to_string).chain(rest).collect()
    }
}

/// Counts all damaged files and returns the first `limit`. Its work is not bounded.
pub fn summary(
    tables: &dyn Reader,
    damage: Damage<'_>,
    limit: usize,
) -> Result<FileSummary, TableError> {
    let (mut summary, mut after) = (FileSummary::default(), None);
    loop {
        let page = files(tables, damage, None, after, BATCH_ROWS)?;
        summary.total += page.files.len() as u64;
        summary.files.extend(page.files);
        summary.files.truncate(limit);
        after = page.next;
        if after.is_none() {
            return Ok(summary);
        }
    }
}

struct Search<'a> {
    tables: &'a dyn Reader,
    damage: Damage<'a>,
    limit: usize,
    work: usize,
    files: Vec<LostFile>,
}

impl Search<'_> {
    /// Returns where the page ends, if it ends within this tenant.
    fn scan_tenant(
        &mut self,
        tenant: TenantId,
        after: Option<Cursor>,
    ) -> Result<Option<Cursor>, TableError> {
        // No row has the id zero.
        let (mut versions, mut conflicts) = (None, Some((tenant, ConflictId::from(0))));
        match after {
            None => versions = Some((tenant, FileId::from(0), 0)),
            Some(Cursor::Version(_, file, number)) => versions = Some((tenant, file, number)),
            Some(Cursor::Conflict(_, id)) => conflicts = Some((tenant, id)),
        }
        while let Some(last) = versions.take() {
            for (key, row) in rows_after::<Versions>(self.tables, &(tenant,), &last)? {
                versions = Some(key);
                self.add_version(key, &row)?;
                if self.is_full() {
                    return Ok(Some(Cursor::Version(tenant, key.1, key.2)));
                }
            }
        }
        while let Some(last) = conflicts.take() {
            for (key, row) in rows_after::<Conflicts>(self.tables, &(tenant,), &last)? {
                conflicts = Some(key);
                self.add_conflict(key, &row)?;
                if self.is_full() {
                    return Ok(Some(Cursor::Conflict(tenant, key.1)));
                }
            }
        }
        Ok(None)
    }

    fn is_full(&self) -> bool {
        self.files.len() >= self.limit || self.work >= PAGE_WORK
    }

    fn add_version(
        &mut self,
        (tenant, id, number): (TenantId, FileId, u32),
        row: &Version,
    ) -> Result<(), TableError> {
        self.work += 1;
        let Some(loss) = self.measure(tenant, row)? else { return Ok(()) };
        let Some(location) = locate(self.tables, tenant, ItemId::File(id))? else { return Ok(()) };
        let (file, version, is_current) =
            (Some(id), Some(number), location.current == Some(number));
        let found = self.describe(tenant, location, row, loss)?;
        self.files.extend(found.map(|found| LostFile { file, version, is_current, ..found }));
        Ok(())
    }

    fn add_conflict(
        &mut self,
        (tenant, id): (TenantId, ConflictId),
        row: &Conflict,
    ) -> Result<(), TableError> {
        self.work += 1;
        let Some(content) = &row.content else { return Ok(()) };
        let Some(loss) = self.measure(tenant, content)? else { return Ok(()) };
        // A conflict outlives its item.
        let location = locate(self.tables, tenant, row.item)?.unwrap_or_else(|| Location {
            share: row.share,
            path: format!("/{}", row.item_name.as_str()),
            current: None,
            is_trashed: false,
        });
        let file = match row.item {
            ItemId::File(file) => Some(file),
            ItemId::Folder(_) => None,
        };
        let found = self.describe(tenant, location, content, loss)?;
        self.files.extend(found.map(|found| LostFile { file, conflict: Some(id), ..found }));
        Ok(())
    }

    /// Returns the number and the total size of a version's damaged chunks, if it has any.
    fn measure(
        &mut self,
        tenant: TenantId,
        row: &Version,
    ) -> Result<Option<(u64, u64)>, TableError> {
        let (mut chunks, mut bytes, mut next) = (0, 0, Some(0));
        while let Some(from) = next {
            let Some(page) = version::chunks(self.tables, tenant, &row.content, from)? else {
                break;
            };
            self.work += page.chunks.len();
            for chunk in page.chunks {
                if self.damage.contains(self.tables, (tenant, chunk.hash))? {
                    chunks += 1;
                    bytes += u64::from(chunk.size);
                }
            }
            next = page.next;
        }
        Ok((chunks > 0).then_some((chunks, bytes)))
    }

    /// Returns `None` if the share or the tenant is being purged.
    fn describe(
        &self,
        tenant: TenantId,
        location: Location,
        row: &Version,
        (lost_chunks, lost_bytes): (u64, u64),
    ) -> Result<Option<LostFile>, TableError> {
        let share = table::get::<Shares>(self.tables, &(tenant, location.share))?;
        let owner = table::get::<Tenants>(self.tables, &(tenant,))?;
        Ok(share.filter(|share| !share.purging).zip(owner).map(|(share, owner)| LostFile {
            tenant,
            tenant_name: owner.name,
            share: location.share,
            share_name: share.name,
            file: None,
            path: location.path,
            version: None,
            version_id: row.id,
            conflict: None,
            is_current: false,
            is_trashed: location.is_trashed || share.trashed.is_some(),
            size: row.size,
            lost_chunks,
            lost_bytes,
        }))
    }
}

struct Location {
    share: ShareId,
    path: String,
    /// The number of a file's current version.
    current: Option<u32>,
    is_trashed: bool,
}

/// Returns `None` if the item is gone or being purged. The path of a purged but restorable item
/// starts at the top of its subtree, whose folder may be gone or in another share.
fn locate(
    tables: &dyn Reader,
    tenant: TenantId,
    id: ItemId,
) -> Result<Option<Location>, TableError> {
    let (mut next, mut path, mut current, mut is_trashed) = (id, String::new(), None, false);
    // The bound only ends a cycle in damaged tables.
    for _ in 0..limits::PATH_MAX {
        let item = table::get::<Items>(tables, &(tenant, next))?;
        let Some(item) = item else { return Ok(None) };
        let is_removed = item.state == ItemState::Purging;
        if is_removed && !table::has::<RetainedItems>(tables, &(tenant, next))? {
            return Ok(None);
        }
        path = format!("/{}{path}", item.name.as_str());
        is_trashed |= item.state != ItemState::Live;
        if let Body::File(file) = &item.body {
            current = Some(file.version);
        }
        match item.parent.filter(|_| !is_removed) {
            Some(parent) => next = ItemId::Folder(parent),
            None => return Ok(Some(Location { share: item.share, path, current, is_trashed })),
        }
    }
    Err(TableError::Invariant("a folder is its own ancestor"))
}

fn rows_after<T: table::Table<Key: PartialEq>>(
    tables: &dyn Reader,
    prefix: &impl table::Key,
    after: &T::Key,
) -> Result<table::Rows<T>, TableError> {
    let mut rows = Vec::new();
    table::scan_from::<T>(tables, prefix, after, &mut |key, row| {
        if key != *after {
            rows.push((key, row));
        }
        if rows.len() < BATCH_ROWS { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    })?;
    Ok(rows)
}

/// Returns the id of the check of all referenced chunks that has not finished yet.
pub fn pending_check(tables: &dyn Reader) -> Result<Option<u64>, TableError> {
    table::get::<ContentChecks>(tables, &())
}

/// The tenant, source id and kind of a derived result (extracted text, vectors or a thumbnail).
pub type ResultKey = (TenantId, Sha256, String);

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ResultPage {
    pub results: Vec<ResultKey>,
    pub next: Option<ResultKey>,
}

/// Examines the next derived results, and returns those with a lost chunk.
pub fn results(tables: &dyn Reader, after: Option<ResultKey>) -> Result<ResultPage, TableError> {
    let mut page = ResultPage::default();
    let from = after.as_ref().map_or(TenantId::from(0), |key| key.0);
    let Some(tenant) = Damage::Recorded.next_tenant(tables, from)? else { return Ok(page) };
    let after =
        after.filter(|_| tenant == from).unwrap_or((tenant, Sha256([0; 32]), String::new()));
    for (key, row) in rows_after::<DerivedResults>(tables, &(), &after)? {
        for chunk in &row.chunks {
            if Damage::Recorded.contains(tables, (key.0, chunk.hash))? {
                page.results.push(key.clone());
                break;
            }
        }
        page.next = Some(key);
    }
    Ok(page)
}

#[cfg(test)]
mod tests;
