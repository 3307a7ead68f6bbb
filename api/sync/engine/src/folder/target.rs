//! Finds the remote folder of a sync by its id, so that it can be renamed or moved.

use std::path::Path;

use api_client::{Client, Lookup};
use api_types::v1::folders::{FolderQuery, ROOT};
use api_types::v1::shares::NamePolicyName;
use node_base::NamePolicy;
use node_world::World;

use crate::failure::{Cause, Failure, item_status};
use crate::folder::registry::{Record, Registry, first_id, push_latest};
use crate::folder::wipe::Owner;
use crate::host::Host;
use crate::reconcile::pair::FilterChange;

/// What a local folder is synced with.
pub struct Target {
    /// Empty to keep the recorded ones.
    pub servers: Vec<String>,
    /// Recorded together with `servers`.
    pub has_own_token: bool,
    /// Added to the recorded ones.
    pub owner: Option<Owner>,
    pub share_id: String,
    /// Empty for the share's root.
    pub folder_id: String,
    /// `Team:/plans`.
    pub place: String,
    /// The name that the command line gave.
    pub name: Option<String>,
    pub policy: NamePolicy,
    pub filters: FilterChange,
}

fn gone(place: &str) -> Failure {
    Cause::RemoteGone(place.to_owned()).into()
}

impl Target {
    pub(super) async fn fetch(
        client: &Client,
        share_id: &str,
        folder_id: &str,
    ) -> Result<Self, Failure> {
        let share = Box::pin(client.share(share_id)).await?;
        let folder_id = if folder_id == ROOT { "" } else { folder_id };
        let (mut place, mut is_gone) = (format!("{}:/", share.name), share.is_deleted);
        if !folder_id.is_empty() {
            let folder = Box::pin(client.folder(folder_id, &FolderQuery::default())).await?;
            place.push_str(folder.path.trim_start_matches('/'));
            is_gone |= folder.is_deleted || folder.share_id != share.id;
        }
        if is_gone {
            return Err(gone(&place));
        }
        Ok(Self {
            servers: Vec::new(),
            has_own_token: false,
            owner: None,
            share_id: share.id,
            folder_id: folder_id.to_owned(),
            place,
            name: None,
            policy: match share.settings.name_policy {
                NamePolicyName::Any => NamePolicy::Any,
                NamePolicyName::Portable => NamePolicy::Portable,
            },
            filters: FilterChange::default(),
        })
    }

    pub async fn of(client: &Client, record: &Record) -> Result<Self, Failure> {
        let share_id = record.share_id.as_deref().ok_or_else(|| gone(&record.place))?;
        if let Some(folder_id) = &record.folder_id {
            return Self::fetch(client, share_id, folder_id).await;
        }
        let path = format!("/{}", record.place.split_once(":/").unwrap_or_default().1);
        match Box::pin(client.lookup(share_id, &path)).await? {
            Lookup::Found(item) if record.syncs_with(share_id, item.id()) => {
                Self::fetch(client, share_id, item.id()).await
            }
            _ => Err(gone(&record.place)),
        }
    }

    pub(super) fn describe(&self, record: &mut Record) {
        if !self.servers.is_empty() {
            record.servers.clone_from(&self.servers);
            record.has_own_token = self.has_own_token;
        }
        if let Some(owner) = &self.owner {
            push_latest(&mut record.owners, owner.clone());
        }
        if let Some(name) = &self.name {
            push_latest(&mut record.names, name.clone());
        }
        record.share_id = Some(self.share_id.clone());
        record.folder_id = Some(self.folder_id.clone());
        record.place.clone_from(&self.place);
        (record.imported_ms, record.items) = (None, Vec::new());
    }
}

/// Asks the server to which shares the first release's states belong, unless `root` is known.
pub(super) async fn find_shares(
    world: &World,
    host: &Host,
    client: &Client,
    root: &Path,
    target: &Target,
) -> Result<(), Failure> {
    let owned = host.clone();
    let records =
        world.blocking(move || Registry::lock(&owned).map(|registry| registry.records)).await?;
    let (share_id, folder_id) = (&target.share_id, &target.folder_id);
    let id = first_id(root, share_id, folder_id);
    let is_known = |it: &Record| it.id == id || it.syncs_with(share_id, folder_id);
    if records.iter().any(|record| is_known(record) && record.is_at(host, root)) {
        return Ok(());
    }
    for record in records.into_iter().filter(|record| record.share_id.is_none()) {
        let Some(share_id) = share_of(client, &record.items).await? else { continue };
        let host = host.clone();
        let store = move || {
            let mut registry = Registry::lock(&host)?;
            registry.save(&Record { share_id: Some(share_id), ..registry.get(&record.id)? })
        };
        world.blocking(store).await?;
    }
    Ok(())
}

async fn share_of(client: &Client, items: &[(String, bool)]) -> Result<Option<String>, Failure> {
    for (id, is_folder) in items {
        let share_id = if *is_folder {
            client.folder(id, &FolderQuery::default()).await.map(|folder| folder.share_id)
        } else {
            client.file(id).await.map(|file| file.share_id)
        };
        match share_id {
            Err(error) if matches!(item_status(&error), Some(403 | 404 | 410)) => {}
            other => return Ok(Some(other?)),
        }
    }
    Ok(None)
}
