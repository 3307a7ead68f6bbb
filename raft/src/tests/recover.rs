//! Most voters are gone for good.

use std::path::{Path, PathBuf};

use node_base::{Duration, NodeId};
use node_world::{OpenMode, World};
use simulator_world::Sim;

use super::cluster::{Cluster, on, open_in, run, start};
use super::{RULES, key, open, release, settings};
use crate::folder::{FolderError, Half, Identity};
use crate::join::JoinRequest;
use crate::open::OpenError;
use crate::recover::{
    FollowError, RecoverError, Recovered, Survey, follow, recover_with, survey_with,
};
use crate::tables::Row;

const FOLDER: &str = "/raft";

/// A cluster of three with 130 keys, and the rows that node 3 knew when all lost their power.
async fn lost(sim: &Sim) -> Vec<Row> {
    let cluster = Cluster::found(sim.clone()).await;
    for count in 0..30 {
        assert!(cluster.propose(2, 7, count).await, "all are up");
    }
    let rows = cluster.rows(2).await;
    (1..=3).for_each(|node| sim.crash(NodeId(node)));
    rows
}

async fn look(world: &World) -> Result<Survey, RecoverError> {
    let inner = world.clone();
    on(world, async move { survey_with(&inner, FOLDER.into(), &settings(), RULES).await }).await
}

async fn recover(world: &World) -> Result<Recovered, RecoverError> {
    let inner = world.clone();
    let recovering =
        async move { recover_with(&inner, PathBuf::from(FOLDER), &settings(), RULES).await };
    on(world, recovering).await
}

/// How a node asks to follow node 3.
fn request(sim: &Sim, token: &str, node: NodeId) -> JoinRequest {
    JoinRequest {
        via: vec![sim.peer(NodeId(3)).address],
        token: token.to_owned(),
        wish: Some(node),
        address: sim.peer(node).address,
        zone: "z".to_owned(),
        release: release(),
        rounds: 60,
    }
}

async fn turn(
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

/// Puts what a node has on its drives into another machine: a pretend one has one number for good.
pub(super) fn carry(from: &World, to: &World, folder: &Path) {
    crate::folder::make(to.disk(), folder).expect("it can be made");
    for entry in from.disk().list(folder).expect("it is there") {
        let path = folder.join(&entry.name);
        if entry.is_folder {
            carry(from, to, &path);
            continue;
        }
        let file = from.disk().open(&path, OpenMode::Read).expect("it is there");
        let mut bytes = vec![0; file.len().expect("readable") as usize];
        file.read_at(&mut bytes, 0).expect("readable");
        let copy = to.disk().open(&path, OpenMode::Create).expect("it can be made");
        copy.write_at(&bytes, 0).and_then(|()| copy.sync_data()).expect("writable");
    }
    to.disk().sync_folder(folder).expect("writable");
}

fn has(rows: &[Row], client: u64, count: u64) -> bool {
    rows.iter().any(|(row, _)| *row == key(client, count))
}

#[test]
fn one_of_three_goes_on_with_all_it_had_and_what_comes_back_cannot_mix_in() {
    run(2, async |sim: Sim| {
        let before = lost(&sim).await;
        let world = sim.world(NodeId(3));
        let found = look(&world).await.expect("it is a node's");
        assert_eq!(found.voters.all(), [1, 2, 3].map(NodeId));
        assert!(found.applied_entry < Some(found.end.entry), "the tables lack the end of the log");
        assert_eq!(found.own().map(|own| own.address.as_str()), Some("node-3"));
        assert_eq!(look(&world).await.expect("nothing changed"), found);
        let recovered = recover(&world).await.expect("it can be");
        assert_eq!((recovered.node, recovered.end), (NodeId(3), found.end));
        let again = recover(&world).await;
        assert!(matches!(again, Err(RecoverError::Alone { node: NodeId(3) })), "{again:?}");

        let mut new = Cluster { sim: sim.clone(), nodes: vec![start(&sim, NodeId(3)).await] };
        new.voters(&[3]).await;
        assert_eq!(new.rows(0).await, before);
        assert!(new.propose(0, 8, 0).await, "it needs nobody");
        assert!(new.nodes[0].1.applied() > 1 << 32, "no lost number is given again");

        // The others were not gone at all, and are a majority of what there was.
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
            carry(&from, &to, Path::new(FOLDER));
            let asks = request(&sim, &recovered.token, NodeId(number));
            let refused = turn(&to, asks.clone(), false).await;
            assert!(matches!(refused, Err(FollowError::Further { .. })), "{refused:?}");
            let identity = turn(&to, asks.clone(), true).await.expect("it is told to");
            assert_eq!(turn(&to, asks, true).await.expect("it has"), identity);
            assert_eq!(identity.node, NodeId(number));
            new.nodes.push((to.clone(), open_in(&to, NodeId(number)).await));
            numbers.push(number);
        }
        new.voters(&numbers).await;
        for at in 0..3 {
            assert_eq!(new.rows(at).await, ours);
        }
    });
}

/// Whether a node does not follow because it was to go on alone.
fn is_half(followed: &Result<Identity, FollowError>) -> bool {
    let Err(FollowError::Look(RecoverError::Folder(error))) = followed else { return false };
    matches!(error, FolderError::HalfRecovered { half: Half::Survivor, .. })
}

#[test]
fn a_recovery_that_loses_power_at_any_moment_is_done_again_and_loses_nothing() {
    let mut halves = 0;
    for seed in 0..12 {
        halves += run(seed, async |sim: Sim| {
            let before = lost(&sim).await;
            let (node, mut halves) = (NodeId(3), 0);
            for _ in 0..4 {
                let world = sim.world(node);
                sim.crash_instead_of_change(node, sim.draw(1..60));
                let inner = world.clone();
                drop(world.spawn(async move {
                    drop(recover_with(&inner, FOLDER.into(), &settings(), RULES).await);
                }));
                tokio::select! {
                    () = sim.down(node) => {}
                    () = sim.sleep(Duration::from_secs(2)) => sim.crash(node),
                }
                let world = sim.world(node);
                let inner = world.clone();
                let opened = on(&world, async move { open(&inner, node).await.err() }).await;
                match opened {
                    Some(OpenError::Folder(FolderError::HalfRecovered { .. })) => {
                        halves += 1;
                        let asks = request(&sim, "9-9-9.join_x", node);
                        let refused = turn(&world, asks, false).await;
                        assert!(is_half(&refused), "its log may be all there is: {refused:?}");
                    }
                    Some(error) => panic!("it is an old node, a new one, or half of each: {error}"),
                    None => {}
                }
                sim.crash(node);
            }
            match recover(&sim.world(node)).await {
                Ok(_) | Err(RecoverError::Alone { .. }) => {}
                Err(error) => panic!("it can be recovered: {error}"),
            }
            let new = Cluster { sim: sim.clone(), nodes: vec![start(&sim, node).await] };
            let rows = new.rows(0).await;
            assert!(before.iter().all(|row| rows.contains(row)), "seed {seed}");
            assert!(new.propose(0, 8, 0).await);
            halves
        });
    }
    assert!(halves > 3, "power was lost in the middle {halves} times");
}

#[test]
fn a_node_that_loses_power_while_it_follows_gets_one_number() {
    let mut halves = 0;
    for seed in 0..12 {
        halves += run(seed, async |sim: Sim| {
            let before = lost(&sim).await;
            let recovered = recover(&sim.world(NodeId(3))).await.expect("it can be");
            let mut new = Cluster { sim: sim.clone(), nodes: vec![start(&sim, NodeId(3)).await] };
            let (node, mut halves) = (NodeId(4), 0);
            carry(&sim.world(NodeId(1)), &sim.world(node), Path::new(FOLDER));
            let asks = request(&sim, &recovered.token, node);
            for _ in 0..4 {
                let world = sim.world(node);
                sim.crash_instead_of_change(node, sim.draw(1..40));
                let (inner, asks) = (world.clone(), asks.clone());
                drop(world.spawn(async move {
                    drop(
                        follow(
                            &inner,
                            FOLDER.into(),
                            &settings(),
                            RULES.state_machine,
                            &asks,
                            true,
                        )
                        .await,
                    );
                }));
                tokio::select! {
                    () = sim.down(node) => {}
                    () = sim.sleep(Duration::from_secs(2)) => sim.crash(node),
                }
                let half = look(&sim.world(node)).await;
                let is_half = |error| {
                    matches!(error, RecoverError::Folder(FolderError::HalfRecovered { .. }))
                };
                halves += usize::from(half.is_err_and(is_half));
            }
            let world = sim.world(node);
            let identity = turn(&world, asks, true).await.expect("it is taken in");
            assert_eq!(identity.node, node);
            new.nodes.push((world.clone(), open_in(&world, node).await));
            let rows = new.rows(1).await;
            assert!(before.iter().all(|row| rows.contains(row)), "seed {seed}");
            halves
        });
    }
    assert!(halves > 0, "power was lost in the middle {halves} times");
}

#[test]
fn a_folder_that_is_nobodys_or_in_use_is_refused_and_not_made() {
    run(2, async |sim: Sim| {
        let world = sim.world(NodeId(9));
        assert!(matches!(look(&world).await, Err(RecoverError::Nobody { .. })));
        assert!(matches!(recover(&world).await, Err(RecoverError::Nobody { .. })));
        assert!(world.disk().list(Path::new(FOLDER)).is_err(), "a mistyped path is not made");
        let cluster = Cluster::found(sim.clone()).await;
        let in_use = recover(&cluster.nodes[0].0).await;
        assert!(matches!(in_use, Err(RecoverError::Folder(FolderError::InUse { .. }))));
        let alone = sim.world(NodeId(5));
        let raft = open_in(&alone, NodeId(5)).await;
        drop(raft);
        sim.crash(NodeId(5));
        let nobody = recover(&sim.world(NodeId(5))).await;
        assert!(matches!(nobody, Err(RecoverError::Nobody { .. })), "{nobody:?}");
    });
}

#[test]
fn one_of_two_goes_on_whose_founder_is_lost_while_they_get_their_votes() {
    run(3, async |sim: Sim| {
        let mut cluster = Cluster::of_one(sim.clone()).await;
        assert!(cluster.propose(0, 7, 0).await, "it needs nobody");
        for node in 2..=3 {
            let joined = cluster.join(NodeId(node)).await.expect("it may join");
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
        let found = look(&world).await.expect("it is a node's");
        assert_eq!(found.voters.all(), [1, 2, 3].map(NodeId));
        assert!(!found.voters.is_quorum(|node| node != NodeId(1)), "{}", found.voters);
        recover(&world).await.expect("it can be");
        let new = Cluster { sim: sim.clone(), nodes: vec![start(&sim, NodeId(3)).await] };
        new.voters(&[3]).await;
        assert!(has(&new.rows(0).await, 7, 0) && new.propose(0, 8, 0).await);
    });
}
