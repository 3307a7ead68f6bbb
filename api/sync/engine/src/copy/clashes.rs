//! Items of one transfer that would get the same name at the destination.
//!
//! All of them are refused. Choosing one could overwrite what an earlier run stored for another.

use std::collections::BTreeMap;

use crate::failure::{Exit, Failure};

/// Returns the groups of items that have the same key.
pub(super) fn groups<K: Ord, T>(items: impl Iterator<Item = (K, T)>) -> Vec<Vec<T>> {
    let mut by_key: BTreeMap<K, Vec<T>> = BTreeMap::new();
    for (key, item) in items {
        by_key.entry(key).or_insert_with(|| Vec::with_capacity(1)).push(item);
    }
    by_key.into_values().filter(|group| group.len() > 1).collect()
}

/// Returns one failure for each path of a group. `destination` is a phrase such as "in the share".
pub(super) fn failures(paths: &[String], destination: &str) -> Vec<Failure> {
    let failure = |(index, path): (usize, &String)| {
        let other = &paths[usize::from(index == 0)];
        let message = format!("{path}: it would have the same name {destination} as {other}");
        Failure::new(Exit::Conflict, message).hint("rename one of them")
    };
    paths.iter().enumerate().map(failure).collect()
}
