//! Converts stored rows to API types. Queries have already checked what the caller may see.

pub(crate) mod access;
pub(crate) mod antivirus;
pub(crate) mod backup;
pub(crate) mod backup_restore;
pub(crate) mod budget;
pub mod cluster;
pub(crate) mod directory_sync;
pub mod encryption;
pub(crate) mod guest;
pub(crate) mod notice;
pub mod people;
pub mod quota;
pub mod share;
pub mod sharing;
pub(crate) mod transfer;

pub use api_files::present::{
    audit, change, job, link, permission, rendition, search, seen, sender,
};
pub use api_http::present::{attribute, conflict, item};

/// Maps an empty string to `None`.
pub(crate) fn filled(text: &str) -> Option<String> {
    (!text.is_empty()).then(|| text.to_owned())
}
