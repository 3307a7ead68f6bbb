//! Lays out an eDiscovery archive: versions, comments, attributes, a manifest and checksums.
//!
//! The hashes are computed from the bytes that are sent, not copied from the metadata.

use api_ops::OpError;
use api_ops::compliance::{ExportPart, ExportParts};
use api_ops::files::{Archive, ArchiveEntry, ArchivePart};
use api_ops::meta::query::comment::records::HeldText;
use api_ops::meta::query::compliance::export::{HeldAttributes, HeldFile, HeldVersion};
use api_tables::{LineEnd, encode_rows};
use futures_util::stream::{self, StreamExt, TryStreamExt};
use node_base::{Sha256Hasher, Timestamp};
use serde_json::{Value, json};

/// The byte order mark makes spreadsheets read the file as UTF-8.
const MANIFEST_HEADER: &str = "\u{feff}archive_path,sha256,size,file_id,version,version_id,share,\
    path,owner,author,created_at,client_modified_at,superseded_at,in_trash\r\n";

/// Returns the archive for an export's `parts`.
pub(crate) fn archive(name: String, parts: ExportParts, now: Timestamp) -> Archive {
    let manifest = Manifest { csv: MANIFEST_HEADER.into(), sums: String::new(), open: None };
    let steps =
        stream::try_unfold(Some((parts, Box::new(manifest))), move |state| step(state, now));
    let parts = steps.map_ok(|parts| stream::iter(parts).map(Ok::<_, OpError>)).try_flatten();
    Archive { name, parts: parts.boxed() }
}

/// `None` after the manifest.
type State = Option<(ExportParts, Box<Manifest>)>;

async fn step(state: State, now: Timestamp) -> Result<Option<(Vec<ArchivePart>, State)>, OpError> {
    let Some((mut parts, mut manifest)) = state else { return Ok(None) };
    let Some(part) = parts.try_next().await? else { return Ok(Some((manifest.finish(now), None))) };
    let added = manifest.add(part, now);
    Ok(Some((added, Some((parts, manifest)))))
}

struct Manifest {
    csv: Vec<u8>,
    /// In the format of `sha256sum`.
    sums: String,
    /// The version whose content is being sent.
    open: Option<(Box<(HeldFile, HeldVersion)>, Sha256Hasher)>,
}

/// Ids keep the paths unique. Characters that some file system rejects are replaced, so that the
/// checksums can be verified wherever the archive is extracted. The manifest has the exact name.
fn archive_path(file: &HeldFile, version: &HeldVersion) -> String {
    let name = file.name.replace(|c: char| c.is_control() || "\\:*?\"<>|".contains(c), "_");
    match version.conflict {
        Some(conflict) => format!("files/{}/conflicts/{conflict}/{name}", file.id),
        None => format!("files/{}/v{}/{name}", file.id, version.number),
    }
}

impl Manifest {
    fn add(&mut self, part: ExportPart, now: Timestamp) -> Vec<ArchivePart> {
        match part {
            ExportPart::Version(held) => {
                self.close();
                let (path, row) = (archive_path(&held.0, &held.1), &held.1.row);
                let modified_at = row.client_modified_at.unwrap_or(row.created_at);
                let (entry, size) = (ArchiveEntry { path, modified_at }, row.size);
                self.open = Some((held, Sha256Hasher::new()));
                vec![ArchivePart::File { entry, size, executable: false }]
            }
            ExportPart::Content(bytes) => {
                if let Some((_, hasher)) = &mut self.open {
                    hasher.update(&bytes);
                }
                vec![ArchivePart::Content(bytes)]
            }
            ExportPart::Comments(page) => {
                let (file, number, texts) = *page;
                let path = format!("files/{}/comments-{number}.json", file.id);
                self.add_json(path, &texts.iter().map(comment).collect::<Value>(), now)
            }
            ExportPart::Attributes(file, number, page) => {
                let path = format!("files/{file}/attributes-{number}.json");
                self.add_json(path, &page.into_iter().map(attributes).collect::<Value>(), now)
            }
        }
    }

    fn add_json(&mut self, path: String, value: &Value, now: Timestamp) -> Vec<ArchivePart> {
        self.close();
        let bytes = format!("{value:#}\n").into_bytes();
        let hash = node_base::sha256(&bytes).to_string();
        self.sums.extend([hash.as_str(), "  ", path.as_str(), "\n"]);
        generated_file(path, bytes, now).into()
    }

    fn close(&mut self) {
        let Some((held, hasher)) = self.open.take() else { return };
        let (file, version) = *held;
        let (path, hash) = (archive_path(&file, &version), hasher.finish().to_string());
        self.sums.extend([hash.as_str(), "  ", path.as_str(), "\n"]);
        let time = |time: Option<Timestamp>| time.map(|time| time.to_string()).unwrap_or_default();
        let cells = [
            path,
            hash,
            version.row.size.to_string(),
            file.id.to_string(),
            version.conflict.map_or_else(|| version.number.to_string(), |_| String::new()),
            version.row.id.to_string(),
            file.share_name,
            file.path,
            file.owner,
            version.author,
            version.row.created_at.to_string(),
            time(version.row.client_modified_at),
            time(version.row.superseded_at),
            file.is_trashed.to_string(),
        ];
        self.csv.extend(encode_rows([cells], LineEnd::CrLf));
    }

    fn finish(mut self, now: Timestamp) -> Vec<ArchivePart> {
        self.close();
        let sums = format!("{}{}  manifest.csv\n", self.sums, node_base::sha256(&self.csv));
        let files = [("manifest.csv", self.csv), ("SHA256SUMS", sums.into_bytes())];
        let file = |(path, bytes): (&str, Vec<u8>)| generated_file(path.to_owned(), bytes, now);
        files.into_iter().flat_map(file).collect()
    }
}

fn generated_file(path: String, bytes: Vec<u8>, now: Timestamp) -> [ArchivePart; 2] {
    let entry = ArchiveEntry { path, modified_at: now };
    let header = ArchivePart::File { entry, size: bytes.len() as u64, executable: false };
    [header, ArchivePart::Content(bytes.into())]
}

/// JSON keeps a text exact, whereas a CSV cell must be escaped for spreadsheets.
fn comment(held: &HeldText) -> Value {
    let (row, removal) = (&held.row, held.removal.as_ref());
    let status = match removal {
        None => "current",
        Some((removal, _)) if removal.is_deletion => "deleted",
        Some(_) => "edited",
    };
    json!({
        "comment_id": held.id.to_string(),
        "reply_to": row.thread.map(|id| id.to_string()),
        "author": held.author,
        "author_id": row.author.to_string(),
        "created_at": row.created_at.to_string(),
        "written_at": row.written_at.to_string(),
        "text": held.text,
        "mentions": row.mentions.iter().map(ToString::to_string).collect::<Vec<_>>(),
        "status": status,
        "removed_at": removal.map(|(removal, _)| removal.at.to_string()),
        "removed_by": removal.map(|(_, by)| by),
        "resolved_at": held.resolved.as_ref().map(|(at, _)| at.to_string()),
        "resolved_by": held.resolved.as_ref().map(|(_, by)| by),
    })
}

fn attributes(HeldAttributes { attributes, conflict, replaced }: HeldAttributes) -> Value {
    let status = match (conflict, &replaced) {
        (Some(_), _) => "conflict",
        (None, Some(_)) => "replaced",
        (None, None) => "current",
    };
    json!({
        "attributes": api_http::present::attribute::attributes(attributes),
        "status": status,
        "conflict_id": conflict.map(|id| id.to_string()),
        "replaced_at": replaced.as_ref().map(|(at, _)| at.to_string()),
        "replaced_by": replaced.map(|(_, by)| by),
    })
}
