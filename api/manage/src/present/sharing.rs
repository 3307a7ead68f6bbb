//! Grants, and requests for access.

use api_ops::meta::command::sharing::Granted;
use api_ops::meta::query::grant::{self as rows, GrantView, Identity, RequestView};
use api_types::Time;
use api_types::v1::sharing::{AccessGrant, AccessRequest, GrantedRecipient, InnerGrant, Sharing};

use super::people::principal_id;
use super::permission::{permissions, target, trustee};
use super::share::{member_type, role};

pub fn sharing(view: rows::Sharing) -> Sharing {
    Sharing {
        share_id: view.share.to_string(),
        name: view.name,
        grantable_roles: view.roles.into_iter().map(role).collect(),
        contributors_can_share: view.contributors_can_share,
        own_file_links: view.own_file_links,
        can_link: view.can_link,
        has_denials: view.has_denials,
        awaits_upgrade: view.awaits_upgrade,
        grants: view.grants.into_iter().map(grant).collect(),
        requests: view.requests.into_iter().map(request).collect(),
    }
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
