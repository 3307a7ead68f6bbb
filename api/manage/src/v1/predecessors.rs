//! Handlers for restrictions that carry over from one item to another.

use api_http::error::ApiError;
use api_http::extract::id;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::meta::command::save::{Declaration, DeclarationStatus};
use api_ops::meta::query::permission;
use api_ops::meta::table::item::{ItemId, Parent};
use api_types::v1::predecessors::{
    DeclarePredecessors, DeclaredPredecessors, PREDECESSORS_MAX, PredecessorDeclaration,
    PredecessorStatus, RestrictionOrigin,
};
use axum::Json;
use axum::extract::{Path, State};

use super::permissions::target_in_path;
use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default().routes(routes!(declare_predecessors)).routes(routes!(get_restriction_origin))
}

/// Declare where new content comes from
///
/// The file or folder that the caller next creates under a declared name, within seven days, is no
/// more open than its predecessor. An item that already has the name is restricted at once. From
/// feature level 5, a declaration also covers a file that the caller moves from another share.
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

fn declaration(root: Parent, body: PredecessorDeclaration) -> Result<Declaration, ApiError> {
    let item = |text: String| match text.parse() {
        Ok(folder) => Ok(ItemId::Folder(folder)),
        Err(_) => id("body", "predecessor_id", &text).map(ItemId::File),
    };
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
