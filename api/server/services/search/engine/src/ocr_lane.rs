//! Adds the text of scans to the index, one file at a time.
//!
//! The lane goes in rounds over the files that wait: documents before images, newest first, and
//! tenants in turn. It indexes a result that any node has stored. If there is none and Tesseract
//! works here, it claims the file and stores one.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use api_ops::ResultState;
use api_ops::meta::command::derived::DerivedTarget;
use api_ops::meta::{Reader, TableError};
use api_search::SearchError;
use api_search_extract::{Document, ExtractError, Format, OcrOptions, Scans, Tesseract};
use api_search_index::Key;
use node_base::Duration;
use node_world::Instant;

use crate::content::{Contents, FileContent, LOST, Outcome, outcome};
use crate::engine::Engine;
use crate::keywords::{Reread, write_text};
use crate::pacing::DEFERRAL_MAX;
use crate::tenant::Tenant;

/// The files whose stored results are looked up together.
const BATCH_FILES: usize = 64;
/// The pause between rounds: at least this, and this many times as long as the lookups took.
const ROUND_PAUSE: Duration = Duration::from_secs(1);
const ROUND_REST_FACTOR: u32 = 100;
/// The wait before this node tries a file again on which Tesseract was ended or did not work.
const RETRY_PAUSE: Duration = Duration::from_secs(120);

/// A file that waits for OCR.
struct Scan {
    key: Key,
    content: FileContent,
    profile: u64,
    target: Outcome<DerivedTarget>,
}

struct Lane<'a> {
    engine: &'a Arc<Engine>,
    contents: &'a Contents,
    /// The time that this round has spent on lookups without a result.
    wasted: Duration,
    /// Keeps one file that ends Tesseract from starving the others.
    retry_at: BTreeMap<Key, Instant>,
}

pub(crate) async fn run(engine: &Arc<Engine>) -> Result<Infallible, SearchError> {
    let (contents, ocr) = (&engine.shared.contents, &engine.shared.ocr);
    let world = &contents.ops.world;
    let mut lane = Lane { engine, contents, wasted: Duration::ZERO, retry_at: BTreeMap::new() };
    let mut started = world.now();
    loop {
        let mut has_work = false;
        for tenant in engine.tenants() {
            has_work |= Box::pin(lane.step(&tenant)).await?;
        }
        if !has_work {
            let _ = world.within(ROUND_PAUSE, ocr.work.notified()).await;
        }
        // Without Tesseract, a round has to end, or it would never reach the oldest files.
        let is_due = world.now().since(started) >= ROUND_PAUSE.max(lane.wasted * ROUND_REST_FACTOR);
        if is_due && (!has_work || ocr.is_working()) {
            for tenant in engine.tenants() {
                if !tenant.state.read().await.visited_scans.is_empty() {
                    tenant.state.write().await.visited_scans.clear();
                }
            }
            lane.retry_at.retain(|_, at| *at > world.now());
            (started, lane.wasted) = (world.now(), Duration::ZERO);
        }
    }
}

impl Lane<'_> {
    /// Works on a tenant's next files. Returns `false` if the round has visited them all.
    async fn step(&mut self, tenant: &Arc<Tenant>) -> Result<bool, SearchError> {
        let (ocr, world) = (&self.engine.shared.ocr, &self.contents.ops.world);
        let keys = self.next_keys(tenant).await;
        if keys.is_empty() {
            return Ok(false);
        }
        self.engine.defer(DEFERRAL_MAX).await;
        let tesseract = ocr.probe(world).await;
        let started = world.now();
        let mut scans = self.look_up(tenant, keys).await?.into_iter();
        let (looked_up, mut has_progress) = (world.now(), false);
        for (scan, state) in scans.by_ref() {
            let tesseract = tesseract.as_ref().filter(|_| !self.retry_at.contains_key(&scan.key));
            let began = world.now();
            match Box::pin(self.text(&scan, state, tesseract)).await {
                Ok(Some(text)) => {
                    self.write(tenant, scan, text).await?;
                    has_progress = true;
                }
                Ok(None) => {}
                Err(SearchError::Unavailable(reason)) => {
                    self.retry_at.insert(scan.key, world.now().after(RETRY_PAUSE));
                    ocr.suspend(world, reason).await;
                    break;
                }
                Err(error) => {
                    tracing::debug!(%error, "cannot read a scan; it is retried later");
                    self.wasted += world.now().since(began).min(ROUND_PAUSE / 20);
                }
            }
            // New files and other tenants get their turn.
            if world.now().since(looked_up) >= ROUND_PAUSE {
                break;
            }
        }
        if !has_progress && !ocr.is_working() {
            self.wasted += looked_up.since(started).min(ROUND_PAUSE / 100);
        }
        let rest: roaring::RoaringBitmap = scans.map(|(scan, _)| scan.key).collect();
        tenant.state.write().await.visited_scans -= rest;
        self.engine.rest_since(started).await;
        Ok(true)
    }

    async fn next_keys(&self, tenant: &Tenant) -> Vec<Key> {
        let state = tenant.state.read().await;
        let waiting = [false, true].into_iter().flat_map(|is_image| {
            let unread = state.unread_scans(&self.engine.shared.ocr, is_image);
            (unread - &state.visited_scans - &state.pending).into_iter().rev()
        });
        waiting.take(BATCH_FILES).collect()
    }

    /// Marks files as visited, and returns them with the state of their results.
    async fn look_up(
        &self,
        tenant: &Tenant,
        keys: Vec<Key>,
    ) -> Result<Vec<(Scan, ResultState)>, SearchError> {
        let items: Vec<_> = {
            let mut state = tenant.state.write().await;
            state.visited_scans.extend(&keys);
            keys.into_iter().filter_map(|key| Some((key, state.catalog.item(key)?))).collect()
        };
        let (id, ops) = (tenant.id, &self.contents.ops);
        let find = move |tables: &dyn Reader| -> Result<Vec<_>, TableError> {
            items.iter().map(|(key, it)| Ok((*key, FileContent::find(tables, id, *it)?))).collect()
        };
        let scans = ops.read_local(find).await?.into_iter().filter_map(|(key, content)| {
            let content = content?;
            let profile = self.engine.shared.ocr.profile(content.format == Format::Image)?;
            let target = content.target(format!("{}{profile:016x}", content.ocr_kind_prefix()));
            Some(Scan { key, content, profile, target })
        });
        let scans: Vec<_> = scans.collect();
        let targets: Vec<_> = scans.iter().filter_map(|scan| scan.target.clone().ok()).collect();
        let mut states = ops.derived(id).states(&targets).await?.into_iter();
        let with_state = |scan: Scan| {
            let state = scan.target.as_ref().ok().and_then(|_| states.next());
            (scan, state.unwrap_or(ResultState::Busy))
        };
        Ok(scans.into_iter().map(with_state).collect())
    }

    /// Returns what to index for a file, or `None` if it has to wait.
    async fn text(
        &self,
        Scan { content, target, .. }: &Scan,
        mut state: ResultState,
        tesseract: Option<&Tesseract>,
    ) -> Result<Option<Outcome<Document>>, SearchError> {
        let target = match target {
            Ok(target) => target,
            Err(reason) => return Ok(Some(Err(reason.clone()))),
        };
        let is_image = content.format == Format::Image;
        if let (ResultState::Open(_), Some(tesseract)) = (&state, tesseract) {
            let options = self.engine.shared.ocr.options(tesseract.clone(), is_image);
            let derived = self.contents.ops.derived(content.tenant);
            if derived.is_lost(&target.source).await? {
                return self.without_ocr(content, LOST.to_owned()).await.map(Some);
            }
            if is_image && !options.reads_photos && !self.may_be_scan(content, target).await? {
                return Ok(Some(Ok(Document::default())));
            }
            state = Box::pin(recognise(self.contents, content, target, options)).await?;
        }
        // Only stored text is indexed, so that embedding and content rules find the same.
        let ResultState::Finished(row) = state else { return Ok(None) };
        match self.contents.load(content.tenant, &row).await? {
            Err(reason) => self.without_ocr(content, reason).await.map(Some),
            text => Ok(Some(text)),
        }
    }

    /// Returns the text that a file keeps when OCR has failed on it.
    async fn without_ocr(
        &self,
        content: &FileContent,
        reason: String,
    ) -> Result<Outcome<Document>, SearchError> {
        Ok(match self.contents.text(content).await? {
            Ok(text) => Ok(Document { skipped: Some(reason), scans: Scans::Recognised, ..text }),
            Err(_) => Err(reason),
        })
    }

    /// Rules out photos and icons by their first chunk, without decoding them or writing to Raft.
    async fn may_be_scan(
        &self,
        content: &FileContent,
        target: &DerivedTarget,
    ) -> Result<bool, SearchError> {
        let first = target.source.iter().take(1).copied().collect();
        let head =
            self.contents.read(&FileContent { source: Ok(first), ..content.clone() }).await?;
        match self.contents.extractor.extract(Format::Image, head.unwrap_or_default()).await {
            Err(ExtractError::NotAScan) => Ok(false),
            // The header may continue in another chunk.
            header => Ok(outcome(header)?.is_ok() || content.is_tiff || target.source.len() > 1),
        }
    }

    async fn write(
        &self,
        tenant: &Arc<Tenant>,
        scan: Scan,
        text: Outcome<Document>,
    ) -> Result<(), SearchError> {
        let (engine, tenant) = (Arc::clone(self.engine), Arc::clone(tenant));
        let Scan { key, content, profile, .. } = scan;
        let write = move || {
            // The file may have been replaced or removed meanwhile.
            let indexed = tenant.state.blocking_read().indexed.get(key);
            if indexed.is_none_or(|indexed| indexed.content != content.stamp()) {
                return Ok(());
            }
            let record = write_text(&engine, key, &content, text, Some(Reread::Ocr { profile }))?;
            let mut state = tenant.state.blocking_write();
            state.record_text(key, Some(record));
            state.pending.insert(key);
            state.written.insert(key);
            engine.has_uncommitted.store(true, Ordering::Relaxed);
            engine.keyword_work.notify_one();
            Ok(())
        };
        self.engine.writer.run(write).await
    }
}

/// Reads a file and stores its text, unless another node is first. Returns the result's state.
pub(crate) async fn recognise(
    contents: &Contents,
    content: &FileContent,
    target: &DerivedTarget,
    options: OcrOptions,
) -> Result<ResultState, SearchError> {
    let targets = std::slice::from_ref(target);
    let derived = contents.ops.derived(content.tenant);
    match derived.claim(targets).await?.pop() {
        Some(ResultState::Open(Some(_))) => {}
        state => return Ok(state.unwrap_or(ResultState::Busy)),
    }
    let work = async {
        let Ok(bytes) = contents.read(content).await? else { return Ok(()) };
        contents.extractions.fetch_add(1, Ordering::Relaxed);
        let is_picture = content.format == Format::Image && !content.is_tiff;
        let text = match contents.extractor.recognise(content.format, bytes, options).await {
            Err(ExtractError::NotAScan) => Ok(Document::default()),
            Err(ExtractError::Unsupported | ExtractError::Corrupt(_)) if is_picture => {
                Ok(Document::default())
            }
            recognised => outcome(recognised)?,
        };
        // A full drive must not have the same file read over and over.
        let stored = contents.try_store(content.tenant, target, &text).await;
        stored.map_err(|it| SearchError::Unavailable(format!("the text cannot be stored: {it}")))
    };
    if let Err(error) = derived.holding(targets, Box::pin(work)).await {
        derived.release(targets).await;
        return Err(error);
    }
    Ok(contents.state(content.tenant, target).await?)
}
