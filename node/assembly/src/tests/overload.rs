//! Uploads to nodes that other programs starve of CPU time.

use futures_util::future::join_all;
use node_base::{Duration, NodeId};
use simulator_world::Sim;

use super::{Cluster, noise, run, text};

/// Lets a node run only in short bursts, and never returns.
async fn starve(sim: &Sim, node: NodeId) {
    loop {
        sim.pause(node);
        sim.sleep(sim.delay(Duration::from_millis(100), Duration::from_millis(1_500))).await;
        sim.resume(node);
        sim.sleep(sim.delay(Duration::from_millis(50), Duration::from_millis(300))).await;
    }
}

/// The nodes have just started, as in the benchmark, and no request is repeated.
#[test]
fn uploads_to_starved_nodes_succeed() {
    for seed in 0..3 {
        run(seed, async |sim| {
            let mut cluster = Cluster::of(sim.clone(), 3).await;
            cluster.wait_for_voters(&[1, 2, 3]).await;
            let share = cluster.share(1).await;
            cluster.restart_all().await;
            let upload = async |n: u32| {
                let head = "--line\r\nContent-Disposition: form-data; name=";
                let form = format!(
                    "{head}\"share_id\"\r\n\r\n{share}\r\n\
                     {head}\"file\"; filename=\"{n}\"\r\n\r\n{}\r\n--line--\r\n",
                    noise(150_000, n)
                );
                let (status, body) =
                    cluster.call(1 + n as usize % 3, "POST", "/files", &form).await;
                assert_eq!(status, 201, "seed {seed}: {body}");
                text(&body, "id").to_owned()
            };
            let nodes = [1, 2, 3].map(NodeId);
            let files = tokio::select! {
                biased;
                _ = join_all(nodes.map(|node| starve(&sim, node))) => unreachable!("it never ends"),
                files = join_all((0..6).map(&upload)) => files,
            };
            nodes.iter().for_each(|node| sim.resume(*node));
            for (n, file) in (0..).zip(files) {
                assert!(cluster.content(1, &file).await == noise(150_000, n));
            }
        });
    }
}
