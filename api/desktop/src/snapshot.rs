//! Derives what the page and the tray show from the process's state.

mod account_folder;
mod questions;

use api_language::Message;
use api_sync::folder::{Held, KnownFolder, Report, SkipCause, SyncState, excluded_paths};
use api_sync::preset;

use crate::model::{
    Account, Alert, Conflict, Folder, FolderStatus, HeldDeletions, Problem, ProblemCode, Progress,
    Skipped, SkippedGroup, Snapshot, Status, Update,
};
use crate::paths;
use crate::problem::sentence;
use crate::settings::FolderSettings;
use crate::state::State;

pub(crate) fn snapshot(state: &State, proxy_warning: Option<Message>) -> Snapshot {
    let language = state.language();
    let mut folders: Vec<Folder> =
        state.folders().map(|(known, settings)| folder(state, known, settings)).collect();
    folders.sort_by(|a, b| a.path.cmp(&b.path));
    questions::keep_answerable(&mut folders);
    let (mut alerts, layout) = (alerts(state, &folders), account_folder::layout(state));
    alerts.extend(account_folder::alerts(state, &layout));
    alerts.extend(questions::alerts(&folders, language));
    for folder in &mut folders {
        folder.needs_attention = alerts.iter().any(|alert| alert.key.starts_with(&folder.id));
        folder.needs_attention |= !folder.questions.is_empty();
    }
    Snapshot {
        version: env!("CARGO_PKG_VERSION"),
        language,
        status: account_folder::status(state, &layout, status(state, &folders, &alerts)),
        paused: state.settings.paused,
        paused_until_ms: state.settings.paused_until_ms(),
        account: state.session.as_ref().map(|session| Account {
            server: session.server.clone(),
            user: session.user.clone(),
            expired: state.is_expired(),
        }),
        last_server: state.folders().find_map(|(known, _)| known.servers.first().cloned()),
        sign_in: state.sign_in.translated(language),
        folders,
        layout,
        settings: state.settings.preferences.clone(),
        activity: state.activity.iter().cloned().collect(),
        alerts,
        notices: state.notices.texts().map(|notice| language.translate(notice)).collect(),
        inbox: state.inbox.clone(),
        update: Update::of(state),
        preset_server: preset::current().server.clone(),
        preset_start_at_login: preset::current().start_at_login,
        proxy_warning: proxy_warning.map(|warning| language.translate(&warning)),
    }
}

fn status(state: &State, folders: &[Folder], alerts: &[Alert]) -> Status {
    let count = |status| folders.iter().filter(|folder| folder.status == status).count();
    let is_set_up = state.folders().any(|(_, settings)| !settings.unconfirmed);
    if state.settings.paused || (is_set_up && count(FolderStatus::Paused) == folders.len()) {
        Status::Paused
    } else if count(FolderStatus::Offline) > 0 {
        Status::Offline
    } else if !is_set_up || !alerts.is_empty() {
        Status::NeedsAttention
    } else if count(FolderStatus::Syncing) > 0 {
        Status::Syncing
    } else {
        Status::UpToDate
    }
}

/// The folder's last known path in its share.
pub(crate) fn remote_path(known: &KnownFolder) -> String {
    known.place.split_once(":/").unwrap_or_default().1.to_owned()
}

pub(crate) fn other_account() -> Problem {
    Problem::new(ProblemCode::Forbidden, "This folder belongs to another account.")
        .with_hint("Sign in with that account, or remove the folder.")
}

fn unconfirmed() -> Problem {
    let message = "This folder was set up on the command line. It may be a one-off copy, or \
                   overlap another synced folder.";
    Problem::new(ProblemCode::Conflict, message).with_hint(
        "Resume it to keep it in sync, which also sends its deletions to the server, or remove it.",
    )
}

fn folder(state: &State, known: &KnownFolder, settings: &FolderSettings) -> Folder {
    let empty = Report::default();
    let report = state.reports.get(&known.id).unwrap_or(&empty);
    let (status, error) = match state.stop_reason(&known.id, settings) {
        Some(FolderStatus::SignedOut) if state.session.is_some() => {
            (FolderStatus::SignedOut, Some(other_account()))
        }
        Some(status @ FolderStatus::Paused) if settings.unconfirmed => {
            (status, Some(unconfirmed()))
        }
        Some(status) => (status, None),
        None => reported_status(report),
    };
    let (select, excluded) = match &report.select {
        Some(select) => (select.clone(), report.excluded.clone()),
        None => (known.select.clone(), excluded_paths(&known.exclude)),
    };
    let conflicts = report.conflicts.iter().cloned();
    let skipped = report.skipped.iter().map(|item| Skipped {
        path: item.path.clone(),
        reason: state.language().translate(&sentence(&item.message)),
        proposed_name: item.proposed_name.clone(),
        cause: item.cause,
    });
    Folder {
        id: known.id.clone(),
        name: paths::name(&known.path),
        path: paths::display(&known.path),
        share_id: known.share_id.clone(),
        item_id: known.folder_id.clone(),
        is_single_file: known.file_name.is_some(),
        remote_path: remote_path(known),
        place: known.place.clone(),
        status,
        needs_attention: false,
        paused: settings.paused,
        paused_until_ms: state.settings.folder_paused_until_ms(&known.id),
        error: error.map(|problem| problem.translated(state.language())),
        last_sync_ms: report.last_sync_ms.max(known.last_sync_ms),
        progress: report.progress.map(|progress| Progress {
            files_done: progress.files_done,
            files_total: progress.files_total,
            bytes_done: progress.bytes_done,
            bytes_total: progress.bytes_total,
            bytes_per_second: progress.bytes_per_second,
            seconds_left: progress.seconds_left,
        }),
        select: settings.pending.select.clone().unwrap_or(select),
        excluded: settings.pending.excluded.clone().unwrap_or(excluded),
        rescans: report.rescans,
        conflicts: conflicts
            .map(|it| Conflict { path: it.path, copy: it.copy, is_own: it.is_own })
            .collect(),
        held_deletions: report.held.clone().map(deletions),
        delayed_deletions: report
            .delayed
            .clone()
            .filter(|_| status == FolderStatus::Syncing)
            .map(deletions),
        questions: report.questions.clone(),
        skipped: skipped.collect(),
        skipped_groups: report.skipped_counts.iter().map(skipped_group).collect(),
    }
}

fn deletions(held: Held) -> HeldDeletions {
    let Held { id, paths, files, disk_missing } = held;
    HeldDeletions { id, paths, files, disk_missing }
}

fn skipped_group((&cause, &count): (&SkipCause, &usize)) -> SkippedGroup {
    SkippedGroup { cause, count, can_retry: cause.can_retry(), can_ignore: cause.can_ignore() }
}

fn reported_status(report: &Report) -> (FolderStatus, Option<Problem>) {
    let (status, code) = match report.state {
        SyncState::Syncing => return (FolderStatus::Syncing, None),
        SyncState::UpToDate => return (FolderStatus::UpToDate, None),
        SyncState::InUse => return (FolderStatus::OtherProcess, None),
        SyncState::SignInNeeded => return (FolderStatus::SignedOut, None),
        SyncState::Offline => (FolderStatus::Offline, ProblemCode::Offline),
        SyncState::Missing => (FolderStatus::Missing, ProblemCode::NotFound),
        SyncState::NeedsAttention => (FolderStatus::Failed, ProblemCode::Failed),
    };
    let hint = report.hint.as_ref().map(sentence);
    (status, report.message.clone().map(|message| Problem { hint, ..Problem::new(code, message) }))
}

fn alerts(state: &State, folders: &[Folder]) -> Vec<Alert> {
    let (mut alerts, language) = (Vec::new(), state.language());
    let mut add = |key: String, title: &str, text: &str| {
        alerts.push(Alert { key, title: title.to_owned(), text: text.to_owned() });
    };
    if state.is_expired() || (state.session.is_none() && !folders.is_empty()) {
        let text = language.tr("Nothing syncs until you sign in again.");
        add("sign-in".to_owned(), language.tr("Sign in to ScaiDrive"), text);
    }
    for folder @ Folder { id, name, .. } in folders.iter().filter(|folder| !folder.paused) {
        if let Some(error) = folder.error.as_ref().filter(|it| it.code != ProblemCode::Offline) {
            add(
                format!("{id}/{:?}", error.code),
                &language.tr_with("{name} is not syncing", &[("name", name)]),
                &error.message,
            );
        } else if folder.held_deletions.is_some() {
            let text =
                language.tr("Choose whether to delete them on the server too, or to restore them.");
            let title = language.tr_with("Files were deleted in {name}", &[("name", name)]);
            add(format!("{id}/deletions"), &title, text);
        }
        for conflict in folder.conflicts.iter().filter(|conflict| conflict.is_own) {
            let text = language.tr_with(
                "{path} has two versions. Choose which to keep.",
                &[("path", &conflict.path)],
            );
            let title = language.tr_with("Conflict in {name}", &[("name", name)]);
            add(format!("{id}/conflict/{}", conflict.copy), &title, &text);
        }
        let mut skipped = state.reports.get(id).into_iter().flat_map(|report| &report.skipped);
        if let Some(item) = skipped.find(|item| item.cause.needs_decision()) {
            let text = format!("{}: {}", item.path, language.translate(&sentence(&item.message)));
            let title = language.tr_with("Some files in {name} are not synced", &[("name", name)]);
            add(format!("{id}/skipped"), &title, &text);
        }
    }
    for notice in state.notices.texts() {
        let title = language.tr("Check your synced folders");
        add(format!("notice/{notice}"), title, &language.translate(notice));
    }
    alerts
}
