//! `scaidrive pause` and `resume`, and the desktop app's part of `scaidrive status`.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::cli::commands::Desk;
use crate::cli::output::size;
use crate::control::Connection;
use crate::failure::{Exit, Failure};
use crate::native::host;

/// The part of the app's state that `scaidrive status --json` prints.
#[derive(Serialize, Deserialize)]
pub(super) struct AppStatus {
    pub(super) status: String,
    paused: bool,
    pub(super) folders: Vec<AppFolder>,
}

#[derive(Serialize, Deserialize)]
pub(super) struct AppFolder {
    id: String,
    path: PathBuf,
    status: String,
    error: Option<AppError>,
    progress: Option<AppProgress>,
    #[serde(default)]
    needs_attention: bool,
}

#[derive(Serialize, Deserialize)]
struct AppError {
    message: String,
}

#[derive(Serialize, Deserialize)]
struct AppProgress {
    bytes_done: u64,
    bytes_total: u64,
    seconds_left: Option<u64>,
}

impl AppFolder {
    pub(super) fn contains(&self, path: &Path) -> bool {
        let resolve = |path: &Path| host().absolute(path).or_else(|_| std::path::absolute(path));
        resolve(path).is_ok_and(|path| resolve(&self.path).is_ok_and(|root| path.starts_with(root)))
    }

    pub(super) fn summary(&self) -> String {
        let status = match self.status.as_str() {
            "other_process" => "waiting for a scaidrive sync command to end".to_owned(),
            "up_to_date" if self.needs_attention => "needs attention".to_owned(),
            other => other.replace('_', " "),
        };
        match (&self.error, &self.progress) {
            (Some(error), _) => format!("{status}: {}", error.message),
            (None, Some(progress)) => {
                let [done, total] = [progress.bytes_done, progress.bytes_total].map(size);
                let left = progress.seconds_left.map(|seconds| format!(", {seconds} s left"));
                format!("{status}: {done} of {total}{}", left.unwrap_or_default())
            }
            (None, None) => status,
        }
    }
}

/// Returns `None` if the app is not running.
pub(super) fn status(desk: &Desk) -> Result<Option<AppStatus>, Failure> {
    Connection::open(&desk.world)?.as_mut().map(read_status).transpose()
}

fn read_status(app: &mut Connection) -> Result<AppStatus, Failure> {
    serde_json::from_value(app.call("GET /api/state")?).map_err(|error| {
        Failure::new(Exit::Failed, format!("cannot read the desktop app's state: {error}"))
            .hint("if you have upgraded ScaiDrive, restart the app")
    })
}

pub(super) fn set_paused(desk: &Desk, path: Option<&Path>, paused: bool) -> Result<(), Failure> {
    let mut app = Connection::open(&desk.world)?.ok_or_else(|| {
        Failure::new(Exit::Unavailable, "the desktop app is not running")
            .hint("start scaidrive-desktop; to stop a scaidrive sync command, press Ctrl-C")
    })?;
    let (verb, state) = (if paused { "pause" } else { "resume" }, read_status(&mut app)?);
    let find = |path: &Path| {
        state.folders.iter().find(|folder| folder.contains(path)).ok_or_else(|| {
            Failure::not_found(format!("the desktop app does not sync {}", path.display()))
        })
    };
    let folder = path.map(find).transpose()?;
    let prefix = folder.map(|folder| format!("folders/{}/", folder.id)).unwrap_or_default();
    app.call(&format!("POST /api/{prefix}{verb}"))?;
    let affected = |other: &&AppFolder| folder.is_none_or(|folder| folder.id == other.id);
    for other in read_status(&mut app)?.folders.iter().filter(affected) {
        let note = match (paused, other.status.as_str()) {
            (true, "other_process") => "is still synced by a scaidrive sync command",
            (false, "paused") => "was paused separately; to resume it, run scaidrive resume DIR",
            _ => continue,
        };
        desk.output.message(&format!("{} {note}", other.path.display()));
    }
    let path = folder.map(|folder| folder.path.display().to_string());
    desk.output.show(&json!({"paused": paused, "folder": path}), || {
        vec![format!("{verb}d {}", path.as_deref().unwrap_or("sync"))]
    })
}
