//! Handlers that export and import tenants, for super administrators.

use api_backup::transfer::{ImportRequest, Transfers};
use api_http::error::ApiError;
use api_http::extract::{self, path_id};
use api_http::limits::Cost;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::Authenticated;
use api_ops::Authority;
use api_ops::meta::outcome::ResourceKind;
use api_types::v1::transfers::{
    StartTenantExport, StartTenantImport, TenantExportKey, TenantTransfer, TenantTransferList,
};
use axum::Json;
use axum::extract::{Path, State};
use axum::response::IntoResponse;
use http::{StatusCode, header};
use node_base::crypto::SecretKey;

use super::requester::{Requester, RequesterJson};
use crate::present::transfer::present;
use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(routes!(generate_tenant_export_key))
        .routes(routes!(export_tenant))
        .routes(routes!(import_tenant))
        .routes(Cost::LIST.of_api(routes!(list_tenant_transfers)))
        .routes(routes!(get_tenant_transfer))
}

/// Generate an export key
///
/// Save the key: an archive cannot be read without it. For super administrators.
#[route(get, path = "/admin/tenant-export-keys", tag = "people",
    responses((status = 200, description = "The key.", body = TenantExportKey)))]
async fn generate_tenant_export_key(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<impl IntoResponse, ApiError> {
    state.backups.authorize(Authority::User(&call)).await?;
    let mut bytes = [0; 32];
    state.ops.world.fill_random(&mut bytes);
    let key = SecretKey::from_bytes(bytes).to_text();
    Ok(([(header::CACHE_CONTROL, "private, no-store")], Json(TenantExportKey { key })))
}

fn parse_key(text: &str) -> Result<SecretKey, ApiError> {
    let key = SecretKey::from_text(text.as_bytes());
    key.map_err(|error| ApiError::invalid("body", &["key"], error.to_string()))
}

/// Export a tenant
///
/// Starts a job that adds a snapshot of the tenant to an encrypted archive. It copies only the
/// content that the archive lacks. For super administrators; requires the scope `files:write` too.
#[route(post, path = "/admin/tenant-exports", tag = "people",
    request_body = StartTenantExport,
    responses((status = 202, description = "The export.", body = TenantTransfer)))]
async fn export_tenant(
    State(state): State<ApiState>,
    RequesterJson(requester, body): RequesterJson<StartTenantExport>,
) -> Result<(StatusCode, Json<TenantTransfer>), ApiError> {
    state.backups.authorize(requester.authority()).await?;
    let tenant = extract::id("body", "tenant_id", &body.tenant_id)?;
    let key = parse_key(&body.key)?;
    let transfers = Transfers(&state.backups);
    let started =
        transfers.export(requester.authority(), tenant, &body.target, &key, body.accept_loss);
    Ok((StatusCode::ACCEPTED, Json(present(Box::pin(started).await?))))
}

/// Import a tenant
///
/// Starts a job that reads a tenant from an archive or from a cluster's backup. The tenant appears
/// when the job succeeds. For super administrators; requires the scope `files:write` too.
#[route(post, path = "/admin/tenant-imports", tag = "people",
    request_body = StartTenantImport,
    responses((status = 202, description = "The import.", body = TenantTransfer)))]
async fn import_tenant(
    State(state): State<ApiState>,
    RequesterJson(requester, body): RequesterJson<StartTenantImport>,
) -> Result<(StatusCode, Json<TenantTransfer>), ApiError> {
    state.backups.authorize(requester.authority()).await?;
    let partner = match &body.partner_id {
        Some(id) => extract::id("body", "partner_id", id)?,
        None => {
            let default = state.ops.lookup().partner(None).await?;
            default.ok_or_else(|| ApiError::not_found(ResourceKind::Partner))?
        }
    };
    let request = ImportRequest {
        key: (!body.key.trim().is_empty()).then(|| parse_key(&body.key)).transpose()?,
        target: body.target,
        tenant: body.tenant,
        snapshot: body.snapshot,
        follows: body.follow,
        partner,
        name: body.name,
        activates: body.activate,
        accepts_loss: body.accept_loss,
    };
    let (view, notes) =
        Box::pin(Transfers(&state.backups).import(requester.authority(), request)).await?;
    Ok((StatusCode::ACCEPTED, Json(TenantTransfer { notes, ..present(view) })))
}

/// List exports and imports of tenants
///
/// For super administrators. To cancel one, cancel its job.
#[route(get, path = "/admin/tenant-transfers", tag = "people",
    responses((status = 200, description = "The transfers.", body = TenantTransferList)))]
async fn list_tenant_transfers(
    State(state): State<ApiState>,
    requester: Requester,
) -> Result<Json<TenantTransferList>, ApiError> {
    let views = Transfers(&state.backups).list(requester.authority()).await?;
    Ok(Json(TenantTransferList { transfers: views.into_iter().map(present).collect() }))
}

/// Get an export or import of a tenant
///
/// For super administrators.
#[route(get, path = "/admin/tenant-transfers/{job_id}", tag = "people",
    params(("job_id" = String, Path)),
    responses((status = 200, description = "The transfer.", body = TenantTransfer)))]
async fn get_tenant_transfer(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    requester: Requester,
) -> Result<Json<TenantTransfer>, ApiError> {
    let authority = requester.authority();
    // A caller without the role gets 403 even for a malformed id.
    state.backups.authorize(authority).await?;
    Ok(Json(present(
        Transfers(&state.backups).get(authority, path_id(&id, ResourceKind::Job)?).await?,
    )))
}
