//! Reads the scans that a content rule waits for, ahead of the index and whatever their names.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use api_ops::ResultState;
use api_ops::meta::command::derived::DerivedTarget;
use api_search::SearchError;
use api_search_extract::{Format, OcrOptions};
use node_base::{Duration, TenantId, VersionId};
use tokio::sync::Semaphore;

use crate::content::FileContent;
use crate::ocr_lane::recognise;
use crate::resources::{Shared, lock};

/// The files that wait on one node. A further one is queued by a later request.
const QUEUED_MAX: usize = 1_000;
/// The pause after a failure, and while another node reads the file.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// What OCR can still do for a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum OcrProgress {
    Pending,
    Finished,
    Unavailable,
}

pub(crate) struct UrgentOcr {
    shared: Arc<Shared>,
    queued: Mutex<BTreeSet<(TenantId, VersionId)>>,
    /// Only one file is in memory at a time.
    turn: Semaphore,
}

impl UrgentOcr {
    pub(crate) fn new(shared: Arc<Shared>) -> Arc<Self> {
        Arc::new(Self { shared, queued: Mutex::default(), turn: Semaphore::new(1) })
    }

    /// Returns whether OCR works on this node, and whether the version is queued.
    pub(crate) fn state(&self, key: (TenantId, VersionId)) -> (bool, bool) {
        (self.shared.ocr.is_working(), lock(&self.queued).contains(&key))
    }

    /// Queues a file, unless it has a result or OCR does not work here. With `is_photo`, a picture
    /// is read even if it is no scan.
    pub(crate) async fn request(
        self: &Arc<Self>,
        content: FileContent,
        is_photo: bool,
    ) -> Result<OcrProgress, SearchError> {
        let (contents, ocr) = (&self.shared.contents, &self.shared.ocr);
        let is_image = content.format == Format::Image;
        let profile = if is_photo { ocr.photo_profile() } else { ocr.profile(is_image) };
        let kind = profile.map(|it| format!("{}{it:016x}", content.ocr_kind_prefix()));
        let Some(Ok(target)) = kind.map(|kind| content.target(kind)) else {
            return Ok(OcrProgress::Unavailable);
        };
        if let ResultState::Finished(_) = contents.state(content.tenant, &target).await? {
            return Ok(OcrProgress::Finished);
        }
        let Some(tesseract) = ocr.probe(&contents.ops.world).await else {
            return Ok(OcrProgress::Unavailable);
        };
        let key = (content.tenant, content.version);
        let mut queued = lock(&self.queued);
        if queued.len() < QUEUED_MAX && queued.insert(key) {
            let (this, mut options) = (Arc::clone(self), ocr.options(tesseract, is_image));
            options.reads_photos |= is_photo;
            drop(contents.ops.world.spawn(async move {
                Box::pin(this.read(&content, &target, options)).await;
                lock(&this.queued).remove(&key);
            }));
        }
        Ok(OcrProgress::Pending)
    }

    async fn read(&self, content: &FileContent, target: &DerivedTarget, options: OcrOptions) {
        let (contents, world) = (&self.shared.contents, &self.shared.contents.ops.world);
        while !contents.ops.is_stopping() {
            let turn = self.turn.acquire().await;
            let state = Box::pin(recognise(contents, content, target, options.clone())).await;
            drop(turn);
            match state {
                Ok(ResultState::Finished(_)) => return,
                Ok(ResultState::Busy) => {
                    world.sleep(RETRY_PAUSE).await;
                    continue;
                }
                Ok(ResultState::Open(_)) => {}
                Err(SearchError::Unavailable(reason)) => {
                    self.shared.ocr.suspend(world, reason).await
                }
                Err(error) => tracing::debug!(%error, "cannot read a scan for a content rule"),
            }
            return world.sleep(RETRY_PAUSE).await;
        }
    }
}
