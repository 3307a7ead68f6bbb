//! Keeps new content out of *strays*: items that the source has moved to another folder, and that
//! stay elsewhere because ScaiDrive has moved or renamed them too. Their place can have readers
//! whom the source has shut out by its move.

use api_sync_engine::Failure;

use super::{Tree, rows};
use crate::findings::FindingKind;

/// The manifest ids of the strays.
const STRAYS: &str = "tree.strays";

impl Tree<'_> {
    pub(super) fn set_stray(&self, id: &str, is_stray: bool) -> Result<(), Failure> {
        if !is_stray {
            return self.pass.journal.remove(STRAYS, id);
        }
        self.has_strays.set(true);
        self.pass.journal.put(STRAYS, id, &true)
    }

    /// Forgets the strays that were deleted, or are now in the folder where the source has them.
    pub(super) async fn review_strays(&self) -> Result<(), Failure> {
        for row in self.pass.journal.scan::<bool>(STRAYS, "") {
            let (id, _) = row?;
            let Some(parent) = self.pass.listed(&id)?.and_then(|it| it.parent) else { continue };
            let target = self.pass.journal.item(&parent)?.map(|parent| parent.id);
            let item = match self.pass.journal.item(&id)? {
                Some(placed) => self.fetch_live(&placed).await?,
                None => None,
            };
            let is_stray = item.is_some_and(|it| Some(rows::parent_id(&it)) != target.as_deref());
            self.set_stray(&id, is_stray)?;
        }
        Ok(())
    }

    /// Whether `place` is a stray or below one. If so, this reports that the item `id` must wait.
    pub(super) fn waits_for_stray(&self, id: &str, place: &str) -> Result<bool, Failure> {
        let mut next = self.has_strays.get().then(|| place.to_owned());
        while let Some(at) = next {
            if self.pass.journal.get::<bool>(STRAYS, &at)?.is_some() {
                let detail = format!(
                    "its change was not imported, because {} is in another folder in ScaiDrive, \
                     which may have other readers; move that to where the source has it, and run \
                     the import again",
                    self.pass.path(&at)
                );
                self.report(FindingKind::Conflict, id, detail);
                return Ok(true);
            }
            next = self.pass.listed(&at)?.and_then(|listed| listed.parent);
        }
        Ok(false)
    }
}
