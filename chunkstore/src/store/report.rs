//! Collects each node's report on drive health and chunk redundancy, for the cluster status.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use futures_util::future::join_all;
use node_base::{DriveId, Duration, NodeId};
use node_world::Class;
use serde::{Deserialize, Serialize};

use super::weak_chunks::RedundancyReport;
use super::{Inner, Store, lock};
use crate::peer::{Reply, Request};

const REPORT_TIMEOUT: Duration = Duration::from_secs(3);

/// Whether a drive accepts shards, and why not.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub enum DriveCondition {
    Healthy,
    Full,
    /// A write has failed recently, or a sync has failed since the node started.
    Failing,
    Hung,
    #[default]
    Missing,
}

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct DriveReport {
    /// `None` for a drive that has never been opened.
    pub id: Option<DriveId>,
    /// The data directory, which is the parent of the store's folder.
    pub path: String,
    pub condition: DriveCondition,
    pub total_bytes: u64,
    pub free_bytes: u64,
    pub reserve_bytes: u64,
    /// Shards that are not deleted.
    pub live_bytes: u64,
    /// Deleted shards whose space has not been freed yet.
    pub retired_bytes: u64,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct NodeReport {
    pub drives: Vec<DriveReport>,
    pub redundancy: RedundancyReport,
    /// See [`Store::has_unchecked_content`].
    pub has_unchecked_content: bool,
}

/// A data directory that is configured but not open.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MissingDrive {
    pub path: PathBuf,
    /// The drive that the directory held before.
    pub id: Option<DriveId>,
    /// The other node whose drive it holds now.
    pub owner: Option<NodeId>,
}

impl Store {
    pub fn set_missing_drives(&self, drives: Vec<MissingDrive>) {
        *lock(&self.0.missing_drives) = drives;
    }

    /// Returns the data directories that are configured but not open.
    pub fn missing_drives(&self) -> Vec<PathBuf> {
        lock(&self.0.missing_drives).iter().map(|drive| drive.path.clone()).collect()
    }

    /// Returns the other node whose drive is in this data directory.
    pub fn owner_of(&self, path: &Path) -> Option<NodeId> {
        lock(&self.0.missing_drives).iter().find(|drive| drive.path == path)?.owner
    }

    /// Describes this node's drives, in the order of their paths.
    pub fn drive_reports(&self) -> Vec<DriveReport> {
        let text = |path: &Path| path.display().to_string();
        let open = self.stats().drives.into_iter().map(|drive| {
            let live_bytes = drive.live_bytes - drive.trashed_bytes;
            DriveReport {
                id: Some(drive.id),
                path: text(drive.folder.parent().unwrap_or(&drive.folder)),
                condition: drive.condition,
                total_bytes: drive.total_bytes.unwrap_or(0),
                free_bytes: drive.free_bytes.unwrap_or(0),
                reserve_bytes: drive.reserve_bytes,
                live_bytes,
                retired_bytes: drive.pack_bytes.saturating_sub(live_bytes),
            }
        });
        let mut drives: Vec<_> = open.collect();
        for MissingDrive { path, id, .. } in lock(&self.0.missing_drives).iter() {
            drives.push(DriveReport { id: *id, path: text(path), ..DriveReport::default() });
        }
        drives.sort_by(|a, b| a.path.cmp(&b.path));
        drives
    }

    /// Returns the reports of the nodes that are not `down` and respond. Peers are asked only from
    /// feature level (cluster-wide protocol version) 5 on.
    pub async fn reports(&self, down: &[NodeId]) -> BTreeMap<NodeId, NodeReport> {
        let (inner, request) = (&self.0, &Request::Report { down: down.to_vec() });
        let mut peers = inner.peer_ids();
        peers.retain(|node| inner.peers.support_reports() && !down.contains(node));
        let calls = peers.into_iter().map(|node| async move {
            let call = inner.call(node, Class::ShardForeground, request, &[]);
            match inner.world.within(REPORT_TIMEOUT, call).await {
                Ok(Ok((Reply::Report(report), _))) => Some((node, report)),
                _ => None,
            }
        });
        let (own, others) = tokio::join!(Box::pin(inner.report(down)), join_all(calls));
        others.into_iter().flatten().chain([(inner.settings.node, own)]).collect()
    }
}

impl Inner {
    pub(crate) async fn report(self: &Arc<Self>, down: &[NodeId]) -> NodeReport {
        let redundancy = self.report_redundancy(down).await;
        let store = Store(Arc::clone(self));
        let has_unchecked_content = store.has_unchecked_content();
        NodeReport { drives: store.drive_reports(), redundancy, has_unchecked_content }
    }
}
