//! The search interface of a node, and the management of embedding providers.
//!
//! The API sees only the [`Search`] trait. The server binary installs the real service from
//! `api-search-engine`; a simulated node has [`Disabled`]. `README.md` has the design.
//!
//! Never here: an index, a parser, a model runtime, or HTTP routes.

mod error;
mod providers;
mod results;
mod settings;
mod unreadable;

use std::future::Future;
use std::ops::Deref;
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::{Arc, OnceLock};

use api_ops::meta::query::catalog::MediaTypeOf;
use api_ops::problems::Problem;
use api_ops::{Call, OpenContent, Ops};
use api_search_types::preview::{PageContent, Preview};
use node_base::{Duration, FileId, TenantId, Timestamp};

pub use api_ops::meta::query::catalog::{Condition, Filter, Predicate, Scalar, Visible};
pub use api_search_types::{Document, Highlight, QUERY_BYTES_MAX, Segment, Thumbnail, preview};
pub use error::SearchError;
pub use providers::{
    EgressPolicy, EmbedSettings, Embedder, HealthState, ProviderChange, ProviderHealth, Providers,
};
pub use results::{
    Context, Health, IndexStatus, ItemHit, ItemHits, PassageHit, PassageHits, ProviderStatus,
    Query, Rendered, SourceVersion, Stats, VersionText, Wait,
};
pub use settings::{OcrImages, OcrSettings, SearchSettings, WeaviateSettings};
pub use unreadable::{Cause, OcrState, Unreadable, UnreadableQuery};

/// The result of a search operation.
pub type Pending<'a, T> = Pin<Box<dyn Future<Output = Result<T, SearchError>> + Send + 'a>>;

/// Search on one node. Every result is limited to what the caller may read when the call begins.
pub trait Search: Send + Sync {
    /// Finds files and folders by name and text. Without words, lists what passes the filter.
    fn keyword<'a>(&'a self, call: &'a Call, query: Query) -> Pending<'a, ItemHits>;

    /// Finds passages by meaning. The query's offset is ignored.
    fn semantic<'a>(&'a self, call: &'a Call, query: Query) -> Pending<'a, PassageHits>;

    /// Ranks by keywords and meaning; `alpha` is the weight of meaning. Without a working provider
    /// it ranks by keywords alone.
    fn hybrid<'a>(&'a self, call: &'a Call, query: Query, alpha: f32) -> Pending<'a, ItemHits>;

    /// Selects passages for a prompt. The query's limit is the budget in tokens.
    fn context<'a>(&'a self, call: &'a Call, query: Query) -> Pending<'a, Context>;

    /// Reports how far this node has indexed the caller's tenant.
    fn health<'a>(&'a self, call: &'a Call) -> Pending<'a, Health>;

    /// Lists the files of which this node's index has no text or only a part.
    fn unreadable<'a>(&'a self, call: &'a Call, query: UnreadableQuery) -> Pending<'a, Unreadable>;

    /// Returns the text of an open version, whether or not it is indexed yet. The caller counts and
    /// audits what it sends.
    fn text<'a>(&'a self, call: &'a Call, open: &'a OpenContent) -> Pending<'a, VersionText>;

    /// Renders an image, a frame of a video or a page of a document, with at most `size` pixels on
    /// its longest side.
    fn thumbnail<'a>(
        &'a self,
        call: &'a Call,
        file: FileId,
        size: u32,
        page: u32,
    ) -> Pending<'a, Rendered>;

    /// Renders the thumbnail of an open version. The caller counts and audits what it sends.
    fn thumbnail_of<'a>(&'a self, open: &'a OpenContent, size: u32) -> Pending<'a, Thumbnail>;

    /// Re-encodes an image with at most `size` pixels on its longest side, and stores nothing.
    fn scale_image(&self, image: Vec<u8>, size: u32) -> Pending<'_, Thumbnail>;

    /// Returns the preview of an open version. A document whose conversion to pages takes longer
    /// than `wait` is returned as text. The caller counts and audits what it sends.
    fn preview<'a>(&'a self, open: &'a OpenContent, wait: Duration) -> Pending<'a, Preview>;

    /// Returns one page of a preview as an image, or all of them as a PDF.
    fn preview_pages<'a>(
        &'a self,
        open: &'a OpenContent,
        page: Option<u32>,
    ) -> Pending<'a, PageContent>;

    /// Returns when each file's current content was embedded. Checks no permission.
    fn vectorized_at(
        &self,
        tenant: TenantId,
        files: Vec<FileId>,
    ) -> Pending<'_, Vec<Option<Timestamp>>>;

    fn stats(&self) -> Stats;

    /// Returns what fails on this node, for all tenants.
    fn problems(&self) -> Pending<'_, Vec<Problem>>;

    /// Tries a failed LibreOffice, and failed embedding providers for which no document waits.
    fn recheck_providers(&self) -> Pending<'_, ()>;
}

/// What the search service is made of.
pub struct SearchParts {
    pub ops: Ops,
    pub settings: SearchSettings,
    /// Holds the index. It is deleted when the index is corrupt.
    pub directory: PathBuf,
    pub providers: Providers,
    pub media_type_of: MediaTypeOf,
}

/// Holds a node's search. It is [`Disabled`] until the binary installs the real one.
#[derive(Default)]
pub struct SearchSlot(OnceLock<Arc<dyn Search>>);

impl SearchSlot {
    /// Installs the result of `start`, unless a service is installed already.
    pub fn install(&self, start: impl FnOnce() -> Arc<dyn Search>) {
        self.0.get_or_init(start);
    }
}

impl Deref for SearchSlot {
    type Target = dyn Search;

    fn deref(&self) -> &Self::Target {
        self.0.get().map_or(&Disabled, |search| &**search)
    }
}

/// The search of a node that has none.
#[derive(Debug, Clone, Copy)]
pub struct Disabled;

fn disabled<'a, T: Send + 'a>() -> Pending<'a, T> {
    Box::pin(std::future::ready(Err(SearchError::Disabled)))
}

fn no_preview<'a, T: Send + 'a>() -> Pending<'a, T> {
    let reason = "the file's format is not supported".to_owned();
    Box::pin(std::future::ready(Err(SearchError::NoThumbnail(reason))))
}

impl Search for Disabled {
    fn keyword<'a>(&'a self, _: &'a Call, _: Query) -> Pending<'a, ItemHits> {
        disabled()
    }

    fn semantic<'a>(&'a self, _: &'a Call, _: Query) -> Pending<'a, PassageHits> {
        disabled()
    }

    fn hybrid<'a>(&'a self, _: &'a Call, _: Query, _: f32) -> Pending<'a, ItemHits> {
        disabled()
    }

    fn context<'a>(&'a self, _: &'a Call, _: Query) -> Pending<'a, Context> {
        disabled()
    }

    fn health<'a>(&'a self, _: &'a Call) -> Pending<'a, Health> {
        disabled()
    }

    fn unreadable<'a>(&'a self, _: &'a Call, _: UnreadableQuery) -> Pending<'a, Unreadable> {
        disabled()
    }

    fn text<'a>(&'a self, _: &'a Call, _: &'a OpenContent) -> Pending<'a, VersionText> {
        disabled()
    }

    fn thumbnail<'a>(&'a self, _: &'a Call, _: FileId, _: u32, _: u32) -> Pending<'a, Rendered> {
        no_preview()
    }

    fn thumbnail_of<'a>(&'a self, _: &'a OpenContent, _: u32) -> Pending<'a, Thumbnail> {
        no_preview()
    }

    fn scale_image(&self, _: Vec<u8>, _: u32) -> Pending<'_, Thumbnail> {
        no_preview()
    }

    fn preview<'a>(&'a self, _: &'a OpenContent, _: Duration) -> Pending<'a, Preview> {
        no_preview()
    }

    fn preview_pages<'a>(&'a self, _: &'a OpenContent, _: Option<u32>) -> Pending<'a, PageContent> {
        no_preview()
    }

    fn vectorized_at(&self, _: TenantId, _: Vec<FileId>) -> Pending<'_, Vec<Option<Timestamp>>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    fn stats(&self) -> Stats {
        Stats::default()
    }

    fn problems(&self) -> Pending<'_, Vec<Problem>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    fn recheck_providers(&self) -> Pending<'_, ()> {
        Box::pin(async { Ok(()) })
    }
}
