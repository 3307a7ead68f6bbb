//! Carries moves and renames.
//!
//! They run in the manifest's order, parents first, so a folder never moves below itself. An item
//! that has a wanted name and is going to leave is moved aside first, which resolves swaps.

use api_sync_engine::Failure;
use api_types::v1::Item;
use api_types::v1::folders::Target;
use node_base::{Name, NamePolicy};

use super::deletions::{Deletion, MOVED_IN_DRY_RUN};
use super::plan::{LEAVING, Leaving, MOVES, Wanted};
use super::rows::{self, Action, Entry, Intent, Spot};
use super::sites::HOLDERS;
use super::{Tree, names};
use crate::findings::FindingKind;
use crate::journal::Kind;
use crate::manifest::{File, Folder, Record};

/// Has a row while items below a moved folder may have the wrong share in their entries.
const STALE_SHARES: &str = "tree.stale_shares";

impl Tree<'_> {
    pub(super) async fn move_items(&self) -> Result<(), Failure> {
        for row in self.pass.scratch.scan::<Wanted>(MOVES, "") {
            let (_, wanted) = row?;
            let is_settled = match Box::pin(self.move_item(&wanted)).await {
                Ok(is_settled) => is_settled,
                Err(failure) => {
                    let hint = "it was not moved, and gets no new content until it is";
                    self.fail(&wanted.id, failure.hint(hint)).map(|()| false)?
                }
            };
            if !is_settled {
                self.block(&wanted.id)?;
            }
        }
        if self.pass.journal.get::<bool>(STALE_SHARES, "")?.is_some() {
            self.update_shares()?;
        }
        Ok(())
    }

    /// Returns whether the item is where it will stay.
    async fn move_item(&self, wanted: &Wanted) -> Result<bool, Failure> {
        let id = wanted.id.as_str();
        let Some(mut entry) = self.entry(id)? else { return Ok(true) };
        let item = self.fetch_live(&entry.placed()).await?;
        let is_moved = entry.spot.parent != wanted.parent;
        // A rename in ScaiDrive does not conflict with a move to another folder.
        let can_follow = |item: &&Item| {
            entry.spot.holds(item) || (is_moved && rows::parent_id(item) == entry.spot.parent_id)
        };
        let Some(item) = item.as_ref().filter(can_follow) else {
            return self.leave_item(wanted, entry, item.as_ref()).map(|()| true);
        };
        entry.share_id = rows::share_id(item).to_owned();
        let Some(site) = self.site_for(wanted).await? else { return Ok(false) };
        if self.is_blocked(&wanted.parent)? {
            self.report(
                FindingKind::Failed,
                id,
                "it was not moved, because its new folder was not",
            );
            return Ok(false);
        }
        if self.waits_for_stray(id, &wanted.parent)? {
            return Ok(!is_moved);
        }
        let is_renamed = !entry.spot.holds(item);
        let name = if is_renamed { item.name() } else { &wanted.name }.to_owned();
        let named = Wanted { id: id.to_owned(), parent: wanted.parent.clone(), name };
        let spot = self.choose_spot(&site, &named, Some(&entry.id)).await?;
        let spot = Spot { source_name: wanted.name.clone(), ..spot };
        let is_disputed = ![entry.spot.source_name.as_str(), item.name()].contains(&&*wanted.name);
        if spot.holds(item) {
            entry.spot = spot;
            self.save(id, &entry)?;
        } else {
            item.name().clone_into(&mut entry.spot.name);
            self.relocate(id, &mut entry, &site.share_id, spot).await?;
            self.pass.count("moved", 1);
            if self.is_dry {
                self.pass.scratch.put(MOVED_IN_DRY_RUN, &entry.id, &true)?;
            }
        }
        if is_renamed {
            // With the source's name in the entry, later passes still see the user's rename.
            entry.spot.name = names::clean(&wanted.name).to_string();
            self.save(id, &entry)?;
            if is_disputed {
                let detail = "it was renamed both at the source and in ScaiDrive; it has followed \
                              the source's move, and keeps its name in ScaiDrive";
                self.report(FindingKind::Conflict, id, detail);
            }
        }
        self.set_stray(id, false)?;
        self.pass.scratch.remove(LEAVING, &entry.id)?;
        Ok(true)
    }

    /// Records the source's place of an item that stays as a user has left it in ScaiDrive.
    fn leave_item(
        &self,
        wanted: &Wanted,
        mut entry: Entry,
        item: Option<&Item>,
    ) -> Result<(), Failure> {
        let id = wanted.id.as_str();
        let in_folder = match item {
            Some(item) if self.is_folder(&wanted.parent, rows::parent_id(item))? => Some(item),
            _ => None,
        };
        if let Some(item) = in_folder {
            entry.spot.parent_id = rows::parent_id(item).to_owned();
        }
        if in_folder.is_some_and(|item| item.name() == wanted.name) {
            entry.spot.name.clone_from(&wanted.name);
        } else {
            let here = if item.is_some() { "moved or renamed" } else { "deleted" };
            let detail = format!(
                "it was moved or renamed at the source, and {here} in ScaiDrive, where it stays as \
                 it is"
            );
            self.report(FindingKind::Conflict, id, detail);
        }
        if entry.spot.parent != wanted.parent {
            self.set_stray(id, in_folder.is_none())?;
        }
        entry.spot.parent.clone_from(&wanted.parent);
        entry.spot.source_name.clone_from(&wanted.name);
        self.pass.scratch.remove(LEAVING, &entry.id)?;
        self.save(id, &entry)
    }

    async fn relocate(
        &self,
        id: &str,
        entry: &mut Entry,
        share_id: &str,
        spot: Spot,
    ) -> Result<(), Failure> {
        if !self.is_dry {
            let takes_items_along = entry.kind == Kind::Folder && entry.share_id != share_id;
            if takes_items_along {
                self.pass.journal.put(STALE_SHARES, "", &true)?;
            }
            self.intend(id, &Intent { spot: spot.clone(), action: Action::Move })?;
            self.pass.commit().await?;
            let is_root = spot.parent_id == share_id;
            let target = Target {
                target_folder_id: (!is_root).then(|| spot.parent_id.clone()),
                target_share_id: is_root.then(|| share_id.to_owned()),
                name: Some(spot.name.clone()),
            };
            super::wait_for(
                self.pass,
                self.client.start_move(entry.item_type(), &entry.id, &target).await?,
            )
            .await?;
            self.drop_intent(id)?;
            self.generation.set(self.generation.get() + u64::from(takes_items_along));
        }
        self.release(&entry.spot)?;
        self.pass.scratch.put(HOLDERS, &names::key(&spot.parent_id, &spot.name), &entry.id)?;
        if self.is_dry {
            return Ok(());
        }
        (entry.share_id, entry.spot) = (share_id.to_owned(), spot);
        self.save(id, entry)
    }

    /// Frees the name with the key `place`, if the source has moved or deleted its holder.
    pub(super) async fn vacate(&self, holder: &str, place: &str) -> Result<bool, Failure> {
        let leaving: Option<Leaving> = self.pass.scratch.get(LEAVING, holder)?;
        let Some(Leaving { id, is_deleted }) = leaving else { return Ok(false) };
        let Some(entry) = self.entry(&id)? else { return Ok(false) };
        if entry.is_kept || names::key(&entry.spot.parent_id, &entry.spot.name) != place {
            return Ok(false);
        }
        if is_deleted {
            match self.delete_item(&id).await? {
                Deletion::Done => return Ok(true),
                Deletion::Kept => return Ok(false),
                Deletion::Waiting | Deletion::Held => {}
            }
        }
        let path = self.former_path(&entry);
        match self.move_aside(&id, entry).await {
            Ok(is_free) => Ok(is_free),
            Err(failure) => self.pass.fail(path, failure).map(|()| false),
        }
    }

    async fn move_aside(&self, id: &str, mut entry: Entry) -> Result<bool, Failure> {
        let item = self.fetch_live(&entry.placed()).await?;
        let Some(item) = item.filter(|item| entry.spot.holds(item)) else { return Ok(false) };
        let Ok(name) = Name::new(item.name(), NamePolicy::Any) else { return Ok(false) };
        let name = name.marked(&format!(" (moved aside by import {})", entry.id)).to_string();
        // No item has this name at the source, so a later pass moves it on if this one does not.
        let spot = Spot { name, source_name: "\0".to_owned(), ..entry.spot.clone() };
        entry.share_id = rows::share_id(&item).to_owned();
        self.relocate(id, &mut entry, rows::share_id(&item), spot).await.map(|()| true)
    }

    /// Gives each entry the share of its parent.
    fn update_shares(&self) -> Result<(), Failure> {
        for record in self.pass.items()? {
            let (Record::Folder(Folder { id, .. }) | Record::File(File { id, .. })) = record?
            else {
                continue;
            };
            if let Some(entry) = self.entry(&id)?
                && let Some(parent) = self.pass.journal.item(&entry.spot.parent)?
                && parent.id == entry.spot.parent_id
                && parent.share_id != entry.share_id
            {
                self.save(&id, &Entry { share_id: parent.share_id, ..entry })?;
            }
        }
        self.pass.journal.remove(STALE_SHARES, "")
    }
}
