//! Shortens a passage to a token budget, around what matches the query.

use std::collections::BTreeMap;
use std::ops::Range;

use api_search_embed::estimate_tokens;
use api_search_index::TextMatch;

/// A text, divided at the places where it may be cut.
struct Pieces {
    ranges: Vec<Range<usize>>,
    /// The tokens before each piece, and then those of all pieces.
    sums: Vec<u32>,
}

impl Pieces {
    /// Divides at white space. What then exceeds the budget, such as a URL or Chinese text, is
    /// divided between words, and a word that still does between characters.
    fn new(text: &str, budget: u32) -> Self {
        let is_letter = |it: char| it.is_alphanumeric() && it <= '\u{7ff}';
        let joins: [&dyn Fn(char) -> bool; 3] =
            [&|it: char| !it.is_whitespace(), &is_letter, &|_: char| false];
        let mut ranges: Vec<Range<usize>> = std::iter::once(0..text.len()).collect();
        for (level, joins) in joins.into_iter().enumerate() {
            for range in std::mem::take(&mut ranges) {
                if level > 0 && estimate_tokens(&text[range.clone()]) <= budget {
                    ranges.push(range);
                    continue;
                }
                let mut is_open = false;
                for (offset, character) in text[range.clone()].char_indices() {
                    let start = range.start + offset;
                    let end = start + character.len_utf8();
                    match ranges.last_mut() {
                        Some(last) if is_open && joins(character) => last.end = end,
                        _ if character.is_whitespace() => {}
                        _ => ranges.push(start..end),
                    }
                    is_open = joins(character);
                }
            }
        }
        let mut sums = vec![0];
        for range in &ranges {
            sums.push(sums[sums.len() - 1] + estimate_tokens(&text[range.clone()]));
        }
        Self { ranges, sums }
    }

    fn tokens(&self, pieces: Range<usize>) -> u32 {
        self.sums[pieces.end] - self.sums[pieces.start]
    }

    /// Returns the pieces that overlap these bytes.
    fn covering(&self, bytes: &Range<usize>) -> Range<usize> {
        let start = self.ranges.partition_point(|piece| piece.end <= bytes.start);
        start..self.ranges.partition_point(|piece| piece.start < bytes.end)
    }

    /// Returns the run of pieces within the budget whose distinct terms weigh most. A term counts
    /// less the more often the text has it. If no match fits, the run is empty and at the first.
    fn best_run(&self, matches: &[TextMatch], budget: u32) -> Range<usize> {
        let mut counts = BTreeMap::<usize, f32>::new();
        for found in matches {
            *counts.entry(found.term).or_default() += 1.0;
        }
        let covered: Vec<_> = matches.iter().map(|found| self.covering(&found.range)).collect();
        let start = covered.first().map_or(0, |pieces| pieces.start);
        let (mut best, mut best_weight) = (start..start, 0.0);
        for (first, head) in covered.iter().enumerate() {
            if first > 0 && covered[first - 1].start == head.start {
                continue;
            }
            let (mut unseen, mut end, mut weight) = (counts.clone(), head.start, 0.0);
            for (found, pieces) in matches[first..].iter().zip(&covered[first..]) {
                if unseen.is_empty() || self.tokens(head.start..pieces.start) > budget {
                    break;
                }
                if self.tokens(head.start..pieces.end) <= budget
                    && let Some(count) = unseen.remove(&found.term)
                {
                    (end, weight) = (end.max(pieces.end), weight + found.weight / count);
                }
            }
            if weight > best_weight {
                (best, best_weight) = (head.start..end, weight);
            }
        }
        best
    }
}

/// Returns the bytes of a text to keep: its best matches with the words on both sides, or its start
/// if nothing matches. `matches` must be ordered by their start.
pub(crate) fn shorten(text: &str, matches: &[TextMatch], budget: u32) -> Range<usize> {
    let pieces = Pieces::new(text, budget);
    let Range { mut start, mut end } = pieces.best_run(matches, budget);
    // A match that is too long fills the budget with its start.
    let grows_left = start < end;
    loop {
        let length = end - start;
        if end < pieces.ranges.len() && pieces.tokens(start..end + 1) <= budget {
            end += 1;
        }
        if grows_left && start > 0 && pieces.tokens(start - 1..end) <= budget {
            start -= 1;
        }
        if end - start == length {
            break;
        }
    }
    if start == end { 0..0 } else { pieces.ranges[start].start..pieces.ranges[end - 1].end }
}

#[cfg(test)]
mod tests {
    use api_search_embed::estimate_tokens;
    use api_search_index::TextMatch;
    use proptest::prelude::{ProptestConfig, prop_assert, proptest};
    use proptest::test_runner::RngSeed;

    use super::shorten;

    fn shortened<'a>(text: &'a str, terms: &[&str], budget: u32) -> &'a str {
        let mut matches = Vec::new();
        for (term, word) in terms.iter().enumerate() {
            let ranges = text.match_indices(word).map(|(at, _)| at..at + word.len());
            matches.extend(ranges.map(|range| TextMatch { range, term, weight: 1.0 }));
        }
        matches.sort_by_key(|found| found.range.start);
        &text[shorten(text, &matches, budget)]
    }

    #[test]
    fn the_rarest_terms_are_kept_or_else_the_start() {
        let text = "a b a b a b c key d e";
        assert_eq!(shortened(text, &["a", "b", "key"], 2), "key d");
        assert_eq!(shortened(text, &["key"], 3), "c key d");
        assert_eq!(shortened(text, &["c key d"], 2), "c key");
        assert_eq!(shortened(text, &[], 3), "a b a");
        assert_eq!(shortened("一二三四五六七八", &["六"], 3), "五六七");
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..Default::default() })]

        #[test]
        fn the_match_stays_among_entire_words(
            before in "([a-zé0-9]{1,6}[.,]?[ \n]{1,2}){0,60}",
            after in "([ \n]{1,2}[a-zé0-9]{1,6}[.,]?){0,60}",
            budget in 6u32..150,
        ) {
            let text = format!("{before}KEY42{after}");
            let kept = shortened(&text, &["KEY42"], budget);
            prop_assert!(kept.contains("KEY42") && estimate_tokens(kept) <= budget, "{kept}");
            let spaced = |text: &str| format!(" {} ", text.replace('\n', " "));
            prop_assert!(spaced(&text).contains(&spaced(kept)), "{kept}");
            prop_assert!(kept == text || estimate_tokens(kept) + 6 > budget, "{kept}");
        }

        #[test]
        fn any_text_keeps_its_match_within_the_budget(
            before in "[^Q]{0,80}", after in "[^Q]{0,80}", budget in 1u32..40,
        ) {
            let text = format!("{before}Q{after}");
            let kept = shortened(&text, &["Q"], budget);
            prop_assert!(kept.contains('Q') && estimate_tokens(kept) <= budget, "{kept:?}");
        }
    }
}
