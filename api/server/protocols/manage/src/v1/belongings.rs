//! Handlers that list, adopt and end the belongings whose source is inactive or unknown.

use api_http::error::ApiError;
use api_http::limits::Cost;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::Call;
use api_ops::meta::Scope;
use api_ops::meta::command::people::DecideBelongings as Decide;
use api_ops::meta::query::source::{self, Undecided};
use api_ops::meta::query::{belonging, credential, offboarding, people};
use api_ops::meta::table::people::{AdminRole, User, UserStatus};
use api_types::v1::belongings::{
    DecideBelongings, DecidedBelongings, InactiveUser, UndecidedBelonging, UndecidedBelongings,
};
use axum::Json;
use axum::extract::State;
use node_base::{TenantId, UserId};

use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.of_api(routes!(list_undecided_belongings)))
        .routes(routes!(adopt_belongings))
        .routes(routes!(end_belongings))
}

fn present_belonging(found: Undecided, own: TenantId) -> UndecidedBelonging {
    let mut item = UndecidedBelonging::default();
    (item.kind, item.id, item.name) = (found.summary.kind, found.summary.id, found.summary.name);
    (item.is_paused, item.sources) = (found.is_paused, found.sources);
    item.can_end = found.belonging.can_pause() && found.tenant == own;
    item
}

fn present_user((id, row): (UserId, User)) -> InactiveUser {
    let mut user = InactiveUser::default();
    (user.id, user.is_deleted) = (id.to_string(), row.status == UserStatus::Deleted);
    (user.email, user.display_name) = (row.email, row.display_name);
    user
}

/// List undecided belongings
///
/// Lists the credentials, links, invitations and integrations that are paused because someone who
/// set them up is inactive, those that work without a known, active source, and the users who await
/// off-boarding. Only a super administrator sees the cluster's belongings. The credentials of
/// users with a higher role than the caller's are left out. A partner or super administrator also
/// sees, and can adopt, what is paused in other tenants only because their staff are inactive.
#[route(get, path = "/admin/belongings", tag = "people",
    responses((status = 200, description = "What needs a decision.", body = UndecidedBelongings)))]
async fn list_undecided_belongings(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Json<UndecidedBelongings>, ApiError> {
    let found = state.ops.query(&call, move |tables, viewer| {
        credential::require_admin(viewer)?;
        let tenant = viewer.tenant();
        let sees_cluster = viewer.require_role(Scope::AdminAll, AdminRole::SuperAdmin).is_ok();
        let mut items = Vec::new();
        let mut undecided = source::undecided_in(tables, viewer.now(), tenant, sees_cluster)?;
        undecided.extend(source::paused_for_customers(tables, viewer)?);
        undecided.sort_by_key(|it| !it.is_paused);
        for mut item in undecided {
            belonging::name_link(tables, viewer, &mut item.summary)?;
            let owner =
                item.belonging.account().map(|user| people::user(tables, item.tenant, user));
            if owner.transpose()?.flatten().and_then(|it| it.admin_role) <= viewer.admin_role() {
                items.push(item);
            }
        }
        let awaiting = source::awaiting_offboarding(tables, tenant)?;
        Ok((items, awaiting, offboarding::offboarded_users(tables, tenant)?))
    });
    let (items, awaiting, offboarded) = found.await?;
    let mut list = UndecidedBelongings::default();
    list.items.extend(items.into_iter().map(|it| present_belonging(it, call.tenant())));
    list.awaiting_offboarding.extend(awaiting.into_iter().map(present_user));
    list.offboarded_user_ids.extend(offboarded.iter().map(ToString::to_string));
    Ok(Json(list))
}

async fn decide(
    state: &ApiState,
    call: &Call,
    body: DecideBelongings,
    adopts: bool,
) -> Result<Json<DecidedBelongings>, ApiError> {
    let belongings = body.belongings.into_iter().map(|it| (it.kind, it.id)).collect();
    let mut result = DecidedBelongings::default();
    result.count = state.ops.propose(call, Decide { belongings, adopts }).await?;
    Ok(Json(result))
}

/// Adopt belongings
///
/// Makes the caller the source of undecided belongings, and resumes them. Their creators may
/// still know their secrets.
#[route(post, path = "/admin/belongings/adopt", tag = "people", request_body = DecideBelongings,
    responses((status = 200, description = "How many were adopted.", body = DecidedBelongings)))]
async fn adopt_belongings(
    State(state): State<ApiState>,
    AuthenticatedJson(call, body): AuthenticatedJson<DecideBelongings>,
) -> Result<Json<DecidedBelongings>, ApiError> {
    decide(&state, &call, body, true).await
}

/// End belongings
///
/// Revokes undecided credentials, links and invitations, and disables undecided integrations.
#[route(post, path = "/admin/belongings/end", tag = "people", request_body = DecideBelongings,
    responses((status = 200, description = "How many were ended.", body = DecidedBelongings)))]
async fn end_belongings(
    State(state): State<ApiState>,
    AuthenticatedJson(call, body): AuthenticatedJson<DecideBelongings>,
) -> Result<Json<DecidedBelongings>, ApiError> {
    decide(&state, &call, body, false).await
}
