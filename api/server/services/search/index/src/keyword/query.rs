//! Parses a query: words, `"phrases"`, `-exclusions`, `AND`, `OR`, `NOT` and `*`. No text is a
//! syntax error. Plain text has only words.

use std::ops::Range;

use super::clause::{Clause, Occurrence, Tolerance};
use super::grammar::Stemmers;
use super::pattern::Pattern;
use super::vocabulary::WORD_LETTERS_MIN;
use super::words::{Split, Words, addresses, is_unspaced};

/// Bounds a query's work. Exclusions and phrases count first; further words are ignored.
const QUERY_WORDS_MAX: usize = 256;
/// Further clauses match only as they are typed.
const TOLERANT_CLAUSES_MAX: usize = 32;
/// Further clauses are not completed.
const UNFINISHED_CLAUSES_MAX: usize = 8;
/// A longer query is probably a sentence, in which only the last word can be unfinished.
const KEYWORDS_MAX: usize = 4;
/// Numbers with fewer digits are often years or quantities.
const IDENTIFIER_DIGITS_MIN: usize = 5;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Syntax {
    Plain,
    Operators,
}

/// A phrase, or the text between two spaces.
struct Operand {
    range: Range<usize>,
    is_quoted: bool,
    is_negated: bool,
    follows_and: bool,
    follows_or: bool,
}

fn is_quote(character: char) -> bool {
    matches!(character, '"' | '“' | '”' | '„')
}

fn count_digits(text: &str) -> usize {
    text.chars().filter(|character| character.is_numeric()).count()
}

fn read_operands(query: &str, syntax: Syntax) -> Vec<Operand> {
    let has_operators = syntax == Syntax::Operators;
    let (mut operands, mut operators, mut rest) = (Vec::new(), Vec::new(), query);
    loop {
        rest = rest.trim_start_matches(|c: char| c.is_whitespace() || c == '(');
        if rest.is_empty() {
            return operands;
        }
        let starts_operand = |c: char| c.is_alphanumeric() || is_quote(c) || "*(".contains(c);
        let negated =
            rest.strip_prefix('-').filter(|body| has_operators && body.starts_with(starts_operand));
        let body = negated.unwrap_or(rest);
        let inside =
            body.strip_prefix(is_quote).filter(|inside| has_operators && inside.contains(is_quote));
        let split = match inside {
            Some(inside) => inside.split_once(is_quote),
            None => body.split_once(char::is_whitespace),
        };
        let (text, after) = split.unwrap_or((body, ""));
        let start = query.len() - inside.unwrap_or(body).len();
        rest = after;
        let is_operator = text == "NOT" || (matches!(text, "AND" | "OR") && !operands.is_empty());
        let is_bare = inside.or(negated).is_none();
        if has_operators && is_operator && is_bare && rest.contains(char::is_alphanumeric) {
            operators.push(text);
        } else if text.contains(char::is_alphanumeric) {
            operands.push(Operand {
                range: start..start + text.len(),
                is_quoted: inside.is_some(),
                is_negated: negated.is_some() || operators.contains(&"NOT"),
                follows_and: operators.contains(&"AND"),
                follows_or: operators.contains(&"OR"),
            });
            operators.clear();
        }
    }
}

pub(super) fn parse(query: &str, syntax: Syntax, stemmers: &mut Stemmers) -> Vec<Clause> {
    let operands = read_operands(query, syntax);
    let keywords = operands.iter().filter(|it| !it.is_quoted && !it.is_negated);
    // Scripts without spaces have about two characters in a word.
    let count_words =
        |it: &Operand| (query[it.range.clone()].matches(is_unspaced).count() / 2).max(1);
    let keywords = keywords.map(count_words).sum();
    let mut parser = Parser { query, syntax, keywords, clauses: Vec::new() };
    let groups: Vec<_> = operands.chunk_by(|_, next| next.follows_or && !next.is_negated).collect();
    let mut optional = Vec::new();
    for (group, members) in groups.iter().enumerate() {
        let is_explicit = groups[group..].iter().take(2).any(|it| it[0].follows_and);
        let occurrence = if members[0].is_negated {
            Occurrence::Excluded
        } else if is_explicit || members.iter().all(|member| member.is_quoted) {
            Occurrence::Required { group, is_explicit }
        } else {
            Occurrence::Optional
        };
        for Operand { range, is_quoted, .. } in *members {
            if *is_quoted || occurrence == Occurrence::Excluded {
                parser.add(occurrence, Tolerance::None, range.clone());
            } else if occurrence == Occurrence::Optional {
                parser.add_words(range.clone());
                optional.push(range.clone());
            } else {
                parser.add(occurrence, Tolerance::Unfinished, range.clone());
            }
        }
    }
    parser.add_spaced_numbers(&optional);
    parser.finish(stemmers)
}

struct Parser<'a> {
    query: &'a str,
    syntax: Syntax,
    /// The number of words that are neither quoted nor negated.
    keywords: usize,
    clauses: Vec<Clause>,
}

impl Parser<'_> {
    fn words(&self, range: Range<usize>, split: Split) -> Vec<Range<usize>> {
        Words::new(&self.query[..range.end], split).starting_at(range.start).collect()
    }

    fn is_identifier(&self, text: &str) -> bool {
        let (digits, has_letters) = (count_digits(text), text.contains(char::is_alphabetic));
        addresses(text).next().is_some()
            || match self.keywords {
                0 | 1 => digits > 0,
                2..=KEYWORDS_MAX => digits >= IDENTIFIER_DIGITS_MIN || (has_letters && digits > 2),
                // A round number in a sentence is a quantity.
                _ => digits >= IDENTIFIER_DIGITS_MIN && (has_letters || !text.ends_with("000")),
            }
    }

    fn add(&mut self, occurrence: Occurrence, tolerance: Tolerance, range: Range<usize>) {
        let words = self.words(range, Split::Digits);
        let Some((first, last)) = words.first().zip(words.last()) else { return };
        let range = first.start..last.end;
        let has_operators = self.syntax == Syntax::Operators;
        let is_wildcard = has_operators && self.query[range.end..].starts_with('*');
        let is_open = has_operators && self.query[..range.start].ends_with('*');
        self.clauses.push(Clause {
            occurrence,
            tolerance: match (is_wildcard, is_open) {
                (true, _) => Tolerance::Wildcard,
                (false, true) => Tolerance::Unfinished,
                (false, false) => tolerance,
            },
            is_identifier: self.is_identifier(&self.query[range.clone()]),
            is_open,
            range,
            text: String::new(),
            words: Vec::new(),
            pattern: Pattern::default(),
        });
    }

    /// Returns whether the punctuation between two words makes them a phrase.
    fn are_linked(&self, first: &Range<usize>, second: &Range<usize>) -> bool {
        let (before, after) = (&self.query[first.clone()], &self.query[second.clone()]);
        let gap = &self.query[first.end..second.start];
        match (before.starts_with(is_unspaced), after.starts_with(is_unspaced)) {
            (true, true) => gap.is_empty(),
            (false, false) if !gap.contains('*') => {
                gap.contains(|character| "-‐‑–_.@/\\'’&+#·".contains(character))
                    || (before.ends_with(char::is_numeric) && after.starts_with(char::is_numeric))
            }
            _ => false,
        }
    }

    fn add_words(&mut self, range: Range<usize>) {
        let (words, is_sentence) =
            (self.words(range, Split::Separators), self.keywords > KEYWORDS_MAX);
        let runs: Vec<_> = words.chunk_by(|first, second| self.are_linked(first, second)).collect();
        for run in runs {
            let range = run[0].start..run[run.len() - 1].end;
            let text = &self.query[range.clone()];
            if text.starts_with(is_unspaced) {
                for pair in run.windows(run.len().min(2)) {
                    let range = pair[0].start..pair[pair.len() - 1].end;
                    self.add(Occurrence::Optional, Tolerance::None, range);
                }
                continue;
            }
            // The parts of `long-term` and `l'entreprise` mean something alone.
            let is_prose =
                is_sentence || !text.contains(|c: char| c.is_numeric() || "._".contains(c));
            if run.len() > 1 && is_prose && !self.is_identifier(text) {
                for part in run.iter().filter(|part| part.len() >= WORD_LETTERS_MIN) {
                    self.add(Occurrence::Optional, Tolerance::Forms, part.clone());
                }
            }
            let is_finished = is_sentence && range.end < self.query.len();
            let tolerance = if is_finished { Tolerance::Forms } else { Tolerance::Unfinished };
            self.add(Occurrence::Optional, tolerance, range);
        }
    }

    /// Adds a clause for each number that is typed in groups, such as an IBAN.
    fn add_spaced_numbers(&mut self, operands: &[Range<usize>]) {
        let query = self.query;
        let has_digit = |range: &Range<usize>| query[range.clone()].contains(char::is_numeric);
        let is_group = |range: &Range<usize>| {
            has_digit(range) || query[range.clone()].bytes().all(|byte| byte.is_ascii_uppercase())
        };
        let continues = |first: &Range<usize>, second: &Range<usize>| {
            let gap = &query[first.end..second.start];
            is_group(first) && is_group(second) && !gap.contains(char::is_alphanumeric)
        };
        for run in operands.chunk_by(continues) {
            // Leading capitals are part of the number (`PO 4500`) or its label (`IBAN`).
            for run in [run, &run[run.iter().position(has_digit).unwrap_or(0)..]] {
                if let [first, .., last] = run
                    && self.is_identifier(&query[first.start..last.end])
                {
                    self.add(Occurrence::Optional, Tolerance::Forms, first.start..last.end);
                }
            }
        }
    }

    fn finish(mut self, stemmers: &mut Stemmers) -> Vec<Clause> {
        self.clauses.sort_by_key(|clause| clause.occurrence);
        let (mut budget, mut kept) = (QUERY_WORDS_MAX, Vec::<Clause>::new());
        for mut clause in std::mem::take(&mut self.clauses) {
            let mut words = self.words(clause.range.clone(), Split::Capitals);
            words.truncate(budget);
            let Some(last) = words.last() else { break };
            clause.range.end = last.end;
            clause.set_text(&self.query[clause.range.clone()], stemmers);
            let count = |least| kept.iter().filter(|it| it.tolerance >= least).count();
            if count(Tolerance::Forms) == TOLERANT_CLAUSES_MAX {
                clause.tolerance = Tolerance::None;
            } else if count(Tolerance::Unfinished) == UNFINISHED_CLAUSES_MAX {
                clause.tolerance = clause.tolerance.min(Tolerance::Forms);
            }
            if !kept
                .iter()
                .any(|it| it.occurrence == clause.occurrence && it.pattern == clause.pattern)
            {
                budget -= words.len();
                kept.push(clause);
            }
        }
        kept
    }
}
