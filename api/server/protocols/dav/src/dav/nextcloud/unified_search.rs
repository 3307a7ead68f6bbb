//! The apps' search field: keyword search, or a search by name where that is turned off.

use std::sync::Arc;

use api_ops::meta::query::dav::{TreeEntry, item_number};
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::item::ItemId;
use api_search::{Filter, QUERY_BYTES_MAX, Query, SearchError, SearchSlot};
use axum::Extension;
use axum::response::Response;
use serde_json::{Value, json};

use super::criteria::{Condition, Criteria};
use super::ocs::{AppRequest, OcsResult};
use crate::dav::error::DavError;
use crate::dav::properties::has_thumbnail;

/// The heading of the results.
const NAME: &str = "ScaiDrive";
const RESULTS_DEFAULT: usize = 5;
const RESULTS_MAX: usize = 100;
/// The hits that paging can reach.
const HITS_MAX: usize = 1_000;

pub(super) async fn providers(request: AppRequest) -> Response {
    request.respond(Ok(json!([{"id": "files", "name": NAME, "order": 0}])))
}

pub(super) async fn search(
    Extension(search): Extension<Arc<SearchSlot>>,
    request: AppRequest,
) -> Response {
    request.respond(Box::pin(results(&search, &request)).await)
}

async fn results(search: &SearchSlot, request: &AppRequest) -> OcsResult {
    let term = request.text("term").unwrap_or_default().trim();
    if !(1..=QUERY_BYTES_MAX).contains(&term.len()) {
        let message = format!("The search term must have 1 to {QUERY_BYTES_MAX} bytes.");
        return Err(DavError::bad_request(message));
    }
    let limit = request.number("limit")?.unwrap_or(RESULTS_DEFAULT).clamp(1, RESULTS_MAX);
    let mut cursor: usize = request.number("cursor")?.unwrap_or(0);
    // Stores the folder names of new shares before the client learns them.
    request.entry("").await?;
    let (mut entries, mut count, mut has_more) = (Vec::new(), limit + 1, true);
    // A hit may be readable but outside the tree, such as in a share that the caller administers.
    while has_more && entries.len() < limit && cursor < HITS_MAX {
        let targets = hits(search, request, term, (cursor, count)).await?;
        let found = request.files().tree_entries(targets.clone()).await?;
        (has_more, count) = (targets.len() == count, RESULTS_MAX);
        for target in targets {
            if entries.len() == limit {
                has_more = true;
                break;
            }
            cursor += 1;
            let found = found.iter().find(|it| it.entry.target == Some(target));
            entries.extend(found.map(|found| present(request, target, found)));
        }
    }
    let cursor = (has_more && cursor < HITS_MAX).then_some(cursor);
    Ok(json!({"name": NAME, "isPaginated": cursor.is_some(), "entries": entries, "cursor": cursor}))
}

async fn hits(
    search: &SearchSlot,
    request: &AppRequest,
    term: &str,
    (offset, limit): (usize, usize),
) -> Result<Vec<Target>, DavError> {
    let query = Query {
        text: term.to_owned(),
        is_plain: false,
        filter: Filter::default(),
        offset,
        limit,
        wait: None,
    };
    match search.keyword(&request.call, query).await {
        Err(SearchError::Disabled) => {
            let criteria =
                Criteria { offset, limit, ..Criteria::new(Condition::name_contains(term)) };
            let root = (Vec::new(), false);
            super::search::find(&request.state.ops, &request.call, root, criteria).await
        }
        page => Ok(page?.hits.iter().map(|hit| Target::Item(hit.found.id)).collect()),
    }
}

/// The iOS app drops an entry in which one of these fields is missing or null.
fn present(request: &AppRequest, target: Target, found: &TreeEntry) -> Value {
    let number = item_number(target);
    let (page, icon) = match target {
        Target::Item(ItemId::File(id)) => (format!("/open/file/{id}"), "icon-file"),
        Target::Item(ItemId::Folder(id)) => (format!("/open/folder/{id}"), "icon-folder"),
        Target::Share(id) => (format!("/files/{id}"), "icon-folder"),
    };
    let thumbnail = request.url(&format!("/index.php/core/preview?fileId={number}&x=128&y=128"));
    json!({
        "title": found.entry.name,
        "subline": format!("/{}", found.path[..found.path.len() - 1].join("/")),
        "thumbnailUrl": if has_thumbnail(&found.entry) { thumbnail } else { String::new() },
        "resourceUrl": request.url(&page),
        "icon": icon,
        "rounded": false,
        "attributes": {"fileId": number.to_string(), "path": format!("/{}", found.path.join("/"))},
    })
}
