//! Creates the new folders, many in one request.

use std::collections::BTreeSet;

use api_sync_engine::copy::{apply, created_item};
use api_sync_engine::{Exit, Failure};
use api_types::v1::conflicts::Strategy;
use api_types::v1::folders::ROOT;
use api_types::v1::sync::{ApplyChange, ApplyType};
use api_types::v1::{Item, ItemType};
use node_base::limits::BATCH_ITEMS_MAX;

use super::Tree;
use super::plan::{NEW_FOLDERS, Wanted};
use super::rows::{self, Action, Entry, Intent, Spot};
use super::sites::Site;
use crate::journal::Kind;

/// The folders of one request.
#[derive(Default)]
struct Batch {
    share_id: String,
    folders: Vec<(String, Spot)>,
    changes: Vec<ApplyChange>,
}

/// Returns a change without any of its optional fields.
pub(super) fn change(resource_type: ItemType, change_type: ApplyType) -> ApplyChange {
    ApplyChange {
        client_ref: "0".to_owned(),
        resource_type,
        resource_id: None,
        change_type,
        parent_id: None,
        parent_ref: None,
        name: None,
        base_version_id: None,
        upload_session_id: None,
        client_modified_at: None,
        executable: None,
    }
}

impl Tree<'_> {
    pub(super) async fn create_folders(&self) -> Result<(), Failure> {
        let mut batch = Batch::default();
        for row in self.pass.scratch.scan::<Wanted>(NEW_FOLDERS, "") {
            let (_, wanted) = row?;
            if self.waits_for_stray(&wanted.id, &wanted.parent)? {
                continue;
            }
            if batch.folders.len() == BATCH_ITEMS_MAX {
                self.send_folders(std::mem::take(&mut batch)).await?;
            }
            let above = batch.folders.iter().rposition(|(id, _)| *id == wanted.parent);
            let site = if above.is_some() {
                Site::in_batch(&batch.share_id)
            } else {
                let Some(site) = self.site_for(&wanted).await? else { continue };
                site
            };
            let spot = self.choose_spot(&site, &wanted, None).await?;
            if self.is_dry {
                self.pass.count("folders", 1);
                self.add_site(&wanted.id, "", "")?;
                continue;
            }
            if site.share_id != batch.share_id {
                self.send_folders(std::mem::take(&mut batch)).await?;
                batch.share_id = site.share_id;
            }
            let parent_id = site.folder_id.unwrap_or_else(|| ROOT.to_owned());
            batch.changes.push(ApplyChange {
                client_ref: batch.folders.len().to_string(),
                parent_id: above.is_none().then_some(parent_id),
                parent_ref: above.map(|above| above.to_string()),
                name: Some(spot.name.clone()),
                ..change(ItemType::Folder, ApplyType::Created)
            });
            self.intend(&wanted.id, &Intent { spot: spot.clone(), action: Action::CreateFolder })?;
            batch.folders.push((wanted.id, spot));
        }
        self.send_folders(batch).await
    }

    async fn send_folders(&self, batch: Batch) -> Result<(), Failure> {
        let Batch { share_id, folders, changes } = batch;
        if folders.is_empty() {
            return Ok(());
        }
        self.pass.commit().await?;
        let results = match apply(self.client, &share_id, Strategy::ServerWins, changes).await {
            Ok(applied) => applied.results,
            Err(error) => {
                let failure = Failure::from(error);
                return folders.iter().try_for_each(|(id, _)| self.fail(id, failure.clone()));
            }
        };
        let mut failed = BTreeSet::new();
        for ((id, spot), result) in folders.into_iter().zip(results) {
            self.drop_intent(&id)?;
            // The failure of its parent is reported already.
            if failed.contains(&spot.parent) {
                self.pass.count("without_folder", 1);
                failed.insert(id);
                continue;
            }
            match created_item(&spot.name, result) {
                Ok(item) if self.is_own_folder(&item) => {
                    self.land_folder(&id, spot, &item)?;
                    self.add_site(&id, &share_id, item.id())?;
                    self.pass.count("folders", 1);
                }
                other => {
                    // The server answers with an existing folder of that name.
                    let taken = || Failure::new(Exit::Conflict, "its name was taken meanwhile");
                    let failure = other.err().unwrap_or_else(taken);
                    self.fail(&id, failure.hint("nothing in it was imported"))?;
                    failed.insert(id);
                }
            }
        }
        Ok(())
    }

    pub(super) fn is_own_folder(&self, item: &Item) -> bool {
        matches!(item, Item::Folder(folder) if folder.created_by == self.pass.user_id)
    }

    /// Records a folder that the import has created.
    pub(super) fn land_folder(&self, id: &str, spot: Spot, item: &Item) -> Result<(), Failure> {
        let spot = Spot { parent_id: rows::parent_id(item).to_owned(), ..spot };
        let entry = Entry::new(Kind::Folder, rows::share_id(item), item.id(), spot);
        self.credit(&entry.share_id, &entry.id, None)?;
        self.save(id, &entry)
    }
}
