//! Small shards share messages.

use std::path::Path;

use futures_util::future::join_all;
use node_base::{Duration, FIRST_LEVEL, Generation, LEVELS, NodeId};
use simulator_world::{Options, Sim, Simulation};

use super::{Cluster, noise};
use crate::{ChunkKey, GetError};

const CHUNKS: u64 = 90;

/// Every thirtieth chunk is striped.
fn len_of(n: u64) -> usize {
    if n.is_multiple_of(30) { 300_000 } else { 2_000 }
}

fn count_messages(sim: &Sim) -> usize {
    sim.trace().lines().iter().filter(|line| line.contains("shard-foreground")).count()
}

/// Reads all chunks, one of them twice, and one that does not exist. Returns the messages sent.
async fn check_read(cluster: &Cluster, keys: &[ChunkKey]) -> usize {
    let before = count_messages(&cluster.sim);
    let absent = ChunkKey { generation: Generation(CHUNKS), ..keys[0] };
    let asked = [keys, &[keys[0], absent]].concat();
    let mut read = cluster.on(1, |store| async move { store.get_many(asked).await }).await;
    assert!(matches!(read.pop(), Some(Err(GetError::NotFound))));
    assert_eq!(read.len(), keys.len() + 1);
    for (n, chunk) in (0..CHUNKS).chain([0]).zip(read) {
        assert!(chunk.expect("the chunk is readable") == noise(n, len_of(n)), "chunk {n}");
    }
    count_messages(&cluster.sim) - before
}

#[test]
fn concurrent_writes_and_batched_reads_share_messages() {
    Simulation::new(1, Options { trace_kept: 100_000, ..Options::default() }).run(async |sim| {
        let cluster = Cluster::start(&sim, 3, 1).await;
        let keys = join_all((0..CHUNKS).map(|n| cluster.put(1, n, len_of(n)))).await;
        sim.sleep(Duration::from_secs(1)).await;
        let written = count_messages(&sim);
        assert!(written < 45, "{written} messages for about 120 remote shards");

        let batched = check_read(&cluster, &keys).await;
        assert!(batched <= 8, "{batched} messages");
        // Peers of the first level cannot read the batched request.
        cluster.store(1).set_level(FIRST_LEVEL);
        let single = check_read(&cluster, &keys).await;
        assert!(single > 15, "{single} messages");

        cluster.store(1).set_level(LEVELS.newest);
        let (pack, mut offset) = (Path::new("/drive-0/packs/00000000.pack"), 500);
        while sim.rot(NodeId(2), pack, offset, 1) {
            offset += 1_500;
        }
        check_read(&cluster, &keys).await;
    });
}
