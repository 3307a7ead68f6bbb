//! Executes a run as a replicated job, and reports its end.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use api_connectors_source::{ErrorKind, Source, SourceError};
use api_ops::OpError;
use api_ops::connector::ConnectorSession;
use api_ops::jobs::{HeldJob, Worker};
use api_ops::meta::command::LeaseStatus;
use api_ops::meta::command::connector::{
    CONNECTOR_JOB, ReportLocks, ReportRun, ReportRunPaths, RunEnd, RunLease,
};
use api_ops::meta::query::connector::{self, ConnectorView};
use api_ops::meta::query::directory_sync;
use api_ops::meta::table::connector::{Direction, RunMode, RunReport};
use api_ops::meta::table::import::MovingConnectors;
use api_ops::meta::table::share::Shares;
use api_ops::meta::{Reader, Refusal, TableError, table};
use futures_util::future::BoxFuture;
use node_base::{ConnectorId, Duration, JobId, NamePolicy, TenantId, Timestamp, feature};

use super::copies::aside_mark;
use super::error::Stop;
use super::pass::NO_FOLDER;
use super::permissions::Permissions;
use super::planning::Planner;
use super::review::ReviewedDeletions;
use super::source_tree::hash;
use super::{Progress, Run, shortened};
use crate::filter::Filter;
use crate::identity::{Directory, IdentityMap};
use crate::lock;
use crate::service::Connectors;

/// The wait before a run starts over while the cluster is unavailable.
const UNAVAILABLE_PAUSE: Duration = Duration::from_millis(500);
/// A run waits for a source that throttles it, this often and this long at most.
const THROTTLES_MAX: u32 = 20;
const THROTTLE_PAUSE_MAX: Duration = Duration::from_secs(30 * 60);
/// How often a run checks that the users who set up its connector are still active.
const SPONSOR_CHECK_INTERVAL: Duration = Duration::from_millis(500);

pub(crate) struct RunWorker(pub(crate) Connectors);

impl Worker for RunWorker {
    fn kind(&self) -> &'static str {
        CONNECTOR_JOB
    }

    fn runs_here(&self, is_leader: bool) -> bool {
        is_leader && self.0.is_enabled()
    }

    fn step<'a>(&'a self, job: &'a HeldJob) -> BoxFuture<'a, Result<LeaseStatus, OpError>> {
        Box::pin(async move {
            job.ops.keys().check_available().await?;
            match Box::pin(self.execute(job)).await {
                // A new claim raises the fence, so a command with an unknown outcome cannot be
                // applied after the next attempt has read the share.
                Err(
                    OpError::Unavailable { .. } | OpError::Unknown | OpError::KeyUnavailable(_),
                ) => {
                    job.ops.world.sleep(UNAVAILABLE_PAUSE).await;
                }
                result => result?,
            }
            Ok(LeaseStatus::Released)
        })
    }
}

/// What a run reads from the metadata once.
struct Setup {
    view: ConnectorView,
    mode: RunMode,
    started_at: Timestamp,
    /// Files that earlier holders of the job have transferred.
    transferred: u64,
    policy: NamePolicy,
    identities: Option<IdentityMap>,
    reviewed: ReviewedDeletions,
    /// The cluster's feature level.
    level: u32,
    is_move: bool,
}

fn read_setup(
    tables: &dyn Reader,
    (tenant, id): (TenantId, ConnectorId),
    job: JobId,
) -> Result<Option<Box<Setup>>, TableError> {
    let Some(view) = connector::find(tables, tenant, id)? else { return Ok(None) };
    let Some(run) = connector::run(tables, &view, job)? else { return Ok(None) };
    let mut identities = None;
    if view.row.rules.permissions {
        let mut directory = Directory::new(&connector::directory(tables, tenant)?);
        directory.add_sids(directory_sync::sids(tables, tenant)?);
        let mappings = connector::mappings(tables, &view)?;
        identities = Some(IdentityMap::new(&mappings, directory, view.row.rules.identity_matching));
    }
    let share = table::get::<Shares>(tables, &(tenant, view.row.share))?;
    Ok(Some(Box::new(Setup {
        reviewed: ReviewedDeletions::new(connector::reviewed_lists(tables, &view, run.mode)?),
        level: table::level::active(tables)?,
        is_move: view.row.rules.direction == Direction::Import
            && table::has::<MovingConnectors>(tables, &(tenant, id))?,
        view,
        mode: run.mode,
        started_at: run.started_at,
        transferred: run.counts.pulled + run.counts.pushed,
        policy: share.map(|share| share.settings.name_policy).unwrap_or_default(),
        identities,
    })))
}

impl RunWorker {
    async fn execute(&self, job: &HeldJob) -> Result<(), OpError> {
        let row = job.read().await?;
        let id = row.checkpoint.try_into().ok().map(ConnectorId::from_bytes);
        let (key, job_id) = (row.tenant.zip(id).ok_or(Refusal::LeaseLost)?, job.lease.job);
        let setup =
            job.ops.read_linearizable(move |tables| read_setup(tables, key, job_id)).await?;
        let setup = setup.ok_or(Refusal::LeaseLost)?;
        let lease = RunLease { tenant: key.0, connector: key.1, lease: job.lease };
        let report = RunReport { transfers: setup.transferred, ..RunReport::default() };
        let (mut progress, mut end) =
            (Progress { report, ..Progress::default() }, RunEnd::default());
        let (result, report) = match self.open(setup, lease).await {
            Ok(run) => {
                let result = tokio::select! {
                    biased;
                    stop = Box::pin(run.wait_for_pause()) => Err(stop),
                    result = Box::pin(run.complete(&mut progress, &mut end)) => result,
                };
                (result, run.report(&progress))
            }
            Err(stop) => (Err(stop), progress.report),
        };
        end.failure = match result {
            Ok(()) => None,
            Err(Stop::Cluster(error)) => return Err(error),
            Err(Stop::Source(SourceError { message, .. }) | Stop::Failed(message)) => {
                tracing::warn!(connector = %key.1, error = message, "a connector's run failed");
                Some(shortened(&message))
            }
        };
        let stats = self.0.stats();
        stats.runs.fetch_add(1, Ordering::Relaxed);
        stats.failed_runs.fetch_add(u64::from(end.failure.is_some()), Ordering::Relaxed);
        stats.path_errors.fetch_add(report.error_count, Ordering::Relaxed);
        job.ops.propose_as_node(ReportRun { run: lease, report, end: Some(end) }).await
    }

    async fn open(&self, setup: Box<Setup>, lease: RunLease) -> Result<Box<Run>, Stop> {
        let source = self.0.source(&setup.view).await?;
        // An administrator's run may try credentials that the source has rejected.
        if !matches!(setup.mode, RunMode::Scheduled | RunMode::Change) {
            source.allow_sign_in().await;
        }
        let Setup { view, mode, started_at, policy, identities, reviewed, level, is_move, .. } =
            *setup;
        let names: Arc<dyn Source> = Arc::clone(&source);
        let planner = Planner {
            filter: Filter::new(&view.row.rules).map_err(Stop::Failed)?,
            direction: view.row.rules.direction,
            mode,
            has_held_deletions: view.state.held_deletions > 0,
            reviewed,
            has_editors: level >= feature::CONNECTOR_EDITORS,
            is_merging: view.is_merging,
            is_move,
            mark: aside_mark(started_at),
            check_name: Box::new(move |path: &str| {
                names.check_path(path).err().map(|error| error.message)
            }),
        };
        Ok(Box::new(Run {
            connectors: self.0.clone(),
            session: ConnectorSession::new(self.0.0.ops.clone(), &view, lease),
            view: Arc::new(view),
            lease,
            source,
            planner: Arc::new(planner),
            policy,
            permissions: identities.map(Permissions::new),
            tree: Arc::default(),
            is_outdated: AtomicBool::new(false),
            failed: Mutex::default(),
            errors: Mutex::default(),
            lock_messages: Mutex::default(),
            decision_messages: Mutex::default(),
            kept_back: Mutex::default(),
            approvals: Mutex::default(),
        }))
    }
}

impl Run {
    /// Apply refuses a paused connector's commits, but a scan or a transfer can take hours.
    async fn wait_for_pause(&self) -> Stop {
        let (ops, key) = (self.ops(), (self.view.tenant, self.view.id));
        loop {
            let read = ops.read_local(move |tables| connector::is_paused_by_sponsor(tables, key));
            match read.await {
                Ok(false) => {}
                Ok(true) => return Stop::Failed(connector::SPONSOR_INACTIVE.to_owned()),
                Err(error) => return error.into(),
            }
            ops.world.sleep(SPONSOR_CHECK_INTERVAL).await;
        }
    }

    async fn complete(&self, progress: &mut Progress, end: &mut RunEnd) -> Result<(), Stop> {
        let mut throttles = 0;
        loop {
            let result = match self.planner.mode {
                RunMode::DryRun => Box::pin(self.dry_run(progress)).await.map(Some),
                _ => Box::pin(self.synchronize(progress)).await.map(|()| None),
            };
            match result {
                Err(Stop::Source(SourceError { kind: ErrorKind::Throttled(pause), .. }))
                    if throttles < THROTTLES_MAX && pause <= THROTTLE_PAUSE_MAX =>
                {
                    throttles += 1;
                    progress.scans = 0;
                    self.ops().world.sleep(pause).await;
                }
                result => {
                    end.planned = result?;
                    end.principals = self.permissions.as_ref().and_then(Permissions::principals);
                    Box::pin(self.store_locks(progress)).await?;
                    return Box::pin(self.store_lists(progress, end)).await;
                }
            }
        }
    }

    /// Returns whether an error only needs a user to rename, resolve or release an item.
    fn waits_for_user(&self, progress: &Progress, path: &str, message: &str) -> bool {
        let is_skipped = progress.skipped.get(path).is_some_and(|reason| reason == message);
        is_skipped && !lock(&self.tree).is_unreadable(path)
            || message == NO_FOLDER
            || lock(&self.decision_messages).contains(message)
    }

    /// Tells the cluster whether the run's errors are a problem of the connector.
    async fn store_locks(&self, progress: &Progress) -> Result<(), Stop> {
        let mut errors = self.all_errors(progress);
        if errors.is_empty() || self.planner.mode == RunMode::DryRun {
            return Ok(());
        }
        errors.retain(|path, message| !self.waits_for_user(progress, path, message));
        let is_only_locks = errors.len() <= RunReport::LISTED_MAX
            && errors.values().all(|message| lock(&self.lock_messages).contains(message));
        let mut paths = Vec::from_iter(errors.keys().filter(|_| is_only_locks).map(|it| hash(it)));
        if errors.is_empty() {
            // No other run has this entry, so it never becomes a lasting lock.
            paths.push(hash(&self.lease.lease.job.to_string()));
        }
        Ok(self.ops().propose_as_node(ReportLocks { run: self.lease, paths }).await?)
    }

    async fn store_lists(&self, progress: &mut Progress, end: &RunEnd) -> Result<(), Stop> {
        let principals = end.principals.as_deref().unwrap_or_default();
        if self.ops().read_local(table::level::active).await? >= feature::COMPLETE_IMPORTS {
            for (kind, path) in self.permissions.iter().flat_map(Permissions::listed) {
                progress.lists.add(kind, &path);
            }
        }
        let lists = std::mem::take(&mut progress.lists).finish(self.planner.mode, principals);
        if lists.is_empty() {
            return Ok(());
        }
        Ok(self.ops().propose_as_node(ReportRunPaths { run: self.lease, lists }).await?)
    }
}
