//! Keeps the identity of items that come from another synced folder, or return to this one.
//!
//! In one pass the destination claims an item and moves it on the server. In their next passes the
//! destination takes over its base entries, and the source forgets them.

mod handover;
pub(crate) mod origin;
mod relocate;
mod restrict;
mod trace;

use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;
use std::sync::{Arc, PoisonError};

use api_sync_core::{Base, Inode, Local, Step, Trees, is_within, join, split};
use api_types::v1::folders::Target;
use node_base::plant::{self, Bug};
use node_base::{Duration, sha256};

use self::relocate::{Claims, Move, Relocation};
use self::trace::{Evidence, NewItem, Search, Trace, Traces};
use crate::failure::Failure;
use crate::host::{LockMode, OpenFile};
use crate::reconcile::folders::chain;
use crate::reconcile::history::History;
use crate::reconcile::pair::Pair;
use crate::reconcile::round::Round;
use crate::state::ledger::{Ledger, Owner, WRITE};
use crate::state::view::View;
use crate::state::{State, StateError};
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
    /// The paths that another folder has restored for a move, or has yet to upload.
    in_transit: BTreeSet<String>,
    /// Some of them should be free in a moment.
    is_waiting: bool,
    /// The ids, by path, of the items that came with a folder and are in the trash on the server.
    deleted: BTreeMap<String, String>,
    /// The latest pass left items to the next one.
    has_postponed: bool,
}

/// What happens to the traced items of a slice.
#[derive(Default)]
struct Decisions<'t> {
    moves: Vec<Move<'t>>,
    /// These paths wait for their folders to exist on the server, or for the next scan.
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
            in_transit: BTreeSet::new(),
            is_waiting: false,
            deleted: BTreeMap::new(),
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
        self.has_postponed &= !round.is_first;
        let traces = self.search(round).await?;
        // The contents of a deleted folder may have been in another slice.
        if self.adopt_deleted(&traces, &BTreeSet::new())? {
            return Ok(true);
        }
        let mut decisions = self.decide(round, &traces)?;
        let mut is_outdated = false;
        if !decisions.moves.is_empty() {
            self.state.check_anchor()?;
            let share_id = &self.pair.device.share_id;
            let Relocation { moved, deleted } =
                self.claims.relocate(engine, ledger, share_id, &decisions.moves).await?;
            for Move { path, trace, .. } in &decisions.moves {
                *self.attempts.entry(trace.id().to_owned()).or_default() += 1;
                self.unmovable.extend((!moved.contains(*path)).then(|| (*path).to_owned()));
            }
            is_outdated = self.adopt_deleted(&traces, &deleted)? || !moved.is_empty();
            decisions = self.decide(round, &traces)?;
        } else if !round.is_sliced && decisions.postponed.is_empty() {
            self.claims.withdraw(ledger)?;
        }
        if !round.is_sliced && !self.claims.refused.is_empty() {
            let Trees { local, base, .. } = &round.trees;
            let new = local.keys().filter(|path| !base.contains_key(*path));
            let unsent = BTreeSet::from_iter(new.flat_map(|path| chain(path)));
            self.claims.retain_refused(ledger, |path| unsent.contains(path))?;
        }
        self.claims.undo_restores(&engine.client, ledger).await?;
        if !is_outdated {
            restrict::inherit(engine, history, &round.trees, &decisions.origins).await?;
            self.has_postponed |= !decisions.postponed.is_empty();
            round.leave_out(&decisions.postponed);
            round.leave_out(&self.in_transit);
        }
        Ok(is_outdated)
    }

    /// Ends the round, which `is_complete` if nothing else is left to do. Returns whether arrivals
    /// alone need another round.
    pub(super) fn finish(mut self, is_complete: bool) -> Result<bool, StateError> {
        if is_complete && !self.has_postponed {
            self.claims.withdraw(self.state.ledger())?;
            self.claims.retain_refused(self.state.ledger(), |_| false)?;
            self.claims.prune(self.state.ledger(), self.engine.world.wall().millis())?;
        }
        let has_restores = self.claims.temporary_restores().next().is_some();
        Ok(is_complete && (self.has_postponed || self.is_waiting || has_restores))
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

    async fn publish(&self, history: &History) -> Result<(), StateError> {
        let (pair, state) = (self.pair, Arc::clone(self.state));
        let owner = Owner {
            root: pair.root.clone().into(),
            // Without it, a file that is dragged away counts as copied. A single file must not be
            // taken from its owner's folder.
            identity: state.folder()?.filter(|_| pair.file.is_none()).unwrap_or_default(),
            share_id: pair.device.share_id.clone(),
            folder_id: pair.folder_id.clone(),
            restricted: history.restrictions.known().map(str::to_owned).collect(),
            ..Owner::default()
        };
        let world = (*self.engine.world).clone();
        self.engine.world.blocking(move || state.publish(&world, owner)).await
    }

    async fn search(&self, round: &Round) -> Result<Traces, StateError> {
        let (Trees { local, base, .. }, root) = (&round.trees, self.pair.root.clone());
        let synced: BTreeSet<Inode> = base.values().map(Base::inode).collect();
        let new = local.iter().filter(|(_, local)| !synced.contains(&local.inode()));
        let items = Vec::from_iter(new.map(|(path, local): (&String, &Local)| NewItem {
            path: path.clone(),
            disk: root.join(round.scan.on_disk(path)),
            local: *local,
        }));
        if items.is_empty() || plant::on(Bug::CopyAcrossFolders) {
            return Ok(Traces::new());
        }
        let by_name = round.is_first || round.is_import;
        let names_since = self.state.seen()?.filter(|_| by_name).map(|at| at - NAMESAKE_MS);
        let search = Search { own: self.state.ledger().clone(), root, items, names_since };
        Ok(self.engine.world.blocking(move || search.run()).await?)
    }

    fn decide<'t>(&self, round: &Round, traces: &'t Traces) -> Result<Decisions<'t>, StateError> {
        let (view, trees, mut decisions) = (self.state.view()?, &round.trees, Decisions::default());
        let base = trees.base.values().filter(|_| !traces.is_empty());
        let mut taken: BTreeSet<&str> = base.map(Base::id).collect();
        let mut merged = BTreeSet::new();
        for (path, all) in traces {
            let occupant = trees
                .base
                .get(path)
                .filter(|_| !all.iter().any(|it| self.displaces(it, trees, path)));
            let is_adopted = |base: &Base| all.iter().any(|it| it.id() == base.id());
            if is_within(&decisions.postponed, path) || occupant.is_some_and(is_adopted) {
                continue;
            }
            if all.iter().any(|it| it.evidence == Evidence::Returned) {
                decisions.postponed.insert(path.clone());
                continue;
            }
            let is_free = occupant.is_none()
                && !is_within(&self.unmovable, path)
                && !is_within(&merged, path);
            let (mut origins, moves) = (Vec::new(), decisions.moves.len());
            let mut is_handled = false;
            for trace in all {
                let there = view.nodes.path(self.pair.root_id(), trace.id())?;
                let there = there.filter(|at| !is_within(&round.left_elsewhere, at));
                let synced = there.as_ref().map(|at| view.base(at)).transpose()?.flatten();
                let is_synced =
                    taken.contains(trace.id()) || synced.is_some_and(|it| it.id() == trace.id());
                if is_free && !is_synced && self.is_same_item(trace, all, there.is_some()) {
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

    /// A drag over a synced item is a save of that item. Returns whether this is a rename instead,
    /// which the user made in one folder before a drag separated the two items.
    fn displaces(&self, trace: &Trace, trees: &Trees, path: &str) -> bool {
        let occupant = &trees.base[path];
        let came_with_folder = chain(split(path).0)
            .filter_map(|at| self.claims.items.get(trees.base.get(at)?.id()))
            .any(|claim| claim.source == trace.source);
        let has_stayed =
            trace.is_own && trace.ids().skip(1).any(|id| self.claims.released.contains_key(id));
        trace.evidence == Evidence::Moved
            && trace.id() != occupant.id()
            && (has_stayed || came_with_folder || trace.successor == Some(occupant.inode()))
    }

    /// `all` has the traces of the same local item. `is_there` says whether the traced item is in
    /// this folder on the server.
    fn is_same_item(&self, trace: &Trace, all: &[Trace], is_there: bool) -> bool {
        // What left the base after its arrival, such as a conflict copy, does not arrive again.
        let has_left = |since| {
            all.iter().any(|it| it.is_own && it.id() == trace.id() && it.row.written_at > since)
        };
        let is_claimed = match self.claims.items.get(trace.id()) {
            Some(claim) => !claim.is_adopted,
            None => self.claims.since(trace).is_some_and(|since| !has_left(since)),
        };
        match trace.evidence {
            Evidence::Moved => is_claimed || !is_there,
            // The source may download the item between its restore and its move.
            Evidence::Replaced => is_claimed,
            Evidence::Inode | Evidence::Content | Evidence::Name | Evidence::Returned => false,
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
        // The planner frees the name, and then renames the item.
        let name = if trees.base.contains_key(path) { trace.id() } else { name };
        let known = trees
            .base
            .get(folder)
            .filter(|it| Some(it.inode()) == trees.local.get(folder).map(Local::inode));
        let target_folder_id = match known.map(Base::id) {
            _ if trees.remote.get(&join(folder, name)).is_some_and(|it| it.id() != trace.id()) => {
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
        let came_with_folder = split(&trace.row.path).1 == name
            && known.is_some_and(|it| Some(it) == trace.folders.first());
        let disk = self.pair.root.join(round.scan.on_disk(path));
        decisions.moves.push(Move { path, trace, target, disk, came_with_folder });
        Ok(false)
    }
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
