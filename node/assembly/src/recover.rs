//! The way out when most voters are gone for good, on the data directories of a node that does not
//! run. What it is about is the agreement's, see `raft`; here it is seen to that the drives are
//! there, since what they hold is what the others have left.

use std::collections::BTreeSet;

use node_base::{DriveId, NodeId, Release};
use node_world::World;
use raft::{FolderError, Half};
pub use raft::{FollowError, Place, RecoverError as AgreementError, Recovered};
use raft_apply::STATE_MACHINE;

use crate::{JoinSettings, Settings};

/// Why a node is not recovered.
#[derive(Debug, thiserror::Error)]
pub enum RecoverError {
    #[error("no data directory is set")]
    NoFolder,
    #[error(
        "none of the data directories contains {}, which the node used before",
        drives(missing)
    )]
    Drives { missing: Vec<DriveId> },
    #[error("the cluster address of this node is unknown")]
    NoAddress,
    #[error(transparent)]
    Agreement(#[from] raft::RecoverError),
    #[error(transparent)]
    Follow(#[from] FollowError),
}

fn drives(missing: &[DriveId]) -> String {
    let names = missing.iter().map(|drive| format!("drive {drive}"));
    names.collect::<Vec<_>>().join(", ")
}

/// What the data directories of a node tell that does not run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Survey {
    pub agreement: raft::Survey,
    /// Drives that the node had, and that are in none of the folders.
    pub missing: Vec<DriveId>,
}

/// Looks at the data directories of `settings`; nothing changes by it.
///
/// # Errors
/// When they are no node's of a cluster, a node runs on them, or they are half recovered.
pub async fn survey(world: &World, settings: &Settings) -> Result<Survey, RecoverError> {
    let home = settings.data_dirs.first().ok_or(RecoverError::NoFolder)?;
    let agreement = raft::survey(world, home.join("raft"), &settings.raft, &STATE_MACHINE).await?;
    let (inner, folders) = (world.clone(), settings.data_dirs.clone());
    let id = agreement.cluster_id;
    let look = move || {
        let found = folders.iter().filter_map(|folder| {
            // What cannot tell which drive it is, the node would leave out as well.
            chunkstore::drive_in(&inner, &folder.join("chunks"), id?).ok().flatten()
        });
        found.collect::<BTreeSet<DriveId>>()
    };
    let found = world.blocking(look).await;
    let had = agreement.own().map(|own| &own.drives).into_iter().flatten().map(|drive| drive.id);
    let missing = had.filter(|drive| !found.contains(drive)).collect();
    Ok(Survey { agreement, missing })
}

/// The same before something is done to them.
async fn check(
    world: &World,
    settings: &Settings,
    without_drives: bool,
) -> Result<Survey, RecoverError> {
    let survey = survey(world, settings).await?;
    if survey.missing.is_empty() || without_drives {
        return Ok(survey);
    }
    Err(RecoverError::Drives { missing: survey.missing })
}

/// What was begun on these data directories before, and cut off.
fn begun(error: &RecoverError) -> Option<&Half> {
    match error {
        RecoverError::Agreement(raft::RecoverError::Folder(FolderError::HalfRecovered {
            half,
            ..
        })) => Some(half),
        _ => None,
    }
}

/// Makes the node of these data directories the one member of a recovered cluster, with all that
/// it has. `without_drives`, drives that it had may be missing.
///
/// # Errors
/// Why it is not done. Cut off, it is done by asking again.
pub async fn recover(
    world: &World,
    settings: &Settings,
    without_drives: bool,
) -> Result<Recovered, RecoverError> {
    match check(world, settings, without_drives).await {
        Err(error) if begun(&error) != Some(&Half::Survivor) => return Err(error),
        _ => {}
    }
    let home = settings.data_dirs.first().ok_or(RecoverError::NoFolder)?;
    Ok(raft::recover(world, home.join("raft"), &settings.raft, &STATE_MACHINE).await?)
}

/// How a node follows a recovered one.
#[derive(Debug, Clone)]
pub struct Following {
    pub join: JoinSettings,
    /// Where others will reach it; where they reached it before, without.
    pub address: Option<String>,
    /// The number that the node bears already; the next one, where there is no wish.
    pub wish: Option<NodeId>,
    /// What runs on the node.
    pub release: Release,
    /// Whether it gives up its own log, whatever is in it.
    pub accept_loss: bool,
    /// Whether drives that it had may be missing.
    pub without_drives: bool,
}

/// Has the node of these data directories join a recovered cluster with what is on its drives;
/// answers its new number.
///
/// # Errors
/// Why it is not done. Cut off, it is done by asking again.
pub async fn follow(
    world: &World,
    settings: &Settings,
    following: &Following,
) -> Result<NodeId, RecoverError> {
    let home = settings.data_dirs.first().ok_or(RecoverError::NoFolder)?;
    let before = match check(world, settings, following.without_drives).await {
        Ok(survey) => survey.agreement.own().map(|own| own.address.clone()),
        Err(error) => match (&error, begun(&error)) {
            (_, Some(Half::Follower { address })) => Some(address.clone()),
            // Its tables may be damaged: they are given up.
            (RecoverError::Agreement(why), _) if is_given_up(why, following) => None,
            _ => return Err(error),
        },
    };
    let address = following.address.clone().or(before);
    let address = address.ok_or(RecoverError::NoAddress)?;
    let Following { join, wish, release, .. } = following;
    let request = join.request(address, &settings.zone, *wish, release);
    let (path, accept_loss) = (home.join("raft"), following.accept_loss);
    Ok(raft::follow(world, path, &settings.raft, &STATE_MACHINE, &request, accept_loss).await?.node)
}

/// Whether a node may follow without what cannot be read.
fn is_given_up(why: &raft::RecoverError, following: &Following) -> bool {
    use raft::RecoverError as Why;
    let is_unreadable = matches!(
        why,
        Why::Log(_)
            | Why::Open { .. }
            | Why::Tables(_)
            | Why::Gap { .. }
            | Why::Empty
            | Why::Folder(FolderError::HalfRecovered { .. })
    );
    is_unreadable && following.accept_loss && following.without_drives
}
