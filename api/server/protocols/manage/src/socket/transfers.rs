//! Exports and imports of tenants. Here `tenant_id` and `partner_id` may also be names.

use api_backup::transfer::Transfers;
use api_http::error::ApiError;
use api_http::extract::{JsonBody, path_id};
use api_ops::Authority;
use api_ops::meta::command::people::UpdateTenant;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::table::people::AccountStatus;
use api_types::v1::transfers::{StartTenantExport, StartTenantImport, TenantTransferList};
use axum::Json;
use axum::extract::{Path, State};
use serde::{Deserialize, Serialize};

use super::people::{self, ObjectId};
use crate::admin::transfers::{TransferResponse, export_as, import_as, present};
use crate::state::ApiState;

pub(super) async fn export(
    State(state): State<ApiState>,
    JsonBody(body): JsonBody<StartTenantExport>,
) -> TransferResponse {
    let tenant = people::tenant(&state, Some(body.tenant_id.clone())).await?;
    export_as(&state, Authority::Operator, tenant, body).await
}

pub(super) async fn import(
    State(state): State<ApiState>,
    JsonBody(body): JsonBody<StartTenantImport>,
) -> TransferResponse {
    let partner = people::partner(&state, body.partner_id.clone()).await?;
    import_as(&state, Authority::Operator, partner, body).await
}

pub(super) async fn list(
    State(state): State<ApiState>,
    (): (),
) -> Result<Json<TenantTransferList>, ApiError> {
    let views = Transfers(&state.backups).list(Authority::Operator).await?;
    Ok(Json(TenantTransferList { transfers: views.into_iter().map(present).collect() }))
}

pub(super) async fn show(
    State(state): State<ApiState>,
    Path(id): Path<String>,
) -> TransferResponse {
    let job = path_id(&id, ResourceKind::Job)?;
    Ok(Json(present(Transfers(&state.backups).get(Authority::Operator, job).await?)))
}

pub(super) async fn cancel(
    State(state): State<ApiState>,
    Path(id): Path<String>,
) -> TransferResponse {
    let job = path_id(&id, ResourceKind::Job)?;
    Ok(Json(present(Transfers(&state.backups).cancel(Authority::Operator, job).await?)))
}

/// Activates or suspends a tenant.
#[derive(Serialize, Deserialize)]
pub struct NewStatus {
    pub tenant: String,
    pub is_active: bool,
}

pub(super) async fn set_status(
    State(state): State<ApiState>,
    JsonBody(body): JsonBody<NewStatus>,
) -> Result<Json<ObjectId>, ApiError> {
    let tenant = people::tenant(&state, Some(body.tenant)).await?;
    let account_status =
        Some(if body.is_active { AccountStatus::Active } else { AccountStatus::Suspended });
    let update = UpdateTenant { tenant, display_name: None, account_status, settings: None };
    Ok(Json(ObjectId { id: state.ops.propose_as_node(update).await?.to_string() }))
}
