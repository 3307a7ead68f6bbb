//! The part of the snapshot that is about the account folder.

use crate::model::account_folder::{AccountFolder, Layout, MoveProgress, UnsyncedReason};
use crate::model::{Alert, Problem, Status};
use crate::paths;
use crate::state::State;

pub(super) fn layout(state: &State) -> Layout {
    let (language, own) = (state.language(), &state.layout);
    let translated = |problem: &Option<Problem>| problem.as_ref().map(|it| it.translated(language));
    let news = own.news.iter().map(|text| Alert {
        key: format!("news/{text}"),
        title: language.tr("Your ScaiDrive folder has changed").to_owned(),
        text: language.translate(text),
    });
    Layout {
        default_folder: paths::display(&paths::default_account_folder()),
        account_folder: state.account_folder().map(|it| AccountFolder {
            path: paths::display(&it.path),
            offers: it.offers.values().cloned().collect(),
            error: translated(&own.problem),
        }),
        unsynced: own.unsynced.clone(),
        moving: state.settings.moving.as_ref().map(|it| MoveProgress {
            from: paths::display(&it.from),
            to: paths::display(&it.to),
            bytes_done: own.moved_bytes.0,
            bytes_total: own.moved_bytes.1,
            error: translated(&own.move_problem),
        }),
        news: news.collect(),
    }
}

pub(super) fn alerts(state: &State, layout: &Layout) -> Vec<Alert> {
    let (mut alerts, language) = (Vec::new(), state.language());
    let mut add =
        |key: String, title: String, text: String| alerts.push(Alert { key, title, text });
    for offer in layout.account_folder.iter().flat_map(|it| &it.offers) {
        let title = language.tr_with("Sync {name}?", &[("name", &offer.name)]);
        let text = language.tr("Choose whether to download it to this computer.");
        add(format!("offer/{}", offer.id), title, text.to_owned());
    }
    if let Some(error) = layout.account_folder.as_ref().and_then(|it| it.error.as_ref()) {
        let title = language.tr("Your ScaiDrive folder is not up to date");
        add("account-folder".to_owned(), title.to_owned(), error.message.to_string());
    }
    if let Some(error) = layout.moving.as_ref().and_then(|it| it.error.as_ref()) {
        let title = language.tr("The move of a folder is waiting");
        add("move".to_owned(), title.to_owned(), error.message.to_string());
    }
    if let Some(unsynced) = &layout.unsynced
        && let Some(item) = unsynced.items.iter().find(|it| it.reason != UnsyncedReason::Waiting)
    {
        let title =
            language.tr_with("Some files in {name} are not synced", &[("name", &unsynced.folder)]);
        let text = language.tr_with("{path} is in no synced folder.", &[("path", &item.path)]);
        add(format!("unsynced/{}", item.path), title, text);
    }
    alerts
}

/// Corrects the status of the folders for work that none of them reports.
pub(super) fn status(state: &State, layout: &Layout, of_folders: Status) -> Status {
    let mut mounts = state.account_folder().into_iter().flat_map(|it| it.mounts.values());
    let is_busy = layout.unsynced.is_some() || mounts.any(|it| it.folder_id.is_none());
    match (&layout.moving, of_folders) {
        (Some(moving), _) if moving.error.is_some() => Status::NeedsAttention,
        (Some(_), _) => Status::Syncing,
        (None, Status::UpToDate) if is_busy => Status::Syncing,
        (None, status) => status,
    }
}
