//! Keeps the text of other versions out of results. The index may be behind or ahead of a query's
//! snapshot, whose attributes and permissions apply only to the current version.

use api_ops::meta::query::catalog::Visible;
use api_ops::meta::table::item::Body;
use api_search::{ItemHit, PassageHit, SearchError, SourceVersion};
use api_search_index::{Hit, Matches};

use crate::content::is_stamp_of_version;
use crate::text_record::TextRecord;

pub(crate) fn current_version(found: &Visible) -> Option<SourceVersion> {
    match &found.item.body {
        Body::File(file) => Some(SourceVersion { id: file.version_id, number: file.version }),
        Body::Folder => None,
    }
}

/// A text of an earlier release has no record. `Scope::superseded` alone covers it, because it
/// cannot be newer than the snapshot.
pub(crate) fn is_current(found: &Visible, record: &[u8]) -> bool {
    let Ok(record) = TextRecord::decode(record) else { return true };
    current_version(found).is_some_and(|current| is_stamp_of_version(current.id, record.content))
}

/// Adds the excerpts to a match. Returns `None` if it is in the text of another version.
pub(crate) fn item_hit(
    matches: &Matches,
    Hit { key, score }: Hit,
    found: Visible,
    passage: Option<PassageHit>,
) -> Result<Option<ItemHit>, SearchError> {
    let (highlight, record) = matches.highlight_with_record(key)?.unzip();
    if record.is_some_and(|record| !is_current(&found, &record)) {
        return Ok(None);
    }
    let version = current_version(&found);
    let name_highlight = matches.highlight_name(key, found.item.name.as_str());
    Ok(Some(ItemHit { found, version, score, highlight, name_highlight, passage }))
}
