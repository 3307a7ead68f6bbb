//! Cancels the export or import of a tenant.

use api_backup::transfer::Transfers;
use api_http::error::ApiError;
use api_http::extract::path_id;
use api_ops::Authority;
use api_ops::meta::outcome::ResourceKind;
use api_types::v1::transfers::TenantTransfer;
use axum::Json;
use axum::extract::{Path, State};

use crate::present::transfer::present;
use crate::state::ApiState;

pub(super) async fn cancel(
    State(state): State<ApiState>,
    Path(id): Path<String>,
) -> Result<Json<TenantTransfer>, ApiError> {
    let job = path_id(&id, ResourceKind::Job)?;
    Ok(Json(present(Transfers(&state.backups).cancel(Authority::Operator, job).await?)))
}
