//! Lets any user check whether a deletion would reach a connector's source.

use api_files::v1::place::{self, expand_root};
use api_http::error::ApiError;
use api_http::extract::Query;
use api_http::limits::Cost;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::Authenticated;
use api_ops::meta::query::connector::reach::{self, Removal};
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::connector::ConnectorKind;
use api_ops::meta::table::item::{ItemId, Parent};
use api_types::v1::connectors::{
    AffectedSource, AffectedSourceList, AffectedSourceQuery, ConnectorType,
};
use axum::Json;
use axum::extract::State;

use crate::state::ApiState;

/// Keeps the URL within the 8 KiB that proxies accept.
const IDS_MAX: usize = 100;

pub(super) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.for_narrowed_tokens().of_api(routes!(list_affected_sources)))
}

pub(super) fn container(id: &str) -> Option<Target> {
    let folder = || id.parse().ok().map(|id| Target::Item(ItemId::Folder(id)));
    id.parse().ok().map(Target::Share).or_else(folder)
}

fn parse(root: Parent, query: &AffectedSourceQuery) -> Result<(Vec<Target>, Removal), ApiError> {
    let container = |id: &str| container(&expand_root(root, id));
    let target = |id: &str| container(id).or(id.parse().ok().map(ItemId::File).map(Target::Item));
    let targets: Option<Vec<_>> =
        query.resource_ids.split(',').map(str::trim).map(target).collect();
    let targets = targets.filter(|targets| targets.len() <= IDS_MAX).ok_or_else(|| {
        let message = format!("must be 1 to {IDS_MAX} ids of files, folders or shares");
        ApiError::invalid("query", &["resource_ids"], message)
    })?;
    let invalid = |message: &'static str| ApiError::invalid("query", &["destination_id"], message);
    let removal = match (&query.destination_id, query.contents == Some(true)) {
        (None, false) => Removal::Delete,
        (None, true) => Removal::DeleteContents,
        (Some(_), true) => return Err(invalid("cannot be combined with contents")),
        (Some(id), false) => {
            Removal::MoveTo(container(id).ok_or_else(|| invalid("must be a folder or share id"))?)
        }
    };
    Ok((targets, removal))
}

fn present(source: reach::AffectedSource) -> AffectedSource {
    let kind = match source.kind {
        ConnectorKind::Smb => ConnectorType::Smb,
        ConnectorKind::SharePoint => ConnectorType::Sharepoint,
    };
    let ids = source.targets.into_iter().map(|target| match target {
        Target::Share(id) => id.to_string(),
        Target::Item(ItemId::Folder(id)) => id.to_string(),
        Target::Item(ItemId::File(id)) => id.to_string(),
    });
    AffectedSource { name: source.name, kind, resource_ids: ids.collect() }
}

/// List the sources that a deletion reaches
///
/// An item that is deleted in a connector's folder, or moved out of it, is deleted on the file
/// server or in SharePoint too. Call this first to warn the user. Items that the caller cannot read
/// are left out.
#[route(get, path = "/connectors/affected-sources",
    tag = "connectors",
    params(AffectedSourceQuery),
    responses((status = 200, description = "The sources.", body = AffectedSourceList)))]
async fn list_affected_sources(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(query): Query<AffectedSourceQuery>,
) -> Result<Json<AffectedSourceList>, ApiError> {
    let (targets, removal) = parse(place::root(&call), &query)?;
    let sources = state.ops.query(&call, move |tables, viewer| {
        Ok(reach::affected_sources(tables, viewer, &targets, removal)?)
    });
    Ok(Json(AffectedSourceList { sources: sources.await?.into_iter().map(present).collect() }))
}
