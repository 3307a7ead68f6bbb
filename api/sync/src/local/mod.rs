//! The synced folder on this machine: file-system calls, scanning and watching.

pub(crate) mod disk;
pub(crate) mod scan;
pub(crate) mod watcher;
