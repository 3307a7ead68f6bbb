//! Splits a document into passages that fit a model, and estimates token counts.

use api_search_types::{Document, Passage, Segment};

/// Part of every vector space. Raise it when the same document would be split differently.
pub(crate) const SPLIT_VERSION: u32 = 1;
/// The most tokens of a passage. MiniLM reads 256, including its markers and a prefix.
pub(crate) const PASSAGE_TOKENS_MAX: usize = 248;
/// The most bytes of a passage or query. Cohere on Bedrock accepts 2,048 characters.
pub(crate) const PASSAGE_BYTES_MAX: usize = 2_000;
/// The most passages of one document. Later text is found by keyword only.
pub(crate) const PASSAGES_MAX: usize = 2_000;
/// The tokens that a passage repeats from the previous one, so that a cut loses no context.
const OVERLAP_TOKENS: usize = 32;
/// Where to end a passage, from best to worst.
const BOUNDARIES: [&[&str]; 4] =
    [&["\n\n"], &[". ", ".\n", "? ", "! ", "。", "！", "？"], &["\n"], &[" ", "\t"]];

/// Estimates the tokens of a text for a model whose tokenizer is unknown.
pub fn estimate_tokens(text: &str) -> u32 {
    u32::try_from(estimate_token_starts(text).len()).unwrap_or(u32::MAX)
}

/// A token is up to six ASCII letters, three digits, two other letters, or one other character.
pub(crate) fn estimate_token_starts(text: &str) -> Vec<usize> {
    const TOKEN_WEIGHT: u8 = 6;
    let mut starts = Vec::new();
    let mut room = 0;
    for (offset, c) in text.char_indices() {
        let weight = match c {
            _ if c.is_whitespace() => {
                room = 0;
                continue;
            }
            'a'..='z' | 'A'..='Z' => 1,
            '0'..='9' => 2,
            ..='\u{7ff}' if c.is_alphabetic() => 3,
            _ => TOKEN_WEIGHT,
        };
        if weight > room {
            starts.push(offset);
            room = TOKEN_WEIGHT;
        }
        room -= weight;
    }
    starts
}

/// `token_starts` returns the ascending byte offsets at which the tokens of a text start.
pub(crate) fn split(
    document: &Document,
    token_starts: impl Fn(&str) -> Vec<usize>,
) -> Vec<Passage> {
    let text = document.text.as_str();
    let opening = Segment { start: 0, page: None, section: None };
    let segments = std::iter::once(&opening).chain(&document.segments);
    let ends = document.segments.iter().map(|segment| segment.start).chain([text.len()]);
    let mut passages = Vec::new();
    for (segment, end) in segments.zip(ends) {
        let mut rest = text.get(segment.start..end).unwrap_or_default().trim_start();
        while !rest.is_empty() && passages.len() < PASSAGES_MAX {
            let (length, tokens, advance) = cut(rest, &token_starts);
            let (start, content) = (end - rest.len(), rest[..length].trim_end());
            if content.contains(char::is_alphanumeric) {
                passages.push(Passage {
                    start,
                    end: start + content.len(),
                    page: segment.page,
                    section: segment.section.clone(),
                    tokens: u32::try_from(tokens).unwrap_or(u32::MAX),
                });
            }
            rest = rest[advance..].trim_start();
        }
    }
    passages
}

/// Returns the length and the tokens of the first passage, and the offset of the next.
fn cut(text: &str, token_starts: impl Fn(&str) -> Vec<usize>) -> (usize, usize, usize) {
    let window = &text[..text.floor_char_boundary(PASSAGE_BYTES_MAX)];
    let starts = token_starts(window);
    let limit = starts.get(PASSAGE_TOKENS_MAX).map_or(window.len(), |start| (*start).max(1));
    let fitting = &window[..window.ceil_char_boundary(limit)];
    if text[fitting.len()..].trim_start().is_empty() {
        return (fitting.len(), starts.len(), text.len());
    }
    let boundary = BOUNDARIES.iter().find_map(|marks| {
        let ends = marks.iter().filter_map(|mark| Some(fitting.rfind(mark)? + mark.len()));
        ends.max().filter(|end| *end > fitting.len() * 2 / 3)
    });
    let length = boundary.unwrap_or(fitting.len());
    let tokens = starts.partition_point(|start| *start < length);
    let overlap = starts[tokens.saturating_sub(OVERLAP_TOKENS)..tokens].iter().copied();
    let starts_word = |start: &usize| {
        *start > length / 2
            && text.get(..*start).is_some_and(|before| {
                before.ends_with(|last: char| last.is_whitespace() || last >= '\u{2e80}')
            })
    };
    (length, tokens, overlap.into_iter().find(starts_word).unwrap_or(length))
}
