//! Selects passages for a language model's prompt, within a token budget.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use api_ops::Call;
use api_ops::meta::query::catalog::Visible;
use api_search::{Context, PassageHit, Query, SearchError};
use api_search_embed::estimate_tokens;
use api_search_index::{Hit, Matches};

use crate::engine::Engine;
use crate::query::{QueryVector, Scope, again};

/// The tokens of a typical passage. The budget divided by it gives the number of candidates.
const PASSAGE_TOKENS: usize = 100;
const CANDIDATES_MIN: usize = 20;
const CANDIDATES_MAX: usize = 400;
/// The length of a passage that is found by keywords, in bytes.
const WINDOW_BYTES: usize = 1_000;
/// The most such passages of one file.
const WINDOWS_MAX: usize = 3;
/// A passage that adds fewer bytes to those already selected is a duplicate.
const NEW_BYTES_MIN: usize = 80;

impl Engine {
    pub(crate) async fn context(
        self: &Arc<Self>,
        call: &Call,
        query: Query,
    ) -> Result<Context, SearchError> {
        let (vectors, filter) = (self.prepare_hybrid(call, &query).await?, query.filter.clone());
        let select = move |scope: &Scope<'_>| {
            let (candidates, is_semantic) = scope.candidates(&query, &vectors)?;
            let budget = u32::try_from(query.limit).unwrap_or(u32::MAX);
            Ok(Context { is_semantic, ..pack(candidates, budget) })
        };
        self.scoped(&again(call), &filter, select).await
    }
}

impl Scope<'_> {
    /// Returns passages, best first, and whether meaning contributed. A passage's score is the mean
    /// of its own similarity and its file's keyword score, both relative to the best.
    fn candidates(
        &self,
        query: &Query,
        vectors: &[QueryVector],
    ) -> Result<(Vec<PassageHit>, bool), SearchError> {
        let count = (query.limit / PASSAGE_TOKENS).clamp(CANDIDATES_MIN, CANDIDATES_MAX);
        let matches = self.matches(&query.text)?;
        let nearest = self.nearest_for(&matches, vectors, count);
        let is_semantic = nearest.is_some();
        let mut passages = self.passages(&nearest.unwrap_or_default())?;
        let weight = if passages.is_empty() { 1.0 } else { 0.5 };
        let top = self.top(&matches, count);
        let relative = |score: f32, best: f32| (score / best.max(f32::EPSILON)).clamp(0.0, 1.0);
        let keys: Vec<_> = top.iter().map(|hit| hit.key).collect();
        let (mut file_scores, mut windows) = (BTreeMap::new(), Vec::new());
        for (hit, found) in top.iter().zip(self.visible(&keys)?) {
            let Some(found) = found else { continue };
            let score = weight * relative(hit.score, top[0].score);
            file_scores.insert(found.id, score);
            // A model takes one number for another, so an exact match needs no similarity.
            let score = if matches.exactness(hit.key) > 0 { score / weight } else { score };
            windows.extend(self.windows(&matches, Hit { score, ..*hit }, &found)?);
        }
        let best = passages.first().map_or(1.0, |passage| passage.score);
        for passage in &mut passages {
            let keywords = file_scores.get(&passage.found.id).copied().unwrap_or_default();
            passage.score = keywords + (1.0 - weight) * relative(passage.score, best);
        }
        passages.extend(windows);
        passages.sort_by(|a, b| b.score.total_cmp(&a.score));
        Ok((passages, is_semantic))
    }

    /// Returns the stretches of a file that have the most of the query's words. If only the name
    /// matches, that is the start of the file.
    fn windows(
        &self,
        matches: &Matches,
        hit: Hit,
        found: &Visible,
    ) -> Result<Vec<PassageHit>, SearchError> {
        let words: BTreeSet<String> =
            matches.highlight(hit.key)?.map_or_else(BTreeSet::new, |it| {
                it.ranges.iter().map(|range| it.text[range.clone()].to_lowercase()).collect()
            });
        let (parts, version) = self.indexed_text(hit.key, found)?;
        let (mut windows, mut start) = (Vec::new(), 0);
        for part in &parts {
            let mut rest = part.text.as_str();
            while !rest.is_empty() {
                let text = head(rest, WINDOW_BYTES);
                let lower = text.to_lowercase();
                let count = words.iter().filter(|word| lower.contains(*word)).count();
                if count > 0 || (words.is_empty() && windows.is_empty()) {
                    windows.push((count, start, part.page, text));
                }
                (start, rest) = (start + text.len(), &rest[text.len()..]);
            }
        }
        windows.sort_by_key(|(count, ..)| std::cmp::Reverse(*count));
        let mut score = hit.score * 2.0;
        let best = windows.into_iter().take(WINDOWS_MAX).map(|(_, start, page, text)| {
            score /= 2.0;
            let (found, text) = (found.clone(), text.to_owned());
            PassageHit { found, version, text, start, index: 0, page, section: None, score }
        });
        Ok(best.collect())
    }
}

/// Returns at most `bytes` of the start of a text, up to a line, sentence or word if one is near.
fn head(text: &str, bytes: usize) -> &str {
    if text.len() <= bytes {
        return text;
    }
    let head = &text[..text.floor_char_boundary(bytes)];
    let ends = ["\n", ". ", " "].map(|mark| head.rfind(mark).map(|at| at + mark.len()));
    ends.into_iter().flatten().find(|end| *end > bytes / 2).map_or(head, |end| &head[..end])
}

/// Takes passages in order while they fit. Text that is already selected is left out.
fn pack(candidates: Vec<PassageHit>, budget: u32) -> Context {
    let mut context =
        Context { passages: Vec::new(), tokens: 0, is_truncated: false, is_semantic: false };
    let mut texts = BTreeSet::new();
    for mut passage in candidates {
        if !texts.insert(passage.text.trim().to_owned()) || !trim(&mut passage, &context.passages) {
            continue;
        }
        if estimate_tokens(&passage.text) > budget - context.tokens {
            context.is_truncated = true;
            if !context.passages.is_empty() {
                continue;
            }
            while estimate_tokens(&passage.text) > budget && !passage.text.is_empty() {
                passage.text = head(&passage.text, passage.text.len() * 9 / 10).to_owned();
            }
        }
        if !passage.text.trim().is_empty() {
            context.tokens += estimate_tokens(&passage.text);
            context.passages.push(passage);
        }
    }
    context
}

/// Cuts off what overlaps selected passages of the same file. Returns whether enough is left.
fn trim(passage: &mut PassageHit, selected: &[PassageHit]) -> bool {
    let (mut start, mut end) = (passage.start, passage.start + passage.text.len());
    for other in selected.iter().filter(|other| other.found.id == passage.found.id) {
        let other_end = other.start + other.text.len();
        if other.start <= start && start < other_end {
            start = other_end.min(end);
        } else if start < other.start && other.start < end {
            end = other.start;
        }
    }
    if end - start == passage.text.len() {
        return true;
    }
    let rest = passage.text.get(start - passage.start..end - passage.start).unwrap_or_default();
    (passage.text, passage.start) = (rest.to_owned(), start);
    passage.text.len() >= NEW_BYTES_MIN
}
