//! Retries packs (append-only shard files) that were partly unreadable when the drive was opened.
//!
//! The index lacks the shards whose headers could not be read. If the fault was transient, they are
//! added here without a restart. A recovered record never replaces a newer one.

use std::io;

use node_base::{Duration, backoff};
use node_world::OpenMode;

use super::index::Index;
use super::record::{Record, RecordScanner};
use super::{Drive, lock, pack_path, read_body};

/// Retries back off exponentially, because each failing read may take seconds.
pub(super) const RETRY_DELAY_MIN: Duration = Duration::from_secs(30);
const RETRY_DELAY_MAX: Duration = Duration::from_secs(24 * 3600);

impl Drive {
    pub(crate) fn has_unreadable_packs(&self) -> bool {
        !lock(&self.compaction).unreadable.is_empty()
    }

    /// Rescans those packs if a retry is due. Returns the number of recovered shards. Blocks.
    pub(crate) fn retry_unreadable_packs(&self) -> usize {
        let now = self.world.now();
        let packs = {
            let mut compaction = lock(&self.compaction);
            let (at, wait) = compaction.retry;
            if compaction.unreadable.is_empty() || now < at {
                return 0;
            }
            compaction.retry = (now.after(wait), backoff::next(wait, RETRY_DELAY_MAX));
            compaction.unreadable.clone()
        };
        let mut found = 0;
        for pack in packs {
            match self.rescan_pack(pack) {
                Ok(shards) => {
                    tracing::info!(drive = %self.id, pack, shards, "a pack file is readable again");
                    lock(&self.compaction).unreadable.remove(&pack);
                    found += shards;
                }
                Err(error) => {
                    tracing::warn!(
                        drive = %self.id,
                        pack,
                        %error,
                        "a pack file is still unreadable"
                    );
                }
            }
        }
        found
    }

    fn rescan_pack(&self, pack: u32) -> io::Result<usize> {
        let opening = self.begin_read();
        let file = self.world.disk().open(&pack_path(&self.folder, pack), OpenMode::Read)?;
        let mut scanner = RecordScanner::new(&*file, &self.codec, pack, 0, file.len()?);
        let (mut shards, mut body) = (Vec::new(), Vec::new());
        drop(opening);
        loop {
            let _running = self.begin_read();
            let Some((at, record)) = scanner.next()? else { break };
            let Record::Shard(header) = &record else { continue };
            let entry = record.entry(&self.codec, at);
            if self.with_index(|index| index.lacks(pack, &entry)) {
                body.resize(header.shape.shard_len(), 0);
                read_body(&*file, &mut body, at)?;
                // A torn write.
                if !header.matches(&body) {
                    continue;
                }
            }
            shards.push(entry);
        }
        let recover =
            |index: &mut Index| shards.iter().filter(|entry| index.recover(pack, entry)).count();
        Ok(recover(&mut lock(&self.index)))
    }
}
