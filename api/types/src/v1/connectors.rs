//! Connectors, which keep an SMB share or a SharePoint library in sync with a folder of a share.

mod effects;
mod kept_back;
mod mappings;

use std::fmt;

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

pub use self::effects::{
    AffectedSource, AffectedSourceList, AffectedSourceQuery, ConnectorListType, ConnectorPathList,
    ConnectorRunDetails, ConnectorSummary, ConnectorType, FormerTarget, FormerTargetList,
    ReviewedRunQuery,
};
pub use self::kept_back::{KeptBackItem, KeptBackList, KeptBackReason, ReleaseKeptBack};
pub use self::mappings::{
    IdentityMapping, IdentityMappingFormat, IdentityMappingQuery, IdentityMappings,
    SetIdentityMappings, SourcePrincipal,
};
use super::conflicts::Strategy;
use crate::{Patch, Time};

/// A password or client secret. Its `Debug` output is redacted.
#[derive(Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct ConnectorSecret(pub String);

impl fmt::Debug for ConnectorSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ConnectorSecret(…)")
    }
}

/// Which way an SMB connector copies changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum SmbDirection {
    Bidirectional,
    SmbToScaidrive,
    ScaidriveToSmb,
}

/// Which way a SharePoint connector copies changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum SharePointDirection {
    Bidirectional,
    SharepointToScaidrive,
    ScaidriveToSharepoint,
}

/// How a SharePoint connector signs in. `user_auth` is rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum SharePointAuthType {
    AppAuth,
    UserAuth,
}

/// How a principal of the source is matched with a user or group.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum IdentityMatching {
    Email,
    DisplayName,
    TableOnly,
}

/// What a connector is doing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ConnectorStatus {
    Idle,
    Running,
    Paused,
    Error,
}

/// The file types that a connector synchronizes.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct IncludePatterns {
    /// Such as `pdf` or `.docx`. Empty for all types.
    #[serde(default)]
    pub extensions: Vec<String>,
}

/// The paths that a connector leaves out.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct ExcludePatterns {
    /// Glob patterns. One without a slash matches a name at any depth.
    #[serde(default)]
    pub patterns: Vec<String>,
}

/// Adds the fields that every connector shows.
macro_rules! connector {
    ($(#[$($attribute:tt)*])* pub struct $name:ident { $($fields:tt)* }) => {
        #[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
        $(#[$($attribute)*])*
        pub struct $name {
            $($fields)*
            pub description: Option<String>,
            /// The folder at the source. Empty for all of it.
            pub base_path: String,
            /// The current path of the folder in the share. Empty for its root.
            pub target_path: String,
            /// Imports the source's permissions. On by default.
            pub sync_permissions: bool,
            /// Includes hidden files and names that start with a dot. Off by default.
            pub sync_hidden_files: bool,
            /// Includes files with the system attribute. Off by default.
            pub sync_system_files: bool,
            /// The file types to synchronize.
            pub include_patterns: IncludePatterns,
            /// The paths to leave out.
            pub exclude_patterns: ExcludePatterns,
            /// The source counts as the client. Defaults to `KEEP_BOTH`.
            pub conflict_resolution: Strategy,
            /// For principals outside the mapping table. Defaults to `email`.
            pub identity_matching: IdentityMatching,
            /// Defaults to 15. With 0, no runs are scheduled.
            pub sync_interval_minutes: u32,
            /// Whether a change on either side starts a run. On by default.
            pub watch_changes: bool,
            /// `error` if the last run failed, or deletions wait for a decision.
            #[serde(deserialize_with = "crate::unknown::fallback")]
            pub status: ConnectorStatus,
            /// The reason for `error`, or the cause or effect of `paused`.
            pub status_message: Option<String>,
            /// Consecutive runs that failed or had errors.
            pub error_count: u32,
            /// Files whose deletion waits for a decision.
            pub held_deletions: u64,
            /// The end of the last run that did not fail.
            pub last_sync_at: Option<Time>,
            /// The next scheduled run.
            pub next_sync_at: Option<Time>,
            /// Files copied in both directions.
            pub total_files_synced: u64,
            /// Bytes copied in both directions.
            pub total_bytes_synced: u64,
            pub created_at: Time,
            pub updated_at: Time,
        }
    };
}

/// Adds the optional settings of every connector. Unlike `flatten`, this lets errors name a field.
macro_rules! settings {
    ($(#[$($attribute:tt)*])* pub struct $name:ident { $($fields:tt)* }) => {
        #[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
        $(#[$($attribute)*])*
        pub struct $name {
            $($fields)*
            #[serde(default, skip_serializing_if = "Patch::is_absent")]
            #[schema(value_type = Option<String>)]
            pub description: Patch<String>,
            /// The folder at the source. Empty for all of it.
            #[serde(default, skip_serializing_if = "Patch::is_absent")]
            #[schema(value_type = Option<String>)]
            pub base_path: Patch<String>,
            /// The folder in the share, created if needed. Empty for its root.
            #[serde(default, skip_serializing_if = "Patch::is_absent")]
            #[schema(value_type = Option<String>)]
            pub target_path: Patch<String>,
            /// Imports the source's permissions. Off by default.
            #[serde(default, skip_serializing_if = "Patch::is_absent")]
            #[schema(value_type = bool, required = false)]
            pub sync_permissions: Patch<bool>,
            /// Includes hidden files and names that start with a dot. Off by default.
            #[serde(default, skip_serializing_if = "Patch::is_absent")]
            #[schema(value_type = bool, required = false)]
            pub sync_hidden_files: Patch<bool>,
            /// Includes files with the system attribute. Off by default.
            #[serde(default, skip_serializing_if = "Patch::is_absent")]
            #[schema(value_type = bool, required = false)]
            pub sync_system_files: Patch<bool>,
            /// The file types to synchronize.
            #[serde(default, skip_serializing_if = "Patch::is_absent")]
            #[schema(value_type = Option<IncludePatterns>)]
            pub include_patterns: Patch<IncludePatterns>,
            /// The paths to leave out.
            #[serde(default, skip_serializing_if = "Patch::is_absent")]
            #[schema(value_type = Option<ExcludePatterns>)]
            pub exclude_patterns: Patch<ExcludePatterns>,
            /// The source counts as the client. Defaults to `KEEP_BOTH`.
            #[serde(default, skip_serializing_if = "Patch::is_absent")]
            #[schema(value_type = Strategy, required = false)]
            pub conflict_resolution: Patch<Strategy>,
            /// For principals outside the mapping table. Defaults to `email`.
            #[serde(default, skip_serializing_if = "Patch::is_absent")]
            #[schema(value_type = IdentityMatching, required = false)]
            pub identity_matching: Patch<IdentityMatching>,
            /// Defaults to 15. With 0, no runs are scheduled.
            #[serde(default, skip_serializing_if = "Patch::is_absent")]
            #[schema(value_type = u32, required = false)]
            pub sync_interval_minutes: Patch<u32>,
            /// Whether a change on either side starts a run. On by default.
            #[serde(default, skip_serializing_if = "Patch::is_absent")]
            #[schema(value_type = bool, required = false)]
            pub watch_changes: Patch<bool>,
        }
    };
}

connector! {
    /// A connector to an SMB share.
    pub struct SmbConnector {
        pub id: String,
        /// Unique in the tenant.
        pub name: String,
        /// The share to synchronize with. It cannot change.
        pub target_share_id: String,
        /// A host name or IP address that the egress policy allows.
        pub server_host: String,
        /// The SMB share.
        pub share_name: String,
        /// The account that reads and writes the files.
        pub username: String,
        /// Defaults to 445.
        pub server_port: u16,
        /// The account's domain or workgroup.
        pub domain: Option<String>,
        /// Rejects a server that cannot encrypt. Traffic is always signed.
        pub require_encryption: bool,
        /// Defaults to `bidirectional`.
        pub sync_direction: SmbDirection,
    }
}

settings! {
    /// A new connector to an SMB share.
    #[schema(examples(json!({
        "name": "Finance", "target_share_id": "shr_01JD2Q7Y4M8T6V0B3N5K9XWCZA",
        "server_host": "files.example.com", "share_name": "finance",
        "username": "scaidrive", "password": "the account's password"
    })))]
    pub struct CreateSmbConnector {
        /// Unique in the tenant.
        pub name: String,
        /// The share to synchronize with. It cannot change.
        pub target_share_id: String,
        /// A host name or IP address that the egress policy allows.
        pub server_host: String,
        /// The SMB share.
        pub share_name: String,
        /// The account that reads and writes the files.
        pub username: String,
        /// Stored encrypted, and never returned.
        #[schema(value_type = String, write_only)]
        pub password: ConnectorSecret,
        /// Defaults to 445.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = u16, required = false)]
        pub server_port: Patch<u16>,
        /// The account's domain or workgroup.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = Option<String>)]
        pub domain: Patch<String>,
        /// Rejects a server that cannot encrypt. Traffic is always signed.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = bool, required = false)]
        pub require_encryption: Patch<bool>,
        /// Defaults to `bidirectional`.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = SmbDirection, required = false)]
        pub sync_direction: Patch<SmbDirection>,
    }
}

settings! {
    /// Changes to an SMB connector.
    #[schema(examples(json!({"sync_interval_minutes": 60})))]
    pub struct PatchSmbConnector {
        /// Unique in the tenant.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = String, required = false)]
        pub name: Patch<String>,
        /// The share to synchronize with. It cannot change.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = String, required = false)]
        pub target_share_id: Patch<String>,
        /// A host name or IP address that the egress policy allows.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = String, required = false)]
        pub server_host: Patch<String>,
        /// The SMB share.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = String, required = false)]
        pub share_name: Patch<String>,
        /// The account that reads and writes the files.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = String, required = false)]
        pub username: Patch<String>,
        /// Stored encrypted, and never returned.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = String, required = false, write_only)]
        pub password: Patch<ConnectorSecret>,
        /// Defaults to 445.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = u16, required = false)]
        pub server_port: Patch<u16>,
        /// The account's domain or workgroup.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = Option<String>)]
        pub domain: Patch<String>,
        /// Rejects a server that cannot encrypt. Traffic is always signed.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = bool, required = false)]
        pub require_encryption: Patch<bool>,
        /// Defaults to `bidirectional`.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = SmbDirection, required = false)]
        pub sync_direction: Patch<SmbDirection>,
    }
}

connector! {
    /// A connector to a SharePoint library.
    pub struct SharePointConnector {
        pub id: String,
        /// Unique in the tenant.
        pub name: String,
        /// The share to synchronize with. It cannot change.
        pub target_share_id: String,
        /// The Entra directory's id or domain.
        pub azure_tenant_id: String,
        /// The app registration's id.
        pub azure_client_id: String,
        /// The site's address. Required unless `site_id` or `drive_id` is set.
        pub site_url: Option<String>,
        /// The site's id in Microsoft Graph.
        pub site_id: Option<String>,
        /// The library's id in Microsoft Graph.
        pub drive_id: Option<String>,
        /// Used without `drive_id`. Defaults to the site's default library.
        pub library_name: Option<String>,
        /// The sign-in service of a national cloud.
        pub login_url: Option<String>,
        /// The Graph service of a national cloud.
        pub graph_url: Option<String>,
        /// Only `app_auth` is supported.
        pub auth_type: SharePointAuthType,
        /// Defaults to `bidirectional`.
        pub sync_direction: SharePointDirection,
        /// Imports earlier versions of files. Off by default.
        pub sync_versions: bool,
        /// List columns are not synchronized, so `true` is rejected.
        pub sync_metadata: bool,
    }
}

settings! {
    /// A new connector to a SharePoint library.
    #[schema(examples(json!({
        "name": "Marketing", "target_share_id": "shr_01JD2Q7Y4M8T6V0B3N5K9XWCZA",
        "site_url": "https://example.com/sites/marketing", "azure_tenant_id": "example.com",
        "azure_client_id": "the app's id", "azure_client_secret": "the app's secret"
    })))]
    pub struct CreateSharePointConnector {
        /// Unique in the tenant.
        pub name: String,
        /// The share to synchronize with. It cannot change.
        pub target_share_id: String,
        /// The Entra directory's id or domain.
        pub azure_tenant_id: String,
        /// The app registration's id.
        pub azure_client_id: String,
        /// Stored encrypted, and never returned.
        #[schema(value_type = String, write_only)]
        pub azure_client_secret: ConnectorSecret,
        /// The site's address. Required unless `site_id` or `drive_id` is set.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = Option<String>)]
        pub site_url: Patch<String>,
        /// The site's id in Microsoft Graph.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = Option<String>)]
        pub site_id: Patch<String>,
        /// The library's id in Microsoft Graph.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = Option<String>)]
        pub drive_id: Patch<String>,
        /// Used without `drive_id`. Defaults to the site's default library.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = Option<String>)]
        pub library_name: Patch<String>,
        /// The sign-in service of a national cloud.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = Option<String>)]
        pub login_url: Patch<String>,
        /// The Graph service of a national cloud.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = Option<String>)]
        pub graph_url: Patch<String>,
        /// Only `app_auth` is supported.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = SharePointAuthType, required = false)]
        pub auth_type: Patch<SharePointAuthType>,
        /// Defaults to `bidirectional`.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = SharePointDirection, required = false)]
        pub sync_direction: Patch<SharePointDirection>,
        /// Imports earlier versions of files. Off by default.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = bool, required = false)]
        pub sync_versions: Patch<bool>,
        /// List columns are not synchronized, so `true` is rejected.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = bool, required = false)]
        pub sync_metadata: Patch<bool>,
    }
}

settings! {
    /// Changes to a SharePoint connector.
    #[schema(examples(json!({"sync_versions": true})))]
    pub struct PatchSharePointConnector {
        /// Unique in the tenant.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = String, required = false)]
        pub name: Patch<String>,
        /// The share to synchronize with. It cannot change.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = String, required = false)]
        pub target_share_id: Patch<String>,
        /// The Entra directory's id or domain.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = String, required = false)]
        pub azure_tenant_id: Patch<String>,
        /// The app registration's id.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = String, required = false)]
        pub azure_client_id: Patch<String>,
        /// Stored encrypted, and never returned.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = String, required = false, write_only)]
        pub azure_client_secret: Patch<ConnectorSecret>,
        /// The site's address. Required unless `site_id` or `drive_id` is set.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = Option<String>)]
        pub site_url: Patch<String>,
        /// The site's id in Microsoft Graph.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = Option<String>)]
        pub site_id: Patch<String>,
        /// The library's id in Microsoft Graph.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = Option<String>)]
        pub drive_id: Patch<String>,
        /// Used without `drive_id`. Defaults to the site's default library.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = Option<String>)]
        pub library_name: Patch<String>,
        /// The sign-in service of a national cloud.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = Option<String>)]
        pub login_url: Patch<String>,
        /// The Graph service of a national cloud.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = Option<String>)]
        pub graph_url: Patch<String>,
        /// Only `app_auth` is supported.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = SharePointAuthType, required = false)]
        pub auth_type: Patch<SharePointAuthType>,
        /// Defaults to `bidirectional`.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = SharePointDirection, required = false)]
        pub sync_direction: Patch<SharePointDirection>,
        /// Imports earlier versions of files. Off by default.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = bool, required = false)]
        pub sync_versions: Patch<bool>,
        /// List columns are not synchronized, so `true` is rejected.
        #[serde(default, skip_serializing_if = "Patch::is_absent")]
        #[schema(value_type = bool, required = false)]
        pub sync_metadata: Patch<bool>,
    }
}

/// A page of SMB connectors, oldest first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SmbConnectorList {
    /// The connectors.
    pub connectors: Vec<SmbConnector>,
    pub total: u64,
}

/// A page of SharePoint connectors, oldest first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SharePointConnectorList {
    /// The connectors.
    pub connectors: Vec<SharePointConnector>,
    pub total: u64,
}

/// The result of signing in to a source.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ConnectorTest {
    /// Whether the base folder could be opened.
    pub success: bool,
    /// The result, for people.
    pub message: String,
    /// The cause of a failure.
    pub error_detail: Option<String>,
}

/// The state of a run. `partial` means that some paths had errors.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ConnectorRunStatus {
    Running,
    Succeeded,
    Partial,
    Failed,
}

/// What started a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ConnectorRunTrigger {
    Manual,
    Schedule,
    Change,
    DryRun,
    ConfirmDeletions,
    RejectDeletions,
}

/// What a run would do with a path. `compare` is a conflict unless both sides have equal content.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ConnectorActionType {
    Pull,
    Push,
    Compare,
    MoveInShare,
    MoveAtSource,
    DeleteInShare,
    DeleteAtSource,
}

/// A path that could not be synchronized.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ConnectorRunError {
    /// Relative to the connector's folder. Empty for an error of the whole run.
    pub path: String,
    /// The cause.
    pub message: String,
}

/// An action that a dry run has planned.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ConnectorAction {
    /// Relative to the connector's folder.
    pub path: String,
    pub action: ConnectorActionType,
}

/// One run of a connector. The counts of a dry run are those that a real run would reach.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ConnectorRun {
    /// The id of the run's job.
    pub id: String,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub status: ConnectorRunStatus,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub trigger: ConnectorRunTrigger,
    /// When it started.
    pub started_at: Time,
    /// When it ended.
    pub finished_at: Option<Time>,
    /// Files at the source that the patterns select.
    pub found: u64,
    /// Files to pull and push, including those already done.
    pub transfers: u64,
    /// Files copied from the source.
    pub pulled: u64,
    /// Files copied to the source.
    pub pushed: u64,
    /// Items renamed or moved, on either side.
    pub moved: u64,
    /// Files deleted, on either side.
    pub deleted: u64,
    /// Files that both sides had changed.
    pub conflicts: u64,
    /// Bytes copied in both directions.
    pub bytes: u64,
    /// Files whose deletion waits for a decision.
    pub held_deletions: u64,
    /// All errors, including those that are not listed.
    pub error_count: u64,
    /// The first 200 errors.
    pub errors: Vec<ConnectorRunError>,
    /// The first 200 actions of a dry run, deletions first.
    pub planned: Vec<ConnectorAction>,
}

/// A page of runs, newest first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ConnectorRunList {
    /// The runs.
    pub runs: Vec<ConnectorRun>,
    pub total: u64,
}

/// `confirm` carries deletions out. `reject` restores the files from the trash, or copies them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum DeletionDecision {
    Confirm,
    Reject,
}

/// A decision on the deletions that a connector holds back.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(examples(json!({"decision": "confirm", "files": 120})))]
pub struct DecideDeletions {
    pub decision: DeletionDecision,
    /// The most files that may be deleted. Defaults to the connector's `held_deletions`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub files: Option<u64>,
}

/// Selects sites.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct SharePointSiteQuery {
    /// Words in a site's name. Without it, all sites are listed.
    pub search: Option<String>,
    /// The connector whose credentials to use. Defaults to the oldest.
    pub connector_id: Option<String>,
}

/// Selects the credentials that list a site's libraries.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct SharePointDriveQuery {
    /// The connector whose credentials to use. Defaults to the oldest.
    pub connector_id: Option<String>,
}

/// A SharePoint site or document library.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SharePointLocation {
    /// The value for `site_id` or `drive_id`.
    pub id: String,
    /// Its name in SharePoint.
    pub name: String,
    /// Its address for a browser.
    pub web_url: String,
}

/// SharePoint sites.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SharePointSiteList {
    /// The sites.
    pub sites: Vec<SharePointLocation>,
}

/// The document libraries of a site.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SharePointDriveList {
    /// The libraries.
    pub drives: Vec<SharePointLocation>,
}
