//! Handlers with which administrators manage guests.

use api_http::error::ApiError;
use api_http::extract::{Query, bounds, path_id};
use api_http::limits::Cost;
use api_http::response::{Done, Tagged};
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::meta::command::guest::{ConvertGuest, SetGuestPolicy, SetSponsor};
use api_ops::meta::command::people::DeleteUser;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::credential::require_admin;
use api_ops::meta::query::guest::{self, GuestFilter, GuestView};
use api_ops::meta::query::log_time;
use api_ops::meta::table::guest::GuestPolicy as PolicyRow;
use api_types::v1::admin::User;
use api_types::v1::guests::{Guest, GuestList, GuestPolicy, GuestsQuery, PatchGuest};
use axum::Json;
use axum::extract::{Path, State};
use node_base::UserId;

use super::requester::{Requester, RequesterJson, tenant_admin};
use crate::present;
use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.of_api(routes!(list_guests)))
        .routes(routes!(get_guest, update_guest, delete_guest))
        .routes(routes!(convert_guest))
        .routes(routes!(get_guest_policy, set_guest_policy))
}

fn sponsor_id(place: &str, text: &str) -> Result<UserId, ApiError> {
    text.parse().map_err(|_| ApiError::invalid(place, &["sponsor_id"], "must be the id of a user"))
}

async fn find(
    state: &ApiState,
    requester: &Requester,
    id: UserId,
) -> Result<Box<GuestView>, ApiError> {
    let (tenant, wall) = (requester.tenant()?, state.world.wall());
    let found = requester.query(state, tenant_admin, move |tables| {
        Ok(Box::new(guest::get(tables, log_time(tables)?.max(wall), (tenant, id))?))
    });
    Ok(found.await?)
}

/// List guests
#[route(get, path = "/admin/guests", tag = "people", params(GuestsQuery),
    responses((status = 200, description = "A page of guests.", body = GuestList)))]
async fn list_guests(
    State(state): State<ApiState>,
    requester: Requester,
    Query(query): Query<GuestsQuery>,
) -> Result<Json<GuestList>, ApiError> {
    let bounds = bounds(query.limit, query.offset, requester.page_max())?;
    let filter = GuestFilter {
        search: query.search,
        sponsor: query.sponsor_id.map(|id| sponsor_id("query", &id)).transpose()?,
        status: query.status.map(present::guest::status_row),
    };
    let (tenant, wall) = (requester.tenant()?, state.world.wall());
    let page = requester.query(&state, tenant_admin, move |tables| {
        guest::list(tables, log_time(tables)?.max(wall), tenant, &filter, bounds)
    });
    let page = page.await?;
    let guests = page.items.into_iter().map(present::guest::guest).collect();
    Ok(Json(GuestList { guests, total: page.total }))
}

/// Get a guest
#[route(get, path = "/admin/guests/{id}", tag = "people",
    responses((status = 200, description = "The guest.", body = Guest)))]
async fn get_guest(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    requester: Requester,
) -> Result<Json<Guest>, ApiError> {
    Ok(Json(present::guest::guest(
        *find(&state, &requester, path_id(&id, ResourceKind::Guest)?).await?,
    )))
}

/// Change a guest's sponsor
///
/// The files that the guest owns count against the new sponsor's quota, even if they exceed it.
#[route(patch, path = "/admin/guests/{id}", tag = "people", request_body = PatchGuest,
    responses((status = 200, description = "The updated guest.", body = Guest)))]
async fn update_guest(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    RequesterJson(requester, patch): RequesterJson<PatchGuest>,
) -> Result<Json<Guest>, ApiError> {
    let (guest, sponsor) =
        (path_id(&id, ResourceKind::Guest)?, sponsor_id("body", &patch.sponsor_id)?);
    state.ops.propose_as(requester.authority(), SetSponsor { guest, sponsor }).await?;
    Ok(Json(present::guest::guest(*find(&state, &requester, guest).await?)))
}

/// Remove a guest
///
/// Its access ends at once. Its files and comments are kept. A later invitation of the address
/// creates a new guest.
#[route(delete, path = "/admin/guests/{id}", tag = "people",
    responses((status = 204, description = "The guest was removed.")))]
async fn delete_guest(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    mut requester: Requester,
) -> Result<Done, ApiError> {
    let user = path_id(&id, ResourceKind::Guest)?;
    let found = find(&state, &requester.plain(), user).await;
    match (found, &mut requester) {
        (Ok(view), Requester::User(call)) => {
            // A guest that is converted meanwhile must not be deleted.
            call.if_revision.get_or_insert_with(|| vec![view.user.revision]);
            state.ops.propose(call, DeleteUser { user }).await?;
        }
        (Err(error), Requester::User(call)) => {
            state.ops.stored_output_or::<(), _>(call, error).await?
        }
        (Ok(_), Requester::Operator { .. }) => {
            state.ops.propose_as_node(DeleteUser { user }).await?
        }
        (Err(error), Requester::Operator { .. }) => return Err(error),
    }
    Ok(Done)
}

/// Convert a guest to a full user
///
/// The user keeps the id and the grants, gets a personal share, and is part of `everyone`. Its
/// sessions, password and app passwords end.
#[route(post, path = "/admin/guests/{id}/convert", tag = "people",
    responses((status = 200, description = "The user.", body = User)))]
async fn convert_guest(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    requester: Requester,
) -> Result<Tagged<Json<User>>, ApiError> {
    let guest = path_id(&id, ResourceKind::Guest)?;
    state.ops.propose_as(requester.authority(), ConvertGuest { guest }).await?;
    match &requester {
        Requester::User(call) => Ok(super::users::shown(&state, call, guest).await?),
        Requester::Operator { .. } => {
            super::users::changed(&state, requester.tenant()?, guest).await
        }
    }
}

/// Get the tenant's limits for guests
#[route(get, path = "/admin/tenant/guest-policy", tag = "people",
    responses((status = 200, description = "The limits.", body = GuestPolicy)))]
async fn get_guest_policy(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Json<GuestPolicy>, ApiError> {
    let policy = state.ops.query(&call, |tables, viewer| {
        require_admin(viewer)?;
        Ok(guest::policy(tables, viewer.tenant())?)
    });
    let PolicyRow { idle_days, invitations_per_sponsor, invitations_per_tenant } = policy.await?;
    Ok(Json(GuestPolicy { idle_days, invitations_per_sponsor, invitations_per_tenant }))
}

/// Set the tenant's limits for guests
///
/// A shorter idle period also applies to existing guests, within about an hour.
#[route(put, path = "/admin/tenant/guest-policy", tag = "people",
    request_body = GuestPolicy,
    responses((status = 200, description = "The saved limits.", body = GuestPolicy)))]
async fn set_guest_policy(
    State(state): State<ApiState>,
    AuthenticatedJson(call, body): AuthenticatedJson<GuestPolicy>,
) -> Result<Json<GuestPolicy>, ApiError> {
    let GuestPolicy { idle_days, invitations_per_sponsor, invitations_per_tenant } = body;
    let policy = PolicyRow { idle_days, invitations_per_sponsor, invitations_per_tenant };
    state.ops.propose(&call, SetGuestPolicy { policy }).await?;
    Ok(Json(body))
}
