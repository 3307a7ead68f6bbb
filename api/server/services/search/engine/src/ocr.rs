//! The OCR settings of this node, and whether its Tesseract works.

use api_search::{OcrImages, OcrSettings, OcrState};
use api_search_extract::{OcrOptions, Tesseract};
use node_base::Duration;
use node_world::{Instant, World};
use tokio::sync::{Mutex, Notify, watch};

use crate::content::stamp;

/// How long a check of the installed languages stands, and how long a failure does.
const CHECK_KEPT: Duration = Duration::from_secs(30);

pub(crate) struct Ocr {
    pub(crate) settings: OcrSettings,
    /// Wakes the OCR lane.
    pub(crate) work: Notify,
    /// Ready until the first check, so that no scan is reported as failed too early.
    state: watch::Sender<OcrState>,
    checked_at: Mutex<Option<Instant>>,
}

impl Ocr {
    pub(crate) fn new(settings: OcrSettings) -> Self {
        let state = if settings.enabled { OcrState::Ready } else { OcrState::Off };
        Self {
            settings,
            work: Notify::new(),
            state: watch::Sender::new(state),
            checked_at: Mutex::default(),
        }
    }

    /// Returns a stamp of the settings that affect a file's text, or `None` if it is not read.
    pub(crate) fn profile(&self, is_image: bool) -> Option<u64> {
        let OcrSettings { languages, pages_max, images, .. } = &self.settings;
        (!is_image || *images != OcrImages::None)
            .then(|| stamp(&(languages, pages_max, self.reads_photos(is_image))))
    }

    /// Like [`Self::profile`], for a picture that is read even if it is no scan.
    pub(crate) fn photo_profile(&self) -> Option<u64> {
        let OcrSettings { languages, pages_max, images, .. } = &self.settings;
        (*images != OcrImages::None).then(|| stamp(&(languages, pages_max, true)))
    }

    fn reads_photos(&self, is_image: bool) -> bool {
        is_image && self.settings.images == OcrImages::All
    }

    pub(crate) fn options(&self, tesseract: Tesseract, is_image: bool) -> OcrOptions {
        let OcrSettings { languages, pages_max, .. } = self.settings.clone();
        OcrOptions { tesseract, languages, pages_max, reads_photos: self.reads_photos(is_image) }
    }

    pub(crate) fn state(&self) -> OcrState {
        self.state.borrow().clone()
    }

    pub(crate) fn is_working(&self) -> bool {
        *self.state.borrow() == OcrState::Ready
    }

    /// Updates the state, and returns Tesseract if it works. It may be installed at any time.
    pub(crate) async fn probe(&self, world: &World) -> Option<Tesseract> {
        let program = self.settings.enabled.then(|| self.settings.program.clone())?;
        let mut checked_at = self.checked_at.lock().await;
        let Some(tesseract) = world.blocking(move || Tesseract::find(&program)).await else {
            self.set_state(OcrState::NotInstalled);
            *checked_at = None;
            return None;
        };
        if checked_at.is_none_or(|at| world.now().since(at) >= CHECK_KEPT) {
            let checked = Box::pin(tesseract.check(&self.settings.languages)).await;
            self.set_state(
                checked.map_or_else(|it| OcrState::Failing(Some(it)), |()| OcrState::Ready),
            );
            *checked_at = Some(world.now());
        }
        self.is_working().then_some(tesseract)
    }

    /// Stops OCR on this node until the next check.
    pub(crate) async fn suspend(&self, world: &World, reason: String) {
        *self.checked_at.lock().await = Some(world.now());
        self.set_state(OcrState::Failing(Some(reason)));
    }

    fn set_state(&self, state: OcrState) {
        if self.state.send_replace(state.clone()) != state
            && let OcrState::Failing(Some(error)) = state
        {
            tracing::warn!(%error, "this node cannot read scans; it is retried");
        }
    }
}
