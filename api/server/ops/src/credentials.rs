//! Creates and revokes API keys and app passwords. Only the digest of a secret is stored.

use node_base::{CredentialId, Sha256, TenantId, Timestamp, UserId};
use raft_meta::command::credential::{
    CreateApiKey, CreateAppPassword, CreateLimitedAppPassword, NewCredential, RevokeCredential,
};
use raft_meta::command::people::{CreateTenantKey, SignInMethods};
use raft_meta::query::credential::by_digest;
use raft_meta::table::acl::Target;
use raft_meta::table::cluster::Clusters;
use raft_meta::table::item::ItemId;
use raft_meta::{Scopes, TokenLimit, table};
use ring::hmac;

use crate::call::{Call, Ops};
use crate::error::OpError;

/// Prefixes tell secrets from tokens, and let secret scanners find them.
const APP_PASSWORD_PREFIX: &str = "sdp_";
const API_KEY_PREFIX: &str = "sdk_";
/// The hexadecimal digits after the prefix: 160 bits.
const SECRET_DIGITS: usize = 40;

/// What a new API key or app password is called and may do.
#[derive(Debug, Clone, Default)]
pub struct CredentialRequest {
    pub name: String,
    /// By default, a key has the scopes of its account, and an app password the file scopes.
    pub scopes: Option<Scopes>,
    pub expires_at: Option<Timestamp>,
}

impl CredentialRequest {
    fn with_secret(self, secret: &str) -> NewCredential {
        let Self { name, scopes, expires_at } = self;
        NewCredential { name, digest: node_base::sha256(secret.as_bytes()), scopes, expires_at }
    }
}

/// A new credential. Its secret cannot be read again.
#[derive(Clone)]
pub struct IssuedCredential {
    pub id: CredentialId,
    pub secret: String,
}

fn secret(prefix: &str, seed: [u8; 32]) -> String {
    format!("{prefix}{}", &Sha256(seed).to_string()[..SECRET_DIGITS])
}

/// Returns the app password that [`CredentialOps::create_app_password_from`] creates for a seed.
pub fn app_password_secret(seed: [u8; 32]) -> String {
    secret(APP_PASSWORD_PREFIX, seed)
}

/// Returns whether a text is meant as an API key or app password rather than a token.
pub fn is_secret(text: &str) -> bool {
    (text.starts_with(APP_PASSWORD_PREFIX) || text.starts_with(API_KEY_PREFIX))
        && !text.contains('\0')
}

/// Returns the share, folder or file with this id, as the root of a limit.
pub fn parse_resource_id(id: &str) -> Option<Target> {
    let item = id.parse().map(ItemId::Folder).or_else(|_| id.parse().map(ItemId::File));
    item.map(Target::Item).or_else(|_| id.parse().map(Target::Share)).ok()
}

/// The inverse of [`parse_resource_id`].
pub fn resource_id(root: Target) -> String {
    match root {
        Target::Share(share) => share.to_string(),
        Target::Item(ItemId::Folder(folder)) => folder.to_string(),
        Target::Item(ItemId::File(file)) => file.to_string(),
    }
}

/// A replayed outcome would be returned with a secret that it was not created for.
fn without_replay(call: &Call) -> Call {
    Call { idempotency_key: None, ..call.clone() }
}

/// The operations of app passwords and API keys.
#[derive(Clone, Copy)]
pub struct CredentialOps<'a> {
    ops: &'a Ops,
}

impl Ops {
    pub fn credentials(&self) -> CredentialOps<'_> {
        CredentialOps { ops: self }
    }
}

impl CredentialOps<'_> {
    fn random_seed(self) -> [u8; 32] {
        let mut seed = [0; 32];
        self.ops.world.fill_random(&mut seed);
        seed
    }

    /// Returns the app password of a Nextcloud login flow. It depends on the cluster's key, because
    /// some clients put the poll token into a URL, which proxies log.
    ///
    /// # Errors
    /// If the metadata store cannot be read.
    pub async fn login_flow_password(self, poll_token: &str) -> Result<String, OpError> {
        // The cluster's key never changes, so a stale read is correct.
        let row = self.ops.read_local(|tables| table::get::<Clusters>(tables, &())).await?;
        let cluster = row.ok_or(OpError::unavailable())?.cursor_key;
        let material = [cluster.as_slice(), b"login flows"].concat();
        let key = hmac::Key::new(hmac::HMAC_SHA256, &material);
        let tag = hmac::sign(&key, poll_token.as_bytes());
        Ok(app_password_secret(node_base::sha256(tag.as_ref()).0))
    }

    /// Creates an app password for the caller.
    ///
    /// # Errors
    /// If the caller uses a credential itself, lacks one of the scopes, or the request is invalid.
    pub async fn create_app_password(
        self,
        call: &Call,
        request: CredentialRequest,
    ) -> Result<IssuedCredential, OpError> {
        self.create_app_password_from(call, request, self.random_seed()).await
    }

    /// Like [`Self::create_app_password`], with a secret derived from `seed`, which must be
    /// unpredictable.
    ///
    /// # Errors
    /// Also `AlreadyExists`, if an app password with this seed exists.
    pub async fn create_app_password_from(
        self,
        call: &Call,
        request: CredentialRequest,
        seed: [u8; 32],
    ) -> Result<IssuedCredential, OpError> {
        let secret = app_password_secret(seed);
        let command = CreateAppPassword { new: request.with_secret(&secret) };
        Ok(IssuedCredential { id: self.ops.propose(&without_replay(call), command).await?, secret })
    }

    /// Like [`Self::create_app_password`], for one folder or with fewer permissions.
    ///
    /// # Errors
    /// Also if the caller cannot read the folder.
    pub async fn create_limited_app_password(
        self,
        call: &Call,
        request: CredentialRequest,
        limit: TokenLimit,
    ) -> Result<IssuedCredential, OpError> {
        let secret = app_password_secret(self.random_seed());
        let command = CreateLimitedAppPassword { new: request.with_secret(&secret), limit };
        Ok(IssuedCredential { id: self.ops.propose(&without_replay(call), command).await?, secret })
    }

    /// Creates a key for a service account.
    ///
    /// # Errors
    /// If the caller is no administrator, or the request is invalid.
    pub async fn create_api_key(
        self,
        call: &Call,
        account: UserId,
        request: CredentialRequest,
    ) -> Result<IssuedCredential, OpError> {
        let secret = secret(API_KEY_PREFIX, self.random_seed());
        let command = CreateApiKey { account, new: request.with_secret(&secret) };
        Ok(IssuedCredential { id: self.ops.propose(&without_replay(call), command).await?, secret })
    }

    /// Creates or replaces a key for a partner's tenant, and returns it with its service account.
    ///
    /// # Errors
    /// If the caller does not administer the tenant's partner, or the tenant manages itself.
    pub async fn create_tenant_key(
        self,
        call: &Call,
        (tenant, methods): (TenantId, SignInMethods),
        request: CredentialRequest,
    ) -> Result<(UserId, IssuedCredential), OpError> {
        let secret = secret(API_KEY_PREFIX, self.random_seed());
        let new = request.with_secret(&secret);
        let (digest, command) = (new.digest, CreateTenantKey { tenant, new, methods });
        let account = self.ops.propose(&without_replay(call), command).await?;
        let stored = self.ops.read_linearizable(move |tables| by_digest(tables, digest)).await?;
        // A concurrent request may have replaced it already.
        let id = stored.ok_or(OpError::unavailable())?.key.2;
        Ok((account, IssuedCredential { id, secret }))
    }

    /// Revokes the credential with which the caller authenticated. Returns `false` if it used none.
    ///
    /// # Errors
    /// If the command cannot be committed.
    pub async fn revoke_own_credential(self, call: &Call) -> Result<bool, OpError> {
        let Some(id) = call.actor.as_user().and_then(|user| user.credential()) else {
            return Ok(false);
        };
        self.ops.propose(call, RevokeCredential { owner: call.user(), id }).await?;
        Ok(true)
    }
}
