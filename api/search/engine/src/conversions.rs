//! The queue of documents that LibreOffice converts to PDF. A conversion outlasts its request.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};

use api_ops::ResultState;
use api_ops::meta::command::derived::DerivedTarget;
use api_ops::meta::table::derived::{DerivedResult, DerivedStatus};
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
/// LibreOffice needs plain files, which an encrypted node keeps off its drives.
const MEMORY_DIRECTORY: &str = "/dev/shm";

pub(crate) struct Conversions {
    contents: Contents,
    office: Option<LibreOffice>,
    /// The configured directory for plain copies of documents.
    directory: Option<PathBuf>,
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
        let office = is_enabled.then(LibreOffice::find).flatten();
        let running = Arc::new(Semaphore::new(RUNNING_MAX));
        Self { contents, office, directory, running, queued: Mutex::default() }
    }

    /// Returns the stored PDF of a document, after waiting at most `wait` for its conversion.
    pub(crate) async fn pdf(
        &self,
        content: &FileContent,
        extension: &'static str,
        wait: Duration,
    ) -> Result<Outcome<DerivedResult>, SearchError> {
        let (contents, tenant) = (&self.contents, content.tenant);
        let target = content.target(format!("pdf/{extension}/{PREVIEW_VERSION}"));
        let target = target.map_err(SearchError::NoThumbnail)?;
        let mut state = contents.state(tenant, &target).await?;
        if !matches!(state, ResultState::Finished(_))
            && contents.ops.derived(tenant).is_available().await?
            && let Some(mut end) = self.enqueue(content, extension, &target)
        {
            let _ = contents.ops.world.within(wait, end.changed()).await;
            state = contents.state(tenant, &target).await?;
        }
        Ok(match state {
            ResultState::Finished(row) => match &row.status {
                DerivedStatus::Failed(reason) => Err(reason.clone()),
                _ => Ok(row),
            },
            _ => Err("LibreOffice is busy or not available".to_owned()),
        })
    }

    fn enqueue(
        &self,
        content: &FileContent,
        extension: &'static str,
        target: &DerivedTarget,
    ) -> Option<watch::Receiver<()>> {
        let (mut office, key) = (self.office.clone()?, (content.tenant, content.version));
        let mut queued = lock(&self.queued);
        queued.retain(|_, end| end.has_changed().is_ok());
        let is_full = queued.keys().filter(|other| other.0 == key.0).count() >= QUEUED_MAX;
        if is_full || queued.contains_key(&key) {
            return queued.get(&key).cloned();
        }
        let (sender, end) = watch::channel(());
        queued.insert(key, end.clone());
        let (contents, content, target) = (self.contents.clone(), content.clone(), target.clone());
        let (running, directory) = (Arc::clone(&self.running), self.directory.clone());
        let convert = Box::pin(async move {
            let _permit = running.acquire().await;
            let bytes = contents.read(&content).await?.map_err(SearchError::NoThumbnail)?;
            if let Some(directory) = directory {
                office.scratch = std::path::absolute(&directory).unwrap_or(directory);
            } else if contents.ops.keys().is_encrypting().await? {
                office.scratch = MEMORY_DIRECTORY.into();
            }
            let pdf = outcome(office.convert(&contents.extractor, extension, bytes).await);
            if pdf.is_err() && is_mounted_noexec(&office.scratch) {
                tracing::warn!(
                    directory = %office.scratch.display(),
                    "LibreOffice's directory is mounted noexec; set search.libreoffice_dir to \
                     one that is not, on a tmpfs if the cluster is encrypted"
                );
            }
            let pdf = pdf?;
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
