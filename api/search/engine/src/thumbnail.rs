//! Thumbnails and previews: rendered on the first request, then read from the stored result.

use api_ops::ResultState;
use api_ops::audit::ReadKind;
use api_search::SearchError;
use api_search_extract::{ExtractError, Thumbnail};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::sync::Semaphore;

use crate::content::{Contents, FileContent, Outcome, outcome};

/// Raise it when stored images should be replaced.
const VERSION: u32 = 2;
/// The same for images above [`THUMBNAIL_SIZE_MAX`], whose number of pages viewers rely on.
const PAGE_VERSION: u32 = 3;
/// The files that are in memory at a time to be rendered.
const RENDERS_MAX: usize = 3;
/// The audit log records a larger image as a preview.
const THUMBNAIL_SIZE_MAX: u32 = 512;

/// Only a small image of the first page is part of a listing.
pub(crate) const fn read_kind(size: u32, page: u32) -> ReadKind {
    if page > 1 {
        ReadKind::PreviewContinued
    } else if size > THUMBNAIL_SIZE_MAX {
        ReadKind::Preview
    } else {
        ReadKind::Thumbnail
    }
}

pub(crate) struct Thumbnails {
    contents: Contents,
    renders: Semaphore,
}

impl Thumbnails {
    pub(crate) fn new(contents: Contents) -> Self {
        Self { contents, renders: Semaphore::new(RENDERS_MAX) }
    }

    pub(crate) async fn load_or_render(
        &self,
        content: &FileContent,
        size: u32,
        page: u32,
    ) -> Result<Outcome<Thumbnail>, SearchError> {
        let version = if size > THUMBNAIL_SIZE_MAX { PAGE_VERSION } else { VERSION };
        let kind = format!("thumbnail/{}/{version}/{size}/{page}", content.format.name());
        let render = Box::pin(async {
            let bytes = self.contents.read(content).await?.map_err(SearchError::NoThumbnail)?;
            Ok(self.contents.extractor.thumbnail(content.format, bytes, size, page).await)
        });
        self.load_or_make(content, kind, page == 1, render).await
    }

    /// Returns the stored result of this kind, or else runs `make` and stores its result.
    ///
    /// Callers choose page numbers, so storing every failure would let them fill the metadata.
    pub(crate) async fn load_or_make<T: Serialize + DeserializeOwned + Send + Sync + 'static>(
        &self,
        content: &FileContent,
        kind: String,
        stores_failure: bool,
        make: impl Future<Output = Result<Result<T, ExtractError>, SearchError>>,
    ) -> Result<Outcome<T>, SearchError> {
        let (contents, tenant) = (&self.contents, content.tenant);
        let target = content.target(kind).map_err(SearchError::NoThumbnail)?;
        let mut permit = None;
        // The second check finds what another request rendered while this one waited.
        loop {
            if let ResultState::Finished(row) = contents.state(tenant, &target).await? {
                return contents.load(tenant, &row).await;
            }
            if permit.is_some() {
                break;
            }
            permit = Some(self.renders.acquire().await);
        }
        let rendered = make.await?;
        let is_stored = rendered.is_ok()
            || stores_failure && !matches!(rendered, Err(ExtractError::NoSuchPage { .. }));
        let rendered = outcome(rendered)?;
        if is_stored && contents.ops.derived(tenant).is_available().await? {
            contents.store(tenant, &target, &rendered).await;
        }
        Ok(rendered)
    }
}
