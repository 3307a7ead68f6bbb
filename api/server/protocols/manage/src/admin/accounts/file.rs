//! Reads a table of users and groups, as spreadsheets and other systems export it.

use std::collections::BTreeMap;

use api_charset::Encoding;
use api_ops::meta::command::account::{ImportRow, ROW_GROUPS_MAX};
use api_tables::{HeaderRule, Row, Table, TableError};
use node_base::limits;
use unicode_normalization::UnicodeNormalization;

use super::columns::{Column, simplify, truth};

/// The rows of one file.
pub const ROWS_MAX: usize = 20_000;
const HEADER: HeaderRule = HeaderRule { score: score_header, example: "email,name,groups" };
/// The characters of a value that a message repeats.
const QUOTED_MAX: usize = 80;

#[derive(Debug, PartialEq, Eq)]
pub struct UserFile {
    /// The name of the encoding, if it is a guess.
    pub assumed_encoding: Option<&'static str>,
    pub ignored_columns: Vec<String>,
    pub rows: Vec<FileRow>,
}

#[derive(Debug, PartialEq, Eq)]
pub struct FileRow {
    pub line: u64,
    pub email: Option<String>,
    pub content: RowContent,
}

#[derive(Debug, PartialEq, Eq)]
pub enum RowContent {
    Import(ImportRow),
    /// Into the row on this line.
    Merged(u64),
    Skipped(String),
    Invalid(String),
}

fn named_encoding(label: &str) -> Result<&'static Encoding, String> {
    Encoding::for_label_no_replacement(label.as_bytes()).ok_or_else(|| {
        format!(
            "The encoding \"{}\" is not supported. Name one such as windows-1252, windows-1250 or \
             macintosh, or save the file as UTF-8.",
            shorten(label)
        )
    })
}

/// Returns the rows, or why the file cannot be read at all. `encoding` applies to a file that is
/// not Unicode.
pub fn parse(content: &[u8], encoding: Option<&str>) -> Result<UserFile, String> {
    let declared = encoding.map(named_encoding).transpose()?;
    let unreadable = |error: TableError| format!("Nothing was imported: {error}.");
    let table = Table::read(content, declared, HEADER).map_err(unreadable)?;
    let header = &table.header;
    let columns: Vec<_> = header.cells.iter().map(|cell| Column::of_heading(cell)).collect();
    let (mut rows, mut by_address) = (Vec::new(), BTreeMap::new());
    for record in table.rows() {
        if rows.len() == ROWS_MAX {
            return Err(format!("The file has more than {ROWS_MAX} rows. Import it in parts."));
        }
        let row = Cells { columns: &columns, record: &record.map_err(unreadable)? }.read();
        push(&mut rows, &mut by_address, row);
    }
    if rows.is_empty() {
        return Err(format!("The file has no rows below its header on line {}.", header.line));
    }
    let ignored = header.cells.iter().zip(&columns);
    let ignored = ignored.filter(|(heading, column)| column.is_none() && !heading.is_empty());
    let ignored_columns = ignored.map(|(heading, _)| shorten(heading)).collect();
    Ok(UserFile { assumed_encoding: table.assumed_encoding, ignored_columns, rows })
}

/// Counts the known headings, because a title can be a heading too, as "Groups" is.
fn score_header(cells: &[String]) -> usize {
    let known: Vec<Column> = cells.iter().filter_map(|cell| Column::of_heading(cell)).collect();
    let has_address = cells.iter().any(|cell| cell.contains('@'));
    if known.iter().any(|column| column.is_key()) && !has_address { known.len() } else { 0 }
}

fn shorten(text: &str) -> String {
    one_line(text).chars().take(QUOTED_MAX).collect()
}

/// Also composes the accents that macOS stores as characters of their own.
fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ").nfc().collect()
}

/// Adds a row. A list of memberships has one row per group, so rows with one address are merged.
fn push(rows: &mut Vec<FileRow>, by_address: &mut BTreeMap<String, usize>, mut row: FileRow) {
    if let (RowContent::Import(new), Some(email)) = (&row.content, &row.email) {
        let position = *by_address.entry(email.to_lowercase()).or_insert(rows.len());
        if let Some(FileRow { line, content: RowContent::Import(first), .. }) =
            rows.get_mut(position)
        {
            row.content = match (&first.name, &new.name) {
                (Some(old), Some(name)) if old != name => RowContent::Invalid(format!(
                    "line {line} has the same address with another name; correct one of them"
                )),
                _ => {
                    first.name = first.name.take().or_else(|| new.name.clone());
                    first.is_administrator |= new.is_administrator;
                    add_groups(&mut first.groups, new.groups.iter().map(String::as_str));
                    RowContent::Merged(*line)
                }
            };
        }
    }
    rows.push(row);
}

/// Returns whether a cell stands for no value. "NA" does not: it can be North America.
fn is_placeholder(text: &str) -> bool {
    const WORDS: [&str; 8] = ["", "n/a", "n.a", "none", "null", "k.a", "n.v.t", "n/d"];
    let word = text.trim_matches(|sign: char| "-\u{2013}\u{2014}_.?/#()<> ".contains(sign));
    WORDS.iter().any(|other| word.eq_ignore_ascii_case(other))
}

/// The first part of a distinguished name cannot stand in for it: groups in different parts of a
/// directory can have the same one.
fn has_distinguished_name(list: &str) -> bool {
    const TYPES: [&str; 8] = ["cn", "ou", "dc", "o", "c", "l", "st", "uid"];
    let mut parts = list.split(',').skip(1).filter_map(|part| part.split_once('='));
    parts.any(|(name, _)| TYPES.iter().any(|known| name.trim().eq_ignore_ascii_case(known)))
}

/// Keeps one group beyond the limit, so that the row is refused and not cut short.
fn add_groups<'a>(groups: &mut Vec<String>, names: impl Iterator<Item = &'a str>) {
    for name in names.map(one_line).filter(|name| !is_placeholder(name)) {
        let folded = name.to_lowercase();
        if groups.len() <= ROW_GROUPS_MAX && groups.iter().all(|it| it.to_lowercase() != folded) {
            groups.push(name);
        }
    }
}

/// A record with the meaning of its cells.
struct Cells<'a> {
    columns: &'a [Option<Column>],
    record: &'a Row,
}

impl Cells<'_> {
    /// Returns the cells of a kind that are not empty.
    fn all(&self, wanted: Column) -> impl Iterator<Item = &str> {
        let cells = self.columns.iter().zip(&self.record.cells);
        cells
            .filter(move |(column, cell)| **column == Some(wanted) && !cell.is_empty())
            .map(|(_, cell)| cell.as_str())
    }

    /// Returns the value of a kind, on which all its columns must agree.
    fn one(&self, wanted: Column) -> Result<Option<&str>, String> {
        let first = self.all(wanted).next();
        let other =
            self.all(wanted).find(|it| Some(it.to_lowercase()) != first.map(str::to_lowercase));
        match first.zip(other) {
            Some((first, other)) => Err(format!(
                "two columns of one kind have \"{}\" and \"{}\"; remove one of the columns",
                shorten(first),
                shorten(other)
            )),
            None => Ok(first),
        }
    }

    fn read(&self) -> FileRow {
        let content = self.content().unwrap_or_else(RowContent::Invalid);
        let email = match &content {
            RowContent::Import(row) => row.email.clone(),
            _ => self.all(Column::Email).chain(self.all(Column::UserName)).next().map(shorten),
        };
        FileRow { line: self.record.line, email, content }
    }

    fn content(&self) -> Result<RowContent, String> {
        self.check_shape()?;
        if let Some(reason) = self.reason_to_skip()? {
            return Ok(RowContent::Skipped(reason));
        }
        let email = match self.one(Column::Email)? {
            Some(email) => Some(email),
            None => self.one(Column::UserName)?,
        };
        let mut row = ImportRow {
            email: email.map(address).transpose()?,
            name: self.name()?,
            is_administrator: self.is_administrator()?,
            ..ImportRow::default()
        };
        add_groups(&mut row.groups, self.all(Column::Group));
        for list in self.all(Column::Groups) {
            if has_distinguished_name(list) {
                return Err(format!(
                    "\"{}\" is a directory's distinguished name; write only the group's name, such \
                     as Sales for CN=Sales,OU=Groups",
                    shorten(list)
                ));
            }
            // A list with another separator keeps the commas in its names.
            let signs: &[char] =
                if list.contains([';', '|', '\n']) { &[';', '|', '\n'] } else { &[','] };
            add_groups(&mut row.groups, list.split(signs));
        }
        if row.email.is_none()
            && (row.groups.is_empty() || row.name.is_some() || row.is_administrator)
        {
            return Err("the e-mail address is missing".to_owned());
        }
        for text in row.name.iter().chain(&row.email).chain(&row.groups) {
            if text.contains(|sign: char| sign == char::REPLACEMENT_CHARACTER || sign.is_control())
            {
                return Err(format!(
                    "{:?} has a damaged or invisible character; save the file as UTF-8, or type \
                     the value again",
                    shorten(text)
                ));
            }
            if text.len() > limits::DISPLAY_NAME_MAX {
                let (text, max) = (shorten(text), limits::DISPLAY_NAME_MAX);
                return Err(format!("\"{text}…\" is longer than {max} bytes"));
            }
        }
        Ok(RowContent::Import(row))
    }

    fn check_shape(&self) -> Result<(), String> {
        if let Some(error) = self.record.quote_error {
            return Err(error.to_string());
        }
        let mut surplus = self.record.cells.iter().skip(self.columns.len());
        match surplus.find(|cell| !cell.is_empty()) {
            Some(cell) => Err(format!(
                "\"{}\" is beyond the last column; put quotation marks around a value that \
                 contains the separator",
                shorten(cell)
            )),
            None => Ok(()),
        }
    }

    /// An export lists former colleagues and outsiders too, who must not become users.
    fn reason_to_skip(&self) -> Result<Option<String>, String> {
        let mut names = self.all(Column::UserName).chain(self.all(Column::Email));
        if names.any(|name| name.to_uppercase().contains("#EXT#"))
            || self.all(Column::UserType).any(|kind| simplify(kind) == "guest")
        {
            return Ok(Some("an external account; share a folder to invite a guest".to_owned()));
        }
        if let Some(status) = self.all(Column::Status).find(|it| truth(it) != Some(true)) {
            return Ok(Some(format!("the status is \"{}\", not active", shorten(status))));
        }
        for (column, disables) in [(Column::IsEnabled, false), (Column::IsBlocked, true)] {
            for cell in self.all(column) {
                let unclear = || format!("\"{}\" must be true or false", shorten(cell));
                if truth(cell).ok_or_else(unclear)? == disables {
                    return Ok(Some("the account is disabled".to_owned()));
                }
            }
        }
        Ok(None)
    }

    fn name(&self) -> Result<Option<String>, String> {
        if let Some(name) = self.one(Column::DisplayName)? {
            return Ok(Some(one_line(name)));
        }
        let (first, last) = (self.one(Column::FirstName)?, self.one(Column::LastName)?);
        let parts = match (first, self.one(Column::Name)?, last) {
            (Some(first), Some(name), None) if !name.contains(first) => [Some(first), Some(name)],
            (None, Some(name), Some(last)) if !name.contains(last) => [Some(name), Some(last)],
            (_, Some(name), _) => [Some(name), None],
            (first, None, last) => [first, last],
        };
        let name = one_line(&parts.into_iter().flatten().collect::<Vec<_>>().join(" "));
        Ok((!name.is_empty()).then_some(name))
    }

    fn is_administrator(&self) -> Result<bool, String> {
        let role = self.one(Column::AdminRole)?.unwrap_or_default();
        match simplify(role).as_str() {
            "tenantadmin" => Ok(true),
            "" | "none" | "user" => Ok(false),
            _ => Err(format!("admin_role is \"{}\"; use tenant_admin or nothing", shorten(role))),
        }
    }
}

/// Also reads an address as mail programs copy it: `Name <address>` or `mailto:address`.
fn address(cell: &str) -> Result<String, String> {
    let inner = cell.strip_suffix('>').and_then(|rest| rest.split_once('<'));
    let text = inner.map_or(cell, |(_, address)| address.trim());
    let text = text.strip_prefix("mailto:").unwrap_or(text).trim_start_matches('\'');
    let is_odd =
        |sign: char| sign.is_whitespace() || sign.is_control() || "@,;:<>()[]\"\\".contains(sign);
    let is_plain = |part: &str| !part.contains(is_odd) && part.split('.').all(|it| !it.is_empty());
    match text.split_once('@') {
        Some((local, domain)) if is_plain(local) && is_plain(domain) => {
            if domain.contains('.') || domain.eq_ignore_ascii_case("localhost") {
                return Ok(text.to_owned());
            }
            Err(format!("\"{}\" lacks the end of its domain, such as .com", shorten(cell)))
        }
        _ => Err(format!("\"{}\" is not an e-mail address", shorten(cell))),
    }
}
