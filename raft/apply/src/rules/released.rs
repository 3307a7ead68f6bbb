//! Apply at a released feature level (version of the rules) is frozen: old logs are replayed, and
//! during a rolling upgrade old and new nodes must write identical rows.
//!
//! `golden/level-N.zst` holds command sequences from unit tests, with what the release that
//! introduced level N made of them. These files are never regenerated. A failure here means that a
//! stored type has changed, or that a new rule lacks its check of the level.
//!
//! Level 1 is a list of [`Scenario`]. Later levels have the format of
//! [`crate::fixture::recording`]. The log of level 2 also has cases for the rules that level 3
//! changed, applied by release 0.2.0.

use std::collections::{BTreeMap, BTreeSet};

use raft_schema::caller::Proposal;
use raft_schema::table::people::Tenants;
use raft_schema::table::{self, Kind};
use raft_schema::tables::{MemoryTables, Writer};
use raft_schema::transaction::{RowCache, Transaction};
use serde::Deserialize;

use super::apply;
use crate::fixture::recording::{self, Effect};

#[derive(Deserialize)]
struct Scenario {
    name: String,
    entries: Vec<LogEntry>,
    /// For each table kind that has rows at the end, the start of their BLAKE3 hash.
    digests: BTreeMap<u8, [u8; 4]>,
}

#[derive(Deserialize)]
struct LogEntry {
    index: u64,
    proposal: Vec<u8>,
    /// The start of the encoded outcome: success or refusal, and its variant.
    outcome: [u8; 2],
}

fn scenarios() -> Vec<Scenario> {
    let golden = zstd::decode_all(&include_bytes!("../../golden/level-1.zst")[..]).unwrap();
    postcard::from_bytes(&golden).unwrap()
}

/// Returns each scenario's name, and its proposals with their log indexes.
pub(super) fn logs() -> impl Iterator<Item = (String, Vec<(u64, Proposal)>)> {
    let decode = |entry: &LogEntry| (entry.index, Proposal::decode(&entry.proposal).unwrap());
    scenarios().into_iter().map(move |it| (it.name, it.entries.iter().map(decode).collect()))
}

fn digests(tables: &MemoryTables) -> BTreeMap<Kind, [u8; 4]> {
    let mut hashers: BTreeMap<Kind, blake3::Hasher> = BTreeMap::new();
    for row in tables.rows() {
        let kind = table::kind_of(row.0).unwrap();
        hashers.entry(kind).or_default().update(&postcard::to_stdvec(&row).unwrap());
    }
    let digest = |hasher: blake3::Hasher| *hasher.finalize().as_bytes().first_chunk().unwrap();
    hashers.into_iter().map(|(kind, hasher)| (kind, digest(hasher))).collect()
}

#[test]
fn released_logs_give_the_released_outcomes_and_rows() {
    let mut covered = BTreeSet::new();
    for Scenario { name, entries, digests: released } in scenarios() {
        let mut tables = MemoryTables::default();
        for entry in entries {
            let proposal = Proposal::decode(&entry.proposal).unwrap();
            assert_eq!((proposal.encode(), proposal.level()), (entry.proposal, 1), "{name}");
            let outcome = apply(&mut tables, entry.index, &proposal).unwrap();
            let encoded = postcard::to_stdvec(&outcome).unwrap();
            assert_eq!(encoded[..2], entry.outcome, "{name}: {proposal:?} gives {outcome:?}");
        }
        let written = digests(&tables);
        for table in table::definitions() {
            let released = u8::try_from(table.kind).ok().and_then(|kind| released.get(&kind));
            assert_eq!(written.get(&table.kind), released, "{name}: table {}", table.name);
        }
        for ((tenant,), _) in table::all::<Tenants>(&tables, &()).unwrap() {
            assert_eq!(table::orphans(&tables, tenant).unwrap(), [], "{name}");
            let refusal = crate::import::tests::prepare(&tables, tenant).err();
            assert!(refusal.is_none(), "{name} cannot be imported: {refusal:?}");
        }
        covered.extend(released.into_keys());
    }
    assert!(covered.len() >= 70, "only {} tables are covered", covered.len());
}

fn replay(log: &[u8], level: u32, tables_min: usize) {
    let (mut tables, mut name) = (MemoryTables::default(), String::new());
    let mut covered = BTreeSet::new();
    for entry in recording::decode(log) {
        if let Some(test) = entry.starts {
            (tables, name) = (MemoryTables::default(), test);
        }
        tables.change(entry.prepared).unwrap();
        let proposal = Proposal::decode(&entry.proposal).unwrap();
        assert_eq!(proposal.encode(), entry.proposal, "{name}");
        assert!(proposal.level() <= level, "{name}: {proposal:?}");
        let mut transaction = Transaction::new(&tables, RowCache::new(32));
        let outcome = apply(&mut transaction, entry.index, &proposal).unwrap();
        let (writes, _) = transaction.into_changes();
        let kinds = writes.keys().filter_map(|key| table::definition(table::kind_of(key)?));
        let written: BTreeSet<_> = kinds.map(|table| table.name).collect();
        assert_eq!(
            Effect::new(&tables, &writes, &outcome),
            entry.effect,
            "{name}: {proposal:?} gives {outcome:?} and writes {written:?}"
        );
        covered.extend(written);
        tables.change(writes).unwrap();
    }
    assert!(covered.len() >= tables_min, "only {} tables are covered", covered.len());
}

#[test]
fn logs_of_level_2_give_the_released_outcomes_and_rows() {
    replay(include_bytes!("../../golden/level-2.zst"), 2, 130);
}

#[test]
fn logs_of_level_3_give_the_released_outcomes_and_rows() {
    replay(include_bytes!("../../golden/level-3.zst"), 3, 160);
}

#[test]
fn logs_of_level_4_give_the_released_outcomes_and_rows() {
    replay(include_bytes!("../../golden/level-4.zst"), 4, 190);
}

#[test]
fn logs_of_level_5_give_the_released_outcomes_and_rows() {
    replay(include_bytes!("../../golden/level-5.zst"), 5, 220);
}

#[test]
fn logs_of_level_6_give_the_released_outcomes_and_rows() {
    replay(include_bytes!("../../golden/level-6.zst"), 6, 235);
}
