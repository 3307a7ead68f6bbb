//! Undoes the deletions that a move of the synced folder to another disk has caused.

use std::collections::BTreeSet;
use std::path::Path;

use api_sync_core::{RELOCATION_MS, SentDeletion, Step, Trees, relocated, sent_deletions, split};
use node_base::{Sha256, Sha256Hasher};
use serde::{Deserialize, Serialize};

use crate::failure::Failure;
use crate::folder::adopt;
use crate::host::Host;
use crate::local::disk;
use crate::reconcile::arrivals::returns;
use crate::reconcile::pair::Pair;
use crate::state::{State, StateError};
use crate::transfer::chunking;
use crate::transfer::engine::Engine;

/// The name of [`RecentDeletions`] among the ledger's records.
const RECORD: &str = "sent-deletions";
/// Beyond this many files, the oldest deletions are forgotten.
const FILES_MAX: usize = 100_000;

/// The deletions that continuous sync has sent last, oldest first.
#[derive(Default, Serialize, Deserialize)]
struct RecentDeletions {
    /// The identity of the local folder in which they were made.
    folder: String,
    items: Vec<SentDeletion>,
    /// The items were found at the folder's new place, and wait to be restored.
    is_found: bool,
}

/// Records the deletions among steps that are about to be sent.
pub(super) fn record(
    state: &State,
    trees: &Trees,
    steps: &[Step],
    now_ms: i64,
) -> Result<(), StateError> {
    let sent = sent_deletions(trees, steps, now_ms);
    if sent.is_empty() {
        return Ok(());
    }
    let folder = state.folder()?.unwrap_or_default();
    let mut recent: RecentDeletions = state.ledger().load(RECORD)?.unwrap_or_default();
    if recent.is_found || !disk::is_same(&recent.folder, &folder) {
        recent = RecentDeletions { folder, ..RecentDeletions::default() };
    }
    // A deletion that failed is planned again.
    let ids = BTreeSet::from_iter(sent.iter().map(|it| it.id.clone()));
    recent.items.retain(|it| !ids.contains(&it.id) && now_ms - it.at_ms < RELOCATION_MS);
    recent.items.extend(sent);
    let mut left: usize = recent.items.iter().map(|it| it.files.len().max(1)).sum();
    recent.items.retain(|it| {
        let fits = left <= FILES_MAX;
        left -= it.files.len().max(1);
        fits
    });
    // Deleting must work on a full disk.
    if let Err(error) = state.ledger().store(RECORD, &recent) {
        tracing::debug!(%error, "cannot store the sent deletions");
    }
    Ok(())
}

/// Restores the items that have arrived at the folder's new place, one level of folders at a time.
/// Call it between a pull and a scan. Returns whether it needs another pull.
pub(super) async fn restore(engine: &Engine, pair: &Pair, state: &State) -> Result<bool, Failure> {
    let Some(mut recent) = load_after_move(pair, state)? else { return Ok(false) };
    if !recent.is_found {
        let (host, root) = (pair.host.clone(), pair.root.clone());
        let mut items = std::mem::take(&mut recent.items);
        items.retain(|it| matches!(state.view().and_then(|view| view.base(&it.path)), Ok(None)));
        let find = move || {
            let look_up = |path: &str| adopt::lookup(&host, &root, path);
            let has_checksum = |path: &str, checksum: Sha256| {
                look_up(path).is_some_and(|it| checksum_of(&host, &it.0) == Some(checksum))
            };
            relocated(items, |path| look_up(path)?.1.local(), has_checksum)
        };
        (recent.items, recent.is_found) = (engine.world.blocking(find).await, true);
    }
    let ready = Vec::from_iter(recent.items.extract_if(.., |it| has_place(pair, state, it)));
    if ready.is_empty() {
        recent.items.clear();
    } else {
        let ids = Vec::from_iter(ready.iter().map(|it| vec![it.id.as_str()]));
        returns::restore_nearest(engine, pair, state, ids).await?;
    }
    state.ledger().store(RECORD, &recent)?;
    Ok(!ready.is_empty())
}

/// Returns the deletions if the state has been given to another local folder since.
fn load_after_move(pair: &Pair, state: &State) -> Result<Option<RecentDeletions>, StateError> {
    let recent: RecentDeletions = state.ledger().load(RECORD)?.unwrap_or_default();
    if recent.items.is_empty() {
        return Ok(None);
    }
    let found = pair.host.identity(&pair.root)?;
    let has_moved = state.folder()?.zip(found).is_some_and(|(folder, found)| {
        disk::is_same(&folder, &found) && !disk::is_same(&folder, &recent.folder)
    });
    Ok(has_moved.then_some(recent))
}

/// Returns whether the item's folder is on the server, and its name there is free.
fn has_place(pair: &Pair, state: &State, item: &SentDeletion) -> bool {
    let Ok(view) = state.view() else { return false };
    let is_at_top = item.parent_id.is_empty();
    let parent = if is_at_top { pair.root_id() } else { &item.parent_id };
    (is_at_top || matches!(view.nodes.get(parent), Ok(Some(_))))
        && matches!(view.nodes.find(parent, split(&item.path).1), Ok(None))
}

fn checksum_of(host: &Host, file: &Path) -> Option<Sha256> {
    let mut hasher = Sha256Hasher::new();
    let add = |group: chunking::Group| {
        group.iter().for_each(|(_, bytes)| hasher.update(bytes));
        true
    };
    chunking::chunk_file(host, file, add).ok()?;
    Some(hasher.finish())
}
