//! Lists, restores, purges and empties the trash.

use api_client::Client;
use api_types::v1::bulk::{BulkAction, BulkItem, BulkRequest};
use api_types::v1::folders::FolderQuery;
use api_types::v1::shared_items::SharedItem;
use api_types::v1::trash::{EmptyTrash, TrashItemsQuery};
use api_types::v1::versions::TrashEntry;
use api_types::v1::{Item, ItemType};
use node_base::limits;
use serde_json::json;

use super::bulk::{self, Selection};
use crate::cli::commands::{Cli, browse, lost_access};
use crate::cli::principal::Names;
use crate::cli::table::Table;
use crate::failure::{Exit, Failure};
use crate::place::{Place, is_item_id};
use crate::remote::items;

fn kind_of(id: &str) -> ItemType {
    if id.starts_with("fil_") { ItemType::File } else { ItemType::Folder }
}

/// Returns the items in the trash at a path of the place's share, most recently deleted first.
async fn find(client: &Client, place: &Place, names: &[String]) -> Result<Vec<Item>, Failure> {
    let mut query = TrashItemsQuery::default();
    query.share_id = Some(place.share.id.clone());
    let mut names = names;
    if let Some(start) = place.start_item() {
        // The folders above a shared item are hidden, so the path starts at the item.
        let above = place.written_path(items::path(start)).unwrap_or_default();
        names = names.get(above.matches('/').count()..).unwrap_or_default();
        query.folder_id = Some(start.id().to_owned());
    }
    query.path = Some(names.join("/"));
    Ok(client.trash_items(&query).await?.into_iter().map(|entry| entry.item).collect())
}

async fn restore_share(cli: &Cli, client: &Client, place: &Place) -> Result<(), Failure> {
    if !place.whole_share()?.is_deleted {
        let text = format!("the share {} is not in the trash", place.share.name);
        let hint = "give a deleted share by its id; list deleted files with scaidrive trash SHARE";
        return Err(Failure::not_found(text).hint(hint));
    }
    let share = client.restore_share(&place.share.id).await?;
    cli.output.show(&share, || vec![format!("restored {}", share.name)])
}

/// Returns the id of the item to restore with its place, or `None` after restoring a share.
async fn resolve(
    cli: &Cli,
    client: &Client,
    text: &str,
) -> Result<Option<(String, Option<Place>)>, Failure> {
    if is_item_id(text) {
        return Ok(Some((text.to_owned(), None)));
    }
    let place = Place::read(client, text).await?;
    if place.is_share_root() {
        return restore_share(cli, client, &place).await.map(|()| None);
    }
    let found = find(client, &place, &place.names).await?;
    let exact = found.iter().find(|item| place.names.last().is_some_and(|it| it == item.name()));
    let item = exact.or(found.first()).ok_or_else(|| {
        Failure::not_found(format!("{} is not in the trash", place.shown())).hint(
            "scaidrive trash SHARE lists what you may read; for anything else, \
             ask an administrator",
        )
    })?;
    Ok(Some((item.id().to_owned(), Some(place))))
}

pub(crate) async fn restore(cli: &Cli, texts: &[String]) -> Result<(), Failure> {
    let client = cli.client()?;
    let (mut selection, mut places) = (Selection::default(), std::collections::BTreeMap::new());
    for text in texts {
        match Box::pin(resolve(cli, &client, text)).await {
            Ok(Some((id, place))) => {
                selection.add(BulkItem::new(id.clone()), text.clone());
                places.insert(id, place);
            }
            Ok(None) => {}
            Err(failure) => selection.refuse(failure)?,
        }
    }
    let request = BulkRequest::new(BulkAction::Restore, Vec::new());
    for result in Box::pin(selection.run(cli, &client, request)).await? {
        let id = result.result_id.as_deref().unwrap_or(&result.id);
        let restored = match kind_of(id) {
            ItemType::File => client.file(id).await.map(Item::File),
            ItemType::Folder => client.folder(id, &FolderQuery::default()).await.map(Item::Folder),
        };
        match restored {
            Ok(item) => {
                let (path, place) = (items::path(&item), places.get(&result.id));
                let written = place.and_then(|place| place.as_ref()?.written_path(path));
                let line = format!("restored {}", written.as_deref().unwrap_or(path));
                cli.output.show(&item, || vec![line])?;
            }
            // A share's admins can restore what they cannot read.
            Err(_) => cli.output.show(&json!({ "id": id }), || vec![format!("restored {id}")])?,
        }
        Box::pin(lost_access::report(cli, &client, &result.id)).await;
    }
    selection.finish(cli, "restored")
}

/// Lists the trash of a share, or of the folder at which a place starts. Each entry comes with its
/// path as the user would write it.
async fn list_trash(client: &Client, place: &Place) -> Result<Vec<(String, TrashEntry)>, Failure> {
    let all = client.trash_entries(&place.share.id).await?;
    let with_path =
        |entry: TrashEntry| Some((place.written_path(items::path(&entry.item))?, entry));
    let listed: Vec<_> = all.into_iter().filter_map(with_path).collect();
    let Some(start) = place.start_item() else { return Ok(listed) };
    // Two shared folders can have one path, because the folders above them are hidden.
    let is_twin =
        |it: &SharedItem| it.item.id() != start.id() && items::path(&it.item) == items::path(start);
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

pub(crate) async fn list(cli: &Cli, share: &str, purge: Option<String>) -> Result<(), Failure> {
    let client = cli.client()?;
    let place = Place::read(&client, share).await?;
    if let Some(wanted) = purge {
        return purge_one(&client, &place, &wanted).await;
    }
    let all = list_trash(&client, &place).await?;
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
    for (path, TrashEntry { item, deleted_at, deleted_by, .. }) in &all {
        let deleted = deleted_at.map_or_else(|| "-".to_owned(), |time| cli.output.time(time));
        let by = deleted_by.as_deref().map_or("-", |id| names.of(id));
        table.row(&[&deleted, by, &browse::size(item), path, item.id()]);
    }
    let name = if place.start_item().is_some() { place.shown() } else { place.share.name };
    cli.output.table(&table, &format!("The trash of {name} is empty."))
}

/// Permanently deletes the one item with this id or exact path.
async fn purge_one(client: &Client, place: &Place, wanted: &str) -> Result<(), Failure> {
    let share = &place.share.name;
    let ids: Vec<String> = if is_item_id(wanted) {
        let listed = list_trash(client, place).await?.into_iter();
        listed.map(|(_, entry)| entry.item.id().to_owned()).filter(|id| id == wanted).collect()
    } else {
        let path = wanted.strip_prefix(&format!("{share}:")).unwrap_or(wanted).trim_matches('/');
        let names: Vec<String> = path.split('/').map(str::to_owned).collect();
        let is_exact = |item: &Item| {
            place.written_path(items::path(item)).is_some_and(|at| at.trim_matches('/') == path)
        };
        let found = find(client, place, &names).await?.into_iter();
        found.filter(is_exact).map(|item| item.id().to_owned()).collect()
    };
    match ids.as_slice() {
        [id] => Ok(client.purge_item(kind_of(id), id).await?),
        [] => Err(Failure::not_found(format!("{wanted} is not in the trash of {share}"))
            .hint("list the trash: scaidrive trash SHARE")),
        _ => {
            let text = format!("{} items in the trash have the path {wanted}", ids.len());
            Err(Failure::new(Exit::Conflict, text).hint(format!("use an id: {}", ids.join(", "))))
        }
    }
}

pub(crate) async fn empty(cli: &Cli, share: &str) -> Result<(), Failure> {
    let client = cli.client()?;
    let place = Place::read(&client, share).await?;
    if !place.is_share_root() {
        return Err(Failure::usage("--empty takes a whole share"));
    }
    let preview = client.preview_empty_trash(&place.share.id).await?;
    cli.output.message(&format!(
        "deleting {} items permanently; others deleted {} of them",
        preview.total, preview.deleted_by_others
    ));
    if preview.total > 0 && !cli.output.confirm() {
        return Err(Failure::new(Exit::Failed, "nothing was deleted"));
    }
    let mut request = EmptyTrash::default();
    request.share_ids = Some(preview.share_ids);
    request.unchanged_since = Some(preview.unchanged_since);
    let mut selection = Selection::default();
    loop {
        let started = client.empty_trash(&request).await?;
        let has_more = started.total as usize == limits::SELECTION_MAX;
        let purged = selection.sort(Box::pin(bulk::results(cli, &client, started)).await?);
        if !has_more || purged.is_empty() {
            return selection.finish(cli, "deleted");
        }
    }
}
