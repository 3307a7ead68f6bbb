//! Detects packs (append-only shard files) that are deleted, replaced or truncated while in use.
//!
//! An open handle keeps a deleted file readable and writable, so nothing would fail until the next
//! start. Its shards are marked corrupt instead, and repair copies them while it still can.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use node_world::OpenMode;

use super::append::Appender;
use super::record::ALIGN;
use super::{Drive, hint_path, lock, pack_path};

impl Drive {
    /// Returns whether a pack with live shards has gone or shrunk since the last call. Blocks.
    pub(crate) fn find_missing_packs(&self) -> io::Result<bool> {
        // Read before the listing, which a newer pack may miss.
        let mut appender = lock(&self.appender);
        let running = self.begin_read();
        if let Err(error) = self.leave_lost_pack(&mut appender) {
            tracing::warn!(drive = %self.id, %error, "cannot start a new pack file");
        }
        let open = (appender.pack, appender.end);
        drop(appender);
        let closed = self.with_index(|index| index.closed_packs(open.0));
        let folder = self.folder.join("packs");
        let entries = self.world.disk().list(&folder)?;
        drop(running);
        let lengths: BTreeMap<_, _> =
            entries.iter().map(|entry| (folder.join(&entry.name), entry.len)).collect();
        let mut is_found = false;
        for (pack, end) in closed.iter().map(|pack| (pack.number, pack.bytes)).chain([open]) {
            let path = pack_path(&self.folder, pack);
            let left = match lengths.get(&path) {
                // A failed sync can shorten a pack by records that were never acknowledged.
                Some(_) if self.has_failed_sync() => continue,
                // The listing has the length of a symbolic link, not that of its target.
                Some(len) if len.next_multiple_of(ALIGN) < end => {
                    let file = self.world.disk().open(&path, OpenMode::Read);
                    file.and_then(|file| file.len()).unwrap_or(end).next_multiple_of(ALIGN)
                }
                Some(_) => continue,
                None => 0,
            };
            // Compaction removes only packs without live shards.
            if left < end
                && self.with_index(|index| index.live_bytes_in(pack)) > 0
                && lock(&self.compaction).missing.insert((pack, left))
            {
                lock(&self.index).mark_corrupt_beyond(pack, left);
                tracing::error!(
                    path = %path.display(),
                    "a pack file has disappeared or shrunk; run `scaidrived scrub` before you stop \
                     this node"
                );
                is_found = true;
            }
        }
        Ok(is_found)
    }

    /// Whether a pack was missing or truncated at the start.
    pub(crate) fn has_lost_packs(&self) -> bool {
        !(self.missing_packs.is_empty() && self.truncated_packs.is_empty())
    }

    /// Counts the missing packs that are known to have held records. A crash while a pack is
    /// created or removed leaves only an empty hint file. Blocks.
    pub(crate) fn count_missing_packs(&self) -> u64 {
        let has_hints = |pack: &&u32| {
            let hints = self.world.disk().open(&hint_path(&self.folder, **pack), OpenMode::Read);
            hints.and_then(|file| file.len()).is_ok_and(|len| len > 0)
        };
        self.missing_packs.iter().filter(has_hints).count() as u64
    }

    /// Removes the hint files of the packs that were missing or truncated at the start. Blocks.
    pub(crate) fn remove_orphaned_hints(&self) {
        for pack in self.missing_packs.iter().chain(&self.truncated_packs) {
            // A hint that stays only makes the next start check the content again.
            drop(self.world.disk().remove(&hint_path(&self.folder, *pack)));
        }
    }

    /// Starts a new pack if the open one was deleted, replaced or truncated. Blocks.
    pub(super) fn leave_lost_pack(&self, appender: &mut Appender) -> io::Result<()> {
        let is_truncated = !self.has_failed_sync()
            && appender.file.len().is_ok_and(|len| len.next_multiple_of(ALIGN) < appender.end);
        if !is_truncated && !appender.file.is_gone_from(&pack_path(&self.folder, appender.pack)) {
            return Ok(());
        }
        if appender.end > 0 {
            lock(&self.files).entry(appender.pack).or_insert_with(|| Arc::clone(&appender.file));
        }
        self.roll(appender)
    }
}
