//! Signs and verifies the built-in issuer's tokens, and rotates its replicated Ed25519 keys.

use api_http::error::ApiError;
use api_ops::meta::table::identity::{SigningAlgorithm, SigningKey};
use api_ops::meta::table::people::User;
use api_ops::meta::{UserCaller, command, query};
use api_ops::{OpError, Ops};
use api_types::v1::error::ErrorCode;
use jsonwebtoken::jwk::{Jwk, JwkSet, KeyAlgorithm, PublicKeyUse};
use jsonwebtoken::{Algorithm, EncodingKey, Header};
use node_base::limits::CLOCK_SKEW_MAX;
use node_base::{Duration, Timestamp, UserId};
use serde::Serialize;

use super::{AUDIENCE, CLIENT_ID, OwnIssuer, scope_text};
use crate::token::{Claims, TokenError, Unverified};

/// The `typ` header of an access token (RFC 9068).
const ACCESS_TYPE: &str = "at+jwt";
/// The longest lifetime of a token, and therefore how long a retired key is trusted.
pub const LIFETIME_MAX: Duration = Duration::from_secs(366 * 24 * 3_600);

#[derive(Debug, thiserror::Error)]
pub enum MintError {
    #[error(transparent)]
    Op(#[from] OpError),
    #[error("the token could not be signed")]
    Sign(#[source] jsonwebtoken::errors::Error),
}

#[derive(Serialize)]
struct AccessClaims<'a> {
    iss: &'a str,
    aud: &'a str,
    sub: String,
    tenant_id: String,
    scope: String,
    client_id: &'a str,
    iat: i64,
    exp: i64,
    jti: String,
    /// A new password ends the tokens with a lower number.
    password_epoch: u64,
    /// The session, whose revocation ends the token.
    #[serde(skip_serializing_if = "Option::is_none")]
    sid: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    act: Option<Actor<'a>>,
}

/// The client that acts for the subject (RFC 8693).
#[derive(Serialize)]
struct Actor<'a> {
    client_id: &'a str,
}

#[derive(Serialize)]
struct IdClaims<'a> {
    iss: &'a str,
    aud: &'a str,
    sub: String,
    iat: i64,
    exp: i64,
    email: &'a str,
    name: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    nonce: Option<&'a str>,
}

fn seconds(span: Duration) -> i64 {
    i64::try_from(span.as_secs()).unwrap_or(i64::MAX)
}

impl OwnIssuer {
    /// Verifies the signature of an access token.
    ///
    /// # Errors
    /// If its type, key or signature is invalid.
    pub async fn verify(&self, ops: &Ops, token: &Unverified<'_>) -> Result<Claims, ApiError> {
        if token.header.typ.as_deref() != Some(ACCESS_TYPE) {
            return Err(crate::token::refused(TokenError::NotAccess));
        }
        let mut verified = verify_with(token, keys(ops).await?, ops.world.wall());
        if matches!(verified, Err(TokenError::Key)) {
            // The local replica may not have a new key yet.
            let keys = ops.read_linearizable(query::identity::signing_keys).await?;
            verified = verify_with(token, keys, ops.world.wall());
        }
        verified.map_err(crate::token::refused)
    }

    /// Issues an access token.
    ///
    /// # Errors
    /// If no signing key can be read or created, or signing fails.
    pub async fn mint(
        &self,
        ops: &Ops,
        user: &UserCaller,
        lifetime: Duration,
    ) -> Result<String, MintError> {
        self.mint_for(ops, user, (CLIENT_ID, AUDIENCE), lifetime).await
    }

    pub(super) async fn mint_for(
        &self,
        ops: &Ops,
        user: &UserCaller,
        (client_id, audience): (&str, &str),
        lifetime: Duration,
    ) -> Result<String, MintError> {
        let now = ops.world.wall().millis().div_euclid(1_000);
        let actor = user.service_account.as_deref();
        let (tenant, id) = (user.tenant, user.user);
        // Every caller has just read the user linearizably, so the replica is recent enough.
        let epoch =
            ops.read_local(move |tables| query::identity::password_epoch(tables, tenant, id));
        let password_epoch = epoch.await?;
        let claims = AccessClaims {
            iss: &self.issuer,
            aud: audience,
            sub: user.user.to_string(),
            tenant_id: user.tenant.to_string(),
            scope: scope_text(user.scopes),
            client_id,
            iat: now,
            exp: now.saturating_add(seconds(lifetime)),
            jti: format!("{:032x}", ops.world.random()),
            password_epoch,
            sid: user.token.map(|session| session.to_string()),
            act: actor.map(|client_id| Actor { client_id }),
        };
        self.sign(ops, ACCESS_TYPE, &claims).await
    }

    /// Issues an ID token, which identifies the user to the client and grants no access.
    pub(crate) async fn mint_id(
        &self,
        ops: &Ops,
        id: UserId,
        user: &User,
        nonce: Option<&str>,
        lifetime: Duration,
    ) -> Result<String, MintError> {
        let now = ops.world.wall().millis().div_euclid(1_000);
        let claims = IdClaims {
            iss: &self.issuer,
            aud: CLIENT_ID,
            sub: id.to_string(),
            iat: now,
            exp: now.saturating_add(seconds(lifetime)),
            email: &user.email,
            name: &user.display_name,
            nonce,
        };
        self.sign(ops, "JWT", &claims).await
    }

    async fn sign(
        &self,
        ops: &Ops,
        kind: &str,
        claims: &impl Serialize,
    ) -> Result<String, MintError> {
        let (kid, key) = signing_key(ops).await?;
        let typ = Some(kind.to_owned());
        let header = Header { typ, kid: Some(kid), ..Header::new(Algorithm::EdDSA) };
        let key = EncodingKey::from_ed_der(&key.private_der);
        jsonwebtoken::encode(&header, claims, &key).map_err(MintError::Sign)
    }
}

/// Returns whether this is a user's ID token from this cluster. It may have expired.
pub(crate) async fn is_id_token_of(ops: &Ops, text: &str, user: UserId) -> Result<bool, OpError> {
    let keys = keys(ops).await?;
    let claims = Unverified::parse(text).and_then(|it| verify_with(&it, keys, ops.world.wall()));
    Ok(claims.is_ok_and(|claims| {
        claims.text("aud") == Some(CLIENT_ID)
            && claims.text("sub") == Some(user.to_string().as_str())
    }))
}

/// Also rejects a token that is dated after its key was retired: its issuer's clock was ahead.
fn verify_with(
    token: &Unverified<'_>,
    keys: Vec<(String, SigningKey)>,
    now: Timestamp,
) -> Result<Claims, TokenError> {
    let key = keys.iter().find(|(kid, _)| token.header.kid.as_ref() == Some(kid));
    let retired_at = key.and_then(|(_, key)| key.retired_at);
    let claims = token.verify(&public_keys(keys, now))?;
    if retired_at.is_some_and(|at| claims.issued_at() > Some(at.after(CLOCK_SKEW_MAX))) {
        return Err(TokenError::Key);
    }
    Ok(claims)
}

/// Returns the newest active key, and creates one if there is none.
async fn signing_key(ops: &Ops) -> Result<(String, SigningKey), OpError> {
    loop {
        let active = keys(ops).await?.into_iter().filter(|(_, key)| key.retired_at.is_none());
        if let Some(newest) = active.max_by_key(|(_, key)| key.created_at) {
            return Ok(newest);
        }
        add_key(ops).await?;
    }
}

async fn add_key(ops: &Ops) -> Result<String, OpError> {
    let kid = format!("{:016x}", ops.world.random() >> 64);
    let mut seed = [0; 32];
    ops.world.fill_random(&mut seed);
    let key = SigningKey {
        private_der: ed25519_der(&seed),
        algorithm: SigningAlgorithm::EdDsa,
        created_at: ops.world.wall(),
        retired_at: None,
    };
    let command = command::identity::AddSigningKey { kid: kid.clone(), key };
    ops.propose_as_node(command).await?;
    Ok(kid)
}

/// Switches to a new signing key. Old keys stay published until their tokens expire, unless
/// `withdraw` revokes them together with their tokens.
///
/// # Errors
/// If a command cannot be committed.
pub async fn rotate(ops: &Ops, withdraw: bool) -> Result<String, OpError> {
    let old = ops.read_linearizable(query::identity::signing_keys).await?;
    let new = add_key(ops).await?;
    for (kid, _) in old.into_iter().filter(|(_, key)| withdraw || key.retired_at.is_none()) {
        let command = command::identity::RetireSigningKey { kid, withdraw };
        ops.propose_as_node(command).await?;
    }
    Ok(new)
}

/// Encodes an Ed25519 private key in PKCS #8 (RFC 8410, section 7).
fn ed25519_der(seed: &[u8; 32]) -> Vec<u8> {
    const PREFIX: [u8; 16] = [
        0x30, 0x2e, // SEQUENCE of 46 bytes
        0x02, 0x01, 0x00, // version 0
        0x30, 0x05, 0x06, 0x03, 0x2b, 0x65, 0x70, // algorithm 1.3.101.112
        0x04, 0x22, 0x04, 0x20, // OCTET STRING in an OCTET STRING of 32 bytes
    ];
    [PREFIX.as_slice(), seed].concat()
}

async fn keys(ops: &Ops) -> Result<Vec<(String, SigningKey)>, OpError> {
    ops.read_local(query::identity::signing_keys).await
}

/// Returns the public keys that may have signed an unexpired token.
///
/// # Errors
/// If the metadata cannot be read.
pub async fn published(ops: &Ops) -> Result<JwkSet, OpError> {
    Ok(public_keys(keys(ops).await?, ops.world.wall()))
}

fn public_keys(keys: Vec<(String, SigningKey)>, now: Timestamp) -> JwkSet {
    let is_expired =
        |key: &SigningKey| key.retired_at.is_some_and(|at| at.after(LIFETIME_MAX) <= now);
    let keys = keys.into_iter().filter(|(_, key)| !is_expired(key)).filter_map(|(kid, key)| {
        let private = EncodingKey::from_ed_der(&key.private_der);
        let mut jwk = Jwk::from_encoding_key(&private, Algorithm::EdDSA).ok()?;
        jwk.common.key_id = Some(kid);
        jwk.common.public_key_use = Some(PublicKeyUse::Signature);
        jwk.common.key_algorithm = Some(KeyAlgorithm::EdDSA);
        Some(jwk)
    });
    JwkSet { keys: keys.collect() }
}

impl From<MintError> for ApiError {
    fn from(error: MintError) -> Self {
        match error {
            MintError::Op(error) => error.into(),
            error @ MintError::Sign(_) => {
                tracing::error!(
                    error = &error as &dyn std::error::Error,
                    "cannot sign an access token"
                );
                Self::new(
                    ErrorCode::Unavailable,
                    "The server could not sign an access token. Retry shortly.",
                )
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use api_ops::meta::table::identity::{SigningAlgorithm, SigningKey};
    use node_base::{Duration, Timestamp};

    use super::{LIFETIME_MAX, ed25519_der, public_keys};

    #[test]
    fn a_retired_key_is_trusted_until_its_last_token_expires() {
        let then = Timestamp::from_millis(1_000_000);
        let key = |retired_at| SigningKey {
            private_der: ed25519_der(&[7; 32]),
            algorithm: SigningAlgorithm::EdDsa,
            created_at: then,
            retired_at,
        };
        let keys = vec![("old".to_owned(), key(Some(then))), ("new".to_owned(), key(None))];
        let end = then.after(LIFETIME_MAX);
        let shortly = then.after(LIFETIME_MAX.saturating_sub(Duration::from_secs(1)));
        for (now, count) in [(then, 2), (shortly, 2), (end, 1)] {
            assert_eq!(public_keys(keys.clone(), now).keys.len(), count);
        }
    }
}
