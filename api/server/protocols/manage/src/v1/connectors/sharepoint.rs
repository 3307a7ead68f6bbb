//! Handlers for SharePoint connectors.

use api_connectors::blank_connector;
use api_http::error::ApiError;
use api_http::extract::{Query, invalid_query, not_null};
use api_http::limits::Cost;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::Authenticated;
use api_ops::Call;
use api_ops::meta::query::connector::ConnectorView;
use api_ops::meta::table::connector::{
    Connector, ConnectorKind, Direction, SharePointSettings, SourceSettings,
};
use api_types::Patch;
use api_types::v1::connectors::{
    CreateSharePointConnector, PatchSharePointConnector, SharePointAuthType, SharePointConnector,
    SharePointConnectorList, SharePointDirection, SharePointDriveList, SharePointDriveQuery,
    SharePointLocation, SharePointSiteList, SharePointSiteQuery,
};
use axum::Json;
use axum::extract::{Path, State};

use super::connector_id;
use super::fields::{self, present_with, set, set_common, set_optional};
use crate::state::ApiState;

const KIND: ConnectorKind = ConnectorKind::SharePoint;

mod handlers {
    crate::v1::connectors::handlers::connector_handlers! {
        slug: "sharepoint",
        name: "SharePoint",
        article: "a",
        connector: SharePointConnector,
        list: SharePointConnectorList,
        create: CreateSharePointConnector,
        patch: PatchSharePointConnector,
    }
}

pub(super) fn routes() -> Routes<ApiState> {
    handlers::routes()
        .routes(Cost::LIST.of_api(routes!(list_sharepoint_sites)))
        .routes(Cost::LIST.of_api(routes!(list_sharepoint_drives)))
}

const fn direction(direction: SharePointDirection) -> Direction {
    match direction {
        SharePointDirection::Bidirectional => Direction::Both,
        SharePointDirection::SharepointToScaidrive => Direction::Import,
        SharePointDirection::ScaidriveToSharepoint => Direction::Export,
    }
}

fn settings(row: &Connector) -> SharePointSettings {
    match &row.source {
        SourceSettings::SharePoint(site) => site.clone(),
        SourceSettings::Smb(_) => SharePointSettings::default(),
    }
}

fn present(view: ConnectorView) -> SharePointConnector {
    let site = settings(&view.row);
    let sync_direction = match view.row.rules.direction {
        Direction::Both => SharePointDirection::Bidirectional,
        Direction::Import => SharePointDirection::SharepointToScaidrive,
        Direction::Export => SharePointDirection::ScaidriveToSharepoint,
    };
    present_with!(
        view,
        SharePointConnector {
            site_url: site.site_url,
            site_id: site.site_id,
            drive_id: site.drive_id,
            library_name: site.library_name,
            azure_tenant_id: site.tenant_id,
            azure_client_id: site.client_id,
            login_url: site.login_url,
            graph_url: site.graph_url,
            auth_type: SharePointAuthType::AppAuth,
            sync_direction: sync_direction,
            sync_versions: view.row.rules.versions,
            sync_metadata: false,
        }
    )
}

fn check_supported(auth: Patch<SharePointAuthType>, metadata: Patch<bool>) -> Result<(), ApiError> {
    if not_null("auth_type", auth)? == Some(SharePointAuthType::UserAuth) {
        let message = "user_auth is not supported; register an app and use app_auth";
        return Err(ApiError::invalid("body", &["auth_type"], message));
    }
    if not_null("sync_metadata", metadata)? == Some(true) {
        let message = "is not supported, because files have no list columns here; set it to false";
        return Err(ApiError::invalid("body", &["sync_metadata"], message));
    }
    Ok(())
}

/// Returns the row and its secret.
fn new_row(new: CreateSharePointConnector) -> Result<(Box<Connector>, String), ApiError> {
    check_supported(new.auth_type, new.sync_metadata)?;
    let source = SourceSettings::SharePoint(SharePointSettings {
        site_url: new.site_url.into_option().flatten(),
        site_id: new.site_id.into_option().flatten(),
        drive_id: new.drive_id.into_option().flatten(),
        library_name: new.library_name.into_option().flatten(),
        tenant_id: new.azure_tenant_id,
        client_id: new.azure_client_id,
        login_url: new.login_url.into_option().flatten(),
        graph_url: new.graph_url.into_option().flatten(),
    });
    let mut row = blank_connector(source, fields::share_id(&new.target_share_id)?);
    row.name = new.name;
    set(&mut row.rules.direction, not_null("sync_direction", new.sync_direction)?.map(direction));
    set(&mut row.rules.versions, not_null("sync_versions", new.sync_versions)?);
    set_common!(row, new);
    Ok((row, new.azure_client_secret.0))
}

/// Returns the new secret, if there is one.
fn change(
    row: &mut Connector,
    patch: PatchSharePointConnector,
) -> Result<Option<String>, ApiError> {
    check_supported(patch.auth_type, patch.sync_metadata)?;
    let mut site = settings(row);
    set_optional(&mut site.site_url, patch.site_url);
    set_optional(&mut site.site_id, patch.site_id);
    set_optional(&mut site.drive_id, patch.drive_id);
    set_optional(&mut site.library_name, patch.library_name);
    set_optional(&mut site.login_url, patch.login_url);
    set_optional(&mut site.graph_url, patch.graph_url);
    set(&mut site.tenant_id, not_null("azure_tenant_id", patch.azure_tenant_id)?);
    set(&mut site.client_id, not_null("azure_client_id", patch.azure_client_id)?);
    row.source = SourceSettings::SharePoint(site);
    fields::set_identity(row, patch.name, patch.target_share_id)?;
    set(&mut row.rules.direction, not_null("sync_direction", patch.sync_direction)?.map(direction));
    set(&mut row.rules.versions, not_null("sync_versions", patch.sync_versions)?);
    set_common!(row, patch);
    Ok(not_null("azure_client_secret", patch.azure_client_secret)?.map(|secret| secret.0))
}

/// Returns the connector whose credentials are used to browse SharePoint.
async fn browsing_connector(
    state: &ApiState,
    call: &Call,
    id: Option<String>,
) -> Result<Box<ConnectorView>, ApiError> {
    if let Some(id) = id {
        return Ok(state.connectors.get(call, KIND, connector_id(&id)?).await?);
    }
    let oldest = state.connectors.list(call, KIND).await?.into_iter().next();
    let message = "there is no SharePoint connector whose credentials could be used; create one";
    oldest.map(Box::new).ok_or_else(|| invalid_query("connector_id", message))
}

/// Search SharePoint sites
///
/// Responds with 422 if Microsoft Graph cannot be used with the connector's credentials.
#[route(get, path = "/sharepoint-connectors/sites", tag = "connectors",
    params(SharePointSiteQuery),
    responses((status = 200, description = "The sites.", body = SharePointSiteList)))]
async fn list_sharepoint_sites(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(query): Query<SharePointSiteQuery>,
) -> Result<Json<SharePointSiteList>, ApiError> {
    let view = browsing_connector(&state, &call, query.connector_id).await?;
    let search = query.search.unwrap_or_default();
    let found = Box::pin(state.connectors.sites(&view, &search)).await;
    let sites = found.map_err(|error| invalid_query("connector_id", &error.message))?.into_iter();
    let sites = sites.map(|at| SharePointLocation { id: at.id, name: at.name, web_url: at.url });
    Ok(Json(SharePointSiteList { sites: sites.collect() }))
}

/// List a SharePoint site's libraries
///
/// Responds with 422 if Microsoft Graph cannot be used with the connector's credentials.
#[route(get, path = "/sharepoint-connectors/sites/{id}/drives", tag = "connectors",
    params(SharePointDriveQuery),
    responses((status = 200, description = "The libraries.", body = SharePointDriveList)))]
async fn list_sharepoint_drives(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
    Query(query): Query<SharePointDriveQuery>,
) -> Result<Json<SharePointDriveList>, ApiError> {
    let view = browsing_connector(&state, &call, query.connector_id).await?;
    let found = Box::pin(state.connectors.drives(&view, &id)).await;
    let drives = found.map_err(|error| invalid_query("connector_id", &error.message))?.into_iter();
    let drives = drives.map(|at| SharePointLocation { id: at.id, name: at.name, web_url: at.url });
    Ok(Json(SharePointDriveList { drives: drives.collect() }))
}
