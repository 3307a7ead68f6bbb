//! Streams a file or a version in ranges, or in one response if the server ignores `Range`.

use api_egress::{Method, RemainingBody, Request, Response, Url};
use bytes::Bytes;
use futures_util::{StreamExt, stream};

use super::client::{failure, header, request, with_header};
use super::library::Library;
use crate::error::{ErrorKind, SourceError};
use crate::source::{ByteStream, Entry};

const RANGE_BYTES: u64 = 4 << 20;
/// How far a response without a range may exceed the listed size, which can be inexact.
const EXCESS_MAX: u64 = 16 << 20;

struct Download {
    library: Library,
    /// Returns the bytes, or redirects to a URL that needs no token and expires.
    content: Url,
    location: Option<Url>,
    /// The rest of a response with the entire file, and the position of its next byte.
    remaining: Option<(RemainingBody, u64)>,
    offset: u64,
    size: u64,
    /// What the item must still be when the last range has arrived.
    expected: Option<Entry>,
}

pub(super) fn file(library: Library, file: &Entry) -> ByteStream {
    let content = library.item_url(&file.id, &["content"]);
    let (size, expected) = (file.size, Some(file.clone()));
    Download { library, content, location: None, remaining: None, offset: 0, size, expected }
        .into_stream()
}

pub(super) fn version(library: Library, file: &Entry, id: &str, size: u64) -> ByteStream {
    let content = library.item_url(&file.id, &["versions", id, "content"]);
    Download { library, content, location: None, remaining: None, offset: 0, size, expected: None }
        .into_stream()
}

impl Download {
    fn into_stream(self) -> ByteStream {
        let next = |mut download: Self| async move {
            let bytes = Box::pin(download.next_range()).await?;
            Ok::<_, SourceError>(bytes.map(|bytes| (bytes, download)))
        };
        stream::try_unfold(self, next).boxed()
    }

    async fn next_range(&mut self) -> Result<Option<Bytes>, SourceError> {
        let mut bytes = None;
        while bytes.is_none() && !self.is_complete() {
            let part = match self.remaining.take() {
                Some((body, start)) => {
                    let (part, remaining) = body.read(RANGE_BYTES as usize).await?;
                    self.accept_unranged(start, part, remaining)?
                }
                None => match self.request_range().await? {
                    (response, remaining) if response.status == 200 => {
                        self.accept_unranged(0, response.body, remaining)?
                    }
                    (response, _) => self.accept(response)?,
                },
            };
            bytes = Some(part).filter(|part| !part.is_empty());
        }
        // Checked before the last range is handed on, as a reader may stop at the expected size.
        if self.is_complete()
            && let Some(file) = self.expected.take()
        {
            self.library.unchanged(&file).await?;
        }
        Ok(bytes)
    }

    fn is_complete(&self) -> bool {
        self.offset >= self.size && self.remaining.is_none()
    }

    async fn request_range(&mut self) -> Result<(Response, Option<RemainingBody>), SourceError> {
        let client = &self.library.client;
        let range = format!("bytes={}-{}", self.offset, self.offset + RANGE_BYTES - 1);
        let ranged = |url: &Url| {
            let get = request(Method::GET, url.clone());
            with_header(
                Request { response_bytes_max: RANGE_BYTES as usize, ..get },
                "range",
                &range,
            )
        };
        for _ in 0..2 {
            let location = match self.location.take() {
                Some(location) => location,
                None => {
                    let mut get = ranged(&self.content)?;
                    let (response, remaining) = client.stream_with_token(&mut get).await?;
                    let location = header(&response, "location");
                    match location.filter(|_| response.status.is_redirection()) {
                        Some(location) => client.transfer_url(location)?,
                        None => return Ok((response, remaining)),
                    }
                }
            };
            let (response, remaining) = client.send_streaming(&ranged(&location)?).await?;
            if !matches!(response.status.as_u16(), 401 | 403 | 404 | 410) {
                self.location = Some(location);
                return Ok((response, remaining));
            }
        }
        Err(SourceError::new(ErrorKind::AccessDenied, "SharePoint rejects its own download URL"))
    }

    /// Takes a part of a response with the entire file, and skips what earlier ranges delivered.
    fn accept_unranged(
        &mut self,
        start: u64,
        part: Vec<u8>,
        remaining: Option<RemainingBody>,
    ) -> Result<Bytes, SourceError> {
        let end = start + part.len() as u64;
        if remaining.is_none() && end < self.offset || end > self.size.saturating_add(EXCESS_MAX) {
            return Err(SourceError::changed());
        }
        let delivered = (self.offset.min(end) - start) as usize;
        self.offset = self.offset.max(end);
        match remaining {
            Some(body) => self.remaining = Some((body, end)),
            None => self.size = end,
        }
        Ok(Bytes::from(part).slice(delivered..))
    }

    /// The size in the first response counts, rather than the listed one.
    fn accept(&mut self, response: Response) -> Result<Bytes, SourceError> {
        let length = response.body.len() as u64;
        let (start, size) = match response.status.as_u16() {
            206 => header(&response, "content-range")
                .and_then(parse_range)
                .filter(|_| length > 0)
                .ok_or_else(|| SourceError::malformed("range"))?,
            416 => return Err(SourceError::changed()),
            _ => return Err(failure(&response)),
        };
        if start != self.offset || (start > 0 && size != self.size) {
            return Err(SourceError::changed());
        }
        (self.offset, self.size) = (start + length, size);
        Ok(response.body.into())
    }
}

/// Returns the start and the total of `bytes 0-9/10`.
fn parse_range(text: &str) -> Option<(u64, u64)> {
    let (range, total) = text.strip_prefix("bytes ")?.split_once('/')?;
    Some((range.split_once('-')?.0.parse().ok()?, total.parse().ok()?))
}
