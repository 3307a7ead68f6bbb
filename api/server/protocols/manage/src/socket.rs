//! The admin socket, through which `scaidrived` commands manage a running node.
//!
//! It is in the data directory, so file permissions control access and no token is needed. Every
//! request has the authority of the operator.
//!
//! Below `/api/v1` it serves the administrative REST routes. [`endpoints`] declares the rest: what
//! is local to a node, or has no REST route. Only those accept names. A tenant or partner is
//! selected by id or name, and the default is the cluster's first. A user is selected by id or
//! e-mail address.

mod antivirus;
mod backup;
mod backup_repair;
mod certificate;
mod clock;
mod cluster;
pub mod endpoints;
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
use axum::extract::State;
use axum::handler::Handler;
use axum::middleware::from_fn_with_state;
use axum::routing::on;
use axum::{Extension, Router};

use self::endpoints::{Endpoint, Input};
use crate::admin::status;
use crate::state::ApiState;
use crate::v1::{self, requester::LocalOperator};

pub use antivirus::{AntivirusStatus, EnableAntivirus, NodeScanner, StartVirusScan};
pub use api_backup::{ManualBackup, ManualReport};
pub use api_ops::antivirus::QUEUED_MAX as SCANS_QUEUED_MAX;
pub use api_ops::meta::table::restore::Integration;
pub use backup::{BackupEvent, BackupRequest, InTarget};
pub use backup_repair::LostBatch;
pub use certificate::{CertificateStatus, IssuedCertificate};
pub use clock::{ClockChange, ResetClock};
pub use keys::{KeyCheck, KeyRequest};
pub use people::{
    AddUserRequest, CreatedUser, InTenant, NamedPartner, NamedUser, NewPassword, NewRole, ObjectId,
    RoleChange, SetPassword, UserLine,
};
pub use quota::{QuotaLine, QuotaList, QuotaSelector};
pub use scrub::{ScrubRequest, ScrubStep};
pub use tokens::{Rotation, Token, TokenRequest};

pub use crate::admin::cluster::{ClusterLine, NodeLine};
pub use crate::admin::health;
pub use crate::admin::status::{DriveLine, JobTotals, LoopLine, Member, Status};
pub use crate::v1::requester::TENANT_HEADER;

/// Returns the socket's routes. They trust every client, so they must never be served over TCP.
pub fn router(state: ApiState) -> Router {
    v1::operator_routes()
        .below("/api/v1")
        .into_router()
        .merge(directory_routes().0)
        .merge(cluster_routes().0)
        .merge(backup_routes().0)
        .layer(from_fn_with_state(layer::LayerState::json(&state), layer::around))
        .layer(Extension(AdminCall))
        .layer(Extension(LocalOperator))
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
        .serve(endpoints::FIND_TENANT, people::find_tenant)
        .serve(endpoints::FIND_PARTNER, people::find_partner)
        .serve(endpoints::FIND_USER, people::find_user)
        .serve(endpoints::CREATE_TOKEN, tokens::token)
        .serve(endpoints::ROTATE_SIGNING_KEY, tokens::rotate)
        .serve(endpoints::ADD_USER, people::add_user)
        .serve(endpoints::INVITE_USER, people::invite_user)
        .serve(endpoints::SET_PASSWORD, people::set_password)
        .serve(endpoints::SET_ROLE, people::set_role)
        .serve(endpoints::CHECK_IDENTITY, identity::check_account)
        .serve(endpoints::SHOW_QUOTAS, quota::show)
        .serve(endpoints::LIST_TENANTS, people::list_tenants)
        .serve(endpoints::CANCEL_TRANSFER, transfers::cancel)
}

fn cluster_routes() -> Routes {
    Routes(Router::new())
        .serve(endpoints::STATUS, |State(state), ()| async move { status::status(&state).await })
        .serve(endpoints::CONFIRM_CLOCK, clock::confirm)
        .serve(endpoints::RESET_CLOCK, clock::reset)
        .serve(endpoints::CERTIFICATE, certificate::show)
        .serve(endpoints::RENEW_CERTIFICATE, certificate::renew)
        .serve(endpoints::ANTIVIRUS, antivirus::show)
        .serve(endpoints::ENABLE_ANTIVIRUS, antivirus::enable)
        .serve(endpoints::DISABLE_ANTIVIRUS, antivirus::disable)
        .serve(endpoints::START_VIRUS_SCAN, antivirus::scan)
        .serve(endpoints::DEMOTE_NODE, cluster::demote)
        .serve(endpoints::FORCE_DRAIN, cluster::force_drain)
        .serve(endpoints::MAY_STOP, |State(state), JsonBody(request)| async move {
            health::may_stop(&state, &request).await
        })
        .serve(endpoints::SCRUB, scrub::scrub)
        .serve(endpoints::CHECK_KEYS, keys::check)
        .serve(endpoints::ENABLE_ENCRYPTION, keys::enable)
        .serve(endpoints::ROTATE_ROOT_KEY, keys::rotate_root)
        .serve(endpoints::REWRAP_ROOT_KEY, keys::rewrap)
}

fn backup_routes() -> Routes {
    Routes(Router::new())
        .serve(endpoints::BACK_UP, backup::back_up)
        .serve(endpoints::BROWSE_TARGET, backup::browse_target)
        .serve(endpoints::START_RESTORE_FROM, backup::restore_from)
        .serve(endpoints::LAST_COPIES, backup::last_copies)
        .serve(endpoints::GET_REPAIR, backup_repair::show)
        .serve(endpoints::NEXT_LOST_CHUNKS, backup_repair::next_lost)
        .serve(endpoints::REPLACE_CHUNKS, backup_repair::replace)
}
