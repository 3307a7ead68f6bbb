//! The questions about moves, as the page and the tray show them.

use std::collections::BTreeSet;
use std::path::Path;

use api_language::Language;
use api_sync::folder::MoveQuestion;

use crate::model::{Alert, Folder, FolderStatus};
use crate::paths;

/// Leaves each question in the first folder that can take its answer.
pub(super) fn keep_answerable(folders: &mut [Folder]) {
    use FolderStatus::{Failed, Offline, Syncing, UpToDate};
    let mut seen = BTreeSet::new();
    for folder in folders {
        let is_open = matches!(folder.status, UpToDate | Syncing | Offline | Failed);
        folder.questions.retain(|question| is_open && seen.insert(question.id.clone()));
    }
}

pub(super) fn alerts(folders: &[Folder], language: Language) -> Vec<Alert> {
    let alert = |MoveQuestion { from, to, is_incoming, .. }: &MoveQuestion| {
        let name = paths::name(Path::new(to));
        let (title, text) = match is_incoming {
            true => (
                language.tr_with("A colleague moved items to {name}", &[("name", &name)]),
                language
                    .tr("Other users can read that folder. Choose whether to send your changes."),
            ),
            false => (
                language.tr_with("Confirm the move to {name}", &[("name", &name)]),
                language.tr("It may change who has access. Choose whether to move anyway."),
            ),
        };
        // The id changes with each further item, which needs no new notification.
        Alert { key: format!("move/{from}/{to}"), title, text: text.to_owned() }
    };
    folders.iter().flat_map(|folder| &folder.questions).map(alert).collect()
}
