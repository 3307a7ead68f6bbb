//! Counts the references to an archive's manifests and chunks again. Uploads and jobs stay behind,
//! and so does the content that only they refer to.

use std::collections::BTreeMap;

use node_base::{Sha256, ShareId, TenantId, UploadId, limits};

use super::{ArchiveError, ensure};
use crate::table;
use crate::table::chunk::{Chunk, Chunks, ShareChunks};
use crate::table::conflict::Conflicts;
use crate::table::derived::{DerivedByChunk, DerivedResults, DerivedSources, DerivedStatus};
use crate::table::item::{
    ChunkRef, Content, ItemId, Items, Manifest, ManifestPages, Manifests, Version, Versions,
};
use crate::tables::MemoryTables;

/// Of all versions together. It keeps every sum of usage from overflowing.
const BYTES_MAX: u64 = 1 << 56;

#[derive(Default)]
struct References {
    chunks: BTreeMap<Sha256, Chunk>,
    in_shares: BTreeMap<(ShareId, Sha256), u64>,
    manifests: BTreeMap<UploadId, Manifest>,
    bytes: u64,
}

impl References {
    fn add_chunks(
        &mut self,
        share: Option<ShareId>,
        chunks: &[ChunkRef],
    ) -> Result<(), ArchiveError> {
        for chunk in chunks {
            crate::apply::content::check_size("chunk", chunk.size)?;
            match self.chunks.get_mut(&chunk.hash) {
                Some(row) if row.size == chunk.size => row.references += 1,
                _ => return ensure(false, "a file's chunk is missing"),
            }
            if let Some(share) = share {
                *self.in_shares.entry((share, chunk.hash)).or_default() += 1;
            }
        }
        Ok(())
    }

    fn add_version(&mut self, share: ShareId, version: &Version) -> Result<(), ArchiveError> {
        let size = match &version.content {
            Content::Inline(chunks) => {
                self.add_chunks(Some(share), chunks)?;
                Some(chunks.iter().map(|chunk| u64::from(chunk.size)).sum())
            }
            Content::Paged(id) => self.manifests.get_mut(id).map(|manifest| {
                manifest.holders += 1;
                manifest.size
            }),
        };
        self.bytes = self.bytes.saturating_add(version.size);
        ensure(size == Some(version.size) && self.bytes < BYTES_MAX, "a version has the wrong size")
    }

    fn add_manifests(
        &mut self,
        tables: &mut MemoryTables,
        tenant: TenantId,
    ) -> Result<(), ArchiveError> {
        for (id, manifest) in std::mem::take(&mut self.manifests) {
            let pages = table::all::<ManifestPages>(tables, &(tenant, id))?;
            if manifest.holders == 0 {
                pages
                    .iter()
                    .try_for_each(|(key, _)| table::delete::<ManifestPages>(tables, key))?;
                table::delete::<Manifests>(tables, &(tenant, id))?;
                continue;
            }
            for (expected, ((.., number), page)) in (0..).zip(pages) {
                let chunks: Vec<_> = page.chunks.iter().flatten().copied().collect();
                let is_full =
                    chunks.len() == limits::MANIFEST_PAGE || expected + 1 == manifest.pages;
                let is_valid = number == expected && is_full && chunks.len() == page.chunks.len();
                ensure(is_valid, "a manifest has a gap")?;
                self.add_chunks(Some(manifest.share), &chunks)?;
            }
            table::put::<Manifests>(tables, &(tenant, id), &manifest)?;
        }
        Ok(())
    }

    /// Keeps the complete text, vectors and previews of files that are imported.
    fn add_derived(
        &mut self,
        tables: &mut MemoryTables,
        tenant: TenantId,
    ) -> Result<(), ArchiveError> {
        for (source, hashes) in table::all::<DerivedSources>(tables, &())? {
            let is_used = |hash| self.chunks.get(hash).is_some_and(|row| row.references > 0);
            let (is_needed, mut has_results) = (hashes.iter().all(is_used), false);
            for (key, result) in table::all::<DerivedResults>(tables, &source)? {
                if is_needed && result.status == DerivedStatus::Complete {
                    has_results = true;
                    self.add_chunks(None, &result.chunks)?;
                } else {
                    table::delete::<DerivedResults>(tables, &key)?;
                }
            }
            if !has_results {
                table::delete::<DerivedSources>(tables, &source)?;
                continue;
            }
            for hash in hashes {
                table::put::<DerivedByChunk>(tables, &(tenant, hash, source.1), &())?;
            }
        }
        Ok(())
    }
}

pub(super) fn rebuild(tables: &mut MemoryTables, tenant: TenantId) -> Result<(), ArchiveError> {
    let mut references = References::default();
    for ((_, hash), row) in table::all::<Chunks>(tables, &())? {
        references.chunks.insert(hash, Chunk { references: 0, condemned_at: None, ..row });
    }
    for ((_, id), row) in table::all::<Manifests>(tables, &())? {
        references.manifests.insert(id, Manifest { holders: 0, ..row });
    }
    for ((_, file, _), version) in table::all::<Versions>(tables, &())? {
        match table::get::<Items>(tables, &(tenant, ItemId::File(file)))? {
            Some(item) => references.add_version(item.share, &version)?,
            None => return ensure(false, "a version's file is missing"),
        }
    }
    for (_, conflict) in table::all::<Conflicts>(tables, &())? {
        conflict.content.iter().try_for_each(|it| references.add_version(conflict.share, it))?;
    }
    references.add_manifests(tables, tenant)?;
    references.add_derived(tables, tenant)?;
    for ((share, hash), count) in references.in_shares {
        table::put::<ShareChunks>(tables, &(tenant, share, hash), &count)?;
    }
    for (hash, row) in references.chunks {
        match row.references {
            0 => table::delete::<Chunks>(tables, &(tenant, hash))?,
            _ => table::put::<Chunks>(tables, &(tenant, hash), &row)?,
        }
    }
    Ok(())
}
