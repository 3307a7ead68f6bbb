//! The routes that measure and empty the local trash.

use std::path::PathBuf;

use api_sync::folder::{TrashUsage, empty_local_trash, measure_local_trash};
use api_sync::native::host;
use axum::Json;
use axum::response::NoContent;

use crate::app::App;
use crate::http::wire::{AppState, EmptyReply, Reply};

fn account_folder(app: &App) -> Option<PathBuf> {
    app.state.borrow().settings.account_folder.as_ref().map(|folder| folder.path.clone())
}

pub(super) async fn usage(app: AppState) -> Reply<TrashUsage> {
    let parent = account_folder(&app);
    Ok(Json(app.world.blocking(move || measure_local_trash(host(), parent)).await?))
}

pub(super) async fn empty(app: AppState) -> EmptyReply {
    let parent = account_folder(&app);
    let emptied = app.world.blocking(move || empty_local_trash(host(), parent)).await;
    // Downloads that wait for space start now, not at their next retry.
    for folder in app.snapshot().folders.iter().filter(|folder| folder.needs_attention) {
        if let Ok(running) = app.running_folder(&folder.id).await {
            running.wake();
        }
    }
    emptied?;
    Ok(NoContent)
}
