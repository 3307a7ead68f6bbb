//! Ties tokens to sessions, so that one device can be cut off.
//!
//! The built-in issuer's access tokens name their session. An external provider's cannot, so the
//! session records their ids. Its refresh token is given out as `sds.CIPHERTEXT`, sealed together
//! with the session: a revoked device could otherwise renew at the provider directly.

use api_http::error::ApiError;
use api_ops::OpError;
use api_ops::meta::command::audit::ClientInfo;
use api_ops::meta::command::identity::{FinishWipe, NoteMissedWipe, RecordSession, SignOut};
use api_ops::meta::query;
use api_ops::meta::table::session::{SessionKey, Wipe, WipeReport, id_of, proof_of};
use api_ops::secrets::UnsealError;
use api_types::v1::auth::Tokens;
use api_types::v1::devices::WipeCheck;
use node_base::limits::CLOCK_SKEW_MAX;
use node_base::{Duration, SessionId, Sha256, TenantId, Timestamp};

use super::Authenticator;
use crate::sealed_text;
use crate::token::Unverified;

pub(super) const SESSION_PREFIX: &str = "sds.";
const SEAL_PURPOSE: &str = "session refresh token";
/// Assumed for an access token whose provider states no lifetime.
const LIFETIME_DEFAULT: Duration = Duration::from_secs(30 * 24 * 3_600);
const LIFETIME_SECONDS_MAX: u64 = 10 * 366 * 24 * 3_600;
const RECORD_ATTEMPTS: usize = 3;
/// How long tokens wait for the record of a client's address, which they do not depend on.
const DESCRIBE_TIMEOUT: Duration = Duration::from_secs(2);

/// Returns the id of an access token.
pub(super) fn token_id(token: &str) -> SessionId {
    id_of(WipeCheck::digest(token))
}

fn parse_content(content: &str) -> Option<(SessionKey, String)> {
    let mut parts = content.splitn(4, ' ');
    let key =
        (parts.next()?.parse().ok()?, parts.next()?.parse().ok()?, parts.next()?.parse().ok()?);
    Some((key, parts.next()?.to_owned()))
}

/// A wipe that a device has not finished.
#[derive(Debug, Clone, Copy)]
pub struct OpenWipe {
    key: SessionKey,
    /// False if the caller has shown only the session's id, which is no secret. It may then read
    /// the order, but not close it.
    is_proven: bool,
    /// False once the device has reported, even if it could not examine all its folders.
    pub is_pending: bool,
    /// Whether it is pending, and admits a client that deletes unsent changes.
    pub may_lose_data: bool,
}

impl OpenWipe {
    pub const fn tenant(&self) -> TenantId {
        self.key.0
    }
}

impl Authenticator {
    /// Removes the session's seal from a refresh token that has one. Returns `None` if the seal is
    /// invalid or the session has ended.
    pub(super) async fn open_session_token(
        &self,
        token: &str,
    ) -> Result<Option<(Option<SessionKey>, String)>, ApiError> {
        let Some(text) = token.strip_prefix(SESSION_PREFIX) else {
            return Ok(Some((None, token.to_owned())));
        };
        let Some(sealed) = sealed_text::decode(text) else { return Ok(None) };
        let opened =
            match self.tenants.secrets.unseal_token(TenantId::from(0), SEAL_PURPOSE, &sealed).await
            {
                Ok(content) => parse_content(&content),
                Err(UnsealError::WrongKey) => None,
                Err(UnsealError::Op(error)) => return Err(error.into()),
            };
        let Some((key, token)) = opened else { return Ok(None) };
        let is_active = self.ops.read_linearizable(move |t| query::session::is_active(t, key));
        Ok(is_active.await?.then_some((Some(key), token)))
    }

    /// Adds the client's address and user agent to the session that the built-in issuer recorded.
    /// The token's id lets the device report a wipe when the signing key is gone.
    pub(crate) async fn describe_built_in_session(&self, tokens: &Tokens, client: ClientInfo) {
        let describe = async {
            let caller = self.authenticate(&tokens.access_token).await.ok()?;
            let key = (caller.tenant, caller.user, caller.token?);
            // Without an expiry it is never revoked by its own id: it names its session.
            let token = Some((token_id(&tokens.access_token), Timestamp::from_millis(0)));
            let command = RecordSession { key, is_new: false, client, token };
            self.ops.propose_as_node(command).await.ok()
        };
        if !matches!(self.world.within(DESCRIBE_TIMEOUT, Box::pin(describe)).await, Ok(Some(()))) {
            tracing::debug!("the client of a session was not recorded");
        }
    }

    /// Records an external provider's tokens in a known session or a new one.
    pub(super) async fn record_provider_session(
        &self,
        mut tokens: Tokens,
        known: Option<SessionKey>,
        client: ClientInfo,
    ) -> Result<Tokens, ApiError> {
        let key = match known {
            Some(key) => key,
            None => match Box::pin(self.authenticate(&tokens.access_token)).await {
                Ok(caller) => (caller.tenant, caller.user, self.world.random().into()),
                // The client learns why with its first request. A later renewal starts the session.
                Err(_) => return Ok(tokens),
            },
        };
        let lifetime =
            tokens.expires_in.map(|it| Duration::from_secs(it.min(LIFETIME_SECONDS_MAX)));
        let expires_at = self.world.wall().after(lifetime.unwrap_or(LIFETIME_DEFAULT));
        let token = Some((token_id(&tokens.access_token), expires_at));
        let command = RecordSession { key, is_new: known.is_none(), client, token };
        let mut result = self.ops.propose_as_node(command.clone()).await;
        for _ in 1..RECORD_ATTEMPTS {
            if matches!(result, Err(OpError::Unknown)) {
                result = self.ops.propose_as_node(command.clone()).await;
            }
        }
        match result {
            Ok(()) => {}
            Err(error @ OpError::Refused(_)) => return Err(error.into()),
            Err(error) if known.is_none() => return Err(error.into()),
            // The provider may have replaced the refresh token, which the client must receive. An
            // access token that could not be revoked is withheld, so the client renews again.
            Err(_) => {
                (tokens.access_token, tokens.expires_in, tokens.id_token) =
                    ("expired".to_owned(), Some(0), None)
            }
        }
        if let Some(token) = &mut tokens.refresh_token {
            let content = format!("{} {} {} {token}", key.0, key.1, key.2);
            let sealed =
                self.tenants.secrets.seal_token(TenantId::from(0), SEAL_PURPOSE, &content).await?;
            *token = format!("{SESSION_PREFIX}{}", sealed_text::encode(&sealed));
        }
        Ok(tokens)
    }

    /// Ends the session of an access token. Returns `None` if the token is not a valid access
    /// token, and `false` if it belongs to no session.
    pub async fn end_session_of(&self, access_token: &str) -> Result<Option<bool>, ApiError> {
        let Ok(caller) = Box::pin(self.authenticate(access_token)).await else {
            return Ok(Box::pin(self.is_assistant_token(access_token)).await.then_some(false));
        };
        // An exchanged token carries the session of its source, which its holder must not end.
        let Some(id) = caller.token.filter(|_| !caller.is_narrowed()) else {
            return Ok(Some(false));
        };
        self.ops.propose_as_node(SignOut { token: (caller.tenant, caller.user, id) }).await?;
        let admitted = self.ops.read_linearizable(move |t| query::people::admit(t, &caller));
        Ok(Some(admitted.await?.is_err()))
    }

    /// Returns whether this is an unexpired token that works only at `/mcp`.
    async fn is_assistant_token(&self, text: &str) -> bool {
        let Some((own, token)) = self.own().zip(Unverified::parse(text).ok()) else { return false };
        own.verify(&self.ops, &token).await.is_ok_and(|claims| {
            let audience = claims.text("aud").filter(|audience| audience.ends_with("/mcp"));
            audience.is_some() && claims.check(self.world.wall(), CLOCK_SKEW_MAX, audience).is_ok()
        })
    }

    /// Returns the wipe that was ordered for the device with this access token, app password or
    /// receipt. A token may be revoked, expired, and signed with a key that this cluster lacks.
    pub async fn open_wipe(&self, secret: &str) -> Result<Option<OpenWipe>, ApiError> {
        let receipt = secret.strip_prefix(WipeCheck::RECEIPT_PREFIX);
        if let Some(digest) = receipt.and_then(|text| text.parse::<Sha256>().ok()) {
            if let Some(wipe) = self.find_wipe(proof_of(digest)).await? {
                return Ok(Some(wipe));
            }
            let (id, found) = (id_of(digest), self.find_wipe(id_of(digest)).await?);
            return Ok(found.map(|wipe| OpenWipe { is_proven: id != wipe.key.2, ..wipe }));
        }
        if let Some(wipe) = self.find_wipe(token_id(secret)).await? {
            return Ok(Some(wipe));
        }
        // The session has no record of this token, as after a restore from an earlier backup.
        let Ok(token) = Unverified::parse(secret) else { return Ok(None) };
        let Some(session) = token.claimed_session() else { return Ok(None) };
        let is_proven = match self.own() {
            Some(own) => Box::pin(own.verify(&self.ops, &token)).await.is_ok(),
            None => false,
        };
        Ok(self.find_wipe(session).await?.map(|wipe| OpenWipe { is_proven, ..wipe }))
    }

    async fn find_wipe(&self, id: SessionId) -> Result<Option<OpenWipe>, ApiError> {
        let found = self.ops.read_linearizable(move |t| query::session::open_wipe(t, id)).await?;
        Ok(found.map(|(key, wipe)| OpenWipe {
            key,
            is_proven: true,
            is_pending: matches!(wipe, Wipe::Pending { .. }),
            may_lose_data: matches!(wipe, Wipe::Pending { may_lose_data: true, .. }),
        }))
    }

    /// Records that the client with this app password will not ask for a wipe again. Writes nothing
    /// for an unknown password or a repeated call.
    pub async fn note_missed_wipe(&self, app_password: &str) -> Result<(), ApiError> {
        let digest = WipeCheck::digest(app_password);
        let is_new = self.ops.read_local(move |tables| {
            Ok(query::session::wipeable_app_password(tables, digest)?.is_some())
        });
        if is_new.await? {
            self.ops.propose_as_node(NoteMissedWipe { digest }).await?;
        }
        Ok(())
    }

    /// Records that a device has carried out its wipe, if it has proved which device it is.
    pub async fn finish_wipe(
        &self,
        wipe: OpenWipe,
        report: Option<WipeReport>,
    ) -> Result<(), ApiError> {
        if !wipe.is_proven {
            tracing::info!(device = %wipe.key.2, "ignored a wipe report that cannot be verified");
            return Ok(());
        }
        Ok(self.ops.propose_as_node(FinishWipe { key: wipe.key, report }).await?)
    }
}

#[cfg(test)]
mod tests {
    use super::{WipeCheck, id_of, token_id};

    #[test]
    fn a_receipt_has_the_id_of_its_token_but_not_the_secret() {
        assert_eq!(WipeCheck::receipt("eyA.eyB.secret"), "eyA.eyB.");
        for token in ["sdp_secret", "sdt.tnt_1.7.secret", "opaque.secret"] {
            let receipt = WipeCheck::receipt(token);
            assert_eq!(id_of(receipt["sdw.".len()..].parse().unwrap()), token_id(token));
        }
    }

    #[test]
    fn rewriting_a_token_does_not_change_its_id() {
        assert_eq!(token_id("eyA.eyB.signature"), token_id("eyA.eyB.other"));
        assert_ne!(token_id("eyA.eyB.signature"), token_id("eyA.eyC.signature"));
        assert_eq!(token_id("sdt.tnt_1.7.sealed"), token_id("sdt.tnt_1.007.sealed"));
        assert_ne!(token_id("sdt.tnt_1.7.sealed"), token_id("sdt.tnt_1.7.other"));
    }
}
