//! Shows the server, the user and the state of this machine's synced folders.

use std::path::Path;

use api_types::Time;
use api_types::v1::users::{Me, MyQuota};
use node_base::Timestamp;
use serde::Serialize;

use crate::cli::commands::desktop::{self, AppFolder, AppStatus};
use crate::cli::commands::{Cli, login, quota};
use crate::cli::output::Output;
use crate::cli::session;
use crate::failure::{Failure, SkipCause};
use crate::native::host;
use crate::state::status::{self, FolderStatus};

/// How many paths of one kind are listed for a folder.
const PATHS_MAX: usize = 10;

/// The server's parts are null if it could not be asked.
#[derive(Default, Serialize)]
struct StatusReport {
    servers: Vec<String>,
    server_version: Option<String>,
    user: Option<Me>,
    quota: Option<MyQuota>,
    folders: Vec<FolderStatus>,
    /// Null if the desktop app is not running.
    desktop: Option<AppStatus>,
}

/// Local state is shown even if the server is unreachable; the command then fails afterwards.
pub(crate) async fn status(cli: &Cli, folder: Option<&Path>) -> Result<(), Failure> {
    let mut report = StatusReport { folders: folders(folder)?, ..StatusReport::default() };
    match desktop::status(cli) {
        Ok(app) => report.desktop = app,
        Err(failure) => cli.output.message(&format!("warning: {}", failure.line())),
    }
    if let (Some(app), Some(path)) = (&mut report.desktop, folder) {
        app.folders.retain(|folder| folder.contains(path));
    }
    let asked = ask_server(cli, &mut report).await;
    cli.output.show(&report, || lines(cli.output, &report))?;
    asked
}

fn folders(only: Option<&Path>) -> Result<Vec<FolderStatus>, Failure> {
    let mut all = status::read_all(host(), &host().state_folder()?)?;
    let Some(typed) = only else { return Ok(all) };
    let path = host().absolute(typed).unwrap_or_else(|_| typed.to_owned());
    all.retain(|status| path.starts_with(&status.folder));
    if all.is_empty() {
        return Err(Failure::not_found(format!("{} is not in a synced folder", typed.display()))
            .hint("start syncing it: scaidrive sync DIR SHARE"));
    }
    Ok(all)
}

async fn ask_server(cli: &Cli, report: &mut StatusReport) -> Result<(), Failure> {
    report.servers = session::servers(&cli.global)?;
    let client = cli.client()?;
    report.server_version = Some(client.health().await?.version);
    report.user = Some(client.me().await?);
    report.quota = match client.my_quota().await {
        // The token's scopes may leave it out.
        Err(error) if error.status() == Some(403) => None,
        other => Some(other?),
    };
    Ok(())
}

fn field(label: &str, value: &str) -> String {
    format!("{label:<11}{value}")
}

fn lines(output: Output, report: &StatusReport) -> Vec<String> {
    let mut lines = Vec::new();
    if !report.servers.is_empty() {
        let version = report.server_version.as_ref().map(|number| format!(" (version {number})"));
        lines.push(field("server", &(report.servers.join(", ") + &version.unwrap_or_default())));
    }
    lines.extend(report.user.iter().map(|user| field("user", &login::shown(user))));
    lines.extend(report.quota.iter().map(|quota| field("quota", &quota::summary(quota))));
    lines.extend(report.desktop.iter().map(|app| field("desktop", &app.status.replace('_', " "))));
    if report.folders.is_empty() {
        lines.push(field("folders", "none synced on this machine"));
    }
    for folder in &report.folders {
        lines.push(String::new());
        let mut in_app = report.desktop.iter().flat_map(|app| &app.folders);
        let in_app = in_app.find(|other| other.contains(&folder.folder));
        lines.extend(folder_lines(output, folder, in_app.is_some_and(AppFolder::is_paused)));
        lines.extend(in_app.map(|folder| field("desktop", &folder.summary())));
    }
    lines
}

fn folder_lines(output: Output, status: &FolderStatus, is_paused: bool) -> Vec<String> {
    let stopped = if is_paused { "paused" } else { "not running" };
    let last = status.last_sync_ms.map(|ms| output.time(Time(Timestamp::from_millis(ms))));
    let caveat = if status.running && status.problem.is_none() && !status.is_access_lost {
        ""
    } else {
        " at the last sync; later changes are not counted"
    };
    let mut lines = vec![
        field("folder", &status.folder.display().to_string()),
        field("syncs with", &status.place),
        field("sync", if status.running { "running" } else { stopped }),
        field("last sync", last.as_deref().unwrap_or("never")),
        field("pending", &format!("{} changes{caveat}", status.pending)),
    ];
    let refused = status.refused.iter().map(|one| {
        let subject = format!("{}: ", one.path);
        format!("{subject}{}", one.reason.strip_prefix(&subject).unwrap_or(&one.reason))
    });
    let problem = if status.is_access_lost {
        Some("you no longer have access; local files and changes are kept".to_owned())
    } else {
        status.problem.clone().filter(|_| status.running)
    };
    let namesake = status.namesake.iter().map(|place| {
        format!("another item of this name is shared as {place}; sync it with a new folder")
    });
    let elsewhere = status.elsewhere.iter().map(|(path, at)| format!("{path} is synced at {at}"));
    let kept = status.items.iter().filter(|it| it.cause == SkipCause::KeptLocal);
    let remedies = status.items.chunk_by(|a, b| a.remedy == b.remedy).filter_map(|group| {
        let first = &group[0];
        let more = if group.len() > 1 { " and others" } else { "" };
        (first.cause.needs_decision() || first.cause == SkipCause::KeptLocal)
            .then(|| format!("for {}{more}: {}", first.path, first.remedy))
    });
    let lists = [
        ("problem", Vec::from_iter(problem.into_iter().chain(namesake))),
        ("held", status.held_deletions.iter().map(|path| format!("deletion of {path}")).collect()),
        ("held", status.held_moves.iter().map(|path| format!("move of {path}")).collect()),
        ("not synced", refused.collect()),
        ("waiting", status.waiting.iter().map(|one| one.reason.clone()).collect()),
        ("kept local", kept.map(|it| it.path.clone()).collect()),
        ("remedy", remedies.collect()),
        ("conflict", status.conflicts.clone()),
        ("selected", status.select.clone()),
        ("excluded", status.exclude.clone()),
        ("left out", elsewhere.collect()),
    ];
    for (label, values) in lists {
        lines.extend(values.iter().take(PATHS_MAX).map(|value| field(label, value)));
        if values.len() > PATHS_MAX {
            lines.push(field(label, &format!("and {} more", values.len() - PATHS_MAX)));
        }
    }
    lines
}
