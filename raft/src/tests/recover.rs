//! Recovery from a permanently lost quorum.

use std::path::{Path, PathBuf};

use node_base::{Duration, NodeId};
use node_world::{OpenMode, World};
use simulator_world::Sim;

use super::cluster::{Cluster, on, open_in, run, start};
use super::{RULES, key, open, release, settings};
use crate::folder::{FolderError, Identity, RecoveryRole};
use crate::join::JoinRequest;
use crate::log::LogError;
use crate::open::OpenError;
use crate::recover::{
    FollowError, RaftInfo, RecoverError, Recovered, follow, inspect_with, recover_with,
};
use crate::tables::Row;

const FOLDER: &str = "/raft";

/// Commits 130 keys on three nodes and crashes them all. Returns node 3's rows.
async fn crash_cluster(sim: &Sim) -> Vec<Row> {
    let cluster = Cluster::of_three(sim.clone()).await;
    for count in 0..30 {
        assert!(cluster.propose(2, 7, count).await, "all are up");
    }
    let rows = cluster.rows(2).await;
    (1..=3).for_each(|node| sim.crash(NodeId(node)));
    rows
}

async fn inspect(world: &World) -> Result<RaftInfo, RecoverError> {
    let inner = world.clone();
    on(world, async move { inspect_with(&inner, FOLDER.into(), &settings(), RULES).await }).await
}

async fn recover(world: &World) -> Result<Recovered, RecoverError> {
    let inner = world.clone();
    let recovering =
        async move { recover_with(&inner, PathBuf::from(FOLDER), &settings(), RULES, false).await };
    on(world, recovering).await
}

/// A request to join node 3.
fn request(sim: &Sim, token: &str, node: NodeId) -> JoinRequest {
    JoinRequest {
        via: vec![sim.peer(NodeId(3)).address],
        token: token.to_owned(),
        requested_id: Some(node),
        address: sim.peer(node).address,
        zone: "z".to_owned(),
        release: release(),
        rounds: 60,
    }
}

async fn run_follow(
    world: &World,
    request: JoinRequest,
    accept_loss: bool,
) -> Result<Identity, FollowError> {
    let inner = world.clone();
    let folder = PathBuf::from(FOLDER);
    on(world, async move {
        follow(&inner, folder, &settings(), RULES.state_machine, &request, accept_loss).await
    })
    .await
}

/// Copies a folder to another simulated machine, because a machine's node id is fixed.
pub(super) fn copy_folder(from: &World, to: &World, folder: &Path) {
    crate::folder::create_durably(to.disk(), folder).unwrap();
    for entry in from.disk().list(folder).unwrap() {
        let path = folder.join(&entry.name);
        if entry.is_folder {
            copy_folder(from, to, &path);
            continue;
        }
        let file = from.disk().open(&path, OpenMode::Read).unwrap();
        let mut bytes = vec![0; file.len().expect("readable") as usize];
        file.read_at(&mut bytes, 0).expect("readable");
        let copy = to.disk().open(&path, OpenMode::Create).unwrap();
        copy.write_at(&bytes, 0).and_then(|()| copy.sync_data()).expect("writable");
    }
    to.disk().sync_folder(folder).expect("writable");
}

fn has(rows: &[Row], client: u64, count: u64) -> bool {
    rows.iter().any(|(row, _)| *row == key(client, count))
}

#[test]
fn an_only_voter_without_its_log_starts_only_after_a_recovery() {
    run(2, async |sim: Sim| {
        let before = crash_cluster(&sim).await;
        let (node, folder) = (NodeId(3), Path::new(FOLDER).join("log"));
        let world = sim.world(node);
        recover(&world).await.unwrap();
        for entry in world.disk().list(&folder).unwrap() {
            world.disk().remove(&folder.join(&entry.name)).unwrap();
        }
        let inner = world.clone();
        let error = on(&world, async move { open(&inner, node).await.err() }).await;
        assert!(matches!(error, Some(OpenError::Log(LogError::Deleted))), "{error:?}");
        sim.crash(node);
        recover(&sim.world(node)).await.unwrap();
        let new = Cluster { sim: sim.clone(), nodes: vec![start(&sim, node).await] };
        assert_eq!(new.rows(0).await, before);
        assert!(new.propose(0, 8, 0).await);
    });
}

#[test]
fn the_survivor_keeps_its_data_and_rejects_former_members() {
    run(2, async |sim: Sim| {
        let before = crash_cluster(&sim).await;
        let world = sim.world(NodeId(3));
        let info = inspect(&world).await.unwrap();
        assert_eq!(info.voters.all(), [1, 2, 3].map(NodeId));
        assert!(info.applied_entry < Some(info.end.entry), "some entries are unapplied");
        assert_eq!(info.own().map(|own| own.address.as_str()), Some("node-3"));
        assert_eq!(inspect(&world).await.expect("nothing changed"), info);
        let recovered = recover(&world).await.unwrap();
        assert_eq!((recovered.node, recovered.end), (NodeId(3), info.end));
        let again = recover(&world).await;
        assert!(matches!(again, Err(RecoverError::OnlyVoter { node: NodeId(3) })), "{again:?}");

        let mut new = Cluster { sim: sim.clone(), nodes: vec![start(&sim, NodeId(3)).await] };
        new.wait_for_voters(&[3]).await;
        assert_eq!(new.rows(0).await, before);
        assert!(new.propose(0, 8, 0).await, "one voter suffices");
        assert!(new.nodes[0].1.applied() > 1 << 32, "no lost number is given again");

        // The other two return, and still form a quorum of the old cluster.
        let old = vec![start(&sim, NodeId(1)).await, start(&sim, NodeId(2)).await];
        let old = Cluster { sim: sim.clone(), nodes: old };
        while !old.propose(0, 9, 0).await {
            sim.sleep(Duration::from_millis(50)).await;
        }
        sim.sleep(Duration::from_secs(5)).await;
        let (theirs, ours) = (old.rows(1).await, new.rows(0).await);
        assert!(has(&theirs, 9, 0) && !has(&theirs, 8, 0));
        assert!(has(&ours, 8, 0) && !has(&ours, 9, 0));
        drop(old);

        let mut numbers = vec![3];
        for (node, number) in [(1, 4), (2, 5)] {
            sim.crash(NodeId(node));
            let (from, to) = (sim.world(NodeId(node)), sim.world(NodeId(number)));
            copy_folder(&from, &to, Path::new(FOLDER));
            let join = request(&sim, &recovered.token, NodeId(number));
            let refused = run_follow(&to, join.clone(), false).await;
            assert!(matches!(refused, Err(FollowError::LogAhead { .. })), "{refused:?}");
            let identity = run_follow(&to, join.clone(), true).await.expect("the loss is accepted");
            assert_eq!(run_follow(&to, join, true).await.unwrap(), identity);
            assert_eq!(identity.node, NodeId(number));
            new.nodes.push((to.clone(), open_in(&to, NodeId(number)).await));
            numbers.push(number);
        }
        new.wait_for_voters(&numbers).await;
        for at in 0..3 {
            assert_eq!(new.rows(at).await, ours);
        }
    });
}

fn is_survivor(followed: &Result<Identity, FollowError>) -> bool {
    let Err(FollowError::Inspect(RecoverError::Folder(error))) = followed else { return false };
    matches!(error, FolderError::UnfinishedRecovery { role: RecoveryRole::Survivor, .. })
}

#[test]
fn a_recovery_that_loses_power_at_any_moment_is_done_again_and_loses_nothing() {
    let mut interrupted = 0;
    for seed in 0..12 {
        interrupted += run(seed, async |sim: Sim| {
            let before = crash_cluster(&sim).await;
            let (node, mut interrupted) = (NodeId(3), 0);
            for _ in 0..4 {
                let world = sim.world(node);
                sim.crash_instead_of_change(node, sim.draw(1..60));
                let inner = world.clone();
                drop(world.spawn(async move {
                    drop(recover_with(&inner, FOLDER.into(), &settings(), RULES, false).await);
                }));
                tokio::select! {
                    () = sim.down(node) => {}
                    () = sim.sleep(Duration::from_secs(2)) => sim.crash(node),
                }
                let world = sim.world(node);
                let inner = world.clone();
                let opened = on(&world, async move { open(&inner, node).await.err() }).await;
                match opened {
                    Some(OpenError::Folder(FolderError::UnfinishedRecovery { .. })) => {
                        interrupted += 1;
                        let join = request(&sim, "9-9-9.join_x", node);
                        let refused = run_follow(&world, join, false).await;
                        assert!(is_survivor(&refused), "its log may be all there is: {refused:?}");
                    }
                    Some(error) => panic!("unexpected state after a crash: {error}"),
                    None => {}
                }
                sim.crash(node);
            }
            match recover(&sim.world(node)).await {
                Ok(_) | Err(RecoverError::OnlyVoter { .. }) => {}
                Err(error) => panic!("the recovery failed: {error}"),
            }
            let new = Cluster { sim: sim.clone(), nodes: vec![start(&sim, node).await] };
            let rows = new.rows(0).await;
            assert!(before.iter().all(|row| rows.contains(row)), "seed {seed}");
            assert!(new.propose(0, 8, 0).await);
            interrupted
        });
    }
    assert!(interrupted > 3, "power was lost in the middle {interrupted} times");
}

#[test]
fn a_node_that_loses_power_while_it_follows_gets_one_number() {
    let mut interrupted = 0;
    for seed in 0..12 {
        interrupted += run(seed, async |sim: Sim| {
            let before = crash_cluster(&sim).await;
            let recovered = recover(&sim.world(NodeId(3))).await.unwrap();
            let mut new = Cluster { sim: sim.clone(), nodes: vec![start(&sim, NodeId(3)).await] };
            let (node, mut interrupted) = (NodeId(4), 0);
            copy_folder(&sim.world(NodeId(1)), &sim.world(node), Path::new(FOLDER));
            let join = request(&sim, &recovered.token, node);
            for _ in 0..4 {
                let world = sim.world(node);
                sim.crash_instead_of_change(node, sim.draw(1..40));
                let (inner, join) = (world.clone(), join.clone());
                drop(world.spawn(async move {
                    drop(
                        follow(
                            &inner,
                            FOLDER.into(),
                            &settings(),
                            RULES.state_machine,
                            &join,
                            true,
                        )
                        .await,
                    );
                }));
                tokio::select! {
                    () = sim.down(node) => {}
                    () = sim.sleep(Duration::from_secs(2)) => sim.crash(node),
                }
                let result = inspect(&sim.world(node)).await;
                let is_unfinished = |error| {
                    matches!(error, RecoverError::Folder(FolderError::UnfinishedRecovery { .. }))
                };
                interrupted += usize::from(result.is_err_and(is_unfinished));
            }
            let world = sim.world(node);
            let identity = run_follow(&world, join, true).await.unwrap();
            assert_eq!(identity.node, node);
            new.nodes.push((world.clone(), open_in(&world, node).await));
            let rows = new.rows(1).await;
            assert!(before.iter().all(|row| rows.contains(row)), "seed {seed}");
            interrupted
        });
    }
    assert!(interrupted > 0, "power was lost in the middle {interrupted} times");
}

#[test]
fn a_missing_or_locked_folder_is_refused_and_not_created() {
    run(2, async |sim: Sim| {
        let world = sim.world(NodeId(9));
        assert!(matches!(inspect(&world).await, Err(RecoverError::NoNodeData { .. })));
        assert!(matches!(recover(&world).await, Err(RecoverError::NoNodeData { .. })));
        assert!(world.disk().list(Path::new(FOLDER)).is_err(), "a mistyped path is not made");
        let cluster = Cluster::of_three(sim.clone()).await;
        let in_use = recover(&cluster.nodes[0].0).await;
        assert!(matches!(in_use, Err(RecoverError::Folder(FolderError::InUse { .. }))));
        let alone = sim.world(NodeId(5));
        let raft = open_in(&alone, NodeId(5)).await;
        drop(raft);
        sim.crash(NodeId(5));
        let result = recover(&sim.world(NodeId(5))).await;
        assert!(matches!(result, Err(RecoverError::NoNodeData { .. })), "{result:?}");
    });
}

#[test]
fn recovery_works_after_losing_the_first_node_during_joint_consensus() {
    run(3, async |sim: Sim| {
        let mut cluster = Cluster::of_one(sim.clone()).await;
        assert!(cluster.propose(0, 7, 0).await, "one voter suffices");
        for node in 2..=3 {
            let joined = cluster.join(NodeId(node)).await.expect("the join succeeds");
            cluster.nodes.push(joined);
        }
        while !cluster.nodes[2].1.status().voters.is_changing() {
            sim.sleep(Duration::from_micros(100)).await;
        }
        sim.crash(NodeId(1));
        sim.sleep(Duration::from_secs(5)).await;
        assert!(!cluster.propose(2, 7, 1).await, "two of three are not enough yet");
        (2..=3).for_each(|node| sim.crash(NodeId(node)));

        let world = sim.world(NodeId(3));
        let info = inspect(&world).await.unwrap();
        assert_eq!(info.voters.all(), [1, 2, 3].map(NodeId));
        assert!(!info.voters.is_quorum(|node| node != NodeId(1)), "{}", info.voters);
        recover(&world).await.unwrap();
        let new = Cluster { sim: sim.clone(), nodes: vec![start(&sim, NodeId(3)).await] };
        new.wait_for_voters(&[3]).await;
        assert!(has(&new.rows(0).await, 7, 0) && new.propose(0, 8, 0).await);
    });
}
