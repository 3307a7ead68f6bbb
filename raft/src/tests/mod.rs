//! Tests of complete Raft nodes in the simulator.

mod catch_up;
mod cluster;
mod join;
mod leader_transfer;
mod leaders;
mod levels;
mod lost_tail;
mod overload;
mod reads;
mod recover;
mod single;
mod space;
mod suite;

use std::ops::ControlFlow;
use std::path::PathBuf;

use bytes::Bytes;
use node_base::{LEVELS, Levels, NodeId, Release};
use node_world::World;
use raft_meta::{Reader, TableError, Writer};

use crate::handle::Raft;
use crate::machine::Rules;
use crate::open::OpenError;
use crate::settings::Settings;
use crate::tables::Row;

/// The first byte of a test proposal. Any other proposal is a real command.
const KEY: u8 = 250;

/// A test proposal is a key, under which apply stores the command's number.
const RULES: Rules = Rules { check, apply, ..PRODUCT };
pub(crate) const PRODUCT: Rules = Rules::new(&raft_apply::STATE_MACHINE);

fn check(proposal: &[u8]) -> bool {
    proposal.first() == Some(&KEY) || (PRODUCT.check)(proposal)
}

fn apply(tables: &mut dyn Writer, number: u64, proposal: &[u8]) -> Result<Vec<u8>, TableError> {
    if proposal.first() != Some(&KEY) {
        return (PRODUCT.apply)(tables, number, proposal);
    }
    let number = number.to_be_bytes().to_vec();
    assert!(tables.get(proposal)?.is_none(), "no command is applied twice");
    tables.put(proposal, &number)?;
    Ok(number)
}

fn settings() -> Settings {
    Settings {
        heartbeat_ms: 30,
        election_min_ms: 150,
        election_max_ms: 300,
        durable_every_ms: 100,
        log_segment_bytes: 2 << 10,
        log_cache_bytes: 1 << 10,
        probe_ms: 60,
        out_after_ms: 5_000,
        snapshot_entries: 40,
        kept_entries: 10,
        ..Settings::default()
    }
}

fn release() -> Release {
    Release { version: "test".to_owned(), levels: LEVELS }
}

async fn open(world: &World, node: NodeId) -> Result<Raft, OpenError> {
    open_with_levels(world, node, LEVELS).await
}

async fn open_with_levels(world: &World, node: NodeId, levels: Levels) -> Result<Raft, OpenError> {
    let rules = Rules { levels, ..RULES };
    Raft::open_with(world, node, PathBuf::from("/raft"), &settings(), rules).await
}

fn key(client: u64, count: u64) -> Bytes {
    let key = [&[KEY][..], &client.to_be_bytes(), &count.to_be_bytes()].concat();
    Bytes::from(key)
}

/// A proposal that is larger than a segment, so that it needs more than the preallocated space.
fn long_key() -> Bytes {
    Bytes::from(vec![KEY; 4 << 10])
}

/// All rows under keys of these tests.
fn rows(tables: &dyn Reader) -> Result<Vec<Row>, TableError> {
    let mut rows = Vec::new();
    tables.scan(&[KEY], &[KEY + 1], &mut |key, value| {
        rows.push((key.to_vec(), value.to_vec()));
        ControlFlow::Continue(())
    })?;
    Ok(rows)
}
