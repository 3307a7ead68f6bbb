//! Lists and sends the desktop app's installers in the directory `http.installers_dir`.

use std::collections::BTreeMap;
use std::io;

use api_http::download::send_local_file;
use api_http::error::ApiError;
use api_http::limits::Cost;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::Authenticated;
use api_ops::meta::query::people;
use api_types::v1::apps::{Installer, InstallerList};
use api_types::v1::error::ErrorCode;
use axum::Json;
use axum::extract::{Path, State};
use axum::response::Response;
use http::HeaderMap;
use node_world::Entry;
use semver::Version;

use crate::state::ApiState;

/// The names that `cargo xtask dist` gives: the text before and after the version, then the
/// platform and the architecture.
const NAMES: [(&str, &str, &str, &str); 3] = [
    ("scaidrive-desktop-", "-x86_64-setup.exe", "windows", "x86_64"),
    ("scaidrive-desktop_", "_amd64.deb", "linux", "x86_64"),
    ("scaidrive-desktop_", "_arm64.deb", "linux", "aarch64"),
];

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.of_api(routes!(list_installers)))
        .routes(Cost::CONTENT.of_api(routes!(download_installer)))
}

fn recognize(entry: &Entry) -> Option<(Version, Installer)> {
    NAMES.into_iter().find_map(|(start, end, platform, architecture)| {
        let version = entry.name.strip_prefix(start)?.strip_suffix(end)?;
        // Debian marks a pre-release with a tilde.
        let version = Version::parse(&version.replace('~', "-")).ok()?;
        let mut installer = Installer::default();
        installer.name.clone_from(&entry.name);
        platform.clone_into(&mut installer.platform);
        architecture.clone_into(&mut installer.architecture);
        installer.version = version.to_string();
        installer.size = entry.len;
        Some((version, installer))
    })
}

/// Returns all installers, oldest first. A missing directory has none.
async fn installers(state: &ApiState) -> Result<Vec<Installer>, ApiError> {
    let Some(directory) = state.settings.installers_dir.clone() else { return Ok(Vec::new()) };
    let world = state.world.clone();
    let entries = match state.world.blocking(move || world.disk().list(&directory)).await {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
        listed => listed.map_err(|error| unreadable(&error))?,
    };
    let files = entries.iter().filter(|entry| entry.is_file && entry.len > 0);
    let mut found: Vec<_> = files.filter_map(recognize).collect();
    found.sort_by(|one, other| one.0.cmp(&other.0));
    Ok(found.into_iter().map(|(_, installer)| installer).collect())
}

fn unreadable(error: &io::Error) -> ApiError {
    tracing::warn!(%error, "cannot read the installers in http.installers_dir");
    let message = "The server cannot read its installers. Ask an administrator to check the \
                   permissions of the files in http.installers_dir.";
    ApiError::new(ErrorCode::Internal, message)
}

/// List the desktop app's installers
///
/// Each node offers the files in its own directory `http.installers_dir`.
#[route(get, path = "/installers", tag = "users",
    responses((status = 200, description = "The installers.", body = InstallerList)))]
async fn list_installers(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Json<InstallerList>, ApiError> {
    let is_operator = state.ops.query(&call, |tables, viewer| {
        Ok(people::require_partner_admin(tables, viewer, None)?.is_ok())
    });
    let mut list = InstallerList::default();
    if is_operator.await? {
        let directory = state.settings.installers_dir.as_ref();
        list.directory = directory.map(|path| path.display().to_string());
    }
    let mut newest = BTreeMap::new();
    for installer in installers(&state).await? {
        newest.insert((installer.platform.clone(), installer.architecture.clone()), installer);
    }
    list.installers = newest.into_values().collect();
    Ok(Json(list))
}

/// Download an installer of the desktop app
#[route(get, path = "/installers/{name}", tag = "users",
    params(
        ("name" = String, Path, description = "The installer's file name."),
        ("Range" = Option<String>, Header, description = "`bytes=…`, with one range"),
    ),
    responses(
        (status = 200, content_type = "application/octet-stream", description = "The file."),
        (status = 206, content_type = "application/octet-stream", description = "The range."),
    ))]
async fn download_installer(
    State(state): State<ApiState>,
    Path(name): Path<String>,
    _caller: Authenticated,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    // Only a name from the listing becomes part of a path.
    let installer = installers(&state).await?.into_iter().find(|known| known.name == name);
    let Some((installer, directory)) = installer.zip(state.settings.installers_dir.as_ref()) else {
        let message = "This server has no installer of that name. See GET /api/v1/installers.";
        return Err(ApiError::new(ErrorCode::NotFound, message));
    };
    let sent = send_local_file(&state.world, directory, &installer.name, &headers).await;
    sent.map_err(|error| unreadable(&error))?
}
