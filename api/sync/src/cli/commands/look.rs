//! Looking at what is there.

use api_types::Time;
use api_types::v1::Item;
use api_types::v1::files::File;

use crate::cli::commands::Desk;
use crate::cli::output::{self, Output};
use crate::cli::place::{Found, Place};
use crate::cli::table::Table;
use crate::failure::Failure;

pub(crate) async fn ls(desk: &Desk, text: &str, long: bool) -> Result<(), Failure> {
    let client = desk.client()?;
    let place = Place::read(&client, text).await?;
    let found = place.find(&client).await?;
    let mut items = match (&found, found.folder_id()) {
        (_, Some(id)) => client.all_children(&place.share.id, id).await?,
        (Found::Item(item), None) => vec![item.clone()],
        (Found::Root, None) => Vec::new(),
    };
    items.sort_by(|a, b| a.name().cmp(b.name()));
    if desk.output.is_terminal() && !desk.output.json && (long || items.is_empty()) {
        let mut table = Table::new(&["SIZE", "MODIFIED", "NAME"]).right(&[0]);
        for item in &items {
            table.row(&[&size(item), &desk.output.time(modified(item)), &name(item)]);
        }
        return desk.output.table(&table, &format!("{} is empty.", place.shown()));
    }
    for item in &items {
        if desk.output.json {
            desk.output.document(item)?;
        } else if long {
            desk.output.line(&format!(
                "{:>10}  {}  {}",
                size(item),
                modified(item).0,
                name(item)
            ))?;
        } else {
            desk.output.line(&name(item))?;
        }
    }
    Ok(())
}

fn name(item: &Item) -> String {
    match item {
        Item::Folder(folder) => format!("{}/", folder.name),
        Item::File(file) => file.name.clone(),
    }
}

pub(super) fn size(item: &Item) -> String {
    match item {
        Item::Folder(_) => "-".to_owned(),
        Item::File(file) => output::size(file.size),
    }
}

fn modified(item: &Item) -> Time {
    match item {
        Item::Folder(folder) => folder.modified_at,
        Item::File(file) => file.client_modified_at.unwrap_or(file.modified_at),
    }
}

pub(crate) async fn stat(desk: &Desk, text: &str) -> Result<(), Failure> {
    let client = desk.client()?;
    let place = Place::read(&client, text).await?;
    match place.find(&client).await? {
        Found::Root => {
            let share = &place.share;
            desk.output.show(share, || {
                vec![
                    format!("share     {}", share.name),
                    format!("id        {}", share.id),
                    format!("used      {}", output::size(share.used_bytes)),
                    created(desk.output, share.created_at),
                ]
            })
        }
        Found::Item(Item::Folder(folder)) => {
            desk.output.show(&Item::Folder(folder.clone()), || {
                vec![
                    format!("folder    {}", folder.path),
                    format!("id        {}", folder.id),
                    created(desk.output, folder.created_at),
                    format!("changed   {}", desk.output.time(folder.modified_at)),
                ]
            })
        }
        Found::Item(Item::File(file)) => {
            desk.output.show(&Item::File(file.clone()), || described(desk.output, &file))
        }
    }
}

fn created(output: Output, time: Time) -> String {
    format!("{:<10}{}", output.created(), output.time(time))
}

fn described(output: Output, file: &File) -> Vec<String> {
    let mut lines = vec![
        format!("file      {}", file.path),
        format!("id        {}", file.id),
        format!("size      {} ({} bytes)", output::size(file.size), file.size),
        format!("type      {}", file.mime_type),
        format!("version   {}", file.version),
        format!("changed   {}", output.time(file.modified_at)),
    ];
    if let Some(hash) = file.checksum_sha256 {
        lines.push(format!("sha256    {}", hash.0));
    }
    lines
}

pub(crate) async fn cat(desk: &Desk, text: &str, version: Option<u32>) -> Result<(), Failure> {
    let client = desk.client()?;
    let file = Place::read(&client, text).await?.find_file(&client).await?;
    let mut download = client.content(&file.id, version).await?;
    while let Some(bytes) = download.next().await? {
        if !desk.output.bytes(&bytes)? {
            break;
        }
    }
    Ok(())
}
