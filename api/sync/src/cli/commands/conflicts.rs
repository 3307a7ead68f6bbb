//! `scaidrive conflicts`: lists and resolves conflicts.
//!
//! A conflict is listed while it is open, or while the copy that was made of it still exists.

use std::collections::BTreeMap;

use api_client::{Call, CallError, Client};
use api_types::v1::conflicts::{
    Conflict, ConflictList, ConflictStatus, ConflictType, ConflictsQuery, Strategy,
};
use api_types::v1::error::ErrorCode;
use api_types::v1::folders::{FolderQuery, ROOT};
use api_types::v1::{Item, ItemType};
use node_base::limits::PAGE_MAX;
use serde::Serialize;

use crate::cli::commands::Desk;
use crate::cli::sync_args::{ConflictCommand, StrategyArgument};
use crate::cli::table::Table;
use crate::failure::Failure;
use crate::local::trash::time_in_name;

/// How many of the newest conflicts are searched for copies. Open ones are always listed.
const HISTORY_MAX: u32 = 1_000;

#[derive(Serialize)]
struct ListedConflict {
    #[serde(flatten)]
    conflict: Conflict,
    /// `None` if the item is gone or not accessible.
    path: Option<String>,
    /// The path of the conflict copy.
    copy: Option<String>,
}

pub(crate) async fn run(desk: &Desk, command: Option<ConflictCommand>) -> Result<(), Failure> {
    let client = desk.client()?;
    let Some(ConflictCommand::Resolve { id, strategy }) = command else {
        return list(desk, &client).await;
    };
    let strategy = match strategy {
        StrategyArgument::ServerWins => Strategy::ServerWins,
        StrategyArgument::ClientWins => Strategy::ClientWins,
        StrategyArgument::LastWriterWins => Strategy::LastWriterWins,
        StrategyArgument::KeepBoth => Strategy::KeepBoth,
    };
    match client.resolve_conflict(&id, strategy).await {
        Ok(resolved) => desk.output.show(&resolved, || vec![format!("resolved {}", resolved.id)]),
        Err(error) if error.code() == Some(ErrorCode::AlreadyExists) => {
            let text = format!("the conflict {id} is already resolved");
            Err(Failure::new(Failure::from(error).exit, text).hint(
                "if it left a conflict copy, merge what you need into the original and delete the \
                 copy",
            ))
        }
        Err(error) => Err(error.into()),
    }
}

async fn list(desk: &Desk, client: &Client) -> Result<(), Failure> {
    let mut table = Table::new(&["ID", "TIME", "PATH", "CONFLICT", "STATE"]);
    let mut conflicts = client.open_conflicts().await?;
    conflicts.extend(kept_both(client).await?);
    let mut folders = BTreeMap::new();
    for conflict in conflicts {
        let listed = locate(client, conflict, &mut folders).await?;
        let ListedConflict { conflict, path, copy } = &listed;
        let state = match copy {
            Some(copy) => format!("copy at {copy}"),
            None if conflict.status == ConflictStatus::Open => "open".to_owned(),
            None => continue,
        };
        if desk.output.json {
            desk.output.document(&listed)?;
        }
        let (time, path) = (desk.output.time(conflict.created_at), path.as_ref());
        let path = path.unwrap_or(&conflict.resource_id);
        table.row(&[&conflict.id, &time, path, cause(conflict.conflict_type), &state]);
    }
    if desk.output.json { Ok(()) } else { desk.output.table(&table, "No conflicts.") }
}

/// The recent conflicts that were resolved by making a copy.
async fn kept_both(client: &Client) -> Result<Vec<Conflict>, CallError> {
    let (mut found, mut offset) = (Vec::new(), 0);
    while offset < HISTORY_MAX {
        let (limit, from) = (Some(PAGE_MAX), Some(offset));
        let query =
            ConflictsQuery { include_resolved: true, limit, offset: from, ..Default::default() };
        let page: ConflictList =
            client.ask(Call::get(&["sync", "conflicts"]).query(&query)).await?;
        offset += page.conflicts.len() as u32;
        let is_last = page.conflicts.is_empty() || u64::from(offset) >= page.total;
        let has_copy = |conflict: &Conflict| conflict.resolution == Some(Strategy::KeepBoth);
        found.extend(page.conflicts.into_iter().filter(has_copy));
        if is_last {
            break;
        }
    }
    Ok(found)
}

/// The paths of conflict copies, by share and folder.
type CopiesByFolder = BTreeMap<(String, Option<String>), Vec<String>>;

/// Finds the item and its copy. The copy is beside the item, with the conflict's time in its name.
async fn locate(
    client: &Client,
    conflict: Conflict,
    folders: &mut CopiesByFolder,
) -> Result<ListedConflict, CallError> {
    let id = &conflict.resource_id;
    let item = match conflict.resource_type {
        ItemType::File => client.file(id).await.map(|it| (it.path, it.share_id, it.folder_id)),
        ItemType::Folder => {
            let folder = client.folder(id, &FolderQuery::default()).await;
            folder.map(|it| (it.path, it.share_id, it.parent_id))
        }
    };
    let Some((path, share, parent)) = if_accessible(item)? else {
        return Ok(ListedConflict { conflict, path: None, copy: None });
    };
    let mut copy = None;
    if conflict.status == ConflictStatus::Resolved {
        let key = (share, parent);
        if !folders.contains_key(&key) {
            let children =
                if_accessible(client.all_children(&key.0, key.1.as_deref().unwrap_or(ROOT)).await)?;
            let paths = children.into_iter().flatten().map(|child| match child {
                Item::File(file) => file.path,
                Item::Folder(folder) => folder.path,
            });
            folders.insert(key.clone(), paths.filter(|it| it.contains(" (conflict of ")).collect());
        }
        let time = time_in_name(conflict.created_at.0);
        let name = |path: &str| api_sync_core::split(path).1.to_owned();
        let is_copy = |copy: &&String| {
            name(copy).contains(&time) && (**copy == path || without_mark(copy) == path)
        };
        copy = folders[&key].iter().find(is_copy).cloned();
    }
    Ok(ListedConflict { conflict, path: Some(path), copy })
}

fn without_mark(path: &str) -> String {
    let parts = path.rsplit_once(" (conflict of ");
    let parts = parts.and_then(|(stem, rest)| Some((stem, rest.split_once(')')?.1)));
    parts.map_or_else(|| path.to_owned(), |(stem, extension)| format!("{stem}{extension}"))
}

fn if_accessible<T>(answer: Result<T, CallError>) -> Result<Option<T>, CallError> {
    match answer {
        Err(error) if matches!(error.status(), Some(403 | 404 | 410)) => Ok(None),
        other => other.map(Some),
    }
}

fn cause(kind: ConflictType) -> &'static str {
    match kind {
        ConflictType::Content => "edited on both sides",
        ConflictType::Name => "the name was taken",
        ConflictType::EditDelete => "edited, but deleted on the server",
        ConflictType::DeleteEdit => "deleted, but edited on the server",
        ConflictType::Move => "moved to a name that was taken",
    }
}
