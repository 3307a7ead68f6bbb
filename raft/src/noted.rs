//! A write transaction that records which caches and waiting readers its writes concern.

use std::collections::BTreeSet;

use raft_meta::query::people;
use raft_meta::query::topic::Topic;
use raft_meta::tables::Visitor;
use raft_meta::{Changes, Reader, TableError, Writer};

/// What a transaction has written to.
#[derive(Default)]
pub(crate) struct Touched {
    /// Whether a user, tenant, partner or signing key changed.
    pub(crate) admission: bool,
    pub(crate) topics: BTreeSet<Topic>,
}

impl Touched {
    fn note(&mut self, key: &[u8], is_put: bool) {
        self.admission |= people::is_of_admission(key);
        self.topics.extend(if is_put { Topic::of_put(key) } else { Topic::of_delete(key) });
    }
}

/// What a transaction writes goes through it.
pub(crate) struct Noted<'a> {
    pub(crate) rows: &'a mut dyn Writer,
    pub(crate) touched: Touched,
}

impl Reader for Noted<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, TableError> {
        self.rows.get(key)
    }

    fn scan(&self, from: &[u8], to: &[u8], visit: Visitor<'_>) -> Result<(), TableError> {
        self.rows.scan(from, to, visit)
    }

    fn scan_back(&self, from: &[u8], to: &[u8], visit: Visitor<'_>) -> Result<(), TableError> {
        self.rows.scan_back(from, to, visit)
    }
}

impl Writer for Noted<'_> {
    fn put(&mut self, key: &[u8], value: &[u8]) -> Result<(), TableError> {
        self.touched.note(key, true);
        self.rows.put(key, value)
    }

    fn delete(&mut self, key: &[u8]) -> Result<(), TableError> {
        self.touched.note(key, false);
        self.rows.delete(key)
    }

    fn change(&mut self, changes: Changes) -> Result<(), TableError> {
        changes.iter().for_each(|(key, value)| self.touched.note(key, value.is_some()));
        self.rows.change(changes)
    }
}
