//! Handlers for invitations to a share.

use api_http::error::ApiError;
use api_http::extract::{Query, bounds, path_id};
use api_http::limits::Cost;
use api_http::response::{CreatedAs, Done, Tagged};
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::meta::command::output::InvitationRef;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::grant::{self, Invitee};
use api_ops::meta::query::share;
use api_ops::meta::table::share::Invitations;
use api_ops::meta::{Refusal, TypedCommand, command, table};
use api_ops::{Call, OpError};
use api_types::v1::PageQuery;
use api_types::v1::shares::{CreateInvitation, Invitation, InvitationList};
use axum::Json;
use axum::extract::{Path, State};
use node_base::{InvitationId, ShareId, limits};

use crate::present;
use crate::state::ApiState;

/// The default lifetime of an invitation.
const DAYS: u32 = 14;
pub(super) const ALREADY_ANSWERED: &str = "The invitation was already accepted or declined.";

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.of_api(routes!(list_invitations)))
        .routes(routes!(create_invitation))
        .routes(routes!(resend_invitation))
        .routes(routes!(revoke_invitation))
}

/// List a share's invitations
#[route(get, path = "/shares/{id}/invitations", tag = "shares", params(PageQuery),
    responses((status = 200, description = "A page of invitations.", body = InvitationList)))]
async fn list_invitations(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
    Query(query): Query<PageQuery>,
) -> Result<Json<InvitationList>, ApiError> {
    let share: ShareId = path_id(&id, ResourceKind::Share)?;
    let (offset, limit) = bounds(query.limit, query.offset, limits::PAGE_MAX)?;
    let (page, now) = state
        .ops
        .query(&call, move |tables, viewer| {
            Ok((share::invitations(tables, viewer, share, offset, limit)??, viewer.now()))
        })
        .await?;
    let rows = page.items.iter();
    let invitations = rows.map(|(id, row)| present::share::invitation(share, *id, row, now));
    Ok(Json(InvitationList { invitations: invitations.collect(), total: page.total }))
}

async fn shown(
    state: &ApiState,
    call: &Call,
    share: ShareId,
    id: InvitationId,
) -> Result<Tagged<Json<Invitation>>, OpError> {
    state
        .ops
        .query(call, move |tables, viewer| {
            let page = share::invitations(tables, viewer, share, 0, u32::MAX)??;
            let found = page.items.into_iter().find(|(other, _)| *other == id);
            let (_, row) = found.ok_or(Refusal::NotFound(ResourceKind::Invitation))?;
            let mut invitation = present::share::invitation(share, id, &row, viewer.now());
            match grant::invitee(tables, viewer.tenant(), &row.email)? {
                Invitee::Guest(user) => invitation.guest_id = Some(user.to_string()),
                Invitee::Unknown => invitation.needs_account = Some(true),
                Invitee::User => {}
            }
            Ok(Tagged(table::etag::<Invitations>(&row)?, Json(invitation)))
        })
        .await
}

async fn send(
    state: &ApiState,
    call: &Call,
    command: impl TypedCommand<Output = InvitationRef>,
    exists: &str,
) -> Result<Tagged<Json<Invitation>>, ApiError> {
    let InvitationRef { share, invitation } =
        state.ops.propose(call, command).await.map_err(ApiError::if_exists(exists))?;
    Ok(shown(state, call, share, invitation).await?)
}

/// Invite a user by e-mail address
///
/// An address without an account gets a guest account, if the tenant allows external sharing and
/// the role is not `admin`.
#[route(post, path = "/shares/{id}/invitations", tag = "shares",
    request_body = CreateInvitation,
    responses((status = 201, description = "The new invitation.", body = Invitation)))]
async fn create_invitation(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, new): AuthenticatedJson<CreateInvitation>,
) -> Result<CreatedAs<Tagged<Json<Invitation>>>, ApiError> {
    let email = new.email.trim();
    let exists = format!("{email} is already a member of the share or has a pending invitation.");
    let command = command::share::Invite {
        share: path_id(&id, ResourceKind::Share)?,
        email: email.to_owned(),
        role: present::share::role_row(new.role),
        message: new.message,
        days: new.expires_in_days.unwrap_or(DAYS),
    };
    Ok(CreatedAs(send(&state, &call, command, &exists).await?))
}

/// Renew an invitation
///
/// Restarts the invitation's validity period.
#[route(post, path = "/shares/{id}/invitations/{invitation_id}/resend", tag = "shares",
    responses((status = 200, description = "The renewed invitation.", body = Invitation)))]
async fn resend_invitation(
    State(state): State<ApiState>,
    Path((id, invitation_id)): Path<(String, String)>,
    Authenticated(call): Authenticated,
) -> Result<Tagged<Json<Invitation>>, ApiError> {
    let share = path_id(&id, ResourceKind::Share)?;
    let invitation = path_id(&invitation_id, ResourceKind::Invitation)?;
    send(&state, &call, command::share::ResendInvitation { share, invitation }, ALREADY_ANSWERED)
        .await
}

/// Revoke an invitation
#[route(delete, path = "/shares/{id}/invitations/{invitation_id}", tag = "shares",
    responses((status = 204, description = "The invitation was revoked.")))]
async fn revoke_invitation(
    State(state): State<ApiState>,
    Path((id, invitation_id)): Path<(String, String)>,
    Authenticated(call): Authenticated,
) -> Result<Done, ApiError> {
    let share = path_id(&id, ResourceKind::Share)?;
    let invitation = path_id(&invitation_id, ResourceKind::Invitation)?;
    let command = command::share::RevokeInvitation { share, invitation };
    state.ops.propose(&call, command).await.map_err(ApiError::if_exists(ALREADY_ANSWERED))?;
    Ok(Done)
}
