//! Checks that the path of some content stays below its root.

use api_sync_engine::Failure;

use super::{Wanted, unreadable};
use crate::manifest::Location;

/// Whether `path` consists of plain names between single slashes.
pub(crate) fn is_below_root(path: &str) -> bool {
    path.split('/').all(|name| !matches!(name, "" | "." | "..") && !name.contains('\0'))
}

pub(super) fn checked<'a>(wanted: &Wanted, path: &'a str) -> Result<&'a str, Failure> {
    if is_below_root(path) {
        return Ok(path);
    }
    Err(leaves_root(wanted, path))
}

pub(super) fn leaves_root(wanted: &Wanted, path: &str) -> Failure {
    unreadable(wanted, format!("the path {path:?} leaves the root, or is not a plain path"))
        .hint("in the manifest, give a path below the root, without '..' or a leading slash")
}

/// Returns the checked path of content in a directory or a remote.
pub(super) fn of(wanted: &Wanted) -> Result<&str, Failure> {
    match &wanted.location {
        Location::Path(path) => checked(wanted, path),
        Location::Webdav { .. } => Err(unreadable(wanted, "its content must be a path")),
    }
}
