//! Versions and trash.

use api_types::v1::Item;

use crate::cli::commands::{Desk, change};
use crate::cli::output;
use crate::cli::place::Place;
use crate::failure::Failure;

pub(crate) async fn versions(desk: &Desk, text: &str) -> Result<(), Failure> {
    let client = desk.client()?;
    let file = Place::read(&client, text).await?.find_file(&client).await?;
    for version in &client.versions(&file.id).await? {
        if desk.output.json {
            desk.output.document(version)?;
        } else {
            let size = output::size(version.size);
            let (number, time) = (version.version_number, version.created_at.0);
            desk.output
                .line(&format!("{number:>6}  {size:>10}  {time}  {}", version.created_by))?;
        }
    }
    Ok(())
}

pub(crate) async fn restore(desk: &Desk, text: &str, version: Option<u32>) -> Result<(), Failure> {
    let client = desk.client()?;
    let place = Place::read(&client, text).await?;
    if version.is_none() && place.names.is_empty() {
        if !place.share.is_deleted {
            let text = format!("the share {} is not in the trash", place.share.name);
            let hint = "name a deleted share by its id; for what was deleted in one: trash SHARE";
            return Err(Failure::not_found(text).hint(hint));
        }
        let share = client.restore_share(&place.share.id).await?;
        return desk.output.show(&share, || vec![format!("restored {}", share.name)]);
    }
    let restored = match version {
        Some(version) => {
            let file = place.find_file(&client).await?;
            Item::File(client.restore_version(&file.id, version).await?)
        }
        None => {
            // As the share compares names.
            let keys = |path: &str| path.split('/').map(|name| place.key(name)).collect::<Vec<_>>();
            let path = format!("/{}", place.names.join("/"));
            let wanted = keys(&path);
            let all = client.trash(&place.share.id).await?;
            let exact = all.iter().find(|item| path_of(item) == path);
            let item = exact.or_else(|| all.iter().find(|item| keys(path_of(item)) == wanted));
            let item = item.ok_or_else(|| {
                Failure::not_found(format!("{} is not in the trash", place.shown()))
                    .hint("see what is: scaidrive trash SHARE")
            })?;
            client.restore_item(change::kind(item), item.id()).await?
        }
    };
    desk.output.show(&restored, || vec![format!("restored {}", path_of(&restored))])
}

fn path_of(item: &Item) -> &str {
    match item {
        Item::File(file) => &file.path,
        Item::Folder(folder) => &folder.path,
    }
}

pub(crate) async fn trash(desk: &Desk, share: &str, purge: Option<String>) -> Result<(), Failure> {
    let client = desk.client()?;
    let place = Place::read(&client, share).await?;
    let all = client.trash(&place.share.id).await?;
    if let Some(id) = purge {
        let item = all.iter().find(|item| item.id() == id).ok_or_else(|| {
            Failure::not_found(format!("{id} is not in the trash of {}", place.share.name))
        })?;
        return Ok(client.purge_item(change::kind(item), item.id()).await?);
    }
    for item in &all {
        if desk.output.json {
            desk.output.document(item)?;
        } else {
            desk.output.line(&format!("{}  {}", item.id(), path_of(item)))?;
        }
    }
    Ok(())
}
