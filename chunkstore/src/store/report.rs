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

    /// Returns the reports of the nodes that are not `down` and respond.
    pub async fn reports(&self, down: &[NodeId]) -> BTreeMap<NodeId, NodeReport> {
        self.reports_without(down, &[]).await
    }

    /// Like [`Self::reports`], but the tolerances are those that remain without `stopped`.
    pub async fn reports_without(
        &self,
        down: &[NodeId],
        stopped: &[NodeId],
    ) -> BTreeMap<NodeId, NodeReport> {
        let (inner, absent) = (&self.0, [down, stopped].concat());
        let request = Request::Report { down: absent.clone() };
        let replies = inner.ask_peers(&request, down);
        let (own, replies) = tokio::join!(Box::pin(inner.report(&absent)), replies);
        let others = replies.into_iter().filter_map(|(node, reply)| match reply {
            Reply::Report(report) => Some((node, report)),
            _ => None,
        });
        others.chain([(inner.settings.node, own)]).collect()
    }

    /// Counts the chunks with parity whose shards are all in one failure domain, on the nodes that
    /// are not `down`. Peers are asked only from feature level 7 on.
    pub async fn count_single_copies(&self, down: &[NodeId]) -> u64 {
        if !self.0.peers.support_single_copy_counts() {
            return self.0.single_copies();
        }
        let replies = self.0.ask_peers(&Request::CountSingleCopies, down).await;
        let counts = replies.into_iter().map(|(_, reply)| match reply {
            Reply::SingleCopies(chunks) => chunks,
            _ => 0,
        });
        counts.fold(self.0.single_copies(), u64::saturating_add)
    }
}

impl Inner {
    /// Returns the replies of the peers that are not `down` and respond in time.
    async fn ask_peers(
        self: &Arc<Self>,
        request: &Request,
        down: &[NodeId],
    ) -> Vec<(NodeId, Reply)> {
        let peers = self.peer_ids().into_iter().filter(|node| !down.contains(node));
        let calls = peers.map(|node| async move {
            let call = self.call(node, Class::ShardForeground, request, &[]);
            let (reply, _) = self.world.within(REPORT_TIMEOUT, call).await.ok()?.ok()?;
            Some((node, reply))
        });
        join_all(calls).await.into_iter().flatten().collect()
    }

    pub(crate) async fn report(self: &Arc<Self>, down: &[NodeId]) -> NodeReport {
        let redundancy = self.report_redundancy(down).await;
        let store = Store(Arc::clone(self));
        let has_unchecked_content = store.has_unchecked_content();
        NodeReport { drives: store.drive_reports(), redundancy, has_unchecked_content }
    }
}
