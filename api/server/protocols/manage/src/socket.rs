//! The private socket, through which `scaidrived` commands manage a running node.
//!
//! It is in the data directory, so file permissions control access and no token is needed. Bodies
//! are JSON, and errors have the format of the public API.
//!
//! [`endpoints`] declares every request. All of them run with the authority of the operator.
//!
//! A tenant or partner is selected by id or name, and the default is the cluster's first tenant. A
//! user is selected by id or e-mail address.

mod account_links;
mod accounts;
mod antivirus;
mod backup;
mod backup_repair;
mod brand;
mod certificate;
mod clock;
mod cluster;
mod deletion;
pub mod endpoints;
mod guests;
mod identity;
mod keys;
mod people;
mod quota;
mod scrub;
mod tokens;
mod transfers;

use api_http::error::ApiError;
use api_http::extract::JsonBody;
use api_http::layer;
use api_http::request::AdminCall;
use api_ops::Authority::Operator;
use api_ops::meta::command::backup::{CancelRun, RemoveSchedule, SetPaused};
use axum::extract::{Path, State};
use axum::handler::Handler;
use axum::middleware::from_fn_with_state;
use axum::routing::on;
use axum::{Extension, Router};

use self::endpoints::{Endpoint, Input};
use crate::admin::{backup_restores, backup_schedule, lost_files, resume, status};
use crate::state::ApiState;

pub use account_links::{LinkAllRequest, LinkRequest};
pub use accounts::{ImportOptions, ImportRequest, WelcomeRequest};
pub use antivirus::{AntivirusStatus, EnableAntivirus, NodeScanner, StartVirusScan};
pub use api_ops::antivirus::QUEUED_MAX as SCANS_QUEUED_MAX;
pub use api_ops::meta::table::restore::Integration;
pub use api_types::Patch;
pub use api_types::v1::account_links::{AccountLink, LinkAccount, LinkAccounts, LinkedAccounts};
pub use api_types::v1::accounts::{ImportRowWelcome, ImportedRow, UserImport, WelcomeDelivery};
pub use api_types::v1::backup_restores::{
    BackupEntriesQuery, BackupEntryList, BackupMatch, BackupMatchList, BackupMatchesQuery,
    BackupRestore, BackupRestoreIssue, BackupRestoreIssueKind, SkippedBackup, StartBackupRestore,
};
pub use api_types::v1::backups::{
    BackupRun, BackupRunKind, BackupSchedule, BackupSnapshotList, BackupStatus, BackupVerification,
    PatchBackupSchedule, RecoveryKeyText, StartBackupRun,
};
pub use api_types::v1::brand::{LOGO_FILE_BYTES_MAX, PatchBrand};
pub use api_types::v1::cluster::{ClusterHealth, Node, NodeDrives, NodeRole, NodeSeat, NodeState};
pub use api_types::v1::cluster_layout::{
    ClusterDrive, ClusterDriveList, LayoutChange, LayoutPreview,
};
pub use api_types::v1::encryption::{EncryptionState, EncryptionStatus};
pub use api_types::v1::guests::{Guest, GuestList};
pub use api_types::v1::jobs::{Job, JobStatus};
pub use api_types::v1::lost_files::{LostFile, LostFileList, LostFilesQuery};
pub use api_types::v1::restore::{PausedIntegrations, ResumeIntegrations};
pub use api_types::v1::tenant_deletions::{
    DeleteTenant, TenantDeletion, TenantDeletionList, TenantDeletionState,
};
pub use api_types::v1::transfers::{
    StartTenantExport, StartTenantImport, TenantTransfer, TenantTransferList, TransferDirection,
};
pub use api_types::v1::users::AdminRole;
pub use backup::{
    BackupKeys, BackupKeysRequest, BackupPin, ChunksRequest, GONE, InTarget, LOST, OmittedKeys,
    PinRequest,
};
pub use backup_repair::LostBatch;
pub use brand::{BrandLevel, BrandRequest};
pub use certificate::{CertificateStatus, IssuedCertificate};
pub use clock::{ClockChange, ResetClock};
pub use cluster::{JoinToken, JoinTokenRequest, RepairRateRequest, RoleRequest};
pub use deletion::DeletionChange;
pub use guests::{GuestAction, GuestChange};
pub use keys::{KeyCheck, KeyRequest};
pub use people::{
    AddUserRequest, CreatedUser, InTenant, NamedUser, NewPartner, NewPassword, NewRole, NewTenant,
    ObjectId, PartnerLine, Partners, RoleChange, SetPassword, TenantLine, Tenants, UserLine, Users,
};
pub use quota::{DefaultQuota, QuotaLine, QuotaList, QuotaSelector, SetQuota};
pub use scrub::{ScrubRequest, ScrubStep};
pub use tokens::{Rotation, Token, TokenRequest};
pub use transfers::NewStatus;

pub use crate::admin::cluster::{ClusterLine, NodeLine};
pub use crate::admin::health;
pub use crate::admin::status::{DriveLine, JobTotals, LoopLine, Member, Status};

/// Returns the socket's routes. The server binary binds it.
pub fn router(state: ApiState) -> Router {
    Router::new()
        .merge(directory_routes().0)
        .merge(tenant_routes().0)
        .merge(cluster_routes().0)
        .merge(backup_routes().0)
        .layer(from_fn_with_state(layer::LayerState::json(&state), layer::around))
        .layer(Extension(AdminCall))
        .with_state(state)
}

/// A router that accepts a handler only if it has the types of its endpoint.
struct Routes(Router<ApiState>);

impl Routes {
    fn serve<I: Input, O, H, F, T: 'static>(self, endpoint: Endpoint<I, O>, handler: H) -> Self
    where
        H: FnOnce(State<ApiState>, I) -> F + Handler<T, ApiState>,
        F: Future<Output = Result<O, ApiError>>,
    {
        Self(self.0.route(endpoint.path(), on(endpoint.method_filter(), handler)))
    }
}

fn directory_routes() -> Routes {
    Routes(Router::new())
        .serve(endpoints::CREATE_TOKEN, tokens::token)
        .serve(endpoints::ROTATE_SIGNING_KEY, tokens::rotate)
        .serve(endpoints::LIST_USERS, people::list_users)
        .serve(endpoints::ADD_USER, people::add_user)
        .serve(endpoints::SET_PASSWORD, people::set_password)
        .serve(endpoints::RESET_SECOND_FACTOR, people::reset_second_factor)
        .serve(endpoints::SET_ROLE, people::set_role)
        .serve(endpoints::LIST_GUESTS, guests::list)
        .serve(endpoints::CHANGE_GUEST, guests::change)
        .serve(endpoints::WELCOME_USER, accounts::welcome)
        .serve(endpoints::IMPORT_USERS, accounts::import)
        .serve(endpoints::LINK_ACCOUNT, account_links::link)
        .serve(endpoints::LINK_ALL_ACCOUNTS, account_links::link_all)
        .serve(endpoints::CHECK_IDENTITY, identity::check_account)
        .serve(endpoints::LIST_PARTNERS, people::list_partners)
        .serve(endpoints::ADD_PARTNER, people::add_partner)
        .serve(endpoints::SHOW_QUOTAS, quota::show)
        .serve(endpoints::SET_QUOTA, quota::set)
        .serve(endpoints::REMOVE_QUOTA, quota::remove)
        .serve(endpoints::DEFAULT_QUOTA, quota::user_default)
}

fn tenant_routes() -> Routes {
    Routes(Router::new())
        .serve(endpoints::LIST_TENANTS, people::list_tenants)
        .serve(endpoints::ADD_TENANT, people::add_tenant)
        .serve(endpoints::UPDATE_BRAND, brand::update)
        .serve(endpoints::SET_TENANT_STATUS, transfers::set_status)
        .serve(endpoints::LIST_DELETIONS, deletion::list)
        .serve(endpoints::CHANGE_DELETION, deletion::change)
        .serve(endpoints::EXPORT_TENANT, transfers::export)
        .serve(endpoints::IMPORT_TENANT, transfers::import)
        .serve(endpoints::LIST_TRANSFERS, transfers::list)
        .serve(endpoints::GET_TRANSFER, transfers::show)
        .serve(endpoints::CANCEL_TRANSFER, transfers::cancel)
}

fn cluster_routes() -> Routes {
    Routes(Router::new())
        .serve(endpoints::STATUS, |State(state), ()| async move { status::status(&state).await })
        .serve(endpoints::CREATE_JOIN_TOKEN, cluster::join_token)
        .serve(endpoints::LIST_JOIN_TOKENS, cluster::list_join_tokens)
        .serve(endpoints::REVOKE_JOIN_TOKEN, cluster::revoke_join_token)
        .serve(endpoints::CONFIRM_CLOCK, clock::confirm)
        .serve(endpoints::RESET_CLOCK, clock::reset)
        .serve(endpoints::CERTIFICATE, certificate::show)
        .serve(endpoints::RENEW_CERTIFICATE, certificate::renew)
        .serve(endpoints::ANTIVIRUS, antivirus::show)
        .serve(endpoints::ENABLE_ANTIVIRUS, antivirus::enable)
        .serve(endpoints::DISABLE_ANTIVIRUS, antivirus::disable)
        .serve(endpoints::START_VIRUS_SCAN, antivirus::scan)
        .serve(endpoints::SET_NODE_ROLE, cluster::set_desired_role)
        .serve(endpoints::LIST_DRIVES, cluster::list_drives)
        .serve(endpoints::MAY_STOP, cluster::may_stop)
        .serve(endpoints::STAGE_LAYOUT, cluster::stage_layout)
        .serve(endpoints::PREVIEW_LAYOUT, cluster::preview_layout)
        .serve(endpoints::APPLY_LAYOUT, cluster::apply_layout)
        .serve(endpoints::SET_REPAIR_RATE, cluster::set_repair_rate)
        .serve(endpoints::RESUME, |State(state), JsonBody(body)| async move {
            resume::resume_as(&state, Operator, &body).await
        })
        .serve(endpoints::SCRUB, scrub::scrub)
        .serve(endpoints::LIST_LOST_FILES, |State(state), JsonBody(query)| async move {
            lost_files::list(&state, query).await
        })
        .serve(endpoints::ENCRYPTION_STATUS, keys::status)
        .serve(endpoints::CHECK_KEYS, keys::check)
        .serve(endpoints::ENABLE_ENCRYPTION, keys::enable)
        .serve(endpoints::ROTATE_TENANT_KEYS, keys::rotate)
        .serve(endpoints::ROTATE_ROOT_KEY, keys::rotate_root)
        .serve(endpoints::REWRAP_ROOT_KEY, keys::rewrap)
}

fn backup_routes() -> Routes {
    Routes(Router::new())
        .serve(endpoints::BACKUP_PIN, backup::hold)
        .serve(endpoints::BACKUP_CLUSTER_ID, backup::cluster_id)
        .serve(endpoints::BACKUP_KEYS, backup::keys)
        .serve(endpoints::BACKUP_OMITTED_KEYS, backup::omitted_keys)
        .serve(endpoints::BACKUP_TABLES, backup::tables)
        .serve(endpoints::BACKUP_CHUNKS, backup::chunks)
        .serve(endpoints::BACKUP_STATUS, |State(state), ()| {
            backup_schedule::status(state, Operator)
        })
        .serve(endpoints::SET_SCHEDULE, |State(state), JsonBody(body)| {
            backup_schedule::set(state, Operator, body)
        })
        .serve(
            endpoints::PAUSE_SCHEDULE,
            |State(state), JsonBody(PatchBackupSchedule { paused })| {
                backup_schedule::change(state, Operator, SetPaused { is_paused: paused })
            },
        )
        .serve(endpoints::REMOVE_SCHEDULE, |State(state), ()| {
            backup_schedule::change(state, Operator, RemoveSchedule {})
        })
        .serve(endpoints::START_BACKUP_RUN, |State(state), JsonBody(body)| {
            backup_schedule::start(state, Operator, body)
        })
        .serve(endpoints::CANCEL_BACKUP_RUN, |State(state), ()| {
            backup_schedule::change(state, Operator, CancelRun {})
        })
        .serve(endpoints::LIST_BACKUPS, |State(state), ()| {
            backup_schedule::snapshots(state, Operator)
        })
        .serve(endpoints::BROWSE_BACKUP, |State(state), JsonBody(body)| async move {
            backup_restores::browse_as(&state, Operator, body).await
        })
        .serve(endpoints::START_RESTORE, |State(state), JsonBody(body)| async move {
            backup_restores::start_as(&state, Operator, body).await
        })
        .serve(endpoints::BROWSE_TARGET, backup::browse_target)
        .serve(endpoints::START_RESTORE_FROM, backup::restore_from)
        .serve(endpoints::LAST_COPIES, backup::last_copies)
        .serve(endpoints::GET_RESTORE, |State(state), Path(id)| async move {
            backup_restores::get_as(&state, Operator, &id).await
        })
        .serve(endpoints::FIND_IN_BACKUPS, |State(state), JsonBody(body)| async move {
            backup_restores::find_as(&state, Operator, body).await
        })
        .serve(endpoints::START_REPAIR, |State(state), ()| async move {
            backup_restores::repair_as(&state, Operator).await
        })
        .serve(endpoints::GET_REPAIR, |State(state), Path(id)| async move {
            backup_restores::get_repair_as(&state, Operator, &id).await
        })
        .serve(endpoints::NEXT_LOST_CHUNKS, backup_repair::next_lost)
        .serve(endpoints::REPLACE_CHUNKS, backup_repair::replace)
}
