//! Keeps departures across rounds: briefly to recognize a save that a round interrupted, and for
//! months if the item was restricted.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Mark, Notes};
use crate::identify::departures::{Cause, Departure, Stage};
use crate::tree::{Base, Chunk, Inode, Local, below};

/// The longest time between the steps of one save, in milliseconds.
pub(crate) const SAVE_MS: i64 = 5 * 60_000;
const RESTRICTED_MS: i64 = 90 * 24 * 3_600_000;
/// Beyond this many records, the oldest are dropped after a round without failures.
const RECORDS_MAX: usize = 100_000;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DepartureRecord {
    pub departure: Departure,
    /// The temporary files that were beside a file when it was deleted.
    pub drafts: Vec<Inode>,
    /// When it was noticed, in milliseconds.
    pub at: i64,
    pub stage: Stage,
    /// The content of a restricted file that the user has deleted. Otherwise it is empty.
    pub chunks: Vec<Chunk>,
}

fn key(Departure { base, cause, path, .. }: &Departure) -> String {
    let Inode { number, born } = base.inode();
    format!("{} {number} {born} {} {path}", base.id(), *cause as u8)
}

impl Notes {
    pub fn add_departure(&mut self, departure: Departure) {
        self.record(departure, Stage::New, Vec::new(), Vec::new());
    }

    pub(crate) fn record(
        &mut self,
        departure: Departure,
        stage: Stage,
        drafts: Vec<Inode>,
        chunks: Vec<Chunk>,
    ) {
        let (key, at) = (key(&departure), self.now_ms);
        self.departures.insert(key, DepartureRecord { departure, drafts, at, stage, chunks });
    }

    pub(crate) fn has_departure(&self, departure: &Departure) -> bool {
        self.departures.contains_key(&key(departure))
    }

    pub(crate) fn begin_pass(&mut self) {
        self.seen.clear();
    }

    /// Records that the trees show a departure. Returns whether it has only now taken place.
    pub(crate) fn see(&mut self, departure: &Departure) -> bool {
        let key = key(departure);
        let is_new = self.departures.get(&key).is_none_or(|known| known.stage == Stage::Past);
        self.seen.insert(key);
        is_new
    }

    /// Returns whether the latest pass saw a departure.
    pub fn has_seen_any(&self) -> bool {
        !self.seen.is_empty()
    }

    /// Returns whether an item or a folder above it was restricted.
    pub(crate) fn was_restricted(&self, departure: &Departure) -> bool {
        departure.ids().any(|id| self.is_restricted(id))
    }

    /// Returns the records that may be the first step of a save.
    pub(crate) fn recent(&self, cause: Cause) -> impl Iterator<Item = &DepartureRecord> {
        self.departures.values().filter(move |record| {
            record.departure.cause == cause && (0..SAVE_MS).contains(&(self.now_ms - record.at))
        })
    }

    pub(crate) fn departures_of(&self, id: &str) -> impl Iterator<Item = &Departure> {
        self.departures.range(format!("{id} ")..format!("{id}!")).map(|it| &it.1.departure)
    }

    /// Returns an earlier record of an item that is still missing.
    pub(crate) fn missed_before(&self, now: &Departure) -> Option<&Departure> {
        let id = Some(now.base.id()).filter(|_| now.cause == Cause::Missing)?;
        let records = self.departures.range(format!("{id} ")..format!("{id}!")).map(|it| it.1);
        let mut open = records.filter(|it| it.stage != Stage::Past).map(|it| &it.departure);
        open.find(|it| it.cause == Cause::Missing && it.base == now.base)
    }

    /// Records an *orphan*: an item that the server has deleted, and that is in another folder
    /// here. Its record has no path.
    pub(crate) fn add_orphan(&mut self, base: Base) {
        let (cause, path, folders) = (Cause::Superseded, String::new(), Vec::new());
        self.record(Departure { cause, path, base, folders }, Stage::Past, Vec::new(), Vec::new());
    }

    pub(crate) fn is_orphan(&self, id: &str) -> bool {
        !id.is_empty() && self.departures_of(id).any(|it| it.path.is_empty())
    }

    /// Records the restricted entries of a base that is about to be discarded.
    pub fn unlink(&mut self, base: &BTreeMap<String, Base>) {
        self.unlink_at(base, Stage::New);
    }

    fn unlink_at(&mut self, base: &BTreeMap<String, Base>, stage: Stage) {
        for path in base.keys() {
            let departure = Departure::new(base, path, Cause::Unlinked);
            if self.was_restricted(&departure) {
                self.record(departure, stage, Vec::new(), Vec::new());
            }
        }
    }

    /// Records that another synced folder takes the item at `top`, which now has `inode`. `base`
    /// has its subtree, unless that was excluded, and the folders above it. A backup of it may stay
    /// behind here. What the server lacks there may be uploaded as a new item, so the returned
    /// records go there.
    pub fn hand_over(
        &mut self,
        base: &BTreeMap<String, Base>,
        (top, id, inode): (&str, &str, Inode),
        has_arrived: impl Fn(&str) -> bool,
    ) -> Self {
        let mut passed = Self::new(self.now_ms);
        if has_arrived(id) {
            self.marks.retain(|other, mark| other != id || *mark != Mark::Hidden);
        } else if let Some(item) = base.get(top) {
            passed.add_orphan(item.clone());
        }
        self.unlink_at(base, Stage::Past);
        for (path, _) in below(base, top) {
            let mut departure = Departure::new(base, path, Cause::Superseded);
            if !self.was_restricted(&departure) || has_arrived(departure.base.id()) {
                continue;
            }
            match &mut departure.base {
                Base::File(file) if path == top => file.stamp.inode = inode,
                _ if path == top => departure = departure.held_by(&Local::Folder(inode)),
                _ => {}
            }
            let restricted = departure.ids().filter(|id| self.is_restricted(id));
            restricted.for_each(|id| passed.assume_restricted(id));
            passed.add_departure(departure);
        }
        passed
    }

    /// Adds what [`Self::hand_over`] has returned.
    pub fn receive(&mut self, passed: &Self) {
        passed.marks.keys().for_each(|id| self.assume_restricted(id));
        passed.departures.iter().for_each(|it| self.departures.insert(it.0.clone(), it.1.clone()));
    }

    pub(super) fn expire_departures(&mut self, has_failures: bool) {
        let mut times = Vec::from_iter(self.departures.values().map(|record| record.at));
        times.sort_unstable();
        let cut = times.iter().rev().nth(RECORDS_MAX).filter(|_| !has_failures);
        let (marks, mut staged) = (&self.marks, Vec::new());
        self.departures.retain(|key, record| {
            let is_restricted = record.departure.ids().any(|id| marks.contains_key(id));
            let lifetime = match record.departure.cause {
                _ if is_restricted || record.departure.path.is_empty() => RESTRICTED_MS,
                Cause::SetAside => SAVE_MS,
                _ if !record.drafts.is_empty() => SAVE_MS,
                _ => 0,
            };
            let stage = if self.seen.contains(key) { Stage::Lingering } else { Stage::Past };
            let is_kept = stage != Stage::Past
                || self.now_ms - record.at < lifetime && cut.is_none_or(|cut| record.at >= *cut);
            if is_kept && record.stage != stage {
                staged.push((key.to_owned(), DepartureRecord { stage, ..record.clone() }));
            }
            is_kept
        });
        staged.into_iter().for_each(|(key, record)| self.departures.insert(key, record));
    }
}
