//! Writes the keyword index.
//!
//! The fast lane indexes names and small plain text in batches, and commits. Every other file goes
//! on to a slow lane, so a parser that hangs delays neither names nor small uploads. Express
//! lanes do the same for the items that a search waits for, without pacing.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use api_ops::meta::query::attribute;
use api_ops::meta::query::catalog::name_digest;
use api_ops::meta::table::attribute::Attributes;
use api_ops::meta::table::item::{Body, ItemId, Items};
use api_ops::meta::{Reader, TableError, table};
use api_search::SearchError;
use api_search_extract::{Document, Format, Scans, extract_inline};
use api_search_index::{Key, TextPart};
use node_base::{Duration, TenantId};
use node_world::Instant;
use roaring::RoaringBitmap;

use crate::content::{Contents, FileContent, Outcome, encode};
use crate::engine::Engine;
use crate::pacing::{DEFERRAL_MAX, Demand};
use crate::storage::index_tenant;
use crate::tenant::{Indexed, NameRecord, Tenant, item_stamp};
use crate::text_record::TextRecord;
use crate::waiters::{Part, Tick};

/// Items in one batch.
const BATCH_ITEMS: usize = 1_024;
/// Bytes of content in one batch.
const BATCH_BYTES: u64 = 2 << 20;
/// The largest file that the fast lane reads.
const INLINE_BYTES_MAX: u64 = 256 << 10;
/// The time between commits when the queues are empty, and when they are not.
const COMMIT_PAUSE: Duration = Duration::from_millis(300);
const COMMIT_PAUSE_BUSY: Duration = Duration::from_millis(1_500);
/// Each commit writes a dictionary of its words, so while files are queued, the pause is this many
/// times as long as the last commit took, up to the limit.
const COMMIT_PAUSE_FACTOR: u32 = 20;
const COMMIT_PAUSE_MAX: Duration = Duration::from_secs(5);
/// Under load, this few pending items wait only for [`COMMIT_PAUSE_BUSY`].
const FEW_ITEMS: u64 = 64;
/// The wait for a file that another node is extracting.
const CLAIMED_PAUSE: Duration = Duration::from_millis(250);
/// The wait for a file that cannot be read at the moment.
const RETRY_PAUSE: Duration = Duration::from_secs(5);

/// What to write for one key.
enum Change {
    Remove,
    Put { name: String, record: NameRecord, text: TextChange },
}

enum TextChange {
    Keep,
    Remove,
    /// The fast lane extracts it from these bytes, once they are read.
    Inline(FileContent, Vec<u8>),
    /// An image, which is not read unless the OCR lane takes it.
    Image(FileContent),
    Slow,
}

#[derive(Default)]
struct LastCommit {
    ended_at: Instant,
    took: Duration,
}

impl LastCommit {
    fn pause_with_backlog(&self) -> Duration {
        (self.took * COMMIT_PAUSE_FACTOR).clamp(COMMIT_PAUSE_BUSY, COMMIT_PAUSE_MAX)
    }
}

pub(crate) async fn run(engine: &Arc<Engine>) -> Result<Infallible, SearchError> {
    let world = &engine.shared.contents.ops.world;
    let (mut last, mut turns) = (LastCommit::default(), VecDeque::new());
    loop {
        if let Some(end) = wait_for_turn(engine).await {
            while world.now() < end && index_next(engine, &mut turns).await? {}
            if engine.has_uncommitted.load(Ordering::Relaxed) {
                last = commit(engine).await?;
            }
            continue;
        }
        let started = world.now();
        if index_next(engine, &mut turns).await? {
            if world.now().since(last.ended_at) >= last.pause_with_backlog() {
                last = commit(engine).await?;
            }
            engine.rest_since(started).await;
            continue;
        }
        if !engine.has_uncommitted.load(Ordering::Relaxed) {
            engine.keyword_work.notified().await;
            continue;
        }
        let pause = if engine.slow.has_work() {
            last.pause_with_backlog()
        } else if engine.demand() == Demand::Idle {
            COMMIT_PAUSE
        } else {
            COMMIT_PAUSE_BUSY
        };
        if world.now().since(last.ended_at) < pause {
            let _ = world.within(COMMIT_PAUSE / 3, engine.keyword_work.notified()).await;
            continue;
        }
        let started = world.now();
        last = commit(engine).await?;
        engine.rest_since(started).await;
    }
}

/// Indexes the items that searches wait for, and commits them at once.
pub(crate) async fn run_express(engine: &Arc<Engine>) -> Result<Infallible, SearchError> {
    loop {
        // Every write and every commit wakes this lane while a search waits.
        engine.waiters.keyword_work.notified().await;
        let mut needs_commit = false;
        for id in engine.waiters.tenants() {
            let tenant = engine.tenant(id);
            if index_batch(engine, &tenant, Selection::Awaited).await? {
                engine.keyword_work.notify_one();
            }
            needs_commit |= engine.waiters.needs_commit(id, &tenant.state.read().await.written);
        }
        if needs_commit {
            commit(engine).await?;
            engine.keyword_work.notify_one();
        }
    }
}

/// Like [`Engine::defer`], with a limit that depends on the amount of work.
async fn wait_for_turn(engine: &Engine) -> Option<Instant> {
    let (end, mut pending) = (engine.defer(COMMIT_PAUSE_BUSY).await?, 0);
    for tenant in engine.tenants() {
        pending += tenant.state.read().await.pending.len();
    }
    if pending <= FEW_ITEMS {
        return Some(end);
    }
    engine.defer(DEFERRAL_MAX.saturating_sub(COMMIT_PAUSE_BUSY)).await
}

/// Indexes a batch of the next tenant that has one. Returns `false` if none has.
async fn index_next(
    engine: &Arc<Engine>,
    turns: &mut VecDeque<Arc<Tenant>>,
) -> Result<bool, SearchError> {
    for is_new_round in [false, true] {
        if is_new_round {
            turns.extend(engine.tenants());
        }
        while let Some(tenant) = turns.pop_front() {
            if index_batch(engine, &tenant, Selection::Newest).await? {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

async fn commit(engine: &Arc<Engine>) -> Result<LastCommit, SearchError> {
    let world = &engine.shared.contents.ops.world;
    let (own, started) = (Arc::clone(engine), world.now());
    let commit = move || {
        own.has_uncommitted.store(false, Ordering::Relaxed);
        own.check_catalogs()?;
        own.keywords.commit(&[])?;
        own.shared.set_error(None);
        for tenant in own.tenants() {
            if !tenant.state.blocking_read().written.is_empty() {
                let state = &mut *tenant.state.blocking_write();
                state.settle();
                own.waiters.update(tenant.id, state.progress(), None);
                tenant.vector_work.notify_one();
                own.shared.ocr.work.notify_one();
            }
        }
        own.waiters.committed();
        Ok(())
    };
    engine.writer.run(commit).await?;
    let ended_at = world.now();
    Ok(LastCommit { ended_at, took: ended_at.since(started) })
}

/// Which queued items a batch takes.
#[derive(Clone, Copy)]
enum Selection {
    Newest,
    Awaited,
}

/// Indexes the next queued items of a tenant. Returns `false` if there are none.
async fn index_batch(
    engine: &Arc<Engine>,
    tenant: &Arc<Tenant>,
    selection: Selection,
) -> Result<bool, SearchError> {
    let ops = &engine.shared.contents.ops;
    let _turn = engine.batch_turn.lock().await;
    let (mut batch, read_at) = (Vec::new(), engine.waiters.tick());
    {
        let state = &mut *tenant.state.write().await;
        let keys: Vec<Key> = match selection {
            // New items mostly have the highest keys.
            Selection::Newest => {
                let waiting = state.queue.iter().rev().chain(state.backlog.iter().rev());
                waiting.take(BATCH_ITEMS).collect()
            }
            Selection::Awaited => {
                let waiting = &state.queue | &state.backlog;
                engine.waiters.awaited(tenant.id, &waiting, BATCH_ITEMS).iter().rev().collect()
            }
        };
        if keys.is_empty() {
            return Ok(false);
        }
        let (mut entry, mut indexed) = (state.catalog.entries().cursor(), state.indexed.cursor());
        for key in keys {
            // A key that is in both is taken once.
            if state.queue.remove(key) | state.backlog.remove(key) {
                let item = entry(key).and_then(|entry| entry.item());
                batch.push((key, item, indexed(key).unwrap_or_default()));
            }
        }
    }
    let (id, keys) = (tenant.id, batch.iter().map(|(key, ..)| *key).collect::<Vec<_>>());
    let mut changes = ops.read_local(move |tables| plan_changes(tables, id, &batch)).await?;
    tenant.state.write().await.queue.extend(&keys[changes.len()..]);
    let sources = changes.iter().filter_map(|(_, change)| match change {
        Change::Put { text: TextChange::Inline(content, _), .. } => content.source.as_deref().ok(),
        _ => None,
    });
    let sources: Vec<_> = sources.collect();
    let mut read = ops.derived(id).read_sources(&sources).await?.into_iter();
    for (_, change) in &mut changes {
        let Change::Put { text, .. } = change else { continue };
        let TextChange::Inline(_, bytes) = text else { continue };
        match read.next() {
            Some(Ok(read)) => *bytes = read,
            _ => *text = TextChange::Slow,
        }
    }
    let (own, tenant) = (Arc::clone(engine), Arc::clone(tenant));
    engine.writer.run(move || write_changes(&own, &tenant, changes, read_at)).await?;
    Ok(true)
}

/// Decides what to write for the leading items of a batch, up to [`BATCH_BYTES`].
fn plan_changes(
    tables: &dyn Reader,
    tenant: TenantId,
    batch: &[(Key, Option<ItemId>, Indexed)],
) -> Result<Vec<(Key, Change)>, TableError> {
    let (mut changes, mut bytes) = (Vec::new(), 0);
    let has_attributes = attribute::is_used(tables, tenant)?;
    for (key, id, indexed) in batch {
        let item = id.map(|id| table::get::<Items>(tables, &(tenant, id))).transpose()?.flatten();
        let (Some(id), Some(item)) = (*id, item) else {
            changes.push((*key, Change::Remove));
            continue;
        };
        let content = FileContent::of(tables, tenant, id, &item)?;
        let version = match &item.body {
            Body::File(file) => Some(file.version_id),
            Body::Folder => None,
        };
        let attributes =
            if has_attributes { attribute::of(tables, tenant, id)? } else { Attributes::default() };
        let name = attribute::indexed_name(item.name.as_str(), &attributes);
        let stamp = item_stamp(name_digest(&name), version);
        let content_stamp = content.as_ref().map_or(0, FileContent::stamp);
        let record = NameRecord { tenant, item: id, stamp, content: content_stamp };
        let text = match content {
            _ if content_stamp == indexed.content => TextChange::Keep,
            None => TextChange::Remove,
            Some(content) if !content.format.has_text() => TextChange::Image(content),
            Some(content) if is_inline(&content) => {
                bytes += content.bytes;
                TextChange::Inline(content, Vec::new())
            }
            Some(_) => TextChange::Slow,
        };
        changes.push((*key, Change::Put { name, record, text }));
        if bytes >= BATCH_BYTES {
            break;
        }
    }
    Ok(changes)
}

fn is_inline(content: &FileContent) -> bool {
    matches!(content.format, Format::Text | Format::Markdown)
        && content.bytes <= INLINE_BYTES_MAX
        && content.source.is_ok()
}

/// Runs on the writer thread.
fn write_changes(
    engine: &Engine,
    tenant: &Tenant,
    changes: Vec<(Key, Change)>,
    read_at: Tick,
) -> Result<(), SearchError> {
    let keys: RoaringBitmap = changes.iter().map(|(key, _)| *key).collect();
    let (mut removed, mut names, mut texts, mut slow) = (vec![], vec![], vec![], vec![]);
    for (key, change) in changes {
        let Change::Put { name, record, text } = change else {
            engine.keywords.remove(key)?;
            removed.push(key);
            continue;
        };
        engine.keywords.put_name(index_tenant(tenant.id), key, &name, &encode(&record))?;
        names.push((key, record));
        match text {
            TextChange::Keep => {}
            TextChange::Remove => {
                engine.keywords.remove_text(key)?;
                texts.push((key, None));
            }
            TextChange::Inline(content, bytes) => match extract_inline(content.format, &bytes) {
                Some(text) => {
                    texts.push((key, Some(write_text(engine, key, &content, Ok(text), None)?)))
                }
                None => slow.push(key),
            },
            TextChange::Image(content) => {
                let unread = Document { scans: Scans::Unread, ..Document::default() };
                texts.push((key, Some(write_text(engine, key, &content, Ok(unread), None)?)));
            }
            TextChange::Slow => slow.push(key),
        }
    }
    let mut state = tenant.state.blocking_write();
    for key in removed {
        state.record_removal(key);
        state.written.insert(key);
    }
    for (key, record) in names.into_iter().rev() {
        state.record_name(key, record);
        state.written.insert(key);
    }
    for (key, record) in texts {
        state.record_text(key, record);
    }
    keys.iter().for_each(|key| state.record_attempt(key, true));
    let complete = &keys - slow.iter().collect::<RoaringBitmap>();
    for key in slow.into_iter().rev() {
        state.written.remove(key);
        engine.slow.push(tenant.id, key);
    }
    engine.has_uncommitted.store(true, Ordering::Relaxed);
    engine.waiters.wrote(tenant.id, Part::Name, &keys, read_at);
    engine.waiters.wrote(tenant.id, Part::Text, &complete, read_at);
    Ok(())
}

/// Text that replaces the text of the same content.
#[derive(Clone, Copy)]
pub(crate) enum Reread {
    Upgrade,
    Ocr { profile: u64 },
}

/// Runs on the writer thread.
pub(crate) fn write_text(
    engine: &Engine,
    key: Key,
    content: &FileContent,
    outcome: Outcome<Document>,
    reread: Option<Reread>,
) -> Result<TextRecord, SearchError> {
    let profile = if let Some(Reread::Ocr { profile }) = reread { Some(profile) } else { None };
    let mut record = TextRecord::new(content, &outcome, profile);
    let parts = outcome.ok().filter(|it| !it.text.is_empty()).map(pages).unwrap_or_default();
    record.details.is_reread = reread.is_some() && !parts.is_empty();
    engine.keywords.put_text(index_tenant(content.tenant), key, &parts, &encode(&record))?;
    Ok(record)
}

/// Splits a document at its page breaks. The parts add up to its text.
fn pages(document: Document) -> Vec<TextPart> {
    let (mut parts, mut start, mut page) = (Vec::new(), 0, None);
    for segment in &document.segments {
        if segment.page != page {
            if segment.start > start {
                parts.push(TextPart { page, text: document.text[start..segment.start].to_owned() });
            }
            (start, page) = (segment.start, segment.page);
        }
    }
    let text = if start == 0 { document.text } else { document.text[start..].to_owned() };
    parts.push(TextPart { page, text });
    parts
}

/// One slow lane: extracts one file at a time.
pub(crate) async fn run_slow(engine: &Arc<Engine>) -> Result<Infallible, SearchError> {
    let contents = &engine.shared.contents;
    let (world, mut slice_end) = (&contents.ops.world, None);
    loop {
        let (tenant, key) = engine.slow.pop(world).await;
        if slice_end.is_none_or(|end| world.now() >= end) && engine.demand() == Demand::Load {
            // An express lane can take the file meanwhile.
            engine.slow.push(tenant, key);
            engine.waiters.slow_work.notify_one();
            slice_end = engine.defer(DEFERRAL_MAX).await;
            continue;
        }
        let started = world.now();
        extract(engine, contents, tenant, key).await?;
        engine.rest_since(started).await;
    }
}

/// One slow lane for the files that searches wait for.
pub(crate) async fn run_slow_express(
    engine: &Arc<Engine>,
    contents: &Contents,
) -> Result<Infallible, SearchError> {
    let (world, waiters) = (&contents.ops.world, &engine.waiters);
    // Tenants take turns.
    let mut last = None;
    loop {
        let (now, tenants) = (world.now(), waiters.tenants());
        let (served, rest) = tenants.split_at(tenants.partition_point(|it| Some(*it) <= last));
        let next = rest.iter().chain(served).find_map(|&tenant| {
            let key = engine.slow.take(tenant, now, |keys| waiters.awaited(tenant, keys, 1).min());
            Some((tenant, key?))
        });
        if let Some((tenant, key)) = next {
            last = Some(tenant);
            waiters.slow_work.notify_one();
            extract(engine, contents, tenant, key).await?;
        } else if let Some(at) = engine.slow.next_retry(now).filter(|_| !tenants.is_empty()) {
            let _ = world.within(at.since(now), waiters.slow_work.notified()).await;
        } else {
            waiters.slow_work.notified().await;
        }
    }
}

/// Indexes a file's text, or schedules another attempt.
async fn extract(
    engine: &Arc<Engine>,
    contents: &Contents,
    tenant: TenantId,
    key: Key,
) -> Result<(), SearchError> {
    let (world, tenant) = (&contents.ops.world, engine.tenant(tenant));
    let pause = match Box::pin(index_slowly(engine, contents, &tenant, key)).await {
        Ok(true) => return Ok(()),
        Ok(false) => CLAIMED_PAUSE,
        Err(error @ SearchError::Index(_)) => return Err(error),
        Err(error) => {
            tracing::debug!(%error, "cannot extract a file's text; it is retried later");
            world.sleep(CLAIMED_PAUSE).await;
            let state = &mut *tenant.state.write().await;
            state.record_attempt(key, false);
            engine.waiters.update(tenant.id, state.progress(), None);
            RETRY_PAUSE
        }
    };
    engine.slow.retry(tenant.id, key, world.now().after(pause));
    engine.waiters.slow_work.notify_one();
    Ok(())
}

/// Returns `false` if another node is extracting the file.
async fn index_slowly(
    engine: &Arc<Engine>,
    contents: &Contents,
    tenant: &Arc<Tenant>,
    key: Key,
) -> Result<bool, SearchError> {
    let read_at = engine.waiters.tick();
    let (item, indexed) = {
        let state = tenant.state.read().await;
        (state.catalog.item(key), state.indexed.get(key).map(|indexed| indexed.content))
    };
    let id = tenant.id;
    let find =
        move |tables: &dyn Reader| item.map(|it| FileContent::find(tables, id, it)).transpose();
    let content = contents.ops.read_local(find).await?.flatten();
    let (mut text, stamp) = (None, content.as_ref().map(FileContent::stamp));
    if let Some(content) = content.filter(|it| it.format.has_text() && Some(it.stamp()) != indexed)
    {
        let Some(outcome) = Box::pin(contents.text_once(&content)).await? else { return Ok(false) };
        text = Some((content, outcome));
    }
    let (own, tenant) = (Arc::clone(engine), Arc::clone(tenant));
    let write = move || {
        // Another lane may have written a newer version meanwhile.
        let latest = tenant.state.blocking_read().indexed.get(key);
        let is_overtaken = latest
            .is_some_and(|it| Some(it.content) != indexed && Some(it.wanted_content) != stamp);
        let record = text.filter(|_| !is_overtaken).map(|(content, outcome)| {
            let reread = indexed.filter(|stamp| content.had_stamp(*stamp)).map(|_| Reread::Upgrade);
            write_text(&own, key, &content, outcome, reread)
        });
        let record = record.transpose()?;
        let mut state = tenant.state.blocking_write();
        if record.is_some() {
            state.record_text(key, record);
        }
        state.record_attempt(key, true);
        state.written.insert(key);
        own.has_uncommitted.store(true, Ordering::Relaxed);
        let is_held = state.indexed.get(key).map(|it| it.content) == stamp;
        own.waiters.wrote(id, Part::Text, &is_held.then_some(key).into_iter().collect(), read_at);
        own.keyword_work.notify_one();
        Ok(true)
    };
    engine.writer.run(write).await
}
