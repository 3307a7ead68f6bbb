//! Streams a folder as a ZIP archive.
//!
//! Entries are stored without compression: most large files are compressed already, and deflate
//! would limit a download to the speed of one core. After an error the response is aborted before
//! the central directory, so neither an HTTP client nor an unzip program takes it for complete.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use api_ops::OpError;
use api_ops::files::{Archive, ArchiveEntry, ArchivePart};
use axum::body::Body;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use futures_util::stream::{self, BoxStream, StreamExt, TryStreamExt};
use http::{Method, header};
use time::OffsetDateTime;
use zip::result::ZipError;
use zip::write::{FullFileOptions, StreamWriter};
use zip::{CompressionMethod, DateTime, ZipWriter};

use crate::download::content_disposition;
use crate::preview::ATTACHMENT_POLICY;

/// The files and folders in one archive, and the total length of their paths. The central directory
/// stays in memory until the end.
const ENTRIES_MAX: usize = 250_000;
const PATH_BYTES_MAX: usize = 32 << 20;
/// Output is collected up to this size, so that small files do not cost a write each.
const FRAME_BYTES_MIN: usize = 128 << 10;

/// Returns the response that streams `archive` as `NAME.zip`.
pub fn respond(archive: Archive, name: &str, method: &Method) -> Response {
    let disposition = content_disposition("attachment", &format!("{name}.zip"));
    let headers = [
        (header::CONTENT_TYPE, "application/zip"),
        (header::CONTENT_DISPOSITION, &disposition),
        (header::CONTENT_SECURITY_POLICY, ATTACHMENT_POLICY),
        (header::CACHE_CONTROL, "private, no-store"),
        (header::ACCEPT_RANGES, "none"),
    ];
    // A stream also for HEAD, where an empty body would announce a length of zero.
    let encoder = (method != Method::HEAD).then(|| Encoder::new(archive.parts));
    let frames = stream::try_unfold(encoder, |encoder| async {
        match encoder {
            Some(encoder) => encoder.next_frame().await.map(Some),
            None => Ok(None),
        }
    });
    let frames = frames.inspect_err(|error| tracing::warn!(%error, "ZIP download aborted"));
    (headers, Body::from_stream(frames)).into_response()
}

#[derive(Debug, thiserror::Error)]
enum ArchiveError {
    #[error(transparent)]
    Read(#[from] OpError),
    #[error("cannot encode an entry")]
    Encode(#[from] ZipError),
    #[error("the folder exceeds {ENTRIES_MAX} items or {PATH_BYTES_MAX} bytes of paths")]
    TooLarge,
}

/// The encoded bytes that have not been sent. Shared, because the ZIP writer owns its output.
#[derive(Clone, Default)]
struct Output(Arc<Mutex<Vec<u8>>>);

impl Output {
    fn bytes(&self) -> MutexGuard<'_, Vec<u8>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn take(&self) -> Bytes {
        std::mem::take(&mut *self.bytes()).into()
    }
}

impl Write for Output {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let mut output = self.bytes();
        if output.is_empty() {
            output.reserve(bytes.len().max(2 * FRAME_BYTES_MIN));
        }
        output.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

struct Encoder {
    parts: BoxStream<'static, Result<ArchivePart, OpError>>,
    writer: ZipWriter<StreamWriter<Output>>,
    output: Output,
    paths: EntryPaths,
    entries: usize,
    path_bytes: usize,
}

impl Encoder {
    fn new(parts: BoxStream<'static, Result<ArchivePart, OpError>>) -> Box<Self> {
        let output = Output::default();
        let writer = ZipWriter::new_stream(output.clone());
        Box::new(Self {
            parts,
            writer,
            output,
            paths: EntryPaths::default(),
            entries: 0,
            path_bytes: 0,
        })
    }

    /// Returns the next bytes, and the encoder unless they are the last.
    async fn next_frame(mut self: Box<Self>) -> Result<(Bytes, Option<Box<Self>>), ArchiveError> {
        // The first header goes out at once, so that the browser shows the download.
        let wanted = if self.entries == 0 { 1 } else { FRAME_BYTES_MIN };
        while self.output.bytes().len() < wanted {
            let Some(part) = self.parts.next().await.transpose()? else {
                self.writer.finish()?;
                return Ok((self.output.take(), None));
            };
            self.write(part)?;
        }
        Ok((self.output.take(), Some(self)))
    }

    fn write(&mut self, part: ArchivePart) -> Result<(), ArchiveError> {
        match part {
            ArchivePart::Folder(entry) => {
                let (path, options) = self.begin_entry(&entry)?;
                self.writer.add_directory(path, options.unix_permissions(0o755))?;
            }
            ArchivePart::File { entry, size, executable } => {
                let (path, options) = self.begin_entry(&entry)?;
                let options = options
                    .unix_permissions(if executable { 0o755 } else { 0o644 })
                    .large_file(size >= zip::ZIP64_BYTES_THR);
                self.writer.start_file(path, options)?;
            }
            ArchivePart::Content(bytes) => self.writer.write_all(&bytes).map_err(ZipError::Io)?,
        }
        Ok(())
    }

    /// Counts an entry against the limits, and returns its path and options.
    fn begin_entry(
        &mut self,
        entry: &ArchiveEntry,
    ) -> Result<(String, FullFileOptions<'static, 'static>), ArchiveError> {
        self.entries += 1;
        self.path_bytes += entry.path.len();
        if self.entries > ENTRIES_MAX || self.path_bytes > PATH_BYTES_MAX {
            return Err(ArchiveError::TooLarge);
        }
        let seconds = entry.modified_at.millis().div_euclid(1_000);
        let mut options = FullFileOptions::default()
            .compression_method(CompressionMethod::Stored)
            .last_modified_time(dos_time(seconds).unwrap_or_default());
        // The DOS time has no time zone.
        if let Ok(seconds) = u32::try_from(seconds) {
            options = options.with_extended_timestamp(Some(seconds), None, None)?;
        }
        Ok((self.paths.assign(&entry.path), options))
    }
}

fn dos_time(seconds: i64) -> Option<DateTime> {
    let time = OffsetDateTime::from_unix_timestamp(seconds).ok()?;
    let (year, (hour, minute, second)) = (time.year().try_into().ok()?, time.to_hms());
    DateTime::from_date_and_time(year, time.month().into(), time.day(), hour, minute, second).ok()
}

/// Keeps paths distinct where an escaped name equals another name. Only paths that contain an
/// escape sequence can collide, so only those are stored.
#[derive(Default)]
struct EntryPaths {
    assigned: BTreeMap<String, String>,
    taken: BTreeSet<String>,
}

impl EntryPaths {
    /// Returns an item's path in the archive. A folder must come before its contents.
    fn assign(&mut self, path: &str) -> String {
        let safe = safe_path(path);
        if !safe.contains("%5C") && !safe.contains("%3A") {
            return safe;
        }
        let (folder, name) = safe.split_at(safe.rfind('/').map_or(0, |at| at + 1));
        let assigned = path.rsplit_once('/').and_then(|(folder, _)| self.assigned.get(folder));
        let folder = assigned.map_or_else(|| folder.to_owned(), |folder| format!("{folder}/"));
        let (stem, extension) = name.split_at(name.rfind('.').unwrap_or(name.len()));
        let (mut unique, mut number) = (format!("{folder}{name}"), self.taken.len());
        while !self.taken.insert(unique.clone()) {
            number += 1;
            unique = format!("{folder}{stem} ({number}){extension}");
        }
        self.assigned.insert(path.to_owned(), unique.clone());
        unique
    }
}

/// Escapes what Windows reads as a separator or a drive. Shares with the name policy `any` allow
/// names such as `..\..\a` and `C:a`, which could be extracted outside the target folder.
fn safe_path(path: &str) -> String {
    let path = path.replace('\\', "%5C");
    match path.as_bytes() {
        [drive, b':', ..] if drive.is_ascii_alphabetic() => path.replacen(':', "%3A", 1),
        _ => path,
    }
}
