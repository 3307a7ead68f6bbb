//! Selects passages for a language model's prompt, within a token budget.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use api_ops::Call;
use api_ops::meta::query::catalog::Visible;
use api_search::{Context, PassageHit, Query, SearchError};
use api_search_embed::estimate_tokens;
use api_search_index::{Hit, Matches, TextMatch};

use crate::engine::Engine;
use crate::query::{QueryVector, Scope, again};
use crate::shorten::shorten;
use crate::text_version::current_version;

/// The tokens of a typical passage. The budget divided by it gives the number of candidates.
const PASSAGE_TOKENS: usize = 100;
const CANDIDATES_MIN: usize = 20;
const CANDIDATES_MAX: usize = 400;
/// The length of a passage that is found by keywords, in bytes.
const WINDOW_BYTES: usize = 1_000;
/// The most such passages of one file.
const WINDOWS_MAX: usize = 3;
/// A passage that adds fewer bytes to those already selected, and no match, is a duplicate.
const NEW_BYTES_MIN: usize = 80;

impl Engine {
    pub(crate) async fn context(
        self: &Arc<Self>,
        call: &Call,
        query: Query,
    ) -> Result<Context, SearchError> {
        let (vectors, pending_scans) = self.prepare_hybrid(call, &query).await?;
        let filter = query.filter.clone();
        let select = move |scope: &Scope<'_>| {
            let matches = scope.matches(&query)?;
            let (candidates, is_semantic) = scope.candidates(&query, &matches, &vectors)?;
            let budget = u32::try_from(query.limit).unwrap_or(u32::MAX);
            Ok(Context { is_semantic, pending_scans, ..pack(candidates, &matches, budget) })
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
        matches: &Matches,
        vectors: &[QueryVector],
    ) -> Result<(Vec<PassageHit>, bool), SearchError> {
        let count = (query.limit / PASSAGE_TOKENS).clamp(CANDIDATES_MIN, CANDIDATES_MAX);
        let nearest = self.nearest_for(matches, vectors, count);
        let is_semantic = nearest.is_some();
        let mut passages = self.passages(&nearest.unwrap_or_default())?;
        let weight = if passages.is_empty() { 1.0 } else { 0.5 };
        let top = self.top(matches, count);
        let relative = |score: f32, best: f32| (score / best.max(f32::EPSILON)).clamp(0.0, 1.0);
        let keys: Vec<_> = top.iter().map(|hit| hit.key).collect();
        let (mut file_scores, mut windows) = (BTreeMap::new(), Vec::new());
        for (hit, found) in top.iter().zip(self.visible(&keys)?) {
            let Some(found) = found else { continue };
            let score = weight * relative(hit.score, top[0].score);
            file_scores.insert(found.id, score);
            // A model takes one number for another, so an exact match needs no similarity.
            let score = if matches.exactness(hit.key) > 0 { score / weight } else { score };
            windows.extend(self.windows(matches, Hit { score, ..*hit }, &found)?);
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
        let (parts, version) = (self.indexed_text(hit.key, found)?, current_version(found));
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

/// Takes passages in order while they fit. Text that is already selected is left out. If the first
/// passage does not fit, it is shortened around its matches.
fn pack(candidates: Vec<PassageHit>, matches: &Matches, budget: u32) -> Context {
    let mut context = Context {
        passages: Vec::new(),
        tokens: 0,
        is_truncated: false,
        is_semantic: false,
        pending_scans: 0,
    };
    let mut texts = BTreeSet::new();
    for mut passage in candidates {
        if !texts.insert(passage.text.trim().to_owned())
            || !trim(&mut passage, &context.passages, matches)
        {
            continue;
        }
        if estimate_tokens(&passage.text) > budget - context.tokens {
            context.is_truncated = true;
            if !context.passages.is_empty() {
                continue;
            }
            let kept = shorten(&passage.text, &matches.find_in(&passage.text), budget);
            narrow(&mut passage, kept);
        }
        if !passage.text.trim().is_empty() {
            context.tokens += estimate_tokens(&passage.text);
            context.passages.push(passage);
        }
    }
    context
}

fn narrow(passage: &mut PassageHit, kept: Range<usize>) {
    passage.start += kept.start;
    passage.text = passage.text.get(kept).unwrap_or_default().to_owned();
}

/// Cuts off what overlaps selected passages of the same file. Returns whether enough is left.
fn trim(passage: &mut PassageHit, selected: &[PassageHit], matches: &Matches) -> bool {
    let length = passage.text.len();
    let offset = |at: usize| at.saturating_sub(passage.start).min(length);
    let same_file = selected.iter().filter(|other| other.found.id == passage.found.id);
    let overlaps = same_file.map(|it| offset(it.start)..offset(it.start + it.text.len()));
    let overlaps: Vec<_> = overlaps.filter(|overlap| !overlap.is_empty()).collect();
    if overlaps.is_empty() {
        return true;
    }
    let Some(kept) = remainder(length, overlaps, &matches.find_in(&passage.text)) else {
        return false;
    };
    narrow(passage, kept);
    true
}

/// Chooses a stretch between the overlaps: the first with a term that they lack, or else the first
/// that is long enough.
fn remainder(
    length: usize,
    mut overlaps: Vec<Range<usize>>,
    matches: &[TextMatch],
) -> Option<Range<usize>> {
    let has = |range: &Range<usize>, found: &TextMatch| range.contains(&found.range.start);
    let shown = matches.iter().filter(|found| overlaps.iter().any(|range| has(range, found)));
    let shown: BTreeSet<usize> = shown.map(|found| found.term).collect();
    overlaps.sort_by_key(|overlap| overlap.start);
    overlaps.push(length..length);
    let (mut gaps, mut start) = (Vec::new(), 0);
    for overlap in overlaps {
        gaps.push(start..overlap.start);
        start = start.max(overlap.end);
    }
    let adds_term =
        |gap: &&Range<usize>| matches.iter().any(|it| has(gap, it) && !shown.contains(&it.term));
    let long = gaps.iter().find(|gap| gap.len() >= NEW_BYTES_MIN);
    gaps.iter().find(adds_term).or(long).cloned()
}

#[cfg(test)]
mod tests {
    use super::{TextMatch, remainder};

    #[test]
    fn removing_an_overlap_keeps_a_new_match() {
        let at = |start: usize| TextMatch { range: start..start + 5, term: 0, weight: 1.0 };
        let kept = |matches: &[TextMatch]| remainder(320, vec![200..300, 100..200], matches);
        assert_eq!(kept(&[at(310)]), Some(300..320));
        assert_eq!(kept(&[at(150), at(310)]), Some(0..100));
        assert_eq!(remainder(320, vec![0..200, 200..300], &[]), None);
    }
}
