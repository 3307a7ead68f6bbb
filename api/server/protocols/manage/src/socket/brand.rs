//! Shows and changes the brand of a tenant or partner.

use api_http::error::ApiError;
use api_http::extract::JsonBody;
use api_ops::Authority::Operator;
use api_ops::meta::table::brand::BrandOwner;
use api_types::v1::brand::{Brand, PatchBrand};
use axum::Json;
use axum::extract::State;
use serde::{Deserialize, Serialize};

use super::people;
use crate::admin::brand;
use crate::state::ApiState;

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub enum BrandLevel {
    Tenant,
    Partner,
}

/// An empty patch only reads the brand.
#[derive(Serialize, Deserialize)]
pub struct BrandRequest {
    pub level: BrandLevel,
    pub owner: Option<String>,
    pub patch: PatchBrand,
}

pub(super) async fn update(
    State(state): State<ApiState>,
    JsonBody(BrandRequest { level, owner, patch }): JsonBody<BrandRequest>,
) -> Result<Json<Brand>, ApiError> {
    let owner = match level {
        BrandLevel::Tenant => BrandOwner::Tenant(people::tenant(&state, owner).await?),
        BrandLevel::Partner => BrandOwner::Partner(people::partner(&state, owner).await?),
    };
    Ok(Json(Box::pin(brand::update(&state, Operator, owner, patch)).await?))
}
