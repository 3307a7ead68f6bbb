//! Validates the ID token in a provider's token response (OpenID Connect Core 1.0, 3.1.3.7).

use api_http::error::ApiError;
use api_types::v1::error::ErrorCode;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use node_base::Timestamp;

use super::issuer_failed;
use super::keys::{ExternalProvider, IssuerError};
use super::settings::IssuerSettings;
use crate::token::{Claims, LEEWAY, TokenError, Unverified};

fn rejected(cause: &str) -> ApiError {
    let message = format!("The identity provider's ID token was rejected: {cause}.");
    ApiError::new(ErrorCode::AuthTokenInvalid, message)
}

/// Returns the claims of an ID token that this server received from the token endpoint itself.
/// `nonce` is the one in the authorization request, if it is known.
pub(super) async fn validate(
    provider: &ExternalProvider,
    text: Option<&str>,
    nonce: Option<&str>,
    now: Timestamp,
) -> Result<Option<Claims>, ApiError> {
    let Some(text) = text else {
        if nonce.is_some() && provider.settings.requests_id_token() {
            return Err(rejected("it is missing. Allow the scope 'openid' for this client"));
        }
        return Ok(None);
    };
    let claims = match Unverified::parse(text) {
        Ok(token) => provider.verify(&token).await.map_err(|error| match error {
            IssuerError::Token(_) => rejected("its signature matches none of the provider's keys"),
            error => issuer_failed(error),
        })?,
        Err(TokenError::Algorithm) => claims_under_mac(text)
            .ok_or_else(|| rejected("its algorithm is not supported. Select RS256"))?,
        Err(TokenError::TooLarge) => return Err(rejected("it is larger than 16 KiB")),
        Err(_) => return Err(rejected("it is not a signed JSON Web Token")),
    };
    check_claims(&claims, &provider.settings, nonce, now).map_err(rejected)?;
    Ok(Some(claims))
}

/// Some providers sign ID tokens with a secret that a public client does not have. TLS to the token
/// endpoint then authenticates the token (step 6). It is never accepted as a bearer token.
fn claims_under_mac(text: &str) -> Option<Claims> {
    let mut parts = text
        .split('.')
        .map(|part| serde_json::from_slice::<Claims>(&URL_SAFE_NO_PAD.decode(part).ok()?).ok());
    let header = parts.next()??;
    parts.next()?.filter(|_| matches!(header.text("alg"), Some("HS256" | "HS384" | "HS512")))
}

fn check_claims(
    claims: &Claims,
    settings: &IssuerSettings,
    nonce: Option<&str>,
    now: Timestamp,
) -> Result<(), &'static str> {
    const OTHER_CLIENT: &str = "it was issued to another client. Check 'client_id'";
    let client = settings.client_id.as_deref().unwrap_or_default();
    if claims.text("iss") != Some(settings.issuer.as_str()) {
        return Err("it names another issuer. Check 'issuer'");
    }
    claims.check(now, LEEWAY, Some(client)).map_err(|error| match error {
        TokenError::Audience { .. } => OTHER_CLIENT,
        _ => "it has expired or is not valid yet. Check the clocks of the server and the provider",
    })?;
    if claims.text("azp").is_some_and(|party| party != client) {
        return Err(OTHER_CLIENT);
    }
    if claims.text("sub").is_none() {
        return Err("it has no 'sub' claim");
    }
    if nonce.is_some() && claims.text("nonce") != nonce {
        return Err("its nonce does not belong to this sign-in. Sign in again");
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;
    use serde_json::{Value, from_value, json};

    use super::{Timestamp, check_claims};

    proptest! {
        #![proptest_config(ProptestConfig {
            rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Default::default()
        })]

        #[test]
        fn a_change_to_any_checked_claim_is_rejected(
            name in prop::sample::select(vec!["iss", "aud", "exp", "nonce"]),
            value in prop_oneof![
                Just(Value::Null),
                "[a-z]{0,8}".prop_map(Value::from),
                (-900..900_i64).prop_map(Value::from),
                prop::collection::vec("[a-z]{0,8}", 0..3).prop_map(Value::from),
            ],
        ) {
            let settings = from_value(json!({"issuer": "I", "client_id": "C"})).unwrap();
            let is_valid = |claims: &Value| {
                let claims = from_value(claims.clone()).unwrap();
                let now = Timestamp::from_millis(1_000_000);
                check_claims(&claims, &settings, Some("N"), now).is_ok()
            };
            let mut claims = json!({"iss": "I", "aud": "C", "sub": "S", "exp": 1100, "nonce": "N"});
            prop_assert!(is_valid(&claims));
            claims[name] = value;
            prop_assert!(!is_valid(&claims));
        }
    }
}
