//! What the process knows, and the rules for which folders run.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::{Path, PathBuf};

use api_language::{Language, Message};
use api_sync::account::{Identity, Popup, Session};
use api_sync::folder::{Event, KnownFolder, Report, SyncState, Undo, WarningCause};

use crate::activity::{self, Activity};
use crate::model::account_folder::Unsynced;
use crate::model::{FolderStatus, Problem, SignIn};
use crate::notices::{NoticeCause, Notices};
use crate::problem::sentence;
use crate::settings::account_folder::AccountFolder;
use crate::settings::{FolderSettings, Settings};

const NEWS_MAX: usize = 20;

/// Folders are keyed by their id.
#[derive(Default)]
pub(crate) struct State {
    pub(crate) settings: Settings,
    pub(crate) session: Option<Session>,
    /// The server rejected the sign-in in the last request that the page made.
    pub(crate) is_rejected: bool,
    pub(crate) sign_in: SignIn,
    /// Every folder with a sync state, including those that only the command line syncs.
    pub(crate) known: BTreeMap<String, KnownFolder>,
    /// The latest reports, also of folders that have stopped since.
    pub(crate) reports: BTreeMap<String, Report>,
    /// The folders that a `scaidrive sync` command has asked for.
    pub(crate) borrowed: BTreeSet<String>,
    pub(crate) activity: VecDeque<Activity>,
    /// Whose activity it is, also after a sign-out.
    pub(crate) activity_account: Option<Identity>,
    /// The last id that was used in `activity`.
    pub(crate) changes: u64,
    pub(crate) notices: Notices,
    /// The latest inbox entries that have not been opened, oldest first.
    pub(crate) inbox: Vec<Popup>,
    pub(crate) newer_server: Option<NewerServer>,
    /// That of the browser which last opened the page.
    pub(crate) page_language: Option<Language>,
    pub(crate) layout: LayoutState,
    pub(crate) is_stopping: bool,
}

/// What is not saved about the account folder and a move.
#[derive(Default)]
pub(crate) struct LayoutState {
    /// Why the last comparison with the server failed.
    pub(crate) problem: Option<Problem>,
    pub(crate) unsynced: Option<Unsynced>,
    /// Newest first.
    pub(crate) news: VecDeque<Message>,
    /// The bytes that are copied, and their total.
    pub(crate) moved_bytes: (u64, u64),
    pub(crate) move_problem: Option<Problem>,
    pub(crate) is_move_cancelled: bool,
}

pub(crate) struct NewerServer {
    pub(crate) version: String,
    /// No earlier run has notified the user of this version.
    pub(crate) is_unannounced: bool,
}

impl State {
    /// The app's own folders.
    pub(crate) fn folders(&self) -> impl Iterator<Item = (&KnownFolder, &FolderSettings)> {
        let folders = self.settings.folders.iter();
        folders.filter_map(|(id, settings)| Some((self.known.get(id)?, settings)))
    }

    /// Returns why a folder must not run, or `None` if it should.
    pub(crate) fn stop_reason(&self, id: &str, folder: &FolderSettings) -> Option<FolderStatus> {
        if self.borrowed.contains(id) {
            Some(FolderStatus::OtherProcess)
        } else if self.is_stopping
            || self.settings.paused
            || folder.paused
            || self.settings.is_suspended(id)
        {
            Some(FolderStatus::Paused)
        } else {
            (!self.is_signed_in_for(folder)).then_some(FolderStatus::SignedOut)
        }
    }

    pub(crate) fn is_signed_in_for(&self, folder: &FolderSettings) -> bool {
        self.session.as_ref().is_some_and(|session| folder.identity.is_same(&session.identity))
    }

    /// Returns the account folder of the signed-in user.
    pub(crate) fn account_folder(&self) -> Option<&AccountFolder> {
        let session = self.session.as_ref()?;
        self.settings.account_folder.as_ref().filter(|it| it.account.is_same(&session.identity))
    }

    pub(crate) fn is_expired(&self) -> bool {
        self.is_rejected || self.any_report(SyncState::SignInNeeded)
    }

    pub(crate) fn any_report(&self, state: SyncState) -> bool {
        self.reports.values().any(|report| report.state == state)
    }

    /// A restarted folder keeps its lists until its first round ends. Otherwise each pause, and
    /// each `sync --once`, would notify the user of the same conflicts again.
    pub(crate) fn record_report(&mut self, id: &str, mut report: Report) {
        let old = self.reports.remove(id).unwrap_or_default();
        if old.state != report.state && report.message.is_some() {
            tracing::info!(folder = id, state = ?report.state, "a folder is not syncing");
            tracing::debug!(
                folder = id,
                reason = report.message.as_deref(),
                "a folder is not syncing"
            );
        }
        if let Some(known) = report.known.as_ref().filter(|_| report.known != old.known) {
            self.known.insert(id.to_owned(), known.clone());
        }
        // A finished round shows that the sign-in works.
        self.is_rejected &= report.last_sync_ms <= old.last_sync_ms;
        if report.select.is_none() {
            (report.select, report.excluded) = (old.select, old.excluded);
        }
        if report.last_sync_ms.is_none() {
            (report.conflicts, report.skipped) = (old.conflicts, old.skipped);
            report.skipped_counts = old.skipped_counts;
            (report.held, report.last_sync_ms) = (old.held, old.last_sync_ms);
        }
        self.notices.remove(|cause| cause.is_ended_by(id, &report));
        self.reports.insert(id.to_owned(), report);
    }

    /// Returns the id of the innermost of the app's folders that has an item, and its path there.
    fn locate(&self, item: &Path) -> Option<(String, String)> {
        let inside = self.folders().filter_map(|(known, _)| {
            let names = item.strip_prefix(&known.path).ok()?.iter();
            Some((known.id.clone(), Vec::from_iter(names.map(|it| it.to_string_lossy())).join("/")))
        });
        inside.min_by_key(|(_, path)| path.len())
    }

    /// Returns whether the tray must hear of the event.
    pub(crate) fn record_event(&mut self, id: &str, event: Event, time_ms: i64) -> bool {
        match event {
            Event::Changed(mut change) => {
                let mut id = id.to_owned();
                // Either folder may report a move between two. The other's paths are absolute.
                let is_foreign = |path: &str| Path::new(path).has_root();
                change.undo.take_if(|it| matches!(it, Undo::MoveBack { from } if is_foreign(from)));
                if is_foreign(&change.path) {
                    let Some(found) = self.locate(Path::new(&change.path)) else { return false };
                    ((id, change.path), change.undo) = (found, None);
                }
                self.changes += 1;
                let user_id = self.session.as_ref().map(|it| it.identity.user_id.as_str());
                activity::record(&mut self.activity, (self.changes, time_ms), &id, user_id, change);
                false
            }
            Event::Warning(text, WarningCause::Past) => {
                self.add_news(sentence(&text));
                true
            }
            Event::Warning(text, cause) => {
                let cause = NoticeCause::Folder { id: id.to_owned(), cause, since_ms: time_ms };
                self.notices.add(&text, cause);
                true
            }
        }
    }

    /// Adds a notice that stays until the user dismisses it.
    pub(crate) fn add_notice(&mut self, text: &Message) {
        self.notices.add(text, NoticeCause::Unknown);
    }

    /// Adds a message that needs no action.
    pub(crate) fn add_news(&mut self, text: Message) {
        self.layout.news.retain(|old| *old != text);
        self.layout.news.push_front(text);
        self.layout.news.truncate(NEWS_MAX);
    }

    /// `gone` has local items that no longer exist. Returns whether any notice has ended.
    pub(crate) fn end_notices(&mut self, gone: &BTreeSet<PathBuf>) -> bool {
        self.notices.remove(|cause| match cause {
            _ if cause.item().is_some_and(|item| gone.contains(item)) => true,
            NoticeCause::Pause => !self.settings.paused,
            NoticeCause::Folder { id, .. } if !self.settings.folders.contains_key(id) => true,
            NoticeCause::Folder { cause: WarningCause::SyncedAt(path), .. } => {
                self.known.values().all(|known| known.path != *path)
            }
            _ => false,
        })
    }

    /// Forgets the names of another account's files after a sign-in.
    pub(crate) fn follow_account(&mut self) {
        let Some(session) = &self.session else { return };
        let former = self.activity_account.replace(session.identity.clone());
        if former.is_some_and(|former| !former.is_same(&session.identity)) {
            self.activity.clear();
            self.layout.news.clear();
            self.notices.remove(|cause| matches!(cause, NoticeCause::Folder { .. }));
        }
    }
}
