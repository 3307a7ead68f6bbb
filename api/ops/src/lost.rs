//! Chunks that cannot be read any more: found out, said, and looked for again.
//!
//! More may fail than a profile bears: the only drive of a node, say. The records stay, and nodes
//! agree on what is lost, so that whoever uploads the same bytes is asked for them: what clients
//! still have comes back so, for all files that name it.
//!
//! The surveys of the store come upon chunks of which too few shards are left. Of a chunk that has
//! none at all no drive knows; so each node looks through the records of those that it is the first
//! home of. It is also the one that finds out when a lost chunk can be read again, for a node came
//! back.

use std::collections::BTreeMap;

use chunkstore::ChunkKey;
use node_base::limits::{STATED_LOST_MAX, STRIPE_MIN};
use node_base::{Duration, Sha256, TenantId};
use node_world::Instant;
use raft_meta::query::chunk::{self, Standing};
use raft_meta::table::chunk::Chunk;
use raft_meta::{Reader, command};

use crate::call::Ops;
use crate::error::OpError;
use crate::loops::LoopMonitor;

/// Records that are looked at together.
const ROWS: usize = 1_000;
/// Lost chunks are looked for at least so often.
const LOOKED_FOR_EVERY: Duration = Duration::from_secs(60);

/// A walk through the chunks of all tenants, some in each round, with a rest behind the last.
struct Walk {
    every: Duration,
    rests_since: Option<Instant>,
    after: Option<(TenantId, Sha256)>,
}

impl Walk {
    fn new(every: Duration, now: Instant) -> Self {
        Self { every, rests_since: Some(now), after: None }
    }

    fn rests(&self, now: Instant) -> bool {
        self.rests_since.is_some_and(|since| now.since(since) < self.every)
    }

    fn go_on(&mut self, now: Instant, next: Option<(TenantId, Sha256)>) {
        self.after = next;
        self.rests_since = next.is_none().then_some(now);
    }
}

/// Looks for losses, and for what was lost, for ever: a round each `every`, and through all records
/// each `search_every`.
pub(crate) async fn run(ops: Ops, every: Duration, search_every: Duration) {
    let now = ops.world.now();
    let mut missing = Walk::new(search_every, now);
    let mut found = Walk::new(search_every.min(LOOKED_FOR_EVERY), now);
    let monitor = LoopMonitor::new(&ops, "lost-chunks");
    loop {
        ops.world.sleep(every).await;
        let searched = search(&ops, &mut missing).await;
        monitor.report(searched.and(look_again(&ops, &mut found).await));
    }
}

/// Looks at some more records for chunks that nobody can put together.
async fn search(ops: &Ops, walk: &mut Walk) -> Result<(), OpError> {
    if walk.rests(ops.world.now()) {
        return Ok(());
    }
    let after = walk.after;
    let look = move |tables: &dyn Reader| chunk::some_sound(tables, after, ROWS, |_| true);
    let page = ops.read_local(look).await?;
    let chunks = own(ops, page.chunks);
    let keys: Vec<ChunkKey> = chunks.iter().map(|(key, _)| *key).collect();
    // While somebody does not answer nothing is known.
    let Some(sound) = ops.store.sound_shards(&keys).await else { return Ok(()) };
    let mut lost = Vec::new();
    for ((key, chunk), sound) in chunks.iter().zip(sound) {
        // Small ones are whole copies, and one is enough. Larger ones are, too, where they were
        // packed to little: reading tells.
        let is_small = (chunk.size as usize) < STRIPE_MIN;
        let needed = if is_small { 1 } else { usize::from(chunk.profile.data) };
        let may_be_lost = sound < needed;
        if may_be_lost && ops.store.probe(key).await.is_err_and(|error| error.is_lost()) {
            lost.push(*key);
        }
    }
    // Some may have been coded anew or deleted meanwhile.
    tell(ops, &standings(ops, lost).await?).await?;
    walk.go_on(ops.world.now(), page.next);
    Ok(())
}

/// Looks whether some more of what was lost can be read again.
async fn look_again(ops: &Ops, walk: &mut Walk) -> Result<(), OpError> {
    if walk.rests(ops.world.now()) {
        return Ok(());
    }
    let after = walk.after;
    let page = ops.read_local(move |tables| chunk::lost(tables, after, ROWS)).await?;
    let keys: Vec<ChunkKey> = own(ops, page.chunks).into_iter().map(|(key, _)| key).collect();
    let Some(sound) = ops.store.sound_shards(&keys).await else { return Ok(()) };
    let mut found = Vec::new();
    for (key, _) in keys.into_iter().zip(sound).filter(|(_, sound)| *sound > 0) {
        if ops.store.probe(&key).await.is_ok() {
            found.push(key);
        }
    }
    if !found.is_empty() {
        tracing::warn!(chunks = found.len(), "lost chunks can be read again");
        state(ops, &found, false).await?;
    }
    walk.go_on(ops.world.now(), page.next);
    Ok(())
}

/// Those of these chunks that this node is the first home of.
fn own(ops: &Ops, chunks: Vec<(TenantId, Sha256, Chunk)>) -> Vec<(ChunkKey, Chunk)> {
    let is_own = |(tenant, hash, _): &(TenantId, Sha256, Chunk)| {
        ops.store.first_home(*tenant, *hash) == Some(ops.node)
    };
    let key = |(tenant, hash, chunk): (TenantId, Sha256, Chunk)| {
        (ChunkKey { tenant, hash, generation: chunk.generation }, chunk)
    };
    chunks.into_iter().filter(is_own).map(key).collect()
}

/// What the tables say of shards, by one moment that is after they were found: a node that is
/// behind would not know of the writers that they came under, and take what is new for left over.
pub(crate) async fn standings(
    ops: &Ops,
    keys: Vec<ChunkKey>,
) -> Result<Vec<(ChunkKey, Standing)>, OpError> {
    if keys.is_empty() {
        return Ok(Vec::new());
    }
    let look = move |tables: &dyn Reader| {
        let standing = |key: &ChunkKey| {
            chunk::standing(tables, key.tenant, key.hash, key.generation).map(|it| (*key, it))
        };
        keys.iter().map(standing).collect()
    };
    ops.read_linearizable(look).await
}

/// The chunks that stand so.
pub(crate) fn those(standings: &[(ChunkKey, Standing)], so: Standing) -> Vec<ChunkKey> {
    standings.iter().filter(|(_, standing)| *standing == so).map(|(key, _)| *key).collect()
}

/// Says of those chunks whose bytes a record names that they are lost.
pub(crate) async fn tell(ops: &Ops, standings: &[(ChunkKey, Standing)]) -> Result<(), OpError> {
    let lost = those(standings, Standing::Recorded);
    let Some(first) = lost.first() else { return Ok(()) };
    state(ops, &lost, true).await?;
    tracing::error!(
        chunks = lost.len(),
        first = %first.hash,
        "chunks are lost: too few of their shards remain"
    );
    Ok(())
}

/// Has it agreed that these chunks are lost, or are not.
async fn state(ops: &Ops, chunks: &[ChunkKey], are_lost: bool) -> Result<(), OpError> {
    let mut by_tenant: BTreeMap<TenantId, Vec<_>> = BTreeMap::new();
    for key in chunks {
        by_tenant.entry(key.tenant).or_default().push((key.hash, key.generation));
    }
    for (tenant, chunks) in by_tenant {
        for some in chunks.chunks(STATED_LOST_MAX) {
            let state = command::upkeep::StateLost { tenant, chunks: some.to_vec(), are_lost };
            ops.propose_as_node(state).await?;
        }
    }
    Ok(())
}
