//! Starts runs on the leader: on schedule, and after a change on either side. It only reads the
//! local metadata until a run is due.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use api_ops::OpError;
use api_ops::loops::LoopMonitor;
use api_ops::meta::command::connector::{DeleteStaleRecords, StartRun};
use api_ops::meta::query::connector::{self, ConnectorView};
use api_ops::meta::query::restore;
use api_ops::meta::table::connector::{Connector, Direction, RunMode};
use api_ops::meta::table::restore::Integration;
use futures_util::StreamExt;
use node_base::{ConnectorId, Duration, backoff};
use node_world::{Instant, Task};

use crate::lock;
use crate::service::{Connectors, is_same_source};
use crate::sign_in_pause::{self, SignIn};

const TICK: Duration = Duration::from_millis(500);
/// Runs that the scheduler lets be in progress at once. A node holds few jobs, of all kinds.
const RUNNING_MAX: usize = 6;
/// After a run, changes wait for as long as it took, within these limits. That keeps a busy source
/// from being scanned without a pause.
const PAUSE_MIN: Duration = Duration::from_secs(1);
const PAUSE_MAX: Duration = Duration::from_secs(5);
/// After failed runs the pause doubles up to this.
const BACKOFF_MAX: Duration = Duration::from_secs(15 * 60);
const STALE_RECORDS_PER_COMMAND: u32 = 2_000;

pub(crate) async fn run(connectors: Connectors) {
    let ops = connectors.0.ops.clone();
    let mut scheduler =
        Scheduler { connectors, watches: BTreeMap::new(), rejected: BTreeSet::new() };
    let monitor = LoopMonitor::new(&ops, "connectors");
    loop {
        tokio::select! {
            biased;
            () = ops.stopping() => return,
            () = ops.world.sleep(TICK) => {}
        }
        if !ops.leads() {
            scheduler.watches.clear();
            scheduler.connectors.keep_only(&[]);
        } else {
            monitor.report(Box::pin(scheduler.tick()).await);
        }
    }
}

/// Follows the changes of one connector.
struct Watch {
    row: Connector,
    has_hint: Arc<AtomicBool>,
    hints: Option<Task<()>>,
    /// A change was noticed a tick ago. Waiting one tick lets a program finish saving.
    is_pending: bool,
    running_since: Option<Instant>,
    not_before: Instant,
    failures: u32,
}

impl Drop for Watch {
    fn drop(&mut self) {
        if let Some(task) = &mut self.hints {
            task.abort();
        }
    }
}

impl Watch {
    async fn start(connectors: &Connectors, view: &ConnectorView) -> Self {
        let world = &connectors.0.ops.world;
        let source = connectors.source(view).await.ok();
        let source = source.filter(|_| view.row.rules.direction != Direction::Export);
        let hints = source.and_then(|source| source.hints());
        // Changes before the watch began are unknown.
        let has_hint = Arc::new(AtomicBool::new(hints.is_some()));
        let flag = Arc::clone(&has_hint);
        let hints = hints.map(|mut hints| {
            world.spawn(async move {
                while hints.next().await.is_some() {
                    flag.store(true, Ordering::Relaxed);
                }
            })
        });
        Self {
            row: view.row.clone(),
            has_hint,
            hints,
            is_pending: false,
            running_since: None,
            not_before: world.now(),
            failures: 0,
        }
    }

    /// Returns whether a change is waiting for a run that may start now.
    fn is_due(&mut self, view: &ConnectorView, share_changed: bool, now: Instant) -> bool {
        if view.is_running {
            self.running_since.get_or_insert(now);
            return false;
        }
        if let Some(since) = self.running_since.take() {
            self.failures = if view.state.failure.is_some() { self.failures + 1 } else { 0 };
            let backoff = backoff::delay(PAUSE_MIN, self.failures, BACKOFF_MAX);
            self.not_before = now.after(now.since(since).min(PAUSE_MAX).max(backoff));
        }
        let was_pending = self.is_pending;
        self.is_pending |= share_changed || self.has_hint.load(Ordering::Relaxed);
        was_pending && self.not_before.since(now).is_zero()
    }
}

struct Scheduler {
    connectors: Connectors,
    watches: BTreeMap<ConnectorId, Watch>,
    /// The connectors that wait after a rejected sign-in.
    rejected: BTreeSet<ConnectorId>,
}

impl Scheduler {
    async fn tick(&mut self) -> Result<(), OpError> {
        let ops = self.connectors.0.ops.clone();
        let now = ops.world.wall();
        let read = ops.read_local(move |tables| {
            let is_paused = restore::is_paused(tables, Integration::Connectors)?;
            let views = if is_paused { Vec::new() } else { connector::all(tables)? };
            let mut positions = Vec::new();
            for view in &views {
                let position = connector::feed_position(tables, view.tenant, view.row.share)?;
                positions.push((position, sign_in_pause::read(tables, view, now)?));
            }
            Ok((views, positions, connector::has_stale_records(tables)?))
        });
        let (views, positions, has_stale_records) = read.await?;
        self.connectors.keep_only(&views);
        self.watches.retain(|id, watch| {
            views.iter().any(|view| {
                view.id == *id
                    && is_watched(view)
                    && is_same_source(&view.row, &watch.row)
                    && view.row.rules == watch.row.rules
            })
        });
        let mut due = Vec::new();
        self.rejected.retain(|id| views.iter().any(|view| view.id == *id));
        for (view, (position, sign_in)) in views.iter().zip(positions) {
            if !self.may_sign_in(view, sign_in).await {
                continue;
            }
            let is_changed = is_watched(view) && self.is_changed(view, position).await;
            if view.is_running || view.is_paused() {
                continue;
            }
            if view.state.next_sync_at.is_some_and(|at| at <= now) {
                due.push((view, RunMode::Scheduled, position));
            } else if is_changed {
                due.push((view, RunMode::Change, position));
            }
        }
        due.sort_by_key(|(view, ..)| view.state.last_sync_at);
        due.truncate(
            RUNNING_MAX.saturating_sub(views.iter().filter(|view| view.is_running).count()),
        );
        for (view, mode, position) in due {
            if let Some(watch) = self.watches.get(&view.id) {
                watch.has_hint.store(false, Ordering::Relaxed);
            }
            lock(&self.connectors.0.feed_positions).insert(view.id, position);
            ops.propose_as_node(StartRun { tenant: view.tenant, id: view.id, mode }).await?;
            if let Some(watch) = self.watches.get_mut(&view.id) {
                (watch.is_pending, watch.running_since) = (false, Some(ops.world.now()));
            }
        }
        if has_stale_records {
            ops.propose_as_node(DeleteStaleRecords { limit: STALE_RECORDS_PER_COMMAND }).await?;
        }
        Ok(())
    }

    async fn may_sign_in(&mut self, view: &ConnectorView, sign_in: SignIn) -> bool {
        if sign_in == SignIn::Paused {
            self.rejected.insert(view.id);
            // Without these, the end of the pause counts as a change.
            self.watches.remove(&view.id);
            lock(&self.connectors.0.feed_positions).remove(&view.id);
            return false;
        }
        if self.rejected.remove(&view.id)
            && sign_in == SignIn::Edited
            && let Ok(source) = self.connectors.source(view).await
        {
            source.allow_sign_in().await;
        }
        true
    }

    async fn is_changed(&mut self, view: &ConnectorView, position: u64) -> bool {
        if !self.watches.contains_key(&view.id) {
            let watch = Watch::start(&self.connectors, view).await;
            self.watches.insert(view.id, watch);
        }
        let seen = lock(&self.connectors.0.feed_positions).get(&view.id).copied();
        let share_changed = view.row.rules.direction != Direction::Import
            && seen.is_none_or(|seen| seen < position);
        let now = self.connectors.0.ops.world.now();
        self.watches.get_mut(&view.id).is_some_and(|watch| watch.is_due(view, share_changed, now))
    }
}

/// Changes start no run before the first one, so that an administrator can prepare mappings and
/// make a dry run.
fn is_watched(view: &ConnectorView) -> bool {
    view.row.watches_changes && !view.is_paused() && view.state.last_sync_at.is_some()
}
