//! Brings items to their new places on the server, out of the trash if necessary.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::path::PathBuf;

use api_client::{CallError, Client};
use api_language::message;
use api_sync_core::{Inode, Step};
use api_types::v1::error::ErrorCode;
use api_types::v1::folders::{FolderQuery, Target};
use api_types::v1::{Item, ItemType};
use futures_util::future::try_join_all;
use serde::{Deserialize, Serialize};

use super::trace::Trace;
use super::{IN_FLIGHT, lock_share};
use crate::failure::{Failure, call_message, item_status};
use crate::state::StateError;
use crate::state::ledger::Ledger;
use crate::transfer::engine::Engine;

const CLAIMS: &str = "claims";
/// How long a claim waits for a source that is not being synced, in milliseconds.
const CLAIM_MS: i64 = 90 * 24 * 3_600_000;

/// What a folder has begun to do with arrivals. It is stored before the server is changed.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Claims {
    /// The items that are moved here with their contents, by id.
    pub(super) items: BTreeMap<String, Claim>,
    /// The items that other folders have taken from this one, by id.
    pub(super) released: BTreeMap<String, Release>,
    /// What was taken out of the trash, by id. It goes back unless its move succeeds.
    pub(super) restored: BTreeMap<String, Deletion>,
    /// The items that could not be moved, by id. They stay in their shares until they are uploaded.
    pub(super) refused: BTreeMap<String, RefusedMove>,
}

#[derive(Serialize, Deserialize)]
pub(super) struct RefusedMove {
    /// In milliseconds.
    pub(super) since: i64,
    path: String,
    pub(super) disk: OsString,
    pub(super) inode: Inode,
    /// Its id and those of its former folders.
    ids: Vec<String>,
}

/// The paths of moves, by what became of them.
#[derive(Default)]
pub(super) struct Relocation {
    /// Moved, or to be tried again.
    pub(super) moved: BTreeSet<String>,
    /// Deleted elsewhere before their folder was moved here.
    pub(super) deleted: BTreeSet<String>,
}

/// The intent to move an item here. It lasts until both folders have updated their bases.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Claim {
    /// In milliseconds.
    pub(super) since: i64,
    pub(super) inode: Inode,
    /// The name of the ledger that has its base entries.
    pub(super) source: String,
    pub(super) from_share: String,
    pub(super) to_share: String,
    /// This folder has taken over the base entries.
    pub(super) is_adopted: bool,
}

/// The acknowledgement of another folder's claim.
#[derive(Serialize, Deserialize)]
pub(super) struct Release {
    /// The time of that claim.
    pub(super) since: i64,
    /// The id of the share that the item went to.
    pub(super) share: String,
}

/// An item that this user put into the trash.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Deletion {
    kind: ItemType,
    share_id: String,
    /// The server's time, in milliseconds.
    at: i64,
}

pub(super) struct Move<'a> {
    pub(super) path: &'a str,
    pub(super) trace: &'a Trace,
    pub(super) target: Target,
    pub(super) disk: PathBuf,
    /// It has kept its name and its local folder.
    pub(super) came_with_folder: bool,
}

impl Move<'_> {
    fn as_step(&self) -> Step {
        let Trace { owner, row, .. } = self.trace;
        let from = PathBuf::from(&owner.root).join(&row.path).display().to_string();
        let (to, id) = (self.path.to_owned(), row.base.id().to_owned());
        Step::MoveRemote { from, to, id, is_folder: row.base.is_folder(), wanted: None }
    }

    fn kind(&self) -> ItemType {
        if self.trace.row.base.is_folder() { ItemType::Folder } else { ItemType::File }
    }
}

/// Separates a refusal, which is final, from a failure after which the request is repeated.
pub(super) fn verdict<T>(result: Result<T, CallError>) -> Result<Result<T, CallError>, CallError> {
    let is_final = |error: &CallError| {
        matches!(item_status(error), Some(400 | 403..=405 | 409..=423 | 507))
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
        trace.ids().filter_map(|id| Some(self.items.get(id)?.since)).max()
    }

    pub(super) fn has_released(&self, id: &str, claim: &Claim) -> bool {
        self.released.get(id).is_some_and(|it| it.since == claim.since)
    }

    /// Drops the claims whose moves did not happen.
    pub(super) fn withdraw(&mut self, ledger: &Ledger) -> Result<(), StateError> {
        let count = self.items.len();
        self.items.retain(|_, claim| claim.is_adopted);
        if self.items.len() < count { self.store(ledger) } else { Ok(()) }
    }

    /// Drops the claims that are acknowledged, and the acknowledgements of dropped claims.
    pub(super) fn prune(&mut self, ledger: &Ledger, now: i64) -> Result<(), StateError> {
        let (count, mut others) = (self.items.len() + self.released.len(), Vec::new());
        if count == 0 {
            return Ok(());
        }
        for other in ledger.others()? {
            others.push((other.owner()?.unwrap_or_default().share_id, Self::load(&other)?));
        }
        self.items.retain(|id, claim| {
            let mut sources = others.iter().filter(|it| it.0 == claim.from_share);
            now - claim.since < CLAIM_MS && sources.any(|it| !it.1.has_released(id, claim))
        });
        self.released.retain(|id, _| others.iter().any(|it| it.1.items.contains_key(id)));
        if self.items.len() + self.released.len() < count { self.store(ledger) } else { Ok(()) }
    }

    /// Returns the restored ids that no refused move keeps out of the trash.
    pub(super) fn temporary_restores(&self) -> impl Iterator<Item = &String> {
        let held = BTreeSet::from_iter(self.refused.values().flat_map(|it| &it.ids));
        self.restored.keys().filter(move |id| !held.contains(id))
    }

    /// Lets the originals of refused moves go, except for the paths that `is_unsent` accepts.
    pub(super) fn retain_refused(
        &mut self,
        ledger: &Ledger,
        is_unsent: impl Fn(&str) -> bool,
    ) -> Result<(), StateError> {
        let count = self.refused.len();
        self.refused.retain(|_, it| is_unsent(&it.path));
        if self.refused.len() < count { self.store(ledger) } else { Ok(()) }
    }

    fn record_refusal(&mut self, engine: &Engine, step: &Move<'_>, error: &CallError) {
        let Move { path, trace, disk, .. } = step;
        self.items.remove(trace.id());
        let earlier = self.refused.get(trace.id()).map(|it| it.since);
        if earlier.is_none() {
            engine.warn(message!(
                "{path} can only be uploaded as a new item, without its versions and links, \
                 because the server refused to move it: {error}",
                path,
                error = call_message(error)
            ));
        }
        if !trace.is_own {
            let refused = RefusedMove {
                since: earlier.unwrap_or(engine.world.wall().millis()),
                path: (*path).to_owned(),
                disk: disk.into(),
                inode: trace.row.base.inode(),
                ids: trace.ids().map(str::to_owned).collect(),
            };
            self.refused.insert(trace.id().to_owned(), refused);
        }
    }

    /// Makes the moves that are possible.
    pub(super) async fn relocate(
        &mut self,
        engine: &Engine,
        ledger: &Ledger,
        share_id: &str,
        moves: &[Move<'_>],
    ) -> Result<Relocation, Failure> {
        let (client, mut done) = (&engine.client, Relocation::default());
        let _lock = lock_share(engine, ledger, share_id).await?;
        let (moves, restores) = self.claim(engine, share_id, moves, &mut done.deleted).await?;
        if moves.is_empty() {
            return Ok(done);
        }
        self.store(ledger)?;
        for batch in Vec::from_iter(restores).chunks(IN_FLIGHT) {
            try_join_all(batch.iter().map(|(id, kind)| restore(client, *kind, id))).await?;
        }
        for batch in moves.chunks(IN_FLIGHT) {
            let results = try_join_all(batch.iter().map(|it| send(client, it))).await?;
            for (step, refusal) in batch.iter().zip(results) {
                match refusal {
                    None => engine.did(&step.as_step()),
                    // The source's deletion may overtake the move.
                    Some(error)
                        if error.code() == Some(ErrorCode::Trashed)
                            && !self.is_begun(step.trace) => {}
                    Some(error) => {
                        self.record_refusal(engine, step, &error);
                        continue;
                    }
                }
                done.moved.insert(step.path.to_owned());
            }
        }
        if done.moved.len() < moves.len() {
            self.store(ledger)?;
        }
        Ok(done)
    }

    /// Returns the moves that undo no change of another user, and what to restore for them.
    async fn claim<'m, 'a>(
        &mut self,
        engine: &Engine,
        share_id: &str,
        moves: &'m [Move<'a>],
        deleted: &mut BTreeSet<String>,
    ) -> Result<(Vec<&'m Move<'a>>, BTreeMap<String, ItemType>), CallError> {
        let (client, mut trash) = (&engine.client, Trash::default());
        let (mut claimed, mut restores) = (BTreeMap::new(), BTreeMap::new());
        for batch in moves.chunks(IN_FLIGHT) {
            let found =
                try_join_all(batch.iter().map(|it| fetch(client, it.kind(), it.trace.id())));
            for (step, found) in batch.iter().zip(found.await?) {
                let (trace, source) = (step.trace, step.trace.owner.share_id.as_str());
                let taker = trace.ids().find_map(|id| Some(self.released.get(id)?.share.as_str()));
                let from_share = match found.as_ref().map(share_of) {
                    _ if claimed.contains_key(step.path) || deleted.contains(step.path) => continue,
                    Ok(share) if share == share_id && self.since(trace).is_some() => source,
                    Ok(share) if Some(share) == taker => share,
                    // An item that left the base and still exists was excluded, or moved by others.
                    Ok(_) if trace.row.is_removed && !self.is_begun(trace) => continue,
                    Ok(share) if share == source => source,
                    Err(error) if error.code() == Some(ErrorCode::Trashed) => {
                        trash.list(client, [source, share_id, taker.unwrap_or(source)]).await?;
                        let nearest = trace.ids().find_map(|id| trash.entries.get_key_value(id));
                        // What the source deleted left its base before the claim.
                        let is_foreign = |since| {
                            !trace.row.is_removed
                                || trace.row.written_at >= since
                                || matches!(nearest, Some((_, None)))
                        };
                        if step.came_with_folder
                            && !self.items.contains_key(trace.id())
                            && self.since(trace).is_some_and(is_foreign)
                        {
                            deleted.insert(step.path.to_owned());
                            continue;
                        }
                        let Some((id, Some(deletion))) = nearest else { continue };
                        restores.insert(id.clone(), deletion.kind);
                        self.restored.insert(id.clone(), deletion.clone());
                        &deletion.share_id
                    }
                    Ok(_) | Err(_) => continue,
                };
                let claim = Claim {
                    since: engine.world.wall().millis(),
                    inode: trace.row.base.inode(),
                    source: trace.source.clone(),
                    from_share: from_share.to_owned(),
                    to_share: share_id.to_owned(),
                    is_adopted: false,
                };
                self.items.insert(trace.id().to_owned(), claim);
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
        let temporary = BTreeSet::from_iter(self.temporary_restores().cloned());
        let is_unclaimed = |id: &String| {
            temporary.contains(id) && self.items.get(id).is_none_or(|it| it.is_adopted)
        };
        let unclaimed = Vec::from_iter(self.restored.extract_if(.., |id, _| is_unclaimed(id)));
        if unclaimed.is_empty() {
            return Ok(());
        }
        for (id, deletion) in unclaimed {
            if is_unchanged(client, &id, &deletion).await?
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
    async fn list(&mut self, client: &Client, shares: [&str; 3]) -> Result<(), CallError> {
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
