//! Reads the versions of a file, and their chunk lists (manifests), which are paged if they are
//! long. A guest's *history* leaves out the old versions from before it was given access.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::ops::ControlFlow;

use node_base::{FileId, ShareId, TenantId, VersionId, limits};
use raft_schema::chain::Chain;
use raft_schema::outcome::{Refusal, ResourceKind};
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::item::{
    Body, ChunkRef, Content, Item, ItemId, ItemState, Items, ManifestPages, Parent, Version,
    Versions,
};
use raft_schema::tables::{Reader, TableError};

use super::denied::{self, Denied};
use super::page::{Page, Pager};
use crate::access::{FolderFilter, Viewer, history};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum VersionSelector {
    Current,
    Number(u32),
    Id(VersionId),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NumberedVersion {
    pub number: u32,
    pub version: Version,
    pub file_name: String,
}

/// Consecutive chunks of a version. `offset` is the first one's position in the file, in bytes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChunksPage {
    pub offset: u64,
    pub chunks: Vec<ChunkRef>,
    /// The index of the next page's first chunk.
    pub next: Option<u64>,
}

/// Returns a page of the versions within the viewer's history: the current one, then the others by
/// descending number. An imported version has the date from its old system. Requires READ.
///
/// # Errors
/// Refused when the file is missing, unreadable or in the trash.
pub fn list(
    tables: &dyn Reader,
    viewer: &Viewer,
    file: FileId,
    offset: u64,
    limit: u32,
) -> Result<Page<NumberedVersion>, Denied> {
    let chain = denied::live(tables, viewer, ItemId::File(file))?;
    let file_name = chain.item().map(|item| item.name.as_str().to_owned()).unwrap_or_default();
    let mut pager = Pager::new(offset, limit);
    let item = chain.item().ok_or(Refusal::NotFound(ResourceKind::File))?;
    let current = of_readable(tables, viewer, (file, item), VersionSelector::Current)?;
    let (start, skipped) = (history::start(tables, viewer, &chain)?, current.number);
    pager.push(current);
    table::scan_back::<Versions>(tables, &(viewer.tenant(), file), &mut |key, version| {
        if key.2 != skipped && start.shows_version(&version) {
            pager.push(NumberedVersion { number: key.2, version, file_name: file_name.clone() });
        }
        ControlFlow::Continue(())
    })?;
    let mut page = pager.page();
    let dates = super::import::version_dates(tables, (viewer.tenant(), file))?;
    for NumberedVersion { version, .. } in &mut page.items {
        let imported = dates.iter().find(|(id, _)| *id == version.id);
        version.created_at = imported.map_or(version.created_at, |(_, at)| *at);
    }
    Ok(page)
}

/// Refused as [`list`] is, and if the version does not exist.
pub fn get(
    tables: &dyn Reader,
    viewer: &Viewer,
    file: FileId,
    selector: VersionSelector,
) -> Result<NumberedVersion, Denied> {
    let chain = denied::live(tables, viewer, ItemId::File(file))?;
    let item = chain.item().ok_or(Refusal::NotFound(ResourceKind::File))?;
    let found = of_readable(tables, viewer, (file, item), selector)?;
    if found.version.superseded_at.is_some()
        && !history::start(tables, viewer, &chain)?.shows_version(&found.version)
    {
        return Err(Refusal::NotFound(ResourceKind::Version).into());
    }
    Ok(found)
}

/// Looks up the current versions of many files, and evaluates the permissions of each folder once.
pub struct CurrentVersions<'a> {
    tables: &'a dyn Reader,
    viewer: &'a Viewer,
    /// The filter of each folder, and whether the folder is in the trash.
    folders: BTreeMap<(ShareId, Parent), (FolderFilter<'a>, bool)>,
}

impl<'a> CurrentVersions<'a> {
    pub fn new(tables: &'a dyn Reader, viewer: &'a Viewer) -> Self {
        Self { tables, viewer, folders: BTreeMap::new() }
    }

    /// Returns the same as [`get`] for [`VersionSelector::Current`]. Fails as [`get`] does.
    pub fn get(&mut self, file: FileId) -> Result<NumberedVersion, Denied> {
        let (tables, viewer, id) = (self.tables, self.viewer, ItemId::File(file));
        let missing = || Refusal::NotFound(ResourceKind::File);
        let item = table::get::<Items>(tables, &(viewer.tenant(), id))?;
        let item = item.filter(|item| item.state != ItemState::Purging).ok_or_else(missing)?;
        let (filter, is_trashed) = match self.folders.entry((item.share, item.parent)) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(slot) => {
                let mut chain = Chain::of(tables, viewer.tenant(), id)?.ok_or_else(missing)?;
                chain.items.remove(0);
                slot.insert((FolderFilter::of(tables, viewer, &chain)?, chain.is_trashed()))
            }
        };
        let verdict = filter.verdict(tables, id, &item)?;
        denied::require_read_verdict(viewer, Target::Item(id), verdict, ResourceKind::File)?;
        if *is_trashed || matches!(item.state, ItemState::Trashed(_)) {
            return Err(Refusal::Trashed.into());
        }
        of_readable(tables, viewer, (file, &item), VersionSelector::Current)
    }
}

/// Returns a version of a file that the viewer is known to be allowed to read.
fn of_readable(
    tables: &dyn Reader,
    viewer: &Viewer,
    (file, item): (FileId, &Item),
    selector: VersionSelector,
) -> Result<NumberedVersion, Denied> {
    let Body::File(body) = &item.body else {
        return Err(Refusal::NotFound(ResourceKind::File).into());
    };
    let (current, file_name) = (body.version, item.name.as_str().to_owned());
    let number = match selector {
        VersionSelector::Current => Some(current),
        VersionSelector::Number(number) => Some(number),
        VersionSelector::Id(id) => number_of(tables, viewer, file, id)?,
    };
    let number = number.ok_or(Refusal::NotFound(ResourceKind::Version))?;
    let version = table::get::<Versions>(tables, &(viewer.tenant(), file, number))?;
    let version = version.ok_or(Refusal::NotFound(ResourceKind::Version))?;
    Ok(NumberedVersion { number, version, file_name })
}

/// Searches from the newest version, where most lookups end.
pub fn number_of(
    tables: &dyn Reader,
    viewer: &Viewer,
    file: FileId,
    id: VersionId,
) -> Result<Option<u32>, TableError> {
    let mut found = None;
    table::scan_back::<Versions>(tables, &(viewer.tenant(), file), &mut |key, version| {
        if version.id == id {
            found = Some(key.2);
            return ControlFlow::Break(());
        }
        ControlFlow::Continue(())
    })?;
    Ok(found)
}

/// Returns the page that starts at chunk `from`, a multiple of the page size, if there is one.
pub fn chunks(
    tables: &dyn Reader,
    tenant: TenantId,
    content: &Content,
    from: u64,
) -> Result<Option<ChunksPage>, TableError> {
    let length = limits::MANIFEST_PAGE as u64;
    match content {
        Content::Inline(chunks) if from == 0 => {
            Ok(Some(ChunksPage { offset: 0, chunks: chunks.clone(), next: None }))
        }
        Content::Inline(_) => Ok(None),
        Content::Paged(manifest) => {
            let Ok(number) = u32::try_from(from / length) else { return Ok(None) };
            let at = |number| table::get::<ManifestPages>(tables, &(tenant, *manifest, number));
            let Some(page) = at(number)? else { return Ok(None) };
            let chunks: Option<Vec<ChunkRef>> = page.chunks.into_iter().collect();
            let chunks = chunks.ok_or(TableError::Invariant("a sealed manifest has a gap"))?;
            let next = at(number.saturating_add(1))?.map(|_| (u64::from(number) + 1) * length);
            Ok(Some(ChunksPage { offset: page.offset, chunks, next }))
        }
    }
}

/// Returns the page that contains this byte, for a range request.
pub fn page_of_byte(
    tables: &dyn Reader,
    tenant: TenantId,
    content: &Content,
    byte: u64,
) -> Result<Option<ChunksPage>, TableError> {
    let Content::Paged(manifest) = content else { return chunks(tables, tenant, content, 0) };
    let length = limits::MANIFEST_PAGE as u64;
    let manifest = (tenant, *manifest);
    let Some(row) = table::get::<raft_schema::table::item::Manifests>(tables, &manifest)? else {
        return Ok(None);
    };
    let (mut low, mut high) = (0, row.pages);
    while high - low > 1 {
        let middle = low + (high - low) / 2;
        let page = table::get::<ManifestPages>(tables, &(manifest.0, manifest.1, middle))?;
        let page = page.ok_or(TableError::Invariant("a sealed manifest lacks a page"))?;
        if page.offset <= byte { low = middle } else { high = middle }
    }
    chunks(tables, tenant, content, u64::from(low) * length)
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use raft_schema::command::ItemCommand;
    use raft_schema::tables::Visitor;

    use super::{CurrentVersions, ItemId, Reader, TableError, VersionSelector, get};
    use crate::fixture::follower::Tree;

    /// Counts the rows that are looked up.
    struct Counter<'a>(&'a dyn Reader, Cell<usize>);

    impl Reader for Counter<'_> {
        fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, TableError> {
            self.1.set(self.1.get() + 1);
            self.0.get(key)
        }

        fn scan(&self, from: &[u8], to: &[u8], visit: Visitor<'_>) -> Result<(), TableError> {
            self.0.scan(from, to, visit)
        }

        fn scan_back(&self, from: &[u8], to: &[u8], visit: Visitor<'_>) -> Result<(), TableError> {
            self.0.scan_back(from, to, visit)
        }
    }

    #[test]
    fn a_further_file_of_a_folder_costs_two_rows_and_has_its_own_state() {
        let mut tree = Tree::new();
        let top = tree.folder(None, "top");
        let inner = tree.folder(Some(top), "inner");
        let files = [1, 2, 3].map(|n| tree.file(Some(inner), &n.to_string(), n));
        let (ann, viewer) = (tree.fixture.ann, tree.viewer(tree.fixture.ann));
        let counter = Counter(&tree.fixture.tables, Cell::new(0));
        let mut versions = CurrentVersions::new(&counter, &viewer);
        versions.get(files[0]).unwrap();
        counter.1.set(0);
        assert_eq!(versions.get(files[1]).unwrap().file_name, "2");
        assert_eq!(counter.1.get(), 2);

        for (item, readable) in [(ItemId::File(files[0]), 2), (ItemId::Folder(top), 0)] {
            tree.run(ann, ItemCommand::Delete { item }).unwrap();
            let tables = &tree.fixture.tables;
            let mut versions = CurrentVersions::new(tables, &viewer);
            let together = files.map(|file| versions.get(file));
            let singly = files.map(|file| get(tables, &viewer, file, VersionSelector::Current));
            assert_eq!(format!("{together:?}"), format!("{singly:?}"));
            assert_eq!(together.iter().flatten().count(), readable);
        }
    }
}
