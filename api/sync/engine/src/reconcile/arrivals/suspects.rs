//! Finds the items that appeared or vanished on one side, and may be in another synced folder.
//!
//! A wrong suspicion costs only a joint plan. A missed one turns a move into a copy and a deletion.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use api_sync_core::{
    Arrival, Base, Cause, Departure, Inode, Local, Nominations, Notes, Remote, Trees, chain,
    changed_locally, split,
};
use futures_util::future::try_join_all;
use node_base::plant::{self, Bug};

use super::siblings::Sibling;
use super::trace::{Link, NewItem, Search, Trace, Traces};
use super::{IN_FLIGHT, handover, vanished};
use crate::failure::Failure;
use crate::local::scan::Scan;
use crate::local::search;
use crate::reconcile::observe::round::Round;
use crate::reconcile::pair::Pair;
use crate::remote::items;
use crate::state::ledger::{Owner, SEARCHING_SINCE};
use crate::state::{State, StateError};
use crate::transfer::engine::Engine;

/// How long before the previous scan an item may have left, in milliseconds.
const LEFT_WITHIN_MS: i64 = 10 * 60_000;

/// How many vanished items without local changes are looked up. Any other that was moved is
/// downloaded again.
const UNCHANGED_LOOKUPS_MAX: usize = 64;

#[derive(Default)]
pub(in crate::reconcile) struct Findings {
    /// What the new local items may come from.
    pub(super) traces: Traces,
    pub(in crate::reconcile) nominations: Nominations,
}

impl Findings {
    /// Returns the traces of the new items that have the inode of a synced or former one.
    pub(in crate::reconcile) fn moved(&self) -> impl Iterator<Item = (&String, &Trace)> {
        let all = self.traces.iter().flat_map(|(path, all)| all.iter().map(move |it| (path, it)));
        all.filter(|(_, it)| it.link <= Link::Inode && it.has_left)
    }

    /// Returns those of them that no folder syncs any more.
    pub(in crate::reconcile) fn deleted(&self) -> impl Iterator<Item = (&String, &Trace)> {
        let best = self.traces.iter().filter_map(|(path, all)| Some((path, all.first()?)));
        best.filter(|(_, it)| it.is_certain() && it.has_left && it.row.is_removed)
    }

    /// Returns the other synced folders that the traces lead to.
    pub(in crate::reconcile) fn sources(&self) -> BTreeMap<String, Arc<Owner>> {
        self.traces
            .values()
            .flatten()
            .map(|it| (it.source.clone(), Arc::clone(&it.owner)))
            .collect()
    }

    /// Nominates what the traces show to be more than a suspect.
    fn add_arrivals(&mut self) {
        for (path, trace) in
            self.traces.iter().flat_map(|(at, all)| all.iter().map(move |it| (at, it)))
        {
            if trace.link == Link::Returned {
                self.nominations.returned.insert(path.clone());
            } else if !trace.is_own && trace.link != Link::Suspected {
                let folders = trace.folders.iter().rev().map(|it| it.id().to_owned()).collect();
                let (former, base) = (trace.row.path.clone(), trace.row.base.clone());
                self.nominations.arrivals.push(Arrival {
                    path: path.clone(),
                    has_inode: trace.link <= Link::Inode,
                    from: Departure { cause: Cause::Missing, path: former, base, folders },
                    source: trace.source.clone(),
                    place: trace.owner.root.display().to_string(),
                });
            }
        }
    }
}

/// The search for one slice.
pub(in crate::reconcile) struct Inquiry<'a> {
    pub(in crate::reconcile) engine: &'a Engine,
    pub(in crate::reconcile) pair: &'a Pair,
    pub(in crate::reconcile) state: &'a Arc<State>,
    pub(in crate::reconcile) notes: &'a Notes,
    pub(in crate::reconcile) round: &'a Round,
}

impl Inquiry<'_> {
    pub(in crate::reconcile) async fn run(self) -> Result<Findings, Failure> {
        let (mut found, ledger) = (Findings::default(), self.state.ledger());
        let mut open = handover::load(self.state)?;
        open.retain(|it| ledger.sibling(&it.destination).size_and_time().is_some());
        for it in open {
            found.nominations.suspects.insert((it.destination, it.at.to_string(), it.from));
        }
        let is_idle = self.round.folders.is_empty() && found.nominations.suspects.is_empty();
        if is_idle || plant::on(Bug::CopyAcrossFolders) {
            return Ok(found);
        }
        self.new_here(&mut found).await?;
        found.nominations.strays = self.moved_into_excluded();
        found.add_arrivals();
        let others = ledger.others().map_err(StateError::from)?.into_iter();
        let others = Vec::from_iter(others.filter_map(|it| Sibling::of(it).ok().flatten()));
        let own = others.first().and_then(|_| Sibling::of(ledger.clone()).ok().flatten());
        let Some(own) = own else { return Ok(found) };
        self.nested(&others, &mut found);
        // No rename leads to another file system, which may be slow or unreachable.
        let volume = |it: &Sibling| it.owner.identity.split('.').next().map(str::to_owned);
        let is_beside = |it: &Sibling| it.root().parent() == own.root().parent();
        let is_reachable = |it: &&Sibling| {
            is_beside(it) || it.owner.identity.is_empty() || volume(it) == volume(&own)
        };
        let mut near = Vec::from_iter(others.iter().filter(is_reachable));
        let mut unkept = self.missing_here(&near, &mut found).await?;
        // A colleague's move does not reach into a one-off copy elsewhere on the disk.
        near.retain(|it| it.owner.is_continuous || is_beside(it));
        near.retain(|it| own.can_join(it).unwrap_or(false));
        if !near.is_empty() {
            self.vanished_there(&near, &mut found).await?;
            self.new_there(&near, &mut found).await?;
            self.missing_there(&near, &mut found).await?;
            // A colleague has moved these to the share of another folder.
            let moved = BTreeSet::from_iter(found.nominations.suspects.iter().map(|it| &*it.1));
            unkept.retain(|path, _| moved.contains(self.round.trees.base[path].id()));
            found.nominations.strays.append(&mut unkept);
        }
        for other in &others {
            let name = other.ledger.name();
            if found.nominations.suspects.iter().any(|it| it.0 == name)
                && !own.can_join(other).unwrap_or(true)
            {
                found.nominations.suspects.retain(|it| it.0 != name);
            }
        }
        Ok(found)
    }

    async fn new_here(&self, found: &mut Findings) -> Result<(), StateError> {
        let (round, root, view) = (self.round, self.pair.root.clone(), self.state.view()?);
        let Trees { local, base, .. } = &round.trees;
        let synced: BTreeSet<Inode> = base.values().map(Base::inode).collect();
        let new = local.iter().filter(|(_, local)| !synced.contains(&local.inode()));
        let items = Vec::from_iter(new.map(|(path, local): (&String, &Local)| NewItem {
            path: path.clone(),
            disk: root.join(round.scan.on_disk(path)),
            local: *local,
        }));
        if items.is_empty() {
            return Ok(());
        }
        let by_name = round.is_first || round.is_import;
        let names_since = self.state.seen()?.filter(|_| by_name).map(|at| at - LEFT_WITHIN_MS);
        let search = Search { own: self.state.ledger().clone(), root, items, names_since };
        let (traces, sent) = self.engine.world.blocking(move || search.run()).await?;
        found.traces = traces;
        found.nominations.suspects.extend(sent);
        let own = found.traces.values().flatten().filter(|it| it.is_own).map(Trace::id);
        let excluded = view.find_excluded(&own.collect())?;
        let excluded = BTreeSet::from_iter(excluded.values().map(Base::id));
        for (path, all) in &mut found.traces {
            let is_save = base.contains_key(path);
            for trace in all.iter_mut().filter(|it| it.has_left) {
                // An excluded item is outside this folder's trees, like that of another folder.
                trace.is_own &= !excluded.contains(trace.id());
                let is_suspect = match trace.link {
                    Link::Moved if trace.is_own => {
                        !is_save && view.nodes.get(trace.id())?.is_none()
                    }
                    Link::Moved => true,
                    Link::Inode => !trace.row.is_removed || excluded.contains(trace.id()),
                    Link::Content | Link::Suspected => !is_save && !trace.row.is_removed,
                    Link::Returned => false,
                };
                // A save changes the inode, which the next joint plan records.
                let clue = || format!("{} {}", trace.id(), local[path].inode().number);
                let suspect = || (trace.source.clone(), clue(), path.clone());
                found.nominations.suspects.extend(is_suspect.then(suspect));
            }
        }
        Ok(())
    }

    /// Returns the items that were moved into an excluded folder. They move when it is included.
    fn moved_into_excluded(&self) -> BTreeMap<String, String> {
        let Round { trees, selection, .. } = self.round;
        let now_at = |path: &str| {
            let inode = trees.base.get(path).filter(|_| !trees.local.contains_key(path))?.inode();
            trees.left_here.get(&inode)
        };
        let any = |_: &&Remote| !trees.left_here.is_empty();
        let there = BTreeSet::from_iter(trees.remote.values().take_while(any).map(Remote::id));
        let stray = |(path, base): (&String, &Base)| {
            let to = there.contains(base.id()).then(|| now_at(path))??;
            (!selection.takes_folder(split(to).0) && now_at(split(path).0).is_none())
                .then(|| (path.clone(), to.into()))
        };
        trees.base.iter().filter_map(stray).collect()
    }

    fn nested(&self, others: &[Sibling], found: &mut Findings) {
        let (trees, parent) = (&self.round.trees, self.pair.root.parent());
        let is_beside = |it: &&Sibling| it.owner.is_continuous && it.root().parent() == parent;
        let beside = others.iter().filter(is_beside).filter(|it| it.owner.root_inode.born != 0);
        let roots = BTreeMap::from_iter(beside.map(|it| (it.owner.root_inode, it.root())));
        for (path, local) in &trees.local {
            if let Some(root) = roots.get(&local.inode())
                && trees.base.get(path).is_none_or(|it| it.inode() != local.inode())
            {
                found.nominations.nested.insert(path.clone(), root.display().to_string());
            }
        }
    }

    /// Returns the places of the items that it has found, and that have also left this share.
    async fn missing_here(
        &self,
        others: &[&Sibling],
        found: &mut Findings,
    ) -> Result<BTreeMap<String, String>, StateError> {
        let (Round { trees, scan, is_first, .. }, ledger) = (self.round, self.state.ledger());
        let is_restricted = |path: &str| {
            chain(path)
                .filter_map(|it| trees.base.get(it))
                .any(|it| self.notes.is_restricted(it.id()))
        };
        let missing =
            Arc::new(search::MissingItems::of(scan, &trees.base).with_restricted(is_restricted));
        let mut unkept = BTreeMap::new();
        if !is_first || missing.is_empty() {
            return Ok(unkept);
        }
        let stored: Option<i64> = ledger.load(SEARCHING_SINCE)?;
        let since = stored.or(self.state.seen()?).unwrap_or_default();
        let mut has_found = false;
        for other in others.iter().filter(|it| !it.root().starts_with(&self.pair.root)) {
            let sightings = self.sightings(other, &missing, since).await?;
            // All of them wait if the joint plan is postponed.
            if let Some(it) = sightings.iter().find(|it| !it.is_certain) {
                let place = it.disk.to_string_lossy();
                let suspect =
                    |path: &String| (other.ledger.name(), place.to_string(), path.clone());
                found.nominations.suspects.extend(missing.restricted.iter().map(suspect));
            }
            for it in sightings {
                let place = it.disk.to_string_lossy().into_owned();
                found.nominations.suspects.insert((other.ledger.name(), place, it.path.clone()));
                let is_kept = self.state.view()?.nodes.get(trees.base[&it.path].id())?.is_some();
                if it.is_certain && !trees.local.contains_key(&it.path) {
                    let strays = if is_kept { &mut found.nominations.strays } else { &mut unkept };
                    strays.insert(it.path, it.disk.display().to_string());
                }
                has_found = true;
            }
        }
        if has_found != stored.is_some() {
            ledger.store(SEARCHING_SINCE, &has_found.then_some(since))?;
        }
        Ok(unkept)
    }

    async fn vanished_there(
        &self,
        others: &[&Sibling],
        found: &mut Findings,
    ) -> Result<(), StateError> {
        let Trees { local, base, .. } = &self.round.trees;
        let is_new = |(path, now): &(&String, &Local)| {
            matches!(now, Local::File(it) if it.stamp.size > 0) && !base.contains_key(*path)
        };
        let new = Vec::from_iter(local.iter().filter(is_new).map(|it| it.0));
        let since = self.state.seen()?.unwrap_or_default() - LEFT_WITHIN_MS;
        for other in others {
            if new.is_empty() || other.owner.restricted.is_empty() {
                continue;
            }
            let (ledger, root, ids) =
                (other.ledger.clone(), other.root().to_owned(), other.owner.restricted.clone());
            let find = move || vanished::find(&ledger, &root, &ids, since);
            if let Some(id) = self.engine.world.blocking(find).await? {
                // This is no id, which would show that the item was seen twice.
                let suspect =
                    |path: &&String| (other.ledger.name(), format!("like {id}"), (*path).clone());
                found.nominations.suspects.extend(new.iter().map(suspect));
            }
        }
        Ok(())
    }

    async fn new_there(&self, others: &[&Sibling], found: &mut Findings) -> Result<(), StateError> {
        let Trees { remote, base, .. } = &self.round.trees;
        let mut new = BTreeMap::from_iter(remote.iter().map(|(path, it)| (it.id(), path)));
        for base in base.values() {
            new.remove(base.id());
        }
        let mut former = Vec::new();
        for other in others {
            for (id, row) in other.ledger.latest(new.keys().copied())? {
                let path = new[&*id].clone();
                found.nominations.suspects.insert((other.ledger.name(), id, path));
                former.push((other.root(), row));
            }
        }
        if self.state.view()?.has_excluded()? {
            let own = self.state.ledger().latest(new.keys().copied())?.into_values();
            former.extend(own.map(|row| (&*self.pair.root, row)));
        }
        former.retain(|(root, row)| {
            let now = || self.pair.host.inode_and_mtime(&root.join(&row.path));
            row.is_removed && now().is_none_or(|it| it.0 != row.base.inode())
        });
        let taken = former.into_iter().map(|(_, row)| (new[row.base.id()].clone(), row.base));
        self.taken_from_excluded(&taken.collect(), others, found).await
    }

    /// Looks for the old copies of items that are new on the server. No scan notices that an item
    /// has left an excluded folder, and a download would undo that drag.
    async fn taken_from_excluded(
        &self,
        items: &BTreeMap<String, Base>,
        others: &[&Sibling],
        found: &mut Findings,
    ) -> Result<(), StateError> {
        let Some(born) = items.values().map(|it| it.inode().born).min() else { return Ok(()) };
        let missing = Arc::new(search::MissingItems::of(&Scan::default(), items));
        for other in others {
            for it in self.sightings(other, &missing, born / 1_000_000).await? {
                let place = it.disk.to_string_lossy().into_owned();
                found.nominations.suspects.insert((other.ledger.name(), place, it.path));
            }
        }
        Ok(())
    }

    /// Returns what may be the missing items in another folder, unless it has synced them.
    async fn sightings(
        &self,
        other: &Sibling,
        missing: &Arc<search::MissingItems>,
        since: i64,
    ) -> Result<Vec<search::Sighting>, StateError> {
        let (host, missing) = (self.pair.host.clone(), Arc::clone(missing));
        let (top, own) = (other.root().to_owned(), self.pair.root.clone());
        let find = move || missing.find(&host, top, &own, since - LEFT_WITHIN_MS);
        let mut sightings = self.engine.world.blocking(find).await;
        let synced = other.ledger.synced_inodes(sightings.iter().map(|it| it.inode))?;
        sightings.retain(|it| !synced.contains(&it.inode));
        Ok(sightings)
    }

    /// Asks the server where vanished items are. The feed shows a move as a deletion.
    async fn missing_there(
        &self,
        others: &[&Sibling],
        found: &mut Findings,
    ) -> Result<(), Failure> {
        let trees @ Trees { remote, base, .. } = &self.round.trees;
        let there = BTreeSet::from_iter(remote.values().map(Remote::id));
        let is_gone = |it: &Base| !it.id().is_empty() && !there.contains(it.id());
        let mut gone = Vec::from_iter(base.iter().filter(|it| is_gone(it.1)));
        let changed = if gone.is_empty() { BTreeSet::new() } else { changed_locally(trees) };
        let mut lookups = 0..UNCHANGED_LOOKUPS_MAX;
        gone.retain(|(path, _)| {
            changed.contains(path.as_str())
                || !base.get(split(path).0).is_some_and(is_gone) && lookups.next().is_some()
        });
        // The same for what was taken out of an excluded folder.
        let taken = found.deleted().filter(|it| !it.1.is_own).take(UNCHANGED_LOOKUPS_MAX);
        let taken = Vec::from_iter(taken.map(|(path, it)| (path.clone(), it.row.base.clone())));
        gone.extend(taken.iter().map(|(path, base)| (path, base)));
        for batch in gone.chunks(IN_FLIGHT) {
            let client = &self.engine.client;
            let fetch = |id| async move { items::if_readable(client.item(id).await) };
            let requests = Vec::from_iter(batch.iter().map(|it| fetch(it.1.id())));
            for ((path, was), item) in batch.iter().zip(try_join_all(requests).await?) {
                let share = item.as_ref().map(items::share_id);
                for other in others.iter().filter(|it| Some(&*it.owner.share_id) == share) {
                    found.nominations.suspects.insert((
                        other.ledger.name(),
                        was.id().into(),
                        (*path).clone(),
                    ));
                }
            }
        }
        Ok(())
    }
}
