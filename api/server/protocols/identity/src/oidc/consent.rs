//! A user's consent to an MCP client. Users of an identity provider give it with their session in
//! the web app, so the provider needs to know nothing about the client.

use api_http::error::ApiError;
use api_http::language::{tr, tr_html};
use api_http::page::hidden;
use api_ops::meta::query::second_factor::require_holder;
use http::{HeaderMap, Uri};
use maud::{Markup, html};
use node_base::{TenantId, UserId};

use super::folder_list::{FolderList, parse_folder};
use crate::issuer::assistant::{Access, Assistant, Redirect, document_url};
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
    if state.identity.default_provider().is_none() && !state.identity.has_tenant_providers().await?
    {
        return Ok(None);
    }
    let back =
        format!("{}/oidc/authorize?{}", state.path_prefix(), request.query().unwrap_or_default());
    let query = serde_urlencoded::to_string([("return_to", back)]).unwrap_or_default();
    Ok(Some(format!("{}/api/v1/auth/session/start?{query}", state.path_prefix())))
}

/// Returns what the form allows, or `None` if it is invalid. Writing needs a folder.
pub(super) fn access(folder: &str, writes: bool) -> Option<Access> {
    match (folder, writes) {
        ("", false) => Some(Access::ReadAll),
        (_, false) => parse_folder(folder).map(Access::Read),
        (_, true) => parse_folder(folder).map(Access::Write),
    }
}

pub(super) fn introduction(assistant: &Assistant, redirect: &Redirect, email: &str) -> Markup {
    let host = redirect.host.as_deref().unwrap_or(tr("a program on this computer"));
    let request = tr_html(
        "An application that calls itself {name} wants access to the files of {email}.",
        &[("name", html! { b { bdi { (assistant.name) } } }), ("email", html! { b { (email) } })],
    );
    let source = document_url(&assistant.id).map(|url| html! { b { (url.authority()) } });
    html! {
        p { (request) }
        @if let Some(host) = source {
            p { (tr_html("Its description comes from {host}.", &[("host", host)])) }
        }
        p { (tr_html("Access goes to {host}.", &[("host", html! { b { (host) } })])) }
        p.muted {
            (tr("ScaiDrive has not verified this application. Allow it only if you have just asked \
                 it to connect. You can revoke it under App passwords on your account page."))
        }
    }
}

/// Reading and writing have a button each, so that neither is granted by a default.
pub(super) fn fields(folders: &FolderList, is_writing_requested: bool) -> Markup {
    let chosen = folders.chosen.as_ref();
    let offers_writing = is_writing_requested && chosen.is_some_and(|folder| folder.is_writable);
    let reading = match chosen {
        Some(folder) => tr_html(
            "It can search and read the files in {folder}.",
            &[("folder", html! { b { bdi { (folder.path) } } })],
        ),
        None => html! { (tr("It can search and read all files that you can read.")) },
    };
    let writing = if offers_writing {
        tr("If you allow it, it can also create, change, move and rename files in this folder. It \
            cannot delete them, and you can undo every change.")
    } else if is_writing_requested {
        tr("To let it change files, choose a folder in which you can write.")
    } else {
        tr("It cannot change files.")
    };
    html! {
        @if let Some(folder) = chosen { (hidden("folder", &folder.id)) }
        h2 { (tr("Reading")) }
        p { (reading) }
        (folders.markup())
        h2 { (tr("Writing")) }
        p { (writing) }
        .actions {
            button name="choice" value="continue" { (tr("Allow reading")) }
            @if offers_writing {
                button name="choice" value="write" { (tr("Allow reading and writing")) }
            }
            button.secondary name="choice" value="deny" { (tr("Deny")) }
            button.secondary name="choice" value="other" { (tr("Use another account")) }
        }
    }
}
