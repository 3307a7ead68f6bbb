//! Authenticates API keys, and bearer tokens of the built-in issuer and of external providers.
//!
//! A token proves an identity and limits its scopes. Status, role and groups come from the metadata
//! store, so a suspension or revocation also applies to tokens that are cached here.

mod account;
mod check;
mod client;
mod credential;
mod egress;
mod exchange;
mod id_token;
mod keys;
mod method;
mod profile;
mod renewed_token;
mod sessions;
mod settings;
mod sign_out;
mod tenant_setup;
mod tenant_token;
mod tenants;
mod trial;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use api_egress::EgressPolicy;
use api_http::error::ApiError;
use api_ops::meta::table::credential::ExternalIdentity;
use api_ops::meta::{Refusal, Scopes, UserCaller, query};
use api_ops::secrets::Secrets;
use api_ops::{Ops, credentials};
use api_types::v1::error::ErrorCode;
use node_base::limits::CLOCK_SKEW_MAX;
use node_base::{Duration, SessionId, Sha256, TenantId, Timestamp, UserId};
use node_world::World;

use self::credential::{CredentialCache, caller_of};
use self::exchange::EXCHANGED_PREFIX;
pub use self::exchange::read_token_request;
use self::profile::Profile;
use self::renewed_token::RENEWED_PREFIX;
use self::tenants::{ENVELOPE_PREFIX, TenantProviders};
use crate::issuer::{self, OwnIssuer};
use crate::token::{Claims, LEEWAY, TokenError, Unverified, refused};

pub use check::{Finding, FindingStatus, check_assistants, check_provider};
pub use client::ProviderReply;
pub(crate) use client::authorization_request;
pub use keys::{Discovery, ExternalProvider, IssuerError};
pub use method::{RefreshToken, SignInMethod};
pub use sessions::OpenWipe;
pub use settings::DESKTOP_CALLBACK;
pub use settings::{
    BearerToken, ClaimNames, ClientSecret, GroupSync, IdentitySettings, IssuerSettings,
    IssuerSettingsError, SignOut,
};
pub(crate) use tenants::DESKTOP_PATH_PREFIX;
pub use tenants::{tenant_desktop_callback, tenant_redirect_uri};
pub use trial::{TrialIdentity, TrialSignIn};

/// How long a token's signature is not verified again.
const CACHE_TTL: Duration = Duration::from_secs(300);
const CACHED_TOKENS_MAX: usize = 10_000;

#[derive(Debug, Clone)]
struct VerifiedToken {
    tenant: TenantId,
    user: UserId,
    scopes: Scopes,
    actor: Option<String>,
    /// The id of the signing key. Only for tokens of the built-in issuer.
    kid: Option<String>,
    /// Only for tokens of the built-in issuer.
    password_epoch: Option<u64>,
    /// The id under which the token would be revoked.
    token: Option<SessionId>,
    until: Timestamp,
    /// The value of [`Ops::auth_epoch`] before the user was last admitted. While that counter is
    /// unchanged, the user needs no new lookup.
    admitted: Option<u64>,
    /// The digest of the external identity through which it acts as a service account.
    external: Option<Sha256>,
    /// The subject at an identity provider, which must remain linked to the user.
    identity: Option<ExternalIdentity>,
    /// For a tenant's own provider, the revision of its settings.
    provider_revision: Option<u64>,
}

impl VerifiedToken {
    fn caller(&self) -> UserCaller {
        UserCaller {
            tenant: self.tenant,
            user: self.user,
            scopes: self.scopes,
            service_account: self.actor.clone(),
            ip: None,
            user_agent: None,
            password_epoch: self.password_epoch,
            token: self.token,
            limit: None,
            delegation: None,
            exchange: None,
            knows_only_paths: false,
            is_importing: false,
        }
    }
}

/// The status of a verified token according to the local replica.
enum TokenStatus {
    /// The token's signing key or account link is gone.
    Keyless,
    /// A tenant's provider may no longer sign this user in.
    Rejected(ApiError),
    Refused,
    Admitted,
}

/// Resolves credentials to users.
pub struct Authenticator {
    ops: Ops,
    world: World,
    providers: Vec<Arc<ExternalProvider>>,
    tenants: TenantProviders,
    own: Option<OwnIssuer>,
    /// Each with the time until which it is cached.
    cache: Mutex<BTreeMap<Sha256, (VerifiedToken, Timestamp)>>,
    credentials: CredentialCache,
}

impl Authenticator {
    /// Trusts the issuers of `settings`, and the built-in one where there is one.
    pub fn new(ops: Ops, settings: &IdentitySettings, own: Option<OwnIssuer>) -> Self {
        let world = ops.world.clone();
        for issuer in &settings.issuers {
            if issuer.audience.is_none() && issuer.client_id.is_none() {
                tracing::warn!(
                    issuer = issuer.issuer.as_str(),
                    "all tokens of this identity provider are rejected: set audience or client_id \
                     in identity.issuers"
                );
            }
        }
        let providers = settings.issuers.iter();
        let providers = providers
            .map(|issuer| Arc::new(ExternalProvider::new(issuer.clone(), world.clone())))
            .collect();
        let credentials = CredentialCache::new(ops.clone());
        let secrets = Secrets::new(ops.clone());
        let tenants = TenantProviders::new(ops.clone(), secrets, EgressPolicy::default());
        Self { ops, world, providers, tenants, own, cache: Mutex::default(), credentials }
    }

    /// Sets the key and the egress policy for the providers that tenants configure.
    #[must_use]
    pub fn with_tenant_providers(mut self, secrets: Secrets, policy: EgressPolicy) -> Self {
        self.tenants = TenantProviders::new(self.ops.clone(), secrets, policy);
        self
    }

    /// Returns the external issuers that have a webhook secret, each with the secret.
    pub fn webhook_issuers(&self) -> impl Iterator<Item = (&IssuerSettings, &str)> {
        self.providers.iter().map(|provider| &provider.settings).filter_map(|settings| {
            let secret = settings.webhook_secret.as_ref().filter(|secret| !secret.0.is_empty())?;
            Some((settings, secret.0.as_str()))
        })
    }

    /// Returns whether this external issuer is configured.
    pub fn trusts(&self, issuer: &str) -> bool {
        self.providers.iter().any(|provider| provider.settings.issuer == issuer)
    }

    /// Authenticates an e-mail address or imported user name with an app password or API key.
    ///
    /// # Errors
    /// 401 unless the secret is valid and belongs to that user, 403 for a suspended user.
    pub async fn authenticate_basic(
        &self,
        name: &str,
        secret: &str,
    ) -> Result<UserCaller, ApiError> {
        let invalid = |message: &str| ApiError::new(ErrorCode::AuthTokenInvalid, message);
        if !credentials::is_secret(secret) {
            return Err(invalid(
                "Use an app password here, not the password of your account. Create one in the \
                 web app, or with 'scaidrive app-password create NAME'.",
            ));
        }
        let found =
            Box::pin(self.credentials.resolve(node_base::sha256(secret.as_bytes()))).await?;
        let name = name.trim().to_lowercase();
        let id = found.key.1.to_string();
        let mut names = [&found.email, &id].into_iter().chain(&found.former_email);
        if !names.any(|known| known.to_lowercase() == name) {
            let user = (found.key.0, found.key.1);
            let login = self.ops.read_local(move |tables| query::import::login(tables, user));
            if Box::pin(login).await?.is_none_or(|login| login.to_lowercase() != name) {
                return Err(invalid("The user name must be the e-mail address of the account."));
            }
        }
        Ok(caller_of(&found))
    }

    /// Returns the built-in issuer, if it is enabled.
    pub fn own(&self) -> Option<&OwnIssuer> {
        self.own.as_ref()
    }

    /// Returns the provider at which users sign in: the first that has a client id.
    pub fn default_provider(&self) -> Option<&ExternalProvider> {
        self.providers.iter().find(|issuer| issuer.settings.client_id.is_some()).map(Arc::as_ref)
    }

    /// Returns the operator's and the tenants' providers whose latest request failed.
    pub async fn failing_providers(&self) -> Vec<Arc<ExternalProvider>> {
        let mut failing = self.tenants.failing().await;
        failing.extend(self.providers.iter().filter(|it| it.failure().is_some()).cloned());
        failing
    }

    /// Returns the user of a bearer token.
    ///
    /// # Errors
    /// 401 for an invalid token, 403 for a suspended user, 502 or 504 if its provider fails.
    pub async fn authenticate(&self, token: &str) -> Result<UserCaller, ApiError> {
        self.authenticate_with_digest(token, node_base::sha256(token.as_bytes())).await
    }

    /// Like [`Self::authenticate`]. `key` is the SHA-256 of the token.
    pub(crate) async fn authenticate_with_digest(
        &self,
        token: &str,
        key: Sha256,
    ) -> Result<UserCaller, ApiError> {
        if credentials::is_secret(token) {
            return Ok(caller_of(&Box::pin(self.credentials.resolve(key)).await?));
        }
        if token.starts_with(EXCHANGED_PREFIX) {
            return Box::pin(self.authenticate_exchanged(token)).await;
        }
        self.authenticate_access_token(token, key).await
    }

    /// Returns when the token of an issuer expires, without the leeway for clocks.
    async fn expiry_of(&self, token: &str, key: Sha256) -> Result<Timestamp, ApiError> {
        let until = match self.cached(key, self.world.wall()) {
            Some(verified) => verified.until,
            None => Box::pin(self.examine(token)).await?.until,
        };
        Ok(Timestamp::from_millis(until.millis().saturating_sub(LEEWAY.as_millis() as i64)))
    }

    /// Authenticates the token of an issuer.
    async fn authenticate_access_token(
        &self,
        token: &str,
        key: Sha256,
    ) -> Result<UserCaller, ApiError> {
        let (now, auth_epoch) = (self.world.wall(), self.ops.auth_epoch());
        if let Some(verified) = self.cached(key, now) {
            if let Some(digest) = verified.external {
                return Box::pin(self.service_caller(digest, verified.scopes)).await;
            }
            if verified.admitted == Some(auth_epoch) {
                return Ok(verified.caller());
            }
            match self.token_status(&verified).await? {
                TokenStatus::Admitted => {
                    self.mark_admitted(key, auth_epoch);
                    return Ok(verified.caller());
                }
                TokenStatus::Rejected(error) => return Err(error),
                TokenStatus::Refused => return self.admit_linearizable(verified.caller()).await,
                // Verify it again, so that withdrawing a key ends its tokens at once.
                TokenStatus::Keyless => {}
            }
        }
        let mut verified = Box::pin(self.examine(token)).await?;
        verified.token.get_or_insert_with(|| sessions::token_id(token));
        self.add_to_cache(key, verified.clone(), now);
        if let Some(digest) = verified.external {
            return Box::pin(self.service_caller(digest, verified.scopes)).await;
        }
        match self.token_status(&verified).await? {
            TokenStatus::Admitted => {
                self.mark_admitted(key, auth_epoch);
                Ok(verified.caller())
            }
            TokenStatus::Rejected(error) => Err(error),
            TokenStatus::Refused | TokenStatus::Keyless => {
                self.admit_linearizable(verified.caller()).await
            }
        }
    }

    async fn service_caller(&self, digest: Sha256, scopes: Scopes) -> Result<UserCaller, ApiError> {
        let unlinked = "The subject of this token is no longer linked to a service account.";
        let found = self.credentials.resolve(digest).await;
        let found = found.map_err(|error| error.reword(ErrorCode::AuthTokenInvalid, unlinked))?;
        Ok(UserCaller { scopes: scopes.capped_by(found.scopes), ..caller_of(&found) })
    }

    fn cached(&self, key: Sha256, now: Timestamp) -> Option<VerifiedToken> {
        let cache = self.cache.lock().unwrap_or_else(PoisonError::into_inner);
        // An entry that lasts much longer than it was given is from before the clock was set back.
        let latest = now.after(CACHE_TTL * 2);
        let (found, until) = cache.get(&key)?;
        (now < *until && *until <= latest).then(|| found.clone())
    }

    fn add_to_cache(&self, key: Sha256, verified: VerifiedToken, now: Timestamp) {
        let until = verified.until.min(now.after(CACHE_TTL));
        let mut cache = self.cache.lock().unwrap_or_else(PoisonError::into_inner);
        if cache.len() >= CACHED_TOKENS_MAX {
            cache.retain(|_, (_, until)| now < *until);
        }
        if cache.len() < CACHED_TOKENS_MAX {
            cache.insert(key, (verified, until));
        }
    }

    fn mark_admitted(&self, key: Sha256, auth_epoch: u64) {
        let mut cache = self.cache.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((verified, _)) = cache.get_mut(&key) {
            verified.admitted = Some(auth_epoch);
        }
    }

    /// Checks the token's key and user in one read view.
    async fn token_status(&self, verified: &VerifiedToken) -> Result<TokenStatus, ApiError> {
        let (kid, caller) = (verified.kid.clone(), verified.caller());
        let (identity, revision) = (verified.identity.clone(), verified.provider_revision);
        let status = self.ops.read_local(move |tables| {
            if let Some(revision) = revision
                && let Some(error) = tenant_token::rejection(tables, &caller, revision)?
            {
                return Ok(TokenStatus::Rejected(error));
            }
            if let Some(identity) = &identity
                && !query::account_link::stands_for(tables, (caller.tenant, caller.user), identity)?
            {
                return Ok(TokenStatus::Keyless);
            }
            if let Some(kid) = kid
                && !query::directory::has_signing_key(tables, kid)?
            {
                return Ok(TokenStatus::Keyless);
            }
            let admitted = query::people::admit(tables, &caller)?;
            Ok(if admitted.is_ok() { TokenStatus::Admitted } else { TokenStatus::Refused })
        });
        Ok(status.await?)
    }

    async fn examine(&self, text: &str) -> Result<VerifiedToken, ApiError> {
        if text.starts_with(ENVELOPE_PREFIX) {
            return Box::pin(self.examine_envelope(text)).await;
        }
        if let Some((provider, sealed)) =
            self.default_provider().zip(text.strip_prefix(RENEWED_PREFIX))
        {
            return Box::pin(self.examine_renewed(provider, sealed)).await;
        }
        let token = Unverified::parse(text).map_err(refused)?;
        if let Some(own) = self.own.as_ref().filter(|own| own.issuer() == token.issuer) {
            let claims = own.verify(&self.ops, &token).await?;
            return self.own_claims(own, &token, &claims);
        }
        let issuer = self.providers.iter().find(|issuer| issuer.settings.issuer == token.issuer);
        let Some(issuer) = issuer else { return self.verify_from_other_node(&token).await };
        let profile = Profile::verify(issuer, &token, None, self.world.wall()).await;
        self.provider_claims(profile.map_err(issuer_failed)?).await
    }

    /// A node with another public URL has another issuer name, but all nodes share the keys.
    async fn verify_from_other_node(
        &self,
        token: &Unverified<'_>,
    ) -> Result<VerifiedToken, ApiError> {
        let is_ours = token.header.kid.is_some() && issuer::is_built_in(&token.issuer);
        let own = self.own.as_ref().filter(|_| is_ours);
        let own = own.ok_or_else(|| refused(TokenError::Issuer))?;
        let claims = own.verify(&self.ops, token).await;
        self.own_claims(own, token, &claims.map_err(|_| refused(TokenError::Issuer))?)
    }

    fn own_claims(
        &self,
        own: &OwnIssuer,
        token: &Unverified<'_>,
        claims: &Claims,
    ) -> Result<VerifiedToken, ApiError> {
        // The issuing node's clock may be ahead by as much as the cluster tolerates.
        let now = self.world.wall();
        let checked = claims.check(now, CLOCK_SKEW_MAX, Some(own.audience()));
        let is_for_mcp = || claims.text("aud").is_some_and(|audience| audience.ends_with("/mcp"));
        checked.map_err(|error| match error {
            TokenError::Audience { .. } if is_for_mcp() => refused(TokenError::McpOnly),
            other => refused(other),
        })?;
        let user = claims.required("sub").map_err(refused)?.parse();
        let tenant = claims.required("tenant_id").map_err(refused)?.parse();
        let (Ok(user), Ok(tenant)) = (user, tenant) else {
            return Err(refused(TokenError::Malformed));
        };
        // The built-in issuer always lists the scopes, so there is no default.
        let scopes = Scopes::parse(&claims.scopes()).unwrap_or(Scopes::NONE);
        let actor = claims.actor().map(str::to_owned);
        let kid = Some(token.header.kid.clone().unwrap_or_default());
        let until = claims.valid_until();
        Ok(VerifiedToken {
            tenant,
            user,
            scopes,
            actor,
            kid,
            password_epoch: Some(claims.password_epoch()),
            token: claims.session(),
            until,
            admitted: None,
            external: None,
            identity: None,
            provider_revision: None,
        })
    }

    /// Confirms a rejection with a linearizable read, because the local replica may not have seen
    /// that the user was created or reactivated.
    async fn admit_linearizable(&self, caller: UserCaller) -> Result<UserCaller, ApiError> {
        let user = caller.clone();
        match self.ops.read_linearizable(move |tables| query::people::admit(tables, &user)).await? {
            Ok(()) => Ok(caller),
            Err(Refusal::NotFound(_)) => Err(ApiError::new(
                ErrorCode::AuthTokenInvalid,
                "The user of this access token was deleted.",
            )),
            Err(refusal) => Err(refusal.into()),
        }
    }
}

pub fn issuer_failed(error: IssuerError) -> ApiError {
    match error {
        IssuerError::Token(error) => refused(error),
        IssuerError::TimedOut => ApiError::new(
            ErrorCode::UpstreamTimeout,
            "The identity provider timed out. Try again later.",
        ),
        IssuerError::Failed(why) => {
            tracing::warn!(why, "a request to an identity provider failed");
            ApiError::new(
                ErrorCode::UpstreamFailed,
                "The request to the identity provider failed. Try again later; the server log has \
                 the cause.",
            )
        }
    }
}
