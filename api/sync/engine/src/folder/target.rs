//! Finds the remote folder of a sync by its id, so that it can be renamed or moved.

use std::path::Path;

use api_client::Client;
use api_types::v1::Item;
use api_types::v1::folders::{FolderQuery, ROOT};
use api_types::v1::shared_items::FOLDER_NAME;
use node_base::NamePolicy;
use node_world::World;

use crate::failure::{Cause, Failure, item_status};
use crate::folder::access::note_lost_access;
use crate::folder::registry::{Record, Registry, first_id, push_latest};
use crate::folder::wipe::Owner;
use crate::host::Host;
use crate::reconcile::pair::FilterChange;
use crate::remote::items;

/// What a local folder is synced with.
pub struct Target {
    /// Empty to keep the recorded ones.
    pub servers: Vec<String>,
    /// Recorded together with `servers`.
    pub has_own_token: bool,
    /// Added to the recorded ones.
    pub owner: Option<Owner>,
    pub share_id: String,
    /// Empty for the share's root. With `file_name`, a file's id.
    pub folder_id: String,
    /// The local name of a single file, unless one is recorded.
    pub file_name: Option<String>,
    /// The user reaches the item without its share.
    pub is_shared: bool,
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

/// Returns the item that a record names, wherever it is now.
pub(super) async fn locate(client: &Client, record: &Record, id: &str) -> Result<Item, Failure> {
    let item = Box::pin(client.item(id)).await;
    if !record.is_shared {
        return Ok(item?);
    }
    if let Some(item) = items::if_readable(item)? {
        return Ok(item);
    }
    // An item that was deleted and made again has another id, and gets another mount name.
    let name = record.place.rsplit('/').next().unwrap_or_default();
    let shared = Box::pin(client.shared_items()).await.unwrap_or_default();
    let namesake = shared.iter().rfind(|it| it.item.name() == name && it.item.id() != id);
    let namesake = namesake.map(|it| format!("{FOLDER_NAME}:/{}", it.mount_name));
    Err(Cause::AccessLost { place: record.place.clone(), namesake }.into())
}

impl Target {
    fn new(share_id: String, place: String, policy: NamePolicy) -> Self {
        Self {
            servers: Vec::new(),
            has_own_token: false,
            owner: None,
            share_id,
            folder_id: String::new(),
            file_name: None,
            is_shared: false,
            place,
            name: None,
            policy,
            filters: FilterChange::default(),
        }
    }

    /// Finds a share, or an item in any share.
    pub async fn fetch(client: &Client, share_id: &str, item_id: &str) -> Result<Self, Failure> {
        if !item_id.is_empty() && item_id != ROOT {
            let item = Box::pin(client.item(item_id)).await?;
            return Box::pin(Self::of_item(client, &item)).await;
        }
        let share = Box::pin(client.share(share_id)).await?;
        let place = format!("{}:/", share.name);
        if share.is_deleted {
            return Err(gone(&place));
        }
        Ok(Self::new(share.id, place, items::name_policy(share.settings.name_policy)))
    }

    async fn of_item(client: &Client, item: &Item) -> Result<Self, Failure> {
        let (id, share_id, path) = (item.id(), items::share_id(item), items::path(item));
        let share = items::if_readable(client.share(share_id).await)?;
        let is_file = matches!(item, Item::File(_));
        let is_shared = is_file || share.is_none() || items::has_hidden_folder(path);
        let shared = if is_shared { client.shared_items().await? } else { Vec::new() };
        let mount_name = shared.iter().find(|it| it.item.id() == id).map(|it| &it.mount_name);
        let place = mount_name
            .map(|name| format!("{FOLDER_NAME}:/{name}"))
            .or_else(|| items::shared_place(&shared, share_id, path))
            .or_else(|| share.as_ref().map(|share| format!("{}:{path}", share.name)))
            .unwrap_or_else(|| format!("{id}:/"));
        let policy = match &share {
            Some(share) if share.is_deleted => return Err(gone(&place)),
            Some(share) => items::name_policy(share.settings.name_policy),
            None => items::shared_name_policy(&shared, share_id),
        };
        let file_name = is_file.then(|| mount_name.map_or(item.name(), String::as_str).to_owned());
        let target = Self::new(share_id.to_owned(), place, policy);
        Ok(Self { folder_id: id.to_owned(), file_name, is_shared, ..target })
    }

    /// Finds what a known folder is synced with. Its status shows if access has ended.
    pub async fn of(host: &Host, client: &Client, record: &Record) -> Result<Self, Failure> {
        let share_id = record.share_id.as_deref().ok_or_else(|| gone(&record.place))?;
        if let Some(id) = &record.folder_id {
            if id.is_empty() {
                return Self::fetch(client, share_id, id).await;
            }
            let item = locate(client, record, id).await;
            let item = item.inspect_err(|failure| note_lost_access(host, record, failure))?;
            return Box::pin(Self::of_item(client, &item)).await;
        }
        let path = format!("/{}", record.place.split_once(":/").unwrap_or_default().1);
        match Box::pin(client.lookup(share_id, &path)).await? {
            Some(item) if record.syncs_with(share_id, item.id()) => {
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
        record.file_name = record.file_name.take().or_else(|| self.file_name.clone());
        record.is_shared |= self.is_shared;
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
