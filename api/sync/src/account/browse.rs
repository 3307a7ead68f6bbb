//! Lists shares, shared items and remote folders, and counts their sizes.
//!
//! A path starts at a root and has forward slashes; the root itself is the empty string. A root is
//! a share, a folder or a file, given by its id.

use std::collections::BTreeMap;

use api_client::Call;
use api_language::message;
use api_types::v1::Item;
use api_types::v1::folders::{ChildrenQuery, ROOT};
use api_types::v1::shares::ShareType;
use api_types::v1::sharing::{SharingMarks, SharingMarksRequest};
use api_types::v1::sync::{SnapshotLine, SnapshotQuery};
use node_base::limits::CHILDREN_PAGE_MAX;
use serde::Serialize;

use crate::account::session::Session;
use crate::failure::Failure;
use crate::remote::items;

/// The most children that are listed or have their sizes counted.
const ENTRIES_MAX: usize = 5_000;

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct RemoteShare {
    pub id: String,
    pub name: String,
    /// It is this user's personal share.
    pub personal: bool,
}

/// A folder or file that is shared with the user by itself.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct SharedRoot {
    pub id: String,
    /// It stays the same when the owner renames the item.
    pub name: String,
    pub is_file: bool,
    /// The name of the user who shared it.
    pub shared_by: Option<String>,
}

/// The children of a folder, folders first.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Listing {
    pub entries: Vec<Entry>,
    pub truncated: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Entry {
    pub name: String,
    pub is_folder: bool,
    /// Only of a file; see [`Session::sizes`].
    pub bytes: Option<u64>,
}

/// What syncing a folder would download: the current versions of the files that the user can read.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Sizes {
    pub bytes: u64,
    pub files: u64,
    /// The bytes in each direct subfolder, by name.
    pub folders: BTreeMap<String, u64>,
}

fn names(path: &str) -> impl Iterator<Item = &str> {
    path.split('/').filter(|name| !name.is_empty())
}

impl Sizes {
    /// Counts an item below a folder whose path has `depth` names. A folder has no `size`.
    pub(super) fn add(&mut self, depth: usize, path: &str, size: Option<u64>) {
        let mut below = names(path).skip(depth);
        let (Some(child), bytes) = (below.next(), size.unwrap_or(0)) else { return };
        self.bytes = self.bytes.saturating_add(bytes);
        self.files += u64::from(size.is_some());
        if size.is_some() && below.next().is_none() {
            return;
        }
        if let Some(total) = self.folders.get_mut(child) {
            *total = total.saturating_add(bytes);
        } else if self.folders.len() < ENTRIES_MAX {
            self.folders.insert(child.to_owned(), bytes);
        }
    }
}

impl Session {
    /// Lists the shares that the user is a member of and can open, the personal one first.
    ///
    /// # Errors
    /// If the request fails.
    pub async fn shares(&self) -> Result<Vec<RemoteShare>, Failure> {
        let mut shares = Vec::new();
        for share in self.client.my_shares().await?.shares.into_iter().filter(|it| !it.no_access) {
            let personal =
                share.share_type == ShareType::Personal && share.owner_id == self.identity.user_id;
            shares.push(RemoteShare { id: share.id, name: share.name, personal });
        }
        shares.sort_by_cached_key(|share| (!share.personal, share.name.to_lowercase()));
        Ok(shares)
    }

    /// Lists the items that are shared with the user, by name.
    ///
    /// # Errors
    /// If the request fails.
    pub async fn shared_roots(&self) -> Result<Vec<SharedRoot>, Failure> {
        let all = self.client.shared_items().await?.into_iter().map(|shared| SharedRoot {
            id: shared.item.id().to_owned(),
            name: shared.mount_name,
            is_file: matches!(shared.item, Item::File(_)),
            shared_by: shared.shared_by_name,
        });
        let mut all: Vec<SharedRoot> = all.collect();
        all.sort_by_cached_key(|root| root.name.to_lowercase());
        Ok(all)
    }

    /// Returns the item at a path, or `None` for a share's root. A file is at every path below it,
    /// because its local name may differ from the server's.
    pub(super) async fn find(&self, root_id: &str, path: &str) -> Result<Option<Item>, Failure> {
        let is_share = root_id.starts_with("shr_");
        let root = if is_share { None } else { Some(self.client.item(root_id).await?) };
        if names(path).next().is_none() || matches!(root, Some(Item::File(_))) {
            return Ok(root);
        }
        let missing = || {
            Failure::not_found(message!("{path} is not on the server", path))
                .hint("if it is new, wait until it has been uploaded")
        };
        if let Some(root) = root.as_ref().filter(|it| items::has_hidden_folder(items::path(it))) {
            let mut at = root.clone();
            for name in names(path) {
                let Item::Folder(folder) = &at else { return Err(missing()) };
                let children = self.client.all_children(&folder.share_id, &folder.id).await?;
                at = children.into_iter().find(|it| it.name() == name).ok_or_else(missing)?;
            }
            return Ok(Some(at));
        }
        let (share_id, start) =
            root.as_ref().map_or((root_id, ""), |it| (items::share_id(it), items::path(it)));
        let below: String = names(path).flat_map(|name| ["/", name]).collect();
        let found = self.client.lookup(share_id, &format!("{start}{below}")).await?;
        Ok(Some(found.ok_or_else(missing)?))
    }

    /// Returns the id of what can be synced at a path: a folder, or a root that is a file. `None`
    /// stands for a share's root.
    ///
    /// # Errors
    /// If no such item is there, or a request fails.
    pub async fn item_id(&self, root_id: &str, path: &str) -> Result<Option<String>, Failure> {
        Ok(self.find_container(root_id, path).await?.map(|item| item.id().to_owned()))
    }

    /// Returns whether any of these items has a link, or is shared with someone.
    ///
    /// # Errors
    /// The server cannot be asked.
    pub async fn is_any_shared(&self, ids: &[String]) -> Result<bool, Failure> {
        const IDS_MAX: usize = 200;
        for ids in ids.chunks(IDS_MAX) {
            let call = Call::post(&["sharing-marks"]).unkeyed();
            let call = call.json(&SharingMarksRequest { ids: ids.to_vec() })?;
            if !self.client.ask::<SharingMarks>(call).await?.marks.is_empty() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    async fn find_container(&self, root_id: &str, path: &str) -> Result<Option<Item>, Failure> {
        match Box::pin(self.find(root_id, path)).await? {
            Some(Item::File(file)) if file.id != root_id => {
                Err(Failure::usage(message!("{path} is not a folder", path)))
            }
            found => Ok(found),
        }
    }

    /// Lists a folder. A root that is a file lists itself.
    ///
    /// # Errors
    /// As [`Session::item_id`].
    pub async fn list(&self, root_id: &str, path: &str) -> Result<Listing, Failure> {
        let (share_id, folder) = match self.find_container(root_id, path).await? {
            None => (root_id.to_owned(), None),
            Some(Item::Folder(folder)) => (folder.share_id, Some(folder.id)),
            Some(Item::File(file)) => {
                let entry = Entry { name: file.name, is_folder: false, bytes: Some(file.size) };
                return Ok(Listing { entries: vec![entry], truncated: false });
            }
        };
        let mut query = ChildrenQuery {
            share_id: Some(share_id),
            limit: Some(CHILDREN_PAGE_MAX),
            ..ChildrenQuery::default()
        };
        let mut entries = Vec::new();
        let truncated = loop {
            query.offset = Some(entries.len() as u32);
            let page = self.client.children(folder.as_deref().unwrap_or(ROOT), &query).await?;
            let has_more =
                !page.items.is_empty() && ((entries.len() + page.items.len()) as u64) < page.total;
            entries.extend(page.items.into_iter().map(|item| match item {
                Item::Folder(it) => Entry { name: it.name, is_folder: true, bytes: None },
                Item::File(it) => Entry { name: it.name, is_folder: false, bytes: Some(it.size) },
            }));
            if !has_more || entries.len() >= ENTRIES_MAX {
                break has_more;
            }
        };
        entries.sort_by_key(|entry| !entry.is_folder);
        Ok(Listing { entries, truncated })
    }

    /// Counts a folder by streaming the metadata of everything in it. A share's `used_bytes` would
    /// include old versions, the trash and unreadable files.
    ///
    /// # Errors
    /// As [`Session::item_id`].
    pub async fn sizes(&self, root_id: &str, path: &str) -> Result<Sizes, Failure> {
        let _permit = self.size_counts.acquire().await;
        let (share_id, folder_id, depth) = match self.find_container(root_id, path).await? {
            None => (root_id.to_owned(), None, 0),
            Some(Item::Folder(it)) => (it.share_id, Some(it.id), names(&it.path).count()),
            Some(Item::File(file)) => {
                return Ok(Sizes { bytes: file.size, files: 1, ..Sizes::default() });
            }
        };
        let mut lines = self.client.snapshot(&SnapshotQuery { share_id, folder_id }).await?;
        let mut sizes = Sizes::default();
        while let Some(line) = lines.next().await? {
            match line {
                SnapshotLine::Item(Item::File(file)) => {
                    sizes.add(depth, &file.path, Some(file.size))
                }
                SnapshotLine::Item(Item::Folder(folder)) => sizes.add(depth, &folder.path, None),
                SnapshotLine::End(_) => {}
            }
        }
        Ok(sizes)
    }
}
