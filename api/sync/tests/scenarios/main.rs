//! Scenarios on real files, against a real node. Each has a share of its own.
#![expect(clippy::disallowed_methods, reason = "the tests are the person whose files these are")]

mod arrivals;
mod commands;
mod continuous;
mod decisions;
mod deletions;
mod existing;
mod feed;
mod file_failures;
mod filters;
#[cfg(unix)]
mod first_snapshot;
mod folder_times;
mod identity;
mod kills;
mod local_space;
mod node;
mod open_documents;
mod overlap;
mod parts;
mod person;
mod platforms;
mod proxy;
mod questions;
mod refusals;
mod round_trips;
mod share;
mod slices;
mod transfers;
mod upgrade;

use person::Person;
use share::Share;

/// The node stores equal chunks once, so each test uses seeds of its own.
fn noise(seed: u64, len: usize) -> Vec<u8> {
    let mut seed = seed.wrapping_mul(0x9E37_79B9_7F4A_7C15) | 1;
    let mut bytes = Vec::with_capacity(len + 8);
    while bytes.len() < len {
        seed ^= seed << 13;
        seed ^= seed >> 7;
        seed ^= seed << 17;
        bytes.extend(seed.to_le_bytes());
    }
    bytes.truncate(len);
    bytes
}

#[track_caller]
fn assert_synced(person: &Person, share: &Share) {
    let (here, there) = (person.files(), share.files());
    assert_eq!(here.keys().collect::<Vec<_>>(), there.keys().collect::<Vec<_>>());
    assert!(here == there, "the contents are the same");
}
