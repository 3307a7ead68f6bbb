//! The routes that help the user decide: the sides of conflicts, undo, and ignore patterns.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use api_language::message;
use api_sync::account::{ConflictSide, UndoRequest};
use api_sync::folder::{Action, IgnorePatterns, KeptChoice, SkipCause, find_in_local_trash};
use api_sync::native::host;
use axum::extract::Path;
use axum::response::NoContent;
use axum::routing::{get, post};
use axum::{Json, Router};
use node_base::{Duration, Timestamp};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::activity::Activity;
use crate::app::App;
use crate::documents::{self, LocalFile};
use crate::http::wire::{AppState, Body, EmptyReply, PathRequest, Reply};
use crate::model::{Problem, ProblemCode};
use crate::{opener, paths, show};

/// How long the page waits for the authors of conflicts, or for a folder to open.
const WAIT_MAX: Duration = Duration::from_secs(5);

type Id = Path<String>;

pub(super) fn routes() -> Router<Arc<App>> {
    Router::new()
        .route("/api/activity/authors", get(authors))
        .route("/api/activity/{id}/undo", post(undo))
        .route("/api/activity/{id}/show-in-trash", post(show_in_trash))
        .route("/api/folders/{id}/conflict-sides", get(conflict_sides))
        .route("/api/folders/{id}/open-file", post(open_file))
        .route("/api/folders/{id}/ignore-all", post(ignore_all))
        .route("/api/folders/{id}/kept", post(decide_kept))
        .route("/api/folders/{id}/patterns", get(patterns).put(set_patterns))
}

/// The names of all authors in the activity, by id, from one request.
async fn authors(app: AppState) -> Reply<BTreeMap<String, String>> {
    let ids: BTreeSet<String> =
        app.state.borrow().activity.iter().filter_map(|entry| entry.author_id.clone()).collect();
    let (session, ids) = (app.session()?, Vec::from_iter(ids));
    let names = Box::pin(session.client.names(&ids)).await;
    Ok(Json(names.map_err(api_sync::Failure::from)?))
}

fn entry(app: &App, id: &str) -> Result<Activity, Problem> {
    let id = id.parse::<u64>().ok();
    let found = app.state.borrow().activity.iter().find(|entry| Some(entry.id) == id).cloned();
    found.ok_or_else(|| Problem::new(ProblemCode::NotFound, "That change is no longer listed."))
}

async fn undo(app: AppState, id: Id) -> EmptyReply {
    let entry = entry(&app, &id)?;
    let (Some(item_id), Some(undo)) = (&entry.item_id, &entry.undo) else {
        return Err(Problem::new(ProblemCode::Conflict, "That change cannot be undone."));
    };
    let (session, root_id, root_path) = app.remote_location(&entry.folder_id, "").await?;
    let share_id = &app.folder(&entry.folder_id)?.0.share_id;
    let request =
        UndoRequest { root: (&root_id, &root_path), share_id, item_id, path: &entry.path, undo };
    app.observe(Box::pin(session.undo(&request)).await)?;
    app.state.send_modify(|state| {
        for listed in state.activity.iter_mut().filter(|listed| listed.id == entry.id) {
            (listed.undo, listed.is_undone) = (None, true);
        }
    });
    Ok(NoContent)
}

async fn show_in_trash(app: AppState, id: Id) -> EmptyReply {
    let Activity { folder_id, path, time_ms, .. } = entry(&app, &id)?;
    let folder = app.folder(&folder_id)?.0;
    let show = move || {
        let found = find_in_local_trash(host(), &folder, &path, Timestamp::from_millis(time_ms))?;
        let Some(parent) = found.as_deref().and_then(std::path::Path::parent) else {
            let message = message!("The trash on this computer does not have {path}.", path);
            return Err(Problem::new(ProblemCode::NotFound, message));
        };
        show::in_file_manager(parent)
    };
    app.world.blocking(show).await.map(|()| NoContent)
}

#[derive(Serialize)]
struct Side {
    /// The signed-in user saved it.
    is_own: bool,
    author: Option<String>,
    modified_ms: i64,
    bytes: u64,
    /// Otherwise it is shown in the file manager.
    can_open: bool,
}

impl Side {
    /// The server's facts apply only while the local file looks like the server's.
    fn of(local: &LocalFile, remote: Option<&ConflictSide>, user_id: &str) -> Self {
        let remote = remote.filter(|remote| remote.size == Some(local.bytes));
        Self {
            is_own: remote.is_some_and(|remote| remote.author_id == user_id),
            author: remote.and_then(|remote| remote.author.clone()),
            modified_ms: local.modified_ms,
            bytes: local.bytes,
            can_open: local.is_document,
        }
    }
}

/// Describes the originals and copies by path. Times and sizes need no connection.
async fn conflict_sides(app: AppState, id: Id) -> Reply<BTreeMap<String, Side>> {
    let (folder, settings) = app.folder(&id)?;
    let conflicts = app.state.borrow().reports.get(&id.0).map(|it| it.conflicts.clone());
    let own: BTreeSet<String> =
        conflicts.iter().flatten().filter(|it| it.is_own).map(|it| it.copy.clone()).collect();
    let paths: BTreeSet<String> =
        conflicts.into_iter().flatten().flat_map(|it| [it.path, it.copy]).collect();
    let mut remote = BTreeMap::new();
    if let Ok((session, root_id, root_path)) = app.remote_location(&id, "").await {
        let sides = Box::pin(session.conflict_sides((&root_id, &root_path), &paths));
        if let Ok(Ok(sides)) = app.world.within(WAIT_MAX, sides).await {
            remote = sides;
        }
    }
    let describe = move || -> BTreeMap<String, Side> {
        let side = |path: String| {
            let local = documents::inspect(&folder.path, &path)?;
            let mut side = Side::of(&local, remote.get(&path), &settings.identity.user_id);
            // The copy of a single file, or in a read-only share, never reaches the server.
            side.is_own |= own.contains(&path) && !remote.contains_key(&path);
            Some((path, side))
        };
        paths.into_iter().filter_map(side).collect()
    };
    Ok(Json(app.world.blocking(describe).await))
}

/// Opens a document with its program, and shows anything else in the file manager.
async fn open_file(app: AppState, id: Id, Body(body): Body<PathRequest>) -> Reply {
    let root = app.folder(&id)?.0.path;
    let open = move || -> Result<bool, Problem> {
        let Some(file) = documents::inspect(&root, &body.path).filter(|it| it.is_document) else {
            show::in_file_manager(&paths::enclosing_folder(&root, &body.path)?)?;
            return Ok(false);
        };
        let opened = opener::open(file.path.as_os_str());
        opened.map(|()| true).map_err(|error| Problem::file("open", &file.path, &error))
    };
    let opened = app.world.blocking(open).await?;
    Ok(Json(json!({"opened": opened})))
}

#[derive(Deserialize)]
struct CauseRequest {
    cause: SkipCause,
}

async fn decide_kept(app: AppState, id: Id, Body(choice): Body<KeptChoice>) -> EmptyReply {
    app.running_folder(&id).await?.act(Action::DecideKept(choice)).await?;
    Ok(NoContent)
}

async fn ignore_all(app: AppState, id: Id, Body(body): Body<CauseRequest>) -> EmptyReply {
    app.running_folder(&id).await?.act(Action::IgnoreAll { cause: body.cause }).await?;
    Ok(NoContent)
}

async fn patterns(app: AppState, id: Id) -> Reply<IgnorePatterns> {
    let mut reports = app.running_folder(&id).await?.reports();
    // A folder that has just started reports its patterns once its state is open.
    let opened = async {
        let is_settled =
            |it: &api_sync::folder::Report| it.select.is_some() || it.message.is_some();
        let report = reports.wait_for(is_settled).await.ok()?;
        report.select.is_some().then(|| report.ignored.clone())
    };
    let Ok(Some(device)) = app.world.within(WAIT_MAX, opened).await else {
        let message = "This folder is not syncing at the moment.";
        return Err(Problem::new(ProblemCode::Conflict, message));
    };
    let folder = app.folder(&id)?.0;
    let read =
        move || IgnorePatterns::read(host(), &folder.path, folder.file_name.is_some(), &device);
    Ok(Json(app.world.blocking(read).await?))
}

async fn set_patterns(app: AppState, id: Id, Body(new): Body<IgnorePatterns>) -> EmptyReply {
    app.running_folder(&id).await?.act(Action::SetPatterns(new)).await?;
    Ok(NoContent)
}
