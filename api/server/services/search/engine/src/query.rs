//! Keyword, semantic and hybrid queries.
//!
//! A query runs on one snapshot of the metadata. It computes the keys that the caller may read,
//! passes them to the index as a filter, and checks each result with the evaluator again.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use api_ops::meta::Reader;
use api_ops::meta::access::Viewer;
use api_ops::meta::query::catalog::{self, Condition, Filter, Visible};
use api_ops::meta::query::{Denied, vectorization};
use api_ops::{Call, Consistency, OpError};
use api_search::{Embedder, ItemHits, PassageHit, PassageHits, Query, SearchError};
use api_search_embed::{Passage, estimate_tokens};
use api_search_index::{Hit, Key, Matches, TextPart, VectorIndex, fuse, key_filter};
use roaring::RoaringBitmap;

use crate::engine::Engine;
use crate::storage::index_tenant;
use crate::tenant::Tenant;
use crate::text_version::{current_version, is_current, item_hit};

/// The files of each ranking that hybrid search fuses, unless the page lies deeper.
const FUSION_DEPTH: usize = 100;
/// The passages that are fetched to find that many files.
const FUSION_PASSAGES: usize = 300;
/// A keyword query over more keys waits for a slot.
const LARGE_QUERY_KEYS: u64 = 250_000;

/// One snapshot, and the keys that a query may return from it.
pub(crate) struct Scope<'a> {
    pub(crate) engine: &'a Engine,
    pub(crate) tables: &'a dyn Reader,
    pub(crate) viewer: &'a Viewer,
    pub(crate) tenant: Arc<Tenant>,
    pub(crate) keys: Arc<RoaringBitmap>,
    /// Files whose indexed text is from another version. No words or vectors match them, so that
    /// text affects neither results nor totals and suggestions.
    pub(crate) superseded: RoaringBitmap,
    /// The filter's conditions on attributes, which each result is checked against again.
    pub(crate) conditions: Vec<Condition>,
}

/// A query's vector for one model.
pub(crate) struct QueryVector {
    space: String,
    vector: Vec<f32>,
}

/// A passage that a vector index returned.
pub(crate) struct Neighbour {
    pub(crate) key: Key,
    pub(crate) similarity: f32,
    passage: u32,
    index: Arc<dyn VectorIndex>,
}

impl Engine {
    /// Runs `work` on a snapshot, off the threads that serve requests.
    pub(crate) async fn scoped<T: Send + 'static>(
        self: &Arc<Self>,
        call: &Call,
        filter: &Filter,
        work: impl Fn(&Scope<'_>) -> Result<T, SearchError> + Send + Sync + 'static,
    ) -> Result<T, SearchError> {
        let work = Arc::new(work);
        loop {
            let (engine, filter, work) = (Arc::clone(self), filter.clone(), Arc::clone(&work));
            let attempt = move |tables: &dyn Reader, viewer: &Viewer| {
                Ok(engine.scope(tables, viewer, &filter)?.map(|scope| work(&scope)))
            };
            if let Some(result) = self.shared.contents.ops.query(call, attempt).await? {
                self.check_catalogs()?;
                return result.inspect_err(|error| self.report(error));
            }
        }
    }

    /// Returns `None` if permissions changed after the snapshot was taken, or if the catalog needs
    /// another slice of work for this viewer.
    fn scope<'a>(
        &'a self,
        tables: &'a dyn Reader,
        viewer: &'a Viewer,
        filter: &Filter,
    ) -> Result<Option<Scope<'a>>, Denied> {
        let tenant = self.tenant(viewer.tenant());
        let mut state = tenant.state.blocking_write();
        state.deferral.queried_at = Some(self.shared.contents.ops.world.now());
        self.catch_up(tables, &tenant, &mut state)?;
        let Some(readable) = state.catalog.readable(tables, viewer)? else { return Ok(None) };
        let superseded = state.superseded.clone();
        let keys = state.downgrade().catalog.narrow(tables, viewer, filter, readable)?;
        let conditions = filter.attributes.clone();
        Ok(Some(Scope { engine: self, tables, viewer, tenant, keys, superseded, conditions }))
    }

    pub(crate) async fn keyword(
        self: &Arc<Self>,
        call: &Call,
        query: Query,
    ) -> Result<ItemHits, SearchError> {
        let pending_scans = self.wait(call, &query, false).await?;
        let found = if query.text.is_empty() {
            let filter = query.filter.clone();
            self.scoped(call, &filter, move |scope| scope.list(&query)).await?
        } else {
            // The other conditions read the catalog, so only matches are tested against them.
            let filter = query.filter.indexed_part();
            self.scoped(call, &filter, move |scope| scope.rank(&query, &[], 0.0)).await?
        };
        Ok(ItemHits { pending_scans, ..found })
    }

    pub(crate) async fn semantic(
        self: &Arc<Self>,
        call: &Call,
        query: Query,
    ) -> Result<PassageHits, SearchError> {
        let mut vectors = self.embed_query(call, &query, Vec::new()).await?;
        let pending_scans = self.wait(call, &query, true).await?;
        if query.wait.is_some() {
            vectors = self.embed_query(call, &query, vectors).await?;
        }
        let work = move |scope: &Scope<'_>| scope.passages(&scope.nearest(&vectors, query.limit)?);
        let passages = self.scoped(&again(call), &query.filter, work).await?;
        Ok(PassageHits { passages, pending_scans })
    }

    pub(crate) async fn hybrid(
        self: &Arc<Self>,
        call: &Call,
        query: Query,
        alpha: f32,
    ) -> Result<ItemHits, SearchError> {
        if alpha <= 0.0 || query.text.is_empty() {
            return self.keyword(call, query).await;
        }
        let (vectors, pending_scans) = self.prepare_hybrid(call, &query).await?;
        let filter = query.filter.clone();
        let rank = move |scope: &Scope<'_>| scope.rank(&query, &vectors, alpha);
        let found = self.scoped(&again(call), &filter, rank).await?;
        Ok(ItemHits { pending_scans, ..found })
    }

    /// Embeds a query and waits for the index. If the provider or the budget fails, it returns no
    /// vectors and waits only for the keyword index. Also returns the result of [`Self::wait`].
    pub(crate) async fn prepare_hybrid(
        self: &Arc<Self>,
        call: &Call,
        query: &Query,
    ) -> Result<(Vec<QueryVector>, u64), SearchError> {
        use api_ops::meta::Refusal::BudgetExceeded;
        let vectors = match self.embed_query(call, query, Vec::new()).await {
            Err(
                SearchError::SemanticOff
                | SearchError::Provider(_)
                | SearchError::Op(OpError::Refused(BudgetExceeded { .. })),
            ) => Vec::new(),
            embedded => embedded?,
        };
        let pending_scans = self.wait(call, query, !vectors.is_empty()).await?;
        if query.wait.is_none() || vectors.is_empty() {
            return Ok((vectors, pending_scans));
        }
        Ok((self.embed_query(call, query, vectors).await?, pending_scans))
    }

    /// Embeds a query with each model that has vectors in its scope, and with the default model.
    /// Models that are being replaced come first: they answer until their successor is complete.
    /// `vectors` has those from before a wait, which may have brought another model into the scope.
    async fn embed_query(
        self: &Arc<Self>,
        call: &Call,
        query: &Query,
        mut vectors: Vec<QueryVector>,
    ) -> Result<Vec<QueryVector>, SearchError> {
        let find = |scope: &Scope<'_>| {
            let plan = vectorization::plan(scope.tables, scope.tenant.id)?;
            let state = scope.tenant.state.blocking_read();
            let open = state.vectors.collections.values();
            let in_scope = open.filter(|collection| !collection.ready.is_disjoint(&scope.keys));
            Ok((plan, in_scope.map(|it| (it.provider, it.embedder.clone())).collect::<Vec<_>>()))
        };
        let (plan, in_scope) = self.scoped(call, &query.filter, find).await?;
        let plan = plan.ok_or(SearchError::SemanticOff)?;
        let (mut current, mut failure): (Vec<Embedder>, _) = (Vec::new(), None);
        for id in plan.in_use() {
            match self.shared.providers.embedder(call.tenant(), id, &plan.providers[&id]).await {
                Ok(embedder) => {
                    let has_vectors = in_scope.iter().any(|(_, it)| it.space() == embedder.space());
                    let is_wanted = has_vectors || (id == plan.default && in_scope.is_empty());
                    current.extend(is_wanted.then_some(embedder));
                }
                Err(error) => failure = Some(error.into()),
            }
        }
        let former = in_scope.into_iter().filter(|(id, embedder)| {
            plan.providers.contains_key(id)
                && current.iter().all(|it| it.space() != embedder.space())
        });
        let former: Vec<Embedder> = former.map(|(_, embedder)| embedder).collect();
        let (payer, tokens) = ((call.tenant(), Some(call.user())), estimate_tokens(&query.text));
        for embedder in former.iter().chain(&current) {
            let space = embedder.space().to_owned();
            if vectors.iter().all(|known| known.space != space) {
                match self.shared.embed(payer, embedder, &[&query.text], tokens.into()).await {
                    Ok(mut it) => {
                        vectors.extend(it.pop().map(|vector| QueryVector { space, vector }))
                    }
                    Err(error) => failure = Some(error),
                }
            }
        }
        failure.filter(|_| vectors.is_empty()).map_or(Ok(vectors), Err)
    }
}

/// The call for a request's second read. The first has brought the replica up to date.
pub(crate) fn again(call: &Call) -> Call {
    Call { consistency: Consistency::Stale, ..call.clone() }
}

impl Scope<'_> {
    /// Returns the indexed text of an item, which is empty unless it is from the current version.
    pub(crate) fn indexed_text(
        &self,
        key: Key,
        found: &Visible,
    ) -> Result<Vec<TextPart>, SearchError> {
        let text = self.engine.keywords.text(key)?;
        Ok(text.filter(|(_, record)| is_current(found, record)).unwrap_or_default().0)
    }

    pub(crate) fn matches(&self, query: &Query) -> Result<Matches, SearchError> {
        let tenant = index_tenant(self.tenant.id);
        let is_searched = |key| self.keys.contains(key) && !self.superseded.contains(key);
        Ok(match query.is_plain {
            true => self.engine.keywords.search_plain(tenant, &query.text, &is_searched)?,
            false => self.engine.keywords.search(tenant, &query.text, &is_searched)?,
        })
    }

    /// Returns the best matches. Equal scores are ordered by item id, as on every other node.
    pub(crate) fn top(&self, matches: &Matches, count: usize) -> Vec<Hit> {
        let state = self.tenant.state.blocking_read();
        let mut entry = state.catalog.entries().cursor();
        matches.top(count, |key| entry(key)?.item())
    }

    /// Returns the items of keys, or `None` for those that may not be shown.
    pub(crate) fn visible(&self, keys: &[Key]) -> Result<Vec<Option<Visible>>, SearchError> {
        let items: Vec<_> = {
            let state = self.tenant.state.blocking_read();
            keys.iter().map(|key| state.catalog.item(*key)).collect()
        };
        let known: Vec<_> = items.iter().flatten().copied().collect();
        let mut checked = catalog::visible(self.tables, self.viewer, &known)?.into_iter();
        // The catalog may be ahead of the snapshot.
        let matches = |it: &Visible| self.conditions.iter().all(|rule| rule.holds(&it.attributes));
        let check = |item: Option<_>| item.and_then(|_| checked.next()).flatten().filter(matches);
        Ok(items.into_iter().map(check).collect())
    }

    /// Returns the closest passages. Each file is searched with only one of the models.
    pub(crate) fn nearest(
        &self,
        vectors: &[QueryVector],
        limit: usize,
    ) -> Result<Vec<Neighbour>, SearchError> {
        let (mut remaining, mut found) = (&*self.keys - &self.superseded, Vec::new());
        for QueryVector { space, vector } in vectors {
            let state = self.tenant.state.blocking_read();
            let Some(collection) = state.vectors.collections.get(space) else { continue };
            let (keys, index) = (&remaining & &collection.ready, Arc::clone(&collection.index));
            drop(state);
            if keys.is_empty() {
                continue;
            }
            remaining -= &keys;
            for hit in index.search(vector, limit, &key_filter(&keys))? {
                let (key, similarity, passage) = (hit.key, hit.similarity, hit.passage);
                found.push(Neighbour { key, similarity, passage, index: Arc::clone(&index) });
            }
        }
        let state = self.tenant.state.blocking_read();
        let position = |it: &Neighbour| (state.catalog.item(it.key), it.passage);
        found.sort_by(|a, b| {
            b.similarity.total_cmp(&a.similarity).then_with(|| position(a).cmp(&position(b)))
        });
        found.truncate(limit);
        Ok(found)
    }

    /// Returns the text of each passage that may be shown.
    pub(crate) fn passages(
        &self,
        neighbours: &[Neighbour],
    ) -> Result<Vec<PassageHit>, SearchError> {
        let keys: Vec<Key> = neighbours.iter().map(|neighbour| neighbour.key).collect();
        let (mut files, mut hits) = (BTreeMap::new(), Vec::new());
        for (neighbour, found) in neighbours.iter().zip(self.visible(&keys)?) {
            let Some(found) = found else { continue };
            let (text, passages): &(String, Vec<Passage>) = match files.entry(neighbour.key) {
                Entry::Occupied(known) => known.into_mut(),
                Entry::Vacant(unknown) => {
                    let parts = self.indexed_text(neighbour.key, &found)?;
                    let record = neighbour.index.record(neighbour.key).unwrap_or_default();
                    let text = parts.into_iter().map(|part| part.text).collect();
                    unknown.insert((text, postcard::from_bytes(&record).unwrap_or_default()))
                }
            };
            // Either is missing if the file has just changed.
            let Some(passage) = passages.get(neighbour.passage as usize) else { continue };
            // The vectors may be those of an earlier extraction.
            let range =
                text.floor_char_boundary(passage.start)..text.floor_char_boundary(passage.end);
            let Some(own) = text.get(range.clone()).filter(|it| !it.is_empty()) else { continue };
            let cells = earlier_cells(&text[..range.start]);
            hits.push(PassageHit {
                version: current_version(&found),
                found,
                text: [cells, own].concat(),
                start: passage.start - cells.len(),
                index: neighbour.passage,
                page: passage.page,
                section: passage.section.clone(),
                score: neighbour.similarity,
            });
        }
        Ok(hits)
    }

    /// Returns the closest passages of files without an excluded word, for fusion with `matches`.
    /// Returns `None` if there is no working model or vector store.
    pub(crate) fn nearest_for(
        &self,
        matches: &Matches,
        vectors: &[QueryVector],
        limit: usize,
    ) -> Option<Vec<Neighbour>> {
        let nearest = self.nearest(vectors, limit).inspect_err(|error| self.engine.report(error));
        let mut nearest = nearest.ok().filter(|_| !vectors.is_empty())?;
        nearest.retain(|neighbour| !matches.excludes(neighbour.key));
        Some(nearest)
    }

    /// Returns one page of items, ranked by keywords and, if there are vectors, by meaning.
    fn rank(
        &self,
        query: &Query,
        vectors: &[QueryVector],
        alpha: f32,
    ) -> Result<ItemHits, SearchError> {
        // A query that may wait for a vector store holds no slot.
        let is_large = vectors.is_empty() && self.keys.len() > LARGE_QUERY_KEYS;
        let _slot = is_large.then(|| self.engine.query_slots.acquire());
        let (mut matches, end) = (self.matches(query)?, query.offset + query.limit);
        if let Some(test) = self.tenant.state.blocking_read().catalog.entry_test(&query.filter) {
            matches.retain(test);
        }
        let nearest = (!vectors.is_empty())
            .then(|| self.nearest_for(&matches, vectors, FUSION_PASSAGES))
            .flatten();
        let is_semantic = nearest.is_some();
        let (mut best, mut seen) = (nearest.unwrap_or_default(), BTreeSet::new());
        best.retain(|neighbour| seen.insert(neighbour.key));
        best.truncate(FUSION_DEPTH);
        let mut total =
            matches.total() + best.iter().filter(|it| !matches.contains(it.key)).count();
        let ranked = if best.is_empty() {
            self.top(&matches, end)
        } else {
            let semantic = best.iter().map(|it| Hit { key: it.key, score: it.similarity });
            let keyword = self.top(&matches, end.max(FUSION_DEPTH));
            let fused = fuse_pages(&keyword, semantic.collect(), alpha);
            if alpha < 1.0 { put_exact_first(fused, &matches) } else { fused }
        };
        let page: Vec<Hit> = ranked.into_iter().take(end).skip(query.offset).collect();
        let keys: Vec<Key> = page.iter().map(|hit| hit.key).collect();
        best.retain(|neighbour| keys.contains(&neighbour.key));
        let passages = self.passages(&best)?.into_iter();
        let mut passages: BTreeMap<_, _> = passages.map(|it| (it.found.id, it)).collect();
        let mut hits = Vec::new();
        for (hit, found) in page.into_iter().zip(self.visible(&keys)?) {
            let Some(found) = found else { continue };
            let passage = passages.remove(&found.id);
            match item_hit(&matches, hit, found, passage)? {
                Some(hit) => hits.push(hit),
                None => total -= 1,
            }
        }
        let suggestion = matches.suggestion::<SearchError>(|key| {
            Ok(self.visible(&[key])?.pop().flatten().map(|it| it.item.name.as_str().to_owned()))
        })?;
        Ok(ItemHits { hits, total, is_semantic, suggestion, pending_scans: 0 })
    }
}

/// Moves the items with the query's numbers and addresses to the front, because a model takes one
/// number for another. Scores stay between 0 and 1.
fn put_exact_first(mut hits: Vec<Hit>, matches: &Matches) -> Vec<Hit> {
    hits.sort_by_key(|hit| std::cmp::Reverse(matches.exactness(hit.key)));
    let tiers = hits.first().map_or(0, |best| matches.exactness(best.key)) + 1;
    for hit in &mut hits {
        hit.score = (hit.score + matches.exactness(hit.key) as f32) / tiers as f32;
    }
    hits
}

/// Fuses the head of the keyword ranking and appends its tail, so that the order does not depend
/// on which page is requested.
fn fuse_pages(keyword: &[Hit], semantic: Vec<Hit>, alpha: f32) -> Vec<Hit> {
    let (head, tail) = keyword.split_at(keyword.len().min(FUSION_DEPTH));
    let mut fused = fuse(head, &semantic, alpha);
    let semantic: BTreeSet<Key> = semantic.into_iter().map(|hit| hit.key).collect();
    let tail = tail.iter().filter(|hit| !semantic.contains(&hit.key));
    fused.extend(tail.map(|hit| Hit { key: hit.key, score: 0.0 }));
    fused
}

/// Takes the text before a passage, and returns the start of the table row in which the passage
/// begins. Without it, the first values would appear in other columns.
fn earlier_cells(before: &str) -> &str {
    const BYTES_MAX: usize = 500;
    let line = before.rsplit('\n').next().unwrap_or_default();
    if line.len() <= BYTES_MAX && line.contains('\t') { line } else { "" }
}

#[cfg(test)]
mod tests {
    use super::earlier_cells;

    #[test]
    fn a_passage_starts_with_the_first_column() {
        for (before, cells) in [("a\n\t\t", "\t\t"), ("a\tb ", "a\tb "), ("a\tb\nprose ", "")] {
            assert_eq!(earlier_cells(before), cells);
        }
        assert_eq!(earlier_cells(&"a\t".repeat(300)), "");
    }
}
