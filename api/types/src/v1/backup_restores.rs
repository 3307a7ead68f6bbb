//! Browsing and searching backups, and restoring one share, folder or file from one.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::jobs::Job;
use crate::Time;

/// What to list in a backup: the tenants, the shares of a tenant, or a folder of a share.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct BackupEntriesQuery {
    /// The backup's number. The default is the newest backup.
    pub backup: Option<u32>,
    /// A tenant's name or id. With `share`, it is only required if the backup has several.
    pub tenant: Option<String>,
    /// A share's name or id.
    pub share: Option<String>,
    /// The path or id of a folder in the share. The default is its root.
    pub path: Option<String>,
    #[param(minimum = 1, maximum = 100, default = 50)]
    pub limit: Option<u32>,
    #[param(minimum = 0, default = 0)]
    pub offset: Option<u32>,
}

/// What an entry of a backup is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum BackupEntryKind {
    Tenant,
    Share,
    Folder,
    File,
}

/// A tenant, share, folder or file in a backup.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct BackupEntry {
    pub kind: BackupEntryKind,
    /// The id that it had when the backup was made.
    pub id: String,
    pub name: String,
    /// The e-mail address or group name of a share's owner.
    pub owner: Option<String>,
    /// A file's size in bytes.
    pub size: Option<u64>,
    pub modified_at: Option<Time>,
    /// When it was moved to the trash, if it was there at the time of the backup.
    pub trashed_at: Option<Time>,
}

/// A page of the entries at one place in a backup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct BackupEntryList {
    /// Sorted by name. The items in the trash follow the others.
    pub entries: Vec<BackupEntry>,
    pub total: u64,
}

/// What to restore, by the names that it has in the backup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct StartBackupRestore {
    /// The backup's number. The default is the newest backup.
    pub backup: Option<u32>,
    /// The tenant's name or id. It is only required if the backup has several tenants.
    pub tenant: Option<String>,
    /// The share's name or id.
    pub share: String,
    /// The path or id of a folder or file in the share. The default is the entire share. A path
    /// selects an item in the trash only if no other item has it.
    pub path: Option<String>,
}

/// How the result of a restore differs from the backup.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum BackupRestoreIssueKind {
    /// The name was taken. `detail` is the new name.
    Renamed,
    /// The user or group no longer exists, and gets no access.
    MissingPrincipal,
    /// The item's ACL was changed so that it gives no more access than in the backup.
    Restricted,
    /// The item's ACL would be too long, and denies everything instead.
    Closed,
    /// The file or version was not restored: its content is missing or corrupt in the backup.
    ContentUnreadable,
    /// The item or version was not restored. `detail` is the reason.
    Failed,
    /// Restrictions made since the backup were applied. `detail` names the users and groups.
    AccessReduced,
    /// Links on its folders would have exposed the item. Their creators, whom `detail` names, are
    /// denied the permission to share it.
    LinksBlocked,
    /// The original was purged. Access is as in the backup, except for reported restrictions.
    /// Other later restrictions are unknown.
    OriginalPurged,
    /// Later restrictions of the purged original were taken from the audit log.
    RestrictionsRecovered,
    /// The item no longer inherits, and will not follow its folder.
    InheritanceStopped,
}

/// An entry in the report of a restore.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct BackupRestoreIssue {
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub kind: BackupRestoreIssueKind,
    /// A path in the backup, or the name of a share, user or group.
    pub subject: String,
    /// The new name, the reason for a failure, or the users and groups that were restricted.
    pub detail: Option<String>,
}

/// A restore from a backup, with its report so far.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct BackupRestore {
    /// Its id is that of the restore. A job that succeeded may still have `failures`.
    pub job: Job,
    /// The backup's number.
    pub backup: u32,
    /// When the backup was made.
    pub backup_at: Time,
    pub tenant_id: String,
    /// The share's name in the backup.
    pub share_name: String,
    /// The path in the backup; `/` for the entire share.
    pub path: String,
    /// The live share that receives the items.
    pub restored_share_id: Option<String>,
    /// The name of that share, once the selected item exists in it.
    pub restored_share_name: Option<String>,
    /// The path of the selected item in that share.
    pub restored_path: Option<String>,
    /// The number of restored folders.
    pub folders: u64,
    /// The number of restored files.
    pub files: u64,
    /// The number of restored versions other than the current ones.
    pub older_versions: u64,
    /// The size of all restored versions.
    pub bytes: u64,
    /// The number of folders, files and versions that could not be restored.
    pub failures: u64,
    /// Up to 200 of each kind.
    pub issues: Vec<BackupRestoreIssue>,
    /// Whether some issues are not listed.
    pub has_more_issues: bool,
}

/// A page of restores from backups.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct BackupRestoreList {
    /// Newest first.
    pub restores: Vec<BackupRestore>,
    pub total: u64,
}

/// What to look for in all backups.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct BackupMatchesQuery {
    /// A part of a name, or the end of a path. Case is ignored, and `*` matches any text in a name.
    pub pattern: String,
    /// A tenant's name or id. The default is all tenants.
    pub tenant: Option<String>,
    /// The `next_cursor` of the previous page.
    pub cursor: Option<String>,
    #[param(minimum = 1, maximum = 100, default = 50)]
    pub limit: Option<u32>,
}

/// A folder or file that was found in a backup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct BackupMatch {
    /// The backup's number.
    pub backup: u32,
    /// When the backup was made.
    pub backup_at: Time,
    pub tenant_id: String,
    pub tenant_name: String,
    pub share_id: String,
    pub share_name: String,
    /// The path in the share.
    pub path: String,
    /// The number of a file's current version.
    pub version: Option<u32>,
    /// It also has `trashed_at` if its folder or share was in the trash.
    pub entry: BackupEntry,
}

/// A backup that could not be searched completely.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SkippedBackup {
    /// The backup's number.
    pub backup: u32,
    /// Why, in English.
    pub reason: String,
}

/// A page of matches, from the newest backup to the oldest.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct BackupMatchList {
    /// A page before the last can be empty.
    pub matches: Vec<BackupMatch>,
    /// The backups that are corrupt, need another key or lack the tenant.
    pub skipped: Vec<SkippedBackup>,
    /// Continues the search; `null` on the last page.
    pub next_cursor: Option<String>,
}
