//! Audit events about sign-ins that no command records.

use std::convert::Infallible;

use api_http::proxy::ClientAddress;
use api_ops::Ops;
use api_ops::audit::NewEvent;
use api_ops::meta::UserCaller;
use api_ops::meta::command::audit::{ClientInfo, Origin};
use api_ops::meta::table::audit::Category;
use axum::extract::FromRequestParts;
use http::header;
use http::request::Parts;
use node_base::{TenantId, UserId};

const USER_AGENT_CHARS_MAX: usize = 256;

/// The address and user agent of a request that is not authenticated yet.
pub struct Client(pub ClientInfo);

impl<S: Sync> FromRequestParts<S> for Client {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Infallible> {
        let agent = parts.headers.get(header::USER_AGENT).and_then(|value| value.to_str().ok());
        Ok(Self(ClientInfo {
            ip: ClientAddress::of(&parts.extensions).map(|ip| ip.to_string()),
            user_agent: agent.map(|agent| agent.chars().take(USER_AGENT_CHARS_MAX).collect()),
        }))
    }
}

/// Records a browser's sign-in at an external identity provider.
pub(crate) fn record_external(ops: &Ops, caller: &UserCaller, client: ClientInfo) {
    let event = NewEvent::info(Category::Authentication, "user.signed_in", caller.user);
    let origin = Origin::of_sign_in(caller.user, true, client);
    ops.audit().record_event(caller.tenant, origin, event.with("method", "identity_provider"));
}

/// Records that an attempt to sign in was refused without checking its password.
pub(crate) fn record_throttled(ops: &Ops, (tenant, user): (TenantId, UserId), client: &ClientInfo) {
    let action = "user.sign_in_throttled";
    if ops.audit().is_first_this_minute(&(action, user)) {
        let event = NewEvent::warning(Category::Security, action, user);
        ops.audit().record_event(tenant, Origin::of_sign_in(user, false, client.clone()), event);
    }
}

/// Records that a password was not sent to the user's directory, because it may be meant for
/// another tenant. The event does not name that tenant.
pub(crate) fn record_contested(ops: &Ops, (tenant, user): (TenantId, UserId), client: &ClientInfo) {
    let action = "user.directory_sign_in_refused";
    if !ops.audit().is_first_this_minute(&(action, user)) {
        return;
    }
    let reason = "another tenant may use this address too; ask a super administrator to assign \
                  its domain to this tenant under Tenants > Single sign-on";
    tracing::warn!(%tenant, %user, "refused a directory sign-in, because {reason}");
    let event = NewEvent::warning(Category::Authentication, action, user).with("reason", reason);
    ops.audit().record_event(tenant, Origin::of_sign_in(user, false, client.clone()), event);
}
