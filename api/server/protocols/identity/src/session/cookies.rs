//! The cookies that carry a browser session.
//!
//! A token that does not fit one cookie is split over several, numbered from 0. The access cookie
//! holds `EXPIRY~TOKEN`, with the expiry in Unix seconds.

use api_http::error::ApiError;
use api_types::v1::auth::Tokens;
use axum::response::Response;
use http::{HeaderMap, HeaderValue, header};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

use crate::auth::{IssuerError, issuer_failed};
use crate::state::IdentityState;

const ACCESS: &str = "scaidrive_access";
const REFRESH: &str = "scaidrive_refresh";
const BINDING: &str = "scaidrive_sign_in";
/// Browsers drop a cookie whose name and value exceed 4,096 bytes.
const PART_BYTES_MAX: usize = 3_900;
/// Two tokens of this many parts stay within the limit for request headers.
const PARTS_MAX: usize = 3;
/// How long a browser keeps a session that it does not use, as long as a refresh token lasts.
const KEPT_SECONDS: u64 = 30 * 24 * 3_600;
/// Assumed if the issuer does not state how long an access token is valid.
const DEFAULT_LIFETIME_SECONDS: u64 = 300;
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~');

/// An access token from a cookie. It has not been verified.
pub struct AccessCookie {
    pub token: String,
    /// Seconds until it expires, or 0.
    pub expires_in: u64,
}

/// Reads and writes the session cookies of one server.
pub struct SessionCookies {
    is_secure: bool,
    now_seconds: u64,
}

/// Returns the seconds for which the access token is valid.
pub(super) fn lifetime(tokens: &Tokens) -> u64 {
    tokens.expires_in.unwrap_or(DEFAULT_LIFETIME_SECONDS).min(KEPT_SECONDS)
}

impl SessionCookies {
    pub fn new(state: &IdentityState) -> Self {
        Self {
            is_secure: state.public_url.starts_with("https://"),
            now_seconds: state.world.wall().millis().max(0).unsigned_abs() / 1_000,
        }
    }

    pub fn access(&self, headers: &HeaderMap) -> Option<AccessCookie> {
        let value = self.read(headers, ACCESS)?;
        let (expiry, token) = value.split_once('~')?;
        let expires_in = expiry.parse::<u64>().ok()?.saturating_sub(self.now_seconds);
        Some(AccessCookie { token: token.to_owned(), expires_in })
    }

    pub fn refresh(&self, headers: &HeaderMap) -> Option<String> {
        self.read(headers, REFRESH)
    }

    pub(super) fn are_present(&self, headers: &HeaderMap) -> bool {
        [ACCESS, REFRESH].iter().any(|name| self.part(headers, name, 0).is_some())
    }

    /// Returns the secret that ties a sign-in to the browser that started it.
    pub(super) fn binding(&self, headers: &HeaderMap) -> Option<String> {
        self.read(headers, BINDING)
    }

    pub(super) fn store_binding(&self, secret: &str, response: &mut Response) {
        self.set(response, BINDING, 0, secret, None);
    }

    /// Replaces the session that the request carried.
    pub fn store(
        &self,
        tokens: &Tokens,
        headers: &HeaderMap,
        response: &mut Response,
    ) -> Result<(), ApiError> {
        let expiry = self.now_seconds + lifetime(tokens);
        let access = format!("{expiry}~{}", tokens.access_token);
        let refresh = tokens.refresh_token.as_deref().unwrap_or_default();
        let max_age = if refresh.is_empty() { lifetime(tokens) } else { KEPT_SECONDS };
        for (name, value) in [(ACCESS, access.as_str()), (REFRESH, refresh)] {
            let value = utf8_percent_encode(value, ESCAPED).to_string();
            if value.len() > PARTS_MAX * PART_BYTES_MAX {
                let cause = format!("a token of {} bytes is too large for cookies", value.len());
                return Err(issuer_failed(IssuerError::Failed(cause)));
            }
            self.write(headers, response, name, &value, max_age);
        }
        response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
        Ok(())
    }

    pub(super) fn clear(&self, headers: &HeaderMap, response: &mut Response) {
        for name in [ACCESS, REFRESH] {
            self.write(headers, response, name, "", 0);
        }
    }

    /// The prefix keeps sibling hosts from planting a session, and requires HTTPS.
    fn name(&self, name: &str, index: usize) -> String {
        format!("{}{name}_{index}", if self.is_secure { "__Host-" } else { "" })
    }

    fn part<'a>(&self, headers: &'a HeaderMap, name: &str, index: usize) -> Option<&'a str> {
        let name = self.name(name, index);
        // Other applications on this host may set cookies that are not ASCII.
        let lines = headers.get_all(header::COOKIE).iter().map(HeaderValue::as_bytes);
        let pairs = lines.flat_map(|line| line.split(|byte| *byte == b';'));
        let mut pairs = pairs.filter_map(|pair| str::from_utf8(pair).ok()?.trim().split_once('='));
        pairs.find(|(key, value)| *key == name && !value.is_empty()).map(|(_, value)| value)
    }

    fn read(&self, headers: &HeaderMap, name: &str) -> Option<String> {
        let value: String =
            (0..PARTS_MAX).map_while(|index| self.part(headers, name, index)).collect();
        let value = percent_decode_str(&value).decode_utf8().ok()?;
        (!value.is_empty()).then(|| value.into_owned())
    }

    /// Stores an ASCII value, and removes the parts of a longer one that the browser still has.
    fn write(
        &self,
        headers: &HeaderMap,
        response: &mut Response,
        name: &str,
        value: &str,
        age: u64,
    ) {
        let mut rest = value;
        for index in 0..PARTS_MAX {
            let (part, after) = rest.split_at(rest.len().min(PART_BYTES_MAX));
            rest = after;
            if !part.is_empty() {
                self.set(response, name, index, part, Some(age));
            } else if self.part(headers, name, index).is_some() {
                self.set(response, name, index, "", Some(0));
            }
        }
    }

    fn set(
        &self,
        response: &mut Response,
        name: &str,
        index: usize,
        value: &str,
        age: Option<u64>,
    ) {
        let name = self.name(name, index);
        let secure = if self.is_secure { "; Secure" } else { "" };
        let age = age.map(|seconds| format!("; Max-Age={seconds}")).unwrap_or_default();
        let cookie = format!("{name}={value}; Path=/; HttpOnly; SameSite=Lax{secure}{age}");
        let cookie = HeaderValue::from_str(&cookie).expect("the value is percent-encoded");
        response.headers_mut().append(header::SET_COOKIE, cookie);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    const COOKIES: SessionCookies = SessionCookies { is_secure: true, now_seconds: 1_000 };

    fn tokens(access: &str, refresh: Option<&str>) -> Tokens {
        Tokens {
            access_token: access.to_owned(),
            token_type: "Bearer".to_owned(),
            expires_in: Some(60),
            refresh_token: refresh.map(str::to_owned),
            scope: None,
            id_token: None,
            issued_token_type: None,
        }
    }

    /// Stores the response's cookies as a browser does, and returns the next request's headers.
    fn browse(jar: &mut BTreeMap<String, String>, response: &Response) -> HeaderMap {
        for cookie in response.headers().get_all(header::SET_COOKIE) {
            let cookie = cookie.to_str().unwrap();
            let pair = cookie.split(';').next().unwrap();
            assert!(pair.len() <= 4_096 && pair.starts_with("__Host-"));
            assert!(cookie.contains("; HttpOnly") && cookie.contains("; Secure"));
            let (name, _) = pair.split_once('=').unwrap();
            if cookie.ends_with("Max-Age=0") {
                jar.remove(name);
            } else {
                jar.insert(name.to_owned(), pair.to_owned());
            }
        }
        let line = jar.values().fold("other=\u{e9}".to_owned(), |line, pair| line + "; " + pair);
        HeaderMap::from_iter([(header::COOKIE, HeaderValue::from_bytes(line.as_bytes()).unwrap())])
    }

    proptest! {
        #![proptest_config(ProptestConfig {
            cases: 24, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Default::default()
        })]

        #[test]
        fn a_browser_returns_the_last_tokens_that_it_was_given(
            sessions in prop::collection::vec((1..11_000_usize, prop::option::of(".{1,600}")), 1..4)
        ) {
            let (mut jar, mut headers) = (BTreeMap::new(), HeaderMap::new());
            for (length, refresh) in sessions {
                let access: String = "aB.3-~_".chars().cycle().take(length).collect();
                let mut response = Response::default();
                let given = tokens(&access, refresh.as_deref());
                prop_assert!(COOKIES.store(&given, &headers, &mut response).is_ok());
                headers = browse(&mut jar, &response);
                let found = COOKIES.access(&headers).unwrap();
                prop_assert_eq!((found.token, found.expires_in), (access, 60));
                prop_assert_eq!(COOKIES.refresh(&headers), refresh);
            }
            let mut response = Response::default();
            COOKIES.clear(&headers, &mut response);
            prop_assert!(!COOKIES.are_present(&browse(&mut jar, &response)) && jar.is_empty());
        }
    }

    #[test]
    fn a_token_that_cannot_be_stored_is_an_error() {
        let given = tokens(&"a".repeat(PARTS_MAX * PART_BYTES_MAX), None);
        assert!(COOKIES.store(&given, &HeaderMap::new(), &mut Response::default()).is_err());
    }
}
