//! Handlers with which an import from another system sets what no ordinary route can.

mod journals;

use api_http::error::ApiError;
use api_http::extract::{self, path_id};
use api_http::response::Done;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::meta::command::import as command;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::table::import::GroupBond;
use api_ops::meta::table::item::ItemId;
use api_ops::meta::table::link::LinkSecrets;
use api_ops::meta::table::people::Principal;
use api_types::v1::import::{
    Attributed, Attribution, Attributions, GroupBonds, ImportAccess, ImportComment,
    ImportCommentContent, ImportEntry, ImportFavorite, ImportGuest, ImportLink, ImportLogin,
    ImportMember, ImportPassword, ImportResult, ImportStatus, ImportedGuest,
};
use api_types::v1::shares::MemberType;
use axum::Json;
use axum::extract::{Path, State};
use node_base::{Sha256, UserId};

use super::permissions::{target_in_path, target_of};
use crate::present::{link, permission, share};
use crate::state::ApiState;

const _: () = assert!(api_types::v1::import::ATTRIBUTIONS_MAX == command::ATTRIBUTIONS_MAX);

pub(crate) fn routes() -> Routes<ApiState> {
    journals::routes()
        .routes(routes!(import_guest))
        .routes(routes!(await_group))
        .routes(routes!(mark_move))
        .routes(routes!(set_group_bonds))
        .routes(routes!(raise_acl))
        .routes(routes!(import_password))
        .routes(routes!(import_login))
        .routes(routes!(import_access))
        .routes(routes!(import_attributions))
        .routes(routes!(import_link))
        .routes(routes!(revoke_imported_link))
        .routes(routes!(import_comment))
        .routes(routes!(import_favorite))
}

fn present(outcome: command::ImportOutcome) -> Json<ImportResult> {
    let status = match outcome.status {
        command::ImportStatus::Created => ImportStatus::Created,
        command::ImportStatus::Updated => ImportStatus::Updated,
        command::ImportStatus::Unchanged => ImportStatus::Unchanged,
        command::ImportStatus::Kept => ImportStatus::Kept,
    };
    Json(ImportResult::new(status, outcome.stamp.to_string()))
}

fn stamp(text: Option<&str>) -> Result<Option<Sha256>, ApiError> {
    let invalid = |_| ApiError::invalid("body", &["replaces"], "must be the stamp of a response");
    text.map(|text| text.parse().map_err(invalid)).transpose()
}

fn optional_user(field: &str, id: Option<&str>) -> Result<Option<UserId>, ApiError> {
    id.map(|id| extract::id("body", field, id)).transpose()
}

fn principal(kind: MemberType, id: &str) -> Result<Principal, ApiError> {
    Ok(match kind {
        MemberType::User => Principal::User(extract::id("body", "principal_id", id)?),
        MemberType::Group => Principal::Group(extract::id("body", "principal_id", id)?),
    })
}

/// Import a user's password hash
///
/// Requires a super administrator. Argon2 may use 256 MiB, 16 passes, 16 lanes and 1 GiB over all
/// passes. The cost of bcrypt may be 14.
#[route(put, path = "/admin/import/users/{id}/password", tag = "import",
    request_body = ImportPassword,
    responses((status = 200, description = "What became of the hash.", body = ImportResult)))]
async fn import_password(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, body): AuthenticatedJson<ImportPassword>,
) -> Result<Json<ImportResult>, ApiError> {
    let (user, replaces) = (path_id(&id, ResourceKind::User)?, stamp(body.replaces.as_deref())?);
    let command = command::ImportPassword { user, hash: body.password_hash, replaces };
    Ok(present(state.ops.propose(&call, command).await?))
}

/// Import a user's name for signing in
///
/// Requires a super administrator. The name works in place of the e-mail address, in the browser
/// and with app passwords. The response is 409 if another user has it as a name or an address.
#[route(put, path = "/admin/import/users/{id}/login", tag = "import", request_body = ImportLogin,
    responses((status = 204, description = "The name is set.")))]
async fn import_login(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, body): AuthenticatedJson<ImportLogin>,
) -> Result<Done, ApiError> {
    let user = path_id(&id, ResourceKind::User)?;
    state.ops.propose(&call, command::ImportLogin { user, login: body.login }).await?;
    Ok(Done)
}

/// Import members and ACL entries
///
/// Requires an administrator. All changes happen together or not at all. No one is notified, and
/// suspended users are accepted.
#[route(post, path = "/admin/import/access/{resource_type}/{resource_id}", tag = "import",
    request_body = ImportAccess,
    responses((status = 204, description = "The changes are made.")))]
async fn import_access(
    State(state): State<ApiState>,
    Path((kind, id)): Path<(String, String)>,
    AuthenticatedJson(call, body): AuthenticatedJson<ImportAccess>,
) -> Result<Done, ApiError> {
    let target = target_in_path(&kind, &id)?;
    let remove = body.remove.iter().map(|id| extract::id("body", "remove", id));
    let change = Box::new(command::AccessChange {
        members: body.members.iter().map(member).collect::<Result<_, _>>()?,
        remove: remove.collect::<Result<_, _>>()?,
        add: body.add.iter().map(entry).collect::<Result<_, _>>()?,
    });
    state.ops.propose(&call, command::ImportAccess { target, change }).await?;
    Ok(Done)
}

fn member(member: &ImportMember) -> Result<command::ImportedMember, ApiError> {
    Ok(command::ImportedMember {
        principal: principal(member.principal_type, &member.principal_id)?,
        role: member.role.map(share::role_row),
        expires_at: member.expires_at.map(Into::into),
    })
}

fn entry(entry: &ImportEntry) -> Result<command::ImportedEntry, ApiError> {
    Ok(command::ImportedEntry {
        principal: principal(entry.principal_type, &entry.principal_id)?,
        effect: permission::effect_row(entry.ace_type),
        permissions: entry.permissions.iter().copied().map(permission::permission_row).collect(),
        applies_to: permission::applies_to_row(entry.applies_to),
        layer: u16::try_from(entry.layer).unwrap_or(u16::MAX),
        expires_at: entry.expires_at.map(Into::into),
    })
}

/// Import owners, authors and dates
///
/// Changes only items that the caller has created and versions that the caller has written, and
/// skips those that no longer exist. Owners require an administrator, and authors and dates a super
/// administrator.
#[route(post, path = "/admin/import/attributions", tag = "import", request_body = Attributions,
    responses((status = 200, description = "How many items changed.", body = Attributed)))]
async fn import_attributions(
    State(state): State<ApiState>,
    AuthenticatedJson(call, body): AuthenticatedJson<Attributions>,
) -> Result<Json<Attributed>, ApiError> {
    let items = body.items.iter().map(attribution).collect::<Result<_, _>>()?;
    let mut result = Attributed::default();
    result.changed = state.ops.propose(&call, command::ImportAttributions { items }).await?;
    Ok(Json(result))
}

fn attribution(given: &Attribution) -> Result<command::Attribution, ApiError> {
    let id = &given.item_id;
    let item = id.parse().map(ItemId::File).or_else(|_| id.parse().map(ItemId::Folder));
    let invalid = |_| ApiError::invalid("body", &["item_id"], "must be a file's or folder's id");
    let mut versions = Vec::with_capacity(given.versions.len());
    for version in &given.versions {
        versions.push(command::VersionAttribution {
            number: version.number,
            author: optional_user("author_id", version.author_id.as_deref())?,
            created_at: version.created_at.map(Into::into),
        });
    }
    Ok(command::Attribution {
        item: item.map_err(invalid)?,
        owner: optional_user("owner_id", given.owner_id.as_deref())?,
        author: optional_user("author_id", given.author_id.as_deref())?,
        versions,
    })
}

/// Import a link with its token
///
/// Requires a super administrator. The link opens at `/s/{token}`. The response is 409 if a link to
/// another resource has the token, in any tenant. If `expires_at` has passed, the link with this
/// token expires until it is imported again, and only `replaces` is compared.
#[route(post, path = "/admin/import/links", tag = "import", request_body = ImportLink,
    responses((status = 200, description = "What became of the link.", body = ImportResult)))]
async fn import_link(
    State(state): State<ApiState>,
    AuthenticatedJson(call, body): AuthenticatedJson<ImportLink>,
) -> Result<Json<ImportResult>, ApiError> {
    let replaces = stamp(body.replaces.as_deref())?;
    let link = Box::new(command::ImportedLink {
        root: target_of("body", body.resource_type, &body.resource_id)?,
        creator: extract::id("body", "creator_id", &body.creator_id)?,
        secrets: LinkSecrets { token: body.token, ..state.ops.links().link_secrets() },
        terms: command::LinkTerms {
            kind: link::kind_row(body.link_type),
            password_hash: body.password_hash,
            expires_at: body.expires_at.map(Into::into),
            max_downloads: body.max_downloads,
            name: body.custom_name,
            message: body.custom_message,
        },
    });
    Ok(present(state.ops.propose(&call, command::ImportLink { link, replaces }).await?))
}

/// Revoke an imported link
///
/// Requires an administrator. The path has the SHA-256 of the link's token, in hexadecimal.
#[route(delete, path = "/admin/import/links/{token_sha256}", tag = "import",
    responses((status = 204, description = "No link of the tenant works with this token.")))]
async fn revoke_imported_link(
    State(state): State<ApiState>,
    Path(digest): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Done, ApiError> {
    let token = path_id(&digest, ResourceKind::Link)?;
    state.ops.propose(&call, command::RevokeImportedLink { token }).await?;
    Ok(Done)
}

/// Import a comment with its author and date
///
/// Requires a super administrator. No one is notified.
#[route(post, path = "/admin/import/comments", tag = "import", request_body = ImportComment,
    responses((status = 200, description = "What became of the comment.", body = ImportResult)))]
async fn import_comment(
    State(state): State<ApiState>,
    AuthenticatedJson(call, body): AuthenticatedJson<ImportComment>,
) -> Result<Json<ImportResult>, ApiError> {
    let command = command::ImportComment {
        file: extract::id("body", "file_id", &body.file_id)?,
        key: body.key,
        comment: body.content.map(comment).transpose()?.map(Box::new),
        replaces: stamp(body.replaces.as_deref())?,
    };
    Ok(present(state.ops.propose(&call, command).await?))
}

fn comment(content: ImportCommentContent) -> Result<command::ImportedComment, ApiError> {
    let mentions = content.mentions.iter().map(|id| extract::id("body", "mentions", id));
    Ok(command::ImportedComment {
        mentions: mentions.collect::<Result<_, _>>()?,
        author: optional_user("author_id", content.author_id.as_deref())?,
        text: content.text,
        created_at: content.created_at.into(),
        reply_to: content.reply_to,
    })
}

/// Import a user's favorite
///
/// Requires an administrator. The user must be able to read the resource.
#[route(post, path = "/admin/import/favorites", tag = "import", request_body = ImportFavorite,
    responses((status = 204, description = "The favorite is added or removed.")))]
async fn import_favorite(
    State(state): State<ApiState>,
    AuthenticatedJson(call, body): AuthenticatedJson<ImportFavorite>,
) -> Result<Done, ApiError> {
    let command = command::ImportFavorite {
        user: extract::id("body", "user_id", &body.user_id)?,
        target: target_of("body", body.resource_type, &body.resource_id)?,
        is_favorite: body.is_favorite,
    };
    state.ops.propose(&call, command).await?;
    Ok(Done)
}

/// Import a guest
///
/// Requires an administrator. Returns the guest with this address, or creates one. No mail is sent,
/// and the daily limits on invitations do not apply. The response is 409 if a user has the address.
#[route(post, path = "/admin/import/guests", tag = "import", request_body = ImportGuest,
    responses((status = 200, description = "The guest.", body = ImportedGuest)))]
async fn import_guest(
    State(state): State<ApiState>,
    AuthenticatedJson(call, body): AuthenticatedJson<ImportGuest>,
) -> Result<Json<ImportedGuest>, ApiError> {
    let sponsor = optional_user("sponsor_id", body.sponsor_id.as_deref())?;
    let command = command::ImportGuest { email: body.email, name: body.name, sponsor };
    let mut guest = ImportedGuest::default();
    guest.id = state.ops.propose(&call, command).await?.to_string();
    Ok(Json(guest))
}

/// Let the directory take over an empty group
///
/// Requires an administrator. While the group has no members, directory sync links it to its group
/// of the same name, also without `link_existing_groups`.
#[route(put, path = "/admin/import/groups/{id}/awaited", tag = "import",
    responses((status = 204, description = "The group waits for the directory.")))]
async fn await_group(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Done, ApiError> {
    let group = path_id(&id, ResourceKind::Group)?;
    state.ops.propose(&call, command::AwaitGroup { group }).await?;
    Ok(Done)
}

/// Use a connector for a move
///
/// Requires an administrator. While the connector only imports, its runs store Unix modes as ACLs
/// that folders pass on. Items that users rename keep their readers. Runs have three more lists.
#[route(put, path = "/admin/import/connectors/{id}", tag = "import",
    responses((status = 204, description = "The connector moves its source in.")))]
async fn mark_move(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Done, ApiError> {
    let connector = path_id(&id, ResourceKind::Connector)?;
    state.ops.propose(&call, command::MarkMove { connector }).await?;
    Ok(Done)
}

/// Tie a user's permissions to groups
///
/// Requires an administrator. When the user leaves the last group of a bond, its permissions are
/// taken from their own entries on the resource. A user can have 5,000 bonds.
#[route(post, path = "/admin/import/users/{id}/bonds", tag = "import", request_body = GroupBonds,
    responses((status = 204, description = "The bonds are stored.")))]
async fn set_group_bonds(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, body): AuthenticatedJson<GroupBonds>,
) -> Result<Done, ApiError> {
    let (user, mut bonds) = (path_id(&id, ResourceKind::User)?, Vec::new());
    for bond in body.bonds {
        let groups = bond.group_ids.iter().map(|id| extract::id("body", "group_ids", id));
        bonds.push(GroupBond {
            target: target_of("body", bond.resource_type, &bond.resource_id)?,
            groups: groups.collect::<Result<_, _>>()?,
            permissions: bond.permissions.into_iter().map(permission::permission_row).collect(),
        });
    }
    state.ops.propose(&call, command::SetGroupBonds { user, bonds }).await?;
    Ok(Done)
}

/// Give a share the ACL of a folder at its top
///
/// Requires an administrator. The folder must not inherit. Its contents then keep their access when
/// they move to the top of the share.
#[route(post, path = "/admin/import/folders/{id}/raise-acl", tag = "import",
    responses((status = 204, description = "The share has the folder's entries.")))]
async fn raise_acl(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Done, ApiError> {
    let folder = path_id(&id, ResourceKind::Folder)?;
    state.ops.propose(&call, command::RaiseAcl { folder }).await?;
    Ok(Done)
}
