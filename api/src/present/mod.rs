//! Rows as the contract shows them. Converters only: what a caller may see is decided before.

pub(crate) mod access;
pub mod audit;
pub(crate) mod backup;
pub(crate) mod backup_restore;
pub(crate) mod budget;
pub mod change;
pub mod cluster;
pub(crate) mod directory_sync;
pub mod encryption;
pub(crate) mod guest;
pub(crate) mod job;
pub mod link;
pub(crate) mod notice;
pub mod people;
pub mod permission;
pub mod quota;
pub(crate) mod rendition;
pub(crate) mod search;
pub mod seen;
pub(crate) mod sender;
pub mod share;
pub mod sharing;

pub use api_http::present::{attribute, conflict, item};
pub use change::change;

/// A text that is empty where nobody wrote one.
pub(crate) fn filled(text: &str) -> Option<String> {
    (!text.is_empty()).then(|| text.to_owned())
}
