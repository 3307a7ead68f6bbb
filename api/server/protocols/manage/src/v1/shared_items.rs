//! The folders and files that were shared with the caller, and their trash.

use api_http::error::ApiError;
use api_http::extract::{Query, bounds, path_id};
use api_http::limits::Cost;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::meta::Refusal;
use api_ops::meta::command::dav::RenameSharedItem;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::dav::SharedItemView;
use api_ops::meta::table::item::ItemId;
use api_types::Time;
use api_types::v1::PageQuery;
use api_types::v1::shared_items::{SharedItem, SharedItemList, SharedItemName};
use api_types::v1::shares::NamePolicyName;
use api_types::v1::versions::TrashList;
use axum::Json;
use axum::extract::{Path, State};
use node_base::{Name, NamePolicy, TenantId, limits};

use crate::present;
use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.for_narrowed_tokens().of_api(routes!(list_my_shared_items)))
        .routes(Cost::LIST.for_narrowed_tokens().of_api(routes!(list_my_shared_trash)))
        .routes(routes!(rename_my_shared_item))
}

fn shared_item(tenant: TenantId, shared: SharedItemView) -> Option<SharedItem> {
    Some(SharedItem {
        item: present::item(tenant, &shared.view)?,
        mount_name: shared.mount_name,
        name_policy: Some(match shared.name_policy {
            NamePolicy::Portable => NamePolicyName::Portable,
            NamePolicy::Any => NamePolicyName::Any,
        }),
        shared_by: shared.grant.map(|grant| grant.granted_by.to_string()),
        shared_by_name: shared.granted_by_name,
        shared_at: shared.grant.map(|grant| Time(grant.granted_at)),
        expires_at: shared.grant.and_then(|grant| grant.expires_at).map(Time),
    })
}

/// List items shared with the caller
///
/// Returns the topmost items that the caller can read inside folders or shares that the caller
/// cannot read. An administrator's override does not count.
#[route(get, path = "/users/me/shared-items", tag = "users", params(PageQuery),
    responses((status = 200, description = "A page of items.", body = SharedItemList)))]
pub(super) async fn list_my_shared_items(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(query): Query<PageQuery>,
) -> Result<Json<SharedItemList>, ApiError> {
    let (offset, limit) = bounds(query.limit, query.offset, limits::PAGE_MAX)?;
    let page = state.ops.files(&call).list_shared_items(offset, limit).await?;
    let renamed = page.items.iter().filter(|it| it.is_renamed);
    let own_names = renamed.map(|it| it.mount_name.clone()).collect();
    let items = page.items.into_iter().filter_map(|it| shared_item(call.tenant(), it)).collect();
    Ok(Json(SharedItemList::new(items, page.total, own_names)))
}

/// Name a shared item
///
/// Only the caller sees the name, in the web app, over WebDAV and on devices. It cannot be one that
/// another of the caller's shared items has or had.
#[route(put, path = "/users/me/shared-items/{resource_id}/name", tag = "users",
    request_body = SharedItemName,
    responses((status = 200, description = "The new name.", body = SharedItemName)))]
async fn rename_my_shared_item(
    State(state): State<ApiState>,
    Path(resource_id): Path<String>,
    AuthenticatedJson(call, new): AuthenticatedJson<SharedItemName>,
) -> Result<Json<SharedItemName>, ApiError> {
    let item = match resource_id.parse() {
        Ok(file) => ItemId::File(file),
        Err(_) => ItemId::Folder(path_id(&resource_id, ResourceKind::Folder)?),
    };
    let name = new.name.map(|text| Name::new(&text, NamePolicy::Portable)).transpose();
    let name = name.map_err(|error| Refusal::invalid("name", error))?.map(|it| it.to_string());
    state.ops.propose(&call, RenameSharedItem { item, name: name.clone() }).await?;
    Ok(Json(SharedItemName::new(name)))
}

/// List the trash of items shared with the caller
///
/// Lists the deleted items that the caller can read in shares whose root the caller cannot read,
/// most recent first. The contents of a deleted folder are not listed.
#[route(get, path = "/users/me/shared-items/trash", tag = "trash", params(PageQuery),
    responses((status = 200, description = "A page of deleted items.", body = TrashList)))]
async fn list_my_shared_trash(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(query): Query<PageQuery>,
) -> Result<Json<TrashList>, ApiError> {
    let (offset, limit) = bounds(query.limit, query.offset, limits::PAGE_MAX)?;
    let page = state.ops.files(&call).list_shared_trash(offset, limit).await?;
    let items = page.items.iter().filter_map(|it| super::trash::entry(call.tenant(), it)).collect();
    Ok(Json(TrashList { items, total: page.total }))
}
