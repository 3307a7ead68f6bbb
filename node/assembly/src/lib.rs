//! Builds one node from [`Settings`] and a [`World`], the interface to real or simulated I/O.
//!
//! The parts start in dependency order: Raft; the node's registration, which grants its lease for
//! writing chunks; the drives; the service layer ([`Ops`]); background work; and the HTTP routers.
//! The server binary and the simulator both use this package.
//!
//! Functions that start tasks or process data return boxed futures. An `async fn` would be compiled
//! in the package that awaits it, and the binary's package is not optimised.
//!
//! Never here: sockets, the terminal or other direct I/O, and rules about files.

mod audit_mark;
pub mod backup;
pub mod check;
mod drives;
mod first_start;
mod layout;
mod mail;
mod position;
pub mod recover;
mod settings;
#[cfg(test)]
mod tests;
mod upgrade;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use api::{ApiState, Parts};
use api_backup::Backups;
use api_connectors::Connectors;
use api_directory::DirectorySync;
use api_http::metrics::Metrics;
use api_identity::auth::{Authenticator, IssuerSettingsError};
use api_identity::issuer::OwnIssuer;
use api_ops::keys::{KeyError, KeyProviders};
use api_ops::secrets::{KeyFileError, Secrets};
use api_ops::{Background, Lease, OpsParts};
use api_search::{EmbedSettings, Providers, Search, SearchParts, SearchSlot};
use api_webhooks::Webhooks;
use futures_util::future::BoxFuture;
use node_base::{Duration, NodeId, Release};
use node_world::{Disk, Entry, Task, World};
use raft::{FatalError, ProposeError, Raft};
use raft_apply::STATE_MACHINE;
use raft_meta::command::MaintenanceCommand;
use raft_meta::{Command, CommandOutput, Proposal, TableError};

use crate::audit_mark::AuditMark;
use crate::drives::open_store;
use crate::layout::LayoutWatcher;

pub use api::{WebApp, socket};
pub use api_acme::Acme;
pub use api_http::metrics::ProcessStats;
pub use api_http::serve::ServeSettings;
pub use api_identity::auth::{
    ClientSecret, Finding, FindingStatus, TrialSignIn, check_assistants, check_provider,
};
pub use api_identity::token::Unverified;
pub use api_ops::antivirus::{FakeScanner, OpenScanner, Signatures};
pub use api_ops::mail::{
    DeliveryError, DeliveryErrorKind, InvalidMailField, MailSecrets, MailServer, MailSetup,
    MailTransport, Mailer, OutgoingMail, SmtpSecurity,
};
pub use api_ops::problems::{Problem, ProblemKind};
pub use api_ops::{Authority, Call, OpError, Ops};
pub use api_transit::parse_url as parse_vault_url;
pub use axum::{Router, body::Body};
pub use chunkstore::Selection as ShardSelection;
pub use drives::REPLACEMENT_MARK;
pub use first_start::{EMAIL as FIRST_EMAIL, FirstSignIn};
pub use mail::{MailSecurity, MailSettings};
pub use raft::{CheckError, EngineKind, FolderError, JoinError, Status};
pub use settings::{ChunkSettings, JoinSettings, Settings};

#[derive(Debug, thiserror::Error)]
pub enum StartError {
    #[error("no data directory is set")]
    NoFolder,
    #[error(
        "{} is not empty and is not a ScaiDrive data directory; choose an empty directory or an \
         existing data directory",
        path.display()
    )]
    NotOurs { path: PathBuf },
    #[error(
        "{} contains an unfinished restore; run `scaidrived restore` again, or empty the directory",
        path.display()
    )]
    UnfinishedRestore { path: PathBuf },
    #[error(
        "{} holds this node's metadata, so it must be the first data directory; correct the order \
         of data_dirs",
        path.display()
    )]
    WrongOrder { path: PathBuf },
    #[error(
        "{} holds shards of an existing cluster, but the first data directory {} has no metadata; \
         mount the drive that has it, and list it first",
        drive.display(),
        first.display()
    )]
    NoMetadata { first: PathBuf, drive: PathBuf },
    #[error(
        "the drive {} is newer than the metadata in {}, which is an older copy; running on it \
         would delete the newer files",
        drive.display(),
        first.display()
    )]
    OldMetadata { first: PathBuf, drive: PathBuf },
    #[error(
        "the drive {} belongs to node {owner}; mount this node's own drive there",
        path.display()
    )]
    ForeignDrive { path: PathBuf, owner: NodeId },
    #[error("the data directory {} cannot be used", path.display())]
    Folder { path: PathBuf, source: io::Error },
    #[error(transparent)]
    Identity(#[from] IssuerSettingsError),
    #[error(transparent)]
    Raft(#[from] raft::OpenError),
    #[error(transparent)]
    Bootstrap(#[from] raft::BootstrapError),
    #[error(transparent)]
    RaftFolder(#[from] raft::FolderError),
    #[error("cannot join the cluster")]
    Join(#[from] raft::JoinError),
    #[error(
        "{} belongs to node {found}, but this process runs as node {expected}", path.display()
    )]
    OtherNode { path: PathBuf, found: NodeId, expected: NodeId },
    #[error(transparent)]
    Fatal(#[from] FatalError),
    #[error(transparent)]
    Duplicate(#[from] raft::DuplicateNode),
    #[error(transparent)]
    Drives(#[from] chunkstore::OpenError),
    #[error(transparent)]
    Op(#[from] OpError),
    #[error("the cluster rejected this node's registration: {0}")]
    Refused(raft_meta::Refusal),
    #[error("this node was removed from the cluster")]
    Removed,
    #[error("cannot commit a change to the cluster")]
    Propose(#[from] raft::ProposeError),
    #[error("cannot read the cluster's metadata")]
    Read(#[from] raft::ReadError),
    #[error(transparent)]
    Password(#[from] api_identity::issuer::password::PasswordError),
    #[error(transparent)]
    KeyFile(#[from] KeyFileError),
    #[error(transparent)]
    Acme(#[from] api_acme::SetupError),
    #[error("the cluster is encrypted, and this node cannot get its key")]
    JoinKey(#[source] KeyError),
}

pub struct Node {
    world: World,
    raft: Arc<Raft>,
    ops: Ops,
    background: Background,
    repair: Task<()>,
    layout: LayoutWatcher,
    state: ApiState,
    acme: Option<Acme>,
    audit_mark: AuditMark,
    /// Built on first use, because that takes milliseconds.
    router: OnceLock<Router>,
    /// How long the node reports that it is not ready before it stops.
    drain_time: Duration,
    /// Set only at the start that creates the first administrator.
    pub first_sign_in: Option<FirstSignIn>,
}

/// A node's id and addresses, known once its sockets are bound.
#[derive(Debug, Clone)]
pub struct Addresses {
    /// See [`resolve_node_id`].
    pub node: NodeId,
    /// For clients, such as `http://127.0.0.1:8000`.
    pub public_url: String,
    /// For other nodes.
    pub cluster: String,
}

/// Receives the number of finished items, and their total.
pub type ProgressCallback<'a> = Box<dyn FnMut(u64, u64) + Send + 'a>;

/// The default id of a node that bootstraps a cluster.
pub const FIRST_NODE: NodeId = NodeId(1);

/// Returns the node id stored in the data directories, or `None` if they are new.
///
/// # Errors
/// If they hold other data, or cannot be read.
pub async fn identity(world: &World, settings: &Settings) -> Result<Option<NodeId>, StartError> {
    let first_dir = settings.data_dirs.first().ok_or(StartError::NoFolder)?;
    drives::check_order(world, settings, false).await?;
    for folder in &settings.data_dirs {
        check_folder(world, folder).await?;
    }
    Ok(raft::identity(world, first_dir.join("raft")).await?.map(|identity| identity.node))
}

/// Determines the node id, which the network layer needs before the node starts: the stored id, or
/// else the result of joining if `settings.join` is set, or else [`FIRST_NODE`].
///
/// # Errors
/// If the directories are unusable, or the join fails.
pub async fn resolve_node_id(
    world: &World,
    settings: &Settings,
    address: &str,
    requested_id: Option<NodeId>,
    release: &Release,
) -> Result<NodeId, StartError> {
    if let Some(node) = identity(world, settings).await? {
        return Ok(node);
    }
    let first_dir = settings.data_dirs.first().ok_or(StartError::NoFolder)?;
    let Some(join) = &settings.join else { return Ok(FIRST_NODE) };
    let request = join.request(address.to_owned(), &settings.zone, requested_id, release);
    if let Some(wrapped) = Box::pin(raft::required_key(world, &request)).await? {
        let providers = key_providers(world, settings);
        Box::pin(providers.open(&wrapped)).await.map_err(StartError::JoinKey)?;
    }
    Ok(raft::join(world, first_dir.join("raft"), &request).await?.node)
}

impl Node {
    /// Starts a node, and returns when it is ready to serve.
    ///
    /// # Errors
    /// See [`StartError`]. A failed start does not damage stored data.
    pub fn start(
        world: World,
        settings: &Settings,
        addresses: Addresses,
        release: Release,
    ) -> BoxFuture<'_, Result<Self, StartError>> {
        Box::pin(Self::open(world, settings, addresses, release))
    }

    async fn open(
        world: World,
        settings: &Settings,
        addresses: Addresses,
        release: Release,
    ) -> Result<Self, StartError> {
        settings.identity.check()?;
        let first_dir = settings.data_dirs.first().ok_or(StartError::NoFolder)?;
        drives::check_order(&world, settings, settings.join.is_none()).await?;
        for folder in &settings.data_dirs {
            check_folder(&world, folder).await?;
        }
        let identity = first_start::identity(&world, settings, &addresses, &release).await?;
        let (folder, levels) = (first_dir.join("raft"), release.levels);
        let reserve_bytes = settings.chunks.reserve_bytes;
        let options = raft::Settings { reserve_bytes, ..settings.raft.clone() };
        let raft =
            Raft::open(&world, identity.node, folder, &options, &STATE_MACHINE, levels).await?;
        let raft = Arc::new(raft);
        let (id, fatal) = (identity.node, raft.fatal_error());
        let duplicate = Box::pin(raft.advertise(addresses.cluster.clone())).await?;
        // `assemble` would wait forever if Raft stopped.
        let node = tokio::select! {
            biased;
            fatal = fatal => return Err(fatal.into()),
            duplicate = duplicate => return Err(duplicate.into()),
            node = Self::assemble(world, settings, addresses, release, identity, raft) => node?,
        };
        position::record(&node.ops).await;
        Box::pin(node.audit_mark.set(&node.ops, id)).await?;
        Ok(node)
    }

    async fn assemble(
        world: World,
        settings: &Settings,
        addresses: Addresses,
        release: Release,
        identity: raft::Identity,
        raft: Arc<Raft>,
    ) -> Result<Self, StartError> {
        let node = identity.node;
        let first_dir = settings.data_dirs.first().ok_or(StartError::NoFolder)?;
        let cluster = first_start::ensure_cluster(&world, &raft, identity, &addresses).await?;
        let lease = register(&world, &raft, node, settings, &addresses).await?;
        Box::pin(upgrade::report_release(&world, &raft, node, &release)).await?;
        let (store, has_mark) =
            Box::pin(drives::open_and_remember(&world, settings, &raft, node, &cluster)).await?;
        let ops = Ops::new(OpsParts {
            node,
            world: world.clone(),
            raft: Arc::clone(&raft),
            store,
            lease: Lease::new(lease),
        });
        ops.keys().configure(key_providers(&world, settings), settings.secrets.clone());
        let providers = open_providers(&ops, settings, first_dir).await?;
        let webhooks = open_webhooks(&ops, settings, &addresses.public_url).await?;
        let secrets = Secrets::open(ops.clone(), &settings.secrets).await?;
        let directory = DirectorySync::new(ops.clone(), secrets.clone(), settings.egress.clone());
        let connectors = Connectors::new(ops.clone(), secrets.clone(), settings.egress.clone());
        let backups = Backups::new(ops.clone(), secrets.clone(), settings.egress.clone());
        let acme = Acme::start(&ops, &secrets, &settings.acme, settings.public_url.as_deref());
        let acme = Box::pin(acme).await?;
        let is_drive_back = Box::pin(drives::record_return(&ops, first_dir)).await? || has_mark;
        let marked = is_drive_back.then(|| first_dir.clone());
        let layout = LayoutWatcher::start(&ops).await?;
        let mut workers: Vec<Arc<dyn api_ops::jobs::Worker>> =
            vec![connectors.worker(), Arc::new(webhooks.clone()), Arc::new(directory.clone())];
        workers.extend(backups.workers().into_iter().chain(acme.as_ref().map(Acme::worker)));
        let background = Background::start_with(&ops, settings.upkeep.clone(), workers);
        let repair =
            world.spawn(drives::maintain(ops.clone(), marked, settings.upkeep.trash_seconds));
        world.spawn(directory.clone().watch_rechecks());
        let own = own_issuer(settings, &addresses.public_url, &secrets, directory.clone());
        let state = ApiState::new(Parts {
            world: world.clone(),
            identity: Authenticator::new(ops.clone(), &settings.identity, own)
                .with_tenant_providers(secrets, settings.egress.clone()),
            ops: ops.clone(),
            metrics: Metrics::new(),
            editor: api_dav::wopi::Editor::new(settings.wopi.clone()),
            backups,
            connectors,
            directory,
            providers,
            webhooks,
            search: SearchSlot::default(),
            settings: settings.http.clone(),
            public_url: addresses.public_url,
            trusted_proxies: settings.trusted_proxies.clone(),
            release,
        });
        let first_sign_in = first_sign_in(&state, cluster.first_tenant, first_dir).await?;
        Ok(Self {
            world,
            raft,
            ops,
            background,
            repair,
            layout,
            state,
            acme,
            audit_mark: AuditMark::new(first_dir),
            router: OnceLock::new(),
            drain_time: Duration::from_secs(settings.http.leave_seconds),
            first_sign_in,
        })
    }

    /// The public HTTP API.
    pub fn router(&self) -> Router {
        self.router.get_or_init(|| api::router(self.state.clone())).clone()
    }

    pub fn router_with_app(&self, app: WebApp) -> Router {
        api::router_with_app(self.state.clone(), app)
    }

    pub fn metrics_router(&self) -> Router {
        api::metrics::router(self.state.clone())
    }

    /// The node's metrics, for the values that only the binary knows.
    pub fn metrics(&self) -> &Metrics {
        &self.state.metrics
    }

    /// Gives the node the search service that `start` returns. Without it, the node has no search.
    pub fn install_search(&self, settings: &Settings, start: fn(SearchParts) -> Arc<dyn Search>) {
        let Some(first_dir) = settings.data_dirs.first() else { return };
        self.state.search.install(|| {
            start(SearchParts {
                ops: self.ops.clone(),
                settings: settings.search.clone(),
                directory: first_dir.join("search"),
                providers: self.state.providers.clone(),
                media_type_of: api::present::item::media_type,
            })
        });
    }

    /// The connectors to external storage. They are idle until the binary enables them.
    pub fn connectors(&self) -> &Connectors {
        &self.state.connectors
    }

    /// The ACME client, if the settings enable it.
    pub fn acme(&self) -> Option<&Acme> {
        self.acme.as_ref()
    }

    /// The routes of the admin socket in the data directory.
    pub fn socket_router(&self) -> Router {
        api::socket::router(self.state.clone())
    }

    /// The service layer, for callers that bypass HTTP.
    pub fn ops(&self) -> &Ops {
        &self.ops
    }

    /// Resolves when the node has failed permanently. The process should then exit.
    pub fn fatal_error(&self) -> BoxFuture<'static, FatalError> {
        Box::pin(self.raft.fatal_error())
    }

    /// Prepares to stop while still serving: fails the readiness check for long enough that load
    /// balancers notice, and transfers the Raft leadership.
    pub async fn leave(&self) {
        self.ops.leave();
        let is_alone = self.raft.status().members.len() < 2;
        if !is_alone {
            let drain_time = self.world.sleep(self.drain_time);
            tokio::join!(self.raft.transfer_leadership(), drain_time);
        }
    }

    /// Stops gracefully and flushes the metadata store. Requests should have ended before.
    ///
    /// # Errors
    /// If the flush fails. Nothing is lost, because the Raft log has the entries.
    pub async fn stop(self) -> Result<(), TableError> {
        let Self {
            world, mut raft, ops, background, mut repair, layout, state, acme, router, ..
        } = self;
        ops.stop_waiting();
        position::record_stop(&ops).await;
        // Without a quorum, the last second's usage is not counted against the limits on API use.
        let _ =
            world.within(Duration::from_secs(1), Box::pin(ops.limits().report_budget_use())).await;
        Box::pin(self.audit_mark.flush_and_remove(&ops)).await;
        background.stop();
        layout.stop();
        repair.abort();
        position::record(&ops).await;
        ops.store().close().await;
        drop((ops, state, acme, router));
        // Aborted requests may briefly still hold a reference.
        for _ in 0..STOP_TRIES {
            match Arc::try_unwrap(raft) {
                Ok(raft) => return raft.shutdown().await,
                Err(shared) => raft = shared,
            }
            world.sleep(STOP_PAUSE).await;
        }
        tracing::warn!(
            "requests were still running at shutdown; the next start replays the end of \
                        the Raft log"
        );
        Ok(())
    }
}

const STOP_TRIES: u32 = 100;
const STOP_PAUSE: Duration = Duration::from_millis(20);

/// Accepts only an empty directory or a node's, so that a mistyped path is never written to.
async fn check_folder(world: &World, folder: &Path) -> Result<(), StartError> {
    let (inner, path) = (world.clone(), folder.to_owned());
    let entries = world
        .blocking(move || {
            make_folder(inner.disk(), &path)?;
            entries(inner.disk(), &path)
        })
        .await
        .map_err(|source| StartError::Folder { path: folder.to_owned(), source })?;
    if entries.iter().any(|entry| entry.name == backup::RESTORE_MARKER) {
        return Err(StartError::UnfinishedRestore { path: folder.to_owned() });
    }
    let is_node_data = |name: &str| ["raft", "chunks", REPLACEMENT_MARK].contains(&name);
    if entries.is_empty() || entries.iter().any(|entry| is_node_data(&entry.name)) {
        return Ok(());
    }
    // An interrupted first start may have left only this file.
    if entries.iter().all(|entry| entry.name == first_start::PASSWORD_FILE) {
        return Ok(());
    }
    Err(StartError::NotOurs { path: folder.to_owned() })
}

/// A new ext4 file system contains this folder, and still counts as empty.
const LOST_AND_FOUND: &str = "lost+found";

fn entries(disk: &dyn Disk, folder: &Path) -> io::Result<Vec<Entry>> {
    let mut entries = disk.list(folder)?;
    entries.retain(|entry| !entry.is_folder || entry.name != LOST_AND_FOUND);
    Ok(entries)
}

/// Creates a folder and syncs its ancestors. Otherwise a power loss could drop it and its contents.
fn make_folder(disk: &dyn Disk, folder: &Path) -> io::Result<()> {
    disk.create_folder(folder)?;
    for parent in folder.ancestors().skip(1) {
        let parent = if parent.as_os_str().is_empty() { Path::new(".") } else { parent };
        match disk.sync_folder(parent) {
            // Nothing was created in an inaccessible folder or on a read-only file system.
            Err(error)
                if matches!(
                    error.kind(),
                    io::ErrorKind::PermissionDenied | io::ErrorKind::InvalidInput
                ) => {}
            synced => synced?,
        }
    }
    Ok(())
}

/// Returns the key providers that the settings name, without using them yet.
pub fn key_providers(world: &World, settings: &Settings) -> KeyProviders {
    let (world, settings) = (world.clone(), settings.encryption.clone());
    let transit = Arc::new(api_transit::VaultClient::new(world.clone(), settings.clone()));
    KeyProviders { world, settings, transit }
}

fn own_issuer(
    settings: &Settings,
    public_url: &str,
    secrets: &Secrets,
    directory: DirectorySync,
) -> Option<OwnIssuer> {
    let policy = settings.identity.client_documents.then(|| settings.egress.clone());
    let new = || OwnIssuer::new(public_url, secrets.clone()).with_client_documents(policy);
    settings.built_in_issuer().then(|| new().with_directory(directory))
}

async fn open_providers(
    ops: &Ops,
    settings: &Settings,
    first_dir: &Path,
) -> Result<Providers, StartError> {
    let secrets = Secrets::open(ops.clone(), &settings.secrets).await?;
    let embed = EmbedSettings {
        egress: settings.egress.clone(),
        model_dir: settings.search.model_dir.clone(),
        cache_dir: first_dir.join("models"),
        threads: None,
    };
    Ok(Providers::new(ops.clone(), secrets, embed))
}

async fn open_webhooks(ops: &Ops, settings: &Settings, url: &str) -> Result<Webhooks, StartError> {
    let secrets = Secrets::open(ops.clone(), &settings.secrets).await?;
    Ok(Webhooks::new(
        ops.clone(),
        secrets,
        settings.egress.clone(),
        url,
        api::present::audit::event,
    ))
}

/// Creates the first administrator, at a cluster's first start with built-in accounts.
async fn first_sign_in(
    state: &ApiState,
    tenant: Option<node_base::TenantId>,
    first_dir: &Path,
) -> Result<Option<FirstSignIn>, StartError> {
    Ok(match (state.identity.own(), tenant) {
        (Some(own), Some(tenant)) if first_start::is_first(&state.ops).await? => {
            first_start::create_admin(&state.ops, own, tenant, first_dir).await?
        }
        _ => None,
    })
}

/// Registers this start, and returns the node's write lease, which protects its uncommitted shards
/// from garbage collection. A retry is safe: it closes the earlier lease, under which nothing was
/// written. Refuses metadata that is older than a drive.
async fn register(
    world: &World,
    raft: &Raft,
    node: NodeId,
    settings: &Settings,
    addresses: &Addresses,
) -> Result<u64, StartError> {
    position::check(world, settings, raft).await?;
    let (address, zone) = (addresses.cluster.clone(), settings.zone.clone());
    let start = Command::Maintenance(MaintenanceCommand::StartNode { node, address, zone });
    let CommandOutput::Lease(writer) = commit(world, raft, node, start).await? else {
        return Err(StartError::Refused(raft_meta::Refusal::WrongCaller));
    };
    Box::pin(position::record_start(world, raft, node)).await?;
    Ok(writer)
}

/// Retries an idempotent command until it is committed.
async fn commit(
    world: &World,
    raft: &Raft,
    node: NodeId,
    command: Command,
) -> Result<CommandOutput, StartError> {
    loop {
        match propose(world, raft, node, command.clone()).await {
            Err(StartError::Propose(
                ProposeError::Unavailable { .. } | ProposeError::Uncertain { .. },
            )) => world.sleep(START_PAUSE).await,
            // A removed voter keeps running until the quorum no longer needs it.
            Err(StartError::Removed) if raft.status().voters.contains(node) => {
                world.sleep(START_PAUSE).await;
            }
            result => return result,
        }
    }
}

const START_PAUSE: Duration = Duration::from_millis(50);

/// Proposes directly, because [`Ops`] does not exist yet.
async fn propose(
    world: &World,
    raft: &Raft,
    node: NodeId,
    command: Command,
) -> Result<CommandOutput, StartError> {
    let proposal = Proposal::of_node(node, world.wall(), world.id_seed(), command);
    raft.propose(&proposal).await?.map_err(|refusal| match refusal {
        // Only a removed node is rejected as a caller.
        raft_meta::Refusal::WrongCaller => StartError::Removed,
        refusal => StartError::Refused(refusal),
    })
}
