//! Creates folders at a path on the server.

use api_client::{CallError, Client};
use api_types::v1::folders::{CreateFolder, Folder, ROOT};

use super::{Ahead, Place};
use crate::failure::{Exit, Failure};

/// Creates the folder at `place`, which is `name` in `parent`. Returns its id, and the folder if
/// the user may read it.
pub async fn create_folder(
    client: &Client,
    place: &Place,
    parent: &str,
    name: &str,
) -> Result<(String, Option<Folder>), Failure> {
    let (name, share_id) = (name.to_owned(), place.share.id.clone());
    let parent_id = Some(parent.to_owned()).filter(|id| id != ROOT);
    match client.create_folder(&CreateFolder { name, share_id, parent_id, attributes: None }).await
    {
        Ok(folder) => Ok((folder.id.clone(), Some(folder))),
        Err(CallError::Hidden { id }) => Ok((id, None)),
        Err(error) => {
            Err(Failure::from(error).with_subject(&format!("cannot create {}", place.shown())))
        }
    }
}

/// Returns the id of the folder at `place`, creating it and its parents where they are missing.
pub async fn create_folders(client: &Client, place: &Place) -> Result<String, Failure> {
    create_folders_with(client, place, Ahead::default()).await
}

/// Like [`create_folders`], with lookups that were made before.
pub async fn create_folders_with(
    client: &Client,
    place: &Place,
    mut ahead: Ahead,
) -> Result<String, Failure> {
    // Upwards first, because a user may have access to a folder and not to its parents.
    let mut at = place.clone();
    let mut id = loop {
        match ahead.lookup(client, &at).await? {
            Some(found) => break at.folder_id(&found)?,
            None => drop(at.names.pop()),
        }
    };
    for name in &place.names[at.names.len()..] {
        at = at.join(name);
        id = match create_folder(client, &at, &id, name).await {
            Ok((id, _)) => id,
            // Another client may have created it in the meantime.
            Err(failure) if failure.exit == Exit::Conflict => {
                at.folder_id(&at.lookup(client).await?.ok_or(failure)?)?
            }
            Err(failure) => return Err(failure),
        };
    }
    Ok(id)
}
