//! What many shards of a drive have in common: their pack, and when they entered the trash.
//!
//! A shard's row holds the number of its group in place of both. Shards enter the trash in batches,
//! so the trash needs almost no memory, even when re-encoding has put every shard into it.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use node_base::Timestamp;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Group {
    pub(super) trashed: Option<Timestamp>,
    pub(super) pack: u32,
}

#[derive(Default, Debug)]
pub(super) struct Groups {
    numbers: BTreeMap<Group, u32>,
    /// By number, each with the count of its shards.
    groups: Vec<(Group, u32)>,
    /// The numbers whose groups have no shards.
    free: Vec<u32>,
}

impl Groups {
    pub(super) fn get(&self, number: u32) -> Group {
        self.groups[number as usize].0
    }

    /// Counts one more shard in a group, and returns the group's number.
    pub(super) fn join(&mut self, group: Group) -> u32 {
        let number = *self.numbers.entry(group).or_insert_with(|| {
            self.free.pop().unwrap_or_else(|| {
                self.groups.push((group, 0));
                self.groups.len() as u32 - 1
            })
        });
        let (stored, shards) = &mut self.groups[number as usize];
        (*stored, *shards) = (group, *shards + 1);
        number
    }

    /// Counts one shard less in a group, and returns the group.
    pub(super) fn leave(&mut self, number: u32) -> Group {
        let (group, shards) = &mut self.groups[number as usize];
        *shards -= 1;
        if *shards == 0 {
            self.numbers.remove(group);
            self.free.push(number);
        }
        *group
    }

    /// Counts the shards that entered the trash within these times, up to `limit`.
    pub(super) fn count_trashed(&self, times: &RangeInclusive<Timestamp>, limit: usize) -> usize {
        let first = Group { trashed: Some(*times.start()), pack: 0 };
        let last = Group { trashed: Some(*times.end()), pack: u32::MAX };
        let mut count = 0;
        for (_, number) in self.numbers.range(first..=last) {
            count += self.groups[*number as usize].1 as usize;
            if count >= limit {
                return limit;
            }
        }
        count
    }

    #[cfg(test)]
    pub(super) fn allocated_bytes(&self) -> usize {
        // The nodes of a B-tree are at least half full.
        (self.groups.capacity() + 2 * self.numbers.len()) * size_of::<(Group, u32)>()
    }
}
