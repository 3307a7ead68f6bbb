//! `scaidrive conflicts`: lists and resolves conflicts.
//!
//! A conflict is listed while it is open, or while a copy exists that was made of it before any
//! user decided.

use std::collections::BTreeMap;

use api_client::{Call, CallError, Client};
use api_types::v1::Item;
use api_types::v1::conflicts::{
    Conflict, ConflictList, ConflictStatus, ConflictType, ConflictsQuery, Strategy,
};
use api_types::v1::error::ErrorCode;
use api_types::v1::folders::ROOT;
use node_base::limits::PAGE_MAX;
use serde::Serialize;

use crate::account::ConflictSide;
use crate::cli::commands::Cli;
use crate::cli::output::{Output, size};
use crate::cli::sync_args::{ConflictCommand, StrategyArgument};
use crate::cli::table::Table;
use crate::failure::Failure;
use crate::local::trash::time_in_name;
use crate::remote::items;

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
    /// The file that kept the name.
    server_side: Option<ConflictSide>,
    /// The conflict copy, or the change that was not applied.
    client_side: ConflictSide,
}

pub(crate) async fn run(cli: &Cli, command: Option<ConflictCommand>) -> Result<(), Failure> {
    let client = cli.client()?;
    let Some(ConflictCommand::Resolve { id, strategy }) = command else {
        return list(cli, &client).await;
    };
    let strategy = match strategy {
        StrategyArgument::ServerWins => Strategy::ServerWins,
        StrategyArgument::ClientWins => Strategy::ClientWins,
        StrategyArgument::LastWriterWins => Strategy::LastWriterWins,
        StrategyArgument::KeepBoth => Strategy::KeepBoth,
    };
    match client.resolve_conflict(&id, strategy).await {
        Ok(resolved) => cli.output.show(&resolved, || vec![format!("resolved {}", resolved.id)]),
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

async fn list(cli: &Cli, client: &Client) -> Result<(), Failure> {
    let mut conflicts = client.open_conflicts().await?;
    conflicts.extend(kept_both(client).await?);
    let (mut folders, mut all) = (BTreeMap::new(), Vec::new());
    for conflict in conflicts {
        let listed = Box::pin(locate(client, conflict, &mut folders)).await?;
        if listed.copy.is_some() || listed.conflict.status == ConflictStatus::Open {
            all.push(listed);
        }
    }
    let sides =
        all.iter_mut().flat_map(|it| it.server_side.iter_mut().chain([&mut it.client_side]));
    ConflictSide::add_names(client, sides.collect()).await;
    if cli.output.json {
        return all.iter().try_for_each(|listed| cli.output.document(listed));
    }
    let mut table =
        Table::new(&["ID", "TIME", "PATH", "CONFLICT", "STATE", "SERVER SIDE", "CLIENT SIDE"]);
    for ListedConflict { conflict, path, copy, server_side, client_side } in &all {
        let state = copy.as_ref().map_or_else(|| "open".to_owned(), |it| format!("copy at {it}"));
        let (time, path) = (cli.output.time(conflict.created_at), path.as_ref());
        let path = path.unwrap_or(&conflict.resource_id);
        let server = server_side.as_ref().map(|side| describe(cli.output, side));
        let (server, sent) = (server.as_deref().unwrap_or("-"), describe(cli.output, client_side));
        let cause = cause(conflict.conflict_type);
        table.row(&[&conflict.id, &time, path, cause, &state, server, &sent]);
    }
    cli.output.table(&table, "No conflicts.")
}

fn describe(output: Output, side: &ConflictSide) -> String {
    let author = side.author.as_ref().unwrap_or(&side.author_id);
    let size = side.size.map(|bytes| format!(", {}", size(bytes))).unwrap_or_default();
    format!("{author}, {}{size}", output.time(side.modified_at))
}

/// The recent conflicts of which the server made a copy as they arose.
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
        let has_copy = |conflict: &Conflict| {
            conflict.resolution == Some(Strategy::KeepBoth)
                && conflict.resolved_at == Some(conflict.created_at)
        };
        found.extend(page.conflicts.into_iter().filter(has_copy));
        if is_last {
            break;
        }
    }
    Ok(found)
}

/// The conflict copies, by share and folder.
type CopiesByFolder = BTreeMap<(String, Option<String>), Vec<Item>>;

/// Finds the item and its copy. The copy is beside the item, with the conflict's time in its name.
async fn locate(
    client: &Client,
    conflict: Conflict,
    folders: &mut CopiesByFolder,
) -> Result<ListedConflict, CallError> {
    let (author_id, modified_at) = (conflict.user_id.clone(), conflict.created_at);
    let client_side = ConflictSide { author_id, author: None, modified_at, size: None };
    let mut listed =
        ListedConflict { conflict, path: None, copy: None, server_side: None, client_side };
    let (conflict, id) = (&listed.conflict, &listed.conflict.resource_id);
    let Some(item) = if_accessible(client.item(id).await)? else { return Ok(listed) };
    let path = items::path(&item);
    listed.path = Some(path.to_owned());
    if let Item::File(file) = &item {
        listed.server_side = Some(ConflictSide::of(file));
    }
    if conflict.status == ConflictStatus::Open {
        if let Some(kept) = &conflict.client_version {
            let versions = if_accessible(client.versions(id).await)?.unwrap_or_default();
            listed.client_side.size = versions.iter().find(|it| it.id == *kept).map(|it| it.size);
        }
        return Ok(listed);
    }
    let key = (items::share_id(&item).to_owned(), items::parent_id(&item).map(str::to_owned));
    if !folders.contains_key(&key) {
        let children =
            if_accessible(client.all_children(&key.0, key.1.as_deref().unwrap_or(ROOT)).await)?;
        let is_copy = |child: &Item| child.name().contains(" (conflict of ");
        folders.insert(key.clone(), children.into_iter().flatten().filter(is_copy).collect());
    }
    let time = time_in_name(conflict.created_at.0);
    let is_copy = |copy: &&Item| {
        let at = items::path(copy);
        copy.name().contains(&time) && (at == path || without_mark(at) == path)
    };
    let copy = folders[&key].iter().find(is_copy);
    listed.copy = copy.map(|copy| items::path(copy).to_owned());
    if let Some(Item::File(file)) = copy {
        listed.client_side = ConflictSide::of(file);
    }
    Ok(listed)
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
