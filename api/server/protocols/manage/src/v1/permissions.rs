//! Handlers for permissions and access control lists (ACLs).

use api_files::v1::place::{self, expand_root};
use api_http::error::ApiError;
use api_http::extract::{Query, id as text_id};
use api_http::limits::Cost;
use api_http::response::{CreatedAs, Done};
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::meta::command::{self, EntryFilter};
use api_ops::meta::query::permission::{self, EntryView};
use api_ops::meta::query::{grant, people};
use api_ops::meta::table::acl::{Effect, Target, Trustee};
use api_ops::meta::table::item::ItemId;
use api_ops::meta::table::people::Principal;
use api_ops::{Call, OpError};
use api_types::v1::ResourceType;
use api_types::v1::permissions::{
    Acl, AclEntry, AddAclEntry, AppliesTo, Check, CheckBatch, CheckResult, CheckResults, Checked,
    Effective, EffectiveQuery, InheritanceQuery, PrincipalType, RemoveAclEntry, SetInheritance,
    TransferOwnership,
};
use axum::Json;
use axum::extract::{Path, State};
use node_base::{AceId, PermissionSet, UserId};

use crate::present;
use crate::state::ApiState;

/// Permission checks per batch.
const CHECKS_MAX: usize = 100;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(
            Cost::BY_METHOD
                .for_narrowed_tokens()
                .of_api(routes!(check_permission, post_check_permission)),
        )
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(check_permissions)))
        .routes(routes!(get_effective_permissions))
        .routes(routes!(get_acl, add_acl_entry, remove_acl_entries))
        .routes(routes!(set_inheritance))
        .routes(routes!(transfer_ownership))
}

/// Parses a resource type and id.
pub(crate) fn target_of(place: &str, kind: ResourceType, id: &str) -> Result<Target, ApiError> {
    Ok(match kind {
        ResourceType::Share => Target::Share(text_id(place, "resource_id", id)?),
        ResourceType::Folder => Target::Item(ItemId::Folder(text_id(place, "resource_id", id)?)),
        ResourceType::File => Target::Item(ItemId::File(text_id(place, "resource_id", id)?)),
    })
}

/// Like [`target_of`], for a path, where a malformed value gets 404.
pub(super) fn target_in_path(kind: &str, id: &str) -> Result<Target, ApiError> {
    use api_ops::meta::outcome::ResourceKind;
    let (noun, kind) = match kind {
        "share" => (ResourceKind::Share, ResourceType::Share),
        "folder" => (ResourceKind::Folder, ResourceType::Folder),
        "file" => (ResourceKind::File, ResourceType::File),
        _ => {
            let message = "must be file, folder or share";
            return Err(ApiError::invalid("path", &["resource_type"], message));
        }
    };
    target_of("path", kind, id).map_err(|_| ApiError::not_found(noun))
}

async fn checked(
    state: &ApiState,
    call: &Call,
    place: &str,
    check: &Check,
) -> Result<Json<Checked>, ApiError> {
    let id = expand_root(place::root(call), &check.resource_id);
    let target = target_of(place, check.resource_type, &id)?;
    let wanted = present::permission::permission_row(check.permission);
    let allowed = state
        .ops
        .query(call, move |tables, viewer| Ok(permission::check(tables, viewer, target, wanted)??))
        .await?;
    Ok(Json(Checked { allowed }))
}

/// Check a permission
#[route(get, path = "/permissions/check", tag = "permissions", params(Check),
    responses((status = 200, description = "Whether the caller has the permission.",
        body = Checked)))]
async fn check_permission(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(check): Query<Check>,
) -> Result<Json<Checked>, ApiError> {
    checked(&state, &call, "query", &check).await
}

/// Check a permission (JSON body)
#[route(post, path = "/permissions/check", tag = "permissions", request_body = Check,
    responses((status = 200, description = "Whether the caller has the permission.",
        body = Checked)))]
async fn post_check_permission(
    State(state): State<ApiState>,
    AuthenticatedJson(call, check): AuthenticatedJson<Check>,
) -> Result<Json<Checked>, ApiError> {
    checked(&state, &call, "body", &check).await
}

/// Check several permissions
///
/// A resource that does not exist, or that the caller cannot see, yields `allowed: false`.
#[route(post, path = "/permissions/check/batch", tag = "permissions",
    request_body = CheckBatch,
    responses((status = 200, description = "The results, in request order.", body = CheckResults)))]
async fn check_permissions(
    State(state): State<ApiState>,
    AuthenticatedJson(call, batch): AuthenticatedJson<CheckBatch>,
) -> Result<Json<CheckResults>, ApiError> {
    if batch.checks.len() > CHECKS_MAX {
        let message = format!("must have at most {CHECKS_MAX} entries");
        return Err(ApiError::invalid("body", &["checks"], message));
    }
    let root = place::root(&call);
    let results = state
        .ops
        .query(&call, move |tables, viewer| {
            let mut results = Vec::with_capacity(batch.checks.len());
            for check in batch.checks {
                let wanted = present::permission::permission_row(check.permission);
                let id = expand_root(root, &check.resource_id);
                let target = target_of("body", check.resource_type, &id).ok();
                let allowed = match target {
                    Some(target) => permission::check(tables, viewer, target, wanted)? == Ok(true),
                    None => false,
                };
                let Check { resource_type, resource_id, permission } = check;
                results.push(CheckResult { resource_type, resource_id, permission, allowed });
            }
            Ok(results)
        })
        .await?;
    Ok(Json(CheckResults { results }))
}

/// Get effective permissions
///
/// Returns what a user can do with a resource, and the reason for each permission.
#[route(get, path = "/permissions/effective", tag = "permissions", params(EffectiveQuery),
    responses((status = 200, description = "The permissions and their reasons.",
        body = Effective)))]
async fn get_effective_permissions(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(query): Query<EffectiveQuery>,
) -> Result<Json<Effective>, ApiError> {
    let target = target_of("query", query.resource_type, &query.resource_id)?;
    let user = query.principal_id.as_deref();
    let user: Option<UserId> =
        user.map(|user| text_id("query", "principal_id", user)).transpose()?;
    let found = state
        .ops
        .query(&call, move |tables, viewer| {
            Ok(match user.filter(|user| *user != viewer.user()) {
                Some(user) => permission::effective_of(tables, viewer, target, user)??,
                None => permission::effective(tables, viewer, target)??,
            })
        })
        .await?;
    Ok(Json(present::permission::effective(found.mask, &found.explained)))
}

/// Get an access control list
///
/// Returns the resource's own and inherited entries. `resource_type` is `file`, `folder` or
/// `share`.
#[route(get, path = "/permissions/acl/{resource_type}/{resource_id}", tag = "permissions",
    responses((status = 200, description = "The entries, in evaluation order.", body = Acl)))]
async fn get_acl(
    State(state): State<ApiState>,
    Path((kind, id)): Path<(String, String)>,
    Authenticated(call): Authenticated,
) -> Result<Json<Acl>, ApiError> {
    Ok(Json(acl(&state, &call, target_in_path(&kind, &id)?).await?))
}

async fn acl(state: &ApiState, call: &Call, target: Target) -> Result<Acl, ApiError> {
    let view = state
        .ops
        .query(call, move |tables, viewer| Ok(permission::acl(tables, viewer, target)??))
        .await?;
    let (resource_type, resource_id) = present::permission::target(target);
    Ok(Acl {
        resource_type,
        resource_id,
        inherit_from_parent: view.inherits,
        entries: view.entries.into_iter().map(entry).collect(),
    })
}

fn entry(view: EntryView) -> AclEntry {
    let (principal_type, principal_id) = present::permission::trustee(view.trustee);
    let applies_to = present::permission::applies_to(view.applies_to);
    let principal = principal_id.clone().unwrap_or_else(|| "everyone".to_owned());
    AclEntry {
        // A membership has no entry id, because the member routes change it.
        id: view.id.map_or_else(|| format!("member:{principal}"), |id| id.to_string()),
        principal_type,
        principal_id,
        principal_name: view.name,
        permissions: present::permission::permissions(view.permissions),
        ace_type: present::permission::effect(view.effect),
        applies_to,
        inherit_to_children: applies_to != AppliesTo::ThisOnly,
        layer: u32::from(view.layer),
        inherited_from: view.inherited_from.map(|from| present::permission::target(from).1),
        expires_at: view.expires_at.map(api_types::Time),
    }
}

fn trustee(kind: PrincipalType, id: Option<&str>) -> Result<Trustee, ApiError> {
    let wrong = |message: &str| Err(ApiError::invalid("body", &["principal_id"], message));
    match (kind, id) {
        (PrincipalType::User, Some(id)) => Ok(Trustee::User(text_id("body", "principal_id", id)?)),
        (PrincipalType::Group, Some(id)) => {
            Ok(Trustee::Group(text_id("body", "principal_id", id)?))
        }
        (PrincipalType::Everyone, None) => Ok(Trustee::Everyone),
        (PrincipalType::CreatorOwner, None) => Ok(Trustee::CreatorOwner),
        (PrincipalType::User | PrincipalType::Group, None) => {
            wrong("is required for a user or group")
        }
        (PrincipalType::Everyone | PrincipalType::CreatorOwner, Some(_)) => {
            wrong("must be omitted for everyone and creator_owner")
        }
    }
}

fn applies_to(new: &AddAclEntry) -> Result<AppliesTo, ApiError> {
    match (new.applies_to, new.inherit_to_children) {
        (None, None | Some(true)) => Ok(AppliesTo::ThisAndChildren),
        (None, Some(false)) => Ok(AppliesTo::ThisOnly),
        (Some(applies), None) => Ok(applies),
        (Some(applies), Some(inherits)) if inherits == (applies != AppliesTo::ThisOnly) => {
            Ok(applies)
        }
        (Some(_), Some(_)) => {
            let message = "contradicts applies_to; send only one of them";
            Err(ApiError::invalid("body", &["inherit_to_children"], message))
        }
    }
}

pub(super) fn new_entry(
    target: Target,
    new: &AddAclEntry,
) -> Result<command::permission::AddEntry, ApiError> {
    let permissions = new.permissions.iter().copied().map(present::permission::permission_row);
    let permissions: PermissionSet = permissions.collect();
    let trustee = trustee(new.principal_type, new.principal_id.as_deref())?;
    let effect = present::permission::effect_row(new.ace_type);
    let applies_to = present::permission::applies_to_row(applies_to(new)?);
    Ok(command::permission::AddEntry { target, trustee, effect, permissions, applies_to })
}

/// Add an ACL entry
///
/// If a matching entry exists, its permissions are replaced. An allow entry takes the end date of
/// the grant that its user or group has on the resource, and they are notified.
#[route(post, path = "/permissions/acl/{resource_type}/{resource_id}", tag = "permissions",
    request_body = AddAclEntry,
    responses((status = 201, description = "The entry.", body = AclEntry)))]
async fn add_acl_entry(
    State(state): State<ApiState>,
    Path((kind, id)): Path<(String, String)>,
    AuthenticatedJson(call, new): AuthenticatedJson<AddAclEntry>,
) -> Result<CreatedAs<Json<AclEntry>>, ApiError> {
    let target = target_in_path(&kind, &id)?;
    let command = new_entry(target, &new)?;
    let command::permission::AddEntry { trustee, effect, permissions, applies_to, .. } = command;
    if let (Trustee::User(user), Effect::Allow) = (trustee, effect) {
        let check = api_http::content_rules::check_new_grant;
        Box::pin(check(&state.ops, &call, target, vec![user], Vec::new())).await?;
    }
    let id: AceId = state.ops.propose(&call, command).await?;
    // Built from the request, because the caller may just have lost access to the ACL.
    let name = principal_name(&state, &call, trustee).await?;
    let tenant = call.tenant();
    let expires_at = state
        .ops
        .query(&call, move |tables, _| Ok(grant::end_of_entry(tables, (tenant, target), id)?))
        .await?;
    Ok(CreatedAs(Json(entry(EntryView {
        id: Some(id),
        trustee,
        name,
        effect,
        permissions,
        applies_to,
        layer: 0,
        inherited_from: None,
        expires_at,
    }))))
}

async fn principal_name(
    state: &ApiState,
    call: &Call,
    trustee: Trustee,
) -> Result<Option<String>, OpError> {
    let tenant = call.tenant();
    state
        .ops
        .query(call, move |tables, _| {
            Ok(match trustee {
                Trustee::User(user) => {
                    people::user(tables, tenant, user)?.map(|user| user.display_name)
                }
                Trustee::Group(group) => {
                    people::group(tables, tenant, group)?.map(|group| group.name)
                }
                Trustee::Everyone | Trustee::CreatorOwner | Trustee::OwnersExcept(_) => None,
            })
        })
        .await
}

pub(super) fn entry_filter(which: &RemoveAclEntry) -> Result<EntryFilter, ApiError> {
    Ok(match (which.id.as_deref(), which.principal_type, which.ace_type) {
        (Some(id), None, None) => EntryFilter::Id(text_id("body", "id", id)?),
        (None, Some(kind), Some(effect)) => EntryFilter::Of(
            trustee(kind, which.principal_id.as_deref())?,
            present::permission::effect_row(effect),
        ),
        _ => {
            let message = "send either id, or principal_type, principal_id and ace_type";
            return Err(ApiError::invalid("body", &[], message));
        }
    })
}

/// Remove ACL entries
///
/// Removes one entry by `id`, or all entries that match a principal and `ace_type`.
#[route(delete, path = "/permissions/acl/{resource_type}/{resource_id}",
    tag = "permissions", request_body = RemoveAclEntry,
    responses((status = 204, description = "The entries were removed.")))]
async fn remove_acl_entries(
    State(state): State<ApiState>,
    Path((kind, id)): Path<(String, String)>,
    AuthenticatedJson(call, which): AuthenticatedJson<RemoveAclEntry>,
) -> Result<Done, ApiError> {
    let target = target_in_path(&kind, &id)?;
    let which = entry_filter(&which)?;
    let command = command::permission::RemoveEntries { target, which };
    state.ops.propose(&call, command).await?;
    Ok(Done)
}

/// [`InheritanceQuery`] as the server reads it: a missing parameter means `true`.
#[derive(Debug, Clone, Copy, serde::Deserialize)]
pub(super) struct OwnerLimitQuery {
    limit_owners: Option<bool>,
}

impl OwnerLimitQuery {
    pub(super) fn limits_owners(self) -> bool {
        self.limit_owners.unwrap_or(true)
    }
}

/// Turn permission inheritance on or off
///
/// Turning it off disables the view and download links on the item and inside it. It also ends the
/// right of the items' owners to manage them.
#[route(put, path = "/permissions/acl/{resource_type}/{resource_id}/inheritance",
    tag = "permissions", params(InheritanceQuery), request_body = SetInheritance,
    responses((status = 200, description = "The applied setting.", body = SetInheritance)))]
async fn set_inheritance(
    State(state): State<ApiState>,
    Path((kind, id)): Path<(String, String)>,
    Query(query): Query<OwnerLimitQuery>,
    AuthenticatedJson(call, set): AuthenticatedJson<SetInheritance>,
) -> Result<Json<SetInheritance>, ApiError> {
    let target = target_in_path(&kind, &id)?;
    let SetInheritance { inherit_from_parent: inherit, copy_inherited, keep_caller } = set;
    if !inherit && query.limits_owners() {
        let command = command::permission::Restrict { target, copy_inherited, keep_caller };
        state.ops.propose(&call, command).await?;
    } else {
        let command =
            command::permission::SetInheritance { target, inherit, copy_inherited, keep_caller };
        state.ops.propose(&call, command).await?;
    }
    // The ACL is not returned, because the caller may just have lost access to it.
    Ok(Json(set))
}

/// Transfer ownership
///
/// The new owner of a file or folder must be able to read it.
#[route(post, path = "/permissions/ownership/{resource_type}/{resource_id}/transfer",
    tag = "permissions", request_body = TransferOwnership,
    responses((status = 204, description = "The ownership was transferred.")))]
async fn transfer_ownership(
    State(state): State<ApiState>,
    Path((kind, id)): Path<(String, String)>,
    AuthenticatedJson(call, new): AuthenticatedJson<TransferOwnership>,
) -> Result<Done, ApiError> {
    let target = target_in_path(&kind, &id)?;
    let new_owner = match new.new_owner_id.parse() {
        Ok(group) => Principal::Group(group),
        Err(_) => Principal::User(text_id("body", "new_owner_id", &new.new_owner_id)?),
    };
    let command = command::permission::TransferOwnership { target, new_owner };
    state.ops.propose(&call, command).await?;
    Ok(Done)
}
