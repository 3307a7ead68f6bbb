//! Raises the feature level of old data to [`SERVING_LEVEL`] before the node serves.
//!
//! The level rises once every member has reported a release that supports it. A member that is
//! gone never reports, so this node reports its own release in that member's name. Every release
//! understands that command. An old binary that applies it finds a level that it does not support,
//! discards the transaction, and exits with a request to install a newer version.
//!
//! Nothing is reported while an old member responds. The old nodes then keep serving, and the
//! operator can still return to their version.

use node_base::{Duration, FIRST_LEVEL, NodeId, Release, SERVING_LEVEL};
use node_world::World;
use raft::{Consistency, Raft, ReadError};
use raft_meta::command::ClusterCommand;
use raft_meta::table::cluster::{DesiredRole, Nodes};
use raft_meta::table::{self, level};
use raft_meta::{Command, Reader, TableError};

use crate::first_start::{WARN_AFTER, WARN_EVERY};
use crate::{START_PAUSE, StartError, commit, propose};

const PROBE_PAUSE: Duration = Duration::from_millis(500);

/// Reports this node's release, and waits until the cluster has a level at which it can serve.
pub(crate) async fn report_release(
    world: &World,
    raft: &Raft,
    node: NodeId,
    release: &Release,
) -> Result<(), StartError> {
    let report = Command::Cluster(ClusterCommand::ReportRelease { release: release.clone() });
    commit(world, raft, node, report.clone()).await?;
    // A release never waits for a level that it does not support.
    let needed = SERVING_LEVEL.min(release.levels.newest);
    let mut warn_at = world.now().after(WARN_AFTER);
    while raft.query(Consistency::Stale, level::active).await? < needed {
        let old = raft.query(Consistency::Stale, move |tables| members_below(tables, needed));
        let old = old.await?;
        let responding = raft.progress().await.map_err(ReadError::from)?;
        let running = old.iter().filter(|member| responding.contains_key(member));
        let running: Vec<String> = running.map(ToString::to_string).collect();
        if running.is_empty() {
            for member in old {
                // The next round repeats a report that failed.
                if propose(world, raft, member, report.clone()).await.is_ok() {
                    tracing::info!(
                        node = %member,
                        "a node from before version 1.0.0 is down, and needs this version to return"
                    );
                }
            }
        } else if world.now() >= warn_at {
            tracing::warn!(
                nodes = running.join(", "),
                "waiting for nodes that run a version before 1.0.0: stop all of them, and start \
                 them with this version"
            );
            warn_at = world.now().after(WARN_EVERY);
        }
        world.sleep(if running.is_empty() { START_PAUSE } else { PROBE_PAUSE }).await;
    }
    Ok(())
}

/// Returns the members that hold the level below `needed`. Removed nodes are left to the leader,
/// which drops their releases.
fn members_below(tables: &dyn Reader, needed: u32) -> Result<Vec<NodeId>, TableError> {
    let mut members = Vec::new();
    for (_, node) in table::all::<Nodes>(tables, &())? {
        let release = level::release(tables, node.id)?;
        let newest = release.map_or(FIRST_LEVEL, |release| release.levels.newest);
        if node.desired_role != DesiredRole::Removed && newest < needed {
            members.push(node.id);
        }
    }
    Ok(members)
}
