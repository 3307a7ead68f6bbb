//! The search service of a real node: opens the index, and replaces it when it fails.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use api_ops::meta::query::catalog::Filter;
use api_ops::problems::Problem;
use api_ops::{Call, OpError, OpenContent};
use api_search::preview::{PageContent, Preview};
use api_search::{
    Context, Health, IndexStatus, ItemHits, PassageHits, Pending, Query, Rendered, Search,
    SearchError, SearchParts, Stats, Unreadable, UnreadableQuery, VersionText,
};
use api_search_embed::Embedders;
use api_search_extract::{Extractor, Format, Limits, Thumbnail};
use api_search_index::{IndexError, KeywordIndex};
use node_base::{Duration, FileId, TenantId, Timestamp, backoff};
use tokio::sync::watch;

use crate::content::{Contents, outcome};
use crate::conversions::Conversions;
use crate::engine::Engine;
use crate::file_text;
use crate::free_space;
use crate::health;
use crate::media::MediaThumbnails;
use crate::ocr::Ocr;
use crate::previews::Previews;
use crate::resources::{Shared, lock};
use crate::storage::Storage;
use crate::text_source::ExtractedText;
use crate::thumbnail::Thumbnails;
use crate::urgent_ocr::UrgentOcr;
use crate::vectors;
use crate::withheld::{clear_excerpts, drop_passages};

/// How long a query waits for the index to open.
const OPEN_WAIT: Duration = Duration::from_secs(10);
/// The pause before the index is opened again doubles from the first of these to the second.
const REOPEN_MIN: Duration = Duration::from_millis(200);
const REOPEN_MAX: Duration = Duration::from_secs(60);

struct Service {
    shared: Arc<Shared>,
    thumbnails: Thumbnails,
    media: Arc<MediaThumbnails>,
    conversions: Arc<Conversions>,
    /// The content rules hold these three weakly, because they own the `Ops` that own them.
    _urgent_ocr: Arc<UrgentOcr>,
    /// `None` if search is turned off.
    engine: Option<watch::Receiver<Option<Arc<Engine>>>>,
}

/// Enables embedding and starts search in the background. It ends when the node stops.
pub fn start(parts: SearchParts) -> Arc<dyn Search> {
    let SearchParts { ops, settings, directory, providers, media_type_of } = parts;
    free_space::protect_reserve(&ops);
    providers.enable(Embedders::new);
    let extractor = Extractor::of_this_program(Limits::default());
    let contents = Contents { ops: ops.clone(), extractor, extractions: Arc::default() };
    let shared = Arc::new(Shared {
        contents: contents.clone(),
        ocr: Ocr::new(settings.ocr),
        providers,
        directory,
        weaviate: settings.weaviate,
        media_type_of,
        rebuilds: AtomicU64::new(0),
        embedded_tokens: AtomicU64::new(0),
        error: Mutex::default(),
    });
    let Contents { extractor, extractions, .. } = contents.clone();
    let urgent_ocr = UrgentOcr::new(Arc::clone(&shared));
    let conversions = Arc::new(Conversions::new(
        contents.clone(),
        settings.libreoffice,
        settings.libreoffice_dir,
    ));
    let media = Arc::new(MediaThumbnails::new(contents.clone()));
    let source = ExtractedText {
        extractor,
        extractions,
        ocr: Arc::downgrade(&urgent_ocr),
        media: Arc::downgrade(&media),
        conversions: Arc::downgrade(&conversions),
    };
    ops.content_rules().install_text_source(Box::new(source));
    let engine = settings.enabled.then(|| {
        let (sender, receiver) = watch::channel(None);
        ops.world.spawn(supervise(Arc::clone(&shared), sender));
        receiver
    });
    if !settings.enabled {
        // Deletes a plain index from before search was turned off, once encryption is on.
        let shared = Arc::clone(&shared);
        ops.world.spawn(async move {
            let ops = &shared.contents.ops;
            while !ops.is_stopping()
                && let Ok(Storage { root: None, .. }) = Storage::prepare(&shared).await
            {
                let _ = ops.world.within(REOPEN_MAX, ops.stopping()).await;
            }
        });
    }
    let thumbnails = Thumbnails::new(contents);
    Arc::new(Service { shared, media, conversions, thumbnails, _urgent_ocr: urgent_ocr, engine })
}

async fn supervise(shared: Arc<Shared>, current: watch::Sender<Option<Arc<Engine>>>) {
    let ops = &shared.contents.ops;
    let mut pause = REOPEN_MIN;
    while !ops.is_stopping() {
        let started = ops.world.now();
        let error = match run_engine(&shared, &current).await {
            _ if ops.is_stopping() => return,
            None | Some(SearchError::Op(OpError::KeyUnavailable(_))) => {
                let old = current.send_replace(None);
                ops.world.blocking(move || drop(old)).await;
                let _ = ops.world.within(REOPEN_MIN, ops.stopping()).await;
                continue;
            }
            Some(error) => error,
        };
        if ops.world.now().since(started) > REOPEN_MAX {
            pause = REOPEN_MIN;
        }
        let is_corrupt = matches!(error, SearchError::Index(IndexError::Corrupt(_)));
        if is_corrupt {
            tracing::warn!(%error, "rebuilding the search index");
            shared.rebuilds.fetch_add(1, Ordering::Relaxed);
            current.send_replace(None);
        } else {
            tracing::warn!(%error, "search indexing has stopped; it is retried");
            shared.set_error(Some(error.to_string()));
        }
        // An index that cannot be written still answers queries until it is opened again.
        let _ = ops.world.within(pause, ops.stopping()).await;
        pause = backoff::next(pause, REOPEN_MAX);
        let (old, directory) = (current.send_replace(None), shared.directory.clone());
        let close = move || {
            drop(old);
            if is_corrupt { KeywordIndex::destroy(&directory) } else { Ok(()) }
        };
        if let Err(error) = ops.world.blocking(close).await {
            shared.set_error(Some(error.to_string()));
        }
    }
}

/// Opens the index and runs it until it fails. Returns `None` when the node stops or the index is
/// outdated.
async fn run_engine(
    shared: &Arc<Shared>,
    current: &watch::Sender<Option<Arc<Engine>>>,
) -> Option<SearchError> {
    let ops = shared.contents.ops.clone();
    let engine = match Engine::open(Arc::clone(shared)).await {
        Ok(engine) => engine,
        Err(error) => return Some(error),
    };
    shared.set_error(None);
    current.send_replace(Some(Arc::clone(&engine)));
    let waiters = Arc::clone(&engine.waiters);
    let run = async move {
        tokio::select! {
            () = ops.stopping() => None,
            error = Arc::clone(&engine).run() => Some(error),
            outdated = Box::pin(engine.outdated()) => outdated.err(),
        }
    };
    let ended = || Some(SearchError::Unavailable("the indexing task has ended".to_owned()));
    let error = shared.contents.ops.world.spawn(run).await.unwrap_or_else(|_| ended());
    // A waiting search holds the index open.
    waiters.close();
    error
}

impl Service {
    fn previews(&self) -> Previews<'_> {
        let Self { shared, thumbnails, media, conversions, .. } = self;
        Previews { contents: &shared.contents, thumbnails, media, conversions }
    }

    async fn engine(&self) -> Result<Arc<Engine>, SearchError> {
        let mut receiver = self.engine.clone().ok_or(SearchError::Disabled)?;
        self.shared.contents.ops.keys().check_available().await?;
        let opened = async { receiver.wait_for(Option::is_some).await.ok()?.clone() };
        let engine = self.shared.contents.ops.world.within(OPEN_WAIT, opened).await;
        let closed = || SearchError::Unavailable("the search index is not open".to_owned());
        engine.ok().flatten().ok_or_else(closed)
    }
}

impl Search for Service {
    fn keyword<'a>(&'a self, call: &'a Call, query: Query) -> Pending<'a, ItemHits> {
        Box::pin(async move {
            let found = self.engine().await?.keyword(call, query).await?;
            clear_excerpts(&self.shared.contents.ops, call, found).await
        })
    }

    fn semantic<'a>(&'a self, call: &'a Call, query: Query) -> Pending<'a, PassageHits> {
        Box::pin(async move {
            let found = self.engine().await?.semantic(call, query).await?;
            let passages = drop_passages(&self.shared.contents.ops, call, found.passages).await?;
            Ok(PassageHits { passages, ..found })
        })
    }

    fn hybrid<'a>(&'a self, call: &'a Call, query: Query, alpha: f32) -> Pending<'a, ItemHits> {
        Box::pin(async move {
            let found = self.engine().await?.hybrid(call, query, alpha).await?;
            clear_excerpts(&self.shared.contents.ops, call, found).await
        })
    }

    fn context<'a>(&'a self, call: &'a Call, query: Query) -> Pending<'a, Context> {
        Box::pin(async move {
            let found = self.engine().await?.context(call, query).await?;
            let passages = drop_passages(&self.shared.contents.ops, call, found.passages).await?;
            Ok(Context { passages, ..found })
        })
    }

    fn health<'a>(&'a self, call: &'a Call) -> Pending<'a, Health> {
        Box::pin(async move {
            self.engine().await?.scoped(call, &Filter::default(), |scope| scope.health()).await
        })
    }

    fn unreadable<'a>(&'a self, call: &'a Call, query: UnreadableQuery) -> Pending<'a, Unreadable> {
        Box::pin(async move {
            let engine = self.engine().await?;
            self.shared.ocr.probe(&self.shared.contents.ops.world).await;
            engine.scoped(call, &Filter::default(), move |scope| scope.unreadable(query)).await
        })
    }

    fn text<'a>(&'a self, call: &'a Call, open: &'a OpenContent) -> Pending<'a, VersionText> {
        let engine = self.engine.as_ref().and_then(|engine| engine.borrow().clone());
        Box::pin(file_text::read(&self.shared, engine, call, open))
    }

    fn thumbnail<'a>(
        &'a self,
        call: &'a Call,
        file: FileId,
        size: u32,
        page: u32,
    ) -> Pending<'a, Rendered> {
        Box::pin(self.previews().current_thumbnail(call, file, size, page))
    }

    fn thumbnail_of<'a>(&'a self, open: &'a OpenContent, size: u32) -> Pending<'a, Thumbnail> {
        Box::pin(self.previews().thumbnail(open, size))
    }

    fn scale_image(&self, image: Vec<u8>, size: u32) -> Pending<'_, Thumbnail> {
        Box::pin(async move {
            let scaled = self.shared.contents.extractor.thumbnail(Format::Image, image, size, 1);
            outcome(scaled.await)?.map_err(SearchError::NoThumbnail)
        })
    }

    fn preview<'a>(&'a self, open: &'a OpenContent, wait: Duration) -> Pending<'a, Preview> {
        Box::pin(self.previews().get(open, wait))
    }

    fn preview_pages<'a>(
        &'a self,
        open: &'a OpenContent,
        page: Option<u32>,
    ) -> Pending<'a, PageContent> {
        Box::pin(self.previews().pages(open, page))
    }

    fn vectorized_at(
        &self,
        tenant: TenantId,
        files: Vec<FileId>,
    ) -> Pending<'_, Vec<Option<Timestamp>>> {
        // Most tenants embed nothing, and their listings skip the lookup.
        let engine = self.engine.as_ref().and_then(|engine| engine.borrow().clone());
        let is_off = |it: Arc<Engine>| !it.tenant(tenant).has_vector_task.load(Ordering::Relaxed);
        let (is_skipped, media_type_of) = (engine.is_some_and(is_off), self.shared.media_type_of);
        Box::pin(async move {
            if is_skipped || files.is_empty() {
                return Ok(Vec::new());
            }
            let read = self.shared.contents.ops.read_local(move |tables| {
                vectors::vectorized_at(tables, tenant, &files, media_type_of)
            });
            Ok(read.await?)
        })
    }

    fn problems(&self) -> Pending<'_, Vec<Problem>> {
        let engine = self.engine.as_ref().and_then(|engine| engine.borrow().clone());
        let tenants = engine.map(|engine| engine.tenants()).unwrap_or_default();
        Box::pin(async move {
            let mut found = health::problems(&self.shared, tenants).await?;
            found.extend(self.conversions.problem());
            found.extend(free_space::problems());
            Ok(found)
        })
    }

    fn recheck_providers(&self) -> Pending<'_, ()> {
        let engine = self.engine.as_ref().and_then(|engine| engine.borrow().clone());
        let tenants = engine.map(|engine| engine.tenants()).unwrap_or_default();
        Box::pin(async move {
            health::recheck_providers(tenants).await;
            self.conversions.recheck().await;
            Ok(())
        })
    }

    fn stats(&self) -> Stats {
        let shared = &self.shared;
        let mut total = Stats {
            status: match (&self.engine, shared.error()) {
                (None, _) => IndexStatus::Off,
                (Some(_), None) => IndexStatus::Running,
                (Some(_), Some(_)) => IndexStatus::Failed,
            },
            rebuilds: shared.rebuilds.load(Ordering::Relaxed),
            extractions: shared.contents.extractions.load(Ordering::Relaxed),
            embedded_tokens: shared.embedded_tokens.load(Ordering::Relaxed),
            ..Stats::default()
        };
        let engine = self.engine.as_ref().and_then(|engine| engine.borrow().clone());
        for tenant in engine.iter().flat_map(|engine| engine.tenants()) {
            let mut stats = lock(&tenant.stats);
            if let Ok(state) = tenant.state.try_read() {
                *stats = state.stats(&shared.ocr);
            }
            total.documents += stats.documents;
            total.keyword_pending += stats.keyword_pending;
            total.vector_pending += stats.vector_pending;
            total.failed += stats.failed;
            total.vectors += stats.vectors;
            total.stalled_tenants += stats.stalled_tenants;
        }
        total
    }
}
