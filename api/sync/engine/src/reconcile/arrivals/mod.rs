//! Keeps the identity of items that come from another synced folder, or return to this one.
//!
//! The destination does all the work. One pass claims an item and moves it on the server. The next
//! finds it in the server's tree and takes over its base entry, so the planner sees only what
//! changed on the way.

mod recall;
mod relocate;
mod restrict;
mod trace;

use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;
use std::sync::{Arc, PoisonError};

use api_client::CallError;
use api_sync_core::{Base, Inode, Local, RemoteFile, Step, Trees, is_within, split};
use api_types::v1::folders::Target;
use futures_util::future::try_join_all;
use node_base::plant::{self, Bug};
use node_base::{Duration, sha256};

use self::relocate::{Claims, Move, verdict};
use self::trace::{Evidence, NewItem, Search, Trace, Traces};
use crate::failure::Failure;
use crate::host::{LockMode, OpenFile};
use crate::reconcile::history::History;
use crate::reconcile::pair::Pair;
use crate::reconcile::round::Round;
use crate::state::ledger::{Ledger, Owner, WRITE};
use crate::state::view::View;
use crate::state::{Chunk, Edit, State, StateError};
use crate::transfer::engine::Engine;

const IN_FLIGHT: usize = 8;
/// How long deletions wait for another folder to claim their items.
const DELETION_DELAY: Duration = Duration::from_secs(1);
const LOCK_POLL: Duration = Duration::from_millis(100);
/// How long before the previous scan a namesake may have been removed, in milliseconds.
const NAMESAKE_MS: i64 = 10 * 60_000;
/// How often a round sends the move of one item.
const ATTEMPTS_MAX: usize = 3;

/// The arrivals of one round.
pub(super) struct Arrivals<'a> {
    engine: &'a Engine,
    pair: &'a Pair,
    state: &'a Arc<State>,
    claims: Claims,
    /// How often each id was moved.
    attempts: BTreeMap<String, usize>,
    /// The paths that are uploaded as new items, with everything below them.
    unmovable: BTreeSet<String>,
    /// The latest pass left items to the next one.
    has_postponed: bool,
}

/// What happens to the traced items of a slice.
#[derive(Default)]
struct Decisions<'t> {
    /// These are in the server's tree, and need their base entries.
    arrived: Vec<(&'t str, &'t Trace, Option<RemoteFile>)>,
    moves: Vec<Move<'t>>,
    /// These paths wait for their folders to exist on the server.
    postponed: BTreeSet<String>,
    /// The items of other folders that an upload would come from.
    origins: Vec<(&'t str, &'t Trace)>,
}

impl<'a> Arrivals<'a> {
    pub(super) fn new(
        engine: &'a Engine,
        pair: &'a Pair,
        state: &'a Arc<State>,
    ) -> Result<Self, StateError> {
        let (claims, attempts) = (Claims::load(state.ledger())?, BTreeMap::new());
        Ok(Self {
            engine,
            pair,
            state,
            claims,
            attempts,
            unmovable: BTreeSet::new(),
            has_postponed: false,
        })
    }

    /// Handles the arrivals of a slice before planning. Returns whether its trees are outdated.
    pub(super) async fn receive(
        &mut self,
        round: &mut Round,
        history: &mut History,
    ) -> Result<bool, Failure> {
        let (engine, ledger) = (self.engine, self.state.ledger());
        if round.is_first {
            self.has_postponed = false;
            self.publish(history).await?;
            if self.recall(&round.trees, history)? {
                return Ok(true);
            }
        }
        let traces = self.search(round).await?;
        let mut decisions = self.decide(round, &traces)?;
        let mut is_outdated = self.adopt(round, &decisions.arrived).await?;
        if !decisions.arrived.is_empty() {
            // What was put into an arrived folder can follow now.
            decisions = self.decide(round, &traces)?;
        }
        if !decisions.moves.is_empty() {
            self.state.check_anchor()?;
            let share_id = &self.pair.device.share_id;
            let moved = self.claims.relocate(engine, ledger, share_id, &decisions.moves).await?;
            for Move { path, trace, .. } in &decisions.moves {
                *self.attempts.entry(trace.id().to_owned()).or_default() += 1;
                self.unmovable.extend((!moved.contains(*path)).then(|| (*path).to_owned()));
            }
            is_outdated |= !moved.is_empty();
            decisions = self.decide(round, &traces)?;
        }
        self.claims.undo_restores(&engine.client, ledger).await?;
        if !is_outdated {
            restrict::inherit(engine, history, &round.trees, &decisions.origins).await?;
            self.has_postponed |= !decisions.postponed.is_empty();
            round.leave_out(&decisions.postponed);
        }
        Ok(is_outdated)
    }

    /// Ends the round, which `is_complete` if nothing else is left to do. Returns whether arrivals
    /// alone need another round.
    pub(super) fn finish(mut self, is_complete: bool) -> Result<bool, StateError> {
        let Claims { items, recalled, .. } = &mut self.claims;
        if is_complete && !self.has_postponed && items.len() + recalled.len() > 0 {
            items.clear();
            recalled.clear();
            self.claims.store(self.state.ledger())?;
        }
        Ok(is_complete && self.has_postponed)
    }

    /// Returns whether a plan's deletions wait, because another folder may be about to claim them.
    pub(super) fn delays_deletions(&self, steps: &[Step]) -> bool {
        let (memory, now) = (&self.pair.memory, self.engine.world.now());
        let may_be_moves = memory.watcher.is_some()
            && steps.iter().any(|step| matches!(step, Step::DeleteRemote { .. }))
            && self.state.ledger().others().is_ok_and(|all| all.iter().any(Ledger::is_syncing));
        let mut since = memory.deleting_since.lock().unwrap_or_else(PoisonError::into_inner);
        *since = may_be_moves.then(|| since.unwrap_or(now));
        since.is_some_and(|since| now.since(since) < DELETION_DELAY)
    }

    /// Turns the items of [`recall::taken_along`] into arrivals. Returns whether there are any.
    fn recall(&mut self, trees: &Trees, history: &mut History) -> Result<bool, StateError> {
        let items = recall::taken_along(self.state, trees)?;
        if items.is_empty() {
            return Ok(false);
        }
        self.claims.recalled.extend(items.values().cloned());
        self.claims.store(self.state.ledger())?;
        let (paths, mut base) = (BTreeSet::from_iter(items.into_keys()), trees.base.clone());
        base.retain(|path, it| it.is_folder() || is_within(&paths, path));
        history.unlink(&base);
        let forgotten = paths.into_iter().map(|path| Edit::Forget { path });
        self.state.write(&Vec::from_iter(forgotten.chain(history.take_edits())))?;
        Ok(true)
    }

    async fn publish(&self, history: &History) -> Result<(), StateError> {
        let (pair, state) = (self.pair, Arc::clone(self.state));
        let owner = Owner {
            root: pair.root.clone().into(),
            identity: state.folder()?.unwrap_or_default(),
            share_id: pair.device.share_id.clone(),
            folder_id: pair.folder_id.clone(),
            restricted: history.restrictions.known().map(str::to_owned).collect(),
            ..Owner::default()
        };
        let world = (*self.engine.world).clone();
        self.engine.world.blocking(move || state.publish(&world, owner)).await
    }

    async fn search(&self, round: &Round) -> Result<Traces, StateError> {
        let (Trees { local, remote, base, .. }, root) = (&round.trees, self.pair.root.clone());
        let synced: BTreeSet<Inode> = base.values().map(Base::inode).collect();
        let position = |path: &str| {
            let there = remote.get(path).filter(|_| !self.claims.items.is_empty())?;
            Some((there.id().to_owned(), local.get(split(path).0)?.inode()))
        };
        let new = local.iter().filter(|(_, local)| !synced.contains(&local.inode()));
        let items = Vec::from_iter(new.map(|(path, local): (&String, &Local)| NewItem {
            path: path.clone(),
            disk: root.join(round.scan.on_disk(path)),
            local: *local,
            position: position(path),
        }));
        if items.is_empty() || plant::on(Bug::CopyAcrossFolders) {
            return Ok(Traces::new());
        }
        let names_since = self.state.seen()?.filter(|_| round.is_first).map(|at| at - NAMESAKE_MS);
        let search = Search { own: self.state.ledger().clone(), root, items, names_since };
        Ok(self.engine.world.blocking(move || search.run()).await?)
    }

    fn decide<'t>(&self, round: &Round, traces: &'t Traces) -> Result<Decisions<'t>, StateError> {
        let (view, trees, mut decisions) = (self.state.view()?, &round.trees, Decisions::default());
        let base = trees.base.values().filter(|_| !traces.is_empty());
        let mut taken: BTreeSet<&str> = base.map(Base::id).collect();
        let by_position = traces.values().flatten().filter(|it| it.evidence == Evidence::Position);
        let saved: BTreeSet<&str> = by_position.map(Trace::id).collect();
        let mut merged = BTreeSet::new();
        for (path, all) in traces {
            let is_adopted = |base: &Base| all.iter().any(|it| it.id() == base.id());
            if is_within(&decisions.postponed, path) || trees.base.get(path).is_some_and(is_adopted)
            {
                continue;
            }
            let is_free = !trees.base.contains_key(path)
                && !is_within(&self.unmovable, path)
                && !is_within(&merged, path);
            let (mut origins, moves) = (Vec::new(), decisions.moves.len());
            let mut is_handled = false;
            for trace in all {
                let there = view.nodes.path(self.pair.root_id(), trace.id())?;
                let synced = there.as_ref().map(|at| view.base(at)).transpose()?.flatten();
                let is_synced =
                    taken.contains(trace.id()) || synced.is_some_and(|it| it.id() == trace.id());
                let is_backup = trace.evidence != Evidence::Position && saved.contains(trace.id());
                if is_free
                    && !is_synced
                    && !is_backup
                    && self.is_same_item(trace, all, there.is_some())
                {
                    is_handled =
                        self.place(&view, round, (path, trace), there.as_deref(), &mut decisions)?;
                    if is_handled {
                        taken.insert(trace.id());
                        break;
                    }
                }
                // A copy of an item that is synced here, or an ordinary save, comes from nowhere.
                let is_unrelated = (is_synced && trace.evidence > Evidence::Inode)
                    || (trace.evidence == Evidence::Name && trees.base.contains_key(path));
                if !trace.is_own && !is_unrelated && there.as_ref() != Some(path) {
                    origins.push((path.as_str(), trace));
                }
            }
            if !is_handled && decisions.moves.len() == moves {
                // Moved into another folder of this name, its contents would lose its restrictions.
                if trees.remote.contains_key(path)
                    && origins.iter().any(|it| it.1.evidence <= Evidence::Inode)
                {
                    merged.insert(path.clone());
                }
                decisions.origins.append(&mut origins);
            }
        }
        Ok(decisions)
    }

    /// `all` has the traces of the same local item. `is_there` says whether the traced item is in
    /// this folder on the server.
    fn is_same_item(&self, trace: &Trace, all: &[Trace], is_there: bool) -> bool {
        // What left the base after its arrival, such as a conflict copy, does not arrive again.
        let has_left = |since| {
            all.iter().any(|it| it.is_own && it.id() == trace.id() && it.row.written_at > since)
        };
        let is_claimed = self.claims.since(trace).is_some_and(|since| !has_left(since));
        match trace.evidence {
            Evidence::Moved => is_claimed || !is_there,
            // The source may download the item between its restore and its move.
            Evidence::Replaced | Evidence::Position => is_claimed,
            Evidence::Inode => is_claimed && is_there,
            Evidence::Content | Evidence::Name => false,
        }
    }

    /// Decides how an item gets to `path` from its path on the server. Returns whether the other
    /// traces are needless. After a move they are not, since only the server knows the right one.
    fn place<'t>(
        &self,
        view: &View,
        round: &Round,
        (path, trace): (&'t str, &'t Trace),
        there: Option<&str>,
        decisions: &mut Decisions<'t>,
    ) -> Result<bool, StateError> {
        let (trees, (folder, name)) = (&round.trees, split(path));
        let parent = trace.folders.first().map(Base::inode);
        let came_with_folder = split(&trace.row.path).1 == name
            && parent.is_some_and(|it| Some(it) == trees.local.get(folder).map(Local::inode))
            && (trees.base.contains_key(folder)
                || decisions.arrived.binary_search_by_key(&folder, |it| it.0).is_ok());
        if there.is_some_and(|there| there == path || came_with_folder) {
            let file = view.nodes.get(trace.id())?.and_then(|node| node.file);
            decisions.arrived.push((path, trace, file));
            return Ok(true);
        }
        let known = trees
            .base
            .get(folder)
            .filter(|it| Some(it.inode()) == trees.local.get(folder).map(Local::inode));
        let target_folder_id = match known.map(Base::id) {
            _ if trees.remote.contains_key(path) || trace.evidence == Evidence::Inode => {
                return Ok(false);
            }
            _ if folder.is_empty() => self.pair.folder_id.clone(),
            // Only an upload brings back a folder that was deleted on the server.
            Some(id) if view.nodes.get(id)?.is_none() => return Ok(false),
            id => id.filter(|id| round.folder_id(folder) == Some(id)).map(str::to_owned),
        };
        let is_exhausted = self.attempts.get(trace.id()).is_some_and(|it| *it >= ATTEMPTS_MAX);
        if is_exhausted || target_folder_id.is_none() && !folder.is_empty() {
            decisions.postponed.extend(there.into_iter().chain([path]).map(str::to_owned));
            return Ok(true);
        }
        let target_share_id = Some(self.pair.device.share_id.clone());
        let target = Target { target_folder_id, target_share_id, name: Some(name.to_owned()) };
        decisions.moves.push(Move { path, trace, target });
        Ok(false)
    }

    /// Stores the base entries of arrived items. Returns whether the slice must be loaded again.
    async fn adopt(
        &self,
        round: &mut Round,
        arrived: &[(&str, &Trace, Option<RemoteFile>)],
    ) -> Result<bool, Failure> {
        let (mut edits, mut is_outdated) = (Vec::new(), false);
        for batch in arrived.chunks(IN_FLIGHT) {
            let chunks =
                batch.iter().map(|it| base_chunks(self.engine, &it.1.row.base, it.2.as_ref()));
            for (&(path, trace, _), chunks) in batch.iter().zip(try_join_all(chunks).await?) {
                let mut base = trace.row.base.clone();
                if let Base::File(file) = &mut base {
                    // The local file may be the only copy of a version that the server lacks.
                    if chunks.is_none() {
                        continue;
                    }
                    // As in a scan, a later change time has the content compared.
                    let is_touched =
                        round.scan.seen.get(path).is_some_and(|it| {
                            it.stamp == file.stamp && it.noted >= trace.synced_at
                        });
                    file.stamp.modified = file.stamp.modified.wrapping_add(is_touched.into());
                }
                is_outdated |= round.trees.remote.get(path).is_none_or(|it| it.id() != base.id());
                round.trees.base.insert(path.to_owned(), base.clone());
                edits.push(Edit::Base { path: path.to_owned(), base, chunks });
            }
        }
        self.state.write(&edits)?;
        Ok(is_outdated)
    }
}

/// Returns the chunks of a file's base version, if the server has that version.
async fn base_chunks(
    engine: &Engine,
    base: &Base,
    remote: Option<&RemoteFile>,
) -> Result<Option<Vec<Chunk>>, CallError> {
    let (Base::File(base), Some(remote)) = (base, remote) else { return Ok(None) };
    let (number, size, checksum) = if base.version_id == remote.version_id {
        (None, remote.size, remote.checksum)
    } else {
        let versions = verdict(engine.client.versions(&base.id).await)?.unwrap_or_default();
        let Some(old) = versions.iter().find(|it| it.id == base.version_id) else {
            return Ok(None);
        };
        (Some(old.version_number), old.size, old.checksum_sha256.map(|hash| hash.0))
    };
    Ok(verdict(engine.pieces(&base.id, number, size, checksum).await)?.ok())
}

/// Keeps the synced folders of one share from moving an item between the last check of its deletion
/// and the deletion. The server itself refuses to delete an item that has left the share.
pub(super) async fn lock_share(
    engine: &Engine,
    ledger: &Ledger,
    share_id: &str,
) -> Result<Option<Box<dyn OpenFile>>, StateError> {
    let has_share =
        |it: &Ledger| it.owner().ok().flatten().is_some_and(|it| it.share_id == share_id);
    if !ledger.others()?.iter().any(has_share) {
        return Ok(None);
    }
    let path = ledger.path.with_file_name(format!("{}.moves", sha256(share_id.as_bytes())));
    let file = ledger.host.files().open(&path, WRITE)?;
    loop {
        match file.lock(LockMode::TryExclusive) {
            Err(error) if error.kind() == ErrorKind::WouldBlock => {
                engine.world.sleep(LOCK_POLL).await
            }
            other => return Ok(other.map(|()| Some(file))?),
        }
    }
}
