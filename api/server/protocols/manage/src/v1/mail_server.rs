//! The cluster's mail server, for super administrators.

use api_http::error::ApiError;
use api_http::response::Done;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::Call;
use api_ops::mail::{self as stored, MailSecrets, OAuthClient, SmtpAccount, SmtpSecurity};
use api_ops::meta::command::mail::RemoveServer;
use api_types::v1::mail_server::{MailServer, MailServerStatus, SendTestMail, SetMailServer};
use axum::Json;
use axum::extract::State;

use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(routes!(get_mail_server, set_mail_server, delete_mail_server))
        .routes(routes!(send_test_mail))
}

/// Get the mail server
#[route(get, path = "/cluster/mail", tag = "cluster",
    responses((status = 200, description = "How mail is sent.", body = MailServerStatus)))]
async fn get_mail_server(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Json<MailServerStatus>, ApiError> {
    status(&state, &call).await
}

/// Test and set the mail server
///
/// The node sends a test message, and saves the server only if that is accepted. It applies to all
/// nodes and tenants at once. The request is refused while a node has `[mail]` settings.
#[route(put, path = "/cluster/mail", tag = "cluster", request_body = SetMailServer,
    responses((status = 200, description = "How mail is sent.", body = MailServerStatus)))]
async fn set_mail_server(
    State(state): State<ApiState>,
    AuthenticatedJson(call, request): AuthenticatedJson<SetMailServer>,
) -> Result<Json<MailServerStatus>, ApiError> {
    let (server, secrets) = parse(&request)?;
    Box::pin(state.ops.mail().set_server(&call, server, secrets, &request.test_recipient)).await?;
    status(&state, &call).await
}

/// Remove the mail server
///
/// Queued messages wait for the next server. A node's `[mail]` settings are not affected.
#[route(delete, path = "/cluster/mail", tag = "cluster",
    responses((status = 204, description = "No server is saved.")))]
async fn delete_mail_server(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Done, ApiError> {
    state.ops.propose(&call, RemoveServer {}).await?;
    Ok(Done)
}

/// Send a test message
///
/// The node makes one attempt. A failure is a 422 with the mail server's reply.
#[route(post, path = "/cluster/mail/test", tag = "cluster", request_body = SendTestMail,
    responses((status = 204, description = "The mail server accepted the message.")))]
async fn send_test_mail(
    State(state): State<ApiState>,
    AuthenticatedJson(call, request): AuthenticatedJson<SendTestMail>,
) -> Result<Done, ApiError> {
    Box::pin(state.ops.mail().send_test(&call, &request.recipient)).await?;
    Ok(Done)
}

fn parse(request: &SetMailServer) -> Result<(Box<stored::MailServer>, MailSecrets), ApiError> {
    let SetMailServer { server, password, oauth_client_secret, oauth_refresh_token, .. } =
        request.clone();
    let name = server.security.as_deref().unwrap_or("starttls");
    let Some(security) = SmtpSecurity::ALL.into_iter().find(|it| it.name() == name) else {
        return Err(ApiError::invalid("body", &["security"], "must be starttls, tls or none"));
    };
    let (url, id, scope) = (server.oauth_token_url, server.oauth_client_id, server.oauth_scope);
    let oauth_fields = [&url, &id, &scope, &oauth_client_secret, &oauth_refresh_token];
    let uses_oauth = oauth_fields.iter().any(|it| it.is_some());
    if uses_oauth && password.is_some() {
        return Err(ApiError::invalid("body", &["password"], "cannot be combined with OAuth"));
    }
    let (token_url, client_id) = (url.unwrap_or_default(), id.unwrap_or_default());
    let account = SmtpAccount {
        host: server.host,
        port: server.port,
        security,
        ca_certificate: server.ca_certificate,
        username: server.username,
        oauth: uses_oauth.then_some(OAuthClient { token_url, client_id, scope }),
    };
    let (from, public_url) = (server.from, server.public_url);
    let row = stored::MailServer { account, from, public_url, secret: None, refresh_token: None };
    let secret = password.or(oauth_client_secret);
    Ok((Box::new(row), MailSecrets { secret, refresh_token: oauth_refresh_token }))
}

fn present(row: stored::MailServer) -> MailServer {
    let (mut server, account) = (MailServer::default(), row.account);
    server.host = account.host;
    server.port = account.port;
    server.security = Some(account.security.name().to_owned());
    server.username = account.username;
    server.ca_certificate = account.ca_certificate;
    server.from = row.from;
    server.public_url = row.public_url;
    if let Some(oauth) = account.oauth {
        server.oauth_token_url = Some(oauth.token_url);
        server.oauth_client_id = Some(oauth.client_id);
        server.oauth_scope = oauth.scope;
    }
    server
}

async fn status(state: &ApiState, call: &Call) -> Result<Json<MailServerStatus>, ApiError> {
    let found = state.ops.mail().server_status(call).await?;
    let (source, saved_url) = match &found.server {
        _ if found.is_overridden => ("settings", None),
        Some(server) => ("console", server.public_url.clone()),
        None => ("none", None),
    };
    let saved_url = saved_url.filter(|_| !found.is_public_url_fixed);
    let mut status = MailServerStatus::default();
    source.clone_into(&mut status.source);
    status.public_url = saved_url.unwrap_or_else(|| state.public_url.clone());
    status.is_public_url_fixed = found.is_public_url_fixed;
    status.server = found.server.map(present);
    Ok(Json(status))
}
