//! Gives content rules the text of any version of a file, also on a node without an index.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use api_ops::content_rules::{FileText, TextSource};
use api_ops::meta::query::version::Numbered;
use api_ops::{OpError, Ops};
use api_search::SearchError;
use api_search_extract::{Extractor, Format, Scans};
use futures_util::future::BoxFuture;
use node_base::{FileId, TenantId};

use crate::content::{Contents, FileContent, stamp};
use crate::text_record::gap;

pub(crate) struct ExtractedText {
    pub(crate) extractor: Extractor,
    pub(crate) extractions: Arc<AtomicU64>,
}

impl TextSource for ExtractedText {
    fn text<'a>(
        &'a self,
        ops: &'a Ops,
        file: (TenantId, FileId),
        numbered: &'a Numbered,
    ) -> BoxFuture<'a, Result<FileText, OpError>> {
        Box::pin(async move {
            if numbered.version.size == 0 {
                return Ok(FileText { text: String::new(), is_complete: true });
            }
            let format = format_of(numbered);
            let text = self.read(ops, &locate(ops, file, numbered, format).await?).await?;
            // Plain text under the extension of an image or an archive is still found.
            if text.text.is_empty() && matches!(format, Format::Image | Format::Archive) {
                let plain =
                    self.read(ops, &locate(ops, file, numbered, Format::Text).await?).await?;
                return Ok(FileText {
                    is_complete: plain.is_complete && format == Format::Image,
                    ..plain
                });
            }
            Ok(text)
        })
    }

    fn revision<'a>(
        &'a self,
        ops: &'a Ops,
        file: (TenantId, FileId),
        numbered: &'a Numbered,
    ) -> BoxFuture<'a, Result<u64, OpError>> {
        Box::pin(async move {
            let content = locate(ops, file, numbered, format_of(numbered)).await?;
            Ok(stamp(&ops.read_local(move |tables| content.ocr_results(tables)).await?))
        })
    }
}

impl ExtractedText {
    async fn read(&self, ops: &Ops, content: &FileContent) -> Result<FileText, OpError> {
        let contents = Contents {
            ops: ops.clone(),
            extractor: self.extractor.clone(),
            extractions: Arc::clone(&self.extractions),
        };
        let outcome = contents.text(content).await.map_err(|error| match error {
            SearchError::Op(error) => error,
            error => OpError::Unreadable(Box::new(error)),
        })?;
        let has_gap = gap(content, &outcome).is_some();
        let document = outcome.unwrap_or_default();
        // OCR misses handwriting and stamps, so a scan never counts as completely read.
        let is_complete = !has_gap && document.scans == Scans::None && !document.text.is_empty();
        Ok(FileText { text: document.text, is_complete })
    }
}

/// A file of an unknown type is tried as text.
fn format_of(numbered: &Numbered) -> Format {
    Format::of(&numbered.file_name, Some(&numbered.version.mime_type)).unwrap_or(Format::Text)
}

pub(crate) async fn locate(
    ops: &Ops,
    (tenant, file): (TenantId, FileId),
    Numbered { number, version, file_name, .. }: &Numbered,
    format: Format,
) -> Result<FileContent, OpError> {
    let (key, id, size) = ((tenant, file, *number), version.id, version.size);
    let name = file_name.clone();
    ops.read_local(move |tables| FileContent::of_version(tables, key, id, size, format, &name))
        .await
}
