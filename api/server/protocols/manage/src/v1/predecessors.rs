//! Handlers for restrictions that carry over from one item to another.

use crate::present::item::{item_id, item_type, path};
use api_http::error::ApiError;
use api_http::extract::{Query, bounds, id, part, path_id};
use api_http::limits::Cost;
use api_http::response::Done;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::meta::command::permission::ReleaseRestrictions as Release;
use api_ops::meta::command::save::{Declaration, DeclarationStatus};
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::{carried, permission};
use api_ops::meta::table::item::{ItemId, Parent};
use api_ops::meta::table::save::Fact;
use api_types::v1::PageQuery;
use api_types::v1::predecessors::{
    CarriedRestriction, CarriedRestrictionList, CarryReason, DeclarePredecessors,
    DeclaredPredecessors, PREDECESSORS_MAX, PredecessorDeclaration, PredecessorStatus,
    ReleaseRestrictions, RestrictionOrigin,
};
use axum::Json;
use axum::extract::{Path, State};
use node_base::limits;

use super::permissions::target_in_path;
use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(routes!(declare_predecessors))
        .routes(routes!(get_restriction_origin))
        .routes(Cost::LIST.of_api(routes!(list_carried_restrictions)))
        .routes(routes!(release_restrictions))
}

/// Declare where new content comes from
///
/// The file or folder that the caller next creates under a declared name, within seven days, is no
/// more open than its predecessor. An item that already has the name is restricted at once. From
/// feature level 5, a declaration also covers a file that the caller moves from another share.
/// From level 7, a folder whose predecessor is in the trash is merged into it on a restore.
#[route(post, path = "/sync/predecessors", tag = "sync", request_body = DeclarePredecessors,
    responses((status = 200, description = "One status per declaration.",
        body = DeclaredPredecessors)))]
async fn declare_predecessors(
    State(state): State<ApiState>,
    AuthenticatedJson(call, body): AuthenticatedJson<DeclarePredecessors>,
) -> Result<Json<DeclaredPredecessors>, ApiError> {
    if body.declarations.len() > PREDECESSORS_MAX {
        let message = format!("must have at most {PREDECESSORS_MAX} entries");
        return Err(ApiError::invalid("body", &["declarations"], message));
    }
    let share = id("body", "share_id", &body.share_id)?;
    let root = api_files::v1::place::root(&call);
    let declarations = body.declarations.into_iter().map(|it| declaration(root, it));
    let declarations = declarations.collect::<Result<_, _>>()?;
    let statuses = state.ops.files(&call).declare_predecessors(share, declarations).await?;
    let results = statuses.into_iter().map(|status| match status {
        DeclarationStatus::Restricted => PredecessorStatus::Restricted,
        DeclarationStatus::Open => PredecessorStatus::Open,
        DeclarationStatus::Unknown => PredecessorStatus::Unknown,
        DeclarationStatus::Rejected => PredecessorStatus::Rejected,
    });
    Ok(Json(DeclaredPredecessors { results: results.collect() }))
}

fn parse_item(field: &str, text: &str) -> Result<ItemId, ApiError> {
    match text.parse() {
        Ok(folder) => Ok(ItemId::Folder(folder)),
        Err(_) => id("body", field, text).map(ItemId::File),
    }
}

fn declaration(root: Parent, body: PredecessorDeclaration) -> Result<Declaration, ApiError> {
    let item = |text: String| parse_item("predecessor_id", &text);
    Ok(Declaration {
        parent: api_files::v1::place::parent(root, "parent_id", body.parent_id.as_deref())?,
        name: body.name,
        predecessor: body.predecessor_id.map(item).transpose()?,
    })
}

/// Get the origin of an item's restrictions
///
/// Backups, conflict copies and recreated items get the restrictions of the item they come from.
#[route(get, path = "/permissions/acl/{resource_type}/{resource_id}/origin",
    tag = "permissions",
    responses((status = 200, description = "The predecessor, if there is one.",
        body = RestrictionOrigin)))]
async fn get_restriction_origin(
    State(state): State<ApiState>,
    Path((kind, id)): Path<(String, String)>,
    Authenticated(call): Authenticated,
) -> Result<Json<RestrictionOrigin>, ApiError> {
    let target = target_in_path(&kind, &id)?;
    let origin = state
        .ops
        .query(&call, move |tables, viewer| Ok(permission::origin(tables, viewer, target)??));
    let (at, predecessor) = origin.await?.map(|it| (it.at, it.predecessor)).unzip();
    let (id, name) = predecessor.flatten().unzip();
    Ok(Json(RestrictionOrigin {
        carried_over_at: at.map(Into::into),
        predecessor_id: id.map(|id| match id {
            ItemId::Folder(id) => id.to_string(),
            ItemId::File(id) => id.to_string(),
        }),
        predecessor_name: name.map(|name| name.to_string()),
    }))
}

/// List the items whose restrictions were carried over
///
/// Lists the items of a share that got the restrictions of another item, each with the reason. It
/// omits the trash, and items that the caller may neither read nor manage.
#[route(get, path = "/shares/{id}/carried-restrictions", tag = "permissions", params(PageQuery),
    responses((status = 200, description = "A page of items.", body = CarriedRestrictionList)))]
async fn list_carried_restrictions(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
    Query(query): Query<PageQuery>,
) -> Result<Json<CarriedRestrictionList>, ApiError> {
    let range = bounds(query.limit, query.offset, limits::PAGE_MAX)?;
    let share = path_id(&id, ResourceKind::Share)?;
    let all = state.ops.query(&call, move |tables, viewer| carried::list(tables, viewer, share));
    let (items, total) = part(all.await?, range);
    let mut list = CarriedRestrictionList::default();
    (list.items, list.total) = (items.into_iter().map(present).collect(), total);
    Ok(Json(list))
}

fn present(row: carried::CarriedRestriction) -> CarriedRestriction {
    let reason = match row.origin.fact {
        Some(Fact::Content) => CarryReason::Content,
        Some(Fact::NameForm) => CarryReason::Backup,
        Some(Fact::Path) => CarryReason::Path,
        Some(Fact::Temporary) => CarryReason::Temporary,
        None => CarryReason::Guess,
    };
    let resource = (item_type(row.id), item_id(row.id));
    let mut item = CarriedRestriction::new(resource, path(&row.path), reason, row.origin.at.into());
    item.predecessor_name = row.predecessor_name.map(|name| name.to_string());
    item.has_other_entries = !row.origin.is_only_source;
    item.can_release = row.can_release;
    item
}

/// Release restrictions that were carried over
///
/// Removes the items' own entries, so that they have the permissions of their folders. Requires
/// MANAGE_PERMISSIONS on every item. An item whose permissions a user has changed since they were
/// carried over stays as it is.
#[route(post, path = "/shares/{id}/carried-restrictions/release", tag = "permissions",
    request_body = ReleaseRestrictions,
    responses((status = 204, description = "The items were released.")))]
async fn release_restrictions(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, body): AuthenticatedJson<ReleaseRestrictions>,
) -> Result<Done, ApiError> {
    let share = path_id(&id, ResourceKind::Share)?;
    let items = body.ids.iter().map(|text| parse_item("ids", text)).collect::<Result<_, _>>()?;
    state.ops.propose(&call, Release { share, items }).await?;
    Ok(Done)
}
