//! Checks a manifest, and copies its valid lines for the phases.
//!
//! The manifest is read only once. An export that overwrites it during the pass could otherwise
//! make items look deleted.

use std::borrow::Cow;
use std::fs::File;
use std::io::{BufReader, BufWriter, Write};
use std::path::{Path, PathBuf};

use api_sync_engine::{Exit, Failure};

use crate::aliases::Aliases;
use crate::disk;
use crate::findings::FindingKind;
use crate::journal::Kind;
use crate::manifest::{Header, Line, Reader, Record, Skipped, VERSION};
use crate::pass::{ITEMS_FILE, LISTED, Listed, Pass, RECORDS_FILE};
use crate::people::Successors;

/// The scratch table of items that still exist at the source, with all that is below them.
/// The empty key stands for any item.
pub(crate) const KEPT: &str = "core.kept";
/// The scratch table of the paths that the export has given for those items.
pub(crate) const KEPT_PATHS: &str = "core.kept_paths";
/// Ids that several items have. A later child could belong to either.
const AMBIGUOUS: &str = "core.ambiguous";
/// The names of users, which personal shares are called by.
const USER_NAMES: &str = "core.user_names";

pub(crate) type Input = Reader<BufReader<File>>;

/// Opens a manifest and reads its first record.
pub(crate) fn open(path: &Path) -> Result<(Header, Input), Failure> {
    let unreadable = |error: std::io::Error| {
        let exit = match error.kind() {
            std::io::ErrorKind::NotFound => Exit::NotFound,
            _ => Exit::Failed,
        };
        Failure { exit, ..Failure::file("reading", path, &error) }
    };
    let mut input = Reader::new(BufReader::new(disk::open(path).map_err(unreadable)?));
    let line = input.read().map_err(unreadable)?;
    let first = serde_json::from_slice::<serde_json::Value>(input.text()).unwrap_or_default();
    let version = first["version"].as_u64().filter(|_| first["type"] == "manifest");
    if let Some(version) = version.filter(|version| *version != u64::from(VERSION)) {
        let text = format!("{} is a manifest of version {version}", path.display());
        let hint = format!("this program reads version {VERSION}; use a newer scaidrive");
        return Err(Failure::usage(text).hint(hint));
    }
    let reason = match line {
        Some(Line::Record(Record::Manifest(header))) => return Ok((header, input)),
        Some(Line::Invalid { reason, .. }) => format!("its first line is invalid: {reason}"),
        Some(_) => "its first record is not of the type \"manifest\"".to_owned(),
        None => "it is empty".to_owned(),
    };
    Err(Failure::usage(format!("{} is not a manifest: {reason}", path.display()))
        .hint("export it again, and check the messages of the export"))
}

/// Reads the records after the header. Returns whether the manifest is complete.
pub(crate) fn read(pass: &Pass, mut input: Input) -> Result<bool, Failure> {
    let (items, records) =
        (LineFile::create(pass, ITEMS_FILE)?, LineFile::create(pass, RECORDS_FILE)?);
    let mut intake = Intake { pass, items, records, has_gaps: false, has_ambiguous: false };
    let (manifest, mut count, mut end) = (&pass.options.manifest, 1_u64, None);
    let unreadable = |error| Failure::file("reading", manifest, &error);
    let (mut successors, aliases) = (Successors::default(), Aliases::open(pass)?);
    while let Some(line) = input.read().map_err(unreadable)? {
        let place = || format!("{}, line {}", manifest.display(), input.number());
        end = None;
        match line {
            Line::Record(Record::End(last)) => end = Some((last.records, count)),
            Line::Record(mut record) => {
                let mut text = Cow::Borrowed(input.text());
                if let Some(line) = successors.take(pass, &record, &text)? {
                    (record, text) = rewritten(line).map_err(unreadable)?;
                }
                if let Some(aliases) = &aliases
                    && let Some(line) = aliases.take(&record, &text)?
                {
                    (record, text) = rewritten(line).map_err(unreadable)?;
                }
                intake.take(record, &text, &place)?;
            }
            Line::Unknown(kind) => {
                let detail = format!("this program does not know records of the type \"{kind}\"");
                pass.report(FindingKind::LeftBehind, place(), detail);
            }
            Line::Invalid { reason, item } => intake.refuse(place(), &reason, item.as_deref())?,
        }
        count += 1;
    }
    intake.items.finish()?;
    intake.records.finish()?;
    let problem = match end {
        None => "the manifest is truncated: its last record is not \"end\"".to_owned(),
        Some((stated, found)) if stated != found => {
            format!("the manifest is truncated or was edited: it has {found} records, not {stated}")
        }
        Some(_) if intake.has_gaps => "the manifest has invalid lines".to_owned(),
        Some(_) => return Ok(true),
    };
    let detail = format!("{problem}. Nothing is shared, revoked or deleted; export it again");
    pass.report(FindingKind::Failed, manifest.display().to_string(), detail);
    Ok(false)
}

fn rewritten(line: serde_json::Value) -> std::io::Result<(Record, Cow<'static, [u8]>)> {
    let text = line.to_string().into_bytes();
    Ok((serde_json::from_value(line)?, text.into()))
}

struct Intake<'a> {
    pass: &'a Pass,
    items: LineFile,
    records: LineFile,
    /// Whether a line was refused that may have restricted access.
    has_gaps: bool,
    has_ambiguous: bool,
}

impl Intake<'_> {
    fn take(
        &mut self,
        record: Record,
        text: &[u8],
        place: &dyn Fn() -> String,
    ) -> Result<(), Failure> {
        let scratch = &self.pass.scratch;
        let (id, parent, name, kind) = match record {
            Record::Manifest(_) => return self.refuse(place(), "it is a second header", None),
            Record::Folder(it) => (it.id, Some(it.parent), it.name, Kind::Folder),
            Record::File(it) => (it.id, Some(it.parent), it.name, Kind::File),
            Record::Share(share) => {
                let owner = share.owner.map(|id| scratch.get::<String>(USER_NAMES, &id));
                let name = share.name.or(owner.transpose()?.flatten());
                (share.id.clone(), None, name.unwrap_or(share.id), Kind::Share)
            }
            Record::User(user) => {
                scratch.put(USER_NAMES, &user.id, &user.name)?;
                return self.records.add(text);
            }
            Record::Skipped(Skipped { reason, path, item, keep }) => {
                if keep {
                    let item = item.unwrap_or_default();
                    scratch.put(KEPT, &item, &true)?;
                    scratch.put(KEPT_PATHS, &item, &path)?;
                }
                self.pass.report(FindingKind::LeftBehind, path, reason);
                return self.records.add(text);
            }
            _ => return self.records.add(text),
        };
        if self.pass.listed(&id)?.is_some() {
            self.has_ambiguous = true;
            scratch.put(AMBIGUOUS, &id, &true)?;
            return self.refuse(place(), &format!("an earlier item has the id \"{id}\""), None);
        }
        if let Some(parent) = &parent
            && !self.is_parent(parent)?
        {
            let reason = format!("no earlier share or folder is the parent of \"{name}\"");
            return self.refuse(place(), &reason, Some(&id));
        }
        scratch.put(LISTED, &id, &Listed { parent, name, kind })?;
        if kind == Kind::Share {
            self.records.add(text)?;
        }
        self.items.add(text)
    }

    fn is_parent(&self, id: &str) -> Result<bool, Failure> {
        if self.has_ambiguous && self.pass.scratch.get::<bool>(AMBIGUOUS, id)?.is_some() {
            return Ok(false);
        }
        Ok(self.pass.listed(id)?.is_some_and(|parent| parent.kind != Kind::File))
    }

    /// Reports an invalid line. That of a file or folder affects only its `item`.
    fn refuse(&mut self, place: String, reason: &str, item: Option<&str>) -> Result<(), Failure> {
        self.pass.report(FindingKind::Failed, place, format!("the line is invalid: {reason}"));
        self.has_gaps |= item.is_none();
        item.map_or(Ok(()), |item| self.pass.scratch.put(KEPT, item, &true))
    }
}

/// A file of valid lines.
struct LineFile {
    path: PathBuf,
    output: BufWriter<File>,
}

impl LineFile {
    fn create(pass: &Pass, name: &str) -> Result<Self, Failure> {
        let path = pass.folder.join(name);
        let file = disk::create(&path).map_err(|error| Failure::file("creating", &path, &error))?;
        Ok(Self { path, output: BufWriter::new(file) })
    }

    fn add(&mut self, line: &[u8]) -> Result<(), Failure> {
        let written = self.output.write_all(line).and_then(|()| self.output.write_all(b"\n"));
        written.map_err(|error| Failure::file("writing", &self.path, &error))
    }

    fn finish(&mut self) -> Result<(), Failure> {
        self.output.flush().map_err(|error| Failure::file("writing", &self.path, &error))
    }
}
