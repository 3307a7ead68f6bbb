//! Records on each drive how far the caller's metadata had advanced while the drive was in use.
//!
//! Metadata that is behind this position is an older copy. It lacks the records of the newer
//! shards, which garbage collection would therefore delete.

use std::path::Path;

use futures_util::future::join_all;
use node_world::{OpenMode, World};

use super::Drive;
use super::identity::replace;
use crate::store::Store;

const FILE: &str = "position";
const BODY_LEN: usize = 24;
const LEN: usize = 32;

/// A point in the history of the metadata. It is stored in the file `position`:
///
/// ```text
///  0  16  history
/// 16   8  changes
/// 24   8  the first bytes of the BLAKE3 of bytes 0..24
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct MetadataPosition {
    /// Positions in different histories cannot be compared.
    pub history: u128,
    /// The number of committed changes.
    pub changes: u64,
}

impl MetadataPosition {
    /// Returns the position of the drive in `folder`, or `None` if it has no readable one. Blocks.
    pub fn read(world: &World, folder: &Path) -> Option<Self> {
        let file = world.disk().open(&folder.join(FILE), OpenMode::Read).ok()?;
        let mut bytes = [0; LEN];
        file.read_at(&mut bytes, 0).ok()?;
        Self::decode(&bytes)
    }

    pub fn is_after(self, other: Self) -> bool {
        self.history == other.history && self.changes > other.changes
    }

    fn encode(self) -> [u8; LEN] {
        let mut bytes = [0; LEN];
        bytes[..16].copy_from_slice(&self.history.to_be_bytes());
        bytes[16..BODY_LEN].copy_from_slice(&self.changes.to_be_bytes());
        let check = blake3::hash(&bytes[..BODY_LEN]);
        bytes[BODY_LEN..].copy_from_slice(&check.as_bytes()[..LEN - BODY_LEN]);
        bytes
    }

    fn decode(bytes: &[u8; LEN]) -> Option<Self> {
        let (history, rest) = bytes.split_first_chunk()?;
        let position = Self {
            history: u128::from_be_bytes(*history),
            changes: u64::from_be_bytes(*rest.first_chunk()?),
        };
        (position.encode() == *bytes).then_some(position)
    }
}

impl Store {
    /// Stores a committed position on the drives that receive shards. A drive that cannot be
    /// written keeps its earlier position.
    pub async fn record_position(&self, position: MetadataPosition) {
        let layout = self.0.layout();
        let write = move |drive: &Drive| {
            if let Err(error) = replace(&drive.world, &drive.folder, FILE, &position.encode()) {
                tracing::debug!(drive = %drive.id, %error, "cannot record the metadata's position");
            }
        };
        let drives = self.0.drives.iter().filter(|it| layout.is_active(it.id) && !it.is_hung());
        join_all(drives.map(|drive| drive.write(write))).await;
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::{prop_assert_eq, proptest};

    use super::{LEN, MetadataPosition};

    proptest! {
        #[test]
        fn only_an_intact_position_is_decoded(history: u128, changes: u64, bit in 0..LEN * 8) {
            let position = MetadataPosition { history, changes };
            let mut bytes = position.encode();
            prop_assert_eq!(MetadataPosition::decode(&bytes), Some(position));
            bytes[bit / 8] ^= 1 << (bit % 8);
            prop_assert_eq!(MetadataPosition::decode(&bytes), None);
        }
    }
}
