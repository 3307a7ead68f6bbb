//! Offline recovery from a permanently lost Raft quorum: one node, the *survivor*, becomes the only
//! voter, and the others discard their metadata and follow it.
//!
//! The `raft` package rewrites the metadata. This module first checks that all of the node's drives
//! are present, because their shards may be the only ones left.

use std::collections::BTreeSet;

use node_base::{DriveId, NodeId, Release};
use node_world::World;
use raft::{FolderError, RecoveryRole};
pub use raft::{FollowError, RecoverError as RaftRecoverError, Recovered};
use raft_apply::STATE_MACHINE;

use crate::{JoinSettings, Settings};

#[derive(Debug, thiserror::Error)]
pub enum RecoverError {
    #[error("no data directory is set")]
    NoFolder,
    #[error(
        "none of the data directories contains {}, which the node used before",
        format_drives(missing)
    )]
    Drives { missing: Vec<DriveId> },
    #[error("the cluster address of this node is unknown")]
    NoAddress,
    #[error(transparent)]
    Raft(#[from] raft::RecoverError),
    #[error(transparent)]
    Follow(#[from] FollowError),
}

fn format_drives(missing: &[DriveId]) -> String {
    let names = missing.iter().map(|drive| format!("drive {drive}"));
    names.collect::<Vec<_>>().join(", ")
}

/// The state of a stopped node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeInfo {
    pub raft: raft::RaftInfo,
    /// Registered drives that are in none of the data directories.
    pub missing: Vec<DriveId>,
}

/// Reads the data directories without changing their contents.
///
/// # Errors
/// If they hold no member's data, are in use, or hold an unfinished recovery.
pub async fn inspect(world: &World, settings: &Settings) -> Result<NodeInfo, RecoverError> {
    let first_dir = settings.data_dirs.first().ok_or(RecoverError::NoFolder)?;
    let raft = raft::inspect(world, first_dir.join("raft"), &settings.raft, &STATE_MACHINE).await?;
    let (inner, folders) = (world.clone(), settings.data_dirs.clone());
    let id = raft.cluster_id;
    let list_drives = move || {
        let found = folders.iter().filter_map(|folder| {
            // An unidentifiable drive counts as missing, as it does at startup.
            chunkstore::drive_in(&inner, &folder.join("chunks"), id?).ok().flatten()
        });
        found.collect::<BTreeSet<DriveId>>()
    };
    let found = world.blocking(list_drives).await;
    let expected = raft.own().map(|own| &own.drives).into_iter().flatten().map(|drive| drive.id);
    let missing = expected.filter(|drive| !found.contains(drive)).collect();
    Ok(NodeInfo { raft, missing })
}

async fn require_drives(
    world: &World,
    settings: &Settings,
    without_drives: bool,
) -> Result<NodeInfo, RecoverError> {
    let info = inspect(world, settings).await?;
    if info.missing.is_empty() || without_drives {
        return Ok(info);
    }
    Err(RecoverError::Drives { missing: info.missing })
}

fn unfinished_role(error: &RecoverError) -> Option<&RecoveryRole> {
    match error {
        RecoverError::Raft(raft::RecoverError::Folder(FolderError::UnfinishedRecovery {
            role,
            ..
        })) => Some(role),
        _ => None,
    }
}

/// Makes this node the survivor. `without_drives` allows missing drives.
///
/// # Errors
/// See [`RecoverError`]. An interrupted recovery resumes when it is repeated.
pub async fn recover(
    world: &World,
    settings: &Settings,
    without_drives: bool,
    is_rolled_back: bool,
) -> Result<Recovered, RecoverError> {
    match require_drives(world, settings, without_drives).await {
        Err(error) if unfinished_role(&error) != Some(&RecoveryRole::Survivor) => {
            return Err(error);
        }
        _ => {}
    }
    let first_dir = settings.data_dirs.first().ok_or(RecoverError::NoFolder)?;
    let path = first_dir.join("raft");
    Ok(raft::recover(world, path, &settings.raft, &STATE_MACHINE, is_rolled_back).await?)
}

#[derive(Debug, Clone)]
pub struct FollowOptions {
    pub join: JoinSettings,
    /// `None` keeps the node's previous cluster address.
    pub address: Option<String>,
    /// `None` takes the next free node id.
    pub requested_id: Option<NodeId>,
    pub release: Release,
    /// Discard this node's log even if it is ahead of the survivor's.
    pub accept_loss: bool,
    pub without_drives: bool,
}

/// Joins the survivor, keeping this node's shards, and returns the new node id.
///
/// # Errors
/// See [`RecoverError`]. An interrupted attempt resumes when it is repeated.
pub async fn follow(
    world: &World,
    settings: &Settings,
    options: &FollowOptions,
) -> Result<NodeId, RecoverError> {
    let first_dir = settings.data_dirs.first().ok_or(RecoverError::NoFolder)?;
    let before = match require_drives(world, settings, options.without_drives).await {
        Ok(info) => info.raft.own().map(|own| own.address.clone()),
        Err(error) => match (&error, unfinished_role(&error)) {
            (_, Some(RecoveryRole::Follower { address })) => Some(address.clone()),
            // Damaged metadata is about to be discarded anyway.
            (RecoverError::Raft(why), _) if may_discard(why, options) => None,
            _ => return Err(error),
        },
    };
    let address = options.address.clone().or(before);
    let address = address.ok_or(RecoverError::NoAddress)?;
    let FollowOptions { join, requested_id, release, .. } = options;
    let request = join.request(address, &settings.zone, *requested_id, release);
    let (path, accept_loss) = (first_dir.join("raft"), options.accept_loss);
    Ok(raft::follow(world, path, &settings.raft, &STATE_MACHINE, &request, accept_loss).await?.node)
}

fn may_discard(why: &raft::RecoverError, options: &FollowOptions) -> bool {
    use raft::RecoverError as Cause;
    let is_unreadable = matches!(
        why,
        Cause::Log(_)
            | Cause::Open { .. }
            | Cause::Tables(_)
            | Cause::Gap { .. }
            | Cause::Empty
            | Cause::Folder(FolderError::UnfinishedRecovery { .. })
    );
    is_unreadable && options.accept_loss && options.without_drives
}
