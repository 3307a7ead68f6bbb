//! Exchanges authorization codes, refresh tokens and device codes for tokens (RFC 6749, 7636,
//! 8628).
//!
//! A grant can be redeemed once. Reusing a code or refresh token suggests theft, and revokes its
//! family: all tokens that descend from the same sign-in.

use api_http::error::ApiError;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::identity::family_of;
use api_ops::meta::table::identity::{Grant, GrantKind};
use api_ops::meta::table::people::{AdminRole, User, UserStatus};
use api_ops::meta::table::session::id_of;
use api_ops::meta::{Refusal, Scopes, UserCaller, command, query};
use api_ops::{OpError, Ops};
use api_types::v1::auth::{TokenRefusal, TokenRequest, Tokens};
use axum::Json;
use axum::response::{IntoResponse, Response};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use http::{StatusCode, header};
use node_base::{Duration, Sha256, TenantId, Timestamp, UserId};

use super::assistant::{self, is_assistant_id};
use super::{
    CLIENT_ID, MintError, OwnIssuer, encode_secret, narrowed, scope_text, scopes_of, secret,
};

const ACCESS_LIFETIME: Duration = Duration::from_secs(3_600);
/// How long an unused refresh token is valid.
const REFRESH_LIFETIME: Duration = Duration::from_secs(30 * 24 * 3_600);
const CODE_LIFETIME: Duration = Duration::from_secs(60);
const REDEEM_ATTEMPTS: usize = 3;

pub const DEVICE_GRANT: &str = "urn:ietf:params:oauth:grant-type:device_code";

/// An OAuth error response (RFC 6749, 5.2).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OAuthError {
    pub error: &'static str,
    pub description: &'static str,
}

impl OAuthError {
    /// The body of a request to a token endpoint cannot be parsed.
    pub const MALFORMED_FORM: Self = Self::new(
        "invalid_request",
        "send a URL-encoded form with grant_type and no repeated field; expires_in, if present, \
         must be a number of seconds",
    );

    pub const fn new(error: &'static str, description: &'static str) -> Self {
        Self { error, description }
    }
}

impl IntoResponse for OAuthError {
    fn into_response(self) -> Response {
        let unknown_client = self.error == "invalid_client";
        let status =
            if unknown_client { StatusCode::UNAUTHORIZED } else { StatusCode::BAD_REQUEST };
        let error_description = Some(self.description.to_owned());
        let body = TokenRefusal { error: self.error.to_owned(), error_description };
        (status, [(header::CACHE_CONTROL, "no-store")], Json(body)).into_response()
    }
}

#[derive(Debug)]
pub enum ExchangeError {
    Refused(OAuthError),
    Failed(ApiError),
}

impl From<OAuthError> for ExchangeError {
    fn from(error: OAuthError) -> Self {
        Self::Refused(error)
    }
}

impl From<OpError> for ExchangeError {
    fn from(error: OpError) -> Self {
        match error {
            OpError::Refused(_) => INVALID.into(),
            error => Self::Failed(error.into()),
        }
    }
}

impl From<MintError> for ExchangeError {
    fn from(error: MintError) -> Self {
        Self::Failed(error.into())
    }
}

impl IntoResponse for ExchangeError {
    fn into_response(self) -> Response {
        match self {
            Self::Refused(error) => error.into_response(),
            Self::Failed(error) => error.into_response(),
        }
    }
}

const INVALID: OAuthError = OAuthError::new(
    "invalid_grant",
    "the code or refresh token is invalid, expired or already used; sign in again",
);

/// Exchanges a grant for tokens. A refresh that is retried with the same idempotency `key` returns
/// the same new refresh token, and does not count as reuse.
///
/// # Errors
/// If the grant is invalid, or the cluster is unavailable.
pub async fn exchange(
    issuer: &OwnIssuer,
    ops: &Ops,
    request: &TokenRequest,
    key: Option<&str>,
) -> Result<Tokens, ExchangeError> {
    if client_of(request) != CLIENT_ID && !is_assistant_id(client_of(request)) {
        return Err(OAuthError::new("invalid_client", "the client_id is unknown").into());
    }
    match request.grant_type.as_str() {
        "authorization_code" => by_code(issuer, ops, request).await,
        "refresh_token" => by_refresh(issuer, ops, request, key).await,
        DEVICE_GRANT => by_device(issuer, ops, request).await,
        _ => Err(OAuthError::new("unsupported_grant_type", "grant_type is not supported").into()),
    }
}

fn client_of(request: &TokenRequest) -> &str {
    request.client_id.as_deref().unwrap_or(CLIENT_ID)
}

fn required<'a>(value: &'a Option<String>, what: &'static str) -> Result<&'a str, OAuthError> {
    value.as_deref().ok_or(OAuthError::new("invalid_request", what))
}

fn hash(secret: &str) -> Sha256 {
    node_base::sha256(secret.as_bytes())
}

/// Consumes a grant, and stores a refresh token under the hash `replacement`.
async fn redeem(
    ops: &Ops,
    client: &str,
    secret: Sha256,
    replacement: Sha256,
) -> Result<Grant, OpError> {
    let (client_id, replacement) = (client.to_owned(), Some(replacement));
    let command = command::identity::TakeGrant { secret, client_id, replacement };
    // No grant means that the secret was used twice, which revoked all that came from it.
    ops.propose_as_node(command).await?.ok_or_else(|| Refusal::NotFound(ResourceKind::Grant).into())
}

/// Retries if the outcome is unknown, as after a leader change. The identical command is
/// idempotent, whereas a retry by the client could count as reuse.
async fn redeem_refresh_token(
    ops: &Ops,
    client: &str,
    secret: Sha256,
    replacement: Sha256,
) -> Result<Grant, OpError> {
    for _ in 1..REDEEM_ATTEMPTS {
        match redeem(ops, client, secret, replacement).await {
            // The attempt may have been committed.
            Err(OpError::Unknown | OpError::Unavailable { .. }) => {}
            result => return result,
        }
    }
    redeem(ops, client, secret, replacement).await
}

async fn find_grant(ops: &Ops, secret: Sha256) -> Result<Option<Grant>, OpError> {
    ops.read_linearizable(move |tables| query::directory::stored_grant(tables, secret)).await
}

async fn by_code(
    issuer: &OwnIssuer,
    ops: &Ops,
    request: &TokenRequest,
) -> Result<Tokens, ExchangeError> {
    let code = hash(required(&request.code, "code is missing")?);
    let verifier = required(&request.code_verifier, "code_verifier is missing: PKCE is required")?;
    let at = required(&request.redirect_uri, "redirect_uri is missing")?;
    let kind = find_grant(ops, code).await?.map(|grant| grant.kind);
    if !matches!(kind, Some(GrantKind::Code { .. } | GrantKind::Spent { .. })) {
        return Err(INVALID.into());
    }
    let (refresh, replacement) = secret(ops);
    let grant = redeem(ops, client_of(request), code, replacement).await?;
    let GrantKind::Code { redirect_uri, challenge, nonce } = &grant.kind else {
        return Err(INVALID.into());
    };
    let proof = URL_SAFE_NO_PAD.encode(hash(verifier).0);
    if challenge.as_deref() != Some(proof.as_str()) || redirect_uri != at {
        return Err(INVALID.into());
    }
    let user = grant.user.ok_or(INVALID)?;
    let issued = tokens(
        issuer,
        ops,
        user,
        ScopeRequest::of(&grant),
        nonce.as_deref(),
        (refresh, family_of(replacement)),
    )
    .await?;
    // After a password reset in between, the access token would have the new epoch. Signing it has
    // then seen the reset on this replica, which also removed the refresh token.
    let stored = ops.read_local(move |tables| query::directory::stored_grant(tables, replacement));
    stored.await?.ok_or(INVALID)?;
    Ok(issued)
}

async fn by_device(
    issuer: &OwnIssuer,
    ops: &Ops,
    request: &TokenRequest,
) -> Result<Tokens, ExchangeError> {
    let code = hash(required(&request.device_code, "device_code is missing")?);
    let grant = find_grant(ops, code).await?.ok_or(INVALID)?;
    let GrantKind::Device { denied, .. } = grant.kind else { return Err(INVALID.into()) };
    if denied {
        return Err(OAuthError::new("access_denied", "the user denied the request").into());
    }
    if ops.world.wall() >= grant.expires_at {
        return Err(
            OAuthError::new("expired_token", "the device code has expired; sign in again").into()
        );
    }
    let Some(user) = grant.user else {
        return Err(OAuthError::new(
            "authorization_pending",
            "the user has not confirmed the code yet",
        )
        .into());
    };
    let (refresh, replacement) = secret(ops);
    // Redeem last, so that after a failure the device can retry with the same code.
    let issued = tokens(
        issuer,
        ops,
        user,
        ScopeRequest::of(&grant),
        None,
        (refresh, family_of(replacement)),
    )
    .await?;
    redeem(ops, client_of(request), code, replacement).await?;
    Ok(issued)
}

async fn by_refresh(
    issuer: &OwnIssuer,
    ops: &Ops,
    request: &TokenRequest,
    key: Option<&str>,
) -> Result<Tokens, ExchangeError> {
    let token = required(&request.refresh_token, "refresh_token is missing")?;
    let old = hash(token);
    let grant = find_grant(ops, old).await?.ok_or(INVALID)?;
    let GrantKind::Refresh { used, family } = grant.kind else { return Err(INVALID.into()) };
    let (refresh, replacement) = match key {
        Some(key) => {
            let input = format!("refresh token {token} {key}");
            encode_secret(ops.cluster().derive_secret(input.as_bytes()).await?.0)
        }
        None => secret(ops),
    };
    if used {
        // Succeeds for the retry of a lost response. Any other reuse revokes the family.
        redeem(ops, client_of(request), old, replacement).await?;
    }
    let user = grant.user.ok_or(INVALID)?;
    // The last export of a moving tenant has this token, so the client must keep it.
    if ops.read_local(move |tables| query::transfer::is_suspended(tables, user.0)).await? {
        return Err(ExchangeError::Failed(Refusal::Suspended.into()));
    }
    let wanted = ScopeRequest { requested: request.scope.as_deref(), ..ScopeRequest::of(&grant) };
    // Redeem last, so that after a failure the client can retry with the same token.
    let issued = tokens(issuer, ops, user, wanted, None, (refresh, family)).await?;
    redeem_refresh_token(ops, client_of(request), old, replacement).await?;
    Ok(issued)
}

/// Returns the later of the local clock and log time, by which stored grants expire.
pub(crate) async fn now(ops: &Ops) -> Result<Timestamp, OpError> {
    Ok(ops.read_local(query::log_time).await?.max(ops.world.wall()))
}

/// Stores a grant under the hash of its secret.
pub(crate) async fn store(
    ops: &Ops,
    secret: Sha256,
    kind: GrantKind,
    scope: &str,
    user: Option<(TenantId, UserId)>,
    lifetime: Duration,
) -> Result<(), OpError> {
    let grant = Grant {
        kind,
        client_id: CLIENT_ID.to_owned(),
        scope: scope.to_owned(),
        expires_at: now(ops).await?.after(lifetime),
        user,
    };
    let command = command::identity::AddGrant { secret, grant };
    ops.propose_as_node(command).await
}

/// Issues an authorization code.
pub(crate) async fn issue_code(
    ops: &Ops,
    kind: GrantKind,
    (client, scope): (&str, &str),
    user: (TenantId, UserId),
) -> Result<String, OpError> {
    let (code, hash) = secret(ops);
    let (client_id, scope) = (client.to_owned(), scope.to_owned());
    let expires_at = now(ops).await?.after(CODE_LIFETIME);
    let grant = Grant { kind, client_id, scope, expires_at, user: Some(user) };
    ops.propose_as_node(command::identity::AddGrant { secret: hash, grant }).await?;
    Ok(code)
}

/// Returns a user who may sign in. A service account may not: it would exceed its scopes.
pub(crate) async fn active_user(
    ops: &Ops,
    key: (TenantId, UserId),
) -> Result<Option<User>, OpError> {
    let user =
        ops.read_linearizable(move |tables| query::directory::user(tables, key.0, key.1)).await?;
    let user = user.filter(|user| !user.is_service_account);
    Ok(user.filter(|user| matches!(user.status, UserStatus::Active | UserStatus::Pending)))
}

/// Returns why a session must end, if the tenant now requires a second factor or single sign-on
/// that it began without. Call this after a linearizable read.
async fn unmet_policy(
    ops: &Ops,
    user: (TenantId, UserId),
) -> Result<Option<&'static str>, OpError> {
    let advice = ops.read_local(move |tables| {
        if query::sign_in::must_use_provider(tables, user)? {
            return Ok(Some("your organization requires single sign-on; sign in again"));
        }
        let advice = "your organization requires two-step verification; sign in again to set it up";
        let mut status = query::second_factor::status(tables, user)?;
        // A guest's mailed code stands in for the password.
        status.has_password |= query::guest::is_guest(tables, user.0, user.1)?;
        Ok(status.is_setup_due().then_some(advice))
    });
    advice.await
}

/// The scopes that were granted, and the subset that a refresh requests.
#[derive(Clone, Copy)]
struct ScopeRequest<'a> {
    client: &'a str,
    granted: &'a str,
    requested: Option<&'a str>,
}

impl<'a> ScopeRequest<'a> {
    const fn all(granted: &'a str) -> Self {
        Self { client: CLIENT_ID, granted, requested: None }
    }

    fn of(grant: &'a Grant) -> Self {
        Self { client: &grant.client_id, ..Self::all(&grant.scope) }
    }

    /// Never exceeds the grant. A request without any ScaiDrive scope gets all that were granted.
    fn scopes(self, role: Option<AdminRole>) -> Scopes {
        let granted = narrowed(self.granted, scopes_of(role));
        match self.requested.filter(|requested| Scopes::parse(requested).is_some()) {
            Some(requested) => narrowed(requested, granted),
            None => granted,
        }
    }

    fn wants_id_token(self) -> bool {
        let names = |text: &str| text.split_ascii_whitespace().any(|word| word == "openid");
        names(self.granted) && self.requested.is_none_or(names)
    }
}

async fn tokens(
    issuer: &OwnIssuer,
    ops: &Ops,
    (tenant, id): (TenantId, UserId),
    wanted: ScopeRequest<'_>,
    nonce: Option<&str>,
    (refresh_token, family): (String, Sha256),
) -> Result<Tokens, ExchangeError> {
    let user = active_user(ops, (tenant, id)).await?.ok_or(INVALID)?;
    if wanted.client == CLIENT_ID
        && let Some(advice) = unmet_policy(ops, (tenant, id)).await?
    {
        return Err(OAuthError::new("invalid_grant", advice).into());
    }
    let (caller, audience) = if wanted.client == CLIENT_ID {
        let caller = UserCaller::new(tenant, id, wanted.scopes(user.admin_role));
        (UserCaller { token: Some(id_of(family)), ..caller }, issuer.audience().to_owned())
    } else {
        let caller = Box::pin(assistant::renew(ops, (tenant, id), wanted.granted)).await?;
        (caller, assistant::resource(&issuer.public_url))
    };
    let access_token =
        issuer.mint_for(ops, &caller, (wanted.client, &audience), ACCESS_LIFETIME).await?;
    let id_token = if wanted.wants_id_token() {
        Some(issuer.mint_id(ops, id, &user, nonce, ACCESS_LIFETIME).await?)
    } else {
        None
    };
    Ok(Tokens {
        access_token,
        token_type: "Bearer".to_owned(),
        expires_in: Some(ACCESS_LIFETIME.as_secs()),
        refresh_token: Some(refresh_token),
        scope: Some(scope_text(caller.scopes)),
        id_token,
        issued_token_type: None,
    })
}

/// Issues tokens to a user who has just proved their identity in another way.
pub async fn issue_tokens(
    issuer: &OwnIssuer,
    ops: &Ops,
    user: (TenantId, UserId),
    scope: &str,
) -> Result<Tokens, ExchangeError> {
    let (refresh, hash) = secret(ops);
    let kind = GrantKind::Refresh { family: hash, used: false };
    store(ops, hash, kind, scope, Some(user), REFRESH_LIFETIME).await?;
    tokens(issuer, ops, user, ScopeRequest::all(scope), None, (refresh, family_of(hash))).await
}

/// Revokes a grant. An unknown secret is not an error.
pub async fn revoke(ops: &Ops, secret: &str) -> Result<(), OpError> {
    let secret = hash(secret);
    // The request is unauthenticated, so a guess must not add a Raft log entry.
    if find_grant(ops, secret).await?.is_none() {
        return Ok(());
    }
    ops.propose_as_node(command::identity::RevokeGrant { secret }).await
}

/// Returns the user of a browser session.
pub(crate) async fn session(
    ops: &Ops,
    secret: &str,
) -> Result<Option<(TenantId, UserId)>, OpError> {
    let grant = find_grant(ops, hash(secret)).await?;
    let now = ops.world.wall();
    let live = grant.filter(|grant| grant.kind == GrantKind::Session && now < grant.expires_at);
    let Some(user) = live.and_then(|grant| grant.user) else { return Ok(None) };
    Ok(unmet_policy(ops, user).await?.is_none().then_some(user))
}

#[cfg(test)]
mod tests {
    use api_ops::meta::table::people::AdminRole;

    use super::ScopeRequest;
    use crate::issuer::scope_text;

    #[test]
    fn a_renewed_token_has_no_more_than_the_first() {
        let root = Some(AdminRole::SuperAdmin);
        for (granted, requested, has) in [
            ("openid files:read", None, "files:read"),
            ("openid files:read", Some("openid"), "files:read"),
            ("openid files:read", Some("files:read files:write"), "files:read"),
            ("openid files:read", Some("admin:*"), ""),
            ("openid", Some("admin:*"), ""),
            ("files:read files:write tenant:admin", Some("files:read"), "files:read"),
        ] {
            let wanted = ScopeRequest { requested, ..ScopeRequest::all(granted) };
            assert_eq!(scope_text(wanted.scopes(root)), has, "{granted} {requested:?}");
        }
        assert!(ScopeRequest::all("openid files:read").wants_id_token());
        assert!(
            !ScopeRequest { requested: Some("openid"), ..ScopeRequest::all("files:read") }
                .wants_id_token()
        );
        assert!(
            !ScopeRequest { requested: Some("files:read"), ..ScopeRequest::all("openid") }
                .wants_id_token()
        );
    }
}
