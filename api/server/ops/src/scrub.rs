//! A scrub that an operator waits for: it reads this node's drives, and then checks that the
//! cluster has enough shards of every referenced chunk.

use chunkstore::ManualScrub;
use raft_meta::command::maintenance::{FinishContentCheck, StartContentCheck};
use tokio::sync::Mutex;

use crate::call::Ops;
use crate::error::OpError;
use crate::lost::check::{Pass, Progress, Scope};

/// The results of a scrub so far.
#[derive(Debug, Clone, Copy)]
pub struct ScrubProgress {
    /// `left_bytes` stays above zero until the content check has ended too.
    pub drives: ManualScrub,
    pub checked_chunks: u64,
    /// Whether a drive was not read or the content check ended early, because a node or drive does
    /// not respond.
    pub is_incomplete: bool,
}

#[derive(Default)]
struct ScrubCheck(Mutex<Option<Pass>>);

impl Ops {
    /// Runs the next step of a scrub, or the first if `restart` is set. Foreground transfers go
    /// first.
    pub async fn scrub(&self, restart: bool) -> ScrubProgress {
        let mut current = self.state::<ScrubCheck>().0.lock().await;
        if restart {
            *current = None;
            self.store.begin_scrub().await;
        }
        self.store.transfers().give_way(&self.world).await;
        let mut drives = self.store.continue_scrub().await;
        if drives.left_bytes > 0 {
            return ScrubProgress { drives, checked_chunks: 0, is_incomplete: false };
        }
        let progress = Box::pin(self.check_content(&mut current)).await.unwrap_or_else(|error| {
            tracing::warn!(%error, "the scrub cannot check the referenced chunks");
            Progress::Blocked
        });
        let (checked_chunks, lost) =
            current.as_ref().map_or((0, 0), |pass| (pass.checked_chunks, pass.lost_chunks));
        match progress {
            Progress::More => drives.left_bytes = 1,
            Progress::Blocked => drives.report.lost_chunks = drives.report.lost_chunks.max(lost),
            // The drives also count chunks that nothing references.
            Progress::Finished => drives.report.lost_chunks = lost,
        }
        if progress != Progress::More {
            *current = None;
        }
        let is_incomplete = progress == Progress::Blocked
            || drives.report.has_skipped_drive
            || !self.store.missing_drives().is_empty();
        ScrubProgress { drives, checked_chunks, is_incomplete }
    }

    /// The request is replicated, so the leader completes a check that is blocked or interrupted.
    async fn check_content(&self, current: &mut Option<Pass>) -> Result<Progress, OpError> {
        if current.is_none() {
            *current = Some(Pass::new(Some(self.propose_as_node(StartContentCheck {}).await?)));
            self.read_linearizable(|_| Ok(())).await?;
        }
        let pass = current.get_or_insert_default();
        let progress = pass.advance(self, Scope::All, 1).await?;
        if let (Progress::Finished, Some(check)) = (progress, pass.id) {
            self.propose_as_node(FinishContentCheck { check }).await?;
            // The next `status` reads this node's replica.
            self.read_linearizable(|_| Ok(())).await?;
        }
        Ok(progress)
    }
}
