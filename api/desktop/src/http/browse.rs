//! The routes that list shares and folders, and make links.

use api_sync::account::{Listing, Sizes};
use axum::Json;
use axum::extract::Path;
use serde::Deserialize;
use serde_json::json;

use crate::app::CopyLocation;
use crate::http::wire::{AppState, Body, Parameters, PathRequest, Reply};
use crate::model::{LocalListing, Share, ShareKind};
use crate::paths;

type Query = Parameters<PathRequest>;

pub(super) async fn shares(app: AppState) -> Reply<Vec<Share>> {
    let session = app.session()?;
    let shares = app.observe(session.shares().await)?;
    let shared = app.observe(session.shared_roots().await)?;
    let mut taken: Vec<String> = app.snapshot().folders.into_iter().map(|it| it.path).collect();
    let shares = shares.into_iter().map(|share| Share {
        id: share.id,
        name: share.name,
        kind: ShareKind::Share,
        personal: share.personal,
        shared_by: None,
        directory: String::new(),
        suggested_path: String::new(),
    });
    let shared = shared.into_iter().map(|item| Share {
        id: item.id,
        name: item.name,
        kind: if item.is_file { ShareKind::File } else { ShareKind::Folder },
        personal: false,
        shared_by: item.shared_by,
        directory: String::new(),
        suggested_path: String::new(),
    });
    let shares = shares.chain(shared).map(move |share| {
        let is_file = matches!(share.kind, ShareKind::File);
        let name = paths::directory_name(&share.name, share.personal, is_file);
        let suggested_path = paths::suggest(&name, &taken);
        taken.push(suggested_path.clone());
        Share { directory: name, suggested_path, ..share }
    });
    Ok(Json(app.world.blocking(move || shares.collect()).await))
}

pub(super) async fn share_entries(app: AppState, id: Path<String>, query: Query) -> Reply<Listing> {
    let path = paths::check_relative(&query.0.path)?;
    app.observe(app.session()?.list(&id, path).await).map(Json)
}

pub(super) async fn share_sizes(app: AppState, id: Path<String>, query: Query) -> Reply<Sizes> {
    let path = paths::check_relative(&query.0.path)?;
    app.observe(app.session()?.sizes(&id, path).await).map(Json)
}

pub(super) async fn count_copy(app: AppState, id: Path<String>, body: Body<CopyLocation>) -> Reply {
    let found = Box::pin(app.count_copy(&id, body.0)).await?;
    Ok(Json(json!(found.map(|(path, counts)| {
        json!({
            "path": paths::display(&path),
            "identical": counts.identical,
            "identical_bytes": counts.identical_bytes,
            "outdated": counts.outdated,
            "new": counts.new,
            "is_copy": counts.is_copy(),
        })
    }))))
}

pub(super) async fn folder_entries(
    app: AppState,
    id: Path<String>,
    query: Query,
) -> Reply<Listing> {
    let (session, root_id, path) = app.remote_location(&id, &query.0.path).await?;
    app.observe(session.list(&root_id, &path).await).map(Json)
}

pub(super) async fn folder_sizes(app: AppState, id: Path<String>, query: Query) -> Reply<Sizes> {
    let (session, root_id, path) = app.remote_location(&id, &query.0.path).await?;
    app.observe(session.sizes(&root_id, &path).await).map(Json)
}

#[derive(Deserialize)]
pub(super) struct LinkRequest {
    path: String,
    #[serde(default)]
    public: bool,
}

pub(super) async fn link(app: AppState, id: Path<String>, Body(body): Body<LinkRequest>) -> Reply {
    let (session, root_id, path) = app.remote_location(&id, &body.path).await?;
    if body.public {
        let link = app.observe(Box::pin(session.public_link(&root_id, &path)).await)?;
        return Ok(Json(json!(link)));
    }
    let url = app.observe(session.web_url(&root_id, &path).await)?;
    Ok(Json(json!({"url": url, "expires_ms": null, "warnings": [], "is_restricted": false})))
}

pub(super) async fn local_folders(app: AppState, query: Query) -> Reply<LocalListing> {
    app.world.blocking(move || paths::list(&query.0.path)).await.map(Json)
}

pub(super) async fn check_local_folder(app: AppState, query: Query) -> Reply {
    let checked = app.check_folder(&query.0.path, 0).await?;
    Ok(Json(json!({
        "path": paths::display(&checked.path),
        "exists": checked.exists,
        "is_empty": checked.is_empty,
        "free_bytes": checked.free_bytes,
    })))
}
