//! Keeps a client that removes a shared item from its own tree from deleting it for everyone.

use api_ops::OpError;
use api_ops::meta::Refusal;
use api_ops::meta::query::dav::{Entry, EntryKind};
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::item::ItemId;

use super::error::DavError;
use super::request::{DavRequest, Resource};

/// The error for creating something directly in the folder of shared items.
pub(super) fn read_only() -> DavError {
    DavError::forbidden(
        "Nothing can be added to \"Shared with me\", not even a temporary file. Save a shared file \
         in place, or work inside a shared folder. An item that is gone from here is no longer \
         shared with you, or is now inside another shared folder.",
    )
}

/// Refuses to rename, move or replace the folder of shared items, or an item directly in it.
pub(super) fn require_movable(entry: &Entry) -> Result<(), DavError> {
    match entry.kind {
        EntryKind::Ordinary => Ok(()),
        EntryKind::SharedFolder | EntryKind::SharedItem => Err(not_removable("")),
    }
}

fn not_removable(remark: &str) -> DavError {
    DavError::forbidden(format!(
        "\"Shared with me\" and the items directly in it cannot be deleted, renamed or moved here, \
         because that would affect everyone who uses them.{remark} To stop syncing one, deselect \
         it in your client. To give it another name, use the web app."
    ))
}

/// Refuses a DELETE of the same, and restores what the client has deleted on its way to it.
pub(super) async fn require_deletable(request: &DavRequest, entry: &Entry) -> Result<(), DavError> {
    let only = match (entry.kind, entry.target) {
        (EntryKind::Ordinary, _) => return Ok(()),
        (EntryKind::SharedFolder, _) => None,
        (EntryKind::SharedItem, Some(Target::Item(ItemId::Folder(folder)))) => Some(folder),
        (EntryKind::SharedItem, _) => {
            if request.is_from_rclone() {
                request.files().note_refused_deletion().await?;
            }
            return Err(not_removable(""));
        }
    };
    Err(match request.files().undo_emptying(only).await? {
        true => not_removable(" The contents that you have just deleted were restored."),
        false => not_removable(""),
    })
}

/// Follows up on a deletion below a shared folder.
///
/// Once a deletion has failed, `rclone sync` empties the remaining folders but does not try to
/// remove them. The failure is then the only sign that it is removing shared items.
pub(super) async fn after_deletion(
    request: &DavRequest,
    resource: &Resource,
    result: &Result<(), OpError>,
) -> Result<(), OpError> {
    let mount = resource.found.location.shared_mount.as_ref().filter(|_| request.is_from_rclone());
    match (mount.map(|mount| mount.item), result) {
        (Some(ItemId::Folder(folder)), Ok(())) => {
            request.files().undo_emptying_after_refusal(folder).await
        }
        (Some(_), Err(OpError::Refused(Refusal::PermissionDenied | Refusal::DeletionMirrored))) => {
            request.files().note_refused_deletion().await
        }
        _ => Ok(()),
    }
}
