//! Parses and validates JSON Web Tokens.
//!
//! The library verifies signatures; times and claims are checked here. A token only names its key.
//! The key always comes from the issuer's published set, and must match the algorithm.

use api_http::error::ApiError;
use api_types::v1::error::ErrorCode;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jsonwebtoken::jwk::{Jwk, JwkSet, KeyAlgorithm, PublicKeyUse};
use jsonwebtoken::{Algorithm, DecodingKey, Header, Validation};
use node_base::{Duration, SessionId, Timestamp};
use serde::Deserialize;
use serde_json::{Map, Value};

/// Clocks of issuers and nodes may differ by this many seconds.
const LEEWAY_SECONDS: i64 = 60;
pub(crate) const LEEWAY: Duration = Duration::from_secs(LEEWAY_SECONDS as u64);
const TOKEN_MAX: usize = 16 << 10;

/// Only asymmetric algorithms are accepted: never `none` or HMAC.
const ALGORITHMS: [(&str, Algorithm, KeyAlgorithm); 9] = [
    ("RS256", Algorithm::RS256, KeyAlgorithm::RS256),
    ("RS384", Algorithm::RS384, KeyAlgorithm::RS384),
    ("RS512", Algorithm::RS512, KeyAlgorithm::RS512),
    ("PS256", Algorithm::PS256, KeyAlgorithm::PS256),
    ("PS384", Algorithm::PS384, KeyAlgorithm::PS384),
    ("PS512", Algorithm::PS512, KeyAlgorithm::PS512),
    ("ES256", Algorithm::ES256, KeyAlgorithm::ES256),
    ("ES384", Algorithm::ES384, KeyAlgorithm::ES384),
    ("EdDSA", Algorithm::EdDSA, KeyAlgorithm::EdDSA),
];

/// Why a token is rejected. The message is sent to the caller, so it contains no secret.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TokenError {
    #[error("the access token is not a valid JSON Web Token (JWT). Sign in again")]
    Malformed,
    #[error("the access token is larger than 16 KiB. Remove claims at the identity provider")]
    TooLarge,
    #[error("the access token must be signed with RSA (RS or PS), ES256, ES384 or EdDSA")]
    Algorithm,
    #[error("the access token requires an unsupported extension (header 'crit')")]
    Critical,
    #[error("this server does not trust the issuer of the access token. Sign in to this server")]
    Issuer,
    #[error("the access token was signed with an unknown or withdrawn key. Sign in again")]
    Key,
    #[error("the signature of the access token is invalid. Sign in again")]
    Signature,
    #[error("the access token has expired. Refresh it or sign in again")]
    Expired,
    #[error("the access token is not valid yet. Check the clocks of the server and the issuer")]
    NotYet,
    #[error(
        "the access token has the audience {seen}, but this server requires '{expected}'. \
         Add that audience at the identity provider, or change 'audience' in identity.issuers"
    )]
    Audience { seen: String, expected: String },
    #[error(
        "the access token was issued to an assistant and works only at /mcp. Use an app password \
         for other routes"
    )]
    McpOnly,
    #[error(
        "the access token was issued to the client {seen}, but this server accepts only \
         '{expected}'. Sign in with that client, or set 'audience' in identity.issuers"
    )]
    Client { seen: String, expected: String },
    #[error(
        "the access token was issued to the client {seen}, but this server cannot tell whether it \
         is meant for ScaiDrive. Set 'audience' or 'client_id' in identity.issuers"
    )]
    Unrestricted { seen: String },
    #[error(
        "the token is an ID token. Send the access token instead, or set bearer_token in \
         identity.issuers"
    )]
    NotAccess,
    #[error("the identity provider's UserInfo endpoint does not accept the token. Sign in again")]
    NoUserInfo,
    #[error("this account may not sign in here: its '{0}' claim lacks the required value")]
    Required(String),
    #[error("the access token has no valid '{0}' claim. Add it at the identity provider")]
    Missing(String),
}

/// Claims that name the client to which a token was issued: RFC 9068, OpenID Connect, Okta, and
/// version 1 tokens of Entra ID.
const CLIENT_CLAIMS: [&str; 4] = ["client_id", "azp", "cid", "appid"];

/// Quotes claim values for an error message, with a bounded length.
fn quoted(values: &[&str]) -> String {
    let quote = |value: &&str| format!("'{:.100}'", value.replace(char::is_control, " "));
    let quoted: Vec<String> = values.iter().take(5).map(quote).collect();
    if quoted.is_empty() { "(none)".to_owned() } else { quoted.join(", ") }
}

/// A parsed token whose signature has not been verified.
#[derive(Debug)]
pub struct Unverified<'a> {
    text: &'a str,
    pub header: Header,
    pub issuer: String,
}

/// The only claim that is needed to select the keys.
#[derive(Deserialize)]
struct IssuerClaim {
    iss: String,
}

impl<'a> Unverified<'a> {
    /// Parses a token without verifying it.
    ///
    /// # Errors
    /// If it is malformed or too large, or uses an unsupported algorithm or extension.
    pub fn parse(text: &'a str) -> Result<Self, TokenError> {
        if text.len() > TOKEN_MAX {
            return Err(TokenError::TooLarge);
        }
        let parts: Vec<&str> = text.split('.').collect();
        if parts.len() != 3 {
            return Err(TokenError::Malformed);
        }
        // Header and claims are decoded here too, to reject duplicate members.
        let header = URL_SAFE_NO_PAD.decode(parts[0]).map_err(|_| TokenError::Malformed)?;
        let raw: Map<String, Value> = parse_unique(&header)?;
        let algorithm = raw.get("alg").and_then(Value::as_str).unwrap_or_default();
        if !ALGORITHMS.iter().any(|(name, ..)| *name == algorithm) {
            return Err(TokenError::Algorithm);
        }
        if raw.contains_key("crit") {
            return Err(TokenError::Critical);
        }
        let header = jsonwebtoken::decode_header(text).map_err(|_| TokenError::Malformed)?;
        let claims = URL_SAFE_NO_PAD.decode(parts[1]).map_err(|_| TokenError::Malformed)?;
        let _: Map<String, Value> = parse_unique(&claims)?;
        let IssuerClaim { iss } =
            serde_json::from_slice(&claims).map_err(|_| TokenError::Missing("iss".to_owned()))?;
        Ok(Self { text, header, issuer: iss })
    }

    pub fn text(&self) -> &'a str {
        self.text
    }

    /// Returns the session that it claims to belong to.
    pub(crate) fn claimed_session(&self) -> Option<SessionId> {
        let claims = URL_SAFE_NO_PAD.decode(self.text.split('.').nth(1)?).ok()?;
        serde_json::from_slice::<Value>(&claims).ok()?.get("sid")?.as_str()?.parse().ok()
    }

    /// Returns whether the header marks it as an access token (RFC 9068, 2.1).
    pub(crate) fn is_typed_access_token(&self) -> bool {
        let kind = self.header.typ.as_deref().unwrap_or_default().to_ascii_lowercase();
        kind.trim_start_matches("application/") == "at+jwt"
    }

    /// Whether `key` may have signed it.
    pub fn fits(&self, key: &Jwk) -> bool {
        let named = match (&self.header.kid, &key.common.key_id) {
            (Some(wanted), Some(kid)) => wanted == kid,
            (Some(_), None) => false,
            (None, _) => true,
        };
        let for_signatures = !matches!(key.common.public_key_use, Some(PublicKeyUse::Encryption));
        let algorithm = key.common.key_algorithm.is_none_or(|stated| {
            ALGORITHMS.iter().any(|(_, token, key)| *token == self.header.alg && *key == stated)
        });
        named && for_signatures && algorithm
    }

    /// Verifies the signature.
    ///
    /// # Errors
    /// [`TokenError::Key`] if no key matches the header, [`TokenError::Signature`] if no matching
    /// key signed it.
    pub fn verify(&self, keys: &JwkSet) -> Result<Claims, TokenError> {
        let mut fitting = keys.keys.iter().filter(|key| self.fits(key)).peekable();
        if fitting.peek().is_none() {
            return Err(TokenError::Key);
        }
        let mut validation = Validation::new(self.header.alg);
        // `Claims::check` validates times and audience, with the node's own clock.
        validation.required_spec_claims.clear();
        validation.validate_exp = false;
        validation.validate_aud = false;
        let claims = fitting.find_map(|key| {
            let key = DecodingKey::from_jwk(key).ok()?;
            jsonwebtoken::decode::<Map<String, Value>>(self.text, &key, &validation).ok()
        });
        claims.map(|data| Claims(data.claims)).ok_or(TokenError::Signature)
    }
}

/// Parses a JSON object, and rejects duplicate members.
fn parse_unique(json: &[u8]) -> Result<Map<String, Value>, TokenError> {
    struct Unique(Map<String, Value>);
    impl<'de> Deserialize<'de> for Unique {
        fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
            struct Visitor;
            impl<'de> serde::de::Visitor<'de> for Visitor {
                type Value = Unique;
                fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                    f.write_str("an object")
                }
                fn visit_map<A: serde::de::MapAccess<'de>>(
                    self,
                    mut access: A,
                ) -> Result<Unique, A::Error> {
                    let mut members = Map::new();
                    while let Some((name, value)) = access.next_entry::<String, Value>()? {
                        if members.insert(name, value).is_some() {
                            return Err(serde::de::Error::custom("a member is named twice"));
                        }
                    }
                    Ok(Unique(members))
                }
            }
            deserializer.deserialize_map(Visitor)
        }
    }
    let Unique(members) = serde_json::from_slice(json).map_err(|_| TokenError::Malformed)?;
    Ok(members)
}

/// The claims of a token with a valid signature.
#[derive(Debug, Clone, serde::Serialize, Deserialize)]
pub struct Claims(Map<String, Value>);

impl Claims {
    /// Checks times and audience. The issuer's clock may be ahead by `ahead`.
    ///
    /// # Errors
    /// If the token is expired, not yet valid, or for another audience.
    pub fn check(
        &self,
        now: Timestamp,
        ahead: Duration,
        audience: Option<&str>,
    ) -> Result<(), TokenError> {
        let latest = now.after(ahead).millis().div_euclid(1_000);
        let now = now.millis().div_euclid(1_000);
        let seconds_of = |name: &str| match self.0.get(name) {
            None => Ok(None),
            Some(value) => match value.as_f64() {
                Some(seconds) if seconds.is_finite() => Ok(Some(seconds as i64)),
                _ => Err(TokenError::Malformed),
            },
        };
        let expires = seconds_of("exp")?.ok_or_else(|| TokenError::Missing("exp".to_owned()))?;
        if expires.saturating_add(LEEWAY_SECONDS) <= now {
            return Err(TokenError::Expired);
        }
        for name in ["nbf", "iat"] {
            if seconds_of(name)?.is_some_and(|from| from > latest) {
                return Err(TokenError::NotYet);
            }
        }
        match audience {
            Some(audience) if !self.audiences().contains(&audience) => Err(TokenError::Audience {
                seen: quoted(&self.audiences()),
                expected: audience.to_owned(),
            }),
            _ => Ok(()),
        }
    }

    /// Checks that the token was issued to this client. Without an audience check, this is what
    /// keeps out the tokens of the provider's other applications (RFC 8725, 3.9).
    ///
    /// # Errors
    /// If it was issued to another client, or no client is configured.
    pub fn check_client(&self, client_id: Option<&str>) -> Result<(), TokenError> {
        let mut seen: Vec<&str> = CLIENT_CLAIMS.iter().filter_map(|name| self.text(name)).collect();
        if seen.is_empty() {
            // OpenID Connect lets a provider omit `azp` if the client is the only audience.
            seen = self.audiences();
        }
        seen.dedup();
        match client_id {
            Some(expected) if seen == [expected] => Ok(()),
            Some(expected) => {
                Err(TokenError::Client { seen: quoted(&seen), expected: expected.to_owned() })
            }
            None => Err(TokenError::Unrestricted { seen: quoted(&seen) }),
        }
    }

    /// Returns whether the token names a client other than this one.
    pub(crate) fn are_of_other_client(&self, client_id: &str) -> bool {
        CLIENT_CLAIMS.iter().filter_map(|name| self.text(name)).any(|seen| seen != client_id)
    }

    /// Returns whether the token was requested for `/mcp`, and not only for the API's audience.
    pub(crate) fn are_for_mcp(&self, audience: Option<&str>) -> bool {
        self.audiences().iter().any(|seen| seen.ends_with("/mcp") && Some(*seen) != audience)
    }

    /// When it stops being valid, leeway included.
    pub fn valid_until(&self) -> Timestamp {
        let seconds = self.0.get("exp").and_then(Value::as_f64).unwrap_or(0.0) as i64;
        Timestamp::from_millis(seconds.saturating_add(LEEWAY_SECONDS).saturating_mul(1_000))
    }

    fn audiences(&self) -> Vec<&str> {
        match self.0.get("aud") {
            Some(Value::String(one)) => vec![one],
            Some(Value::Array(all)) => all.iter().filter_map(Value::as_str).collect(),
            _ => Vec::new(),
        }
    }

    /// Returns the built-in issuer's claim. Tokens of earlier releases lack it.
    pub fn password_epoch(&self) -> u64 {
        self.0.get("password_epoch").and_then(Value::as_u64).unwrap_or(0)
    }

    /// Returns the session that a token of the built-in issuer belongs to.
    pub(crate) fn session(&self) -> Option<SessionId> {
        self.text("sid")?.parse().ok()
    }

    /// Returns when the user last authenticated at the provider. A renewal does not change it.
    pub(crate) fn authenticated_at(&self) -> Option<Timestamp> {
        self.time("auth_time")
    }

    pub(crate) fn issued_at(&self) -> Option<Timestamp> {
        self.time("iat")
    }

    fn time(&self, name: &str) -> Option<Timestamp> {
        let seconds = self.0.get(name)?.as_f64()? as i64;
        Some(Timestamp::from_millis(seconds.saturating_mul(1_000)))
    }

    pub(crate) fn are_of_id_token(&self) -> bool {
        ["at_hash", "c_hash"].iter().any(|claim| self.text(claim).is_some())
            || self.text("typ") == Some("ID")
    }

    /// Returns the values of a claim that is a list, one text, or an object with them as its keys.
    pub fn list(&self, name: &str) -> Option<Vec<String>> {
        match self.0.get(name)? {
            Value::String(one) => Some(vec![one.clone()]),
            Value::Array(all) => {
                Some(all.iter().filter_map(Value::as_str).map(str::to_owned).collect())
            }
            Value::Object(all) => Some(all.keys().cloned().collect()),
            Value::Null | Value::Bool(_) | Value::Number(_) => None,
        }
    }

    /// Returns whether the provider left a claim out because of its size, as Entra ID does.
    pub(crate) fn is_withheld(&self, name: &str) -> bool {
        self.0.get("_claim_names").is_some_and(|names| names.get(name).is_some())
            || (name == "groups" && self.flag("hasgroups") == Some(true))
    }

    /// Copies a claim if `other` has it.
    pub(crate) fn replace_from(&mut self, other: &Self, name: &str) {
        if let Some(value) = other.0.get(name) {
            self.0.insert(name.to_owned(), value.clone());
        }
    }

    /// Copies a claim that is missing here.
    pub(crate) fn fill_from(&mut self, other: &Self, name: &str) {
        if self.0.get(name).is_none_or(Value::is_null) {
            self.replace_from(other, name);
        }
    }

    /// Returns a claim that is a non-empty string.
    pub fn text(&self, name: &str) -> Option<&str> {
        self.0.get(name).and_then(Value::as_str).filter(|text| !text.is_empty())
    }

    /// Returns a boolean claim. Some providers send it as a string. Other values count as false.
    pub fn flag(&self, name: &str) -> Option<bool> {
        let value = self.0.get(name).filter(|value| !value.is_null())?;
        Some(value.as_bool().unwrap_or(value.as_str() == Some("true")))
    }

    /// Returns a mandatory string claim.
    ///
    /// # Errors
    /// [`TokenError::Missing`] if it is absent, too long or contains NUL.
    pub fn required(&self, name: &str) -> Result<&str, TokenError> {
        let is_valid = |text: &&str| text.len() <= 255 && !text.contains('\0');
        self.text(name).filter(is_valid).ok_or_else(|| TokenError::Missing(name.to_owned()))
    }

    /// Returns the scopes from `scope` (RFC 8693), or else from `scp`.
    pub fn scopes(&self) -> String {
        if let Some(scope) = self.text("scope") {
            return scope.to_owned();
        }
        match self.0.get("scp") {
            Some(Value::String(one)) => one.clone(),
            Some(Value::Array(all)) => {
                let words: Vec<&str> = all.iter().filter_map(Value::as_str).collect();
                words.join(" ")
            }
            _ => String::new(),
        }
    }

    /// The client that acts for the subject (RFC 8693 `act`).
    pub fn actor(&self) -> Option<&str> {
        let act = self.0.get("act")?;
        let client = act.get("client_id").or_else(|| act.get("sub"))?;
        client.as_str()
    }
}

pub fn refused(error: TokenError) -> ApiError {
    let message = error.to_string();
    let mut letters = message.chars();
    let first = letters.next().map(|letter| letter.to_ascii_uppercase());
    let message = first.into_iter().chain(letters).chain(['.']).collect::<String>();
    ApiError::new(ErrorCode::AuthTokenInvalid, message)
}
