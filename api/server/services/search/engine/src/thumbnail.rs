//! Thumbnails and previews: rendered on the first request, then read from the stored result.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, Weak};

use api_ops::ResultState;
use api_ops::audit::ReadKind;
use api_ops::meta::command::derived::DerivedTarget;
use api_search::SearchError;
use api_search_extract::{ExtractError, Format, Thumbnail};
use node_base::TenantId;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::sync::{Mutex as AsyncMutex, OwnedMutexGuard, Semaphore, SemaphorePermit};

use crate::content::{Contents, FileContent, Outcome, outcome};
use crate::resources::lock;

/// Raise it when stored images should be replaced.
const VERSION: u32 = 2;
/// The same for images above [`THUMBNAIL_SIZE_MAX`], whose number of pages viewers rely on.
const PAGE_VERSION: u32 = 3;
/// The files that are in memory at a time to be rendered.
const RENDERS_MAX: usize = 3;
/// The audit log records a larger image as a preview.
const THUMBNAIL_SIZE_MAX: u32 = 512;
/// The thumbnail for a list is made from that for a grid, so that a file is decoded once for both.
const LIST_SIZE: u32 = 128;
const GRID_SIZE: u32 = 256;

/// A new result, the fault of its file, or a failure of this node.
type Made<T> = Result<Result<T, ExtractError>, SearchError>;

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
    turns: Turns<(TenantId, DerivedTarget)>,
}

impl Thumbnails {
    pub(crate) fn new(contents: Contents) -> Self {
        Self { contents, turns: Turns::new() }
    }

    pub(crate) async fn load_or_render(
        &self,
        content: &FileContent,
        size: u32,
        page: u32,
    ) -> Result<Outcome<Thumbnail>, SearchError> {
        let version = if size > THUMBNAIL_SIZE_MAX { PAGE_VERSION } else { VERSION };
        let kind =
            |size: u32| format!("thumbnail/{}/{version}/{size}/{page}", content.format.name());
        let render = |size: u32| {
            Box::pin(async move {
                let bytes = self.contents.read(content).await?.map_err(SearchError::NoThumbnail)?;
                Ok(self.contents.extractor.thumbnail(content.format, bytes, size, page).await)
            })
        };
        self.load_or_make_image(content, size, kind, page == 1, render).await
    }

    /// Like [`Self::load_or_make`], for an image. `kind` and `render` take a size, which may be
    /// larger than the requested one.
    pub(crate) async fn load_or_make_image<F: Future<Output = Made<Thumbnail>>>(
        &self,
        content: &FileContent,
        size: u32,
        kind: impl Fn(u32) -> String,
        stores_failure: bool,
        render: impl FnOnce(u32) -> F,
    ) -> Result<Outcome<Thumbnail>, SearchError> {
        if size != LIST_SIZE {
            return self.load_or_make(content, kind(size), stores_failure, render(size)).await;
        }
        let tenant = content.tenant;
        let small = content.target(kind(size)).map_err(SearchError::NoThumbnail)?;
        let large = DerivedTarget { kind: kind(GRID_SIZE), ..small.clone() };
        if let Some(stored) = self.load(tenant, &small).await? {
            return Ok(stored);
        }
        // One turn covers both steps, so that the second does not queue behind a whole folder.
        let _turn = self.turns.take((tenant, large.clone())).await;
        let make_large = self.make_once(tenant, &large, stores_failure, render(GRID_SIZE));
        let Thumbnail { bytes, pages, .. } = match Box::pin(make_large).await? {
            Ok(image) => image,
            failure => return Ok(failure),
        };
        let shrink = Box::pin(async move {
            let image = self.contents.extractor.thumbnail(Format::Image, bytes, size, 1).await;
            Ok(image.map(|image| Thumbnail { pages, ..image }))
        });
        Box::pin(self.make_once(tenant, &small, false, shrink)).await
    }

    /// Returns the stored result of this kind, or else runs `make` and stores its result.
    ///
    /// Callers choose page numbers, so storing every failure would let them fill the metadata.
    pub(crate) async fn load_or_make<T: Serialize + DeserializeOwned + Send + Sync + 'static>(
        &self,
        content: &FileContent,
        kind: String,
        stores_failure: bool,
        make: impl Future<Output = Made<T>>,
    ) -> Result<Outcome<T>, SearchError> {
        let tenant = content.tenant;
        let target = content.target(kind).map_err(SearchError::NoThumbnail)?;
        if let Some(stored) = self.load(tenant, &target).await? {
            return Ok(stored);
        }
        let _turn = self.turns.take((tenant, target.clone())).await;
        Box::pin(self.make_once(tenant, &target, stores_failure, make)).await
    }

    async fn load<T: DeserializeOwned + Send + 'static>(
        &self,
        tenant: TenantId,
        target: &DerivedTarget,
    ) -> Result<Option<Outcome<T>>, SearchError> {
        match self.contents.state(tenant, target).await? {
            ResultState::Finished(row) => self.contents.load(tenant, &row).await.map(Some),
            _ => Ok(None),
        }
    }

    /// Runs during a turn. Another request may have stored the result while this one waited.
    async fn make_once<T: Serialize + DeserializeOwned + Send + Sync + 'static>(
        &self,
        tenant: TenantId,
        target: &DerivedTarget,
        stores_failure: bool,
        make: impl Future<Output = Made<T>>,
    ) -> Result<Outcome<T>, SearchError> {
        if let Some(stored) = self.load(tenant, target).await? {
            return Ok(stored);
        }
        let rendered = make.await?;
        let is_stored = rendered.is_ok()
            || stores_failure && !matches!(rendered, Err(ExtractError::NoSuchPage { .. }));
        let rendered = outcome(rendered)?;
        if is_stored {
            self.contents.store(tenant, target, &rendered).await;
        }
        Ok(rendered)
    }
}

/// Admits [`RENDERS_MAX`] requests at a time, and only one for each result.
struct Turns<K> {
    results: Mutex<BTreeMap<K, Weak<AsyncMutex<()>>>>,
    renders: Semaphore,
}

impl<K: Ord> Turns<K> {
    fn new() -> Self {
        Self { results: Mutex::default(), renders: Semaphore::new(RENDERS_MAX) }
    }

    /// A request that waits for the same result as another keeps no third one waiting.
    async fn take(&self, result: K) -> (OwnedMutexGuard<()>, SemaphorePermit<'_>) {
        let own = {
            let mut results = lock(&self.results);
            results.retain(|_, waiting| waiting.strong_count() > 0);
            let shared = results.entry(result).or_default();
            let own = shared.upgrade().unwrap_or_default();
            *shared = Arc::downgrade(&own);
            own
        };
        let guard = own.lock_owned().await;
        (guard, self.renders.acquire().await.expect("the semaphore is never closed"))
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::{RENDERS_MAX, Turns};

    #[test]
    fn a_result_is_made_by_one_request_at_a_time_and_delays_no_other() {
        let turns = Turns::new();
        let first = turns.take(0).now_or_never().unwrap();
        let mut second = Box::pin(turns.take(0));
        assert!(second.as_mut().now_or_never().is_none());
        let others: Vec<_> = (1..=RENDERS_MAX).map(|key| turns.take(key).now_or_never()).collect();
        assert_eq!(others.iter().flatten().count(), RENDERS_MAX - 1);
        drop(first);
        assert!(second.now_or_never().is_some());
    }
}
