//! The local page and its API. The package's README lists the routes.

mod account_folder;
mod browse;
mod connections;
mod decisions;
mod file_manager;
mod folders;
mod general;
mod guard;
mod local_trash;
mod page;
mod peer;
mod wire;

use std::sync::Arc;

use axum::Router;
use axum::extract::DefaultBodyLimit;
use axum::middleware::from_fn_with_state;
use axum::routing::{delete, get, post, put};

use crate::app::App;

pub(crate) use connections::serve;

/// Fits a large selection or a bundle of certificates.
const BODY_MAX: usize = 1 << 20;
/// For callers without the secret.
const ANONYMOUS_BODY_MAX: usize = 1 << 10;

pub(crate) fn router(app: &Arc<App>) -> Router {
    let anonymous = Router::new()
        .route("/api/hello", get(page::hello))
        .route("/api/session", post(page::redeem_ticket))
        .layer(DefaultBodyLimit::max(ANONYMOUS_BODY_MAX));
    Router::new()
        .route("/api/ticket", post(page::issue_ticket))
        .route("/api/state", get(general::state))
        .route("/api/pause", post(general::pause))
        .route("/api/resume", post(general::resume))
        .route("/api/refresh", post(general::refresh))
        .route("/api/quit", post(general::quit))
        .route("/api/settings", put(general::set_preferences))
        .route("/api/notices", delete(general::dismiss_notices))
        .route("/api/sign-in", post(general::sign_in).delete(general::cancel_sign_in))
        .route("/api/sign-out", post(general::sign_out))
        .route("/api/shares", get(browse::shares))
        .route("/api/shares/{id}/entries", get(browse::share_entries))
        .route("/api/shares/{id}/sizes", get(browse::share_sizes))
        .route("/api/shares/{id}/copy", post(browse::count_copy))
        .route("/api/file-manager", get(file_manager::overview))
        .route("/api/file-manager/badges", get(file_manager::badges))
        .route("/api/file-manager/target", get(file_manager::target))
        .route("/api/local", get(browse::local_folders))
        .route("/api/local/check", get(browse::check_local_folder))
        .route("/api/local-trash", get(local_trash::usage).delete(local_trash::empty))
        .route("/api/folders", post(folders::add))
        .route("/api/folders/{id}", delete(folders::remove))
        .route("/api/folders/{id}/pause", post(folders::pause))
        .route("/api/folders/{id}/resume", post(folders::resume))
        .route("/api/folders/{id}/retry", post(folders::retry))
        .route("/api/folders/{id}/selection", put(folders::select))
        .route("/api/folders/{id}/locate", post(folders::locate))
        .route("/api/folders/{id}/open", post(folders::open))
        .route("/api/folders/{id}/entries", get(browse::folder_entries))
        .route("/api/folders/{id}/sizes", get(browse::folder_sizes))
        .route("/api/folders/{id}/link", post(browse::link))
        .route("/api/folders/{id}/conflicts", post(folders::resolve_conflict))
        .route("/api/folders/{id}/questions", post(folders::answer_move))
        .route("/api/folders/{id}/deletions", post(folders::decide_deletions))
        .route("/api/folders/{id}/rename", post(folders::rename))
        .route("/api/folders/{id}/ignore", post(folders::ignore))
        .merge(decisions::routes())
        .merge(account_folder::routes())
        .layer(DefaultBodyLimit::max(BODY_MAX))
        .route_layer(from_fn_with_state(app.clone(), guard::check_secret))
        .merge(anonymous)
        .fallback(get(page::file))
        .layer(from_fn_with_state(app.clone(), guard::check_site))
        .with_state(app.clone())
}
