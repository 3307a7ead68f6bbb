//! Where the server's items are, as far as the user can see.

use api_client::{CallError, Client};
use api_types::v1::files::File;
use api_types::v1::folders::{Folder, FolderQuery};
use api_types::v1::permissions::{EffectiveQuery, PermissionName};
use api_types::v1::shared_items::{FOLDER_NAME, SharedItem};
use api_types::v1::shares::NamePolicyName;
use api_types::v1::{Item, ResourceType};
use node_base::NamePolicy;
use node_base::limits::DEPTH_MAX;

use crate::failure::item_status;

/// Returns whether the user has the role "upload only" on a folder, or else on the share. That
/// role is a pair of entries for one principal: one to create items, and one to open the folder.
pub(crate) async fn is_upload_only(
    client: &Client,
    share_id: &str,
    folder_id: Option<&str>,
) -> Result<bool, CallError> {
    let query = EffectiveQuery {
        resource_type: folder_id.map_or(ResourceType::Share, |_| ResourceType::Folder),
        resource_id: folder_id.unwrap_or(share_id).to_owned(),
        principal_id: None,
    };
    let own = match client.effective_permissions(&query).await {
        Err(error) if matches!(item_status(&error), Some(400 | 403..=422)) => return Ok(false),
        other => other?,
    };
    let [read, create] = [PermissionName::Read, PermissionName::Create].map(|permission| {
        own.explain.iter().find(|it| {
            it.permission == permission
                && it.allowed
                && it.ace_id.is_some()
                && it.resource_id.as_ref() == Some(&query.resource_id)
        })
    });
    let is_pair = read.zip(create).is_some_and(|(read, create)| {
        read.ace_id != create.ace_id && read.principal_id == create.principal_id
    });
    if !is_pair || own.can_write || own.can_delete {
        return Ok(false);
    }
    // The second entry may also cover the contents. The server tells that only for a share.
    if folder_id.is_some() {
        return Ok(true);
    }
    let shares = client.my_shares().await?.shares;
    Ok(shares.iter().any(|it| it.id == share_id && it.limited_role.is_some()))
}

pub fn share_id(item: &Item) -> &str {
    match item {
        Item::File(file) => &file.share_id,
        Item::Folder(folder) => &folder.share_id,
    }
}

pub fn path(item: &Item) -> &str {
    match item {
        Item::File(file) => &file.path,
        Item::Folder(folder) => &folder.path,
    }
}

pub fn parent_id(item: &Item) -> Option<&str> {
    match item {
        Item::File(file) => file.folder_id.as_deref(),
        Item::Folder(folder) => folder.parent_id.as_deref(),
    }
}

/// Returns the id of the user who saved a file's content. After its first version, that may also
/// be the user who last renamed it.
pub fn content_author(file: &File) -> &str {
    author(file.version, &file.created_by, &file.modified_by)
}

pub(super) fn author<'a>(version: u32, created_by: &'a str, modified_by: &'a str) -> &'a str {
    if version == 1 { created_by } else { modified_by }
}

/// Returns whether a path leads through a folder that the user cannot read.
pub fn has_hidden_folder(path: &str) -> bool {
    path.split('/').any(|name| name == "…")
}

pub fn name_policy(name: NamePolicyName) -> NamePolicy {
    match name {
        NamePolicyName::Any => NamePolicy::Any,
        NamePolicyName::Portable => NamePolicy::Portable,
    }
}

/// Returns the name policy of a share whose record the user cannot read. If the server does not
/// say, the stricter policy applies.
pub fn shared_name_policy(shared: &[SharedItem], share: &str) -> NamePolicy {
    let mut in_share = shared.iter().filter(|it| share_id(&it.item) == share);
    in_share.find_map(|it| it.name_policy).map_or(NamePolicy::Portable, name_policy)
}

/// Returns `Shared with me:/NAME/…` for a path in a share, if exactly one shared item contains it.
pub fn shared_place(shared: &[SharedItem], share: &str, item_path: &str) -> Option<String> {
    let mut places = shared.iter().filter(|it| share_id(&it.item) == share).filter_map(|it| {
        let rest = item_path.strip_prefix(path(&it.item))?;
        let is_within = rest.is_empty() || rest.starts_with('/');
        is_within.then(|| format!("{FOLDER_NAME}:/{}{rest}", it.mount_name))
    });
    places.next().filter(|_| places.next().is_none())
}

/// Returns `None` if the server says that the user has nothing to read there.
pub fn if_readable<T>(response: Result<T, CallError>) -> Result<Option<T>, CallError> {
    match response {
        // Without a code, it is a proxy's response.
        Err(error)
            if error.code().is_some() && matches!(item_status(&error), Some(403 | 404 | 410)) =>
        {
            Ok(None)
        }
        other => other.map(Some),
    }
}

/// Returns the folders above an item, nearest first, up to one that the user cannot read.
pub async fn readable_ancestors(client: &Client, item: &Item) -> Result<Vec<Folder>, CallError> {
    let (mut found, mut next) = (Vec::new(), parent_id(item).map(str::to_owned));
    while let Some(id) = next.filter(|_| found.len() <= DEPTH_MAX) {
        let folder = if_readable(client.folder(&id, &FolderQuery::default()).await)?;
        let Some(folder) = folder else { break };
        next = folder.parent_id.clone();
        found.push(folder);
    }
    Ok(found)
}
