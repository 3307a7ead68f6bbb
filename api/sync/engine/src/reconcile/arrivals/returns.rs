//! Undoes this user's deletion of an item that has come back on the disk.
//!
//! It is restored with its base entries, as if the deletion had not been synced yet. The planner
//! then sees a move, and deletes again what has not come back.

use std::collections::{BTreeMap, BTreeSet};

use api_client::{CallError, Client};
use api_sync_core::{Base, Remote, join, split};
use api_types::v1::{Item, ItemType};
use futures_util::future::join_all;

use super::trace::Trace;
use super::{IN_FLIGHT, IN_TRANSIT_MS, verdict};
use crate::failure::{Failure, item_status};
use crate::reconcile::pair::Pair;
use crate::remote::confirmations::version_chunks;
use crate::state::ledger::Row;
use crate::state::{Edit, State, StateError};
use crate::transfer::engine::Engine;

/// The ledger's record of the restored ids that lack their base entries, with the time.
const RESTORED: &str = "restored";

fn restored(state: &State) -> Result<BTreeMap<String, i64>, StateError> {
    Ok(state.ledger().load(RESTORED)?.unwrap_or_default())
}

/// Restores the traced items of a folder. Returns whether there were any.
pub(in crate::reconcile) async fn restore(
    engine: &Engine,
    pair: &Pair,
    state: &State,
    traces: &[Trace],
) -> Result<bool, Failure> {
    let chains = Vec::from_iter(traces.iter().map(|trace| Vec::from_iter(trace.ids())));
    restore_nearest(engine, pair, state, chains).await
}

/// Restores the first id of each chain that is in the trash, if this user deleted it. Returns
/// whether there were any.
pub(in crate::reconcile) async fn restore_nearest(
    engine: &Engine,
    pair: &Pair,
    state: &State,
    chains: Vec<Vec<&str>>,
) -> Result<bool, Failure> {
    let trash = own_deletions(&engine.client, &pair.device.share_id).await?;
    let nearest = |ids: &Vec<&str>| ids.iter().find_map(|id| trash.get_key_value(*id));
    let own = chains.iter().filter_map(nearest).filter_map(|(id, kind)| Some((id, (*kind)?)));
    let (own, mut open) = (BTreeMap::from_iter(own), restored(state)?);
    if own.is_empty() {
        return Ok(false);
    }
    open.extend(own.keys().map(|id| ((*id).clone(), engine.world.wall().millis())));
    state.ledger().store(RESTORED, &open)?;
    for (id, kind) in own {
        if let Err(error) = engine.client.restore_item(kind, id).await {
            if !matches!(item_status(&error), Some(400 | 403..=423 | 500 | 507)) {
                return Err(error.into());
            }
            open.remove(id);
            state.ledger().store(RESTORED, &open)?;
        }
    }
    Ok(true)
}

/// Returns a share's trash by id, with `None` for what another user deleted. That deletion stands.
async fn own_deletions(
    client: &Client,
    share_id: &str,
) -> Result<BTreeMap<String, Option<ItemType>>, CallError> {
    let Ok(user) = verdict(client.me().await)? else { return Ok(BTreeMap::new()) };
    let entries = verdict(client.trash_entries(share_id).await)?.unwrap_or_default();
    let entries = entries.into_iter().map(|entry| {
        let kind = match entry.item {
            Item::File(_) => ItemType::File,
            Item::Folder(_) => ItemType::Folder,
        };
        (entry.item.id().to_owned(), (entry.deleted_by.as_ref() == Some(&user.id)).then_some(kind))
    });
    Ok(entries.collect())
}

/// Gives restored items their base entries back. Call it between a pull and a scan.
pub(in crate::reconcile) async fn reinstate(
    engine: &Engine,
    pair: &Pair,
    state: &State,
) -> Result<(), Failure> {
    let (mut open, mut by_path) = (restored(state)?, BTreeMap::new());
    let count = open.len();
    for id in open.keys() {
        by_path.extend(state.view()?.nodes.path(pair.root_id(), id)?.map(|at| (at, id.clone())));
    }
    for id in by_path.into_values() {
        let mut edits = Vec::new();
        let is_overdue = (engine.world.wall().millis() - open[&id]).abs() >= IN_TRANSIT_MS;
        for batch in former_entries(pair, state, &id)?.chunks(IN_FLIGHT) {
            let requests = Vec::from_iter(batch.iter().map(|it| with_chunks(engine, it)));
            for result in join_all(requests).await {
                match result {
                    // One file must not fail every round. Without its entry, both sides merge.
                    Err(error) if is_overdue && matches!(item_status(&error), Some(500..)) => {
                        tracing::debug!(%error, id, "a restored file gets no base entry");
                    }
                    other => edits.extend(other?),
                }
            }
        }
        state.write(&edits)?;
        open.remove(&id);
    }
    open.retain(|_, at| (engine.world.wall().millis() - *at).abs() < IN_TRANSIT_MS);
    if open.len() < count {
        state.ledger().store(RESTORED, &open)?;
    }
    Ok(())
}

/// Returns the rows that left the base together with an item, under its present path.
fn former_entries(pair: &Pair, state: &State, id: &str) -> Result<Vec<(Row, Remote)>, StateError> {
    let (view, ledger) = (state.view()?, state.ledger());
    let Some(node) = view.nodes.get(id)? else { return Ok(Vec::new()) };
    let mut open = vec![node.file.map_or(Remote::Folder(id.to_owned()), Remote::File)];
    let mut items = BTreeMap::new();
    while let Some(item) = open.pop() {
        if !items.contains_key(item.id()) {
            open.extend(view.nodes.children(item.id())?.into_iter().map(|it| it.1));
            items.insert(item.id().to_owned(), item);
        }
    }
    let rows = ledger.latest(items.keys().map(String::as_str))?;
    let Some(top) = rows.get(id).cloned() else { return Ok(Vec::new()) };
    let parent = node.parent.unwrap_or_default();
    let folder = view.base_path(pair.root_id(), &parent, split(&top.path).0)?;
    let path = folder.map_or_else(|| id.to_owned(), |folder| join(&folder, &node.name));
    let path = match view.base(&path)? {
        Some(base) if base.id() != id => id.to_owned(),
        Some(_) => return Ok(Vec::new()),
        None => path,
    };
    let (mut entries, mut folders) = (Vec::new(), BTreeSet::new());
    let by_path = BTreeMap::from_iter(rows.values().map(|row| (&*row.path, row)));
    // What left the base earlier may have been excluded, and must not look deleted.
    for (at, row) in by_path.into_iter().filter(|it| it.1.written_at >= top.written_at) {
        if row.is_removed == top.is_removed && (at == top.path || folders.contains(split(at).0)) {
            let path = format!("{path}{}", &at[top.path.len()..]);
            entries.push((Row { path, ..row.clone() }, items[row.base.id()].clone()));
            folders.insert(at);
        }
    }
    Ok(entries)
}

async fn with_chunks(engine: &Engine, entry: &(Row, Remote)) -> Result<Option<Edit>, CallError> {
    let (Row { path, mut base, .. }, mut chunks) = (entry.0.clone(), None);
    if let (Base::File(was), Remote::File(now)) = (&mut base, &entry.1) {
        // No scan has looked for writes that keep the time, so its content is compared.
        was.stamp.modified = was.stamp.modified.wrapping_add(1);
        chunks = if was.version_id == now.version_id {
            verdict(engine.file_chunks(&now.id, None, now.size, now.checksum).await)?.ok()
        } else {
            version_chunks(&engine.client, &was.id, &was.version_id).await?
        };
    }
    // The local file may be the only copy of a version that the server lacks.
    Ok((base.is_folder() || chunks.is_some()).then_some(Edit::Base { path, base, chunks }))
}
