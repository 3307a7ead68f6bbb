//! Finds the version that an indexed text comes from. The index may lag behind the file.

use std::ops::ControlFlow;

use api_ops::meta::query::catalog::Visible;
use api_ops::meta::table;
use api_ops::meta::table::item::{Body, ItemId, Versions};
use api_search::{ItemHit, PassageHit, SearchError, SourceVersion};
use api_search_extract::Format;
use api_search_index::{Hit, Key, Matches, TextPart};

use crate::content::is_stamp_of;
use crate::query::Scope;
use crate::text_record::TextRecord;

/// The most versions of one file that are compared with a stamp.
const VERSIONS_MAX: usize = 1_000;

pub(crate) fn current_version(found: &Visible) -> Option<SourceVersion> {
    match &found.item.body {
        Body::File(file) => Some(SourceVersion { id: file.version_id, number: file.version }),
        Body::Folder => None,
    }
}

impl Scope<'_> {
    /// Returns the text that the index has of an item, and its version.
    pub(crate) fn indexed_text(
        &self,
        key: Key,
        found: &Visible,
    ) -> Result<(Vec<TextPart>, Option<SourceVersion>), SearchError> {
        let (parts, record) = self.engine.keywords.text(key)?.unwrap_or_default();
        Ok((parts, self.source_version(key, found, &record)?))
    }

    /// Adds the excerpts to a match. They are all from one version.
    pub(crate) fn item_hit(
        &self,
        matches: &Matches,
        Hit { key, score }: Hit,
        found: Visible,
        passage: Option<PassageHit>,
    ) -> Result<ItemHit, SearchError> {
        let (highlight, record) = matches.highlight_with_record(key)?.unzip();
        let version = match (record, &passage) {
            (Some(record), _) => self.source_version(key, &found, &record)?,
            (None, Some(passage)) => passage.version,
            (None, None) => current_version(&found),
        };
        let passage = passage.filter(|passage| passage.version == version);
        let name_highlight = matches.highlight_name(key, found.item.name.as_str());
        Ok(ItemHit { found, version, score, highlight, name_highlight, passage })
    }

    /// Returns the version whose stamp is in the record of a text.
    fn source_version(
        &self,
        key: Key,
        found: &Visible,
        record: &[u8],
    ) -> Result<Option<SourceVersion>, SearchError> {
        let (ItemId::File(file), Some(current)) = (found.id, current_version(found)) else {
            return Ok(None);
        };
        let Some(stamp) = self.content_stamp(key, record) else { return Ok(None) };
        // A rename may have changed the format since.
        let is_source = |id| Format::ALL.into_iter().any(|format| is_stamp_of(id, format, stamp));
        if is_source(current.id) {
            return Ok(Some(current));
        }
        let (mut source, mut compared) = (None, 0);
        table::scan_back::<Versions>(self.tables, &(self.tenant.id, file), &mut |at, row| {
            source = is_source(row.id).then_some(SourceVersion { id: row.id, number: at.2 });
            compared += 1;
            if source.is_some() || compared == VERSIONS_MAX {
                ControlFlow::Break(())
            } else {
                ControlFlow::Continue(())
            }
        })?;
        Ok(source)
    }

    fn content_stamp(&self, key: Key, record: &[u8]) -> Option<u64> {
        if let Ok(record) = TextRecord::decode(record) {
            return Some(record.content);
        }
        // An earlier release stored the text. Its stamp is known unless it is being replaced.
        let state = self.tenant.state.blocking_read();
        state.indexed.get(key).filter(|_| !state.written.contains(key)).map(|it| it.content)
    }
}
