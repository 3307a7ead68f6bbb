//! Keeps departures across rounds: briefly to recognize a save that a round interrupted, and for
//! months if the item was restricted.

use std::collections::{BTreeMap, BTreeSet};

use api_sync_core::{Base, Cause, Departure, Inode, Lineage, Options, Stage, Trees, departures};
use api_sync_core::{Local, is_draft_of, join, split};
use node_base::save_names::{is_backup_of, originals};

use crate::failure::Failure;
use crate::reconcile::answers::consists_of;
use crate::reconcile::pair::Pair;
use crate::reconcile::round::Round;
use crate::reconcile::successors;
use crate::remote::restrictions::Restrictions;
use crate::state::records::DepartureRecord;
use crate::state::{Edit, State, StateError};
use crate::transfer::engine::Engine;

/// The longest time between the steps of one save.
const SAVE_MS: i64 = 5 * 60_000;
const RESTRICTED_MS: i64 = 90 * 24 * 3_600_000;
/// Beyond this many records, the oldest are dropped after a round without failures.
const RECORDS_MAX: usize = 100_000;
/// How many new files in one folder are considered as drafts of a deleted one.
const DRAFTS_MAX: usize = 64;

pub(super) struct History {
    pub(super) restrictions: Restrictions,
    /// The ids of the items that this round has found in the server's trash.
    pub(super) trashed: BTreeSet<String>,
    records: BTreeMap<String, DepartureRecord>,
    /// The keys of the departures that the latest pass saw.
    seen: BTreeSet<String>,
    edits: Vec<Edit>,
    /// When the round began, in milliseconds.
    now: i64,
}

fn key(Departure { base, cause, path, .. }: &Departure) -> String {
    let Inode { number, born } = base.inode();
    format!("{} {number} {born} {} {path}", base.id(), *cause as u8)
}

/// Returns the ids of the synced files that have a new backup beside them.
fn backed_up(trees: &Trees) -> impl Iterator<Item = &str> {
    let new = trees.local.keys().filter(|path| !trees.base.contains_key(*path));
    let paths = new.map(|path| split(path)).flat_map(|(folder, name)| {
        let names = originals(name).into_iter().filter(move |it| is_backup_of(name, it));
        names.map(move |it| join(folder, &it))
    });
    paths.filter_map(|path| trees.remote.get(&path)).filter(|it| !it.is_folder()).map(|it| it.id())
}

impl History {
    pub(super) fn load(state: &State, now: i64) -> Result<Self, StateError> {
        let (restrictions, records) = (Restrictions::load(state)?, state.departures()?);
        let (trashed, seen, edits) = Default::default();
        Ok(Self { restrictions, trashed, records, seen, edits, now })
    }

    pub(super) fn take_edits(&mut self) -> Vec<Edit> {
        self.edits.extend(self.restrictions.take_edits());
        std::mem::take(&mut self.edits)
    }

    /// Returns whether the latest pass saw a departure.
    pub(super) fn has_seen_any(&self) -> bool {
        !self.seen.is_empty()
    }

    pub(super) fn add(&mut self, departure: Departure, drafts: Vec<Inode>) {
        self.insert(departure, drafts, Stage::New);
    }

    /// Records that an item which the server has deleted is in another folder here. Such a record
    /// has no path.
    pub(super) fn add_orphan(&mut self, base: Base) {
        let departure =
            Departure { cause: Cause::Superseded, path: String::new(), base, folders: Vec::new() };
        self.insert(departure, Vec::new(), Stage::Past);
    }

    pub(super) fn is_orphan(&self, id: &str) -> bool {
        let mut records = self.records.range(format!("{id} ")..format!("{id}!"));
        records.any(|(_, it)| it.departure.path.is_empty())
    }

    /// Returns the ids of the folders that an item was in when the server lost it.
    pub(super) fn former_folders(&self, id: &str) -> impl Iterator<Item = &str> {
        let records = self.records.range(format!("{id} ")..format!("{id}!"));
        let lost = records.map(|(_, it)| &it.departure).filter(|it| it.cause == Cause::Unlinked);
        lost.filter_map(|it| it.folders.last().map(String::as_str))
    }

    fn insert(&mut self, departure: Departure, drafts: Vec<Inode>, stage: Stage) {
        self.store(DepartureRecord { departure, drafts, at: self.now, stage, chunks: Vec::new() });
    }

    fn store(&mut self, record: DepartureRecord) {
        let key = key(&record.departure);
        self.edits.push(Edit::Departure { key: key.clone(), record: Some(record.clone()) });
        self.records.insert(key, record);
    }

    /// Records the restricted entries of a base that is about to be discarded.
    pub(super) fn unlink(&mut self, base: &BTreeMap<String, Base>) {
        self.unlink_at(base, Stage::New);
    }

    /// The same for entries that another synced folder has taken.
    pub(super) fn hand_over(&mut self, base: &BTreeMap<String, Base>) {
        self.unlink_at(base, Stage::Past);
    }

    fn unlink_at(&mut self, base: &BTreeMap<String, Base>, stage: Stage) {
        for path in base.keys() {
            let departure = Departure::new(base, path, Cause::Unlinked);
            if departure.ids().any(|id| self.restrictions.contains(id)) {
                self.insert(departure, Vec::new(), stage);
            }
        }
    }

    /// Records the departures of a slice.
    pub(super) async fn observe(
        &mut self,
        (engine, pair, state): (&Engine, &Pair, &State),
        is_on_server: impl Fn(&str) -> bool,
        round: &Round,
        options: &Options,
    ) -> Result<(), Failure> {
        let (mut unknown, mut candidates) = (BTreeMap::new(), None);
        if round.is_first {
            self.seen.clear();
        }
        let mut new = departures(&round.trees, options);
        self.seen.extend(new.iter().map(key));
        new.retain(|it| self.records.get(&key(it)).is_none_or(|known| known.stage == Stage::Past));
        let is_lost = |it: &&Departure| {
            it.cause == Cause::Missing && it.ids().any(|id| self.restrictions.contains(id))
        };
        let vanished = Vec::from_iter(new.iter().filter(is_lost).cloned());
        if !vanished.is_empty() {
            let disk = |path: &str| pair.root.join(round.scan.on_disk(path));
            let (place, is_restricted) =
                ((&round.trees, options, disk), |id: &str| self.restrictions.contains(id));
            let found = Box::pin(successors::find(engine, place, &vanished, is_restricted)).await?;
            found.into_iter().for_each(|departure| self.add(departure, Vec::new()));
        }
        for departure in new {
            let (item, is_file) = (departure.base.id(), !departure.base.is_folder());
            for id in
                departure.ids().filter(|id| self.restrictions.is_unlisted() && is_on_server(id))
            {
                unknown.insert(id.to_owned(), !is_file || id != item);
            }
            let (mut drafts, mut chunks) = (Vec::new(), Vec::new());
            if is_file && departure.cause == Cause::Missing && is_on_server(item) {
                let (folder, name) = split(&departure.path);
                let beside = candidates.get_or_insert_with(|| self.recent_files(round)).get(folder);
                let beside = beside.into_iter().flatten().take(DRAFTS_MAX);
                drafts.extend(beside.filter(|it| is_draft_of(it.0, name)).map(|it| it.1));
                if departure.ids().any(|id| self.restrictions.contains(id)) {
                    chunks = state.chunks(&departure.path)?.unwrap_or_default();
                }
            }
            // If the user has removed it too, that is a departure of its own.
            let is_remote = departure.cause == Cause::Unlinked;
            let stage = if is_remote { Stage::Lingering } else { Stage::New };
            self.store(DepartureRecord { departure, drafts, at: self.now, stage, chunks });
        }
        self.find_unsent(engine, pair, round).await;
        if self.restrictions.is_unlisted() {
            unknown.extend(backed_up(&round.trees).map(|id| (id.to_owned(), false)));
        }
        Ok(self.restrictions.look_up(&engine.client, unknown).await?)
    }

    /// Looks at the new entries that have the path of a departure. One whose item the server has
    /// lost keeps that departure current. One with the content of a deleted file has come back.
    async fn find_unsent(&mut self, engine: &Engine, pair: &Pair, round: &Round) {
        let (Trees { local, base, .. }, mut returned) = (&round.trees, Vec::new());
        for (known, DepartureRecord { departure, stage, chunks, .. }) in &self.records {
            let path = &departure.path;
            let Some(now) = local.get(path).filter(|_| !base.contains_key(path)) else { continue };
            if departure.cause == Cause::Unlinked && *stage != Stage::Past {
                self.seen.insert(known.clone());
            }
            let held = departure.clone().held_by(now);
            if let (Base::File(was), Local::File(now)) = (&departure.base, now)
                && was.stamp.size == now.stamp.size
                && chunks.iter().any(|it| it.size > 0)
                && !self.records.contains_key(&key(&held))
                && consists_of(engine, pair.root.join(round.scan.on_disk(path)), chunks.clone())
                    .await
            {
                returned.push(held);
            }
        }
        returned.into_iter().for_each(|departure| self.add(departure, Vec::new()));
    }

    /// Returns the names and inodes of the entries that were created just now, by folder.
    fn recent_files<'r>(&self, round: &'r Round) -> BTreeMap<&'r str, Vec<(&'r str, Inode)>> {
        let synced = round.scan.tree.iter().map(|(path, local)| (path, local.inode()));
        let excluded = round.scan.excluded.iter();
        let excluded = excluded.filter_map(|entry| Some((&entry.path, entry.kind.inode()?)));
        let mut found: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for (path, inode) in excluded.chain(synced) {
            if self.now - inode.born / 1_000_000 < SAVE_MS {
                found.entry(split(path).0).or_default().push((split(path).1, inode));
            }
        }
        found
    }

    fn recent(&self, cause: Cause) -> impl Iterator<Item = &DepartureRecord> {
        self.records.values().filter(move |record| {
            record.departure.cause == cause && (0..SAVE_MS).contains(&(self.now - record.at))
        })
    }

    /// Returns the value for [`Trees::set_aside`].
    pub(super) fn set_aside(&self) -> BTreeMap<String, String> {
        let departures = self.recent(Cause::SetAside).map(|record| &record.departure);
        departures.map(|it| (it.base.id().to_owned(), it.path.clone())).collect()
    }

    /// Returns the value for [`Trees::fresh`]. A restricted file counts too if it has replaced
    /// another restricted one.
    pub(super) fn fresh(&self, trees: &Trees) -> BTreeSet<String> {
        // A draft is restricted if the one of the previous save is in the trash under its name.
        let restricted =
            trees.base.iter().filter(|(_, base)| self.restrictions.contains(base.id()));
        let at_restricted: BTreeSet<Inode> =
            restricted.filter_map(|(path, _)| Some(trees.local.get(path)?.inode())).collect();
        let is_fresh = |(path, base): &(&String, &Base)| {
            self.now - base.inode().born / 1_000_000 < SAVE_MS
                && !trees.local.contains_key(*path)
                && (!self.restrictions.contains(base.id()) || at_restricted.contains(&base.inode()))
        };
        trees.base.iter().filter(is_fresh).map(|(path, _)| path.clone()).collect()
    }

    /// Returns the files that were just deleted, and whose names their drafts have now taken.
    pub(super) fn interrupted_saves(&self, trees: &Trees) -> Vec<Departure> {
        let is_replaced = |record: &&DepartureRecord| {
            let path = &record.departure.path;
            let local = trees.local.get(path).filter(|local| !local.is_folder());
            local.is_some_and(|local| record.drafts.contains(&local.inode()))
                && !trees.base.contains_key(path)
                && !trees.remote.contains_key(path)
        };
        self.recent(Cause::Missing).filter(is_replaced).map(|it| it.departure.clone()).collect()
    }

    pub(super) fn lineage<'a>(&'a self, trees: &'a Trees) -> Lineage<'a> {
        let departures = self.records.values().map(|it| (&it.departure, it.stage));
        Lineage::new(trees, departures, |id| self.restrictions.contains(id))
    }

    /// Ends a round, and drops what is no longer needed.
    pub(super) fn finish(&mut self, is_on_server: impl Fn(&str) -> bool, has_failures: bool) {
        let mut times: Vec<i64> = self.records.values().map(|record| record.at).collect();
        times.sort_unstable();
        let cut = times.iter().rev().nth(RECORDS_MAX).filter(|_| !has_failures);
        self.records.retain(|key, record| {
            let is_restricted = record.departure.ids().any(|id| self.restrictions.contains(id));
            let lifetime = match record.departure.cause {
                _ if is_restricted || record.departure.path.is_empty() => RESTRICTED_MS,
                Cause::SetAside => SAVE_MS,
                _ if !record.drafts.is_empty() => SAVE_MS,
                _ => 0,
            };
            let stage = if self.seen.contains(key) { Stage::Lingering } else { Stage::Past };
            let is_kept = stage != Stage::Past
                || self.now - record.at < lifetime && cut.is_none_or(|cut| record.at >= *cut);
            if std::mem::replace(&mut record.stage, stage) != stage || !is_kept {
                let record = is_kept.then(|| record.clone());
                self.edits.push(Edit::Departure { key: key.clone(), record });
            }
            is_kept
        });
        let named: BTreeSet<&str> =
            self.records.values().flat_map(|record| record.departure.ids()).collect();
        self.restrictions.retain(|id| is_on_server(id) || named.contains(id));
    }
}
