//! Requests that a signed token in their URL authorizes for one file.

use api_http::proxy::ClientAddress;
use api_ops::Call;
use api_ops::editor::EditorGrant;
use api_ops::meta::{Scopes, UserCaller};
use http::header;
use http::request::Parts;

/// Returns a call of the grant's user. `client` names it in the audit log if no credential does.
pub(crate) fn call(parts: &Parts, grant: &EditorGrant, client: &str) -> Call {
    let agent = parts.headers.get(header::USER_AGENT).filter(|agent| !agent.is_empty());
    let agent = agent.and_then(|agent| str::from_utf8(agent.as_bytes()).ok());
    Call::new(UserCaller {
        tenant: grant.tenant,
        user: grant.user,
        scopes: if grant.may_write { Scopes::DEFAULT } else { Scopes::READ_ONLY },
        // Every query and command checks that a credential named here is still valid.
        service_account: Some(grant.credential.map_or(client.to_owned(), |id| id.to_string())),
        ip: ClientAddress::of(&parts.extensions).map(|ip| ip.to_string()),
        user_agent: agent.map(|agent| agent.chars().take(256).collect()),
        password_epoch: grant.password_epoch,
        token: grant.token,
        limit: None,
        delegation: None,
        exchange: None,
        knows_only_paths: false,
        is_importing: false,
    })
}
