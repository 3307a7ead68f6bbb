//! Removes the text that the virus scanner or a content rule withholds from search results.

use std::collections::BTreeSet;

use api_ops::meta::query::catalog::Visible;
use api_ops::meta::table::item::ItemId;
use api_ops::{Call, Ops};
use api_search::{ItemHits, PassageHit, SearchError};
use node_base::FileId;

fn file_of(found: &Visible) -> Option<FileId> {
    match found.id {
        ItemId::File(file) => Some(file),
        ItemId::Folder(_) => None,
    }
}

async fn find(
    ops: &Ops,
    call: &Call,
    files: BTreeSet<FileId>,
) -> Result<BTreeSet<FileId>, SearchError> {
    if files.is_empty() {
        return Ok(files);
    }
    Ok(Box::pin(ops.withheld_files(call, files)).await?)
}

/// The files stay in the results, as they do in listings.
pub(crate) async fn clear_excerpts(
    ops: &Ops,
    call: &Call,
    mut page: ItemHits,
) -> Result<ItemHits, SearchError> {
    let files = page.hits.iter().filter_map(|hit| file_of(&hit.found)).collect();
    let withheld = find(ops, call, files).await?;
    for hit in &mut page.hits {
        if file_of(&hit.found).is_some_and(|file| withheld.contains(&file)) {
            (hit.highlight, hit.passage) = (None, None);
        }
    }
    Ok(page)
}

pub(crate) async fn drop_passages(
    ops: &Ops,
    call: &Call,
    mut passages: Vec<PassageHit>,
) -> Result<Vec<PassageHit>, SearchError> {
    let files = passages.iter().filter_map(|hit| file_of(&hit.found)).collect();
    let withheld = find(ops, call, files).await?;
    passages.retain(|hit| file_of(&hit.found).is_none_or(|file| !withheld.contains(&file)));
    Ok(passages)
}
