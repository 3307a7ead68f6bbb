//! The authorization code flow with PKCE (RFC 6749 4.1, RFC 7636, OpenID Connect Core 3.1).
//!
//! The browser is redirected only to a URI that is allowed for the client.

use api_http::error::ApiError;
use api_http::extract::{Query, read_form};
use api_http::language::{tr, tr_html, tr_with};
use api_http::page::{alert, hidden};
use api_ops::meta::command::audit::ClientInfo;
use api_ops::meta::table::identity::GrantKind;
use api_ops::meta::{Refusal, Scope, Scopes};
use axum::body::Body;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use http::{HeaderMap, HeaderValue, StatusCode, Uri, header};
use maud::{Markup, html};
use node_base::{TenantId, UserId};
use serde::Deserialize;

use super::consent;
use super::folder_list::FolderList;
use super::form::{
    self, CsrfToken, FormPage, SignInForm, begin_session, error_page, own, session_of,
};
use super::sign_in::{self, Progress, Submission};
use crate::auth::DESKTOP_PATH_PREFIX;
use crate::issuer::assistant::{Access, Assistant, Redirect, document_url, is_own_resource};
use crate::issuer::client_documents::DocumentError;
use crate::issuer::{CALLBACK_PATH, CLIENT_ID, OwnIssuer, grant};
use crate::sign_in_audit::Client;
use crate::state::IdentityState;

/// The parameters of an authorization request.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
pub(super) struct Request {
    response_type: String,
    client_id: String,
    redirect_uri: String,
    scope: String,
    state: String,
    nonce: String,
    code_challenge: String,
    code_challenge_method: String,
    prompt: String,
    login_hint: String,
    /// RFC 8707.
    resource: String,
}

/// Where the sign-in starts, if a link from a mail has led here.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Start {
    purpose: String,
    tenant: String,
    key: String,
}

/// The request's parameters together with the user's input.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct SubmittedForm {
    #[serde(flatten)]
    request: Request,
    csrf: String,
    #[serde(flatten)]
    sign_in: Submission,
    /// `continue` as the signed-in user, `write` to let an assistant write too, `other` or `deny`.
    choice: String,
    /// The id of the share or folder to which an assistant is limited; empty for none.
    folder: String,
    /// The button of the folder list that was pressed.
    open: String,
}

enum RequestError {
    /// Shown on a page, because no redirect URI is trusted.
    Page(&'static str),
    /// An OAuth error code and description for the client.
    Client(&'static str, &'static str),
}

impl RequestError {
    fn unknown_client() -> Self {
        Self::Page(tr("The application that sent you here is not registered (unknown client_id)."))
    }

    fn forbidden_redirect() -> Self {
        Self::Page(tr(
            "The application that sent you here uses a redirect_uri that is not allowed.",
        ))
    }
}

impl From<DocumentError> for RequestError {
    fn from(error: DocumentError) -> Self {
        match error {
            DocumentError::Invalid(cause) => Self::Client("invalid_client", cause),
            DocumentError::Throttled => {
                Self::Page(tr("You have tried to connect too often. Try again later."))
            }
            DocumentError::Unavailable => Self::Page(tr(
                "The application's description could not be loaded. Try again later, or ask your \
                 administrator to check the server log.",
            )),
        }
    }
}

impl Request {
    /// Returns the MCP client that makes the request, or `None` for our own client. A client with
    /// a metadata document gets no redirect before this has succeeded.
    async fn assistant(
        &self,
        state: &IdentityState,
        issuer: &OwnIssuer,
        user: UserId,
    ) -> Result<Option<(Assistant, Redirect)>, RequestError> {
        if self.client_id == CLIENT_ID {
            return Ok(None);
        }
        let assistant = match (Assistant::parse(&self.client_id), &issuer.client_documents) {
            (Some(registered), _) => registered,
            (None, Some(documents)) => {
                documents.load(&self.client_id, user, state.ops.world.wall()).await?
            }
            (None, None) => return Err(RequestError::unknown_client()),
        };
        let redirect =
            assistant.redirect(&self.redirect_uri).ok_or_else(RequestError::forbidden_redirect)?;
        Ok(Some((assistant, redirect)))
    }

    /// A client that names only `files:read` is offered nothing more.
    fn allows_writing(&self) -> bool {
        Scopes::parse(&self.scope).is_none_or(|scopes| scopes.contains(Scope::FilesWrite))
    }

    /// The web app keeps a session of its own. One at the issuer would outlive its sign-out.
    fn is_for_web_app(&self) -> bool {
        self.redirect_uri == CALLBACK_PATH
    }

    fn check(&self, issuer: &OwnIssuer) -> Result<(), RequestError> {
        let is_ours = self.client_id == CLIENT_ID;
        let is_allowed = if is_ours {
            is_allowed_redirect(&self.redirect_uri, &issuer.callback_url())
        } else if let Some(assistant) = Assistant::parse(&self.client_id) {
            assistant.redirect(&self.redirect_uri).is_some()
        } else if issuer.client_documents.is_some() && document_url(&self.client_id).is_some() {
            Redirect::parse(&self.redirect_uri).is_some()
        } else {
            return Err(RequestError::unknown_client());
        };
        if !is_allowed {
            return Err(RequestError::forbidden_redirect());
        }
        if !is_ours && !is_own_resource(&issuer.public_url, &self.resource) {
            return Err(RequestError::Page(tr(
                "The application requests access to another server (invalid resource).",
            )));
        }
        if self.response_type != "code" {
            return Err(RequestError::Client(
                "unsupported_response_type",
                "response_type must be code",
            ));
        }
        let plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
        let challenge = &self.code_challenge;
        if self.code_challenge_method != "S256"
            || challenge.len() != 43
            || !challenge.bytes().all(plain)
        {
            return Err(RequestError::Client("invalid_request", "PKCE with S256 is required"));
        }
        let lengths = [self.scope.len(), self.state.len(), self.nonce.len()];
        if lengths.into_iter().any(|length| length > 2_048) {
            return Err(RequestError::Client(
                "invalid_request",
                "scope, state and nonce must each be at most 2048 bytes",
            ));
        }
        Ok(())
    }

    /// Returns the parameters as hidden form fields.
    fn fields(&self) -> Markup {
        let fields = [
            ("response_type", &self.response_type),
            ("client_id", &self.client_id),
            ("redirect_uri", &self.redirect_uri),
            ("scope", &self.scope),
            ("state", &self.state),
            ("nonce", &self.nonce),
            ("code_challenge", &self.code_challenge),
            ("code_challenge_method", &self.code_challenge_method),
        ];
        html! { @for (name, value) in fields { (hidden(name, value)) } }
    }

    /// Sends the browser back to the client.
    fn redirect(&self, issuer: &OwnIssuer, pairs: &[(&str, &str)]) -> Response {
        let state = (!self.state.is_empty()).then_some(("state", self.state.as_str()));
        let own = [("iss", issuer.issuer())];
        let pairs: Vec<(&str, &str)> = pairs.iter().copied().chain(state).chain(own).collect();
        let query = serde_urlencoded::to_string(pairs).unwrap_or_default();
        let join = if self.redirect_uri.contains('?') { '&' } else { '?' };
        let is_path = self.redirect_uri == CALLBACK_PATH;
        let prefix = if is_path { api_http::proxy::path_prefix(&issuer.public_url) } else { "" };
        let Ok(location) =
            HeaderValue::from_str(&format!("{prefix}{}{join}{query}", self.redirect_uri))
        else {
            return error_page(StatusCode::BAD_REQUEST, tr("The redirect_uri is not a valid URL."));
        };
        let headers = [(header::LOCATION, location)];
        (StatusCode::SEE_OTHER, headers, [(header::CACHE_CONTROL, "no-store")]).into_response()
    }

    /// Returns the redirect's origin, for `form-action` in the content security policy.
    fn origin(&self) -> String {
        if self.client_id != CLIENT_ID {
            // Browsers also apply the policy to the redirects that the client's own site sends.
            let scheme = self.redirect_uri.split(':').next().unwrap_or_default();
            return format!("{scheme}: https:");
        }
        let uri: Option<Uri> = self.redirect_uri.parse().ok();
        let authority = uri.as_ref().and_then(|uri| uri.authority());
        let scheme = uri.as_ref().and_then(|uri| uri.scheme_str()).unwrap_or("http");
        authority.map(|authority| format!("{scheme}://{authority}")).unwrap_or_default()
    }
}

/// Allows our own pages, and loopback URIs with any port (RFC 8252, 7.3).
fn is_allowed_redirect(address: &str, own: &str) -> bool {
    if address == own || address == CALLBACK_PATH {
        return true;
    }
    // Rejects characters that browsers and servers parse differently.
    let plain = |byte: u8| byte.is_ascii_graphic() && !b"\\#@\"'<>^`{|}".contains(&byte);
    if address.len() > 512 || !address.bytes().all(plain) {
        return false;
    }
    let Ok(uri) = address.parse::<Uri>() else { return false };
    uri.scheme_str() == Some("http")
        && matches!(uri.host(), Some("127.0.0.1" | "[::1]" | "localhost"))
// A tenant's provider would receive this code (RFC 9700, 4.4).
&& !uri.path().starts_with(DESKTOP_PATH_PREFIX)
}

fn error_response(issuer: &OwnIssuer, request: &Request, error: &RequestError) -> Response {
    match error {
        RequestError::Page(message) => error_page(StatusCode::BAD_REQUEST, message),
        // Anyone can register an address, so only the user's own choice leads there.
        RequestError::Client(_, description) if request.client_id != CLIENT_ID => {
            let message = tr_with(
                "The application's request is invalid: {cause}.",
                &[("cause", description)],
            );
            error_page(StatusCode::BAD_REQUEST, &message)
        }
        RequestError::Client(error, description) => {
            request.redirect(issuer, &[("error", error), ("error_description", description)])
        }
    }
}

/// Returns the signed-in user who may answer a request.
async fn user_of(
    state: &IdentityState,
    request: &Request,
    headers: &HeaderMap,
) -> Result<Option<(TenantId, UserId)>, ApiError> {
    match session_of(state, headers).await? {
        None if request.client_id != CLIENT_ID => consent::web_user(state, headers).await,
        user => Ok(user),
    }
}

/// `GET /oidc/authorize`.
pub(super) async fn show_form(
    State(state): State<IdentityState>,
    headers: HeaderMap,
    uri: Uri,
    query: Result<Query<Request>, ApiError>,
    start: Result<Query<Start>, ApiError>,
) -> Result<Response, ApiError> {
    let issuer = own(&state)?;
    let Ok(Query(request)) = query else {
        return Ok(error_page(
            StatusCode::BAD_REQUEST,
            tr("This sign-in link is invalid. Start the sign-in again from your application."),
        ));
    };
    if let Err(error) = request.check(issuer) {
        return Ok(error_response(issuer, &request, &error));
    }
    let signed_in =
        user_of(&state, &request, &headers).await?.filter(|_| !request.is_for_web_app());
    if signed_in.is_none()
        && request.client_id != CLIENT_ID
        && let Some(url) = consent::sign_in_url(&state, &uri).await?
    {
        return Ok((StatusCode::SEE_OTHER, [(header::LOCATION, url)]).into_response());
    }
    match (signed_in, request.prompt.as_str()) {
        (Some(user), "" | "consent" | "select_account") => {
            confirm_page(&state, issuer, &request, user, None).await
        }
        (_, "none") if request.client_id != CLIENT_ID => Ok(error_page(
            StatusCode::BAD_REQUEST,
            tr("An assistant cannot connect without asking you."),
        )),
        (None, "none") => Ok(request.redirect(issuer, &[("error", "login_required")])),
        // The user must confirm, because any local program can send this request.
        (Some(_), "none") => Ok(request.redirect(issuer, &[("error", "interaction_required")])),
        _ => {
            let Start { purpose, tenant, key } = start.map(|Query(it)| it).unwrap_or_default();
            let form = Submission::starting(&request.login_hint, &purpose, &tenant, &key);
            let (status, above, fields) = sign_in::show(&state, &form, StatusCode::OK, "").await?;
            Ok(form_page(&state, issuer, &request, status, (&above, &fields)))
        }
    }
}

fn form_page(
    state: &IdentityState,
    issuer: &OwnIssuer,
    request: &Request,
    status: StatusCode,
    (above, fields): (&Markup, &Markup),
) -> Response {
    let page = FormPage {
        title: tr("Sign in"),
        heading: if request.client_id == CLIENT_ID {
            tr("Sign in to ScaiDrive")
        } else {
            tr("Connect an assistant")
        },
        action: "/oidc/authorize",
        origin: &request.origin(),
    };
    page.show(state, issuer, status, (above, &html! { (request.fields()) (fields) }))
}

fn sign_in_page(
    state: &IdentityState,
    issuer: &OwnIssuer,
    request: &Request,
    status: StatusCode,
    form: &SignInForm<'_>,
) -> Response {
    let fields = form.fields();
    form_page(state, issuer, request, status, (&alert(form.error), &fields))
}

/// `open` is the position in an assistant's folder list, once the user has used it.
async fn confirm_page(
    state: &IdentityState,
    issuer: &OwnIssuer,
    request: &Request,
    ids: (TenantId, UserId),
    open: Option<&str>,
) -> Result<Response, ApiError> {
    let Some(user) = grant::active_user(&state.ops, ids).await? else {
        return Ok(sign_in_page(state, issuer, request, StatusCode::OK, &SignInForm::default()));
    };
    let assistant = match request.assistant(state, issuer, ids.1).await {
        Ok(assistant) => assistant,
        Err(error) => return Ok(error_response(issuer, request, &error)),
    };
    if let Some((assistant, redirect)) = assistant {
        let folders = Box::pin(FolderList::load(&state.ops, ids, open)).await?;
        let above = consent::introduction(&assistant, &redirect, &user.email);
        let fields = consent::fields(&folders, request.allows_writing());
        return Ok(form_page(state, issuer, request, StatusCode::OK, (&above, &fields)));
    }
    let email = [("email", html! { b { (user.email) } })];
    let above = html! {
        p { (tr_html("An application on this computer requests access as {email}.", &email)) }
    };
    let fields = html! {
        .actions {
            button name="choice" value="continue" { (tr("Continue")) }
            button.secondary name="choice" value="other" { (tr("Use another account")) }
        }
    };
    Ok(form_page(state, issuer, request, StatusCode::OK, (&above, &fields)))
}

/// `POST /oidc/authorize`.
pub(super) async fn submit(
    State(state): State<IdentityState>,
    Client(client): Client,
    headers: HeaderMap,
    body: Body,
) -> Result<Response, ApiError> {
    let issuer = own(&state)?;
    let Some(submitted) = read_form::<SubmittedForm>(&headers, body).await? else {
        return Ok(form::invalid_form_page());
    };
    let request = submitted.request.clone();
    if let Err(error) = request.check(issuer) {
        return Ok(error_response(issuer, &request, &error));
    }
    if !CsrfToken::is_valid(&headers, &submitted.csrf) {
        let again = tr("This page has expired. Please try again.");
        let form = sign_in::show(&state, &submitted.sign_in, StatusCode::FORBIDDEN, again);
        let (status, above, fields) = form.await?;
        return Ok(form_page(&state, issuer, &request, status, (&above, &fields)));
    }
    match submitted.choice.as_str() {
        choice if matches!(choice, "continue" | "write") || !submitted.open.is_empty() => {
            Box::pin(submit_as_user(&state, issuer, &submitted, &headers, &client)).await
        }
        "other" => {
            Ok(sign_in_page(&state, issuer, &request, StatusCode::OK, &SignInForm::default()))
        }
        "deny" => Box::pin(deny(&state, issuer, &request, &headers)).await,
        _ => match sign_in::advance(&state, &client, &submitted.sign_in).await? {
            Progress::SignedIn(known) => {
                let mut response = if request.client_id == CLIENT_ID {
                    finish(&state, issuer, &request, (known.user, Access::ReadAll), &client).await?
                } else {
                    confirm_page(&state, issuer, &request, known.user, None).await?
                };
                if !request.is_for_web_app() {
                    begin_session(&state, issuer, known.user, &mut response).await?;
                }
                known.require_current(&state.ops).await?;
                Ok(response)
            }
            Progress::Form { status, above, fields } => {
                Ok(form_page(&state, issuer, &request, status, (&above, &fields)))
            }
        },
    }
}

async fn deny(
    state: &IdentityState,
    issuer: &OwnIssuer,
    request: &Request,
    headers: &HeaderMap,
) -> Result<Response, ApiError> {
    if document_url(&request.client_id).is_some() {
        let Some((_, user)) = user_of(state, request, headers).await? else {
            return Ok(sign_in_page(
                state,
                issuer,
                request,
                StatusCode::OK,
                &SignInForm::default(),
            ));
        };
        if let Err(error) = request.assistant(state, issuer, user).await {
            return Ok(error_response(issuer, request, &error));
        }
    }
    Ok(request.redirect(issuer, &[("error", "access_denied")]))
}

/// Handles the buttons that need a signed-in user.
async fn submit_as_user(
    state: &IdentityState,
    issuer: &OwnIssuer,
    submitted: &SubmittedForm,
    headers: &HeaderMap,
    client: &ClientInfo,
) -> Result<Response, ApiError> {
    let request = &submitted.request;
    let Some(user) = user_of(state, request, headers).await? else {
        return Ok(sign_in_page(state, issuer, request, StatusCode::OK, &SignInForm::default()));
    };
    if !submitted.open.is_empty() {
        return confirm_page(state, issuer, request, user, Some(&submitted.open)).await;
    }
    let writes = submitted.choice == "write";
    let access = consent::access(&submitted.folder, writes);
    let Some(access) = access.filter(|_| !writes || request.allows_writing()) else {
        let invalid = tr("The form is invalid. Reload the page and try again.");
        return Ok(error_page(StatusCode::BAD_REQUEST, invalid));
    };
    let response = finish(state, issuer, request, (user, access), client).await?;
    // A password reset in between has ended the session, but not the new code.
    user_of(state, request, headers).await?.ok_or(Refusal::PasswordChanged)?;
    Ok(response)
}

async fn finish(
    state: &IdentityState,
    issuer: &OwnIssuer,
    request: &Request,
    (user, access): ((TenantId, UserId), Access),
    client: &ClientInfo,
) -> Result<Response, ApiError> {
    let kind = GrantKind::Code {
        redirect_uri: request.redirect_uri.clone(),
        challenge: Some(request.code_challenge.clone()),
        nonce: (!request.nonce.is_empty()).then(|| request.nonce.clone()),
    };
    let scope = match request.assistant(state, issuer, user.1).await {
        Ok(Some((assistant, redirect))) => {
            let consent = assistant.consent(&state.ops, user, (&redirect, access), client);
            Box::pin(consent).await?.to_string()
        }
        Ok(None) => request.scope.clone(),
        Err(error) => return Ok(error_response(issuer, request, &error)),
    };
    let code = grant::issue_code(&state.ops, kind, (&request.client_id, &scope), user).await?;
    Ok(request.redirect(issuer, &[("code", &code)]))
}

#[cfg(test)]
mod tests {
    use super::is_allowed_redirect;

    #[test]
    fn redirects_go_only_to_loopback_or_our_own_page() {
        let own = "https://drive.example.com/api/v1/auth/callback";
        for address in [
            own,
            "http://127.0.0.1:49152/callback",
            "http://127.0.0.1/",
            "http://[::1]:1/x?y=z",
            "http://localhost:8080/cb",
        ] {
            assert!(is_allowed_redirect(address, own), "{address}");
        }
        for address in [
            "",
            "https://drive.example.com/api/v1/auth/callback/",
            "https://127.0.0.1/callback",
            "http://127.0.0.1@example.com/",
            "http://127.0.0.1.example.com/",
            "http://127.0.0.1\\@example.com/",
            "http://127.0.0.2/",
            "http://example.com/#127.0.0.1",
            "http://localhost:80/#x",
            "http://localhost:80/\r\nSet-Cookie: a=b",
            "javascript:alert(1)",
            "//127.0.0.1/",
            "127.0.0.1",
        ] {
            assert!(!is_allowed_redirect(address, own), "{address}");
        }
    }
}
