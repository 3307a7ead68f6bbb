//! Gives content rules the text of any version of a file, also on a node without an index.
//!
//! The first bytes select the parser, so a rename cannot hide text from a rule.

use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Weak};

use api_ops::content_rules::{FileText, TextSource, Unchecked};
use api_ops::meta::query::version::NumberedVersion;
use api_ops::meta::table::derived::DerivedResult;
use api_ops::{OpError, Ops};
use api_search::{Cause, SearchError};
use api_search_extract::{
    DETECTION_BYTES, Document, ExtractError, Extractor, Format, MediaTool, Scans, detect_format,
    is_heif, is_recording, thumbnail_shows_print,
};
use futures_util::future::BoxFuture;
use node_base::{FileId, TenantId};

use crate::content::{Contents, FileContent, Outcome, outcome, stamp};
use crate::conversions::Conversions;
use crate::media::MediaThumbnails;
use crate::text_record::gap;
use crate::urgent_ocr::{OcrProgress, UrgentOcr};

/// A line of this many Base64 characters is part of an encoded attachment.
const BASE64_LINE_MIN: usize = 60;
/// The longer edge of the copy in which a HEIF picture is searched for print. Previews use it too.
const HEIF_SIZE: u32 = 1_600;

pub(crate) struct ExtractedText {
    pub(crate) extractor: Extractor,
    pub(crate) extractions: Arc<AtomicU64>,
    pub(crate) ocr: Weak<UrgentOcr>,
    pub(crate) media: Weak<MediaThumbnails>,
    pub(crate) conversions: Weak<Conversions>,
}

impl TextSource for ExtractedText {
    fn text<'a>(
        &'a self,
        ops: &'a Ops,
        file: (TenantId, FileId),
        numbered: &'a NumberedVersion,
    ) -> BoxFuture<'a, Result<FileText, OpError>> {
        Box::pin(async move {
            if numbered.version.size == 0 {
                return Ok(FileText { is_complete: true, ..FileText::default() });
            }
            let contents = Contents {
                ops: ops.clone(),
                extractor: self.extractor.clone(),
                extractions: Arc::clone(&self.extractions),
            };
            let ocr = self.ocr.upgrade().ok_or(OpError::unavailable())?;
            let reader =
                VersionReader { source: self, contents: &contents, ocr: &ocr, file, numbered };
            Box::pin(reader.read_all()).await.map_err(|error| match error {
                SearchError::Op(error) => error,
                error => OpError::Unreadable(Box::new(error)),
            })
        })
    }

    fn revision<'a>(
        &'a self,
        ops: &'a Ops,
        file: (TenantId, FileId),
        numbered: &'a NumberedVersion,
    ) -> BoxFuture<'a, Result<u64, OpError>> {
        Box::pin(async move {
            let state = self.ocr.upgrade().map(|ocr| ocr.state((file.0, numbered.version.id)));
            Ok(stamp(&(state, ocr_results(ops, file, numbered).await?)))
        })
    }
}

struct VersionReader<'a> {
    source: &'a ExtractedText,
    contents: &'a Contents,
    ocr: &'a Arc<UrgentOcr>,
    file: (TenantId, FileId),
    numbered: &'a NumberedVersion,
}

impl VersionReader<'_> {
    /// Joins every reading of the version. The detected format decides whether it is complete.
    async fn read_all(&self) -> Result<FileText, SearchError> {
        let numbered = self.numbered;
        let (detected, has_no_text) = Box::pin(self.detect()).await?;
        // Markup may be XML or source code, whose tags and attributes are content too.
        let first = if detected == Format::Html { Format::Text } else { detected };
        let mut all = Box::pin(self.read(first)).await?;
        all.unchecked = all.unchecked.filter(|_| !has_no_text);
        let is_certain = all.is_complete && first != Format::Text;
        if first == Format::Email {
            // The parser omits most headers, and the file may only look like a message.
            let plain = Box::pin(self.read(Format::Text)).await?.text;
            let lines = plain.split_inclusive('\n').filter(|line| !is_base64(line.trim_end()));
            append(&mut all, &lines.collect::<String>());
        } else if all.text.is_empty() && !matches!(first, Format::Text | Format::Pdf) {
            append(&mut all, &Box::pin(self.read(Format::Text)).await?.text);
        } else if detected == Format::Html {
            append(&mut all, &Box::pin(self.read(detected)).await?.text);
        }
        // The name can only add text, such as that of an archive with a program in front.
        let named = Format::of(&numbered.file_name, Some(&numbered.version.mime_type));
        let named = named.filter(|it| it.has_text());
        if let Some(named) = named.filter(|it| !is_certain && ![first, detected].contains(it)) {
            append(&mut all, &Box::pin(self.read(named)).await?.text);
        }
        Box::pin(self.add_scans(first, &mut all)).await?;
        Ok(all)
    }

    /// Adds what OCR has read, and requests that if it is missing.
    async fn add_scans(&self, format: Format, all: &mut FileText) -> Result<(), SearchError> {
        let Self { contents, file, numbered, .. } = *self;
        let content = locate(&contents.ops, file, numbered, format).await?;
        let is_scanned = all.unchecked == Some(Unchecked::Scanned);
        // Before the results are read, so that one which arrives meanwhile is not missed.
        if is_scanned {
            all.unchecked = Some(match Box::pin(self.request_ocr(&content)).await? {
                OcrProgress::Pending => Unchecked::Pending,
                OcrProgress::Finished => Unchecked::Unreadable,
                OcrProgress::Unavailable => Unchecked::Scanned,
            });
        }
        let Some(document) = Box::pin(self.recognised()).await? else { return Ok(()) };
        append(all, &document.text);
        if is_scanned {
            // A drawing on white looks like paper, and has no text.
            let is_drawing = format == Format::Image && document.skipped.is_none();
            let has_gap = match gap(&content, &Ok(document)) {
                Some((Cause::NoText, _)) => !is_drawing,
                gap => gap.is_some(),
            };
            all.unchecked = (has_gap || all.has_skipped_part).then_some(Unchecked::Unreadable);
        }
        Ok(())
    }

    /// Uses the result that the index needs too. That leaves out a photographed document, which is
    /// then read for the rules alone.
    async fn request_ocr(&self, content: &FileContent) -> Result<OcrProgress, SearchError> {
        let progress = Box::pin(self.ocr.request(content.clone(), false)).await?;
        if progress == OcrProgress::Finished
            && content.format == Format::Image
            && Box::pin(self.recognised()).await?.is_none()
        {
            return Box::pin(self.ocr.request(content.clone(), true)).await;
        }
        Ok(progress)
    }

    /// Returns the newest result of OCR.
    async fn recognised(&self) -> Result<Option<Document>, SearchError> {
        let Self { contents, file, numbered, .. } = *self;
        for row in ocr_results(&contents.ops, file, numbered).await? {
            if let Ok(document) = Box::pin(contents.load::<Document>(file.0, &row)).await?
                && document.scans == Scans::Recognised
            {
                return Ok(Some(document));
            }
        }
        Ok(None)
    }

    /// Returns the format, and whether the file is blank, or a recording without print.
    async fn detect(&self) -> Result<(Format, bool), SearchError> {
        let (ops, mut start) = (&self.contents.ops, self.numbered.clone());
        start.version.size = start.version.size.min(DETECTION_BYTES);
        let content = locate(ops, self.file, &start, Format::Text).await?;
        let bytes = self.contents.read(&content).await?.unwrap_or_default();
        let is_whole = bytes.len() as u64 == self.numbered.version.size;
        let has_print = is_heif(&bytes) && Box::pin(self.heif_shows_print()).await?;
        let detect = move || {
            let is_blank = is_whole && bytes.trim_ascii().is_empty();
            (detect_format(&bytes), is_blank || is_recording(&bytes) && !has_print)
        };
        Ok(ops.world.blocking(detect).await)
    }

    /// Without a decoder, nothing tells such a picture from any other photo.
    async fn heif_shows_print(&self) -> Result<bool, SearchError> {
        let Self { source, contents, file, numbered, .. } = *self;
        let parts = source.media.upgrade().zip(source.conversions.upgrade());
        let (media, conversions) = parts.ok_or(OpError::unavailable())?;
        let content = locate(&contents.ops, file, numbered, Format::Image).await?;
        let input = (MediaTool::HeifConvert, numbered.version.clone());
        match Box::pin(media.load_or_render(&conversions, &content, &input, HEIF_SIZE)).await {
            Ok(Ok(copy)) => {
                Ok(contents.ops.world.blocking(move || thumbnail_shows_print(&copy.bytes)).await)
            }
            Ok(Err(_)) | Err(SearchError::MissingTool(_) | SearchError::NoThumbnail(_)) => {
                Ok(false)
            }
            Err(error) => Err(error),
        }
    }

    /// Tells a scanned or photographed document from other pictures.
    async fn classify_picture(
        &self,
        content: &FileContent,
    ) -> Result<Option<Unchecked>, SearchError> {
        let Ok(bytes) = self.contents.read(content).await? else {
            return Ok(Some(Unchecked::Unreadable));
        };
        Ok(match self.contents.extractor.extract_all(Format::Image, bytes).await {
            Err(ExtractError::NotAScan) => None,
            read => Some(outcome(read)?.map_or(Unchecked::Unreadable, |_| Unchecked::Scanned)),
        })
    }

    async fn read(&self, format: Format) -> Result<FileText, SearchError> {
        let content = locate(&self.contents.ops, self.file, self.numbered, format).await?;
        if format == Format::Image {
            let unchecked = Box::pin(self.classify_picture(&content)).await?;
            return Ok(FileText { unchecked, ..FileText::default() });
        }
        let indexed = Box::pin(self.contents.text_without_ocr(&content)).await?;
        let unchecked = find_unchecked(&content, &indexed);
        let (has_gap, is_readable) = (gap(&content, &indexed).is_some(), indexed.is_ok());
        let document = indexed.unwrap_or_default();
        // OCR misses handwriting and stamps, so a scan never counts as completely read.
        let is_complete = !has_gap && document.scans == Scans::None && !document.text.is_empty();
        let mut all =
            FileText { text: document.text, is_complete, unchecked, has_skipped_part: false };
        // A deletion can interrupt a phrase, so rules need the text both with and without it.
        // The same reading finds the pictures that show text.
        let is_container =
            matches!(format, Format::Office | Format::Archive | Format::Email | Format::Pdf);
        if is_readable && is_container {
            let bytes = self.contents.read(&content).await?.unwrap_or_default();
            let hidden = outcome(self.contents.extractor.extract_all(format, bytes).await)?;
            all.is_complete &= gap(&content, &hidden).is_none();
            all.unchecked = find_unchecked(&content, &hidden);
            let hidden = hidden.unwrap_or_default();
            all.has_skipped_part = hidden.skipped.is_some();
            append(&mut all, &hidden.text);
        }
        Ok(all)
    }
}

fn find_unchecked(content: &FileContent, read: &Outcome<Document>) -> Option<Unchecked> {
    match (gap(content, read), read) {
        (Some((Cause::NeedsOcr, _)), _) => Some(Unchecked::Scanned),
        (None, Ok(document)) if !document.text.is_empty() => None,
        _ => Some(Unchecked::Unreadable),
    }
}

fn append(all: &mut FileText, text: &str) {
    if !all.text.starts_with(text) {
        all.text.extend(["\n\n", text]);
    }
}

fn is_base64(line: &str) -> bool {
    line.len() >= BASE64_LINE_MIN
        && line.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"+/=".contains(&byte))
}

/// Returns what OCR has read of a version's content under any name, newest first.
async fn ocr_results(
    ops: &Ops,
    file: (TenantId, FileId),
    numbered: &NumberedVersion,
) -> Result<Vec<DerivedResult>, OpError> {
    // Like every format that can have scans, this one needs all of the file.
    let content = locate(ops, file, numbered, Format::Pdf).await?;
    ops.read_local(move |tables| content.results(tables, "ocr/")).await
}

pub(crate) async fn locate(
    ops: &Ops,
    (tenant, _): (TenantId, FileId),
    numbered: &NumberedVersion,
    format: Format,
) -> Result<FileContent, OpError> {
    let NumberedVersion { version, file_name, .. } = numbered.clone();
    ops.read_local(move |tables| {
        FileContent::of_content(tables, tenant, &version, format, &file_name)
    })
    .await
}
