//! Who is asking: bearer tokens of the built-in issuer and of outside ones.
//!
//! A token proves who somebody is and caps what may be done; what the person is here (status, role,
//! groups) is for the tables to say.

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
use node_base::limits::CLOCKS_DIFFER_MAX;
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
pub use keys::{Discovery, IssuerError, Outside};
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

/// A token that was believed is not taken apart again for this long.
const BELIEVED: Duration = Duration::from_secs(300);
/// How many believed tokens are remembered.
const BELIEVED_MAX: usize = 10_000;

/// What a believed token says.
#[derive(Debug, Clone)]
struct Believed {
    tenant: TenantId,
    user: UserId,
    scopes: Scopes,
    actor: Option<String>,
    /// The key of the built-in issuer that signed it; nothing where another issuer's did.
    kid: Option<String>,
    /// Only for tokens of the built-in issuer.
    password_epoch: Option<u64>,
    /// The id under which the token would be revoked.
    token: Option<SessionId>,
    until: Timestamp,
    /// [`Ops::admission`] before its user was looked up and admitted: while that stays, it need not
    /// be looked up again.
    admitted: Option<u64>,
    /// The digest of the external identity through which it acts as a service account.
    external: Option<Sha256>,
    /// The subject at an identity provider, which must remain linked to the user.
    identity: Option<ExternalIdentity>,
    /// For a tenant's own provider, the revision of its settings.
    provider_revision: Option<u64>,
}

impl Believed {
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
        }
    }
}

/// How the bearer of a believed token stands by this node's tables.
enum Standing {
    /// The token's signing key or account link is gone.
    Keyless,
    /// A tenant's provider no longer vouches for the user.
    Rejected(ApiError),
    Refused,
    Admitted,
}

/// Tells who asks.
pub struct Authenticator {
    ops: Ops,
    world: World,
    outside: Vec<Arc<Outside>>,
    tenants: TenantProviders,
    own: Option<OwnIssuer>,
    /// Each with the time until which it is cached.
    believed: Mutex<BTreeMap<Sha256, (Believed, Timestamp)>>,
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
        let outside = settings.issuers.iter();
        let outside =
            outside.map(|issuer| Arc::new(Outside::new(issuer.clone(), world.clone()))).collect();
        let credentials = CredentialCache::new(ops.clone());
        let secrets = Secrets::new(ops.clone());
        let tenants = TenantProviders::new(ops.clone(), secrets, EgressPolicy::default());
        Self { ops, world, outside, tenants, own, believed: Mutex::default(), credentials }
    }

    /// Sets the key and the egress policy for the providers that tenants configure.
    #[must_use]
    pub fn with_tenant_providers(mut self, secrets: Secrets, policy: EgressPolicy) -> Self {
        self.tenants = TenantProviders::new(self.ops.clone(), secrets, policy);
        self
    }

    /// Returns the external issuers that have a webhook secret, each with the secret.
    pub fn webhook_issuers(&self) -> impl Iterator<Item = (&IssuerSettings, &str)> {
        self.outside.iter().map(|outside| &outside.settings).filter_map(|settings| {
            let secret = settings.webhook_secret.as_ref().filter(|secret| !secret.0.is_empty())?;
            Some((settings, secret.0.as_str()))
        })
    }

    /// Returns whether this external issuer is configured.
    pub fn trusts(&self, issuer: &str) -> bool {
        self.outside.iter().any(|outside| outside.settings.issuer == issuer)
    }

    /// Authenticates an e-mail address with an app password or API key.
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
            return Err(invalid("The user name must be the e-mail address of the account."));
        }
        Ok(caller_of(&found))
    }

    /// The built-in issuer, where it is on.
    pub fn own(&self) -> Option<&OwnIssuer> {
        self.own.as_ref()
    }

    /// The outside issuer that people sign in by: the first that has a client for it.
    pub fn outside(&self) -> Option<&Outside> {
        self.outside.iter().find(|issuer| issuer.settings.client_id.is_some()).map(Arc::as_ref)
    }

    /// Returns the operator's and the tenants' providers whose latest request failed.
    pub async fn failing_providers(&self) -> Vec<Arc<Outside>> {
        let mut failing = self.tenants.failing().await;
        failing.extend(self.outside.iter().filter(|it| it.failure().is_some()).cloned());
        failing
    }

    /// Who the bearer of a token is.
    ///
    /// # Errors
    /// 401 with what is wrong with the token, 403 for a suspended user, 502 or 504 when its issuer
    /// cannot be asked.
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
        let until = match self.remembered(key, self.world.wall()) {
            Some(believed) => believed.until,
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
        let (now, admission) = (self.world.wall(), self.ops.admission());
        if let Some(believed) = self.remembered(key, now) {
            if let Some(digest) = believed.external {
                return Box::pin(self.service_caller(digest, believed.scopes)).await;
            }
            if believed.admitted == Some(admission) {
                return Ok(believed.caller());
            }
            match self.standing(&believed).await? {
                Standing::Admitted => {
                    self.admitted(key, admission);
                    return Ok(believed.caller());
                }
                Standing::Rejected(error) => return Err(error),
                Standing::Refused => return self.admit_now(believed.caller()).await,
                // A key that is withdrawn takes its tokens along at once.
                Standing::Keyless => {}
            }
        }
        let mut believed = Box::pin(self.examine(token)).await?;
        believed.token.get_or_insert_with(|| sessions::token_id(token));
        self.remember(key, believed.clone(), now);
        if let Some(digest) = believed.external {
            return Box::pin(self.service_caller(digest, believed.scopes)).await;
        }
        match self.standing(&believed).await? {
            Standing::Admitted => {
                self.admitted(key, admission);
                Ok(believed.caller())
            }
            Standing::Rejected(error) => Err(error),
            Standing::Refused | Standing::Keyless => self.admit_now(believed.caller()).await,
        }
    }

    async fn service_caller(&self, digest: Sha256, scopes: Scopes) -> Result<UserCaller, ApiError> {
        let unlinked = "The subject of this token is no longer linked to a service account.";
        let found = self.credentials.resolve(digest).await;
        let found = found.map_err(|error| error.reword(ErrorCode::AuthTokenInvalid, unlinked))?;
        Ok(UserCaller { scopes: scopes.capped_by(found.scopes), ..caller_of(&found) })
    }

    fn remembered(&self, key: Sha256, now: Timestamp) -> Option<Believed> {
        let believed = self.believed.lock().unwrap_or_else(PoisonError::into_inner);
        // An entry that lasts much longer than it was given is from before the clock was set back.
        let latest = now.after(BELIEVED * 2);
        let (found, until) = believed.get(&key)?;
        (now < *until && *until <= latest).then(|| found.clone())
    }

    fn remember(&self, key: Sha256, told: Believed, now: Timestamp) {
        let until = told.until.min(now.after(BELIEVED));
        let mut believed = self.believed.lock().unwrap_or_else(PoisonError::into_inner);
        if believed.len() >= BELIEVED_MAX {
            believed.retain(|_, (_, until)| now < *until);
        }
        if believed.len() < BELIEVED_MAX {
            believed.insert(key, (told, until));
        }
    }

    fn admitted(&self, key: Sha256, admission: u64) {
        let mut believed = self.believed.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((believed, _)) = believed.get_mut(&key) {
            believed.admitted = Some(admission);
        }
    }

    /// Looks at the token's key and at its user in one moment of the tables.
    async fn standing(&self, believed: &Believed) -> Result<Standing, ApiError> {
        let (kid, caller) = (believed.kid.clone(), believed.caller());
        let (identity, revision) = (believed.identity.clone(), believed.provider_revision);
        let looked = self.ops.read_local(move |tables| {
            if let Some(revision) = revision
                && let Some(error) = tenant_token::rejection(tables, &caller, revision)?
            {
                return Ok(Standing::Rejected(error));
            }
            if let Some(identity) = &identity
                && !query::account_link::stands_for(tables, (caller.tenant, caller.user), identity)?
            {
                return Ok(Standing::Keyless);
            }
            if let Some(kid) = kid
                && !query::directory::has_signing_key(tables, kid)?
            {
                return Ok(Standing::Keyless);
            }
            let admitted = query::people::admit(tables, &caller)?;
            Ok(if admitted.is_ok() { Standing::Admitted } else { Standing::Refused })
        });
        Ok(looked.await?)
    }

    async fn examine(&self, text: &str) -> Result<Believed, ApiError> {
        if text.starts_with(ENVELOPE_PREFIX) {
            return Box::pin(self.examine_envelope(text)).await;
        }
        if let Some((provider, sealed)) = self.outside().zip(text.strip_prefix(RENEWED_PREFIX)) {
            return Box::pin(self.examine_renewed(provider, sealed)).await;
        }
        let token = Unverified::parse(text).map_err(refused)?;
        if let Some(own) = self.own.as_ref().filter(|own| own.issuer() == token.issuer) {
            let claims = own.verify(&self.ops, &token).await?;
            return self.own_claims(own, &token, &claims);
        }
        let issuer = self.outside.iter().find(|issuer| issuer.settings.issuer == token.issuer);
        let Some(issuer) = issuer else { return self.of_another_node(&token).await };
        let profile = Profile::verify(issuer, &token, None, self.world.wall()).await;
        self.outside_claims(profile.map_err(issuer_failed)?).await
    }

    /// A node that people reach by another address names its issuer by that. The keys are those of
    /// the cluster, whichever node signed.
    async fn of_another_node(&self, token: &Unverified<'_>) -> Result<Believed, ApiError> {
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
    ) -> Result<Believed, ApiError> {
        // A node whose clock is wrong gives out tokens all the same, as long as it is heard.
        let now = self.world.wall();
        let checked = claims.check(now, CLOCKS_DIFFER_MAX, Some(own.audience()));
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
        // We always say which; where we say none, there are none.
        let scopes = Scopes::parse(&claims.scopes()).unwrap_or(Scopes::NONE);
        let actor = claims.actor().map(str::to_owned);
        let kid = Some(token.header.kid.clone().unwrap_or_default());
        let until = claims.valid_until();
        Ok(Believed {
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

    /// A suspension, of the user or of its tenant, ends everything at once, however long the token
    /// lives. Nobody is turned away by what this node has not heard yet: that somebody was made or
    /// let in again.
    async fn admit_now(&self, caller: UserCaller) -> Result<UserCaller, ApiError> {
        let who = caller.clone();
        match self.ops.read_linearizable(move |tables| query::people::admit(tables, &who)).await? {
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
