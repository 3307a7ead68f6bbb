//! Versions and trash.

use api_client::Client;
use api_types::v1::shared_items::SharedItem;
use api_types::v1::versions::TrashEntry;
use api_types::v1::{Item, ItemType};

use crate::cli::commands::{Cli, browse, change, lost_access};
use crate::cli::output;
use crate::cli::principal::Names;
use crate::cli::table::Table;
use crate::failure::{Exit, Failure};
use crate::place::{Place, is_item_id};
use crate::remote::items;

pub(crate) async fn versions(cli: &Cli, text: &str) -> Result<(), Failure> {
    let client = cli.client()?;
    let file = Place::read(&client, text).await?.find_file(&client).await?;
    let versions = client.versions(&file.id).await?;
    if cli.output.is_terminal() && !cli.output.json {
        let authors = versions.iter().map(|version| version.created_by.as_str()).collect();
        let names = Names::load(&client, &file.share_id, authors).await;
        let mut table = Table::new(&["VERSION", "SIZE", "CREATED", "AUTHOR"]).right(&[0, 1]);
        for version in &versions {
            let (number, size) = (version.version_number.to_string(), output::size(version.size));
            let created = cli.output.time(version.created_at);
            let visitor = version.sender.as_ref().map(super::links::describe_sender);
            let author = visitor.as_deref().unwrap_or_else(|| names.of(&version.created_by));
            table.row(&[&number, &size, &created, author]);
        }
        return cli.output.table(&table, "No versions.");
    }
    for version in &versions {
        if cli.output.json {
            cli.output.document(version)?;
        } else {
            let size = output::size(version.size);
            let (number, time) = (version.version_number, version.created_at.0);
            cli.output.line(&format!("{number:>6}  {size:>10}  {time}  {}", version.created_by))?;
        }
    }
    Ok(())
}

pub(crate) async fn restore(cli: &Cli, text: &str, version: Option<u32>) -> Result<(), Failure> {
    let client = cli.client()?;
    if version.is_none() && is_item_id(text) {
        let kind = if text.starts_with("fil_") { ItemType::File } else { ItemType::Folder };
        let restored = restore_item(cli, &client, kind, text).await?;
        return cli.output.show(&restored, || vec![format!("restored {}", path_of(&restored))]);
    }
    let place = Place::read(&client, text).await?;
    if version.is_none() && place.is_share_root() {
        if !place.whole_share()?.is_deleted {
            let text = format!("the share {} is not in the trash", place.share.name);
            let hint =
                "give a deleted share by its id; list deleted files with scaidrive trash SHARE";
            return Err(Failure::not_found(text).hint(hint));
        }
        let share = client.restore_share(&place.share.id).await?;
        return cli.output.show(&share, || vec![format!("restored {}", share.name)]);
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
            let all = list_trash(&client, &place).await?;
            let exact = all.iter().find(|(at, _)| *at == path);
            let entry = exact.or_else(|| all.iter().find(|(at, _)| keys(at) == wanted));
            let item = entry.map(|(_, entry)| &entry.item).ok_or_else(|| {
                Failure::not_found(format!("{} is not in the trash", place.shown())).hint(
                    "scaidrive trash SHARE lists what you may read; for anything else, ask an \
                     administrator",
                )
            })?;
            restore_item(cli, &client, change::kind(item), item.id()).await?
        }
    };
    let path = path_of(&restored);
    let path = place.written_path(path).unwrap_or_else(|| path.to_owned());
    cli.output.show(&restored, || vec![format!("restored {path}")])
}

async fn restore_item(
    cli: &Cli,
    client: &Client,
    kind: ItemType,
    id: &str,
) -> Result<Item, Failure> {
    let restored = client.restore_item(kind, id).await?;
    Box::pin(lost_access::report(cli, client, id)).await;
    Ok(restored)
}

/// Lists the trash of a share, or of the folder at which a place starts. Each entry comes with its
/// path as the user would write it.
async fn list_trash(client: &Client, place: &Place) -> Result<Vec<(String, TrashEntry)>, Failure> {
    let all = client.trash_entries(&place.share.id).await?;
    let with_path = |entry: TrashEntry| Some((place.written_path(path_of(&entry.item))?, entry));
    let listed: Vec<_> = all.into_iter().filter_map(with_path).collect();
    let Some(start) = place.start_item() else { return Ok(listed) };
    // Two shared folders can have one path, because the folders above them are hidden.
    let is_twin =
        |it: &SharedItem| it.item.id() != start.id() && path_of(&it.item) == path_of(start);
    if !client.shared_items().await?.iter().any(is_twin) {
        return Ok(listed);
    }
    let mut own = Vec::new();
    for (path, entry) in listed {
        let above = items::readable_ancestors(client, &entry.item).await?;
        own.extend(above.iter().any(|it| it.id == start.id()).then_some((path, entry)));
    }
    Ok(own)
}

fn path_of(item: &Item) -> &str {
    match item {
        Item::File(file) => &file.path,
        Item::Folder(folder) => &folder.path,
    }
}

pub(crate) async fn trash(cli: &Cli, share: &str, purge: Option<String>) -> Result<(), Failure> {
    let client = cli.client()?;
    let place = Place::read(&client, share).await?;
    let all = list_trash(&client, &place).await?;
    if let Some(wanted) = purge {
        return purge_one(&client, &place, &all, &wanted).await;
    }
    if cli.output.json {
        return all.iter().try_for_each(|(_, entry)| cli.output.document(entry));
    }
    if !cli.output.is_terminal() {
        let mut lines = all.iter().map(|(path, entry)| format!("{}  {path}", entry.item.id()));
        return lines.try_for_each(|line| cli.output.line(&line));
    }
    let users = all.iter().filter_map(|(_, entry)| entry.deleted_by.as_deref()).collect();
    let names = Names::load(&client, &place.share.id, users).await;
    let mut table = Table::new(&["DELETED", "BY", "SIZE", "PATH", "ID"]).right(&[2]);
    for (path, TrashEntry { item, deleted_at, deleted_by }) in &all {
        let deleted = deleted_at.map_or_else(|| "-".to_owned(), |time| cli.output.time(time));
        let by = deleted_by.as_deref().map_or("-", |id| names.of(id));
        table.row(&[&deleted, by, &browse::size(item), path, item.id()]);
    }
    let name = if place.start_item().is_some() { place.shown() } else { place.share.name };
    cli.output.table(&table, &format!("The trash of {name} is empty."))
}

/// Permanently deletes the one item with this id or exact path.
async fn purge_one(
    client: &Client,
    place: &Place,
    trash: &[(String, TrashEntry)],
    wanted: &str,
) -> Result<(), Failure> {
    let share = &place.share.name;
    let path = wanted.strip_prefix(&format!("{share}:")).unwrap_or(wanted).trim_matches('/');
    let found =
        trash.iter().filter(|(at, it)| it.item.id() == wanted || at.trim_matches('/') == path);
    let items: Vec<&Item> = found.map(|(_, entry)| &entry.item).collect();
    match items.as_slice() {
        [item] => Ok(client.purge_item(change::kind(item), item.id()).await?),
        [] => Err(Failure::not_found(format!("{wanted} is not in the trash of {share}"))
            .hint("list the trash: scaidrive trash SHARE")),
        _ => {
            let ids: Vec<&str> = items.iter().map(|item| item.id()).collect();
            let text = format!("{} items in the trash have the path {wanted}", ids.len());
            Err(Failure::new(Exit::Conflict, text).hint(format!("use an id: {}", ids.join(", "))))
        }
    }
}
