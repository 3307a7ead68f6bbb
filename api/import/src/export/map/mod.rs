//! The table that sends each folder of a source to a personal share or a team share.

mod sheet;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;

use api_sync_engine::{Failure, Host};
use api_tables::Table;
use unicode_normalization::UnicodeNormalization;

use self::sheet::{Column, Row};

const FILE_BYTES_MAX: usize = 16 << 20;
/// The most invalid rows that one error names.
const PROBLEMS_SHOWN: usize = 10;
const NAME_CHARS_MAX: usize = 255;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FolderMap {
    pub(super) mappings: Vec<Mapping>,
    pub(super) excluded: Vec<Mapping>,
    /// The headings that name no column of the table.
    pub ignored_columns: Vec<String>,
    /// The name of the file's encoding, if it is a guess.
    pub assumed_encoding: Option<&'static str>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Mapping {
    /// Its line in the file.
    pub(super) row: u64,
    /// The names on its path. The root has none.
    pub(super) folder: Vec<String>,
    /// The path starts with a slash, a drive or a remote.
    is_absolute: bool,
    /// An e-mail address.
    pub(super) owner: Option<String>,
    /// A team share's name, or `None` for the owner's personal share.
    pub(super) share: Option<String>,
    pub(super) members: BTreeMap<Member, Role>,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Member {
    User(String),
    Group(String),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Role {
    Reader,
    Contributor,
    Manager,
}

impl fmt::Display for Member {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::User(email) => formatter.write_str(email),
            Self::Group(name) => write!(formatter, "group {name}"),
        }
    }
}

impl fmt::Display for Role {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Reader => "reader",
            Self::Contributor => "contributor",
            Self::Manager => "manager",
        })
    }
}

/// Returns the form in which two spellings of a name are equal.
pub(super) fn fold(name: &str) -> String {
    let words: Vec<&str> = name.split_whitespace().collect();
    words.join(" ").to_lowercase().nfc().collect()
}

fn split_path(path: &str) -> Vec<String> {
    // A remote's colon separates too, as in `dropbox:Projects`.
    let path = match path.split_once(':') {
        Some((first, rest)) if !first.contains(['/', '\\']) => format!("{first}:\0{rest}"),
        _ => path.to_owned(),
    };
    let names = path.split(['/', '\\', '\0']).filter(|name| !matches!(*name, "" | "."));
    names.map(str::to_owned).collect()
}

impl Mapping {
    fn new(row: u64, folder: &str, owner: &str, share: &str) -> Result<Self, String> {
        let owner = match parse_members(owner).as_deref() {
            Ok([]) => None,
            Ok([Member::User(email)]) => Some(email.clone()),
            _ => return Err(format!("the owner {} is not one e-mail address", quote(owner))),
        };
        let share = Some(share.split_whitespace().collect::<Vec<_>>().join(" "));
        let share = share.filter(|name| !name.is_empty()).map(|name| name.nfc().collect());
        let names = folder.split(['/', '\\']).filter(|name| !matches!(*name, "" | "."));
        let names: Vec<String> = names.map(str::to_owned).collect();
        if folder.is_empty() {
            return Err("the folder is empty; write / for the whole source".to_owned());
        } else if names.iter().any(|name| name == "..") {
            return Err(format!("the folder {} leaves the source", quote(folder)));
        }
        let is_absolute =
            folder.starts_with(['/', '\\']) || names.first().is_some_and(|it| it.contains(':'));
        Ok(Self { row, folder: names, is_absolute, owner, share, members: BTreeMap::new() })
    }

    fn with_destination(self) -> Result<Self, String> {
        if self.owner.is_none() && self.share.is_none() {
            let folder = quote(&self.shown_folder());
            return Err(format!("the folder {folder} has neither an owner nor a share"));
        }
        Ok(self)
    }

    /// An excluded folder has neither an owner nor a share.
    fn of_row(row: &Row) -> Result<Self, String> {
        row.check()?;
        let cell = |column| row.cells(column).next().unwrap_or_default();
        let (folder, owner, share) = (Column::Folder, Column::Owner, Column::Share);
        match fold(cell(Column::Exclude)).as_str() {
            "" | "-" | "no" | "nein" | "false" | "falsch" | "0" => {}
            "x" | "yes" | "ja" | "true" | "wahr" | "1" => {
                return Self::new(row.number, cell(folder), "", "");
            }
            other => {
                return Err(format!("{} in the column exclude is not yes or no", quote(other)));
            }
        }
        let mapping = Self::new(row.number, cell(folder), cell(owner), cell(share))?;
        let mut mapping = mapping.with_destination()?;
        for role in [Role::Reader, Role::Contributor, Role::Manager] {
            for cell in row.cells(Column::Members(role)) {
                parse_members(cell)?.into_iter().for_each(|it| mapping.add_member(it, role));
            }
        }
        if mapping.share.is_none() && !mapping.members.is_empty() {
            return Err("a personal share has no members; name a team share".to_owned());
        }
        Ok(mapping)
    }

    /// Of two roles, the higher counts.
    fn add_member(&mut self, member: Member, role: Role) {
        let key = fold(&member.to_string());
        let known = self.members.keys().find(|it| fold(&it.to_string()) == key).cloned();
        let held = self.members.entry(known.unwrap_or(member)).or_insert(role);
        *held = role.max(*held);
    }

    /// A share is known by its name or its owner, so its folder can be renamed or replaced.
    pub(super) fn share_id(&self) -> String {
        match &self.share {
            Some(name) => format!("team:{}", fold(name)),
            None => format!("personal:{}", fold(self.owner.as_deref().unwrap_or_default())),
        }
    }

    pub(super) fn shown_folder(&self) -> String {
        if self.folder.is_empty() { "/".to_owned() } else { self.folder.join("/") }
    }

    pub(super) fn shown_share(&self) -> String {
        match &self.share {
            Some(name) => format!("the share {name}"),
            None => format!("the personal share of {}", self.owner.as_deref().unwrap_or_default()),
        }
    }

    /// Adds a further row of the same share, as in a table with one member on each row.
    fn merge(&mut self, other: Self) -> Result<(), String> {
        if other.folder != self.folder {
            return Err(format!("row {} has another folder for {}", self.row, self.shown_share()));
        } else if self.owner.is_some() && other.owner.is_some() && self.owner != other.owner {
            return Err(format!("row {} has another owner for {}", self.row, self.shown_share()));
        }
        self.owner = self.owner.take().or(other.owner);
        other.members.into_iter().for_each(|(member, role)| self.add_member(member, role));
        Ok(())
    }
}

impl FolderMap {
    /// Sends the whole source to one share.
    pub fn whole(owner: Option<&str>, share: Option<&str>) -> Result<Self, Failure> {
        let mapping = Mapping::new(1, "/", owner.unwrap_or_default(), share.unwrap_or_default());
        let mappings = vec![mapping.and_then(Mapping::with_destination).map_err(Failure::usage)?];
        Ok(Self {
            mappings,
            excluded: Vec::new(),
            ignored_columns: Vec::new(),
            assumed_encoding: None,
        })
    }

    pub fn read(host: &Host, path: &Path) -> Result<Self, Failure> {
        let bytes = host.read_small(path, FILE_BYTES_MAX);
        let bytes = bytes.map_err(|error| Failure::file("reading the map", path, &error))?;
        let bytes = bytes.ok_or_else(|| "it is larger than 16 MiB".to_owned());
        bytes.and_then(|bytes| Self::parse(&bytes)).map_err(|problem| {
            Failure::usage(format!("cannot use the map {}: {problem}", path.display()))
        })
    }

    pub(super) fn parse(bytes: &[u8]) -> Result<Self, String> {
        let (mut mappings, mut problems) = (Vec::<Mapping>::new(), Vec::new());
        let (mut by_share, mut excluded) = (BTreeMap::new(), Vec::new());
        let table = Table::read(bytes, None, sheet::HEADER).map_err(|error| error.to_string())?;
        let ignored_columns = sheet::read(&table, &mut |row| {
            let added = Mapping::of_row(row).and_then(|mapping| {
                if mapping.owner.is_none() && mapping.share.is_none() {
                    excluded.push(mapping);
                    return Ok(());
                }
                let at = *by_share.entry(mapping.share_id()).or_insert(mappings.len());
                if let Some(first) = mappings.get_mut(at) {
                    return first.merge(mapping);
                }
                mappings.push(mapping);
                Ok(())
            });
            if let Err(problem) = added
                && problems.len() < PROBLEMS_SHOWN
            {
                problems.push(format!("row {}: {problem}", row.number));
            }
        })?;
        if !problems.is_empty() {
            return Err(problems.join("; "));
        } else if mappings.is_empty() {
            return Err("it has no rows below its header".to_owned());
        }
        Ok(Self { mappings, excluded, ignored_columns, assumed_encoding: table.assumed_encoding })
    }

    /// Removes the source's own path from the folders that start with it.
    pub(super) fn make_relative(&mut self, roots: &[&str]) {
        let roots: Vec<_> =
            roots.iter().map(|it| split_path(it.trim_start_matches(r"\\?\"))).collect();
        for mapping in
            self.mappings.iter_mut().chain(&mut self.excluded).filter(|mapping| mapping.is_absolute)
        {
            let names = split_path(&mapping.folder.join("/"));
            if let Some(rest) = roots.iter().find_map(|root| names.strip_prefix(root.as_slice()))
                && rest.len() < names.len()
            {
                mapping.folder = rest.to_vec();
            }
        }
    }
}

fn quote(text: &str) -> String {
    format!("{:?}", text.chars().take(80).collect::<String>())
}

/// Parses a list of e-mail addresses and names of groups.
fn parse_members(cell: &str) -> Result<Vec<Member>, String> {
    let mut members = Vec::new();
    // Outlook copies a recipient as `Doe, Jane <jane@example.com>`.
    let is_separator = |it| matches!(it, ';' | '\n') || (it == ',' && !cell.contains('<'));
    let parts = cell.split(is_separator).map(str::trim);
    for part in parts.filter(|part| !matches!(*part, "" | "-" | "–" | "—")) {
        let group = part.split_once(':').filter(|it| it.0.eq_ignore_ascii_case("group"));
        let group = group.map(|it| it.1.trim()).or((!part.contains('@')).then_some(part));
        if let Some(name) = group {
            if !(1..=NAME_CHARS_MAX).contains(&name.chars().count()) {
                return Err(format!("{} is not the name of a group", quote(part)));
            }
            let name = name.split_whitespace().collect::<Vec<_>>().join(" ");
            members.push(Member::Group(name.nfc().collect()));
            continue;
        }
        let words = part.split(|it: char| it.is_whitespace() || "<>,".contains(it));
        let is_address = |word: &&str| word.contains('@') || !part.contains('<');
        for word in words.filter(|word| !word.is_empty()).filter(is_address) {
            let email = fold(word.strip_prefix("mailto:").unwrap_or(word));
            if !is_email(&email) {
                return Err(format!("{} is not an e-mail address", quote(part)));
            }
            members.push(Member::User(email));
        }
    }
    Ok(members)
}

fn is_email(text: &str) -> bool {
    let Some((local, domain)) = text.split_once('@') else { return false };
    let is_label = |label: &str| {
        !label.is_empty() && label.chars().all(|it| it.is_alphanumeric() || it == '-')
    };
    let is_local = !local.is_empty() && !local.contains(['"', '(', ')', ':', '\\']);
    is_local && text.len() <= NAME_CHARS_MAX && domain.split('.').all(is_label)
}
