//! A node's first start: it joins a cluster, or bootstraps one with a default tenant and an
//! administrator.
//!
//! Every step is idempotent, so the next start completes whatever a crash left undone. The first
//! password is written to a file before its user is created, so it cannot be lost.
//!
//! `World` is the node's I/O interface, and `Ops` its service layer.

use std::ops::ControlFlow;
use std::path::Path;

use api_identity::issuer::OwnIssuer;
use api_identity::issuer::password::generate;
use api_ops::Ops;
use node_base::{Duration, Release, TenantId};
use node_world::{OpenMode, World};
use raft::{Consistency, Identity, JoinRequest, Raft, ReadError};
use raft_meta::command::people::CreateUser;
use raft_meta::command::{MaintenanceCommand, NewUser};
use raft_meta::table::cluster::{Cluster, Clusters, Nodes};
use raft_meta::table::people::{AdminRole, ProvisioningSource, Users};
use raft_meta::{Command, table};

use crate::{Addresses, Settings, StartError, propose};

pub(crate) const PASSWORD_FILE: &str = "first-sign-in";

/// The credentials of the first administrator.
#[derive(Clone, PartialEq, Eq)]
pub struct FirstSignIn {
    pub email: String,
    pub password: String,
}

pub const EMAIL: &str = "admin@scaidrive.local";

const JOIN_ROUNDS: u32 = 60;
const ELECTION_PAUSE: Duration = Duration::from_millis(10);
/// When, and how often, a start that waits for other nodes logs a warning.
pub(crate) const WARN_AFTER: Duration = Duration::from_secs(3);
pub(crate) const WARN_EVERY: Duration = Duration::from_secs(60);

/// Returns the stored identity, or else joins if the settings say so. Otherwise the node will
/// bootstrap. The node id must be the one that the network layer already uses.
pub(crate) async fn identity(
    world: &World,
    settings: &Settings,
    addresses: &Addresses,
    release: &Release,
) -> Result<Identity, StartError> {
    let first_dir = settings.data_dirs.first().ok_or(StartError::NoFolder)?;
    let expected = addresses.node;
    let identity = match (raft::identity(world, first_dir.join("raft")).await?, &settings.join) {
        (Some(identity), _) => identity,
        (None, None) => Identity { node: expected, cluster: None, has_joined: false },
        (None, Some(join)) => {
            let address = addresses.cluster.clone();
            let request = join.request(address, &settings.zone, Some(expected), release);
            let request = JoinRequest { rounds: JOIN_ROUNDS, ..request };
            raft::join(world, first_dir.join("raft"), &request).await?
        }
    };
    if identity.node == expected {
        Ok(identity)
    } else {
        Err(StartError::OtherNode { path: first_dir.clone(), found: identity.node, expected })
    }
}

/// Returns the cluster's row. The bootstrapping node creates it, and a joined node waits for it.
pub(crate) async fn ensure_cluster(
    world: &World,
    raft: &Raft,
    identity: Identity,
    addresses: &Addresses,
) -> Result<Cluster, StartError> {
    if !identity.has_joined && !raft.status().is_member {
        match raft.bootstrap(&addresses.cluster).await {
            // Logged because an unmounted drive also looks like an empty directory.
            Ok(()) => tracing::info!("the data directory was empty: created a new cluster"),
            // The membership may be in the log and not yet applied.
            Err(raft::BootstrapError::Already) => {}
            Err(error) => return Err(error.into()),
        }
    }
    let mut warn_at = world.now().after(WARN_AFTER);
    loop {
        let known = raft
            .query(Consistency::Linearizable, |tables| table::get::<Clusters>(tables, &()))
            .await;
        match known {
            Ok(Some(cluster)) => return Ok(cluster),
            Ok(None) if !identity.has_joined => {
                let mut cursor_key = [0; 32];
                world.fill_random(&mut cursor_key);
                let bootstrap = MaintenanceCommand::Bootstrap {
                    cluster: world.random(),
                    tenant_name: "default".to_owned(),
                    tenant_display_name: "Default".to_owned(),
                    cursor_key,
                };
                propose(world, raft, identity.node, Command::Maintenance(bootstrap)).await?;
            }
            // A linearizable read needs an elected leader.
            Ok(None) | Err(ReadError::Unavailable { .. }) => {
                if world.now() >= warn_at {
                    warn_no_quorum(raft);
                    warn_at = world.now().after(WARN_EVERY);
                }
                world.sleep(ELECTION_PAUSE).await;
            }
            Err(error) => return Err(error.into()),
        }
    }
}

fn warn_no_quorum(raft: &Raft) {
    let status = raft.status();
    if raft.space_level() == raft::SpaceLevel::Exhausted {
        tracing::warn!(
            node = %status.node,
            "waiting for space: the node is paused, because its first data directory is full"
        );
        return;
    }
    // A joining node learns of the members from the leader's log or snapshot.
    if status.members.is_empty() {
        tracing::info!(node = %status.node, "waiting for the metadata from the cluster's leader");
        return;
    }
    let others = status.members.iter().filter(|member| member.node != status.node);
    let others: Vec<&str> = others.map(|member| member.address.as_str()).collect();
    tracing::warn!(
        node = %status.node,
        others = others.join(", "),
        "waiting for a quorum: the node serves requests once a majority of the voters is running \
         and reachable"
    );
}

/// Whether this node has the lowest id. Only that node creates the first administrator.
pub(crate) async fn is_first(ops: &Ops) -> Result<bool, StartError> {
    let first = ops.read_local(|tables| {
        let mut first = None;
        table::scan::<Nodes>(tables, &(), &mut |(node,), _| {
            first = Some(node);
            ControlFlow::Break(())
        })?;
        Ok(first)
    });
    Ok(first.await? == Some(ops.node.0))
}

/// Does nothing if the tenant already has users.
pub(crate) async fn create_admin(
    ops: &Ops,
    issuer: &OwnIssuer,
    tenant: TenantId,
    first_dir: &Path,
) -> Result<Option<FirstSignIn>, StartError> {
    let has_users = ops.read_local(move |tables| {
        let mut any = false;
        table::scan::<Users>(tables, &(tenant,), &mut |_, _| {
            any = true;
            ControlFlow::Break(())
        })?;
        Ok(any)
    });
    if has_users.await? {
        return Ok(None);
    }
    let first = FirstSignIn { email: EMAIL.to_owned(), password: generate(ops) };
    write_password_file(&ops.world, first_dir, &first).await?;
    let user = NewUser {
        tenant,
        email: first.email.clone(),
        name: "Administrator".to_owned(),
        display_name: "Administrator".to_owned(),
        admin_role: Some(AdminRole::SuperAdmin),
        source: ProvisioningSource::BuiltIn,
        is_service_account: false,
        subject: None,
        password: Some(issuer.hash_chosen(ops, &first.password).await?),
    };
    ops.propose_as_node(CreateUser { user }).await?;
    Ok(Some(first))
}

/// Only the data directory's owner can read the file, like all files that the server creates.
async fn write_password_file(
    world: &World,
    first_dir: &Path,
    first: &FirstSignIn,
) -> Result<(), StartError> {
    let (inner, path) = (world.clone(), first_dir.join(PASSWORD_FILE));
    let text = format!("{}\n{}\n", first.email, first.password);
    let written = world
        .blocking(move || {
            let file = inner.disk().open(&path, OpenMode::Create)?;
            file.set_len(0)?;
            file.write_at(text.as_bytes(), 0)?;
            file.sync_data()?;
            path.parent().map_or(Ok(()), |folder| inner.disk().sync_folder(folder))
        })
        .await;
    written.map_err(|source| StartError::Folder { path: first_dir.join(PASSWORD_FILE), source })
}
