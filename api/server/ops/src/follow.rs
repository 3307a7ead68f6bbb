//! Following a change feed, and the snapshot that a first sync starts from.
//!
//! A caller that waits is woken only by writes to the topics of its query: see
//! [`raft_meta::query::topic`].

use std::sync::atomic::{AtomicU64, Ordering};

use node_base::{DeviceId, Duration, FolderId, ShareId};
use node_world::Instant;
use raft::Consistency;
use raft_meta::access::Viewer;
use raft_meta::command::maintenance::RecordRollback;
use raft_meta::outcome::{Expired, ItemView};
use raft_meta::query::feed::{self, ChangesPage, PastEntry, ShareHistory, Since, Stream};
use raft_meta::query::snapshot::Snapshot;
use raft_meta::query::topic::{self, Topic};
use raft_meta::query::{Denied, restore, sync};
use raft_meta::table::device::Preference;
use raft_meta::{Reader, Refusal};

use crate::call::{Call, Ops};
use crate::error::OpError;

/// Items that one read of a snapshot examines.
const SNAPSHOT_PAGE: usize = 500;
/// Rows that one read of a share's history examines.
const HISTORY_PAGE: usize = 2_000;

/// Callers that are woken by the same topic repeat their queries this far apart, so that a busy
/// share with many followers takes a bounded part of the node.
const QUERY_SPACING: Duration = Duration::from_micros(400);

/// Counts the callers that wait for changes on one node.
#[derive(Debug, Default)]
pub(crate) struct WaitCounters {
    waiting: AtomicU64,
    wakeups: AtomicU64,
}

/// A reading of the counters of callers that wait for changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WaitStats {
    /// Callers that are waiting now.
    pub waiting: u64,
    /// How often a write has woken a caller since the node started.
    pub wakeups: u64,
}

/// Counts one caller as waiting until it is dropped.
struct WaitGuard<'a>(&'a WaitCounters);

impl<'a> WaitGuard<'a> {
    fn new(counters: &'a WaitCounters) -> Self {
        counters.waiting.fetch_add(1, Ordering::Relaxed);
        Self(counters)
    }
}

impl Drop for WaitGuard<'_> {
    fn drop(&mut self) {
        self.0.waiting.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Where to start reading a change feed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum From {
    Beginning,
    Now,
    Cursor(String),
}

impl From {
    fn since(&self, consistency: Consistency) -> Since<'_> {
        match (self, consistency) {
            (Self::Beginning, _) => Since::Beginning,
            (Self::Now, _) => Since::Now,
            (Self::Cursor(cursor), Consistency::Linearizable) => Since::Cursor(cursor),
            (Self::Cursor(cursor), Consistency::Stale) => Since::MaybeAhead(cursor),
        }
    }
}

/// The operations of the change feed.
#[derive(Clone, Copy)]
pub struct FeedOps<'a> {
    ops: &'a Ops,
}

impl Ops {
    pub fn feed(&self) -> FeedOps<'_> {
        FeedOps { ops: self }
    }
}

impl FeedOps<'_> {
    /// Returns the next changes of a stream. If there are none, waits at most `wait` for some.
    ///
    /// # Errors
    /// The refusal, or why the query failed.
    pub async fn changes(
        self,
        call: &Call,
        stream: Stream,
        mut from: From,
        limit: usize,
        wait: Duration,
    ) -> Result<ChangesPage, OpError> {
        let mut call = call.clone();
        let deadline = self.ops.world.now().after(wait);
        loop {
            // Taken before the query, so that no later write is missed.
            let applied = self.ops.raft.applied();
            let (consistency, may_wait) = (call.consistency, self.is_before(deadline));
            let start = from.clone();
            let read = self.ops.query(&call, move |tables, viewer| {
                let page = feed::changes(tables, viewer, stream, start.since(consistency), limit)?;
                let waits = may_wait && page.changes.is_empty() && !page.has_more;
                let topics = waits.then(|| topic::of_stream(tables, viewer, stream)).transpose()?;
                Ok((page, topics))
            });
            let read = read.await;
            if let (Err(OpError::Refused(refusal)), From::Cursor(cursor)) = (&read, from)
                && *refusal == Refusal::Expired(Expired::Cursor { history_replaced: true })
                && let Err(error) = Box::pin(self.record_rollback(&call, stream, cursor)).await
            {
                tracing::warn!(%error, "cannot check or record a rollback of the cluster");
            }
            let (page, topics) = read?;
            let Some(topics) = topics else { return Ok(page) };
            if !self.wait_for_write(applied, topics, deadline).await {
                return Ok(page);
            }
            // The write was applied on this node, so the leader need not be contacted again.
            call.consistency = Consistency::Stale;
            from = From::Cursor(page.cursor);
        }
    }

    /// Records that the cluster runs on an older copy of its data, if an expired cursor proves it.
    async fn record_rollback(
        self,
        call: &Call,
        stream: Stream,
        cursor: String,
    ) -> Result<(), OpError> {
        let reader = Call::new(call.actor.clone());
        let is_news = self.ops.query(&reader, move |tables, viewer| {
            Ok(restore::rollback(tables)?.is_none()
                && feed::proves_rollback(tables, viewer, stream, &cursor)?)
        });
        if is_news.await? {
            tracing::error!(
                "a client has seen changes that the cluster lacks, so it runs on an older copy of \
                 its data; see deploy/runbooks/lost-node.md#node-rolled-back"
            );
            let salt = self.ops.world.random() as u64;
            self.ops.propose_as_node(RecordRollback { salt }).await?;
        }
        Ok(())
    }

    /// Returns a device's sync preferences as soon as they differ from `known`, or after `wait`.
    ///
    /// # Errors
    /// The refusal if the caller has no such device, or why the query failed.
    pub async fn preferences(
        self,
        call: &Call,
        device: DeviceId,
        known: Option<&[(ShareId, Preference)]>,
        wait: Duration,
    ) -> Result<Vec<(ShareId, Preference)>, OpError> {
        let read = move |tables: &dyn Reader, viewer: &Viewer| {
            Ok((sync::device(tables, viewer, &device)?.preferences, topic::of_devices(viewer)))
        };
        self.long_poll(call, known.map(<[_]>::to_vec), wait, read).await
    }

    /// Returns the value of `read` as soon as it differs from `known`, or after `wait`. `read` also
    /// returns the topics whose writes can change the value.
    pub(crate) async fn long_poll<T, R>(
        self,
        call: &Call,
        known: Option<T>,
        wait: Duration,
        read: R,
    ) -> Result<T, OpError>
    where
        T: PartialEq + Send + 'static,
        R: FnOnce(&dyn Reader, &Viewer) -> Result<(T, Vec<Topic>), Denied> + Clone + Send + 'static,
    {
        let deadline = self.ops.world.now().after(wait);
        loop {
            let applied = self.ops.raft.applied();
            let (value, topics) = self.ops.query(call, read.clone()).await?;
            let waits = known.as_ref() == Some(&value) && self.is_before(deadline);
            if !waits || !self.wait_for_write(applied, topics, deadline).await {
                return Ok(value);
            }
        }
    }

    /// Returns the counters of callers that wait for changes on this node.
    pub fn wait_stats(self) -> WaitStats {
        let WaitCounters { waiting, wakeups } = self.ops.state::<WaitCounters>();
        let [waiting, wakeups] = [waiting, wakeups].map(|count| count.load(Ordering::Relaxed));
        WaitStats { waiting, wakeups }
    }

    fn is_before(self, deadline: Instant) -> bool {
        !deadline.since(self.ops.world.now()).is_zero()
    }

    /// Waits until a command after `applied` writes to one of `topics`, the deadline passes or the
    /// node stops. Returns whether to repeat the query.
    pub(crate) async fn wait_for_write(
        self,
        applied: u64,
        topics: Vec<Topic>,
        deadline: Instant,
    ) -> bool {
        let _waiting = WaitGuard::new(self.ops.state::<WaitCounters>());
        let mut watch = self.ops.raft.watch(applied, topics);
        let woken = async {
            let rank = watch.woken().await;
            self.ops.state::<WaitCounters>().wakeups.fetch_add(1, Ordering::Relaxed);
            if rank > 0 {
                self.ops.world.sleep(QUERY_SPACING * u32::try_from(rank).unwrap_or(u32::MAX)).await;
            }
        };
        tokio::select! {
            biased;
            () = self.ops.stopping() => false,
            woken = self.ops.world.within(deadline.since(self.ops.world.now()), woken) => {
                // A last query at the deadline moves the cursor past changes that the caller cannot
                // see, and notices a membership that has expired without a write.
                woken.is_ok() || self.ops.raft.applied() != applied
            }
        }
    }

    /// Starts a snapshot of a share, or of a folder in it.
    pub(crate) async fn snapshot(
        self,
        call: &Call,
        share: ShareId,
        folder: Option<FolderId>,
    ) -> Result<SnapshotReader, OpError> {
        let walk = self
            .ops
            .query(call, move |tables, viewer| Snapshot::begin(tables, viewer, share, folder))
            .await?;
        Ok(SnapshotReader { ops: self.ops.clone(), call: call.clone(), walk })
    }

    /// Starts listing what a share has or had, as far as the actor can read it.
    ///
    /// # Errors
    /// The actor can read nothing in the share.
    pub async fn history(self, call: &Call, share: ShareId) -> Result<HistoryReader, OpError> {
        let begin =
            self.ops.query(call, move |tables, viewer| ShareHistory::begin(tables, viewer, share));
        Ok(HistoryReader { ops: self.ops.clone(), call: call.clone(), walk: begin.await? })
    }
}

/// A share's history that is being read page by page.
pub struct HistoryReader {
    ops: Ops,
    call: Call,
    walk: ShareHistory,
}

impl HistoryReader {
    /// Returns the next entries, which may be none, and whether more can follow.
    ///
    /// # Errors
    /// Why the query failed.
    pub async fn next(&mut self) -> Result<(Vec<PastEntry>, bool), OpError> {
        let mut walk = self.walk.clone();
        let read = self.ops.query(&self.call, move |tables, viewer| {
            let page = walk.page(tables, viewer, HISTORY_PAGE)?;
            Ok((walk, page))
        });
        let (walk, page) = read.await?;
        self.walk = walk;
        Ok(page)
    }
}

/// A snapshot that is being read page by page.
pub struct SnapshotReader {
    ops: Ops,
    call: Call,
    walk: Snapshot,
}

impl SnapshotReader {
    /// Returns the next items, parents first. An empty page is the end.
    ///
    /// # Errors
    /// Why the query failed.
    pub async fn next(&mut self) -> Result<Vec<ItemView>, OpError> {
        let mut walk = self.walk.clone();
        let read = self.ops.query(&self.call, move |tables, viewer| {
            let page = walk.page(tables, viewer, SNAPSHOT_PAGE)?;
            Ok((walk, page))
        });
        let (walk, page) = read.await?;
        self.walk = walk;
        Ok(page)
    }

    /// Returns the feed cursor from which changes continue this snapshot.
    pub fn cursor(&self) -> &str {
        self.walk.cursor()
    }
}
