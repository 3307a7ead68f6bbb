//! The private socket: what the node's own command line asks of a running node.
//!
//! It stands in the data directory, so that who may open it is for the operating system to say; no
//! token is asked for. Requests and answers are JSON, refusals those of the public API.
//!
//! | call | body | answer |
//! |---|---|---|
//! | `GET /status` | | [`Status`] |
//! | `POST /token` | [`TokenOrder`] | [`Token`] |
//! | `GET /users` | `?tenant=` | `{users: [`[`Person`]`]}` |
//! | `POST /users` | [`NewPerson`] | [`MadePerson`] |
//! | `POST /users/passwd` | [`NewPassword`] | [`SetPassword`] |
//! | `POST /users/reset-second-factor` | `{user, tenant}` | [`Person`] |
//! | `POST /users/role` | [`NewRole`] | [`Person`] |
//! | `POST /users/link` | user, tenant, link | [`AccountLink`] |
//! | `POST /users/link-all` | tenant, link | [`LinkedAccounts`] |
//! | `POST /identity/check` | an identity at a provider | findings about its user and role |
//! | `GET /tenants` | | `{tenants: [`[`TenantLine`]`]}` |
//! | `POST /tenants` | [`NewTenant`] | [`Made`] |
//! | `GET /tenants/deletions` | | [`TenantDeletionList`] |
//! | `POST /tenants/deletions` | tenant, and a request unless it cancels | [`Made`] |
//! | `POST /tenants/status` | `{tenant, is_active}` | [`Made`] |
//! | `POST /tenant-exports`, `/tenant-imports` | as in the public API | [`TenantTransfer`] |
//! | `GET /tenant-transfers` | | [`TenantTransferList`] |
//! | `GET`, `DELETE /tenant-transfers/{id}` | | [`TenantTransfer`] |
//! | `GET /partners` | | `{partners: [`[`PartnerLine`]`]}` |
//! | `POST /partners` | [`NewPartner`] | [`Made`] |
//! | `POST /cluster/join-token` | [`TokenWish`] | [`JoinToken`] |
//! | `POST /cluster/seat` | [`SeatOrder`] | the same |
//! | `POST /cluster/repair-rate` | [`RepairOrder`] | the same |
//! | `POST /cluster/resume` | `{integrations: […]}` | [`PausedIntegrations`] |
//! | `POST /quotas/show` | kind, name, tenant | [`QuotaList`] |
//! | `POST /quotas/set`, `/quotas/remove` | a target, and a limit to set | [`QuotaLine`] |
//! | `POST /scrub` | [`ScrubOrder`] | [`ScrubStep`]; asked again until nothing is left |
//! | `POST /backup/hold` | [`HoldOrder`] | [`Held`] |
//! | `POST /backup/keys` | [`KeysWanted`] | [`BackupKeys`], or `null` without encryption |
//! | `GET /backup/tables` | | bytes, see `raft`'s copy of the tables |
//! | `POST /backup/chunks` | [`ChunksWanted`] | bytes: length, chunk, length, chunk… |
//! | `/backups…` | as `/api/v1/cluster/backups…` | the same |
//! | `GET /encryption` | | [`EncryptionStatus`] |
//! | `POST /encryption/check` | `{all_nodes}` | [`KeyCheck`] |
//! | `POST /encryption/enable`, `…/rotate-root`, `…/rewrap` | `{recovery_key}` | `null` |
//! | `POST /encryption/rotate` | `{tenant}` | `null` |
//! | `POST /keys/rotate` | `?withdraw=` | [`Made`]: signs by a new key from now on; `true` ends |
//! | | | all tokens of the old ones |
//!
//! A tenant or partner is named by its id or its name; the tenant made at the first start is taken
//! where none is named. A user is named by the e-mail address or the id.

mod account_links;
mod backup;
pub(crate) mod backup_restores;
pub(crate) mod backup_schedule;
pub(crate) mod cluster;
pub(crate) mod deletion;
pub mod health;
mod identity;
mod keys;
mod order;
mod people;
mod quota;
pub(crate) mod resume;
mod scrub;
pub(crate) mod status;
pub(crate) mod transfers;

use api_http::layer;
use api_http::request::AdminCall;
use axum::middleware::from_fn_with_state;
use axum::routing::{get, post};
use axum::{Extension, Router};

use crate::state::ApiState;

pub use api_ops::meta::table::restore::Integration;
pub use api_types::v1::account_links::{AccountLink, LinkedAccounts};
pub use api_types::v1::backup_restores::{
    BackupEntryList, BackupRestore, BackupRestoreIssue, BackupRestoreIssueKind,
};
pub use api_types::v1::backups::{
    BackupRun, BackupRunKind, BackupSchedule, BackupSnapshotList, BackupStatus,
};
pub use api_types::v1::cluster::{ClusterHealth, Node, NodeDrives, NodeRole, NodeSeat, NodeState};
pub use api_types::v1::encryption::{EncryptionState, EncryptionStatus};
pub use api_types::v1::jobs::JobStatus;
pub use api_types::v1::restore::PausedIntegrations;
pub use api_types::v1::tenant_deletions::{
    TenantDeletion, TenantDeletionList, TenantDeletionState,
};
pub use api_types::v1::transfers::{TenantTransfer, TenantTransferList, TransferDirection};
pub use backup::{BackupKeys, ChunksWanted, GONE, Held, HoldOrder, KeysWanted, LOST};
pub use cluster::{ClusterLine, JoinToken, NodeLine, RepairOrder, SeatOrder, TokenWish};
pub use keys::KeyCheck;
pub use order::{Token, TokenOrder};
pub use people::{
    Made, MadePerson, NewPartner, NewPassword, NewPerson, NewRole, NewTenant, PartnerLine,
    Partners, Person, SetPassword, TenantLine, Tenants, Users,
};
pub use quota::{QuotaLine, QuotaList};
pub use scrub::{ScrubOrder, ScrubStep};
pub use status::{DriveLine, JobTotals, LoopLine, Member, Status};

/// The routes of the private socket; binding it is the binary's.
pub fn router(state: ApiState) -> Router {
    Router::new()
        .route("/status", get(status::status))
        .route("/token", post(order::token))
        .route("/users", get(people::list_users).post(people::add_user))
        .route("/users/passwd", post(people::set_password))
        .route("/users/reset-second-factor", post(people::reset_second_factor))
        .route("/users/role", post(people::set_role))
        .route("/users/link", post(account_links::link))
        .route("/users/link-all", post(account_links::link_all))
        .route("/identity/check", post(identity::check_account))
        .route("/tenants", get(people::list_tenants).post(people::add_tenant))
        .route("/tenants/deletions", get(deletion::list).post(deletion::change))
        .route("/partners", get(people::list_partners).post(people::add_partner))
        .route("/cluster/join-token", post(cluster::join_token))
        .route("/cluster/seat", post(cluster::set_seat))
        .route("/cluster/repair-rate", post(cluster::set_repair_rate))
        .route("/cluster/resume", post(resume::resume))
        .route("/quotas/show", post(quota::show))
        .route("/quotas/set", post(quota::set))
        .route("/quotas/remove", post(quota::remove))
        .route("/scrub", post(scrub::scrub))
        .route("/backups/entries", post(backup_restores::browse))
        .route("/backups/restores", post(backup_restores::start))
        .route("/backups/restores/{id}", get(backup_restores::get))
        .route("/backup/hold", post(backup::hold))
        .route("/backup/keys", post(backup::keys))
        .route("/backup/tables", get(backup::tables))
        .route("/backup/chunks", post(backup::chunks))
        .route("/keys/rotate", post(order::rotate))
        .merge(keys::routes())
        .merge(backup_schedule::routes())
        .merge(transfers::routes())
        .layer(from_fn_with_state(layer::LayerState::json(&state), layer::around))
        .layer(Extension(AdminCall))
        .with_state(state)
}
