//! Ends the connection, and moves the files to where they stay. Each step can be repeated.

use api_client::Call;
use api_sync_engine::Failure;
use api_types::Patch;
use api_types::v1::folders::{FolderQuery, PatchFolder, Target};
use api_types::v1::{Item, ItemType};
use futures_util::future::join_all;

use super::Move;
use super::connection::Connection;
use crate::findings::FindingKind::{Failed, Note, Renamed};
use crate::people::CONCURRENCY;
use crate::tree::names;
use crate::{Pass, tree};

/// The numbers that are tried for a name that is taken.
const NUMBER_MAX: u64 = 100;

/// Does nothing unless the last pass has decided to end the connection.
pub(super) async fn finish(pass: &Pass, share: &str, state: &mut Move) -> Result<(), Failure> {
    let (Some(ending), client) = (&state.ending, &pass.engine.client) else { return Ok(()) };
    let (folder, is_raised) = (ending.folder_id.clone(), ending.is_raised);
    Connection { pass, id: state.connector_id.clone().unwrap_or_default() }.delete().await?;
    client.set_import_mode(true);
    let (all, mut is_done) = (client.shares().await?, true);
    for home in &ending.homes {
        is_done &= home.hand_over(pass, share, &all).await?;
    }
    if !is_raised {
        client.tell(Call::post(&["admin", "import", "folders", &folder, "raise-acl"])).await?;
        // An item in it may have its name.
        let name = Patch::Set(format!("Incoming {folder}"));
        client.patch_folder(&folder, &PatchFolder { name, ..PatchFolder::default() }).await?;
        state.ending.iter_mut().for_each(|ending| ending.is_raised = true);
        state.save(pass).await?;
    }
    if exists(pass, &folder).await? {
        is_done &= empty_into(pass, (share, &folder, ""), share).await?;
    }
    let (kind, detail) = match is_done {
        true => (Note, "The connection has ended. Permissions are now managed in ScaiDrive."),
        false => {
            (Failed, "The connection has ended, but not all is in its place. Repeat this pass.")
        }
    };
    pass.report(kind, &pass.header.name, detail);
    state.is_done = is_done;
    state.save(pass).await
}

pub(super) async fn exists(pass: &Pass, folder: &str) -> Result<bool, Failure> {
    match pass.engine.client.folder(folder, &FolderQuery::default()).await {
        Err(error) if tree::is_absent(&error) => Ok(false),
        other => Ok(!other?.is_deleted),
    }
}

/// Moves a folder's contents to the top of the share `to`, and deletes the empty folder. Returns
/// whether it is gone. `path` is the folder's at the source.
pub(super) async fn empty_into(
    pass: &Pass,
    (share, folder, path): (&str, &str, &str),
    to: &str,
) -> Result<bool, Failure> {
    let client = &pass.engine.client;
    let shown = |item: &Item| format!("{path}/{}", item.name()).trim_start_matches('/').to_owned();
    for batch in client.all_children(share, folder).await?.chunks(CONCURRENCY) {
        let moves = join_all(batch.iter().map(|item| move_to_top(pass, item, to))).await;
        for (item, moved) in batch.iter().zip(moves) {
            match moved {
                Ok(None) => {}
                Ok(Some(name)) => {
                    pass.report(Renamed, shown(item), format!("Its name was taken. It is {name}."));
                }
                Err(failure) => pass.fail(shown(item), failure)?,
            }
        }
    }
    if !client.all_children(share, folder).await?.is_empty() {
        return Ok(false);
    }
    tree::wait_for(pass, client.start_delete(ItemType::Folder, folder, false).await?).await?;
    Ok(true)
}

/// Returns the item's new name, if its own is taken there.
async fn move_to_top(pass: &Pass, item: &Item, share: &str) -> Result<Option<String>, Failure> {
    let kind = if matches!(item, Item::File(_)) { ItemType::File } else { ItemType::Folder };
    let mut target =
        Target { target_folder_id: None, target_share_id: Some(share.to_owned()), name: None };
    let mut number = 1;
    loop {
        match pass.engine.client.start_move(kind, item.id(), &target).await {
            Err(error) if error.status() == Some(409) && number < NUMBER_MAX => number += 1,
            started => return tree::wait_for(pass, started?).await.map(|()| target.name),
        }
        target.name = Some(names::numbered(&names::clean(item.name()), number).as_str().to_owned());
    }
}
