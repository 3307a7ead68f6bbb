//! Reads and writes the external storage of a connector: SMB shares and SharePoint libraries.
//!
//! Both are behind the [`Source`] trait, so that one sync engine serves them.
//!
//! Never here: the decision what to copy, our own files and users, or replicated state.

mod acl;
mod config;
mod error;
mod graph;
mod names;
mod parts;
mod runtime;
mod sign_in;
mod smb;
mod source;
#[cfg(test)]
mod tests;

pub use acl::{
    Acl, AclEntry, AppliesTo, ItemAcl, ItemAclEntry, OwnerGrant, Principal, PrincipalKind, Rights,
};
pub use config::{Secret, SharePointConfig, SmbConfig};
pub use error::{ErrorKind, SourceError};
pub use graph::{Drive, SharePointSource, Site};
pub use names::is_disposable;
pub use sign_in::{SIGN_IN_PAUSE, is_sign_in_rejection};
pub use smb::SmbSource;
pub use source::{
    ByteStream, Entry, EntryKind, Hints, Listing, ScanProblem, Source, SourceFuture, Upload,
    Version,
};
