//! The account lookup of `scaidrived identity check --sign-in`.

use api_http::error::ApiError;
use api_http::extract::JsonBody;
use api_identity::auth::{FindingStatus, TrialIdentity};
use axum::Json;
use axum::extract::State;

use crate::state::ApiState;

pub(super) async fn check_account(
    State(state): State<ApiState>,
    JsonBody(identity): JsonBody<TrialIdentity>,
) -> Result<Json<Vec<(FindingStatus, String)>>, ApiError> {
    identity.check_account(&state.ops).await.map(Json)
}
