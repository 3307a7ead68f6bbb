//! The form that a visitor sends to a drop zone.

use std::ops::RangeInclusive;

use api_http::error::ApiError;
use api_http::extract::id;
use api_http::form::{Form, Part};
use api_ops::links::DropZone;
use api_ops::meta::table::link::Action;
use api_types::v1::error::{Detail, ErrorCode};
use api_types::v1::links::LinkUploadedFile;
use futures_util::future::BoxFuture;
use node_base::Timestamp;
use node_base::limits::NAME_MAX;

use super::{Visitor, visit, visitor_error};
use crate::state::FileState;

/// The files that one form stores.
pub const DROP_ZONE_FILES_MAX: usize = 1_000;
/// All parts of a form, which leaves room for folders, skipped system files and other fields.
const FORM_PARTS_MAX: usize = 10_000;
/// The length of a batch's key. A short one could be guessed by another visitor.
const BATCH_BYTES: RangeInclusive<usize> = 16..=128;

/// The names that file managers and office programs create for their own use, in lower case. `*`
/// stands for any text.
pub const SYSTEM_NAMES: [&str; 17] = [
    ".ds_store",
    "._*",
    ".spotlight-v100",
    ".temporaryitems",
    ".trashes",
    ".fseventsd",
    ".apdisk",
    ".documentrevisions-v100",
    "icon\r",
    // The same, as a browser writes it in a form.
    "icon%0d",
    ".directory",
    ".~lock.*#",
    "~$*",
    "thumbs.db",
    "desktop.ini",
    "$recycle.bin",
    "system volume information",
];

pub(super) fn is_system_name(name: &str) -> bool {
    let name = name.to_lowercase();
    SYSTEM_NAMES.iter().any(|pattern| match pattern.split_once('*') {
        Some((start, end)) => name.strip_prefix(start).is_some_and(|rest| rest.ends_with(end)),
        None => name == *pattern,
    })
}

/// Splits a path into its names, up to the first system name inside a folder. Also returns whether
/// there was none.
fn split_path(path: &str) -> (Vec<String>, bool) {
    let names = path.split('/').filter(|name| !name.is_empty());
    let kept = names.clone().enumerate().take_while(|(at, name)| *at == 0 || !is_system_name(name));
    let kept: Vec<String> = kept.map(|(_, name)| name.to_owned()).collect();
    let is_complete = kept.len() == names.count();
    (kept, is_complete)
}

/// Who sends a form.
#[derive(Debug, Clone, Copy)]
pub enum FormSource<'a> {
    /// A program. A file outside of folders is stored whatever its name.
    Api { idempotency_key: Option<&'a str> },
    /// The link's page in a browser without JavaScript.
    Page,
}

/// What a drop zone did with a form.
#[derive(Debug, Default)]
pub struct Received {
    pub files: Vec<LinkUploadedFile>,
    /// The names of the system files that were skipped.
    pub skipped: Vec<String>,
}

/// Admits a visitor's request to a drop zone.
pub(super) async fn open(
    state: &FileState,
    visitor: &Visitor,
    key: &str,
    idempotency_key: Option<&str>,
) -> Result<DropZone, ApiError> {
    let visit = visit(state, visitor, key, Action::Upload, None).await?;
    let mut zone = DropZone::open(visit).map_err(|error| visitor_error(state, error))?;
    // Visitors share a link's keys, so a short one could also be another visitor's.
    if let Some(retry_key) = idempotency_key.filter(|it| it.len() >= *BATCH_BYTES.start()) {
        zone.set_idempotency_key(retry_key);
    }
    Ok(zone)
}

/// Applies a field that concerns all files after it, and ignores any other.
pub(super) async fn set_field(
    state: &FileState,
    zone: &mut DropZone,
    part: Part<'_>,
) -> Result<(), ApiError> {
    let field = part.name().to_owned();
    if !["sender_name", "answer", "batch"].contains(&field.as_str()) {
        return Ok(());
    }
    let text = part.text().await?;
    match field.as_str() {
        "sender_name" => zone.set_sender(&text).map_err(|error| visitor_error(state, error)),
        "answer" => zone.set_answer(&text).await.map_err(|error| visitor_error(state, error)),
        _ if BATCH_BYTES.contains(&text.len()) => {
            zone.set_batch(text);
            Ok(())
        }
        _ => {
            let rule = format!("must have {} to {} bytes", BATCH_BYTES.start(), BATCH_BYTES.end());
            Err(ApiError::invalid("body", &["batch"], rule))
        }
    }
}

/// Stores the files and folders of a form in a drop zone, one after the other. Those before a
/// refused one stay stored, and the error says so.
///
/// Boxed, so that it is compiled in this package, which is optimised, and not in the link page's.
#[inline(never)]
pub fn upload<'a>(
    state: &'a FileState,
    visitor: &'a Visitor,
    key: &'a str,
    source: FormSource<'a>,
    form: Form,
) -> BoxFuture<'a, Result<Received, ApiError>> {
    Box::pin(async move {
        let (idempotency_key, is_page) = match source {
            FormSource::Api { idempotency_key } => (idempotency_key, false),
            FormSource::Page => (None, true),
        };
        let zone = Box::pin(open(state, visitor, key, idempotency_key)).await?;
        let mut receiver = Receiver {
            state,
            zone,
            is_page,
            received: Received::default(),
            has_folders: false,
            modified_at: None,
        };
        let outcome = Box::pin(receiver.receive(form)).await;
        let Receiver { received, has_folders, .. } = receiver;
        match outcome {
            Ok(()) if received.files.is_empty() && received.skipped.is_empty() && !has_folders => {
                Err(ApiError::invalid("body", &["file"], "is required"))
            }
            Ok(()) => Ok(received),
            Err(error) => Err(mention_received(error, &received.files)),
        }
    })
}

struct Receiver<'a> {
    state: &'a FileState,
    zone: DropZone,
    is_page: bool,
    received: Received,
    has_folders: bool,
    /// The time that the form gave for its next file.
    modified_at: Option<Timestamp>,
}

impl Receiver<'_> {
    async fn receive(&mut self, mut form: Form) -> Result<(), ApiError> {
        let (mut parts, mut skipped_bytes) = (0, 0);
        // Body limit: Drop zone upload
        while let Some(part) = form.next().await? {
            parts += 1;
            if parts > FORM_PARTS_MAX {
                return Err(too_many(FORM_PARTS_MAX, "parts"));
            }
            let (field, file_name) = (part.name().to_owned(), part.file_name().map(str::to_owned));
            match (field.as_str(), file_name) {
                ("client_modified_at", None) => {
                    self.modified_at = Some(id("body", &field, &part.text().await?)?);
                }
                ("folder", None) => self.add_folder(split_path(&part.text().await?).0).await?,
                ("nested_file", Some(path)) => match split_path(&path) {
                    (names, true) => Box::pin(self.add_file(names, part)).await?,
                    (folders, false) => {
                        let name = path.rsplit('/').find(|name| is_system_name(name));
                        self.add_folder(folders).await?;
                        self.skip(name, part, &mut skipped_bytes).await?;
                    }
                },
                // Some browsers send the whole path of a file that was chosen by itself.
                (_, Some(path)) => {
                    let name = path.rsplit(['/', '\\']).next().filter(|name| !name.is_empty());
                    if self.is_page && name.is_some_and(is_system_name) {
                        self.skip(name, part, &mut skipped_bytes).await?;
                        continue;
                    }
                    Box::pin(self.add_file(Vec::from_iter(name.map(str::to_owned)), part)).await?;
                }
                (_, None) => Box::pin(set_field(self.state, &mut self.zone, part)).await?,
            }
        }
        Ok(())
    }

    async fn skip(
        &mut self,
        name: Option<&str>,
        part: Part<'_>,
        skipped_bytes: &mut u64,
    ) -> Result<(), ApiError> {
        self.modified_at = None;
        self.received
            .skipped
            .extend(name.map(|name| name.chars().take(NAME_MAX).collect::<String>()));
        Box::pin(part.discard(skipped_bytes)).await
    }

    async fn add_folder(&mut self, names: Vec<String>) -> Result<(), ApiError> {
        if !names.is_empty() {
            self.zone.add_folder(names).await.map_err(|error| visitor_error(self.state, error))?;
            self.has_folders = true;
        }
        Ok(())
    }

    /// An empty file input sends a part without a name, which is skipped.
    async fn add_file(
        &mut self,
        mut names: Vec<String>,
        mut part: Part<'_>,
    ) -> Result<(), ApiError> {
        let (state, path) = (self.state, names.join("/"));
        let refuse = |error| visitor_error(state, error);
        let modified_at = self.modified_at.take();
        let Some(name) = names.pop() else { return Ok(()) };
        if self.received.files.len() == DROP_ZONE_FILES_MAX {
            return Err(too_many(DROP_ZONE_FILES_MAX, "files"));
        }
        let mut upload = self.zone.upload(names, &name, modified_at).await.map_err(refuse)?;
        while let Some(bytes) = part.chunk().await? {
            upload.push(&bytes).await.map_err(refuse)?;
        }
        let size = upload.commit().await.map_err(refuse)?;
        self.received.files.push(LinkUploadedFile { name: path, size });
        Ok(())
    }
}

fn too_many(limit: usize, noun: &str) -> ApiError {
    let message = format!("The form exceeds the limit of {limit} {noun}.");
    ApiError::new(ErrorCode::PayloadTooLarge, message)
}

fn mention_received(error: ApiError, files: &[LinkUploadedFile]) -> ApiError {
    let Some(last) = files.last() else { return error };
    let received = format!("files up to and including \"{}\" were received", last.name);
    let (code, message) = match &error.detail {
        Detail::Sentence(text) => (error.code, format!("{text} The {received}.")),
        Detail::Fields(fields) => {
            let text = fields.first().map_or("", |field| field.msg.as_str());
            (error.code, format!("{text}; the {received}"))
        }
    };
    error.reword(code, message)
}

#[cfg(test)]
mod tests {
    use super::split_path;

    #[test]
    fn a_path_ends_before_a_system_name_inside_a_folder() {
        for (path, kept, is_complete) in [
            ("a/b/c.txt", "a/b/c.txt", true),
            ("/a//b/", "a/b", true),
            ("Thumbs.db", "Thumbs.db", true),
            ("a/Icon%0D", "a", false),
            ("a/THUMBS.DB", "a", false),
            ("a/b/~$letter.docx", "a/b", false),
            ("a/.Trashes/501/x.txt", "a", false),
            ("a/.~lock.x.odt#", "a", false),
            ("a/.~lock.x.odt", "a/.~lock.x.odt", true),
            ("", "", true),
        ] {
            let (names, complete) = split_path(path);
            assert_eq!((names.join("/").as_str(), complete), (kept, is_complete), "{path}");
        }
    }
}
