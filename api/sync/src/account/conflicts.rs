//! The facts by which a user chooses between the two sides of a conflict.

use std::collections::{BTreeMap, BTreeSet};

use api_client::Client;
use api_sync_core::{join, split};
use api_types::Time;
use api_types::v1::Item;
use api_types::v1::files::File;
use api_types::v1::folders::ROOT;
use serde::Serialize;

use crate::account::session::Session;
use crate::failure::{Exit, Failure};
use crate::folder::actions::parse_copy;
use crate::remote::items;

/// Who saved one side, when, and how large it is.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ConflictSide {
    pub author_id: String,
    /// The user's name, if the server gives it.
    pub author: Option<String>,
    pub modified_at: Time,
    pub size: Option<u64>,
}

impl ConflictSide {
    /// The time is that of the edit, which can be long before its upload.
    pub(crate) fn of(file: &File) -> Self {
        Self {
            author_id: items::content_author(file).to_owned(),
            author: None,
            modified_at: file.client_modified_at.unwrap_or(file.modified_at),
            size: Some(file.size),
        }
    }

    /// Adds the authors' names. They are a convenience, so an error leaves them out.
    pub(crate) async fn add_names(client: &Client, sides: Vec<&mut Self>) {
        let ids: BTreeSet<String> = sides.iter().map(|side| side.author_id.clone()).collect();
        let names = Box::pin(client.names(&Vec::from_iter(ids))).await.unwrap_or_default();
        for side in sides {
            side.author = names.get(&side.author_id).cloned();
        }
    }
}

impl Session {
    /// Describes the files at `paths`, which start at `root_path` below a root. Each folder is
    /// listed once, and files that the server does not have are left out.
    ///
    /// # Errors
    /// If a request fails.
    pub async fn conflict_sides(
        &self,
        (root_id, root_path): (&str, &str),
        paths: &BTreeSet<String>,
    ) -> Result<BTreeMap<String, ConflictSide>, Failure> {
        let folders: BTreeSet<&str> = paths.iter().map(|path| split(path).0).collect();
        let mut sides = BTreeMap::new();
        for folder in folders {
            let children =
                match Box::pin(self.find(root_id, &format!("{root_path}/{folder}"))).await {
                    Ok(None) => Box::pin(self.client.all_children(root_id, ROOT)).await?,
                    Ok(Some(Item::Folder(it))) => {
                        Box::pin(self.client.all_children(&it.share_id, &it.id)).await?
                    }
                    // A single file keeps its local name when its owner renames it.
                    Ok(Some(Item::File(file))) if file.id == root_id => {
                        let originals = paths.iter().filter(|path| parse_copy(path).is_none());
                        sides.extend(originals.map(|it| (it.clone(), ConflictSide::of(&file))));
                        continue;
                    }
                    Ok(Some(Item::File(_))) => continue,
                    Err(failure) if failure.exit == Exit::NotFound => continue,
                    Err(failure) => return Err(failure),
                };
            for child in children {
                let path = join(folder, child.name());
                if let (Item::File(file), true) = (&child, paths.contains(&path)) {
                    sides.insert(path, ConflictSide::of(file));
                }
            }
        }
        ConflictSide::add_names(&self.client, sides.values_mut().collect()).await;
        Ok(sides)
    }
}
