//! Reverses a synced change on the server. Sync then brings the result to every device.

use api_client::{Call, CallError, TaggedItem};
use api_language::message;
use api_sync_core::split;
use api_types::v1::error::ErrorCode;
use api_types::v1::folders::{ROOT, Target};
use api_types::v1::versions::{TrashList, TrashQuery};
use api_types::v1::{Item, ItemType};
use node_base::limits::PAGE_MAX;

use crate::account::session::Session;
use crate::failure::{Exit, Failure};
use crate::folder::Undo;
use crate::remote::items;

/// An item that is further down in the trash is restored without comparing its version.
const TRASH_PAGES_MAX: u32 = 20;

/// A change to reverse. Paths start at the synced folder.
pub struct UndoRequest<'a> {
    /// The id of a share, folder or file, and the synced folder's path below it.
    pub root: (&'a str, &'a str),
    pub share_id: &'a str,
    pub item_id: &'a str,
    /// Where the change left the item.
    pub path: &'a str,
    pub undo: &'a Undo,
}

impl UndoRequest<'_> {
    fn name(&self) -> &str {
        split(self.path).1
    }

    fn changed(&self) -> Failure {
        let name = self.name();
        Failure::new(
            Exit::Conflict,
            message!("Nothing was undone, because {name} has changed since", name),
        )
        .hint("see its versions and activity in the web app")
    }

    fn gone(&self) -> Failure {
        let name = self.name();
        Failure::not_found(message!(
            "Nothing was undone, because {name} is no longer on the server or you have lost \
             access",
            name
        ))
    }

    fn in_deleted_folder(&self) -> Failure {
        let (folder, name) = split(self.path);
        if folder.is_empty() {
            return self.gone();
        }
        let message =
            message!("The folder {folder}, which held {name}, is in the trash too", folder, name);
        Failure::new(Exit::Conflict, message).hint("restore that folder first")
    }

    fn failure(&self, error: CallError) -> Failure {
        match error.code() {
            Some(ErrorCode::PreconditionFailed | ErrorCode::Trashed) => self.changed(),
            Some(ErrorCode::NotFound) => self.gone(),
            _ => error.into(),
        }
    }
}

fn version_id(item: &Item) -> Option<&String> {
    match item {
        Item::File(file) => Some(&file.version_id),
        Item::Folder(_) => None,
    }
}

impl Session {
    /// # Errors
    /// The item has changed since, the user may not change it, or a request fails.
    pub async fn undo(&self, request: &UndoRequest<'_>) -> Result<(), Failure> {
        // An item in the trash cannot be read.
        let read = Box::pin(self.client.tagged_item(request.item_id)).await;
        let is_trashed = read.as_ref().is_err_and(|error| error.code() == Some(ErrorCode::Trashed));
        let read = items::if_readable(read)?;
        match (request.undo, read) {
            (Undo::RestoreFromTrash { version_id }, None) => {
                Box::pin(self.restore_item(request, version_id.as_ref())).await
            }
            (_, None) if !is_trashed => Err(request.gone()),
            (Undo::RestoreVersion { current, previous }, Some(read))
                if version_id(&read.item) == Some(current) =>
            {
                Box::pin(self.restore_version(request, &read, previous)).await
            }
            (Undo::MoveBack { from }, Some(read)) => {
                Box::pin(self.move_back(request, &read, from)).await
            }
            (_, _) => Err(request.changed()),
        }
    }

    async fn restore_version(
        &self,
        request: &UndoRequest<'_>,
        read: &TaggedItem,
        previous: &str,
    ) -> Result<(), Failure> {
        let (versions, name) = (self.client.versions(request.item_id).await?, request.name());
        let version = versions.iter().find(|version| version.id == previous).ok_or_else(|| {
            Failure::not_found(message!("The earlier version of {name} is no longer kept", name))
        })?;
        let restored = self.client.restore_version_if_unchanged(read, version.version_number);
        restored.await.map_err(|error| request.failure(error))
    }

    async fn restore_item(
        &self,
        request: &UndoRequest<'_>,
        version: Option<&String>,
    ) -> Result<(), Failure> {
        if let Some(item) = Box::pin(self.find_in_trash(request)).await? {
            if version.is_some() && version != version_id(&item) {
                return Err(request.changed());
            }
            // The server would restore it to another place.
            if let Some(parent) = items::parent_id(&item)
                && items::if_readable(self.client.item(parent).await)?.is_none()
            {
                return Err(request.in_deleted_folder());
            }
        }
        let is_file = request.item_id.starts_with("fil_");
        let kind = if is_file { ItemType::File } else { ItemType::Folder };
        match Box::pin(self.client.restore_item(kind, request.item_id)).await {
            Ok(_) => Ok(()),
            Err(error) if error.code() == Some(ErrorCode::Trashed) => {
                Err(request.in_deleted_folder())
            }
            Err(error) => Err(request.failure(error)),
        }
    }

    /// The trash lists the latest deletions first, and not the contents of deleted folders.
    async fn find_in_trash(&self, request: &UndoRequest<'_>) -> Result<Option<Item>, Failure> {
        for page in 0..TRASH_PAGES_MAX {
            let share_id = request.share_id.to_owned();
            let query =
                TrashQuery { share_id, limit: Some(PAGE_MAX), offset: Some(page * PAGE_MAX) };
            let listed = self.client.ask::<TrashList>(Call::get(&["trash"]).query(&query)).await;
            let entries = items::if_readable(listed)?.map(|list| list.items).unwrap_or_default();
            let is_last = entries.len() < PAGE_MAX as usize;
            let found = entries.into_iter().find(|entry| entry.item.id() == request.item_id);
            if found.is_some() || is_last {
                return Ok(found.map(|entry| entry.item));
            }
        }
        Ok(None)
    }

    async fn move_back(
        &self,
        request: &UndoRequest<'_>,
        read: &TaggedItem,
        from: &str,
    ) -> Result<(), Failure> {
        let (root_id, root_path) = request.root;
        let (folder, name) = split(from);
        match Box::pin(self.find(root_id, &format!("{root_path}/{}", request.path))).await {
            Ok(Some(item)) if item.id() == request.item_id => {}
            Err(failure) if failure.exit != Exit::NotFound => return Err(failure),
            _ => return Err(request.changed()),
        }
        let folder_id = match Box::pin(self.find(root_id, &format!("{root_path}/{folder}"))).await {
            Ok(None) => ROOT.to_owned(),
            Ok(Some(Item::Folder(folder))) => folder.id,
            Err(failure) if failure.exit != Exit::NotFound => return Err(failure),
            _ => {
                let message =
                    message!("Nothing was undone, because the folder {folder} is gone", folder);
                return Err(Failure::new(Exit::Conflict, message));
            }
        };
        let target = Target {
            target_folder_id: Some(folder_id),
            target_share_id: Some(items::share_id(&read.item).to_owned()),
            name: Some(name.to_owned()),
        };
        self.client.move_if_unchanged(read, &target).await.map_err(|error| match error.code() {
            Some(ErrorCode::NameConflict) => {
                let message =
                    message!("Nothing was undone, because another item is now at {from}", from);
                Failure::new(Exit::Conflict, message)
            }
            _ => request.failure(error),
        })
    }
}
