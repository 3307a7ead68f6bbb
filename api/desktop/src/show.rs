//! Shows the page and synced folders to the user.

use std::path::Path;

use api_language::message;
use api_sync::control::AppFiles;

use crate::app::App;
use crate::model::{Problem, ProblemCode};
use crate::{opener, paths};

const REDIRECT_FILE: &str = "open.html";

/// Opens a URL with a ticket. On macOS nothing checks which user redeems it, so it goes through a
/// private file. That would not work on Linux, where snap browsers cannot read hidden folders.
pub(crate) fn page(files: &AppFiles, url: &str) -> Result<(), Problem> {
    if !cfg!(target_os = "macos") {
        return in_browser(url);
    }
    let redirect = format!("<!doctype html><meta http-equiv=\"refresh\" content=\"0;url={url}\">");
    files.write(REDIRECT_FILE, redirect.as_bytes())?;
    in_browser(&files.path(REDIRECT_FILE).to_string_lossy())
}

pub(crate) fn in_browser(target: &str) -> Result<(), Problem> {
    opener::open(target.as_ref()).map_err(|error| {
        Problem::new(ProblemCode::Failed, message!("Cannot open a browser: {error}", error))
    })
}

pub(crate) fn in_file_manager(folder: &Path) -> Result<(), Problem> {
    opener::open(folder.as_os_str()).map_err(|error| {
        Problem::new(ProblemCode::Failed, message!("Cannot open a file manager: {error}", error))
    })
}

/// Opens an inbox entry in the web app, and takes it off the tray's menu.
pub(crate) fn inbox_entry(app: &App, url: &str) -> Result<(), Problem> {
    app.state.send_modify(|state| state.inbox.retain(|popup| popup.url != url));
    in_browser(url)
}

/// Opens a folder in the file manager. For a file it opens the parent, so that nothing is executed.
pub(crate) async fn folder(app: &App, id: &str, path: String) -> Result<(), Problem> {
    let root = app.folder(id)?.0.path;
    let open = move || in_file_manager(&paths::enclosing_folder(&root, &path)?);
    app.world.blocking(open).await
}
