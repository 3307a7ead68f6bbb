//! Guests, managed from the node itself.

use api_http::error::ApiError;
use api_http::extract::{JsonBody, Query};
use api_ops::meta::command::guest::{ConvertGuest, SetSponsor};
use api_ops::meta::command::people::DeleteUser;
use api_ops::meta::query::guest::{self, GuestFilter};
use api_ops::meta::query::{Denied, log_time};
use api_types::v1::error::ErrorCode;
use api_types::v1::guests::GuestList;
use axum::Json;
use axum::extract::State;
use serde::{Deserialize, Serialize};

use super::people::{InTenant, ObjectId, find_named, tenant};
use crate::present;
use crate::state::ApiState;

/// What to do with a guest.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum GuestAction {
    SetSponsor,
    Convert,
    Remove,
}

/// A change of the guest with this address or id.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GuestChange {
    pub guest: String,
    pub tenant: Option<String>,
    pub action: GuestAction,
    /// The address or id of the new sponsor.
    pub sponsor: Option<String>,
}

pub(super) async fn list(
    State(state): State<ApiState>,
    Query(query): Query<InTenant>,
) -> Result<Json<GuestList>, ApiError> {
    let (tenant, wall) = (tenant(&state, query.tenant).await?, state.ops.world.wall());
    let page = state.ops.read_linearizable(move |tables| {
        let now = log_time(tables)?.max(wall);
        match guest::list(tables, now, tenant, &GuestFilter::default(), (0, u32::MAX)) {
            Ok(page) => Ok(Ok(page)),
            Err(Denied::Refused(refusal)) => Ok(Err(refusal)),
            Err(Denied::Failed(error)) => Err(error),
        }
    });
    let page = page.await??;
    let guests = page.items.into_iter().map(present::guest::guest).collect();
    Ok(Json(GuestList { guests, total: page.total }))
}

pub(super) async fn change(
    State(state): State<ApiState>,
    JsonBody(change): JsonBody<GuestChange>,
) -> Result<Json<ObjectId>, ApiError> {
    let found = find_named(&state, change.tenant.clone(), &change.guest).await?;
    if !found.row.is_guest() {
        let message = format!("{} is not a guest. See `scaidrived guest list`.", change.guest);
        return Err(ApiError::new(ErrorCode::NotFound, message));
    }
    let guest = found.id;
    match change.action {
        GuestAction::SetSponsor => {
            let missing = || ApiError::invalid("body", &["sponsor"], "is required");
            let named = change.sponsor.ok_or_else(missing)?;
            let sponsor = find_named(&state, change.tenant, &named).await?.id;
            state.ops.propose_as_node(SetSponsor { guest, sponsor }).await?;
        }
        GuestAction::Convert => state.ops.propose_as_node(ConvertGuest { guest }).await?,
        GuestAction::Remove => state.ops.propose_as_node(DeleteUser { user: guest }).await?,
    }
    Ok(Json(ObjectId { id: guest.to_string() }))
}
