//! The in-memory index of the Raft log: each written entry's location, and a cache of recent
//! entries. An entry is never evicted from the cache before it is written.

use std::collections::VecDeque;

use super::files::Location;
use crate::types::{Entry, LogId, entry_bytes};

/// Covers the consecutive indexes `locations.front()..=recent.back()`. The two queues may overlap.
pub(super) struct Index {
    purged: Option<LogId>,
    locations: VecDeque<Location>,
    /// All unwritten entries, and as many written ones as fit `budget` bytes.
    recent: VecDeque<Entry>,
    recent_bytes: usize,
    budget: usize,
}

pub(super) enum EntrySource {
    Memory(Entry),
    Drive(Location),
}

impl Index {
    pub(super) fn new(purged: Option<LogId>, locations: VecDeque<Location>, budget: usize) -> Self {
        Self { purged, locations, recent: VecDeque::new(), recent_bytes: 0, budget }
    }

    pub(super) fn purged(&self) -> Option<LogId> {
        self.purged
    }

    /// Returns the last entry's id, or the last purged id if the log is empty.
    pub(super) fn last(&self) -> Option<LogId> {
        let recent = self.recent.back().map(|entry| entry.log_id);
        recent.or(self.locations.back().map(|location| location.log_id)).or(self.purged)
    }

    /// Like [`Self::last`], but ignores unwritten entries.
    pub(super) fn last_written(&self) -> Option<LogId> {
        self.locations.back().map(|location| location.log_id).or(self.purged)
    }

    fn first(&self) -> Option<u64> {
        let recent = self.recent.front().map(|entry| entry.log_id.index);
        self.locations.front().map(|location| location.log_id.index).or(recent)
    }

    /// Adds an unwritten entry. Fails with the expected index if it is not the next one.
    pub(super) fn push(&mut self, entry: Entry) -> Result<(), u64> {
        let next = self.last().map(|last| last.index + 1);
        if let Some(next) = next.filter(|next| *next != entry.log_id.index) {
            return Err(next);
        }
        self.recent_bytes += entry_bytes(&entry);
        self.recent.push_back(entry);
        Ok(())
    }

    /// Records where entries were written, and shrinks the cache to `budget` bytes.
    pub(super) fn mark_written(&mut self, locations: Vec<Location>) {
        self.locations.extend(locations);
        let written = self.locations.back().map_or(0, |location| location.log_id.index);
        while self.recent_bytes > self.budget {
            let Some(entry) = self.recent.pop_front_if(|entry| entry.log_id.index <= written)
            else {
                break;
            };
            self.recent_bytes -= entry_bytes(&entry);
        }
    }

    /// Removes the entries from `since` on, which must all be written.
    pub(super) fn truncate(&mut self, since: u64) {
        while let Some(entry) = self.recent.pop_back_if(|entry| entry.log_id.index >= since) {
            self.recent_bytes -= entry_bytes(&entry);
        }
        while self.locations.pop_back_if(|location| location.log_id.index >= since).is_some() {}
    }

    /// Removes the entries up to `upto`, which must all be written.
    pub(super) fn purge(&mut self, upto: LogId) {
        while let Some(entry) = self.recent.pop_front_if(|entry| entry.log_id.index <= upto.index) {
            self.recent_bytes -= entry_bytes(&entry);
        }
        while self.locations.pop_front_if(|location| location.log_id.index <= upto.index).is_some()
        {
        }
        self.purged = self.purged.max(Some(upto));
    }

    /// Locates the entries of `start..end` that exist.
    pub(super) fn find(&self, start: u64, end: u64) -> Vec<EntrySource> {
        let Some((first, last)) = self.first().zip(self.last()) else { return Vec::new() };
        let (start, end) = (start.max(first), end.min(last.index + 1));
        (start..end).filter_map(|index| self.entry(index)).collect()
    }

    /// Returns the written entry of `start..end` with which their size exceeds `budget`, if any.
    pub(super) fn exceeds_at(&self, start: u64, end: u64, budget: usize) -> Option<LogId> {
        let first = self.locations.front()?.log_id.index;
        let skipped = (start.saturating_sub(first) as usize).min(self.locations.len());
        let mut range = self.locations.range(skipped..).take_while(|at| at.log_id.index < end);
        let mut bytes = 0;
        let last = range.find(|location| {
            bytes += location.length;
            bytes > budget
        });
        Some(last?.log_id)
    }

    fn entry(&self, index: u64) -> Option<EntrySource> {
        let at = |front: Option<u64>| Some(index.checked_sub(front?)? as usize);
        let recent = at(self.recent.front().map(|entry| entry.log_id.index))
            .and_then(|at| self.recent.get(at));
        if let Some(entry) = recent {
            return Some(EntrySource::Memory(entry.clone()));
        }
        let location = at(self.locations.front().map(|location| location.log_id.index))
            .and_then(|at| self.locations.get(at));
        location.cloned().map(EntrySource::Drive)
    }

    pub(super) fn has(&self, id: LogId) -> bool {
        match self.entry(id.index) {
            Some(EntrySource::Memory(entry)) => entry.log_id == id,
            Some(EntrySource::Drive(location)) => location.log_id == id,
            None => false,
        }
    }

    #[cfg(test)]
    pub(super) fn cached(&self) -> usize {
        self.recent_bytes
    }
}
