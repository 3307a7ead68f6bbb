//! Grants, and requests for access.

use api_ops::meta::command::sharing::Granted;
use api_ops::meta::query::grant::{self as rows, GrantView, Identity, RequestView};
use api_ops::meta::query::outside_access;
use api_ops::meta::table::sharing::LimitedRole;
use api_types::Time;
use api_types::v1::sharing::{
    AccessGrant, AccessRequest, EffectiveGrant, GrantedRecipient, InnerGrant, LimitedRoleName,
    OutsideAccess, Sharing, SharingManager,
};

use super::people::principal_id;
use super::permission::{permissions, target, trustee};
use super::share::{member_type, role};

pub fn sharing((view, effect): (rows::Sharing, rows::SharingEffect)) -> Sharing {
    let mut shown = Sharing::default();
    shown.share_id = view.share.to_string();
    shown.name = view.name;
    shown.grantable_roles = view.roles.into_iter().map(role).collect();
    shown.contributors_can_share = view.contributors_can_share;
    shown.own_file_links = view.own_file_links;
    shown.can_link = view.can_link;
    shown.has_denials = view.has_denials;
    shown.grants = view.grants.into_iter().map(grant).collect();
    shown.requests = view.requests.into_iter().map(request).collect();
    shown.effective_grants = effect.grants.into_iter().map(effective_grant).collect();
    shown.outside_access = outside(effect.outside);
    shown.is_restricted = effect.is_restricted;
    shown.limits_owners = effect.limits_owners;
    shown.can_limit_owners = true;
    shown.is_limited_to_existing_access = effect.is_limited_to_existing_access;
    shown.can_hide_history = true;
    shown.grantable_limited_roles = effect.limited_roles.into_iter().map(limited_role).collect();
    for (id, user) in effect.managers {
        let mut manager = SharingManager::default();
        manager.user_id = id.to_string();
        (manager.name, manager.email) = (user.display_name, user.email);
        shown.managers.push(manager);
    }
    shown
}

pub const fn limited_role(role: LimitedRole) -> LimitedRoleName {
    match role {
        LimitedRole::Editor => LimitedRoleName::Editor,
        LimitedRole::Uploader => LimitedRoleName::Uploader,
    }
}

pub fn limited_role_row(name: LimitedRoleName) -> LimitedRole {
    if name == LimitedRoleName::Editor { LimitedRole::Editor } else { LimitedRole::Uploader }
}

pub fn outside(access: outside_access::OutsideAccess) -> OutsideAccess {
    let mut shown = OutsideAccess::default();
    shown.has_guests = access.guests;
    shown.has_open_link = access.open_link;
    shown.has_restricted_link = access.restricted_link;
    shown
}

fn effective_grant(grant: rows::EffectiveGrant) -> EffectiveGrant {
    let mut shown = EffectiveGrant::default();
    shown.principal_id = principal_id(grant.principal);
    shown.role = grant.role().map(role);
    shown.permissions = permissions(grant.permissions);
    shown.has_guests = grant.has_guests;
    shown.includes_history = grant.includes_history;
    shown.inherits_history = grant.inherits_history;
    shown
}

fn grant(view: GrantView) -> AccessGrant {
    let GrantView { grant, identity, granted_by_name, inherited_from, can_change } = view;
    let (principal_type, principal_id) = trustee(grant.trustee);
    AccessGrant {
        principal_type,
        principal_id,
        name: identity.name,
        email: identity.email,
        is_guest: identity.is_guest,
        role: grant.role().map(role),
        permissions: permissions(grant.permissions),
        expires_at: grant.expires_at.map(Time),
        granted_by: grant.granted_by.map(|user| user.to_string()),
        granted_by_name,
        granted_at: grant.granted_at.map(Time),
        inherited_from: inherited_from.map(|from| target(from).1),
        can_change,
    }
}

pub fn inner_grant(found: rows::InnerGrant) -> InnerGrant {
    let (resource_type, resource_id) = target(found.target);
    let names: Vec<&str> = found.path.iter().map(|name| name.as_deref().unwrap_or("…")).collect();
    let path = format!("/{}", names.join("/"));
    InnerGrant { resource_type, resource_id, path, grant: grant(found.view) }
}

pub fn recipient(granted: Granted, identity: Identity) -> GrantedRecipient {
    GrantedRecipient {
        principal_type: member_type(granted.principal),
        principal_id: principal_id(granted.principal),
        name: identity.name,
        email: identity.email,
        is_guest: granted.is_guest,
        is_new: granted.is_new,
        expires_at: granted.expires_at.map(Time),
    }
}

pub fn request(view: RequestView) -> AccessRequest {
    let (resource_type, resource_id) = target(view.target);
    AccessRequest {
        resource_type,
        resource_id,
        resource_name: view.target_name,
        user_id: view.user.to_string(),
        name: view.identity.name,
        email: view.identity.email,
        is_guest: view.identity.is_guest,
        role: role(view.request.role),
        message: view.request.message,
        requested_at: Time(view.request.requested_at),
    }
}
