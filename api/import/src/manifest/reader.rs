//! Reads a manifest line by line. An invalid line does not affect the next one.

use std::io::{self, BufRead, Read};

use node_base::limits::{PATH_MAX, VERSIONS_MAX};
use serde::Deserialize;

use super::records::TYPES;
use super::{Grant, Record, Rule, Share, ShareKind};

/// The longest line, in bytes. The JSON parser limits nesting to 128 levels.
pub(super) const LINE_MAX: usize = 16 << 20;
/// The longest id or name of an item, in bytes. An id may be a path.
const TEXT_MAX: usize = 2 * PATH_MAX;
const BYTE_ORDER_MARK: &[u8] = b"\xEF\xBB\xBF";

/// A line that is not blank.
#[derive(Debug, Clone, PartialEq, Eq)]
#[allow(clippy::large_enum_variant, reason = "nearly all lines are records")]
pub enum Line {
    Record(Record),
    /// A record of this type, which a later format may have added.
    Unknown(String),
    /// `item` is the id, if the line is recognizably that of a file or folder.
    Invalid {
        reason: String,
        item: Option<String>,
    },
}

/// The fields that explain a line that is no record.
#[derive(Deserialize)]
struct Outline {
    #[serde(rename = "type")]
    kind: String,
    #[serde(default)]
    id: serde_json::Value,
}

pub struct Reader<R> {
    input: R,
    line: Vec<u8>,
    number: u64,
}

impl<R: BufRead> Reader<R> {
    pub fn new(input: R) -> Self {
        Self { input, line: Vec::new(), number: 0 }
    }

    /// Returns the number of the last line, counted from 1.
    pub fn number(&self) -> u64 {
        self.number
    }

    /// Returns the JSON of the last line.
    pub fn text(&self) -> &[u8] {
        self.line.strip_prefix(BYTE_ORDER_MARK).unwrap_or(&self.line).trim_ascii()
    }

    pub fn read(&mut self) -> io::Result<Option<Line>> {
        loop {
            self.line.clear();
            let mut limited = (&mut self.input).take(LINE_MAX as u64 + 1);
            if limited.read_until(b'\n', &mut self.line)? == 0 {
                return Ok(None);
            }
            self.number += 1;
            if self.line.len() > LINE_MAX && !self.line.ends_with(b"\n") {
                self.input.skip_until(b'\n')?;
                let reason = format!("it is longer than {} MiB", LINE_MAX >> 20);
                return Ok(Some(Line::Invalid { reason, item: None }));
            }
            if !self.text().is_empty() {
                return Ok(Some(parse(self.text())));
            }
        }
    }
}

fn parse(text: &[u8]) -> Line {
    let reason = match serde_json::from_slice(text) {
        Ok(record) => match validate(&record) {
            Ok(()) => return Line::Record(record),
            Err(reason) => reason,
        },
        Err(error) if error.is_eof() => "it ends in the middle of a record".to_owned(),
        Err(error) => format!("{:.200}", error.to_string().replace(" at line 1 ", " at ")),
    };
    let Ok(Outline { kind, id }) = serde_json::from_slice(text) else {
        return Line::Invalid { reason, item: None };
    };
    if !TYPES.split(' ').any(|known| known == kind) {
        return Line::Unknown(format!("{kind:.64}"));
    }
    let id = id.as_str().filter(|id| matches!(&*kind, "file" | "folder") && is_id(id));
    Line::Invalid { reason, item: id.map(str::to_owned) }
}

fn is_id(id: &str) -> bool {
    (1..=TEXT_MAX).contains(&id.len()) && !id.contains('\0')
}

fn validate(record: &Record) -> Result<(), String> {
    let (id, name) = match record {
        Record::Grant(Grant { user, group, .. }) | Record::Rule(Rule { user, group, .. })
            if user.is_some() == group.is_some() =>
        {
            return Err("it must name either a user or a group".to_owned());
        }
        Record::Share(Share { kind: ShareKind::Personal, owner: None, .. }) => {
            return Err("a personal share must have an owner".to_owned());
        }
        Record::File(file) if file.versions.len() >= VERSIONS_MAX as usize => {
            return Err(format!("a file has at most {VERSIONS_MAX} versions"));
        }
        Record::Manifest(header) => (&header.source, header.name.as_str()),
        Record::User(user) => (&user.id, user.name.as_str()),
        Record::Group(group) => (&group.id, group.name.as_str()),
        Record::Share(share) => (&share.id, share.name.as_deref().unwrap_or_default()),
        Record::Folder(folder) => (&folder.id, folder.name.as_str()),
        Record::File(file) => (&file.id, file.name.as_str()),
        Record::Link(link) => (&link.id, ""),
        Record::Comment(comment) => (&comment.id, ""),
        _ => return Ok(()),
    };
    if !is_id(id) {
        return Err(format!("an id must have 1 to {TEXT_MAX} bytes and no NUL"));
    }
    if name.len() > TEXT_MAX {
        return Err(format!("a name has at most {TEXT_MAX} bytes"));
    }
    Ok(())
}
