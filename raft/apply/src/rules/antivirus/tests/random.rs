//! Random edits between claims, results and outages: every version ends with the right verdict.

use node_base::FileId;
use proptest::collection::vec;
use proptest::prelude::{ProptestConfig, proptest};
use proptest::test_runner::RngSeed;
use raft_schema::chain::Chain;
use raft_schema::command::antivirus::{
    DeleteInfected, DisableScanner, SCAN_LEASE, ScanResult, ScanTask, StartScan,
};
use raft_schema::command::{FileDestination, ItemCommand, ParentRef};
use raft_schema::table;
use raft_schema::table::antivirus::{QueuedScans, ScanClaims, ScanStatus};
use raft_schema::table::item::{ItemId, Versions};

use super::{MARKED, Scans, infected};
use crate::fixture::Fixture;

/// Any of these commands may be refused.
fn edit(scans: &mut Scans, (kind, n): (u8, u8), file: FileId, elsewhere: ParentRef) {
    let Fixture { bob, root, index, .. } = scans.tree.fixture;
    let (item, number) = (ItemId::File(file), u32::from(n % 3) + 1);
    let (to, name) = (scans.tree.place(None), Some(index.to_string()));
    let command = match kind {
        0 | 1 => {
            let destination = FileDestination::Replace { file, base: None };
            return drop(scans.tree.commit(bob, destination, MARKED - 3 + n));
        }
        2 => return drop(scans.run(root, DeleteInfected { file, number })),
        3 => ItemCommand::Copy { item, to, name },
        4 => ItemCommand::Move { item, to: elsewhere, name },
        5 => ItemCommand::RestoreVersion { file, number },
        6 => ItemCommand::DeleteVersion { file, number },
        7 => ItemCommand::Purge { item },
        _ => return drop(scans.tree.run(root, ItemCommand::Restore { item })),
    };
    drop(scans.tree.run(if n == 0 { root } else { bob }, command));
}

fn check(steps: &[(u8, u8, usize)]) {
    let mut scans = Scans::enabled();
    let bob = scans.tree.fixture.bob;
    let elsewhere = ParentRef { share: scans.tree.fixture.project(bob, "Own"), parent: None };
    let mut claimed: Vec<(u64, ScanTask)> = Vec::new();
    for (at, &(kind, n, pick)) in steps.iter().enumerate() {
        let versions = table::all::<Versions>(&scans.tree.fixture.tables, &()).expect("memory");
        let node = u64::from(n % 2) + 1;
        match kind {
            0..9 if !versions.is_empty() => {
                edit(&mut scans, (kind, n), versions[pick % versions.len()].0.1, elsewhere);
            }
            0..11 => drop(scans.tree.file(None, &format!("file {at}"), MARKED - 3 + n)),
            11 | 12 => claimed.extend(scans.claim(node).into_iter().map(|task| (node, task))),
            13..16 if !claimed.is_empty() => match claimed.swap_remove(pick % claimed.len()) {
                (node, task) if kind == 13 => scans.record(node, &task, ScanResult::Returned),
                (node, task) => scans.scan(node, &task),
            },
            16 if n < 2 => scans.on_node(1, DisableScanner {}).expect("a node may"),
            16 => scans.enable(),
            17 => drop(scans.on_node(1, StartScan { again: n < 3 })),
            18 => scans.tree.fixture.pass(SCAN_LEASE),
            _ => scans.collect_garbage(),
        }
    }
    scans.enable();
    scans.tree.fixture.pass(SCAN_LEASE);
    scans.drain();
    let (tables, mut expected) = (&scans.tree.fixture.tables, Vec::new());
    for ((tenant, file, number), version) in table::all::<Versions>(tables, &()).expect("memory") {
        let (state, is_marked) = (scans.state(file, number), version.size > u64::from(MARKED));
        assert_eq!(state.status, if is_marked { infected() } else { Some(ScanStatus::Clean) });
        assert!(state.is_withheld == is_marked && !state.needs_request(true), "{state:?}");
        if is_marked && Chain::of(tables, tenant, ItemId::File(file)).expect("memory").is_some() {
            expected.push((file, number));
        }
    }
    assert_eq!(scans.listed(), expected);
    assert_eq!(scans.count::<QueuedScans>() + scans.count::<ScanClaims>(), 0);
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 48,
        rng_seed: RngSeed::Fixed(1),
        ..ProptestConfig::default()
    })]

    #[test]
    fn every_version_ends_with_its_verdict(steps in vec((0..20u8, 0..6u8, 0..99usize), 0..50)) {
        check(&steps);
    }
}
