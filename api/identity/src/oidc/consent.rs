//! A user's consent to an MCP client. Users of an identity provider give it with their session in
//! the web app, so the provider needs to know nothing about the client.

use api_http::error::ApiError;
use api_http::language::{tr, tr_html};
use api_ops::meta::query::second_factor::require_holder;
use http::{HeaderMap, Uri};
use maud::{Markup, html};
use node_base::{TenantId, UserId};

use crate::issuer::assistant::{Assistant, Redirect};
use crate::session::SessionCookies;
use crate::state::IdentityState;

/// Returns the user of the web app. A consent needs the same rights as any other app password.
pub(super) async fn web_user(
    state: &IdentityState,
    headers: &HeaderMap,
) -> Result<Option<(TenantId, UserId)>, ApiError> {
    let Some(access) = SessionCookies::new(state).access(headers) else { return Ok(None) };
    let caller = match Box::pin(state.identity.authenticate(&access.token)).await {
        Err(error) if error.code.status() == 401 => return Ok(None),
        caller => caller?,
    };
    let call = api_ops::Call::new(caller);
    state.ops.query(&call, |_, viewer| Ok(require_holder(viewer)?)).await?;
    Ok(Some((call.tenant(), call.user())))
}

/// Returns the URL of the web app's sign-in, unless all users sign in with a password.
pub(super) async fn sign_in_url(
    state: &IdentityState,
    request: &Uri,
) -> Result<Option<String>, ApiError> {
    if state.identity.outside().is_none() && !state.identity.has_tenant_providers().await? {
        return Ok(None);
    }
    let back =
        format!("{}/oidc/authorize?{}", state.path_prefix(), request.query().unwrap_or_default());
    let query = serde_urlencoded::to_string([("return_to", back)]).unwrap_or_default();
    Ok(Some(format!("{}/api/v1/auth/session/start?{query}", state.path_prefix())))
}

pub(super) fn form(assistant: &Assistant, redirect: &Redirect, email: &str) -> (Markup, Markup) {
    let host = redirect.host.as_deref().unwrap_or(tr("a program on this computer"));
    let request = tr_html(
        "An application that calls itself {name} wants to search and read all files that {email} \
         can read. It cannot change them.",
        &[("name", html! { b { bdi { (assistant.name) } } }), ("email", html! { b { (email) } })],
    );
    let above = html! {
        p { (request) }
        p { (tr_html("Access goes to {host}.", &[("host", html! { b { (host) } })])) }
        p.muted {
            (tr("ScaiDrive has not verified this application. Allow it only if you have just asked \
                 it to connect. You can revoke it under App passwords on your account page."))
        }
    };
    let fields = html! {
        .actions {
            button name="choice" value="continue" { (tr("Allow")) }
            button.secondary name="choice" value="deny" { (tr("Deny")) }
            button.secondary name="choice" value="other" { (tr("Use another account")) }
        }
    };
    (above, fields)
}
