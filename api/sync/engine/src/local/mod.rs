//! The synced folder on this machine: file-system calls, scanning and watching.

pub mod disk;
pub(crate) mod durable;
pub(crate) mod editors;
pub mod filter;
pub(crate) mod filter_backup;
pub(crate) mod git_index;
pub mod ignore_files;
pub mod index;
pub mod races;
pub(crate) mod regenerated;
pub(crate) mod renames;
pub mod scan;
pub(crate) mod search;
pub mod trash;
pub mod watcher;
