//! Detects packs (append-only shard files) that are deleted externally while the drive is open.
//!
//! An open handle keeps a deleted file readable and writable, so nothing would fail until the next
//! start. Its shards are marked corrupt instead, and repair copies them while it still can.

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;

use super::{Drive, hint_path, lock, pack_path};

impl Drive {
    /// Returns whether a pack with live shards has disappeared since the last call. Blocks.
    pub(crate) fn find_missing_packs(&self) -> io::Result<bool> {
        // Read before the listing, which a newer pack may miss.
        let open = lock(&self.appender).pack;
        let closed = self.with_index(|index| index.closed_packs(open));
        let folder = self.folder.join("packs");
        let running = self.begin_read();
        let entries = self.world.disk().list(&folder)?;
        drop(running);
        let present: BTreeSet<_> = entries.iter().map(|entry| folder.join(&entry.name)).collect();
        let packs = closed.iter().map(|pack| pack.number).chain([open]);
        let mut is_found = false;
        for pack in packs.filter(|pack| !present.contains(&pack_path(&self.folder, *pack))) {
            if let Err(error) = self.stop_appending_to(pack) {
                tracing::warn!(drive = %self.id, %error, "cannot start a new pack file");
            }
            // Compaction removes only packs without live shards.
            if lock(&self.index).live_bytes_in(pack) > 0
                && lock(&self.compaction).missing.insert(pack)
            {
                lock(&self.index).mark_pack_corrupt(pack);
                tracing::error!(
                    path = %pack_path(&self.folder, pack).display(),
                    "a pack file has disappeared; run `scaidrived scrub` before you stop this node"
                );
                is_found = true;
            }
        }
        Ok(is_found)
    }

    /// Removes the hint files of the packs that were missing at the start. Blocks.
    pub(crate) fn remove_orphaned_hints(&self) {
        for pack in &self.missing_packs {
            // A hint that stays only makes the next start check the content again.
            drop(self.world.disk().remove(&hint_path(&self.folder, *pack)));
        }
    }

    fn stop_appending_to(&self, pack: u32) -> io::Result<()> {
        let mut appender = lock(&self.appender);
        if appender.pack != pack {
            return Ok(());
        }
        if appender.end > 0 {
            lock(&self.files).entry(pack).or_insert_with(|| Arc::clone(&appender.file));
        }
        self.roll(&mut appender)
    }
}
