//! Folders, files, versions, trash.

use std::ops::Range;

use api_types::v1::download::{ACCEPT_COMPRESSION, ZSTD};
use api_types::v1::files::{File, Manifest, PatchFile, VersionQuery};
use api_types::v1::folders::{
    Children, ChildrenQuery, CreateFolder, Folder, FolderQuery, PatchFolder, Target,
};
use api_types::v1::versions::{TrashEntry, TrashList, TrashQuery, Version, VersionList};
use api_types::v1::{DeleteQuery, Item, ItemType, PageQuery};

use crate::Client;
use crate::call::Call;
use crate::download::Download;
use crate::error::CallError;

/// Returns the path segment for items of this kind.
pub(crate) fn collection(kind: ItemType) -> &'static str {
    match kind {
        ItemType::File => "files",
        ItemType::Folder => "folders",
    }
}

impl Client {
    /// # Errors
    /// As [`Client::ask`].
    pub async fn folder(&self, id: &str, query: &FolderQuery) -> Result<Folder, CallError> {
        self.ask(Call::get(&["folders", id]).query(query)).await
    }

    /// Returns one page of a folder's children.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn children(&self, id: &str, query: &ChildrenQuery) -> Result<Children, CallError> {
        self.ask(Call::get(&["folders", id, "children"]).query(query)).await
    }

    /// # Errors
    /// As [`Client::ask`].
    pub async fn create_folder(&self, folder: &CreateFolder) -> Result<Folder, CallError> {
        self.ask(Call::post(&["folders"]).json(folder)?).await
    }

    /// # Errors
    /// As [`Client::ask`].
    pub async fn patch_folder(&self, id: &str, patch: &PatchFolder) -> Result<Folder, CallError> {
        self.ask(Call::patch(&["folders", id]).json(patch)?).await
    }

    /// # Errors
    /// As [`Client::ask`].
    pub async fn file(&self, id: &str) -> Result<File, CallError> {
        self.ask(Call::get(&["files", id])).await
    }

    /// # Errors
    /// As [`Client::ask`].
    pub async fn patch_file(&self, id: &str, patch: &PatchFile) -> Result<File, CallError> {
        self.ask(Call::patch(&["files", id]).json(patch)?).await
    }

    /// # Errors
    /// As [`Client::ask`].
    pub async fn move_item(
        &self,
        kind: ItemType,
        id: &str,
        target: &Target,
    ) -> Result<Item, CallError> {
        self.to_target(kind, id, "move", target).await
    }

    /// # Errors
    /// As [`Client::ask`].
    pub async fn copy_item(
        &self,
        kind: ItemType,
        id: &str,
        target: &Target,
    ) -> Result<Item, CallError> {
        self.to_target(kind, id, "copy", target).await
    }

    async fn to_target(
        &self,
        kind: ItemType,
        id: &str,
        verb: &str,
        target: &Target,
    ) -> Result<Item, CallError> {
        let call = Call::post(&[collection(kind), id, verb]).json(target)?;
        match kind {
            ItemType::File => self.ask(call).await.map(Item::File),
            ItemType::Folder => self.ask(call).await.map(Item::Folder),
        }
    }

    /// Moves an item to the trash, or deletes it permanently.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn delete_item(
        &self,
        kind: ItemType,
        id: &str,
        permanent: bool,
    ) -> Result<(), CallError> {
        let query = DeleteQuery { permanent };
        self.remove(Call::delete(&[collection(kind), id]).query(&query)).await
    }

    /// Streams a file's content.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn content(&self, id: &str, version: Option<u32>) -> Result<Download, CallError> {
        let call = Call::get(&["files", id, "content"]).query(&VersionQuery { version }).briefly();
        let call = call.header(ACCEPT_COMPRESSION, ZSTD.to_owned());
        let answer = self.request_content(call, false).await?;
        Ok(Download::new(self, answer))
    }

    /// Streams a byte range of a file. If `version_id` is outdated, the response is the entire
    /// content: see [`Download::is_partial`].
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn content_part(
        &self,
        id: &str,
        version: Option<u32>,
        version_id: Option<&str>,
        range: Range<u64>,
    ) -> Result<Download, CallError> {
        let last = range.end.saturating_sub(1);
        let mut call = Call::get(&["files", id, "content"])
            .query(&VersionQuery { version })
            .briefly()
            .header(ACCEPT_COMPRESSION, ZSTD.to_owned())
            .header("range", format!("bytes={}-{last}", range.start));
        if let Some(version_id) = version_id {
            call = call.header("if-range", format!("\"{version_id}\""));
        }
        let answer = self.request_content(call, true).await?;
        Ok(Download::new(self, answer))
    }

    /// Returns the list of a file's chunks.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn manifest(&self, id: &str, version: Option<u32>) -> Result<Manifest, CallError> {
        self.ask(Call::get(&["files", id, "manifest"]).query(&VersionQuery { version })).await
    }

    /// Lists all versions of a file.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn versions(&self, id: &str) -> Result<Vec<Version>, CallError> {
        let call = |page| Call::get(&["files", id, "versions"]).query(&page);
        self.all_pages(call, |page: VersionList| (page.versions, page.total)).await
    }

    /// # Errors
    /// As [`Client::ask`].
    pub async fn restore_version(&self, id: &str, version: u32) -> Result<File, CallError> {
        let version = version.to_string();
        self.ask(Call::post(&["files", id, "versions", &version, "restore"])).await
    }

    /// Lists all items in a share's trash.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn trash_entries(&self, share: &str) -> Result<Vec<TrashEntry>, CallError> {
        let mut query = api_types::v1::trash::TrashItemsQuery::default();
        query.share_id = Some(share.to_owned());
        match self.trash_items(&query).await {
            // Servers of 1.0.0 lack this route.
            Err(error) if error.is_unknown_route() => {}
            found => return found,
        }
        let call = |PageQuery { limit, offset }| {
            Call::get(&["trash"]).query(&TrashQuery { share_id: share.to_owned(), limit, offset })
        };
        self.all_pages(call, |page: TrashList| (page.items, page.total)).await
    }

    /// # Errors
    /// As [`Client::ask`].
    pub async fn restore_item(&self, kind: ItemType, id: &str) -> Result<Item, CallError> {
        self.restore_item_once(kind, id, &format!("{:032x}", self.0.machine.random())).await
    }

    /// Restores an item under the caller's idempotency key, so that a later process can repeat
    /// the request and receive the first response.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn restore_item_once(
        &self,
        kind: ItemType,
        id: &str,
        idempotency_key: &str,
    ) -> Result<Item, CallError> {
        let call = Call::post(&["trash", singular(kind), id, "restore"]);
        self.send_restore(kind, call, idempotency_key).await
    }

    /// Restores an item, unless it stayed behind in the trash when its folder moved. For the key,
    /// see [`Client::restore_item_once`].
    ///
    /// # Errors
    /// As [`Client::ask`]. The status for such an item is 412.
    pub async fn restore_unless_left_behind(
        &self,
        kind: ItemType,
        id: &str,
        idempotency_key: Option<&str>,
    ) -> Result<Item, CallError> {
        let call = Call::post(&["trash", singular(kind), id, "restore"]);
        let call = call.query(&[("unless_left_behind", "true")]);
        let random = || format!("{:032x}", self.0.machine.random());
        let key = idempotency_key.map_or_else(random, str::to_owned);
        self.send_restore(kind, call, &key).await
    }

    /// Like [`Client::restore_unless_left_behind`], for a file that the caller has edited. If
    /// another user deleted it, its links are disabled.
    ///
    /// # Errors
    /// As that method.
    pub async fn restore_for_edit(&self, id: &str) -> Result<Item, CallError> {
        let call = Call::post(&["trash", singular(ItemType::File), id, "restore"]);
        let call = call.query(&[("unless_left_behind", "true"), ("for_edit", "true")]);
        self.send_restore(ItemType::File, call, &format!("{:032x}", self.0.machine.random())).await
    }

    async fn send_restore(&self, kind: ItemType, call: Call, key: &str) -> Result<Item, CallError> {
        let call = call.unkeyed().header("idempotency-key", key.to_owned());
        match kind {
            ItemType::File => self.ask(call).await.map(Item::File),
            ItemType::Folder => self.ask(call).await.map(Item::Folder),
        }
    }

    /// Permanently deletes an item from the trash.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn purge_item(&self, kind: ItemType, id: &str) -> Result<(), CallError> {
        self.remove(Call::delete(&["trash", singular(kind), id])).await
    }
}

fn singular(kind: ItemType) -> &'static str {
    match kind {
        ItemType::File => "file",
        ItemType::Folder => "folder",
    }
}
