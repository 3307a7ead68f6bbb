//! Messages that ask for attention until their cause ends or the user dismisses them.

use std::collections::VecDeque;
use std::panic::Location;
use std::path::PathBuf;

use api_language::Message;
use api_sync::folder::{Report, WarningCause};

use crate::problem::sentence;

const NOTICES_MAX: usize = 20;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum NoticeCause {
    /// Only the user knows when it is settled.
    Unknown,
    /// The work that is started at this place in the code failed the last time.
    Failure(&'static Location<'static>),
    /// This local item exists.
    Item(PathBuf),
    /// All folders are paused.
    Pause,
    /// The app has this folder, and the cause of its warning lasts.
    Folder { id: String, cause: WarningCause, since_ms: i64 },
}

impl NoticeCause {
    /// The local item without which the notice is obsolete.
    pub(crate) fn item(&self) -> Option<&PathBuf> {
        match self {
            Self::Item(path)
            | Self::Folder {
                cause: WarningCause::KeptFiles(_, path) | WarningCause::WhileExists(path),
                ..
            } => Some(path),
            _ => None,
        }
    }

    /// Returns whether a folder's report shows that the cause has ended.
    pub(crate) fn is_ended_by(&self, folder_id: &str, report: &Report) -> bool {
        let Self::Folder { id, cause, since_ms } = self else { return false };
        // A warning arrives before the report of its round.
        let is_current = id == folder_id && report.last_sync_ms >= Some(*since_ms);
        is_current
            && match cause {
                WarningCause::Conflict(path) => report.conflicts.iter().all(|it| it.path != *path),
                WarningCause::KeptFiles(path, _) => !report.excluded.contains(path),
                WarningCause::Unknown
                | WarningCause::Past
                | WarningCause::SyncedAt(_)
                | WarningCause::WhileExists(_) => false,
            }
    }
}

#[derive(Default)]
pub(crate) struct Notices {
    /// Newest first.
    list: VecDeque<(Message, NoticeCause)>,
    /// Why the settings could not be saved the last time.
    save_failure: Option<Message>,
}

impl Notices {
    pub(crate) fn add(&mut self, text: &Message, cause: NoticeCause) {
        let text = sentence(text);
        if let Some(known) = self.list.iter_mut().find(|known| known.0 == text) {
            known.1 = cause;
        } else {
            self.list.push_front((text, cause));
            self.list.truncate(NOTICES_MAX);
        }
    }

    /// Returns whether any notice was removed.
    pub(crate) fn remove(&mut self, has_ended: impl Fn(&NoticeCause) -> bool) -> bool {
        let before = self.list.len();
        self.list.retain(|(_, cause)| !has_ended(cause));
        self.list.len() < before
    }

    /// One successful save stores all earlier changes, whichever work had reported the failure.
    pub(crate) fn record_save(&mut self, failure: Option<Message>) {
        if let Some(old) = self.save_failure.take().filter(|_| failure.is_none()) {
            self.list.retain(|(text, _)| *text != old);
        }
        self.save_failure = failure;
    }

    pub(crate) fn clear(&mut self) {
        self.list.clear();
    }

    pub(crate) fn texts(&self) -> impl Iterator<Item = &Message> {
        self.list.iter().map(|(text, _)| text)
    }

    pub(crate) fn causes(&self) -> impl Iterator<Item = &NoticeCause> {
        self.list.iter().map(|(_, cause)| cause)
    }
}
