//! What the keyword index stores with a file's text: where it is from, and what it lacks.

use api_search::Cause;
use api_search_extract::{Document, Format, Scans, TEXT_BYTES_MAX};
use api_search_index::Stamp;
use serde::{Deserialize, Serialize};

use crate::content::{FileContent, Outcome, digest};

const REASON_CHARS_MAX: usize = 500;

/// ```text
/// postcard(content) │ postcard(digest) │ postcard(details), which release 0.2.0 does not write
/// ```
#[derive(Debug, Clone, Serialize)]
pub(crate) struct TextRecord {
    /// The stamp of the content that the text is from.
    pub(crate) content: u64,
    /// The digest of the extracted document; `None` if its text is empty.
    pub(crate) digest: Outcome<Option<Stamp>>,
    pub(crate) details: TextDetails,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct TextDetails {
    /// Why text is missing.
    pub(crate) gap: Option<(Cause, String)>,
    /// Set if the file may have scanned pages.
    pub(crate) scan: Option<ScanMark>,
    /// The text replaces that of the same content, whose vectors answer until new ones exist.
    pub(crate) is_reread: bool,
}

/// How far OCR has got with a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct ScanMark {
    pub(crate) is_image: bool,
    /// The stamp of the settings with which it was read.
    pub(crate) profile: Option<u64>,
}

impl TextRecord {
    /// Describes extracted text. `profile` is set if OCR has finished with the file.
    pub(crate) fn new(
        content: &FileContent,
        outcome: &Outcome<Document>,
        profile: Option<u64>,
    ) -> Self {
        // Such a file has a document's extension but is none, so no text is missing.
        if content.is_sidecar && !outcome.as_ref().is_ok_and(|it| !it.text.is_empty()) {
            let details = TextDetails::default();
            return Self { content: content.stamp(), digest: Ok(None), details };
        }
        let shorten = |reason: &String| reason.chars().take(REASON_CHARS_MAX).collect();
        let has_scans =
            profile.is_some() || outcome.as_ref().is_ok_and(|it| it.scans != Scans::None);
        let details = TextDetails {
            gap: gap(content, outcome).map(|(cause, reason)| (cause, shorten(&reason))),
            scan: has_scans
                .then_some(ScanMark { is_image: content.format == Format::Image, profile }),
            is_reread: false,
        };
        let digest = outcome.as_ref().map(|it| (!it.text.is_empty()).then(|| digest(it)));
        Self { content: content.stamp(), digest: digest.map_err(shorten), details }
    }

    pub(crate) fn decode(bytes: &[u8]) -> postcard::Result<Self> {
        let ((content, digest), rest) = postcard::take_from_bytes::<(_, Outcome<_>)>(bytes)?;
        let details = if rest.is_empty() {
            let gap = digest.clone().err().map(|reason| (Cause::Failed, reason));
            TextDetails { gap, ..TextDetails::default() }
        } else {
            postcard::from_bytes(rest)?
        };
        Ok(Self { content, digest, details })
    }
}

/// Returns why a file has no text or only a part.
pub(crate) fn gap(content: &FileContent, outcome: &Outcome<Document>) -> Option<(Cause, String)> {
    let document = match outcome {
        Ok(document) => document,
        Err(reason) => return Some((Cause::Failed, reason.clone())),
    };
    // Pictures, and files without an extension, are only tried.
    let expects_text = match content.format {
        Format::Image => content.is_tiff && document.scans != Scans::None,
        format => !matches!(format, Format::Text | Format::Markdown),
    };
    let is_empty = document.text.is_empty();
    if document.scans == Scans::Unread && expects_text {
        Some((Cause::NeedsOcr, "the file has scanned pages that OCR has not read".to_owned()))
    } else if let Some(reason) = &document.skipped {
        Some(if is_empty {
            (Cause::Failed, reason.clone())
        } else {
            (Cause::Incomplete, format!("a part was skipped: {reason}"))
        })
    } else if is_empty {
        expects_text.then(|| (Cause::NoText, "no text was found in the file".to_owned()))
    } else if document.is_truncated {
        let limit = TEXT_BYTES_MAX >> 20;
        Some((Cause::Incomplete, format!("only the first {limit} MiB of text are read")))
    } else if content.is_prefix {
        let limit = content.bytes >> 20;
        Some((Cause::Incomplete, format!("only the first {limit} MiB of the file are read")))
    } else {
        None
    }
}
