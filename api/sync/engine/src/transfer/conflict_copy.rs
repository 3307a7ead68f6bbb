//! Uploads a conflict copy as the losing side of a conflict.
//!
//! The server then records the conflict, names the copy, and gives it the permissions of the
//! original.

use api_sync_core::Original;
use api_types::v1::conflicts::Strategy;
use api_types::v1::sync::{ApplyChange, ApplyStatus, ApplyType};
use api_types::v1::{Item, ItemType};

use crate::remote::device::Device;
use crate::state::intents::UploadTarget;
use crate::transfer::engine::{Engine, TransferError};
use crate::transfer::intent;
use crate::transfer::jobs::Moved;
use crate::transfer::upload::{self, Destination, Sent, Source};

/// Returns the copy on the server, unless the original now has this very content.
pub async fn send(
    engine: &Engine,
    device: &Device,
    source: &Source,
    destination: &Destination,
    original: Original,
) -> Result<Moved, TransferError> {
    let base = original.base_version_id;
    let file_id = original.file.map(|file| file.id);
    let (session, chunks) = upload::stage(engine, source, destination).await?;
    let is_edit = base.is_some();
    let change = ApplyChange {
        client_ref: "0".to_owned(),
        resource_type: ItemType::File,
        resource_id: file_id.clone().filter(|_| is_edit),
        change_type: if is_edit { ApplyType::Updated } else { ApplyType::Created },
        parent_id: destination.folder_id.clone().filter(|_| !is_edit),
        parent_ref: None,
        name: (!is_edit).then_some(original.name),
        base_version_id: base,
        upload_session_id: Some(session.clone()),
        client_modified_at: None,
        executable: None,
    };
    let target = UploadTarget::ConflictCopy { parent_id: intent::feed_id(&destination.folder_id) };
    engine.store_intents(vec![intent::upload(source, target, &chunks, None)]).await?;
    let applied = device.apply(&engine.client, Strategy::KeepBoth, vec![change]).await;
    let result = match applied.map(|mut results| results.pop()) {
        Ok(Some(result)) if result.status != ApplyStatus::Rejected => result,
        other => {
            upload::abandon(engine, &session).await;
            return Err(TransferError::of_item(&source.path, other?.and_then(|it| it.error)));
        }
    };
    engine.count_file(source.stamp.size);
    match result.resource {
        Some(Item::File(file)) => {
            let is_copy =
                result.status == ApplyStatus::Conflict && Some(&file.id) != file_id.as_ref();
            Ok(if is_copy {
                Moved::Up(Box::new(Sent::new(file, chunks)))
            } else {
                Moved::NeedlessCopy(chunks)
            })
        }
        Some(Item::Folder(_)) | None => Err(TransferError::Unreadable(source.path.clone())),
    }
}
