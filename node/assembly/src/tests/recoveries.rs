//! Recovery after a majority of the nodes is lost, with their metadata and drives.

use std::path::Path;

use axum::body::Body;
use axum::http::{Request, header};
use node_base::{Duration, LEVELS, NodeId, Release};
use node_world::World;
use simulator_world::Sim;
use tower::ServiceExt;

use super::backups::copy_folder;
use super::{Cluster, noise, on, run, settings, start};
use crate::JoinSettings;
use crate::recover::{FollowOptions, RecoverError, Recovered, follow, recover};

pub(super) async fn recover_in(
    world: &World,
    without_drives: bool,
) -> Result<Recovered, RecoverError> {
    let inner = world.clone();
    on(world, async move { recover(&inner, &settings(None), without_drives, false).await }).await
}

/// Copies the data of node `from` to machine `to`, and makes it follow node 3.
async fn follow_in(sim: &Sim, from: u64, to: u64, token: &str) -> NodeId {
    let world = sim.world(NodeId(to));
    copy_folder(&sim.world(NodeId(from)), &world, Path::new("/data"));
    let following = FollowOptions {
        join: JoinSettings { via: vec![sim.peer(NodeId(3)).address], token: token.to_owned() },
        address: Some(sim.peer(NodeId(to)).address),
        requested_id: Some(NodeId(to)),
        release: Release { version: "1.0".to_owned(), levels: LEVELS },
        accept_loss: true,
        without_drives: false,
    };
    let inner = world.clone();
    let following = async move { follow(&inner, &settings(None), &following).await };
    on(&world, following).await.unwrap()
}

async fn is_readable(cluster: &Cluster, number: usize, file: &str) -> bool {
    let (world, node) = cluster.node(number);
    let router = node.router();
    let request = Request::get(format!("/api/v1/files/{file}/content"))
        .header(header::AUTHORIZATION, format!("Bearer {}", cluster.token))
        .body(Body::empty())
        .expect("a request");
    let read = async move {
        let response = router.oneshot(request).await.unwrap();
        let is_ok = response.status().is_success();
        is_ok && axum::body::to_bytes(response.into_body(), 1 << 20).await.is_ok()
    };
    on(world, read).await
}

#[test]
fn a_follower_supplies_the_shards_that_the_survivor_lacks() {
    run(10, async |sim| {
        let mut cluster = Cluster::of(sim.clone(), 3).await;
        cluster.wait_for_voters(&[1, 2, 3]).await;
        let share = cluster.share(1).await;
        let content = noise(300_000, 1);
        let file = cluster.upload(3, &share, "one", &content).await;
        let unknown = cluster.store_for_unknown_tenant(1).await;
        sim.sleep(Duration::from_secs(1)).await;
        (1..=3).for_each(|number| cluster.crash(number));

        // A copy of the node without its drive.
        let bare = sim.world(NodeId(9));
        copy_folder(&sim.world(NodeId(3)), &bare, Path::new("/data"));
        bare.disk().remove(Path::new("/data/chunks/drive")).unwrap();
        let refused = recover_in(&bare, false).await;
        assert!(matches!(refused, Err(RecoverError::Drives { .. })), "{refused:?}");
        recover_in(&bare, true).await.expect("the loss is accepted");

        let recovered = recover_in(&sim.world(NodeId(3)), false).await.unwrap();
        let first = start(&sim, 3, None).await.expect("one voter suffices");
        let Cluster { token, user, .. } = cluster;
        let mut new = Cluster { sim: sim.clone(), nodes: vec![Some(first)], token, user };
        assert!(!is_readable(&new, 1, &file).await, "one shard of three is not enough");
        let two = new.upload(1, &share, "two", &noise(90_000, 2)).await;

        assert_eq!(follow_in(&sim, 1, 4, &recovered.token).await, NodeId(4));
        let second = start(&sim, 4, None).await.unwrap();
        new.nodes.push(Some(second));
        for number in [1, 2] {
            // The new drives take a moment to enter the layout.
            while !is_readable(&new, number, &file).await {
                sim.sleep(Duration::from_millis(50)).await;
            }
            assert!(new.content(number, &file).await == content);
            assert!(new.content(number, &two).await == noise(90_000, 2));
        }

        // P5. The survivor may merely not know the tenant, so its shards stay restorable.
        sim.sleep(Duration::from_secs(5)).await;
        let store = new.node(2).1.ops().store().clone();
        let page = on(&new.node(2).0, async move { store.list(None, 1_000).await }).await.unwrap();
        assert!(page.items.iter().any(|shard| shard.key.tenant == unknown && shard.is_trashed));
    });
}
