//! The operations on connectors, and the connections that this node keeps to their sources.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use api_connectors_source::{
    Acl, ErrorKind, Secret, SharePointSource, SmbSource, Source, SourceError,
};
use api_egress::EgressPolicy;
use api_ops::jobs::Worker;
use api_ops::meta::Refusal;
use api_ops::meta::command::connector::{Create, SetMappings, StartRun, Update};
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::connector::kept_back::{self, KeptBackView};
use api_ops::meta::query::connector::{self, ConnectorView, DirectoryEntry};
use api_ops::meta::query::page::Page;
use api_ops::meta::query::restore;
use api_ops::meta::table::connector::{
    Connector, ConnectorKind, IdentityMapping, Run, RunMode, SourcePrincipal, SourceSettings,
};
use api_ops::meta::table::restore::Integration;
use api_ops::secrets::Secrets;
use api_ops::{Call, OpError, Ops};
use node_base::{ConnectorId, Duration, JobId, TenantId};

use crate::identity::Directory;
use crate::mapping_table::{self, MappingRow};
use crate::run::RunWorker;
use crate::settings::{self, invalid};
use crate::{Drive, Site, lock, scheduler, sign_in_pause};

/// Distinguishes these credentials from others of the same tenant.
const SECRET_PURPOSE: &str = api_ops::meta::secret::CONNECTOR;
/// How long a request waits for a source.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(25);
/// An administrator's run waits this many times [`START_PAUSE`] for one that a change started.
const START_ATTEMPTS: u32 = 100;
const START_PAUSE: Duration = Duration::from_millis(100);

/// Totals of one node since it started.
#[derive(Debug, Default)]
pub struct ConnectorStats {
    pub runs: AtomicU64,
    pub failed_runs: AtomicU64,
    pub path_errors: AtomicU64,
    /// Content that was read at sources, and written to them.
    pub read_bytes: AtomicU64,
    pub written_bytes: AtomicU64,
}

/// A connector's mapping table, with the names needed to show it.
pub struct MappingOverview {
    pub mappings: Vec<IdentityMapping>,
    pub principals: Vec<SourcePrincipal>,
    pub directory: Vec<DirectoryEntry>,
}

#[derive(Clone)]
enum OpenSource {
    Smb(Arc<SmbSource>),
    SharePoint(Arc<SharePointSource>),
}

impl OpenSource {
    fn into_source(self) -> Arc<dyn Source> {
        match self {
            Self::Smb(source) => source,
            Self::SharePoint(source) => source,
        }
    }
}

pub(crate) struct Shared {
    pub(crate) ops: Ops,
    secrets: Secrets,
    egress: EgressPolicy,
    is_enabled: AtomicBool,
    /// Each with the row that it was opened from. A source remembers throttling and its last scan.
    sources: Mutex<BTreeMap<ConnectorId, (Connector, OpenSource)>>,
    /// The position in its share's change feed that each connector's last run here has seen.
    pub(crate) feed_positions: Mutex<BTreeMap<ConnectorId, u64>>,
    /// The SMB share's own ACL, as a run here has last applied it to all of a connector's items.
    pub(crate) share_acls: Mutex<BTreeMap<ConnectorId, Option<Acl>>>,
    pub(crate) stats: ConnectorStats,
}

/// The connectors of all tenants, as one node sees them. Cheap to clone.
#[derive(Clone)]
pub struct Connectors(pub(crate) Arc<Shared>);

impl Connectors {
    /// Connectors can be managed at once, but reach no source until [`Self::enable`].
    pub fn new(ops: Ops, secrets: Secrets, egress: EgressPolicy) -> Self {
        Self(Arc::new(Shared {
            ops,
            secrets,
            egress,
            is_enabled: AtomicBool::new(false),
            sources: Mutex::default(),
            feed_positions: Mutex::default(),
            share_acls: Mutex::default(),
            stats: ConnectorStats::default(),
        }))
    }

    /// Allows real sockets, which the simulator must not use, and starts the scheduler.
    pub fn enable(&self) {
        if !self.0.is_enabled.swap(true, Ordering::Relaxed) {
            drop(self.0.ops.world.spawn(Box::pin(scheduler::run(self.clone()))));
        }
    }

    pub fn is_enabled(&self) -> bool {
        self.0.is_enabled.load(Ordering::Relaxed)
    }

    /// Returns the worker that executes runs.
    pub fn worker(&self) -> Arc<dyn Worker> {
        Arc::new(RunWorker(self.clone()))
    }

    pub fn stats(&self) -> &ConnectorStats {
        &self.0.stats
    }

    /// Counts the connectors of all tenants, as far as this node has applied the log.
    ///
    /// # Errors
    /// If the metadata cannot be read.
    pub async fn count_by_state(&self) -> Result<[(&'static str, u64); 4], OpError> {
        let mut counts = [("paused", 0), ("failing", 0), ("held", 0), ("ok", 0)];
        for view in self.0.ops.read_local(connector::all).await? {
            let state = &view.state;
            let is_held = state.held_deletions > 0;
            let is_failing = state.failure.is_some() || (view.has_lasting_errors && !is_held);
            let causes = [view.is_paused(), is_failing, is_held];
            counts[causes.iter().position(|applies| *applies).unwrap_or(causes.len())].1 += 1;
        }
        Ok(counts)
    }

    /// # Errors
    /// If the caller is no administrator.
    pub async fn list(
        &self,
        call: &Call,
        kind: ConnectorKind,
    ) -> Result<Vec<ConnectorView>, OpError> {
        self.0.ops.query(call, move |tables, viewer| connector::list(tables, viewer, kind)).await
    }

    /// # Errors
    /// If the caller is no administrator, or its tenant has no such connector.
    pub async fn get(
        &self,
        call: &Call,
        kind: ConnectorKind,
        id: ConnectorId,
    ) -> Result<Box<ConnectorView>, OpError> {
        let get = self.0.ops.query(call, move |tables, viewer| {
            connector::get(tables, viewer, kind, id).map(Box::new)
        });
        get.await
    }

    /// # Errors
    /// If the caller is no administrator, or the settings are not valid.
    pub async fn create(
        &self,
        call: &Call,
        mut row: Box<Connector>,
        secret: String,
    ) -> Result<ConnectorId, OpError> {
        // Apply checks the role too, but validation errors would reveal the egress policy.
        self.list(call, row.source.kind()).await?;
        self.prepare(call.tenant(), &mut row, Some(secret)).await?;
        self.0.ops.propose(call, Create { row }).await
    }

    /// Replaces the settings that `old` has. Without a `secret`, the stored one is kept.
    ///
    /// # Errors
    /// As [`Self::create`], or `PreconditionFailed` if the settings have changed since.
    pub async fn update(
        &self,
        call: &Call,
        old: &ConnectorView,
        mut row: Box<Connector>,
        secret: Option<String>,
    ) -> Result<(), OpError> {
        let keeps_secret = secret.is_none();
        let keeps_target = row.target_path == old.row.target_path;
        self.prepare(call.tenant(), &mut row, secret).await?;
        // Users choose the names on the current path, and normalizing could change them.
        if keeps_target {
            row.target_path.clone_from(&old.row.target_path);
        }
        if keeps_secret && settings::redirects_secret(&old.row.source, &row.source) {
            let message = "must be sent again with a new server_host, login_url or graph_url";
            return Err(invalid(settings::secret_field(&row.source), message));
        }
        self.0.ops.propose(call, Update { id: old.id, base: old.mark, row }).await
    }

    async fn prepare(
        &self,
        tenant: TenantId,
        row: &mut Connector,
        secret: Option<String>,
    ) -> Result<(), OpError> {
        settings::normalize(row);
        settings::check(row, &self.0.egress)?;
        match secret {
            Some(secret) if secret.is_empty() => {
                return Err(invalid(settings::secret_field(&row.source), "cannot be empty"));
            }
            Some(secret) => {
                row.secret = self.0.secrets.seal(tenant, SECRET_PURPOSE, &secret).await?
            }
            None => {}
        }
        Ok(())
    }

    /// Starts a run and returns it.
    ///
    /// # Errors
    /// `AlreadyExists` if a run is in progress.
    pub async fn start(
        &self,
        call: &Call,
        view: &ConnectorView,
        mode: RunMode,
    ) -> Result<Run, OpError> {
        let (ops, kind, id) = (&self.0.ops, view.row.source.kind(), view.id);
        let mut attempts = 0;
        let job = loop {
            let started = ops.propose(call, StartRun { tenant: view.tenant, id, mode }).await;
            if !matches!(started, Err(OpError::Refused(Refusal::AlreadyExists))) {
                break started?;
            }
            // The administrator cannot foresee a run that a change started, and most are short.
            loop {
                attempts += 1;
                let newest = self.runs(call, kind, id, (0, 1)).await?.items.pop();
                match newest.filter(|run| run.finished_at.is_none()) {
                    _ if attempts > START_ATTEMPTS => return Err(Refusal::AlreadyExists.into()),
                    None => break,
                    Some(run) if run.mode == RunMode::Change => ops.world.sleep(START_PAUSE).await,
                    Some(_) => return Err(Refusal::AlreadyExists.into()),
                }
            }
        };
        let started = ops.query(call, move |tables, viewer| {
            let view = connector::get(tables, viewer, kind, id)?;
            Ok(connector::run(tables, &view, job)?.ok_or(Refusal::NotFound(ResourceKind::Job))?)
        });
        started.await
    }

    /// Returns the mode that confirms the deletions which a run has held, up to `files` of them.
    ///
    /// # Errors
    /// As [`Self::get`], or if the history has no such run with held deletions.
    pub async fn confirmation(
        &self,
        call: &Call,
        (kind, id): (ConnectorKind, ConnectorId),
        run: JobId,
        files: Option<u64>,
    ) -> Result<RunMode, OpError> {
        let read = self.0.ops.query(call, move |tables, viewer| {
            let found = connector::run(tables, &connector::get(tables, viewer, kind, id)?, run)?;
            Ok(found.map_or(0, |run| run.report.held_deletions))
        });
        let held = read.await?;
        if held == 0 {
            let message = "is not a run of this connector that held deletions; review its last run";
            return Err(invalid("run_id", message));
        }
        Ok(RunMode::ConfirmListed { files: files.unwrap_or(held), run })
    }

    /// Returns a page of runs, newest first.
    ///
    /// # Errors
    /// As [`Self::get`].
    pub async fn runs(
        &self,
        call: &Call,
        kind: ConnectorKind,
        id: ConnectorId,
        (offset, limit): (u64, u32),
    ) -> Result<Page<Run>, OpError> {
        let page = self.0.ops.query(call, move |tables, viewer| {
            let view = connector::get(tables, viewer, kind, id)?;
            Ok(connector::runs(tables, &view, offset, limit)?)
        });
        page.await
    }

    /// Returns the items that the last complete run kept back, ordered by path.
    ///
    /// # Errors
    /// As [`Self::get`].
    pub async fn kept_back(
        &self,
        call: &Call,
        kind: ConnectorKind,
        id: ConnectorId,
    ) -> Result<Vec<KeptBackView>, OpError> {
        let list = self.0.ops.query(call, move |tables, viewer| {
            Ok(kept_back::list(tables, &connector::get(tables, viewer, kind, id)?)?)
        });
        list.await
    }

    /// # Errors
    /// As [`Self::get`].
    pub async fn mappings(
        &self,
        call: &Call,
        kind: ConnectorKind,
        id: ConnectorId,
    ) -> Result<MappingOverview, OpError> {
        let overview = self.0.ops.query(call, move |tables, viewer| {
            let view = connector::get(tables, viewer, kind, id)?;
            Ok(MappingOverview {
                mappings: connector::mappings(tables, &view)?,
                principals: connector::principals(tables, &view)?,
                directory: connector::directory(tables, view.tenant)?,
            })
        });
        overview.await
    }

    /// Replaces the mapping table. The next run applies it.
    ///
    /// # Errors
    /// As [`Self::get`], or if a row is not valid.
    pub async fn set_mappings(
        &self,
        call: &Call,
        kind: ConnectorKind,
        id: ConnectorId,
        rows: &[MappingRow],
    ) -> Result<(), OpError> {
        let directory = Directory::new(&self.mappings(call, kind, id).await?.directory);
        let mappings = mapping_table::resolve(rows, &directory)
            .map_err(|message| invalid("mappings", message))?;
        self.0.ops.propose(call, SetMappings { id, mappings }).await
    }

    /// Signs in to the source from this node, and returns a description of the connection.
    ///
    /// # Errors
    /// Why the source cannot be used.
    pub async fn test(&self, view: &ConnectorView) -> Result<String, SourceError> {
        let source = match view.row.source {
            // An open SMB session outlives a change of the password.
            SourceSettings::Smb(_) => self.open(view).await?.into_source(),
            SourceSettings::SharePoint(_) => self.source(view).await?,
        };
        let test = async {
            source.allow_sign_in().await;
            source.test().await
        };
        let description = self.in_time(test).await?;
        let is_automatic = view.row.watches_changes || view.row.interval_minutes > 0;
        if sign_in_pause::was_rejected(view) && is_automatic && view.state.last_sync_at.is_some() {
            // A run ends the pause on the leader. A paused or running connector refuses it.
            let start = StartRun { tenant: view.tenant, id: view.id, mode: RunMode::Manual };
            let _ = Box::pin(self.0.ops.propose_as_node(start)).await;
        }
        Ok(description)
    }

    /// Searches the sites that a SharePoint connector's credentials can see.
    ///
    /// # Errors
    /// Why Microsoft Graph cannot be used.
    pub async fn sites(
        &self,
        view: &ConnectorView,
        search: &str,
    ) -> Result<Vec<Site>, SourceError> {
        let source = self.sharepoint(view).await?;
        self.in_time(Box::pin(source.sites(search))).await
    }

    /// Lists a site's document libraries.
    ///
    /// # Errors
    /// As [`Self::sites`].
    pub async fn drives(
        &self,
        view: &ConnectorView,
        site: &str,
    ) -> Result<Vec<Drive>, SourceError> {
        let source = self.sharepoint(view).await?;
        self.in_time(Box::pin(source.drives(site))).await
    }

    async fn in_time<T>(
        &self,
        request: impl Future<Output = Result<T, SourceError>>,
    ) -> Result<T, SourceError> {
        let late = "The source did not respond in time. Check its address and the firewall.";
        let result = self.0.ops.world.within(REQUEST_TIMEOUT, request).await;
        result.unwrap_or_else(|_| Err(SourceError::new(ErrorKind::Unreachable, late)))
    }

    async fn sharepoint(&self, view: &ConnectorView) -> Result<Arc<SharePointSource>, SourceError> {
        match self.cached(view).await? {
            OpenSource::SharePoint(source) => Ok(source),
            OpenSource::Smb(_) => Err(unusable("An SMB connector has no sites.")),
        }
    }

    pub(crate) async fn source(
        &self,
        view: &ConnectorView,
    ) -> Result<Arc<dyn Source>, SourceError> {
        Ok(self.cached(view).await?.into_source())
    }

    async fn cached(&self, view: &ConnectorView) -> Result<OpenSource, SourceError> {
        let known = lock(&self.0.sources)
            .get(&view.id)
            .filter(|(row, _)| is_same_source(row, &view.row))
            .map(|(_, source)| source.clone());
        if let Some(source) = known {
            return Ok(source);
        }
        let source = self.open(view).await?;
        lock(&self.0.sources).insert(view.id, (view.row.clone(), source.clone()));
        Ok(source)
    }

    async fn open(&self, view: &ConnectorView) -> Result<OpenSource, SourceError> {
        if !self.is_enabled() {
            return Err(unusable("Connectors are not enabled on this node."));
        }
        let paused =
            self.0.ops.read_local(|tables| restore::is_paused(tables, Integration::Connectors));
        if paused.await.map_err(|error| unusable(&error.to_string()))? {
            return Err(unusable(&Integration::Connectors.paused_message()));
        }
        let Connector { source, base_path, secret, .. } = &view.row;
        let secret = self.0.secrets.unseal(view.tenant, SECRET_PURPOSE, secret).await;
        let secret = Secret(secret.map_err(|error| unusable(&error.to_string()))?);
        let egress = self.0.egress.clone();
        Ok(match source {
            SourceSettings::Smb(smb) => {
                let config = settings::smb_config(smb, base_path, secret);
                OpenSource::Smb(Arc::new(SmbSource::new(config, egress)))
            }
            SourceSettings::SharePoint(site) => {
                let config = settings::sharepoint_config(site, base_path, secret)?;
                OpenSource::SharePoint(Arc::new(SharePointSource::new(config, egress)))
            }
        })
    }

    /// Closes the connections of all connectors but these.
    pub(crate) fn keep_only(&self, views: &[ConnectorView]) {
        let is_kept = |id: &ConnectorId| views.iter().any(|view| view.id == *id);
        lock(&self.0.sources).retain(|id, _| is_kept(id));
        lock(&self.0.feed_positions).retain(|id, _| is_kept(id));
        lock(&self.0.share_acls).retain(|id, _| is_kept(id));
    }
}

pub(crate) fn is_same_source(a: &Connector, b: &Connector) -> bool {
    (&a.source, &a.base_path, &a.secret) == (&b.source, &b.base_path, &b.secret)
}

fn unusable(message: &str) -> SourceError {
    SourceError::new(ErrorKind::Configuration, message)
}
