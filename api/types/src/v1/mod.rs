//! Version 1 of the API, with one module per topic.

pub mod access;
pub mod account_links;
pub mod accounts;
pub mod activity;
pub mod actors;
pub mod admin;
pub mod antivirus;
pub mod apps;
pub mod attribute;
pub mod audit;
pub mod audit_trail;
pub mod auth;
pub mod backup_restores;
pub mod backup_target;
pub mod backups;
pub mod belongings;
pub mod brand;
pub mod budgets;
pub mod bulk;
pub mod cluster;
pub mod cluster_layout;
pub mod comments;
pub mod compliance;
pub mod conflicts;
pub mod connectors;
pub mod console;
pub mod content_rules;
pub mod cors;
pub mod credentials;
pub mod delta;
pub mod devices;
pub mod directory_sync;
pub mod download;
pub mod editor;
pub mod encryption;
pub mod error;
pub mod files;
pub mod folders;
#[cfg(test)]
mod golden;
pub mod guests;
pub mod import;
pub mod jobs;
pub mod language;
pub mod links;
pub mod listing;
pub mod locks;
pub mod lost_files;
pub mod mail_server;
pub mod notices;
pub mod offboarding;
pub mod partners;
pub mod permissions;
pub mod predecessors;
pub mod quotas;
pub mod realtime;
pub mod reason;
pub mod renditions;
pub mod restore;
pub mod restores;
pub mod restrictions;
pub mod scaikey;
pub mod search;
pub mod second_factor;
pub mod service;
pub mod session;
pub mod share_history;
pub mod shared_items;
pub mod shares;
pub mod sharing;
pub mod sign_in;
pub mod sync;
pub mod tenant_deletions;
pub mod tenant_policies;
pub mod text;
pub mod transfers;
pub mod trash;
pub mod unreadable;
pub mod uploads;
pub mod users;
pub mod vectorization;
pub mod versions;
pub mod webhooks;

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// The consistency of a read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Consistency {
    /// The read sees every write that was acknowledged before it began.
    #[default]
    Linearizable,
    /// The read uses the node's local replica, which may lag.
    Stale,
}

/// Paging parameters of a list.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct PageQuery {
    /// Maximum number of entries to return.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 1, maximum = 100, default = 50)]
    pub limit: Option<u32>,
    /// Number of entries to skip.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 0, default = 0)]
    pub offset: Option<u32>,
}

/// Options for deleting.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct DeleteQuery {
    /// Delete permanently instead of moving to the trash.
    #[serde(default)]
    pub permanent: bool,
}

/// The type of an item in a share.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ItemType {
    File,
    Folder,
}

/// The type of a resource that has permissions and appears in the change feed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ResourceType {
    File,
    Folder,
    Share,
}

/// A file or a folder, distinguished by `type`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(tag = "type", rename_all = "snake_case")]
#[allow(clippy::large_enum_variant, reason = "most items are files")]
pub enum Item {
    File(files::File),
    Folder(folders::Folder),
}

impl Item {
    pub fn id(&self) -> &str {
        match self {
            Self::File(file) => &file.id,
            Self::Folder(folder) => &folder.id,
        }
    }

    pub fn name(&self) -> &str {
        match self {
            Self::File(file) => &file.name,
            Self::Folder(folder) => &folder.name,
        }
    }
}

/// One page of files and folders.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ItemList {
    pub items: Vec<Item>,
    pub total: u64,
}
