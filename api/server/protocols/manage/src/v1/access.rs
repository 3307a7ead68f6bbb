//! Handlers for access reports, and for previews of changes to access.

use api_files::audit_export;
use api_files::v1::place::{self, expand_root};
use api_http::error::ApiError;
use api_http::extract::{Query, bounds, id, invalid_query, path_id};
use api_http::limits::Cost;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::meta::command::{permission, share, sharing};
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::access_report::{self, Change, PageRequest};
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::item::ItemId;
use api_ops::meta::table::people::Principal;
use api_ops::meta::{Command, TypedCommand};
use api_types::v1::access::{
    AccessChange, AccessPreviewRequest, AccessReportQuery, AccessSearchQuery,
    DetailedAccessPreview, ItemAccessReport, ReaderComparison, ReaderComparisonQuery,
    UserAccessReport,
};
use api_types::v1::audit_trail::AuditExportFormat;
use api_types::v1::folders;
use api_types::v1::permissions::InheritanceQuery;
use axum::Json;
use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use http::HeaderMap;
use node_base::{UserId, limits};

use super::permissions::{OwnerLimitQuery, entry_filter, new_entry, target_in_path, target_of};
use crate::state::ApiState;
use crate::{access_export, present};

/// Entries on one page of a report.
const REPORT_PAGE_MAX: u32 = 1_000;
/// Entries in one preview. It is large, because each page is computed from scratch.
const PREVIEW_PAGE_MAX: u32 = 10_000;
const CHANGES_MAX: usize = 1_000;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::SEARCH.of_api(routes!(get_item_access)))
        .routes(Cost::SEARCH.of_api(routes!(get_user_access)))
        .routes(Cost::SEARCH.of_api(routes!(preview_access)))
        .routes(Cost::SEARCH.for_narrowed_tokens().of_api(routes!(compare_readers)))
}

/// Returns the requested page, or `None` for an export.
fn page(query: AccessReportQuery, headers: &HeaderMap) -> Result<Option<PageRequest>, ApiError> {
    let (_, limit) = bounds(query.limit, None, REPORT_PAGE_MAX)?;
    let is_export =
        query.format.is_some() || audit_export::accepted(headers) == Some(AuditExportFormat::Csv);
    Ok((!is_export).then_some(PageRequest { cursor: query.cursor, limit: limit as usize }))
}

/// List or export who has access to a resource
///
/// Returns the open links and the users that can reach a file, folder or share, with their
/// permissions and the reasons, and the open links inside it. Items below it that have their own
/// ACL have their own reports. Requires MANAGE_PERMISSIONS on the resource. The request is recorded
/// in the audit log.
#[route(get, path = "/permissions/report/{resource_type}/{resource_id}",
    tag = "permissions", params(AccessReportQuery, AccessSearchQuery),
    responses((status = 200, description = "A page of the report, or the export.", content(
        (ItemAccessReport = "application/json"),
        (String = "text/csv")))))]
async fn get_item_access(
    State(state): State<ApiState>,
    Path((kind, id)): Path<(String, String)>,
    Authenticated(call): Authenticated,
    Query(query): Query<AccessReportQuery>,
    Query(search): Query<AccessSearchQuery>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let target = target_in_path(&kind, &id)?;
    let search = search.q.map(|text| text.trim().to_owned()).filter(|text| !text.is_empty());
    if search.as_ref().is_some_and(|text| text.chars().count() > limits::DISPLAY_NAME_MAX) {
        let message = format!("must have at most {} characters", limits::DISPLAY_NAME_MAX);
        return Err(invalid_query("q", &message));
    }
    let reports = state.ops.access_reports();
    let Some(page) = page(query, &headers)? else {
        let pages = Box::pin(reports.export_item(&call, target, search)).await?;
        return Ok(access_export::of_item(pages));
    };
    let found = Box::pin(reports.of_item(&call, target, search, page)).await?;
    let entries = found.rows.into_iter().map(present::access::item_entry).collect();
    Ok(Json(ItemAccessReport { entries, next_cursor: found.next_cursor }).into_response())
}

/// List or export what a user can reach
///
/// Returns the shares, folders and files at which the user's access starts, changes or ends. Users
/// may ask about themselves, also as `me`, and tenant administrators about any user. Exports, and
/// requests about another user, are recorded in the audit log.
#[route(get, path = "/users/{id}/access", tag = "permissions", params(AccessReportQuery),
    responses((status = 200, description = "A page of the report, or the export.", content(
        (UserAccessReport = "application/json"),
        (String = "text/csv")))))]
async fn get_user_access(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
    Query(query): Query<AccessReportQuery>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let user: UserId = if id == "me" { call.user() } else { path_id(&id, ResourceKind::User)? };
    let reports = state.ops.access_reports();
    let Some(page) = page(query, &headers)? else {
        return Ok(access_export::of_user(Box::pin(reports.export_user(&call, user)).await?));
    };
    let (user, found) = Box::pin(reports.of_user(&call, user, page)).await?;
    let report = UserAccessReport {
        user: present::access::user(user),
        entries: found.rows.into_iter().map(present::access::user_entry).collect(),
        next_cursor: found.next_cursor,
    };
    Ok(Json(report).into_response())
}

/// Preview who would gain or lose access
///
/// Tries changes to permissions, or moves, without storing them. A change that the caller could not
/// make gets the error that it would get. Other users and links are listed only if the caller has
/// MANAGE_PERMISSIONS on every changed resource and destination.
#[route(post, path = "/permissions/preview", tag = "permissions",
    params(InheritanceQuery), request_body = AccessPreviewRequest,
    responses((status = 200, description = "The changes in access.",
        body = DetailedAccessPreview)))]
async fn preview_access(
    State(state): State<ApiState>,
    Query(query): Query<OwnerLimitQuery>,
    AuthenticatedJson(call, request): AuthenticatedJson<AccessPreviewRequest>,
) -> Result<Json<DetailedAccessPreview>, ApiError> {
    if !(1..=CHANGES_MAX).contains(&request.changes.len()) {
        let message = format!("must have between 1 and {CHANGES_MAX} entries");
        return Err(ApiError::invalid("body", &["changes"], message));
    }
    let limit = request.limit.unwrap_or(limits::PAGE_DEFAULT);
    if !(1..=PREVIEW_PAGE_MAX).contains(&limit) {
        let message = format!("must be between 1 and {PREVIEW_PAGE_MAX}");
        return Err(ApiError::invalid("body", &["limit"], message));
    }
    let limits_owners = query.limits_owners();
    let changes = request.changes.into_iter().map(|wanted| change(wanted, limits_owners));
    let changes = changes.collect::<Result<Vec<_>, _>>()?;
    let machine = state.ops.state_machine();
    let preview = state
        .ops
        .query(&call, move |tables, viewer| {
            access_report::preview(machine, tables, viewer, &changes)
        })
        .await?;
    Ok(Json(present::access::preview(preview, (request.offset.unwrap_or(0).into(), limit))))
}

/// Compare who can read two folders
///
/// Returns who would gain or lose access to an item that moves from one folder to the other, unless
/// it has an ACL of its own. Requires a permission on both folders, and MANAGE_PERMISSIONS for
/// names and counts. A guest or a narrowed token learns only `is_equal`.
#[route(get, path = "/permissions/compare", tag = "permissions", params(ReaderComparisonQuery),
    responses((status = 200, description = "The differences.", body = ReaderComparison)))]
async fn compare_readers(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(query): Query<ReaderComparisonQuery>,
) -> Result<Json<ReaderComparison>, ApiError> {
    let [from, to] = [&query.from, &query.to].map(|id| expand_root(place::root(&call), id));
    let ends = [folder_or_share("from", &from)?, folder_or_share("to", &to)?];
    let found = state
        .ops
        .query(&call, move |tables, viewer| access_report::compare_readers(tables, viewer, ends))
        .await?;
    Ok(Json(present::access::reader_comparison(found)))
}

fn folder_or_share(field: &str, text: &str) -> Result<Target, ApiError> {
    match text.parse() {
        Ok(share) => Ok(Target::Share(share)),
        Err(_) => id("query", field, text).map(|folder| Target::Item(ItemId::Folder(folder))),
    }
}

fn change(change: AccessChange, limits_owners: bool) -> Result<Change, ApiError> {
    let target = target_of("body", change.resource_type, &change.resource_id)?;
    let mut commands = acl_commands(target, &change, limits_owners)?;
    commands.extend(share_commands(target, &change)?);
    match (commands.pop(), change.move_to, commands.is_empty()) {
        (Some(command), None, true) => Ok(Change::Permissions { target, command: command.into() }),
        (None, Some(to), _) => move_to(target, to),
        _ => {
            let message = "must each have exactly one change, such as add_entry or move_to";
            Err(ApiError::invalid("body", &["changes"], message))
        }
    }
}

fn move_to(target: Target, to: folders::Target) -> Result<Change, ApiError> {
    let Target::Item(item) = target else {
        return Err(ApiError::invalid("body", &["resource_type"], "must be file or folder"));
    };
    let to = super::move_copy::destination(None, to)?;
    Ok(Change::Move { item, share: to.share, folder: to.folder, name: to.name })
}

fn principal(text: &str) -> Result<Principal, ApiError> {
    match text.parse() {
        Ok(group) => Ok(Principal::Group(group)),
        Err(_) => id("body", "principal_id", text).map(Principal::User),
    }
}

fn acl_commands(
    target: Target,
    change: &AccessChange,
    limits_owners: bool,
) -> Result<Vec<Command>, ApiError> {
    let mut commands = Vec::new();
    if let Some(new) = &change.add_entry {
        commands.push(new_entry(target, new)?.into_command());
    }
    if let Some(which) = &change.remove_entries {
        let which = entry_filter(which)?;
        commands.push(permission::RemoveEntries { target, which }.into_command());
    }
    if let Some(set) = change.set_inheritance {
        let (inherit, copy_inherited, keep_caller) =
            (set.inherit_from_parent, set.copy_inherited, set.keep_caller);
        commands.push(if limits_owners && !inherit {
            permission::Restrict { target, copy_inherited, keep_caller }.into_command()
        } else {
            permission::SetInheritance { target, inherit, copy_inherited, keep_caller }
                .into_command()
        });
    }
    if let Some(new) = &change.update_grant {
        let (principal, role) = (principal(&new.principal_id)?, present::share::role_row(new.role));
        let command =
            sharing::ChangeGrant { target, principal, role: Some(role), expires_at: None };
        commands.push(command.into_command());
    }
    if let Some(text) = &change.remove_grant {
        commands.push(sharing::RemoveGrant { target, principal: principal(text)? }.into_command());
    }
    Ok(commands)
}

fn share_commands(target: Target, change: &AccessChange) -> Result<Vec<Command>, ApiError> {
    let share = || match target {
        Target::Share(share) => Ok(share),
        Target::Item(_) => {
            let message = "must be share to change members or set_public";
            Err(ApiError::invalid("body", &["resource_type"], message))
        }
    };
    let mut commands = Vec::new();
    if let Some(new) = &change.add_member {
        let command = share::AddMember {
            share: share()?,
            principal: principal(&new.principal_id)?,
            role: present::share::role_row(new.role),
            expires_at: new.expires_at.map(Into::into),
        };
        commands.push(command.into_command());
    }
    if let Some(new) = &change.update_member {
        let command = share::UpdateMember {
            share: share()?,
            principal: principal(&new.principal_id)?,
            role: Some(present::share::role_row(new.role)),
            expires_at: None,
        };
        commands.push(command.into_command());
    }
    if let Some(text) = &change.remove_member {
        let command = share::RemoveMember { share: share()?, principal: principal(text)? };
        commands.push(command.into_command());
    }
    if change.set_public.is_some() {
        let command = share::Update {
            share: share()?,
            name: None,
            description: None,
            is_public: change.set_public,
            settings: None,
            quota_bytes: None,
        };
        commands.push(command.into_command());
    }
    Ok(commands)
}
