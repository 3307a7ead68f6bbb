//! Gives content rules the text of any version of a file, also on a node without an index.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use api_ops::content_rules::{FileText, TextSource};
use api_ops::meta::query::version::Numbered;
use api_ops::{OpError, Ops};
use api_search::SearchError;
use api_search_extract::{Extractor, Format};
use futures_util::future::BoxFuture;
use node_base::{FileId, TenantId};

use crate::content::{Contents, FileContent};

pub(crate) struct ExtractedText {
    pub(crate) extractor: Extractor,
    pub(crate) extractions: Arc<AtomicU64>,
}

impl TextSource for ExtractedText {
    fn text<'a>(
        &'a self,
        ops: &'a Ops,
        (tenant, file): (TenantId, FileId),
        numbered: &'a Numbered,
    ) -> BoxFuture<'a, Result<FileText, OpError>> {
        Box::pin(async move {
            let version = &numbered.version;
            let format = Format::of(&numbered.file_name, Some(&version.mime_type));
            // Text under an unknown or an image's extension is still found.
            let format = format.filter(|format| format.has_text()).unwrap_or(Format::Text);
            let (key, id, size) = ((tenant, file, numbered.number), version.id, version.size);
            if size == 0 {
                return Ok(FileText { text: String::new(), is_complete: true });
            }
            let content = ops
                .read_local(move |tables| FileContent::of_version(tables, key, id, size, format));
            let content = content.await?;
            let contents = Contents {
                ops: ops.clone(),
                extractor: self.extractor.clone(),
                extractions: Arc::clone(&self.extractions),
            };
            match contents.text(&content).await {
                Ok(Ok(document)) => {
                    // A scan has pages but no text.
                    let is_complete = !document.is_truncated
                        && content.bytes == size
                        && !document.text.trim().is_empty();
                    Ok(FileText { text: document.text, is_complete })
                }
                Ok(Err(_)) => Ok(FileText::default()),
                Err(SearchError::Op(error)) => Err(error),
                Err(error) => Err(OpError::Unreadable(Box::new(error))),
            }
        })
    }
}
