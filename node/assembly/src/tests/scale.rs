//! Work that must not grow faster than the number of files.

use node_base::Duration;
use raft_meta::table::chunk::DeadGenerations;
use raft_meta::table::upload::Writers;
use raft_meta::table::{self, Table};
use simulator_world::{Options, Simulation};

use super::backups::back_up;
use super::{Cluster, noise, on, run};

/// Uploads small files that each have their own content, in one request.
async fn upload_many(cluster: &Cluster, share: &str, count: u32) {
    let part = |name: &str, content: String| {
        format!("--line\r\nContent-Disposition: form-data; name=\"{name}\"\r\n\r\n{content}\r\n")
    };
    let item = |number| format!(r#"{{"client_ref":"{number}","path":"{number}"}}"#);
    let items: Vec<String> = (0..count).map(item).collect();
    let mut form = part("items", format!("[{}]", items.join(",")));
    form.extend((0..count).map(|salt| part("content", noise(128, salt))));
    form.push_str("--line--\r\n");
    cluster.fetch(1, "POST", &format!("/files/batch?share_id={share}"), &form).await;
}

async fn keys<T: Table<Key: Send + 'static> + 'static>(cluster: &Cluster) -> Vec<T::Key> {
    let (world, ops) = (&cluster.node(1).0, cluster.node(1).1.ops().clone());
    let read = |tables: &dyn raft_meta::Reader| {
        Ok(table::all::<T>(tables, &())?.into_iter().map(|(key, _)| key).collect())
    };
    on(world, async move { ops.read_local(read).await.expect("the store is open") }).await
}

#[test]
fn a_backup_fetches_small_chunks_in_batches() {
    const FILES: u32 = 150;
    Simulation::new(3, Options { trace_kept: 100_000, ..Options::default() }).run(async |sim| {
        let cluster = Cluster::of(sim.clone(), 3).await;
        cluster.wait_for_voters(&[1, 2, 3]).await;
        sim.sleep(Duration::from_secs(5)).await;
        upload_many(&cluster, &cluster.share(1).await, FILES).await;
        let messages = || sim.trace().lines().iter().filter(|it| it.contains("shard-")).count();
        let before = messages();
        assert_eq!(back_up(&cluster, 2, "/backup", 1).await.copied_chunks, u64::from(FILES));
        let sent = messages() - before;
        assert!((1..30).contains(&sent), "{sent} messages for about 50 remote chunks");
    });
}

#[test]
fn a_new_profile_closes_the_old_lease_once_it_is_idle() {
    run(4, async |sim| {
        let mut cluster = Cluster::of(sim.clone(), 1).await;
        upload_many(&cluster, &cluster.share(1).await, 5).await;
        let ops = cluster.node(1).1.ops().clone();
        let (old, ticket) = (ops.lease().writer(), ops.lease().ticket());
        sim.sleep(Duration::from_secs(5)).await;
        assert_eq!(ops.lease().writer(), old, "the profile has not changed");

        cluster.grow(2).await;
        while ops.lease().writer() == old {
            sim.sleep(Duration::from_millis(200)).await;
        }
        sim.sleep(Duration::from_secs(5)).await;
        assert!(keys::<Writers>(&cluster).await.contains(&(old,)), "an upload still uses it");
        drop(ticket);
        sim.sleep(Duration::from_secs(5)).await;
        assert!(!keys::<Writers>(&cluster).await.contains(&(old,)));
        assert_eq!(keys::<DeadGenerations>(&cluster).await, []);
    });
}
