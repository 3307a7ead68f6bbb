//! The notes of one kind, which remember what has to be stored.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::NoteRow;

#[derive(Debug, Clone)]
pub struct Table<T> {
    rows: BTreeMap<String, T>,
    changed: BTreeSet<String>,
}

impl<T> Default for Table<T> {
    fn default() -> Self {
        Self { rows: BTreeMap::new(), changed: BTreeSet::new() }
    }
}

impl<T> Deref for Table<T> {
    type Target = BTreeMap<String, T>;

    fn deref(&self) -> &Self::Target {
        &self.rows
    }
}

impl<T: PartialEq> Table<T> {
    pub fn insert(&mut self, key: String, value: T) {
        if self.rows.get(&key) != Some(&value) {
            self.changed.insert(key.clone());
            self.rows.insert(key, value);
        }
    }

    pub fn retain(&mut self, mut is_kept: impl FnMut(&str, &T) -> bool) {
        let removed = self.rows.extract_if(.., |key, value| !is_kept(key, value));
        self.changed.extend(removed.map(|it| it.0));
    }

    pub fn replace(&mut self, rows: BTreeMap<String, T>) {
        self.retain(|key, _| rows.contains_key(key));
        rows.into_iter().for_each(|(key, value)| self.insert(key, value));
    }

    pub fn clear(&mut self) {
        self.retain(|_, _| false);
    }
}

pub(super) trait Stored {
    fn load(&mut self, key: &str, bytes: &[u8]) -> postcard::Result<()>;
    fn take_changes(&mut self, kind: &str) -> postcard::Result<Vec<NoteRow>>;
}

impl<T: Serialize + DeserializeOwned> Stored for Table<T> {
    fn load(&mut self, key: &str, bytes: &[u8]) -> postcard::Result<()> {
        self.rows.insert(key.to_owned(), postcard::from_bytes(bytes)?);
        Ok(())
    }

    fn take_changes(&mut self, kind: &str) -> postcard::Result<Vec<NoteRow>> {
        let row = |key: String| {
            let value = self.rows.get(&key).map(postcard::to_allocvec).transpose()?;
            Ok(NoteRow { key: format!("{kind}/{key}"), value })
        };
        std::mem::take(&mut self.changed).into_iter().map(row).collect()
    }
}
