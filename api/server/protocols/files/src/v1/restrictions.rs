//! Lists the restricted items of a share.

use std::collections::BTreeSet;

use api_http::error::ApiError;
use api_http::extract::{Query, id, invalid_query};
use api_http::routing::route;
use api_identity::caller::Authenticated;
use api_ops::Call;
use api_ops::meta::query::feed::FeedEntry;
use api_ops::meta::query::restricted;
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::item::ItemId;
use api_types::v1::restrictions::{
    FeedRestrictions, ITEM_IDS_MAX, RestrictedItem, RestrictedItemList, RestrictionScope,
    RestrictionsQuery,
};
use axum::Json;
use axum::extract::State;
use node_base::ShareId;

use crate::present::item::item_id;
use crate::state::FileState;

/// List restricted items
///
/// Returns the files and folders that the caller can read and that have a deny entry of their own
/// or do not inherit, including those in the trash. A sync client stores them, so that it can
/// protect content that it uploads again after a purge or a restore from a backup.
#[route(
    get, path = "/sync/restrictions", operation_id = "list_restricted_items", tag = "sync",
    params(RestrictionsQuery),
    responses((status = 200, description = "Up to 1,000 items.", body = RestrictedItemList)),
)]
pub(super) async fn list(
    State(state): State<FileState>,
    Authenticated(call): Authenticated,
    Query(query): Query<RestrictionsQuery>,
) -> Result<Json<RestrictedItemList>, ApiError> {
    let share = id("query", "share_id", &query.share_id)?;
    let after = query.after.as_deref().map(|text| parse_item("after", text)).transpose()?;
    let only = query.item_ids.as_deref().map(parse_items).transpose()?;
    let found = state.ops.query(&call, move |tables, viewer| {
        restricted::list(tables, viewer, share, only.as_ref(), after)
    });
    let items: Vec<RestrictedItem> = found.await?.into_iter().map(present).collect();
    Ok(Json(RestrictedItemList { has_more: items.len() == restricted::PAGE_MAX, items }))
}

/// Returns the restrictions for the last page of a share's feed, unless that is needless or they
/// do not fit. The page is also valid without them, so a failure only omits them.
pub(super) async fn for_feed(
    state: &FileState,
    call: &Call,
    share: ShareId,
    scope: RestrictionScope,
    changes: &[FeedEntry],
) -> Option<FeedRestrictions> {
    let scope = if changes.len() > ITEM_IDS_MAX { RestrictionScope::All } else { scope };
    let item = |change: &FeedEntry| match change.target {
        Target::Item(id) => Some(id),
        Target::Share(_) => None,
    };
    let only: Option<BTreeSet<ItemId>> =
        (scope == RestrictionScope::Changed).then(|| changes.iter().filter_map(item).collect());
    if only.as_ref().is_some_and(BTreeSet::is_empty) {
        return None;
    }
    let found = state.ops.query(call, move |tables, viewer| {
        restricted::list(tables, viewer, share, only.as_ref(), None)
    });
    let found = found.await.ok().filter(|found| found.len() < restricted::PAGE_MAX)?;
    Some(FeedRestrictions { scope, items: found.into_iter().map(present).collect() })
}

fn present((id, hash): (ItemId, u64)) -> RestrictedItem {
    RestrictedItem { id: item_id(id), fingerprint: format!("{hash:016x}") }
}

fn parse_item(field: &str, text: &str) -> Result<ItemId, ApiError> {
    let item = text.parse().map(ItemId::File).or_else(|_| text.parse().map(ItemId::Folder));
    item.map_err(|_| invalid_query(field, "must be the id of a file or folder"))
}

fn parse_items(text: &str) -> Result<BTreeSet<ItemId>, ApiError> {
    if text.split(',').count() > ITEM_IDS_MAX {
        return Err(invalid_query("item_ids", &format!("must have at most {ITEM_IDS_MAX} ids")));
    }
    text.split(',').map(|text| parse_item("item_ids", text)).collect()
}
