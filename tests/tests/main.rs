//! All black-box tests but those in `sync/`, in one binary.

#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    clippy::print_stderr,
    reason = "black-box tests handle the machine's files, clocks and processes themselves"
)]

mod accounts;
mod addresses;
mod antivirus;
mod audit;
mod backup;
mod backup_buckets;
mod backup_schedule;
mod certificates;
mod chaos;
mod check;
mod client;
mod clock;
mod cluster;
mod compliance;
mod connectors;
mod conversion;
mod dav;
mod deployment;
mod desktop;
mod downloads;
mod encrypted_backup;
mod failover;
mod garage;
mod health;
mod https;
mod identity;
#[cfg(test)]
#[path = "import/main.rs"]
mod import;
mod integration;
mod jobs;
mod keys;
mod kills;
mod limits;
mod link_page;
mod links;
mod lists;
mod locks;
mod losses;
mod lost_files;
mod mail;
mod manual;
mod mcp;
mod moved_folders;
mod moving;
mod notices;
mod operator;
mod partial_restore;
mod pause;
mod providers;
mod recover;
mod released;
mod restarts;
mod rot;
mod rules;
mod saving_sync;
mod search;
mod search_quality;
mod setup;
mod specification;
mod starts;
mod tenant_deletion;
mod three_clients;
mod tour;
mod uploads;
mod zones;

use std::collections::BTreeMap;
use std::sync::Mutex;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

/// Returns incompressible bytes that differ between calls and are the same in every run.
fn random_bytes(len: usize) -> Vec<u8> {
    // A test's thread has the test's name, so other tests do not affect its bytes.
    static CALLS: Mutex<BTreeMap<String, u64>> = Mutex::new(BTreeMap::new());
    let thread = std::thread::current().name().unwrap_or_default().to_owned();
    let mut calls = CALLS.lock().expect("never poisoned");
    let call = *calls.entry(thread.clone()).and_modify(|count| *count += 1).or_default();
    drop(calls);
    let mut bytes = vec![0; len];
    let seed = node_base::sha256(format!("{thread} {call}").as_bytes());
    ChaCha8Rng::from_seed(seed.0).fill_bytes(&mut bytes);
    bytes
}
