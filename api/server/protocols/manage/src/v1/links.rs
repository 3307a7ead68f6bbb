//! Handlers with which users manage external links.

use api_http::error::ApiError;
use api_http::extract::{self, Query, bounds, invalid_query, path_id};
use api_http::limits::Cost;
use api_http::response::{CreatedAs, Done, Tagged};
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::Call;
use api_ops::links::{
    LIFETIME_DAYS_MAX, NewLink, QUESTION_CHARS_MAX, normalize_line, parse_network,
};
use api_ops::meta::command::link::{Revoke, SetQuestion};
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::link as query;
use api_ops::meta::query::link::LinkFilter;
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::item::ItemId;
use api_ops::meta::table::link::{LinkChange, Links, days};
use api_ops::meta::{self, table};
use api_types::Patch;
use api_types::v1::error::Loc;
use api_types::v1::links::{
    CreateLink, Link, LinkAccessList, LinkList, LinkPolicy, LinkQuestion, LinksQuery, PatchLink,
};
use api_types::v1::{PageQuery, ResourceType};
use axum::Json;
use axum::extract::{Path, State};
use node_base::{LinkId, Timestamp, limits};

use crate::present;
use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.of_api(routes!(list_links)))
        .routes(routes!(create_link))
        .routes(routes!(get_link_policy))
        .routes(routes!(get_link, update_link, revoke_link))
        .routes(routes!(regenerate_link))
        .routes(routes!(get_link_question, set_link_question))
        .routes(Cost::LIST.of_api(routes!(list_link_sessions)))
}

async fn read(state: &ApiState, call: &Call, id: LinkId) -> Result<Tagged<Json<Link>>, ApiError> {
    let found = state.ops.query(call, move |tables, viewer| {
        let link = query::get(tables, viewer, id)?;
        Ok(Box::new((table::etag::<Links>(&link.state.link)?, link)))
    });
    let (mark, link) = *found.await?;
    Ok(Tagged(mark, Json(present::link::link(&state.link_base().await?, link))))
}

/// Create an external link
///
/// Requires SHARE on the resource. Visitors never get more than the creator may share at the time
/// of their request.
#[route(post, path = "/external/links", tag = "links", request_body = CreateLink,
    responses((status = 201, description = "The new link.", body = Link)))]
async fn create_link(
    State(state): State<ApiState>,
    AuthenticatedJson(call, new): AuthenticatedJson<CreateLink>,
) -> Result<CreatedAs<Tagged<Json<Link>>>, ApiError> {
    let id = &new.resource_id;
    let root = match new.resource_type {
        ResourceType::File => Target::Item(ItemId::File(extract::id("body", "resource_id", id)?)),
        ResourceType::Folder => {
            Target::Item(ItemId::Folder(extract::id("body", "resource_id", id)?))
        }
        ResourceType::Share => Target::Share(extract::id("body", "resource_id", id)?),
    };
    let share = extract::id("body", "share_id", &new.share_id)?;
    let kind = present::link::kind_row(new.link_type);
    let settings = change(state.world.wall(), new.into_options())?;
    let warnings = api_http::content_rules::check_new_link(&state.ops, &call, root).await?;
    let id = state.ops.links().create_link(&call, NewLink { root, share, kind, settings }).await?;
    let Tagged(mark, Json(link)) = read(&state, &call, id).await?;
    Ok(CreatedAs(Tagged(mark, Json(Link { content_warnings: warnings, ..link }))))
}

/// List external links
///
/// Without `share_id` or `resource_id`, lists the caller's own links, and for a tenant
/// administrator all of the tenant. With one, also lists those of shares that the caller manages.
#[route(get, path = "/external/links", tag = "links", params(LinksQuery),
    responses((status = 200, description = "A page of links.", body = LinkList)))]
async fn list_links(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(query): Query<LinksQuery>,
) -> Result<Json<LinkList>, ApiError> {
    let page = bounds(query.limit, query.offset, limits::PAGE_MAX)?;
    let target = |id: String| {
        let item = id.parse().map(ItemId::File).or_else(|_| id.parse().map(ItemId::Folder));
        let target = item.map(Target::Item).or_else(|_| id.parse().map(Target::Share));
        target
            .map_err(|_| invalid_query("resource_id", "must be the id of a file, folder or share"))
    };
    let filter = LinkFilter {
        share: query.share_id.map(|id| extract::id("query", "share_id", &id)).transpose()?,
        target: query.resource_id.map(target).transpose()?,
        status: query.status.map(present::link::status_row),
    };
    let page =
        state.ops.query(&call, move |tables, viewer| query::list(tables, viewer, filter, page));
    let page = page.await?;
    let base = state.link_base().await?;
    let links = page.items.into_iter().map(|link| present::link::link(&base, link));
    Ok(Json(LinkList { links: links.collect(), total: page.total }))
}

/// Get the tenant's link policy
#[route(get, path = "/external/links/policy", tag = "links",
    responses((status = 200, description = "The rules for links.", body = LinkPolicy)))]
async fn get_link_policy(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Json<LinkPolicy>, ApiError> {
    let policy = state.ops.query(&call, |tables, viewer| {
        let policy = query::policy(tables, viewer.tenant())?;
        Ok(LinkPolicy {
            enabled: query::is_enabled(tables, viewer.tenant())?,
            password_required: policy.password_required,
            max_lifetime_days: policy.max_lifetime_days,
            mail_configured: meta::query::mail::is_configured(tables)?,
        })
    });
    Ok(Json(policy.await?))
}

/// Get an external link
///
/// A link is managed by its creator, the owners and admins of its share, and tenant administrators.
#[route(get, path = "/external/links/{id}", tag = "links",
    responses((status = 200, description = "The link.", body = Link)))]
async fn get_link(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Tagged<Json<Link>>, ApiError> {
    read(&state, &call, path_id(&id, ResourceKind::Link)?).await
}

/// Update an external link
#[route(patch, path = "/external/links/{id}", tag = "links", request_body = PatchLink,
    responses((status = 200, description = "The updated link.", body = Link)))]
async fn update_link(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, patch): AuthenticatedJson<PatchLink>,
) -> Result<Tagged<Json<Link>>, ApiError> {
    let kind = patch.link_type.map(present::link::kind_row);
    let (id, change) = (path_id(&id, ResourceKind::Link)?, change(state.world.wall(), patch)?);
    let links = state.ops.links();
    let id = if let Some(kind) = kind {
        let stored = state.ops.query(&call, move |tables, viewer| {
            let link = query::get(tables, viewer, id)?;
            Ok((link.state.link.root, link.state.link.kind))
        });
        let (root, old_kind) = stored.await?;
        if kind == old_kind {
            Box::pin(links.update_link(&call, id, change)).await?
        } else {
            api_http::content_rules::check_new_link(&state.ops, &call, root).await?;
            Box::pin(links.update_link_with_kind(&call, id, kind, change)).await?
        }
    } else {
        Box::pin(links.update_link(&call, id, change)).await?
    };
    read(&state, &call, id).await
}

/// Revoke an external link
///
/// This cannot be undone. The link and its access log stay visible for 90 days.
#[route(delete, path = "/external/links/{id}", tag = "links",
    responses((status = 204, description = "The link was revoked.")))]
async fn revoke_link(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Done, ApiError> {
    state.ops.propose(&call, Revoke { link: path_id(&id, ResourceKind::Link)? }).await?;
    Ok(Done)
}

/// Replace an external link's URLs
///
/// The old URLs and all visitor sessions stop working. Settings, counters and the log are kept.
#[route(post, path = "/external/links/{id}/regenerate", tag = "links",
    responses((status = 200, description = "The link with its new URLs.", body = Link)))]
async fn regenerate_link(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Tagged<Json<Link>>, ApiError> {
    let id = state.ops.links().regenerate_link(&call, path_id(&id, ResourceKind::Link)?).await?;
    read(&state, &call, id).await
}

/// Get a drop zone's question
#[route(get, path = "/external/links/{id}/question", tag = "links",
    responses((status = 200, description = "The question.", body = LinkQuestion)))]
async fn get_link_question(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Json<LinkQuestion>, ApiError> {
    let id: LinkId = path_id(&id, ResourceKind::Link)?;
    let question = state.ops.query(&call, move |tables, viewer| {
        query::get(tables, viewer, id)?;
        Ok(query::question(tables, (viewer.tenant(), id))?)
    });
    Ok(Json(LinkQuestion::new(question.await?)))
}

/// Set a drop zone's question
///
/// A file that is sent with an answer gets the attributes `request_question` and `request_answer`.
#[route(put, path = "/external/links/{id}/question", tag = "links", request_body = LinkQuestion,
    responses((status = 200, description = "The question.", body = LinkQuestion)))]
async fn set_link_question(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, new): AuthenticatedJson<LinkQuestion>,
) -> Result<Json<LinkQuestion>, ApiError> {
    let (link, text) = (path_id(&id, ResourceKind::Link)?, new.question.unwrap_or_default());
    let question = normalize_line("question", &text, QUESTION_CHARS_MAX)?;
    let command = SetQuestion { link, question: question.clone().unwrap_or_default() };
    state.ops.propose(&call, command).await?;
    Ok(Json(LinkQuestion::new(question)))
}

/// List an external link's accesses
///
/// Keeps the latest 5,000 transfers and the latest 1,000 other requests. A request to another node
/// that counted nothing can take a second to appear.
#[route(get, path = "/external/links/{id}/sessions", tag = "links", params(PageQuery),
    responses((status = 200, description = "A page of the access log.", body = LinkAccessList)))]
async fn list_link_sessions(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
    Query(query): Query<PageQuery>,
) -> Result<Json<LinkAccessList>, ApiError> {
    let (id, page) =
        (path_id(&id, ResourceKind::Link)?, bounds(query.limit, query.offset, limits::PAGE_MAX)?);
    state.ops.links().flush_link_log().await;
    let page =
        state.ops.query(&call, move |tables, viewer| query::accesses(tables, viewer, id, page));
    let page = page.await?;
    let sessions = page.items.into_iter().map(present::link::access).collect();
    Ok(Json(LinkAccessList { sessions, total: page.total }))
}

fn change(now: Timestamp, patch: PatchLink) -> Result<LinkChange, ApiError> {
    let flag = |patch: Patch<bool>, default| patch.into_option().map(|on| on.unwrap_or(default));
    let list = |patch: Patch<Vec<String>>| patch.into_option().map(Option::unwrap_or_default);
    // Forms send an empty string for a text that was not filled in.
    let text = |patch: Patch<String>| {
        patch.into_option().map(|text| text.filter(|text| !text.trim().is_empty()))
    };
    let invalid_days = |message: String| ApiError::invalid("body", &["expires_in_days"], message);
    let expires_at = match (patch.expires_in_days, patch.expires_at) {
        (Patch::Set(_), Patch::Set(_)) => {
            return Err(invalid_days("cannot be combined with expires_at; send only one".into()));
        }
        (Patch::Set(count @ 1..=LIFETIME_DAYS_MAX), _) => Some(Some(now.after(days(count)))),
        (Patch::Set(_), _) => {
            return Err(invalid_days(format!("must be between 1 and {LIFETIME_DAYS_MAX}")));
        }
        (_, Patch::Set(time)) => Some(Some(time.0)),
        (Patch::Absent, Patch::Absent) => None,
        _ => Some(None),
    };
    Ok(LinkChange {
        disabled: flag(patch.disabled, false),
        password: patch.password.into_option(),
        expires_at,
        max_downloads: patch.max_downloads.into_option(),
        max_views: patch.max_views.into_option(),
        allowed_ips: list(patch.allowed_ips).as_deref().map(networks).transpose()?,
        allowed_emails: list(patch.allowed_emails),
        require_email: flag(patch.require_email, false),
        custom_name: text(patch.custom_name),
        custom_message: text(patch.custom_message),
        show_download_button: flag(patch.show_download_button, true),
        allow_preview: flag(patch.allow_preview, true),
        notify_on_access: flag(patch.notify_on_access, false),
        notify_on_download: flag(patch.notify_on_download, false),
        notify_on_upload: flag(patch.notify_on_upload, false),
        notification_email: text(patch.notification_email),
        max_file_size: patch.max_file_size.into_option(),
        allowed_extensions: list(patch.allowed_extensions),
        max_files: patch.max_files.into_option(),
    })
}

fn networks(entries: &[String]) -> Result<Vec<String>, ApiError> {
    let parse = |(entry, index): (&String, u64)| {
        parse_network(entry).map(|network| network.to_string()).ok_or_else(|| {
            let [body, field] = ["body", "allowed_ips"].map(|name| Loc::Field(name.to_owned()));
            let message = "must be an IP address or a network such as 192.0.2.0/24";
            ApiError::invalid_at(vec![body, field, Loc::Index(index)], message)
        })
    };
    entries.iter().zip(0..).map(parse).collect()
}
