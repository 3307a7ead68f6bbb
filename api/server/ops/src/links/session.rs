//! Visitor sessions: tokens that the link's key signs, so that any node can check them and issuing
//! one writes nothing.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use node_base::{Duration, Sha256, Timestamp};
use raft_meta::command::link::SessionId;
use raft_meta::table::link::LinkSecrets;
use ring::hmac;
use serde::{Deserialize, Serialize};

/// How long a session lasts.
pub const SESSION_LIFETIME: Duration = Duration::from_secs(8 * 3_600);
const TAG_BYTES: usize = 32;

/// What a visitor has proved. The token is base64url of the postcard bytes and their HMAC-SHA256.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Session {
    pub(super) id: SessionId,
    pub(super) has_password: bool,
    pub(super) email: Option<String>,
}

/// Derives a separate key for each purpose.
fn key(secrets: &LinkSecrets, purpose: &str) -> hmac::Key {
    hmac::Key::new(hmac::HMAC_SHA256, &[&secrets.signing_key, purpose.as_bytes()].concat())
}

impl Session {
    pub(super) fn sign(&self, secrets: &LinkSecrets) -> String {
        let mut bytes = postcard::to_allocvec(self).expect("a session is plain data");
        let tag = hmac::sign(&key(secrets, "session"), &bytes);
        bytes.extend(tag.as_ref());
        URL_SAFE_NO_PAD.encode(bytes)
    }

    /// Returns the session of a token that this link signed and that has not expired.
    pub(super) fn verify(token: &str, secrets: &LinkSecrets, now: Timestamp) -> Option<Self> {
        let bytes = URL_SAFE_NO_PAD.decode(token).ok()?;
        let (claims, tag) = bytes.split_last_chunk::<TAG_BYTES>()?;
        hmac::verify(&key(secrets, "session"), claims, tag).ok()?;
        let session: Self = postcard::from_bytes(claims).ok()?;
        // A session with more time left was issued by a clock that was ahead.
        let latest = now.after(SESSION_LIFETIME + node_base::limits::CLOCK_SKEW_MAX);
        (now < session.id.expires_at && session.id.expires_at <= latest).then_some(session)
    }
}

/// Returns the digest under which a one-time code for an address is stored.
pub(super) fn code_digest(secrets: &LinkSecrets, email: &str, code: &str) -> Sha256 {
    let tag = hmac::sign(&key(secrets, "code"), format!("{email}\n{code}").as_bytes());
    node_base::sha256(tag.as_ref())
}

#[cfg(test)]
mod tests {
    use node_base::Timestamp;
    use raft_meta::command::link::SessionId;
    use raft_meta::table::link::LinkSecrets;

    use super::Session;

    #[test]
    fn only_the_unchanged_token_of_the_same_key_verifies_until_it_expires() {
        let secrets =
            |key| LinkSecrets { token: "t".into(), short_code: "s".into(), signing_key: [key; 32] };
        let (now, expires_at) = (Timestamp::from_millis(5), Timestamp::from_millis(6));
        let id = SessionId { expires_at, number: 7 };
        let session = Session { id, has_password: false, email: Some("a@example.org".into()) };
        let token = session.sign(&secrets(1));
        assert_eq!(Session::verify(&token, &secrets(1), now), Some(session));
        assert_eq!(Session::verify(&token, &secrets(1), expires_at), None);
        assert_eq!(Session::verify(&token, &secrets(1), Timestamp::MIN), None);
        assert_eq!(Session::verify(&token, &secrets(2), now), None);
        for at in 0..token.len() {
            let mut changed = token.clone();
            changed.replace_range(at..=at, if &token[at..=at] == "A" { "Q" } else { "A" });
            assert_eq!(Session::verify(&changed, &secrets(1), now), None);
            assert_eq!(Session::verify(&token[..at], &secrets(1), now), None);
        }
    }
}
