//! Finds all terms of a name or a text in one pass over its words.

use std::ops::Range;

use super::fold::{fold_into, transcribe};
use super::grammar::Stemmers;
use super::tokenizer::{JOINED_WORDS_MAX, NEXT_WORD, OTHER_SPELLING};
use super::vocabulary;
use super::words::{Split, Words, are_joined};

/// The number of words between two checkpoints.
pub(super) const CHECKPOINT_WORDS: u32 = 1024;
/// Folding and stemming dominate indexing time unless their results are cached.
const CACHE_SLOTS_MAX: usize = 1 << 16;
/// The longest word or stem in the cache. A slot then fills one line of the processor's cache.
const CACHED_BYTES_MAX: usize = 29;

pub(super) struct Terms {
    /// The folded stem of every word and of its other spellings, for a
    /// [`StemTokenizer`](super::tokenizer::StemTokenizer).
    pub(super) stems: String,
    /// The terms without positions, separated by spaces. Most words are there only once.
    pub(super) vocabulary: String,
    /// The offset of every [`CHECKPOINT_WORDS`]th word.
    pub(super) checkpoints: Vec<usize>,
}

#[derive(Clone, Copy, Default)]
#[repr(align(64))]
struct Slot {
    word: [u8; CACHED_BYTES_MAX],
    word_bytes: u8,
    stem: [u8; CACHED_BYTES_MAX],
    stem_bytes: u8,
    /// The number of the last text whose vocabulary has the word.
    listed_in: u32,
}

pub(super) struct Analyzer {
    stemmers: Stemmers,
    /// Words as they are written, direct-mapped by hash.
    cache: Vec<Slot>,
    /// Estimates the words seen so far.
    words: usize,
    /// The number of the current text, from 1.
    text_number: u32,
    folded: String,
}

impl Analyzer {
    pub(super) fn new() -> Self {
        let stemmers = Stemmers::new();
        Self { stemmers, cache: Vec::new(), words: 0, text_number: 0, folded: String::new() }
    }

    pub(super) fn analyze(&mut self, text: &str, split: Split) -> Terms {
        // An analyzer lives for one commit, which often holds a single short document.
        // Growing moves words to other slots, so the cache grows rarely.
        self.words = (self.words + text.len() / 8 + 1).min(CACHE_SLOTS_MAX);
        self.cache.resize(self.words.next_power_of_two(), Slot::default());
        self.text_number += 1;
        let mut stems = Vec::with_capacity(text.len() + CACHED_BYTES_MAX);
        let (mut listed, mut checkpoints) = (String::new(), Vec::new());
        // The last word, and those that are joined to it.
        let mut chain: Vec<Range<usize>> = Vec::new();
        let mut joined = String::new();
        for (position, range) in Words::new(text, split).enumerate() {
            if position.is_multiple_of(CHECKPOINT_WORDS as usize) {
                checkpoints.push(range.start);
            }
            self.add_word(&text[range.clone()], &mut stems, &mut listed);
            if !chain.last().is_some_and(|last| are_joined(text, last, &range)) {
                chain.clear();
            } else if chain.len() == JOINED_WORDS_MAX {
                chain.remove(0);
            }
            chain.push(range);
            for count in 2..chain.len() + 1 {
                joined.clear();
                joined.extend(chain[chain.len() - count..].iter().map(|part| &text[part.clone()]));
                self.push_stem(&joined, &mut stems);
                // The count completes the term, as in `joined_term`.
                stems.extend([count as u8, OTHER_SPELLING + count as u8 - 1]);
            }
        }
        vocabulary::add_addresses(text, &mut listed);
        let stems = String::from_utf8(stems).expect("stems are strings, with ASCII between them");
        Terms { stems, vocabulary: listed, checkpoints }
    }

    fn add_word(&mut self, word: &str, stems: &mut Vec<u8>, listed: &mut String) {
        let (start, text_number) = (stems.len(), self.text_number);
        let slot = self.push_stem(word, stems);
        if slot
            .is_none_or(|slot| std::mem::replace(&mut slot.listed_in, text_number) != text_number)
        {
            vocabulary::add_word(word, &mut self.folded, listed);
        }
        let end = stems.len();
        stems.push(NEXT_WORD);
        if let Some(other) = transcribe(word) {
            self.push_stem(&other, stems);
            if stems[start..end] == stems[end + 1..] {
                stems.truncate(end + 1);
            } else {
                stems.push(OTHER_SPELLING);
            }
        }
    }

    /// Appends the folded stem of a word. Returns the word's slot, if it has one.
    fn push_stem(&mut self, word: &str, stems: &mut Vec<u8>) -> Option<&mut Slot> {
        let Self { stemmers, cache, folded, .. } = self;
        // No stemmer changes a number, and numbers would displace the words in the cache.
        if word.starts_with(|first: char| first.is_ascii_digit()) {
            fold_into(word, folded);
            stems.extend_from_slice(folded.as_bytes());
            return None;
        }
        let fnv = |hash: u32, byte: u8| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
        let place = word.bytes().fold(0x811C_9DC5, fnv) as usize & (cache.len() - 1);
        let slot = &mut cache[place];
        if slot.word[..usize::from(slot.word_bytes)] != *word.as_bytes() {
            fold_into(word, folded);
            let stem = stemmers.stem(folded);
            if word.len().max(stem.len()) > CACHED_BYTES_MAX {
                stems.extend_from_slice(stem.as_bytes());
                return None;
            }
            slot.word[..word.len()].copy_from_slice(word.as_bytes());
            slot.stem[..stem.len()].copy_from_slice(stem.as_bytes());
            (slot.word_bytes, slot.stem_bytes) = (word.len() as u8, stem.len() as u8);
            slot.listed_in = 0;
        }
        // Copying a fixed number of bytes is faster than copying fewer.
        let end = stems.len() + usize::from(slot.stem_bytes);
        stems.extend_from_slice(&slot.stem);
        stems.truncate(end);
        Some(slot)
    }
}
