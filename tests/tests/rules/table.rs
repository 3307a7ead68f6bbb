//! Reads the rule tables in this folder, which describe their own formats.

use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Rule {
    Hidden,
    Scopes,
    Quotas,
    Egress,
    Units,
    Holds,
    Audit,
    Recovery,
    History,
    Viruses,
}

const KINDS: &str = "lists previews reads changes stores destroys \
    names contents blocked people addresses varies value works open users directory closed \
    overview differs inside leaves outside removes marker reveals revives tries";
const ATTRIBUTES: &str =
    "as audit body degrades derived except field file header job needs request route shows take";

/// A request.
#[derive(Clone)]
pub(super) struct Row {
    file: &'static str,
    pub(super) line: usize,
    pub(super) kind: String,
    pub(super) method: String,
    pub(super) url: String,
    attributes: Vec<(String, String)>,
}

impl Row {
    pub(super) fn new(
        (file, line): (&'static str, usize),
        (method, url): (&str, &str),
        attributes: Vec<(String, String)>,
    ) -> Self {
        let (kind, method, url) = ("lists".to_owned(), method.to_owned(), url.to_owned());
        Self { file, line, kind, method, url, attributes }
    }

    /// Returns the same request from another user, who does not wait for a job that it starts.
    pub(super) fn sent_by(&self, user: &str) -> Self {
        let mut row = self.clone();
        if self.one("as") != "editor" {
            row.attributes.retain(|(key, _)| key != "as" && key != "job");
            row.attributes.push(("as".to_owned(), user.to_owned()));
        }
        row
    }

    /// Returns the same request with another URL and other attributes.
    pub(super) fn rewritten(&self, rewrite: impl Fn(&str) -> String) -> Self {
        let attributes = self.attributes.iter().map(|(key, text)| (key.clone(), rewrite(text)));
        Self { url: rewrite(&self.url), attributes: attributes.collect(), ..self.clone() }
    }

    pub(super) fn all<'a>(&'a self, key: &'a str) -> impl Iterator<Item = &'a str> {
        self.attributes.iter().filter(move |(name, _)| name == key).map(|(_, text)| text.as_str())
    }

    /// Returns the joined lines of an attribute.
    pub(super) fn one(&self, key: &str) -> String {
        self.all(key).collect()
    }

    pub(super) fn has(&self, key: &str) -> bool {
        self.all(key).next().is_some()
    }

    pub(super) fn sends(&self, word: &str) -> bool {
        [&self.url, &self.one("body"), &self.one("header")].iter().any(|text| text.contains(word))
    }

    pub(super) fn writes(&self) -> bool {
        matches!(self.kind.as_str(), "changes" | "stores" | "destroys")
    }

    /// Returns whether a success holds a file's content, or something made from it.
    pub(super) fn delivers_content(&self) -> bool {
        matches!(self.kind.as_str(), "reads" | "previews") || self.has("derived")
    }

    pub(super) fn is_subject_to(&self, rule: Rule) -> bool {
        let applies = match rule {
            Rule::Hidden | Rule::Recovery | Rule::History | Rule::Viruses => true,
            Rule::Scopes | Rule::Units => self.one("as") != "visitor",
            Rule::Quotas => self.kind == "stores",
            Rule::Egress => self.kind == "reads",
            Rule::Holds => self.kind == "destroys",
            Rule::Audit => self.kind != "lists",
        };
        applies && !self.all("except").any(|text| text.starts_with(&format!("{rule:?}: ")))
    }
}

impl fmt::Display for Row {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}: {} {}", self.file, self.line, self.method, self.url)
    }
}

pub(super) struct Table {
    pub(super) variables: BTreeMap<String, Row>,
    pub(super) cases: Vec<Row>,
}

/// Returns the numbered lines of a file in this folder, without comments.
pub(super) fn lines(name: &str) -> Vec<(usize, String)> {
    let package = std::env::var("CARGO_MANIFEST_DIR");
    let package = package.as_deref().unwrap_or(env!("CARGO_MANIFEST_DIR"));
    let path = Path::new(package).join("tests/rules").join(name);
    let text = std::fs::read_to_string(path).expect("a table");
    let lines = (1..).zip(text.lines().map(str::to_owned));
    lines.filter(|(_, text)| !text.is_empty() && !text.starts_with('#')).collect()
}

impl Table {
    pub(super) fn read(file: &'static str) -> Self {
        let mut rows: Vec<Row> = Vec::new();
        for (line, text) in lines(file) {
            let split = |text: &str| {
                let (word, rest) = text.split_once(' ').unwrap_or((text, ""));
                (word.to_owned(), rest.to_owned())
            };
            let (word, rest) = split(text.trim());
            if text.starts_with(' ') {
                assert!(ATTRIBUTES.split(' ').any(|known| known == word), "line {line}: {word}");
                rows.last_mut().expect("a request").attributes.push((word, rest));
            } else {
                let is_kind = KINDS.split(' ').any(|known| known == word);
                assert!(word.ends_with(':') || is_kind, "line {line}: {word}");
                let (method, url) = split(&rest);
                rows.push(Row { file, line, kind: word, method, url, attributes: Vec::new() });
            }
        }
        let (variables, cases): (Vec<_>, _) =
            rows.into_iter().partition(|it| it.kind.contains(':'));
        let variables = variables.into_iter().map(|row| (row.kind.replace(':', ""), row));
        Self { variables: variables.collect(), cases }
    }
}
