//! The queue of documents that LibreOffice converts to PDF. A conversion outlasts its request.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};

use api_ops::ResultState;
use api_ops::meta::command::derived::DerivedTarget;
use api_ops::meta::table::derived::{DerivedResult, DerivedStatus};
use api_ops::problems::{Problem, ProblemKind};
use api_search::SearchError;
use api_search_extract::{
    LibreOffice, PREVIEW_VERSION, is_mounted_noexec, remove_abandoned_conversions,
};
use node_base::{Duration, TenantId, VersionId};
use tokio::sync::{Semaphore, watch};

use crate::content::{Contents, FileContent, Outcome, outcome};
use crate::resources::lock;

/// The conversions that a node runs at a time.
const RUNNING_MAX: usize = 2;
/// The conversions of one tenant that run or wait on a node.
const QUEUED_MAX: usize = 8;
/// Thumbnails leave the rest of that queue to documents that a user has opened.
const QUEUED_THUMBNAILS_MAX: usize = 4;
/// The programs need plain files, which an encrypted node keeps off its drives.
const MEMORY_DIRECTORY: &str = "/dev/shm";
pub(crate) const TOOL: &str = "libreoffice";
const TEST_DOCUMENT: &[u8] = br"{\rtf1 Test}";

/// What a document is converted for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    Preview,
    Thumbnail,
}

struct Converter {
    is_enabled: bool,
    /// The configured directory for plain copies of documents.
    directory: Option<PathBuf>,
    /// Why LibreOffice did not run at the latest attempt. A document that it rejects is no failure.
    failure: Mutex<Option<String>>,
}

impl Converter {
    /// Looks for LibreOffice each time, so that it can be installed without a restart.
    fn find(&self, extension: &str) -> Option<LibreOffice> {
        self.is_enabled.then(LibreOffice::find).flatten().filter(|office| office.opens(extension))
    }

    async fn scratch(&self, contents: &Contents) -> Result<PathBuf, SearchError> {
        Ok(match self.directory.clone() {
            Some(directory) => std::path::absolute(&directory).unwrap_or(directory),
            None if contents.ops.keys().is_encrypting().await? => MEMORY_DIRECTORY.into(),
            None => std::env::temp_dir(),
        })
    }

    async fn convert(
        &self,
        contents: &Contents,
        extension: &'static str,
        bytes: Vec<u8>,
    ) -> Result<Outcome<Vec<u8>>, SearchError> {
        let mut office = self.find(extension).ok_or(SearchError::MissingTool(TOOL))?;
        office.scratch = self.scratch(contents).await?;
        let pdf = office.convert(&contents.extractor, extension, bytes).await;
        match &pdf {
            Ok(_) => *lock(&self.failure) = None,
            Err(error) if error.is_transient() => {
                let mut cause = format!("{error}; its directory is {}", office.scratch.display());
                if is_mounted_noexec(&office.scratch) {
                    cause += ", which is mounted noexec. Set search.libreoffice_dir to one that \
                              is not, on a tmpfs if the cluster is encrypted";
                }
                *lock(&self.failure) = Some(cause.clone());
                return Err(SearchError::Unavailable(cause));
            }
            Err(_) => {}
        }
        outcome(pdf)
    }
}

pub(crate) struct Conversions {
    contents: Contents,
    converter: Arc<Converter>,
    running: Arc<Semaphore>,
    /// A channel closes when its conversion ends.
    queued: Mutex<BTreeMap<(TenantId, VersionId), watch::Receiver<()>>>,
}

impl Conversions {
    pub(crate) fn new(contents: Contents, is_enabled: bool, directory: Option<PathBuf>) -> Self {
        // The settings and the encryption may have changed since a conversion was interrupted.
        let mut used = vec![std::env::temp_dir(), MEMORY_DIRECTORY.into()];
        used.extend(directory.clone());
        let clean = move || used.iter().for_each(|parent| remove_abandoned_conversions(parent));
        let world = contents.ops.world.clone();
        contents.ops.world.spawn(async move { world.blocking(clean).await });
        let running = Arc::new(Semaphore::new(RUNNING_MAX));
        let converter = Arc::new(Converter { is_enabled, directory, failure: None.into() });
        Self { contents, converter, running, queued: Mutex::default() }
    }

    /// Returns the directory for plain copies of files.
    pub(crate) async fn scratch(&self) -> Result<PathBuf, SearchError> {
        self.converter.scratch(&self.contents).await
    }

    pub(crate) fn can_convert(&self, extension: &str) -> bool {
        self.converter.find(extension).is_some()
    }

    pub(crate) fn problem(&self) -> Option<Problem> {
        let cause = lock(&self.converter.failure).clone()?;
        Some(Problem::new(ProblemKind::PreviewFailing, "LibreOffice cannot run").because(cause))
    }

    /// Converts a test document after a failure, which updates [`Self::problem`].
    pub(crate) async fn recheck(&self) {
        if self.problem().is_some() {
            let converter = &self.converter;
            let _permit = self.running.acquire().await;
            let _ = Box::pin(converter.convert(&self.contents, "rtf", TEST_DOCUMENT.into())).await;
        }
    }

    /// Returns the stored PDF of a document, after waiting at most `wait` for its conversion.
    /// Returns `None` if LibreOffice is busy or not available.
    pub(crate) async fn pdf(
        &self,
        content: &FileContent,
        extension: &'static str,
        wait: Duration,
        purpose: Purpose,
    ) -> Result<Option<Outcome<DerivedResult>>, SearchError> {
        let (contents, tenant) = (&self.contents, content.tenant);
        let target = content.target(format!("pdf/{extension}/{PREVIEW_VERSION}"));
        let target = target.map_err(SearchError::NoThumbnail)?;
        let mut state = contents.state(tenant, &target).await?;
        if !matches!(state, ResultState::Finished(_))
            && let Some(mut end) = self.enqueue(content, extension, &target, purpose)
        {
            let _ = contents.ops.world.within(wait, end.changed()).await;
            state = contents.state(tenant, &target).await?;
        }
        Ok(match state {
            ResultState::Finished(row) => match &row.status {
                DerivedStatus::Failed(reason) => Some(Err(reason.clone())),
                _ => Some(Ok(row)),
            },
            _ => None,
        })
    }

    fn enqueue(
        &self,
        content: &FileContent,
        extension: &'static str,
        target: &DerivedTarget,
        purpose: Purpose,
    ) -> Option<watch::Receiver<()>> {
        self.converter.find(extension)?;
        let (converter, key) = (Arc::clone(&self.converter), (content.tenant, content.version));
        let limit = if purpose == Purpose::Preview { QUEUED_MAX } else { QUEUED_THUMBNAILS_MAX };
        let mut queued = lock(&self.queued);
        queued.retain(|_, end| end.has_changed().is_ok());
        let is_full = queued.keys().filter(|other| other.0 == key.0).count() >= limit;
        if is_full || queued.contains_key(&key) {
            return queued.get(&key).cloned();
        }
        let (sender, end) = watch::channel(());
        queued.insert(key, end.clone());
        let (contents, content, target) = (self.contents.clone(), content.clone(), target.clone());
        let running = Arc::clone(&self.running);
        let convert = Box::pin(async move {
            let _permit = running.acquire().await;
            let bytes = contents.read(&content).await?.map_err(SearchError::NoThumbnail)?;
            let pdf = converter.convert(&contents, extension, bytes).await?;
            contents.store(content.tenant, &target, &pdf).await;
            Ok::<_, SearchError>(())
        });
        let ops = self.contents.ops.clone();
        self.contents.ops.world.spawn(async move {
            tokio::select! {
                () = ops.stopping() => {}
                converted = convert => if let Err(error) = converted {
                    tracing::warn!(%error, "cannot run LibreOffice; the preview shows only text");
                }
            }
            drop(sender);
        });
        Some(end)
    }
}
