//! Reads `surfaces.txt`, which describes its own format.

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
}

const KINDS: [&str; 6] = ["lists", "previews", "reads", "changes", "stores", "destroys"];
const ATTRIBUTES: &str =
    "as audit body degrades except field file header job needs route shows take";

/// A request.
pub(super) struct Row {
    pub(super) line: usize,
    pub(super) kind: String,
    pub(super) method: String,
    pub(super) url: String,
    attributes: Vec<(String, String)>,
}

impl Row {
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

    pub(super) fn is_subject_to(&self, rule: Rule) -> bool {
        let applies = match rule {
            Rule::Hidden => true,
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
        write!(f, "surfaces.txt:{}: {} {}", self.line, self.method, self.url)
    }
}

pub(super) struct Table {
    pub(super) variables: BTreeMap<String, Row>,
    pub(super) cases: Vec<Row>,
}

/// Returns the numbered lines of a file in this folder, without comments.
pub(super) fn lines(name: &str) -> Vec<(usize, String)> {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/rules").join(name);
    let text = std::fs::read_to_string(path).expect("a table");
    let lines = (1..).zip(text.lines().map(str::to_owned));
    lines.filter(|(_, text)| !text.is_empty() && !text.starts_with('#')).collect()
}

impl Table {
    pub(super) fn read() -> Self {
        let mut rows: Vec<Row> = Vec::new();
        for (line, text) in lines("surfaces.txt") {
            let split = |text: &str| {
                let (word, rest) = text.split_once(' ').unwrap_or((text, ""));
                (word.to_owned(), rest.to_owned())
            };
            let (word, rest) = split(text.trim());
            if text.starts_with(' ') {
                assert!(ATTRIBUTES.split(' ').any(|known| known == word), "line {line}: {word}");
                rows.last_mut().expect("a request").attributes.push((word, rest));
            } else {
                assert!(word.ends_with(':') || KINDS.contains(&&*word), "line {line}: {word}");
                let (method, url) = split(&rest);
                rows.push(Row { line, kind: word, method, url, attributes: Vec::new() });
            }
        }
        let (variables, cases): (Vec<_>, _) =
            rows.into_iter().partition(|it| it.kind.contains(':'));
        let variables = variables.into_iter().map(|row| (row.kind.replace(':', ""), row));
        Self { variables: variables.collect(), cases }
    }
}
