//! The file-system calls that differ between Unix and Windows.

#[cfg(unix)]
mod unix;
#[cfg(windows)]
mod windows;

#[cfg(unix)]
use unix as current;
#[cfg(windows)]
use windows as current;

pub(super) use current::{
    entry_metadata, exchange, free_bytes, host_name, inspect_file, inspect_path, is_unsupported,
    make_private, make_private_folder, open_for_times, open_private, read_at, rename_to_free,
    set_executable, sync_file, sync_folder, volume,
};
#[cfg(windows)]
pub(super) use windows::{copy_acl, folder_security_text, security_text, set_acl, user_sid};

/// What the portable part of a file's metadata lacks.
#[derive(Clone, Copy, Default)]
pub(crate) struct Details {
    pub(super) inode: api_sync_core::Inode,
    /// The change time in nanoseconds since 1970, if the file system keeps one.
    pub(super) changed: Option<i64>,
    pub(super) links: u64,
    pub(super) executable: bool,
}
