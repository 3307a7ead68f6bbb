//! Proof keys: the editor signs every request, so that a leaked access token is useless elsewhere.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http::HeaderMap;
use node_base::Timestamp;
use ring::signature::{RSA_PKCS1_2048_8192_SHA256, RsaPublicKeyComponents};

/// WOPI counts time in ticks of 100 ns since the year 1.
const UNIX_EPOCH_TICKS: i64 = 621_355_968_000_000_000;
const TICKS_PER_MILLISECOND: i64 = 10_000;
const AGE_MILLIS_MAX: u64 = 20 * 60 * 1_000;

/// An RSA public key, as big-endian numbers.
#[derive(Debug)]
pub(super) struct ProofKey {
    modulus: Vec<u8>,
    exponent: Vec<u8>,
}

impl ProofKey {
    /// Reads the base64 attributes of a discovery document.
    pub(super) fn new(modulus: &str, exponent: &str) -> Option<Self> {
        let number = |text: &str| {
            let bytes = STANDARD.decode(text).ok()?;
            Some(bytes[bytes.iter().position(|byte| *byte != 0)?..].to_vec())
        };
        Some(Self { modulus: number(modulus)?, exponent: number(exponent)? })
    }

    fn has_signed(&self, message: &[u8], signature: &str) -> bool {
        let key = RsaPublicKeyComponents { n: &self.modulus, e: &self.exponent };
        STANDARD
            .decode(signature)
            .is_ok_and(|bytes| key.verify(&RSA_PKCS1_2048_8192_SHA256, message, &bytes).is_ok())
    }
}

/// The editor's current key and its predecessor.
#[derive(Debug)]
pub(super) struct ProofKeys {
    pub(super) current: ProofKey,
    pub(super) old: Option<ProofKey>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(super) enum ProofError {
    #[error("the request has no X-WOPI-TimeStamp")]
    Unsigned,
    #[error("the request's timestamp is off by more than 20 minutes; check both clocks")]
    Stale,
    #[error("the signature does not match; check that the editor calls the URL in wopi.host_url")]
    Mismatch,
}

impl ProofKeys {
    /// Checks a request for `url`, which includes the query. During a key rotation, either the
    /// editor or our copy of its keys may be one key behind.
    pub(super) fn verify(
        &self,
        headers: &HeaderMap,
        token: &str,
        url: &str,
        now: Timestamp,
    ) -> Result<(), ProofError> {
        let header = |name: &str| super::request::header(headers, name).unwrap_or_default();
        let ticks: i64 = header("x-wopi-timestamp").parse().map_err(|_| ProofError::Unsigned)?;
        let millis = ticks.saturating_sub(UNIX_EPOCH_TICKS) / TICKS_PER_MILLISECOND;
        if millis.abs_diff(now.millis()) > AGE_MILLIS_MAX {
            return Err(ProofError::Stale);
        }
        let (url, ticks) = (url.to_uppercase(), ticks.to_be_bytes());
        let mut message = Vec::new();
        for part in [token.as_bytes(), url.as_bytes(), ticks.as_slice()] {
            message.extend(u32::try_from(part.len()).unwrap_or(u32::MAX).to_be_bytes());
            message.extend(part);
        }
        let (proof, old_proof) = (header("x-wopi-proof"), header("x-wopi-proofold"));
        let is_valid = self.current.has_signed(&message, proof)
            || self.current.has_signed(&message, old_proof)
            || self.old.as_ref().is_some_and(|old| old.has_signed(&message, proof));
        if is_valid { Ok(()) } else { Err(ProofError::Mismatch) }
    }
}
