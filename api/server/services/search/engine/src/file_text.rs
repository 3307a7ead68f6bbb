//! The text of one version of a file for a caller, with what it lacks.

use std::sync::Arc;

use api_ops::meta::query::catalog::Filter;
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::item::ItemId;
use api_ops::{Call, OpenContent};
use api_search::{SearchError, VersionText};
use api_search_extract::{Document, Format, Scans};

use crate::content::{FileContent, NOT_A_DOCUMENT};
use crate::engine::Engine;
use crate::query::{Scope, again};
use crate::resources::Shared;
use crate::text_record::gap;
use crate::text_source::locate;

/// `engine` is `None` while this node has no open index, and so runs no OCR.
pub(crate) async fn read(
    shared: &Shared,
    engine: Option<Arc<Engine>>,
    call: &Call,
    open: &OpenContent,
) -> Result<VersionText, SearchError> {
    let (contents, numbered) = (&shared.contents, &open.numbered);
    let format = Format::of(&numbered.file_name, Some(&numbered.version.mime_type));
    let Some(format) = format.filter(|_| open.size() > 0) else {
        return Ok(VersionText { gap: Some(NOT_A_DOCUMENT.to_owned()), ..VersionText::default() });
    };
    let content = locate(&contents.ops, (open.tenant(), open.file), numbered, format).await?;
    let has_scans = |outcome: &Result<Document, String>| match outcome {
        Ok(document) => document.scans == Scans::Unread,
        Err(_) => format == Format::Image,
    };
    let mut outcome = Box::pin(contents.text(&content)).await?;
    let mut is_pending = false;
    if let Some(engine) = engine.filter(|_| has_scans(&outcome)) {
        let (file, own) = (Target::Item(ItemId::File(open.file)), content.clone());
        let check = move |scope: &Scope<'_>| Ok(scope.awaits_ocr(file, &own));
        is_pending = Box::pin(engine.scoped(&again(call), &Filter::default(), check)).await?;
        if !is_pending {
            // OCR may have finished in between.
            outcome = Box::pin(contents.text(&content)).await?;
        }
    }
    let gap = gap(&content, &outcome).map(|(_, reason)| reason);
    let document = outcome.unwrap_or_default();
    let gap = match gap {
        _ if is_pending => Some("OCR is still reading its scanned pages".to_owned()),
        None if document.text.is_empty() => Some("no text was found in the file".to_owned()),
        gap => gap,
    };
    Ok(VersionText { document, gap, is_pending })
}

impl Scope<'_> {
    /// Returns whether this node's OCR lane is going to read the content. It reads only the current
    /// version of a file.
    fn awaits_ocr(&self, file: Target, content: &FileContent) -> bool {
        let (ocr, state) = (&self.engine.shared.ocr, self.tenant.state.blocking_read());
        let Some(key) = state.catalog.key(file) else { return false };
        let current = state.catalog.entries().get(key).and_then(|entry| entry.file);
        current.is_some_and(|current| current.version == content.version)
            && ocr.is_working()
            && ocr.profile(content.format == Format::Image).is_some()
            && (state.pending.contains(key) || state.pending_scans(ocr).contains(key))
    }
}
