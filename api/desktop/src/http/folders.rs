//! The routes that change a synced folder.

use api_sync::folder::{Action, Keep};
use axum::Json;
use axum::extract::Path;
use axum::response::NoContent;
use serde::Deserialize;
use serde_json::json;

use crate::app::{App, NewFolder};
use crate::http::general::PauseQuery;
use crate::http::wire::{AppState, Body, EmptyReply, Parameters, PathRequest, Reply};
use crate::settings::Selection;
use crate::{paths, show};

type Id = Path<String>;

pub(super) async fn add(app: AppState, Body(new): Body<NewFolder>) -> Reply {
    Ok(Json(json!({"id": app.add_folder(new).await?})))
}

pub(super) async fn remove(app: AppState, id: Id) -> EmptyReply {
    app.remove_folder(&id).await.map(|()| NoContent)
}

pub(super) async fn pause(app: AppState, id: Id, query: Parameters<PauseQuery>) -> EmptyReply {
    query.0.apply(&app, Some(&id)).await
}

pub(super) async fn resume(app: AppState, id: Id) -> EmptyReply {
    app.set_paused(Some(&id), false).await.map(|()| NoContent)
}

pub(super) async fn retry(app: AppState, id: Id) -> EmptyReply {
    app.running_folder(&id).await?.wake();
    Ok(NoContent)
}

pub(super) async fn select(app: AppState, id: Id, Body(new): Body<Selection>) -> EmptyReply {
    app.select(&id, new).await.map(|()| NoContent)
}

pub(super) async fn locate(app: AppState, id: Id, Body(body): Body<PathRequest>) -> EmptyReply {
    app.locate(&id, paths::parse_absolute(&body.path)?).await.map(|()| NoContent)
}

pub(super) async fn open(app: AppState, id: Id, Body(body): Body<PathRequest>) -> EmptyReply {
    show::folder(&app, &id, body.path).await.map(|()| NoContent)
}

/// The folder accepts only paths that it has reported itself.
async fn act(app: &App, id: &str, action: Action) -> EmptyReply {
    app.running_folder(id).await?.act(action).await?;
    Ok(NoContent)
}

#[derive(Deserialize)]
#[serde(tag = "keep", content = "copy", rename_all = "snake_case")]
pub(super) enum Resolution {
    Original(String),
    Copy(String),
    Both(String),
}

pub(super) async fn resolve_conflict(app: AppState, id: Id, body: Body<Resolution>) -> EmptyReply {
    let (copy, keep) = match body.0 {
        Resolution::Original(copy) => (copy, Keep::Original),
        Resolution::Copy(copy) => (copy, Keep::Copy),
        Resolution::Both(copy) => (copy, Keep::Both),
    };
    act(&app, &id, Action::Resolve { copy, keep }).await
}

#[derive(Deserialize)]
#[serde(tag = "action", rename_all = "snake_case")]
pub(super) enum Decision {
    Delete { id: String },
    Restore { id: String },
}

pub(super) async fn decide_deletions(app: AppState, id: Id, body: Body<Decision>) -> EmptyReply {
    let action = match body.0 {
        Decision::Delete { id } => Action::ApplyDeletions { id },
        Decision::Restore { id } => Action::RestoreDeletions { id },
    };
    act(&app, &id, action).await
}

#[derive(Deserialize)]
pub(super) struct MoveAnswer {
    id: String,
    allow: bool,
}

pub(super) async fn answer_move(app: AppState, id: Id, Body(body): Body<MoveAnswer>) -> EmptyReply {
    let action = Action::AnswerMove { id: body.id, allow: body.allow };
    act(&app, &id, action.clone()).await?;
    // The other folder of a drag would show the question until its next round. The rest decline.
    for other in app.snapshot().folders.into_iter().filter(|folder| folder.id != *id) {
        drop(act(&app, &other.id, action.clone()).await);
    }
    Ok(NoContent)
}

#[derive(Deserialize)]
pub(super) struct NewName {
    path: String,
    name: String,
}

pub(super) async fn rename(app: AppState, id: Id, Body(body): Body<NewName>) -> EmptyReply {
    act(&app, &id, Action::Rename { path: body.path, name: body.name }).await
}

pub(super) async fn ignore(app: AppState, id: Id, Body(body): Body<PathRequest>) -> EmptyReply {
    act(&app, &id, Action::Ignore { path: body.path }).await
}
