//! Handlers for sharing a file, folder or share with people, and for requests for access.

use api_http::error::ApiError;
use api_http::extract::{JsonBody, Query, bounds, path_id};
use api_http::limits::Cost;
use api_http::response::Done;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::meta::Refusal;
use api_ops::meta::command::sharing::{self as command, RECIPIENTS_MAX, Recipient};
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::{antivirus, grant, mail, outside_access};
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::item::ItemId;
use api_ops::meta::table::people::Principal;
use api_ops::sequences::{GrantChange, NewGrants};
use api_ops::{AdminOverride, Call, OpError};
use api_types::v1::PageQuery;
use api_types::v1::console::OverrideQuery;
use api_types::v1::error::ErrorCode;
use api_types::v1::sharing::{
    AccessRequestList, ApproveAccessRequest, CreateAccessRequest, CreateGrants, CreatedGrants,
    GrantRecipient, InnerGrantList, InnerGrantsQuery, PatchGrant, Sharing, SharingMark,
    SharingMarks, SharingMarksRequest, SharingSettings,
};
use axum::Json;
use axum::extract::{Path, State};
use http::StatusCode;
use node_base::{Role, limits};

use super::permissions::target_in_path;
use crate::present;
use crate::present::share::role_row;
use crate::present::sharing::limited_role_row;
use crate::state::ApiState;

/// Items in one request for marks.
const MARKS_MAX: usize = 200;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.of_api(routes!(get_sharing)))
        .routes(Cost::LIST.of_api(routes!(list_inner_grants)))
        .routes(routes!(create_grants))
        .routes(routes!(update_grant, remove_grant))
        .routes(routes!(set_sharing_settings))
        .routes(routes!(request_access))
        .routes(routes!(approve_access_request))
        .routes(routes!(decline_access_request))
        .routes(Cost::LIST.of_api(routes!(list_access_requests)))
        .routes(routes!(get_sharing_marks))
}

fn principal(id: &str) -> Option<Principal> {
    id.parse().map(Principal::User).or_else(|_| id.parse().map(Principal::Group)).ok()
}

/// List whom a resource is shared with
///
/// `resource_type` is `file`, `folder` or `share`. Without `MANAGE_PERMISSIONS`, the caller sees
/// the grants that they gave and, as a member, the share's members. Guests are refused.
#[route(get, path = "/sharing/{resource_type}/{resource_id}", tag = "permissions",
    params(OverrideQuery),
    responses((status = 200, description = "The grants and open requests.", body = Sharing)))]
async fn get_sharing(
    State(state): State<ApiState>,
    Path((kind, id)): Path<(String, String)>,
    Authenticated(mut call): Authenticated,
    Query(access): Query<OverrideQuery>,
) -> Result<Json<Sharing>, ApiError> {
    if access.admin_override == Some(false) {
        call.admin_override = AdminOverride::Off;
    }
    let target = target_in_path(&kind, &id)?;
    let view = state
        .ops
        .query(&call, move |tables, viewer| grant::sharing_with_effect(tables, viewer, target));
    Ok(Json(present::sharing::sharing(view.await?)))
}

/// List the grants on the files and folders in a share or folder
///
/// Requires `MANAGE_PERMISSIONS`. Leaves out items in the trash, and those that the caller does not
/// manage.
#[route(get, path = "/sharing/{resource_type}/{resource_id}/inner-grants",
    tag = "permissions", params(InnerGrantsQuery),
    responses((status = 200, description = "A page of grants.", body = InnerGrantList)))]
async fn list_inner_grants(
    State(state): State<ApiState>,
    Path((kind, id)): Path<(String, String)>,
    Authenticated(call): Authenticated,
    Query(query): Query<InnerGrantsQuery>,
) -> Result<Json<InnerGrantList>, ApiError> {
    let target = target_in_path(&kind, &id)?;
    let range = bounds(query.limit, query.offset, limits::CHILDREN_PAGE_MAX)?;
    let invalid =
        || ApiError::invalid("query", &["principal_id"], "must be the id of a user or group");
    let only = query.principal_id.map(|id| principal(&id).ok_or_else(invalid)).transpose()?;
    let (page, is_complete) = state
        .ops
        .query(&call, move |tables, viewer| grant::inner(tables, viewer, (target, only), range))
        .await?;
    let grants = page.items.into_iter().map(present::sharing::inner_grant).collect();
    Ok(Json(InnerGrantList { grants, total: page.total, is_complete }))
}

fn recipients(given: Vec<GrantRecipient>) -> Result<Vec<Recipient>, ApiError> {
    if given.len() > RECIPIENTS_MAX {
        let message = format!("must have at most {RECIPIENTS_MAX} entries");
        return Err(ApiError::invalid("body", &["recipients"], message));
    }
    let convert = |(index, one): (usize, GrantRecipient)| {
        let recipient = match (one.principal_id, one.email) {
            (Some(id), None) => principal(&id).map(Recipient::Principal),
            (None, Some(email)) => Some(Recipient::Address(email.trim().to_owned())),
            _ => None,
        };
        let message = "must have either the principal_id of a user or group, or an email";
        recipient
            .ok_or_else(|| ApiError::invalid("body", &["recipients", &index.to_string()], message))
    };
    given.into_iter().enumerate().map(convert).collect()
}

/// Applies the tenant's content rules for guests, and returns the names of those that warn.
async fn check_content(
    state: &ApiState,
    call: &Call,
    target: Target,
    recipients: &[Recipient],
) -> Result<Vec<String>, ApiError> {
    let (mut users, mut addresses) = (Vec::new(), Vec::new());
    for recipient in recipients {
        match recipient {
            Recipient::Principal(Principal::User(user)) => users.push(*user),
            Recipient::Principal(Principal::Group(_)) => {}
            Recipient::Address(email) => addresses.push(email.clone()),
        }
    }
    Box::pin(api_http::content_rules::check_new_grant(&state.ops, call, target, users, addresses))
        .await
}

/// Names the recipient that a rejection is about.
async fn name_recipient(
    state: &ApiState,
    call: &Call,
    recipients: &[Recipient],
    error: OpError,
) -> ApiError {
    let OpError::Refused(Refusal::Invalid { field, reason }) = &error else { return error.into() };
    let index = field.get(1).and_then(|index| index.parse::<usize>().ok());
    let name = match index.and_then(|index| recipients.get(index)) {
        Some(Recipient::Address(email)) => email.chars().take(limits::EMAIL_MAX).collect(),
        Some(&Recipient::Principal(principal)) => {
            let found = state.ops.query(call, move |tables, viewer| {
                Ok(grant::identity(tables, viewer.tenant(), principal.into())?.name)
            });
            found.await.ok().flatten().unwrap_or_else(|| present::people::principal_id(principal))
        }
        None => return error.into(),
    };
    let named = ApiError::invalid("body", &["recipients", &field[1]], format!("{name} {reason}"));
    named.because(*ApiError::from(error).reason)
}

/// Share a resource with users, groups and e-mail addresses
///
/// Gives all recipients the role and notifies them, or changes nothing. On a share, they become
/// members. A grant that a recipient already has on the resource is replaced, but keeps its end
/// date unless the request has one. Requires `MANAGE_PERMISSIONS`, or `SHARE` in a share whose
/// contributors can share.
#[route(post, path = "/sharing/{resource_type}/{resource_id}/grants", tag = "permissions",
    request_body = CreateGrants,
    responses((status = 200, description = "The recipients.", body = CreatedGrants)))]
async fn create_grants(
    State(state): State<ApiState>,
    Path((kind, id)): Path<(String, String)>,
    AuthenticatedJson(call, new): AuthenticatedJson<CreateGrants>,
) -> Result<Json<CreatedGrants>, ApiError> {
    let (target, recipients) = (target_in_path(&kind, &id)?, recipients(new.recipients)?);
    let warnings = check_content(&state, &call, target, &recipients).await?;
    let grants = NewGrants {
        target,
        recipients: recipients.clone(),
        role: role_row(new.role),
        limited_role: new.limited_role.map(limited_role_row),
        message: new.message,
        expires_at: new.expires_at.map(Into::into),
        includes_history: new.include_history,
    };
    let granted = match state.ops.create_grants(&call, grants).await {
        Ok(granted) => granted,
        Err(error) => return Err(Box::pin(name_recipient(&state, &call, &recipients, error)).await),
    };
    let created = state.ops.query(&call, move |tables, viewer| {
        let mut recipients = Vec::new();
        for one in granted {
            let identity = grant::identity(tables, viewer.tenant(), one.principal.into())?;
            recipients.push(present::sharing::recipient(one, identity));
        }
        Ok(CreatedGrants { recipients, has_mail: mail::is_configured(tables)?, warnings })
    });
    Ok(Json(created.await?))
}

/// Change the role, end date or history setting of a grant
#[route(patch, path = "/sharing/{resource_type}/{resource_id}/grants/{principal_id}",
    tag = "permissions", request_body = PatchGrant,
    responses((status = 204, description = "The grant was changed.")))]
async fn update_grant(
    State(state): State<ApiState>,
    Path((kind, id, principal_id)): Path<(String, String, String)>,
    AuthenticatedJson(call, patch): AuthenticatedJson<PatchGrant>,
) -> Result<Done, ApiError> {
    let target = target_in_path(&kind, &id)?;
    let principal =
        principal(&principal_id).ok_or_else(|| ApiError::not_found(ResourceKind::Entry))?;
    let change = GrantChange {
        target,
        principal,
        role: patch.role.map(role_row),
        limited_role: patch.limited_role.map(limited_role_row),
        expires_at: patch.expires_at.into_option().map(|end| end.map(Into::into)),
        includes_history: patch.include_history,
    };
    state.ops.change_grant(&call, change).await?;
    Ok(Done)
}

/// Stop sharing a resource with a user or group
///
/// Removes the membership of a share, or the principal's allow entries on a file or folder.
/// Inherited access stays, and so do grants on the items inside. Every user, also a guest, can
/// remove their own grant.
#[route(delete, path = "/sharing/{resource_type}/{resource_id}/grants/{principal_id}",
    tag = "permissions", responses((status = 204, description = "The grant was removed.")))]
async fn remove_grant(
    State(state): State<ApiState>,
    Path((kind, id, principal_id)): Path<(String, String, String)>,
    Authenticated(call): Authenticated,
) -> Result<Done, ApiError> {
    let target = target_in_path(&kind, &id)?;
    let principal =
        principal(&principal_id).ok_or_else(|| ApiError::not_found(ResourceKind::Entry))?;
    state.ops.propose(&call, command::RemoveGrant { target, principal }).await?;
    Ok(Done)
}

/// Set whether a share's contributors can share
///
/// Turning it off keeps the grants that contributors gave, and stops their links.
#[route(put, path = "/shares/{id}/sharing-settings", tag = "shares",
    request_body = SharingSettings,
    responses((status = 200, description = "The applied settings.", body = SharingSettings)))]
async fn set_sharing_settings(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, settings): AuthenticatedJson<SharingSettings>,
) -> Result<Json<SharingSettings>, ApiError> {
    let (share, enabled) = (path_id(&id, ResourceKind::Share)?, settings.contributors_can_share);
    let own_file_links = settings.own_file_links;
    state
        .ops
        .propose(&call, command::SetContributorSharing { share, enabled, own_file_links })
        .await?;
    Ok(Json(settings))
}

/// Ask for access to a resource
///
/// The response is the same whether or not the resource exists. Its owners and admins are notified.
/// A user can send 20 requests an hour.
#[route(post, path = "/sharing/{resource_type}/{resource_id}/requests", tag = "permissions",
    request_body = CreateAccessRequest,
    responses((status = 202, description = "The request was received.")))]
async fn request_access(
    State(state): State<ApiState>,
    Path((kind, id)): Path<(String, String)>,
    AuthenticatedJson(call, new): AuthenticatedJson<CreateAccessRequest>,
) -> Result<StatusCode, ApiError> {
    let (target, role) = (target_in_path(&kind, &id)?, new.role.map_or(Role::Reader, role_row));
    let command = command::RequestAccess { target, role, message: new.message };
    match state.ops.propose(&call, command).await {
        Ok(()) => Ok(StatusCode::ACCEPTED),
        Err(OpError::Refused(Refusal::Throttled { until })) => {
            let message = format!("You have asked for access too often. Try again after {until}.");
            Err(ApiError::new(ErrorCode::RateLimited, message))
        }
        Err(error) => Err(error.into()),
    }
}

/// Approve a request for access
#[route(post, path = "/sharing/{resource_type}/{resource_id}/requests/{user_id}/approve",
    tag = "permissions", request_body = ApproveAccessRequest,
    responses((status = 204, description = "The user was given access.")))]
async fn approve_access_request(
    State(state): State<ApiState>,
    Path((kind, id, user_id)): Path<(String, String, String)>,
    AuthenticatedJson(call, terms): AuthenticatedJson<ApproveAccessRequest>,
) -> Result<Done, ApiError> {
    let (target, user) =
        (target_in_path(&kind, &id)?, path_id(&user_id, ResourceKind::AccessRequest)?);
    let (role, expires_at) = (terms.role.map(role_row), terms.expires_at.map(Into::into));
    let command = command::ApproveRequest { target, user, role, expires_at };
    if let Err(error) = state.ops.propose(&call, command).await {
        let recipients = [Recipient::Principal(Principal::User(user))];
        return Err(Box::pin(name_recipient(&state, &call, &recipients, error)).await);
    }
    Ok(Done)
}

/// Decline a request for access
#[route(delete, path = "/sharing/{resource_type}/{resource_id}/requests/{user_id}",
    tag = "permissions", responses((status = 204, description = "The request was declined.")))]
async fn decline_access_request(
    State(state): State<ApiState>,
    Path((kind, id, user_id)): Path<(String, String, String)>,
    Authenticated(call): Authenticated,
) -> Result<Done, ApiError> {
    let (target, user) =
        (target_in_path(&kind, &id)?, path_id(&user_id, ResourceKind::AccessRequest)?);
    state.ops.propose(&call, command::DeclineRequest { target, user }).await?;
    Ok(Done)
}

/// List the requests for access that the caller can answer
#[route(get, path = "/access-requests", tag = "permissions", params(PageQuery),
    responses((status = 200, description = "A page of requests, oldest first.",
        body = AccessRequestList)))]
async fn list_access_requests(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(query): Query<PageQuery>,
) -> Result<Json<AccessRequestList>, ApiError> {
    let range = bounds(query.limit, query.offset, limits::PAGE_MAX)?;
    let page = state
        .ops
        .query(&call, move |tables, viewer| Ok(grant::requests(tables, viewer, range)?))
        .await?;
    let requests = page.items.into_iter().map(present::sharing::request).collect();
    Ok(Json(AccessRequestList { requests, total: page.total }))
}

/// Find out which files and folders are shared
///
/// `marks` counts only the grants and links that the caller can list. `outside_access` counts all
/// guests and links, for every caller with a permission on the item except guests, and also accepts
/// the ids of shares. `restricted` is for every caller with a permission on the item. Unknown ids
/// are left out.
#[route(post, path = "/sharing-marks", tag = "permissions",
    request_body = SharingMarksRequest,
    responses((status = 200, description = "The items that are shared.",
        body = SharingMarks)))]
async fn get_sharing_marks(
    State(state): State<ApiState>,
    Authenticated(mut call): Authenticated,
    JsonBody(request): JsonBody<SharingMarksRequest>,
) -> Result<Json<SharingMarks>, ApiError> {
    if request.ids.len() > MARKS_MAX {
        let message = format!("must have at most {MARKS_MAX} ids");
        return Err(ApiError::invalid("body", &["ids"], message));
    }
    call.idempotency_key = None;
    let parse =
        |id: &String| id.parse().map(ItemId::File).or_else(|_| id.parse().map(ItemId::Folder));
    let items: Vec<ItemId> = request.ids.iter().flat_map(parse).collect();
    let shares = request.ids.iter().flat_map(|id| id.parse().map(Target::Share));
    let targets: Vec<Target> = items.iter().copied().map(Target::Item).chain(shares).collect();
    let found = state.ops.query(&call, move |tables, viewer| {
        let marks = grant::marks(tables, viewer, &items)?;
        let outside = outside_access::list(tables, viewer, &targets)?;
        let restricted = grant::restricted_among(tables, viewer, &items)?;
        Ok((marks, outside, restricted, antivirus::has_states(tables, viewer.tenant())?))
    });
    let (marks, outside, restricted, has_scan_states) = found.await?;
    let marks = marks.into_iter().map(|(id, marks)| SharingMark {
        id: present::item::item_id(id),
        has_people: marks.people,
        has_guests: marks.guests,
        has_links: marks.links,
    });
    let mut list = SharingMarks::default();
    list.marks = marks.collect();
    list.has_scan_states = has_scan_states;
    list.restricted = restricted.into_iter().map(present::item::item_id).collect();
    for (target, access) in outside {
        let id = present::permission::target(target).1;
        list.outside_access.insert(id, present::sharing::outside(access));
    }
    Ok(Json(list))
}
