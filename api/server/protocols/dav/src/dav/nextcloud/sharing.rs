//! The OCS sharing API. Its "shares" are the caller's own external links.

use std::collections::BTreeMap;

use api_http::content_rules::check_new_link;
use api_http::present::item::media_type;
use api_ops::links::NewLink;
use api_ops::meta::command::link::Revoke;
use api_ops::meta::query::dav::{self, Account, TreeEntry, item_number, link_number};
use api_ops::meta::query::link::{self, LinkFilter, LinkState};
use api_ops::meta::query::{Denied, people};
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::link::{LinkKind, days};
use axum::extract::Path;
use axum::response::Response;
use http::StatusCode;
use node_base::{LinkId, Timestamp};
use serde_json::{Value, json};

use super::link_settings::{self, PASSWORD_PLACEHOLDER};
use super::ocs::{AppRequest, OcsResult, segments};
use crate::dav::error::DavError;
use crate::dav::properties::{FOLDER_MEDIA_TYPE, LINK_SHARE_TYPE, has_thumbnail};

const FAVORITE_TAG: &str = "_$!<Favorite>!$_";

#[derive(Clone, Copy)]
enum Selector {
    All,
    Target(Target),
    Number(u32),
    Id(LinkId),
}

/// A link of the caller's to something in the caller's tree.
struct OwnLink {
    state: LinkState,
    item: TreeEntry,
    is_favorite: bool,
    creator: Account,
    url: String,
}

pub(super) async fn list(request: AppRequest) -> Response {
    request.respond(Box::pin(list_links(&request)).await)
}

pub(super) async fn read(Path(id): Path<String>, request: AppRequest) -> Response {
    request.respond(numbered(&request, &id).await.map(|link| json!([present(&link)])))
}

/// The Android app shows why a new link was refused only with 403.
pub(super) async fn create(request: AppRequest) -> Response {
    let result = Box::pin(create_link(&request)).await;
    request.respond(result.map_err(|error| as_refusal(error, StatusCode::FORBIDDEN)))
}

/// The Android app shows why a change was refused only with 400.
pub(super) async fn update(Path(id): Path<String>, request: AppRequest) -> Response {
    let result = Box::pin(update_link(&request, &id)).await;
    request.respond(result.map_err(|error| as_refusal(error, StatusCode::BAD_REQUEST)))
}

pub(super) async fn revoke(Path(id): Path<String>, request: AppRequest) -> Response {
    let revoked = async {
        let link = numbered(&request, &id).await?.state.id;
        request.state.ops.propose(&request.call, Revoke { link }).await?;
        Ok(json!([]))
    };
    request.respond(revoked.await)
}

/// Returns no suggestions: recipients are added in the web app. The Android app needs every list.
pub(super) async fn recipients(request: AppRequest) -> Response {
    let mut lists =
        json!({"users": [], "groups": [], "remotes": [], "remote_groups": [], "emails": []});
    lists["exact"] = lists.clone();
    request.respond(Ok(lists))
}

fn as_refusal(mut error: DavError, status: StatusCode) -> DavError {
    if matches!(error.status, StatusCode::BAD_REQUEST | StatusCode::FORBIDDEN) {
        error.status = status;
    }
    error
}

async fn list_links(request: &AppRequest) -> OcsResult {
    let path = request.text("path").filter(|path| !path.is_empty());
    let target = request.entry(path.unwrap_or_default()).await?.target;
    let links = match (path, target) {
        _ if request.flag("shared_with_me")? == Some(true) => Vec::new(),
        (None, _) => own_links(request, Selector::All).await?,
        (Some(path), _) if request.flag("subfiles")? == Some(true) => {
            let (folder, mut links) = (segments(path), own_links(request, Selector::All).await?);
            links.retain(|link| link.item.path.split_last().is_some_and(|it| it.1 == folder));
            links
        }
        (Some(_), Some(target)) => own_links(request, Selector::Target(target)).await?,
        (Some(_), None) => Vec::new(),
    };
    Ok(links.iter().map(present).collect())
}

async fn create_link(request: &AppRequest) -> OcsResult {
    if request.number("shareType")? != Some(LINK_SHARE_TYPE) {
        let message = "This app can only create links. Share with people in the web app.";
        return Err(DavError::forbidden(message));
    }
    let entry = request.entry(request.text("path").unwrap_or_default()).await?;
    let in_tree = request.files().tree_entries(Vec::from_iter(entry.target)).await?;
    let (Some(root), Some(share), [_]) = (entry.target, entry.share, &in_tree[..]) else {
        return Err(DavError::forbidden("Choose a file or folder below the top folder."));
    };
    let (ops, call) = (&request.state.ops, &request.call);
    let kind = link_settings::kind(request, None)?;
    let latest = latest_expiry(request, request.state.world.wall()).await?;
    let settings = link_settings::change(request, None, latest)?;
    // The apps show a message only with a refusal.
    if let Some(rule) = check_new_link(ops, call, root).await?.first() {
        return Err(DavError::forbidden(format!(
            "The content rule \"{rule}\" warns about this file. To share it anyway, create the \
             link in the web app."
        )));
    }
    let id = ops.links().create_link(call, NewLink { root, share, kind, settings }).await?;
    Ok(present(&single(request, Selector::Id(id)).await?))
}

async fn update_link(request: &AppRequest, number: &str) -> OcsResult {
    let state = numbered(request, number).await?.state;
    let latest = latest_expiry(request, state.link.created_at).await?;
    let kind = link_settings::kind(request, Some(state.link.kind))?;
    let mut change = link_settings::change(request, Some(&state), latest)?;
    let (ops, call) = (&request.state.ops, &request.call);
    let id = if kind == state.link.kind {
        ops.links().update_link(call, state.id, change).await?
    } else {
        if kind == LinkKind::Download {
            check_new_link(ops, call, state.link.root).await?;
            change.show_download_button = Some(true);
        }
        Box::pin(ops.links().update_link_with_kind(call, state.id, kind, change)).await?
    };
    Ok(present(&single(request, Selector::Id(id)).await?))
}

async fn latest_expiry(
    request: &AppRequest,
    created_at: Timestamp,
) -> Result<Option<Timestamp>, DavError> {
    let (ops, call) = (&request.state.ops, &request.call);
    let policy = ops.query(call, |tables, viewer| Ok(link::policy(tables, viewer.tenant())?));
    Ok(policy.await?.max_lifetime_days.map(|max| created_at.after(days(max))))
}

fn no_such_link() -> DavError {
    DavError::new(StatusCode::NOT_FOUND, "The link was not found. Look for it in the web app.")
}

async fn numbered(request: &AppRequest, number: &str) -> Result<OwnLink, DavError> {
    single(request, Selector::Number(number.parse().map_err(|_| no_such_link())?)).await
}

/// If two links have the same number, neither is chosen.
async fn single(request: &AppRequest, selector: Selector) -> Result<OwnLink, DavError> {
    let mut links = own_links(request, selector).await?;
    links.pop().filter(|_| links.is_empty()).ok_or_else(no_such_link)
}

async fn own_links(request: &AppRequest, selector: Selector) -> Result<Vec<OwnLink>, DavError> {
    let base = request.state.link_base().await?;
    let links = request.state.ops.query(&request.call, move |tables, viewer| {
        let mut managed = Vec::new();
        let mut ids = match selector {
            Selector::All | Selector::Number(_) => dav::own_link_ids(tables, viewer)?,
            Selector::Id(id) => vec![id],
            Selector::Target(target) => {
                let filter = LinkFilter { target: Some(target), ..LinkFilter::default() };
                managed = link::list(tables, viewer, filter, (0, u32::MAX))?.items;
                Vec::new()
            }
        };
        if let Selector::Number(number) = selector {
            ids.retain(|id| link_number(*id) == number);
        }
        for id in ids {
            match link::get(tables, viewer, id) {
                Err(Denied::Refused(_)) => {}
                link => managed.push(link?),
            }
        }
        managed.retain(|it| {
            let link = &it.state.link;
            it.has_full_control && link.creator == viewer.user() && link.revoked_at.is_none()
        });
        let roots: Vec<Target> = managed.iter().map(|it| it.state.link.root).collect();
        let items = dav::entries(tables, viewer, &roots)?.into_iter();
        let items: BTreeMap<_, _> = items.map(|item| (item.entry.target, item)).collect();
        let favorites = BTreeMap::from_iter(people::favorites(tables, viewer)?);
        let creator = dav::account(tables, viewer)?;
        let links = managed.into_iter().zip(roots).filter_map(|(link, root)| {
            let (item, is_favorite) =
                (items.get(&Some(root))?.clone(), favorites.contains_key(&root));
            let url = format!("{base}/share/{}", link.state.link.secrets.token);
            Some(OwnLink { state: link.state, item, is_favorite, creator: creator.clone(), url })
        });
        Ok(links.collect())
    });
    Ok(links.await?)
}

/// The Android app needs `id` before `token` and `url`. The desktop client takes a string in
/// `share_with` for a password, and older ones parse an expiry only at midnight.
fn present(own: &OwnLink) -> Value {
    let (link, entry, creator) = (&own.state.link, &own.item.entry, &own.creator);
    let password = link.settings.password.as_ref().map(|_| PASSWORD_PLACEHOLDER);
    let file_type = entry.file.as_ref().map(|file| media_type(&file.mime_type, &entry.name));
    json!({
        "id": link_number(own.state.id).to_string(),
        "share_type": LINK_SHARE_TYPE,
        "permissions": link_settings::permissions(link.kind),
        "can_edit": true,
        "can_delete": true,
        "uid_owner": creator.id,
        "displayname_owner": creator.display_name,
        "uid_file_owner": creator.id,
        "stime": link.created_at.millis() / 1_000,
        "expiration": own.state.expires_at.map(|end| link_settings::date(end) + " 00:00:00"),
        "token": link.secrets.token,
        "url": own.url,
        "password": password,
        "share_with": password,
        "label": link.settings.custom_name.as_deref().unwrap_or_default(),
        "note": link.settings.custom_message.as_deref().unwrap_or_default(),
        "hide_download": u8::from(link.kind == LinkKind::View),
        "path": format!("/{}", own.item.path.join("/")),
        "file_target": format!("/{}", entry.name),
        "item_type": if file_type.is_some() { "file" } else { "folder" },
        "item_source": item_number(link.root),
        "file_source": item_number(link.root),
        "mimetype": file_type.unwrap_or(FOLDER_MEDIA_TYPE),
        "has_preview": has_thumbnail(entry),
        "tags": own.is_favorite.then_some(FAVORITE_TAG).as_slice(),
    })
}
