//! Synced folders: finding and opening them, and syncing one continuously.

mod access;
pub mod actions;
pub mod adopt;
pub mod check;
pub mod claim;
pub mod describe;
pub mod evict;
mod handle;
mod ignore;
mod item_states;
mod kept_filters;
mod known;
mod local_file;
mod local_trash;
pub mod locate;
mod neighbours;
pub mod open;
mod presence;
mod publisher;
mod rate;
pub mod read_only;
pub mod registry;
mod report;
pub mod rounds;
pub mod selection;
pub mod signals;
mod stopped;
mod synced_change;
pub mod target;
pub mod top_items;
pub mod wipe;
pub(crate) mod withheld;

pub use self::actions::{Action, Keep};
pub use self::check::{FolderCheck, check_new_folder};
pub use self::handle::Folder;
pub use self::ignore::IgnorePatterns;
pub use self::item_states::{ItemState, ItemStates, StateSlot};
pub use self::known::{
    KnownFolder, find_moved, follow, forget, known_folders, origin_of, record_move, relocate,
};
pub use self::local_file::{LocalFileFacts, local_file_facts};
pub use self::local_trash::{empty_local_trash, find_in_local_trash, measure_local_trash};
pub use self::open::{RemoteFolder, SyncedFolder};
pub use self::publisher::Config;
pub use self::report::{Conflict, Event, Held, Progress, Report, Skipped, SyncState};
pub use self::selection::excluded_paths;
pub use self::stopped::{forget_if_damaged, prune_stopped, stop_syncing, stopped_folders};
pub use self::synced_change::{Author, ChangeKind, SyncedChange, Undo};
pub use crate::failure::SkipCause;
pub use crate::local::trash::space::TrashUsage;
pub use crate::reconcile::filters::kept::KeptChoice;
pub use crate::reconcile::outcome::MoveQuestion;
pub use crate::reconcile::pair::FilterChange;
pub use crate::transfer::engine::WarningCause;
