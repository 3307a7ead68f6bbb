//! A Unigram tokenizer with a compact vocabulary.
//!
//! The one in `tokenizers` builds a trie with a hash table in every node, which takes hundreds of
//! megabytes for a multilingual vocabulary. This one searches a sorted list.

use std::ops::Range;

use serde::Deserialize;
use tokenizers::{
    Encoding, Normalizer, NormalizerWrapper, OffsetType, PreTokenizedString, PreTokenizer,
    PreTokenizerWrapper, Token,
};

/// SentencePiece scores an unknown character this much below the rarest piece.
const UNKNOWN_PENALTY: f32 = 10.0;

/// The parts of `tokenizer.json` that are used.
#[derive(Deserialize)]
struct TokenizerFile {
    normalizer: NormalizerWrapper,
    pre_tokenizer: PreTokenizerWrapper,
    model: ModelSection,
}

#[derive(Deserialize)]
struct ModelSection {
    unk_id: u32,
    vocab: Vec<(Box<str>, f32)>,
}

struct Piece {
    text: Box<str>,
    id: u32,
    /// The logarithm of its probability.
    score: f32,
}

pub(crate) struct UnigramTokenizer {
    normalizer: NormalizerWrapper,
    pre_tokenizer: PreTokenizerWrapper,
    /// Sorted by text.
    pieces: Vec<Piece>,
    unknown: Piece,
}

impl UnigramTokenizer {
    pub(crate) fn parse(json: &[u8]) -> serde_json::Result<Self> {
        let TokenizerFile { normalizer, pre_tokenizer, model } = serde_json::from_slice(json)?;
        let pieces = (0..).zip(model.vocab).map(|(id, (text, score))| Piece { text, id, score });
        // Markers such as `<s>` have the score 0. In a document, they are ordinary text.
        let mut pieces: Vec<Piece> = pieces.filter(|piece| piece.score < 0.0).collect();
        pieces.sort_unstable_by(|left, right| left.text.cmp(&right.text));
        let score = pieces.iter().map(|piece| piece.score).fold(0.0, f32::min) - UNKNOWN_PENALTY;
        let unknown = Piece { text: Box::default(), id: model.unk_id, score };
        Ok(Self { normalizer, pre_tokenizer, pieces, unknown })
    }

    /// Returns the ids and byte offsets of a text's tokens, without markers.
    pub(crate) fn encode(&self, text: &str) -> tokenizers::Result<Encoding> {
        let mut words = PreTokenizedString::from(text);
        words.normalize(|text| self.normalizer.normalize(text))?;
        self.pre_tokenizer.pre_tokenize(&mut words)?;
        words.tokenize(|word| Ok(self.segment(word.get())))?;
        words.into_encoding(None, 0, OffsetType::Byte)
    }

    /// Returns the most probable pieces of a word, by the Viterbi algorithm.
    fn segment(&self, word: &str) -> Vec<Token> {
        // For each offset, the best path that ends there: its score, and its last start and id.
        let mut paths = vec![(f64::NEG_INFINITY, 0, 0); word.len() + 1];
        paths[0].0 = 0.0;
        let mut extend = |Range { start, end }: Range<usize>, piece: &Piece| {
            let score = paths[start].0 + f64::from(piece.score);
            if score > paths[end].0 {
                paths[end] = (score, start, piece.id);
            }
        };
        for (start, first) in word.char_indices() {
            extend(start..start + first.len_utf8(), &self.unknown);
            let mut rest = self.pieces.as_slice();
            for end in (start + 1..=word.len()).filter(|end| word.is_char_boundary(*end)) {
                let prefix = &word[start..end];
                rest = &rest[rest.partition_point(|piece| *piece.text < *prefix)..];
                match rest.first() {
                    Some(piece) if *piece.text == *prefix => extend(start..end, piece),
                    Some(piece) if piece.text.starts_with(prefix) => {}
                    _ => break,
                }
            }
        }
        let (mut tokens, mut end) = (Vec::<Token>::new(), word.len());
        while end > 0 {
            let (_, start, id) = paths[end];
            match tokens.last_mut() {
                Some(next) if id == self.unknown.id && next.id == id => next.offsets.0 = start,
                _ => tokens.push(Token::new(id, String::new(), (start, end))),
            }
            end = start;
        }
        tokens.reverse();
        tokens
    }
}
