//! The token that an exchange returns: `sdx.CIPHERTEXT`.
//!
//! It contains its source in sealed form, and every use authenticates that source again. It
//! therefore ends with the source, whichever issuer that has, and needs no row unless it is
//! revoked. Earlier releases do not know the prefix and reject the token.

use api_http::error::ApiError;
use api_ops::credentials;
use api_ops::meta::command::identity::RevokeExchangedToken;
use api_ops::meta::query::credential::is_within;
use api_ops::meta::query::people::admit_actor;
use api_ops::meta::query::token::is_revoked;
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::session::id_of;
use api_ops::meta::{
    Delegation, Reader, Refusal, Scopes, TableError, TokenExchange, TokenLimit, UserCaller,
};
use api_ops::secrets::UnsealError;
use api_types::v1::error::ErrorCode;
use axum::response::{IntoResponse, Response};
use futures_util::future::BoxFuture;
use node_base::limits::CLOCK_SKEW_MAX;
use node_base::{Duration, SessionId, TenantId, Timestamp, UserId};
use serde::{Deserialize, Serialize};

use super::error::TokenExchangeError;
use super::narrowing::LIFETIME_SECONDS_MAX;
use crate::auth::Authenticator;
use crate::auth::credential::caller_of;
use crate::sealed_text;

pub(in crate::auth) const EXCHANGED_PREFIX: &str = "sdx.";
const SEAL_PURPOSE: &str = "exchanged token";

/// A field that this release does not know could be a further limit, so it invalidates the token.
#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct ExchangedToken {
    /// The access token, API key or app password with which the chain of exchanges began. A digest
    /// would let anyone with a copy of the metadata forge a token.
    pub(super) source: String,
    /// The user for whom the source's service account acts.
    pub(super) acts_for: Option<UserId>,
    pub(super) scopes: Scopes,
    pub(super) limit: TokenLimit,
    /// The roots of earlier limits. The token ends if its own root is moved out of one of them.
    pub(super) outer_roots: Vec<Target>,
    pub(super) expires_at: Timestamp,
    /// The ids of the exchanged tokens that it was made from. It ends if one of them is revoked.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) parents: Vec<SessionId>,
}

fn invalid(message: &str) -> ApiError {
    ApiError::new(ErrorCode::AuthTokenInvalid, message)
}

/// Returns the caller with which a service account's key acts for a user.
pub(super) fn delegated_caller(key: &UserCaller, user: UserId) -> Option<UserCaller> {
    Some(UserCaller {
        // Audit events and jobs keep this field.
        service_account: Some(key.user.to_string()),
        delegation: Some(Delegation { account: key.user, credential: key.credential()? }),
        ..UserCaller::new(key.tenant, user, key.scopes.capped_by(Scopes::DEFAULT))
    })
}

/// Returns why the metadata no longer admits a token, if it does not.
fn rejection(
    tables: &dyn Reader,
    now: Timestamp,
    caller: &UserCaller,
    outer_roots: &[Target],
) -> Result<Option<ApiError>, TableError> {
    if is_revoked(tables, (caller.tenant, caller.user), caller.token_ids())? {
        return Ok(Some(invalid("The token was revoked, or one that it was exchanged for.")));
    }
    if let Some(root) = caller.limit.and_then(|limit| limit.root) {
        for outer in outer_roots {
            if !is_within(tables, caller.tenant, root, *outer)? {
                return Ok(Some(invalid(
                    "The folder or file of this token is no longer inside the one of the token \
                     that it was exchanged for.",
                )));
            }
        }
    }
    Ok(match admit_actor(tables, now, &caller.clone().into())? {
        Ok(()) => None,
        Err(Refusal::CredentialEnded | Refusal::NotFound(_)) if caller.delegation.is_some() => {
            Some(invalid("The service account can no longer act for the user of this token."))
        }
        Err(refusal) => Some(refusal.into()),
    })
}

impl Authenticator {
    pub(super) async fn seal_exchanged(&self, token: &ExchangedToken) -> Result<String, ApiError> {
        let content = serde_json::to_string(token).expect("a token is plain data");
        let sealed =
            self.tenants.secrets.seal_token(TenantId::from(0), SEAL_PURPOSE, &content).await?;
        Ok(format!("{EXCHANGED_PREFIX}{}", sealed_text::encode(&sealed)))
    }

    /// Returns the id and the content of an unexpired token.
    async fn unseal_exchanged(&self, text: &str) -> Result<(SessionId, ExchangedToken), ApiError> {
        let unknown = || invalid("This server did not issue the token. Exchange a new one.");
        let sealed = text.strip_prefix(EXCHANGED_PREFIX).and_then(sealed_text::decode);
        let sealed = sealed.ok_or_else(unknown)?;
        let token: ExchangedToken =
            match self.tenants.secrets.unseal_token(TenantId::from(0), SEAL_PURPOSE, &sealed).await
            {
                Ok(content) => serde_json::from_str(&content).map_err(|_| unknown())?,
                Err(UnsealError::WrongKey) => return Err(unknown()),
                Err(UnsealError::Op(error)) => return Err(error.into()),
            };
        // A token that lasts longer than any exchange allows is from a clock that was wrong.
        let now = self.world.wall();
        let latest = now.after(Duration::from_secs(LIFETIME_SECONDS_MAX) + CLOCK_SKEW_MAX);
        if token.expires_at <= now || token.expires_at > latest {
            return Err(invalid("The token has expired. Exchange a new one."));
        }
        Ok((id_of(node_base::sha256(&sealed.ciphertext)), token))
    }

    /// Revokes a token from an exchange. Returns `false` for any other kind of token.
    ///
    /// # Errors
    /// The response to send if the token may still work.
    pub async fn revoke_exchanged(&self, text: &str) -> Result<bool, Box<Response>> {
        let text = text.trim();
        if !text.starts_with(EXCHANGED_PREFIX) {
            return Ok(false);
        }
        match Box::pin(self.try_revoke_exchanged(text)).await {
            Ok(()) => Ok(true),
            // An invalid token counts as revoked (RFC 7009, 2.2).
            Err(TokenExchangeError::Failed(error)) if error.code.status() == 401 => Ok(true),
            Err(error) => Err(Box::new(error.into_response())),
        }
    }

    /// Does not admit the token: one whose user has left the group, for example, can work again.
    async fn try_revoke_exchanged(&self, text: &str) -> Result<(), TokenExchangeError> {
        let (id, token) = self.unseal_exchanged(text).await?;
        let source = self.authenticate_source(&token.source).await?;
        let (tenant, user) = (source.tenant, token.acts_for.unwrap_or(source.user));
        if self.ops.read_local(move |tables| is_revoked(tables, (tenant, user), [id])).await? {
            return Ok(());
        }
        let command =
            RevokeExchangedToken { token: (tenant, user, id), expires_at: token.expires_at };
        Ok(self.ops.propose_as_node(command).await?)
    }

    /// Authenticates any credential but an exchanged token.
    fn authenticate_source<'a>(
        &'a self,
        secret: &'a str,
    ) -> BoxFuture<'a, Result<UserCaller, ApiError>> {
        Box::pin(async move {
            let digest = node_base::sha256(secret.as_bytes());
            if credentials::is_secret(secret) {
                return Ok(caller_of(&self.credentials.resolve(digest).await?));
            }
            self.authenticate_access_token(secret, digest).await
        })
    }

    /// Authenticates a token that starts with [`EXCHANGED_PREFIX`].
    pub(in crate::auth) async fn authenticate_exchanged(
        &self,
        text: &str,
    ) -> Result<UserCaller, ApiError> {
        Ok(self.open_exchanged(text).await?.0)
    }

    /// Like [`Self::authenticate_exchanged`], and also returns the token's content.
    pub(super) async fn open_exchanged(
        &self,
        text: &str,
    ) -> Result<(UserCaller, ExchangedToken), ApiError> {
        let (id, token) = self.unseal_exchanged(text).await?;
        let source = self.authenticate_source(&token.source).await;
        let ended = "The key, app password or sign-in that this token was exchanged for has ended \
                     or lost a scope.";
        let source = source.map_err(|error| error.reword(ErrorCode::AuthTokenInvalid, ended))?;
        let caller = match token.acts_for {
            _ if !source.scopes.includes(token.scopes) => None,
            Some(user) => delegated_caller(&source, user),
            None => Some(source),
        };
        let caller = caller.ok_or_else(|| invalid(ended))?;
        let ids = token.parents.iter().copied().chain([id]).collect();
        let exchange = Some(Box::new(TokenExchange { ids, expires_at: token.expires_at }));
        let caller =
            UserCaller { scopes: token.scopes, limit: Some(token.limit), exchange, ..caller };
        Box::pin(self.admit_exchanged(&caller, &token.outer_roots)).await?;
        Ok((caller, token))
    }

    /// Queries and commands check delegations and revocations again, so this node's replica may
    /// admit a token. They do not know the outer roots, which need a linearizable read.
    async fn admit_exchanged(
        &self,
        caller: &UserCaller,
        outer_roots: &[Target],
    ) -> Result<(), ApiError> {
        let now = self.world.wall();
        if outer_roots.is_empty() {
            let caller = caller.clone();
            let local = self.ops.read_local(move |tables| rejection(tables, now, &caller, &[]));
            if local.await?.is_none() {
                return Ok(());
            }
        }
        let (caller, roots) = (caller.clone(), outer_roots.to_vec());
        let read =
            self.ops.read_linearizable(move |tables| rejection(tables, now, &caller, &roots));
        read.await?.map_or(Ok(()), Err)
    }
}
