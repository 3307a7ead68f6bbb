//! Parses a query: words, `"phrases"` and `-exclusions`. No text is a syntax error.

use super::words::{Stemmers, Words, fold, is_unspaced};

/// Bounds a query's work. Exclusions and phrases count first; further words are ignored.
const QUERY_TERMS_MAX: usize = 256;
/// In a longer query, which is probably a sentence, only the last word matches name prefixes.
const PREFIX_WORDS_MAX: usize = 4;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Occurrence {
    Excluded,
    Required,
    Optional,
}

/// A word, or a sequence of adjacent words.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Clause {
    pub(super) occurrence: Occurrence,
    /// Never empty.
    pub(super) stems: Vec<String>,
    /// Also matches names with a word that starts with this.
    pub(super) prefix: Option<String>,
}

fn is_quote(character: char) -> bool {
    matches!(character, '"' | '“' | '”' | '„')
}

pub(super) fn parse(query: &str) -> Vec<Clause> {
    let mut parser = Parser { stemmers: Stemmers::new(), clauses: Vec::new() };
    let mut rest = query.trim_start();
    while !rest.is_empty() {
        let (excluded, body) = match rest.strip_prefix('-') {
            Some(body) if body.starts_with(|c: char| c.is_alphanumeric() || is_quote(c)) => {
                (true, body)
            }
            _ => (false, rest),
        };
        let quoted = body.strip_prefix(is_quote).and_then(|inside| inside.split_once(is_quote));
        let (text, after) =
            quoted.unwrap_or_else(|| body.split_once(char::is_whitespace).unwrap_or((body, "")));
        match (excluded, quoted) {
            (true, _) => parser.add_phrase(Occurrence::Excluded, text),
            (false, Some(_)) => parser.add_phrase(Occurrence::Required, text),
            (false, None) => parser.add_words(text),
        }
        rest = after.trim_start();
    }
    parser.finish()
}

struct Parser {
    stemmers: Stemmers,
    clauses: Vec<Clause>,
}

impl Parser {
    /// Returns a word's folded form and its stem.
    fn analyse(&mut self, word: &str) -> (String, String) {
        let (mut folded, mut stem) = (String::new(), String::new());
        fold(word, &mut folded);
        self.stemmers.stem(&folded, &mut stem);
        (folded, stem)
    }

    fn add(&mut self, clause: Clause) {
        let is_same =
            |old: &Clause| old.occurrence == clause.occurrence && old.stems == clause.stems;
        if !clause.stems.is_empty() && !self.clauses.iter().any(is_same) {
            self.clauses.push(clause);
        }
    }

    fn add_phrase(&mut self, occurrence: Occurrence, text: &str) {
        let stems = Words::new(text, 0).map(|range| self.analyse(&text[range]).1).collect();
        self.add(Clause { occurrence, stems, prefix: None });
    }

    fn add_words(&mut self, text: &str) {
        let words: Vec<_> = Words::new(text, 0).collect();
        let unspaced = |start: usize| text[start..].starts_with(is_unspaced);
        for run in words.chunk_by(|a, b| a.end == b.start && unspaced(a.start) && unspaced(b.start))
        {
            if let [word] = run {
                let (folded, stem) = self.analyse(&text[word.clone()]);
                let prefix = Some(folded).filter(|folded| !folded.is_empty());
                self.add(Clause { occurrence: Occurrence::Optional, stems: vec![stem], prefix });
            }
            for pair in run.windows(2) {
                self.add_phrase(Occurrence::Optional, &text[pair[0].start..pair[1].end]);
            }
        }
    }

    fn finish(mut self) -> Vec<Clause> {
        self.clauses.sort_by_key(|clause| clause.occurrence);
        let mut budget = QUERY_TERMS_MAX;
        self.clauses.retain_mut(|clause| {
            clause.stems.truncate(budget);
            budget -= clause.stems.len();
            !clause.stems.is_empty()
        });
        if self.clauses.iter().filter(|clause| clause.prefix.is_some()).count() > PREFIX_WORDS_MAX {
            self.clauses.iter_mut().rev().skip(1).for_each(|clause| clause.prefix = None);
        }
        self.clauses
    }
}
