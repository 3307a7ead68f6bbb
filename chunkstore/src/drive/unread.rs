//! Packs that could not be read to their end when the drive was opened.
//!
//! A node may start while its drive fails. The index lacks the shards then whose heads could not be
//! read, and they come back as soon as their pack can be.

use std::io;

use node_base::{Duration, backoff};
use node_world::OpenMode;

use super::index::Index;
use super::record::{Record, Walk};
use super::{Drive, held, pack_path, read_body};

/// A pack that still cannot be read is looked at again after so long, and then after twice as long,
/// up to a day: a drive may take seconds to fail.
pub(super) const AGAIN_AFTER: Duration = Duration::from_secs(30);
const AGAIN_AFTER_MAX: Duration = Duration::from_secs(24 * 3600);

impl Drive {
    /// Looks again at those packs, when it is time; answers how many shards came back. Blocks.
    pub(crate) fn look_again(&self) -> usize {
        let now = self.world.now();
        let packs = {
            let mut compacting = held(&self.compacting);
            let (at, wait) = compacting.again;
            if compacting.unread.is_empty() || now < at {
                return 0;
            }
            compacting.again = (now.after(wait), backoff::next(wait, AGAIN_AFTER_MAX));
            compacting.unread.clone()
        };
        let mut found = 0;
        for pack in packs {
            match self.read_again(pack) {
                Ok(shards) => {
                    tracing::info!(drive = %self.id, pack, shards, "a pack file is readable again");
                    held(&self.compacting).unread.remove(&pack);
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

    /// Takes all shards of a closed pack into the index that it lacks.
    fn read_again(&self, pack: u32) -> io::Result<usize> {
        let file = self.world.disk().open(&pack_path(&self.folder, pack), OpenMode::Read)?;
        let mut walk = Walk::new(&*file, &self.seal, pack, 0, file.len()?);
        let (mut shards, mut body) = (Vec::new(), Vec::new());
        while let Some((at, record)) = walk.next()? {
            let Record::Shard(header) = &record else { continue };
            let entry = record.entry(&self.seal, at);
            if self.with_index(|index| index.lacks(pack, &entry)) {
                body.resize(header.shape.shard_len(), 0);
                read_body(&*file, &mut body, at)?;
                // What was being written when the power went is none.
                if !header.matches(&body) {
                    continue;
                }
            }
            shards.push(entry);
        }
        let recover =
            |index: &mut Index| shards.iter().filter(|entry| index.recover(pack, entry)).count();
        Ok(recover(&mut held(&self.index)))
    }
}
