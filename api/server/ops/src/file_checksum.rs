//! Computes a file's SHA-256 on another thread while its next bytes arrive.

use bytes::Bytes;
use node_base::{Sha256, Sha256Hasher};
use node_world::{Task, World};

use crate::error::OpError;

/// The SHA-256 of the pieces added so far.
pub(crate) struct FileChecksum {
    world: World,
    hasher: Sha256Hasher,
    /// Yields the hasher after the last pieces.
    running: Option<Task<Sha256Hasher>>,
}

impl FileChecksum {
    pub(crate) fn new(world: &World) -> Self {
        Self { world: world.clone(), hasher: Sha256Hasher::new(), running: None }
    }

    /// Waits for the earlier pieces, and starts hashing these.
    pub(crate) async fn add(&mut self, pieces: Vec<Bytes>) -> Result<(), OpError> {
        if pieces.is_empty() {
            return Ok(());
        }
        self.wait().await?;
        let (world, mut hasher) = (self.world.clone(), Box::new(self.hasher.clone()));
        let hash = move || {
            pieces.iter().for_each(|piece| hasher.update(piece));
            *hasher
        };
        self.running = Some(self.world.spawn(async move { world.blocking(hash).await }));
        Ok(())
    }

    pub(crate) async fn finish(&mut self) -> Result<Sha256, OpError> {
        self.wait().await?;
        Ok(self.hasher.clone().finish())
    }

    async fn wait(&mut self) -> Result<(), OpError> {
        if let Some(running) = &mut self.running {
            let hasher = running.await;
            self.running = None;
            self.hasher = hasher.map_err(|_| OpError::unavailable())?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use node_base::sha256;

    use super::FileChecksum;

    #[test]
    fn pieces_are_hashed_in_the_order_in_which_they_were_added() {
        simulator_world::run(1, |world| async move {
            let mut checksum = FileChecksum::new(&world);
            assert_eq!(checksum.finish().await.unwrap(), sha256(b""));
            for pieces in [&["a", "bc"][..], &[], &["d"], &["", "ef"]] {
                checksum.add(pieces.iter().copied().map(Bytes::from).collect()).await.unwrap();
            }
            assert_eq!(checksum.finish().await.unwrap(), sha256(b"abcdef"));
        });
    }
}
