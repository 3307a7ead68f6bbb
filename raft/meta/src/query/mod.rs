//! Read-only queries over the replicated metadata. Each runs on one consistent read view. Those
//! that serve a caller take a [`Viewer`](crate::access::Viewer), and check its permissions.

pub mod access_report;
pub mod account_code;
pub mod account_link;
pub mod activity;
pub mod antivirus;
pub mod attribute;
pub mod audit_log;
pub mod backup;
pub mod belonging;
pub mod brand;
pub mod budget;
pub mod bulk;
mod cache;
pub mod carried;
pub mod catalog;
pub mod certificate;
pub mod children;
pub mod chunk;
mod cipher;
pub mod clock;
pub mod comment;
pub mod compliance;
pub mod connector;
pub mod content_rule;
pub mod conversion;
pub mod cors;
pub mod credential;
pub mod dav;
pub mod deletion;
mod denied;
pub mod departure;
pub mod derived;
pub mod directory;
pub mod directory_sign_in;
pub mod directory_sync;
pub mod draft;
pub mod editor;
pub mod feed;
pub mod folder_size;
pub mod fsck;
pub mod grant;
pub mod guest;
pub mod import;
pub mod item;
pub mod job;
pub mod keys;
pub mod layout;
pub mod link;
pub mod link_input;
pub mod lock;
pub mod lockout;
pub mod lost;
pub mod mail;
pub mod mail_details;
pub mod maintenance;
pub mod names;
pub mod notice;
pub mod offboarding;
pub mod offline;
pub mod outcome;
pub mod outside_access;
pub mod page;
pub mod partial_restore;
pub mod path;
pub mod people;
pub mod provisioning;
pub mod quota;
pub mod quota_list;
pub mod recent;
pub mod restore;
pub mod restricted;
pub mod second_stage;
pub mod shared_item;
pub mod sign_in;
pub mod snapshot;
pub mod source;
pub mod sync;
pub mod system_feed;
pub mod token;
pub mod topic;
pub mod transfer;
pub mod trash;
pub mod tree;
pub mod unreadable_usage;
pub mod upload;
pub mod usage;
pub mod user_import;
pub mod vectorization;
pub mod version;
pub mod visible_usage;
pub mod waiting_users;
pub mod webhook;
#[cfg(test)]
mod workload;

pub use denied::Denied;
pub use raft_schema::table::level;
pub mod identity;

use node_base::Timestamp;
use raft_schema::table;
use raft_schema::table::cluster::Clusters;
use raft_schema::tables::{Reader, TableError};

/// Returns the replicated clock: the latest time that any applied command has carried.
pub fn log_time(tables: &dyn Reader) -> Result<Timestamp, TableError> {
    Ok(table::get::<Clusters>(tables, &())?.map(|cluster| cluster.log_time).unwrap_or_default())
}
pub mod permission;
pub mod second_factor;
pub mod session;
pub mod share;
pub mod share_search;
