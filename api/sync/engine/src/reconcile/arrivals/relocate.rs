//! Brings items to their new places on the server, out of the trash if necessary.

use std::collections::{BTreeMap, BTreeSet};

use api_client::{CallError, Client};
use api_types::v1::error::ErrorCode;
use api_types::v1::folders::{FolderQuery, Target};
use api_types::v1::{Item, ItemType};
use futures_util::future::try_join_all;
use serde::{Deserialize, Serialize};

use super::trace::Trace;
use super::{IN_FLIGHT, lock_share};
use crate::failure::Failure;
use crate::state::StateError;
use crate::state::ledger::Ledger;
use crate::transfer::engine::Engine;

const CLAIMS: &str = "claims";

/// What a folder has begun to do with arrivals. It is stored before the server is changed.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Claims {
    /// The ids that are moved here with their contents, and since when, in milliseconds.
    pub(super) items: BTreeMap<String, i64>,
    /// The ids that are moved back from wherever another synced folder took them.
    pub(super) recalled: BTreeSet<String>,
    /// What was taken out of the trash, by id. It goes back unless it is in `items`.
    restored: BTreeMap<String, Deletion>,
}

/// An item that this user put into the trash.
#[derive(Clone, Serialize, Deserialize)]
struct Deletion {
    kind: ItemType,
    share_id: String,
    /// The server's time, in milliseconds.
    at: i64,
}

pub(super) struct Move<'a> {
    pub(super) path: &'a str,
    pub(super) trace: &'a Trace,
    pub(super) target: Target,
}

impl Move<'_> {
    fn kind(&self) -> ItemType {
        if self.trace.row.base.is_folder() { ItemType::Folder } else { ItemType::File }
    }
}

/// Separates a refusal, which is final, from a failure after which the request is repeated.
pub(super) fn verdict<T>(result: Result<T, CallError>) -> Result<Result<T, CallError>, CallError> {
    let is_final = |error: &CallError| {
        matches!(error.status(), Some(400 | 403..=405 | 409..=423 | 507))
            && error.code() != Some(ErrorCode::AlreadyRunning)
    };
    match result {
        Err(error) if !is_final(&error) => Err(error),
        other => Ok(other),
    }
}

async fn fetch(
    client: &Client,
    kind: ItemType,
    id: &str,
) -> Result<Result<Item, CallError>, CallError> {
    verdict(match kind {
        ItemType::File => client.file(id).await.map(Item::File),
        ItemType::Folder => client.folder(id, &FolderQuery::default()).await.map(Item::Folder),
    })
}

fn share_of(item: &Item) -> &str {
    match item {
        Item::File(file) => &file.share_id,
        Item::Folder(folder) => &folder.share_id,
    }
}

impl Claims {
    pub(super) fn load(ledger: &Ledger) -> Result<Self, StateError> {
        Ok(ledger.load(CLAIMS)?.unwrap_or_default())
    }

    pub(super) fn store(&self, ledger: &Ledger) -> Result<(), StateError> {
        ledger.store(CLAIMS, self)
    }

    /// Returns when the item, or a folder above it, was last claimed.
    pub(super) fn since(&self, trace: &Trace) -> Option<i64> {
        trace.ids().filter_map(|id| self.items.get(id).copied()).max()
    }

    /// Makes the moves that are possible. Returns their paths, and those to try again.
    pub(super) async fn relocate(
        &mut self,
        engine: &Engine,
        ledger: &Ledger,
        share_id: &str,
        moves: &[Move<'_>],
    ) -> Result<BTreeSet<String>, Failure> {
        let (client, mut moved) = (&engine.client, BTreeSet::new());
        let _lock = lock_share(engine, ledger, share_id).await?;
        let (moves, restores) = self.claim(engine, share_id, moves).await?;
        if moves.is_empty() {
            return Ok(moved);
        }
        self.store(ledger)?;
        for batch in Vec::from_iter(restores).chunks(IN_FLIGHT) {
            try_join_all(batch.iter().map(|(id, kind)| restore(client, *kind, id))).await?;
        }
        for batch in moves.chunks(IN_FLIGHT) {
            let results = try_join_all(batch.iter().map(|it| send(client, it))).await?;
            for (Move { path, trace, .. }, refusal) in batch.iter().zip(results) {
                // The source's deletion may overtake the move.
                let refusal = refusal
                    .filter(|it| it.code() != Some(ErrorCode::Trashed) || self.is_begun(trace));
                let Some(refusal) = refusal else {
                    moved.insert((*path).to_owned());
                    continue;
                };
                self.items.remove(trace.id());
                engine.warn(format!(
                    "{path} is uploaded as a new item, without its versions and links, because \
                     the server refused to move it: {refusal}"
                ));
            }
        }
        if moved.len() < moves.len() {
            self.store(ledger)?;
        }
        Ok(moved)
    }

    /// Returns the moves that undo no change of another user, and what to restore for them.
    async fn claim<'m, 'a>(
        &mut self,
        engine: &Engine,
        share_id: &str,
        moves: &'m [Move<'a>],
    ) -> Result<(Vec<&'m Move<'a>>, BTreeMap<String, ItemType>), CallError> {
        let (client, mut trash) = (&engine.client, Trash::default());
        let (mut claimed, mut restores) = (BTreeMap::new(), BTreeMap::new());
        for batch in moves.chunks(IN_FLIGHT) {
            let found =
                try_join_all(batch.iter().map(|it| fetch(client, it.kind(), it.trace.id())));
            for (step, found) in batch.iter().zip(found.await?) {
                let (trace, shares) = (step.trace, [&*step.trace.owner.share_id, share_id]);
                match found {
                    _ if claimed.contains_key(step.path) => continue,
                    Ok(item) if share_of(&item) == share_id && self.since(trace).is_some() => {}
                    Ok(_) if self.recalled.contains(trace.id()) => {}
                    // An item that left the base and still exists was excluded, or moved by others.
                    Ok(_) if trace.row.is_removed && !self.is_begun(trace) => continue,
                    Ok(item) if share_of(&item) == trace.owner.share_id => {}
                    Err(error) if error.code() == Some(ErrorCode::Trashed) => {
                        trash.list(client, shares).await?;
                        let nearest = trace.ids().find_map(|id| trash.entries.get_key_value(id));
                        let Some((id, Some(deletion))) = nearest else { continue };
                        restores.insert(id.clone(), deletion.kind);
                        self.restored.insert(id.clone(), deletion.clone());
                    }
                    Ok(_) | Err(_) => continue,
                }
                self.items.insert(trace.id().to_owned(), engine.world.wall().millis());
                claimed.insert(step.path, step);
            }
        }
        Ok((claimed.into_values().collect(), restores))
    }

    fn is_begun(&self, trace: &Trace) -> bool {
        trace.ids().any(|id| self.restored.contains_key(id))
    }

    /// Deletes again what was restored for a refused move, or to take an item out of it.
    pub(super) async fn undo_restores(
        &mut self,
        client: &Client,
        ledger: &Ledger,
    ) -> Result<(), Failure> {
        if self.restored.is_empty() {
            return Ok(());
        }
        for (id, deletion) in std::mem::take(&mut self.restored) {
            if !self.items.contains_key(&id)
                && is_unchanged(client, &id, &deletion).await?
                && let Err(error) = verdict(client.delete_item(deletion.kind, &id, false).await)?
            {
                tracing::debug!(%error, id, "an item stays restored");
            }
        }
        Ok(self.store(ledger)?)
    }
}

/// A refusal is reported by the move that follows.
async fn restore(client: &Client, kind: ItemType, id: &str) -> Result<(), CallError> {
    verdict(client.restore_item(kind, id).await).map(drop)
}

/// Returns the server's refusal, if any.
async fn send(client: &Client, step: &Move<'_>) -> Result<Option<CallError>, CallError> {
    Ok(verdict(client.move_item(step.kind(), step.trace.id(), &step.target).await)?.err())
}

/// Returns whether a restored item is in its share, and has no file newer than its deletion.
async fn is_unchanged(client: &Client, id: &str, deletion: &Deletion) -> Result<bool, CallError> {
    let Ok(top) = fetch(client, deletion.kind, id).await? else { return Ok(false) };
    let mut open = vec![top];
    while let Some(item) = open.pop() {
        match item {
            _ if share_of(&item) != deletion.share_id => return Ok(false),
            Item::File(file) if file.modified_at.0.millis() > deletion.at => return Ok(false),
            Item::File(_) => {}
            Item::Folder(folder) => {
                let children = verdict(client.all_children(&folder.share_id, &folder.id).await)?;
                let Ok(children) = children else { return Ok(false) };
                open.extend(children);
            }
        }
    }
    Ok(true)
}

/// The trash of some shares.
#[derive(Default)]
struct Trash {
    shares: BTreeSet<String>,
    /// By id; `None` for what another user deleted.
    entries: BTreeMap<String, Option<Deletion>>,
}

impl Trash {
    async fn list(&mut self, client: &Client, shares: [&str; 2]) -> Result<(), CallError> {
        for share in shares {
            if !self.shares.insert(share.to_owned()) {
                continue;
            }
            let Ok(user) = verdict(client.me().await)? else { continue };
            for entry in verdict(client.trash_entries(share).await)?.unwrap_or_default() {
                let kind = match entry.item {
                    Item::File(_) => ItemType::File,
                    Item::Folder(_) => ItemType::Folder,
                };
                let at = entry.deleted_at.filter(|_| entry.deleted_by.as_ref() == Some(&user.id));
                let deletion =
                    at.map(|at| Deletion { kind, share_id: share.to_owned(), at: at.0.millis() });
                self.entries.insert(entry.item.id().to_owned(), deletion);
            }
        }
        Ok(())
    }
}
