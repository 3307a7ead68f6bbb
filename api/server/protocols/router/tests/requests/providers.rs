//! Tokens of an external identity provider: discovery, key caching, outages and sign-in.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use api_identity::auth::{IdentitySettings, IssuerSettings};
use api_types::v1::auth::{ACCESS_TOKEN_TYPE, TOKEN_EXCHANGE_GRANT};
use jsonwebtoken::jwk::Jwk;
use jsonwebtoken::{Algorithm, EncodingKey, Header};
use node_base::{Duration, NodeId};
use node_world::{FetchReply, FetchRequest};
use serde_json::{Value, json};
use simulator_world::{Options, Sim, Simulation};

use super::keys::{EC, RSA};
use super::problems::has_problem;
use super::sessions::{Browser, location};
use crate::fixture::{Fixture, Reply};

const ISSUER: &str = "https://id.example.com/realm";
const ORIGIN: &str = "https://id.example.com";

/// A simulated provider, which records the requests that it receives.
#[derive(Default)]
struct Provider {
    keys: std::sync::Mutex<Vec<Value>>,
    fetches: AtomicU64,
    fails: std::sync::atomic::AtomicBool,
    failures: AtomicU64,
    token_requests: std::sync::Mutex<Vec<String>>,
    /// The access and ID tokens that it issues instead of an invalid access token.
    issued: std::sync::Mutex<Option<(String, String)>>,
}

impl Provider {
    fn respond(&self, request: &FetchRequest) -> FetchReply {
        if self.fails.load(Ordering::Relaxed) {
            self.failures.fetch_add(1, Ordering::Relaxed);
            return reply(500, &json!({}));
        }
        match request.url.strip_prefix(ORIGIN) {
            Some("/realm/.well-known/openid-configuration") => reply(
                200,
                &json!({
                    "issuer": ISSUER,
                    "jwks_uri": format!("{ORIGIN}/keys"),
                    "authorization_endpoint": format!("{ORIGIN}/authorize"),
                    "token_endpoint": format!("{ORIGIN}/token"),
                }),
            ),
            Some("/keys") => {
                self.fetches.fetch_add(1, Ordering::Relaxed);
                let mut keys = self.keys.lock().expect("not poisoned").clone();
                keys.push(json!({"kty": "EC", "crv": "secp256k1", "x": "AA", "y": "AA"}));
                keys.push(json!({"kty": "new"}));
                reply(200, &json!({"keys": keys}))
            }
            Some("/token") => {
                let form = String::from_utf8_lossy(&request.body).into_owned();
                let refused = form.contains("code=stale");
                self.token_requests.lock().expect("not poisoned").push(form);
                if refused {
                    reply(400, &json!({"error": "invalid_grant"}))
                } else {
                    let issued = self.issued.lock().expect("not poisoned").clone();
                    let (token, id) = issued.unzip();
                    let token = token.unwrap_or_else(|| "t".to_owned());
                    let mut body = json!({"access_token": token, "token_type": "Bearer", "x": 1});
                    body["id_token"] = json!(id);
                    reply(200, &body)
                }
            }
            _ => reply(404, &json!({})),
        }
    }

    fn publish(&self, kid: &str, pem: &str, algorithm: Algorithm) {
        let mut jwk = Jwk::from_encoding_key(&key(pem, algorithm), algorithm).expect("a key");
        jwk.common.key_id = Some(kid.to_owned());
        let value = serde_json::to_value(&jwk).expect("data");
        self.keys.lock().expect("not poisoned").push(value);
    }

    fn key_fetches(&self) -> u64 {
        self.fetches.load(Ordering::Relaxed)
    }
}

fn reply(status: u16, body: &Value) -> FetchReply {
    FetchReply { status, headers: Vec::new(), body: body.to_string().into() }
}

fn key(pem: &str, algorithm: Algorithm) -> EncodingKey {
    let key = match algorithm {
        Algorithm::RS256 => EncodingKey::from_rsa_pem(pem.as_bytes()),
        _ => EncodingKey::from_ec_pem(pem.as_bytes()),
    };
    key.expect("a key of this kind")
}

fn token(fixture: &Fixture, kid: &str, pem: &str, by: Algorithm, change: &Value) -> String {
    let now = fixture.world.wall().millis() / 1_000;
    let mut claims = json!({
        "iss": ISSUER, "aud": "drive", "sub": "u-1", "mail": "Eve@Example.com", "name": "Eve",
        "email_verified": true, "exp": now + 100_000, "scope": "openid files:read tenant:admin",
        "act": {"client_id": "agent-7"},
    });
    for (name, value) in change.as_object().expect("an object") {
        claims[name] = value.clone();
    }
    let header = Header { kid: Some(kid.to_owned()), ..Header::new(by) };
    jsonwebtoken::encode(&header, &claims, &key(pem, by)).expect("signed")
}

/// Claims the fixture's account, after which no other subject can.
async fn sign_in_as_ann(fixture: &Fixture) {
    let claims = json!({"sub": "ann", "mail": "ann@example.com"});
    fixture.get(&token(fixture, "a", EC, Algorithm::ES256, &claims), "/users/me").await.expect(200);
}

fn settings() -> IdentitySettings {
    let issuer: IssuerSettings = serde_json::from_value(json!({
        "issuer": ISSUER, "audience": "drive", "client_id": "scaidrive-desktop",
        "claims": {"email": "mail"},
    }))
    .expect("settings");
    IdentitySettings { issuers: vec![issuer], ..IdentitySettings::default() }
}

fn run(scenario: impl AsyncFnOnce(Sim, Fixture, Arc<Provider>) + Send) {
    run_with(settings(), scenario);
}

fn run_with(
    settings: IdentitySettings,
    scenario: impl AsyncFnOnce(Sim, Fixture, Arc<Provider>) + Send,
) {
    Simulation::new(3, Options::default()).run(async move |sim: Sim| {
        let provider = Arc::new(Provider::default());
        let server = Arc::clone(&provider);
        sim.serve_http(ORIGIN, move |request| server.respond(request));
        let world = sim.world(NodeId(1));
        let inner = world.clone();
        let task =
            world.spawn(async move { Box::pin(Fixture::with(inner, settings, false)).await });
        let fixture = task.await.expect("a fixture");
        Box::pin(scenario(sim, fixture, provider)).await;
    });
}

#[test]
fn a_subject_is_provisioned_once() {
    run(async |_, fixture, provider| {
        provider.publish("a", RSA, Algorithm::RS256);
        provider.publish("b", EC, Algorithm::ES256);
        let first = token(&fixture, "a", RSA, Algorithm::RS256, &json!({}));
        let me = fixture.get(&first, "/users/me").await.expect(200).json();
        assert_eq!((&me["email"], &me["is_admin"]), (&json!("Eve@Example.com"), &json!(false)));
        assert_eq!(me["scopes"], json!(["files:read", "tenant:admin"]));
        let second = token(&fixture, "b", EC, Algorithm::ES256, &json!({"scope": "openid"}));
        let again = fixture.get(&second, "/users/me").await.expect(200).json();
        assert_eq!(again["id"], me["id"]);
        assert_eq!(again["scopes"], json!(["files:read", "files:write"]), "the default");
        assert_eq!(fixture.get(&first, "/users/me/shares").await.expect(200).json()["total"], 1);
        let admin = fixture.get(&first, "/admin/users").await.expect(403);
        assert_eq!(admin.code(), "PERMISSION_DENIED", "a token alone makes no administrator");
        assert_eq!(provider.key_fetches(), 1, "keys are cached");
    });
}

#[test]
fn without_an_audience_only_tokens_issued_to_our_client_are_accepted() {
    let mut settings = settings();
    settings.issuers[0].audience = None;
    run_with(settings, async |_, fixture, provider| {
        provider.publish("a", EC, Algorithm::ES256);
        let ours = "scaidrive-desktop";
        for (claims, rejected_as) in [
            (json!({"aud": "account", "azp": ours}), None),
            (json!({"client_id": ours, "azp": ours}), None),
            (json!({"cid": ours}), None),
            (json!({"aud": [ours]}), None),
            (json!({"aud": "account", "azp": "wiki"}), Some("client 'wiki'")),
            (json!({"aud": ours, "azp": "wiki"}), Some("client 'wiki'")),
            (json!({"client_id": ours, "azp": "wiki"}), Some("'wiki'")),
            (json!({"aud": [ours, "wiki"]}), Some("'wiki'")),
            (json!({"aud": null}), Some("client (none)")),
        ] {
            let token = token(&fixture, "a", EC, Algorithm::ES256, &claims);
            let reply = fixture.get(&token, "/users/me").await;
            assert_eq!(reply.status, if rejected_as.is_some() { 401 } else { 200 }, "{claims}");
            assert!(reply.text().contains(rejected_as.unwrap_or("Eve")), "{}", reply.text());
        }
    });
}

#[test]
fn without_an_audience_or_a_client_id_no_token_is_accepted() {
    let mut settings = settings();
    (settings.issuers[0].audience, settings.issuers[0].client_id) = (None, None);
    run_with(settings, async |_, fixture, provider| {
        provider.publish("a", EC, Algorithm::ES256);
        let token = token(&fixture, "a", EC, Algorithm::ES256, &json!({}));
        let reply = fixture.get(&token, "/users/me").await.expect(401);
        assert!(reply.text().contains("Set 'audience' or 'client_id'"), "{}", reply.text());
    });
}

#[test]
fn a_rejection_names_the_claim_that_is_wrong() {
    run(async |_, fixture, provider| {
        provider.publish("a", EC, Algorithm::ES256);
        sign_in_as_ann(&fixture).await;
        for (claims, status, cause) in [
            (
                json!({"aud": "account"}),
                401,
                "audience 'account', but this server requires 'drive'",
            ),
            (json!({"mail": null, "name": null}), 403, "has no 'mail' claim"),
            (json!({"email_verified": null}), 403, "has no 'email_verified' claim"),
            (json!({"mail": "ann@example.com"}), 403, "another account already uses"),
        ] {
            let token = token(&fixture, "a", EC, Algorithm::ES256, &claims);
            let reply = fixture.get(&token, "/users/me").await.expect(status);
            assert!(reply.text().contains(cause), "{}", reply.text());
        }
    });
}

async fn exchange(fixture: &Fixture, source: &str, expires_in: Option<&str>) -> Reply {
    let mut fields = vec![
        ("grant_type", TOKEN_EXCHANGE_GRANT),
        ("subject_token", source),
        ("subject_token_type", ACCESS_TOKEN_TYPE),
    ];
    if let Some(seconds) = expires_in {
        fields.push(("expires_in", seconds));
    }
    fixture.form("/auth/token", "", &fields).await
}

#[test]
fn a_providers_token_is_exchanged_without_the_built_in_issuer_and_never_outlived() {
    run(async |_, fixture, provider| {
        provider.publish("a", EC, Algorithm::ES256);
        let now = fixture.world.wall().millis() / 1_000;
        let source = token(&fixture, "a", EC, Algorithm::ES256, &json!({"exp": now + 600}));
        let refused = exchange(&fixture, &source, Some("601")).await.expect(400).text();
        assert!(refused.contains("after which the source expires"), "{refused}");
        let brief = exchange(&fixture, &source, Some("30")).await.expect(200).json();
        let long = exchange(&fixture, &source, None).await.expect(200).json();
        assert_eq!((&brief["expires_in"], &brief["scope"]), (&json!(30), &json!("files:read")));
        for (seconds, statuses) in [(0, [200, 200]), (31, [401, 200]), (570, [401, 401])] {
            fixture.world.sleep(Duration::from_secs(seconds)).await;
            for (tokens, status) in [&brief, &long].into_iter().zip(statuses) {
                let token = tokens["access_token"].as_str().expect("a token");
                fixture.get(token, "/users/me").await.expect(status);
            }
        }
        assert!(provider.token_requests.lock().expect("not poisoned").is_empty());
    });
}

#[test]
fn an_issuers_clock_may_be_a_minute_ahead() {
    run(async |_, fixture, provider| {
        provider.publish("a", EC, Algorithm::ES256);
        let now = fixture.world.wall().millis() / 1_000;
        for (ahead, status) in [(59, 200), (62, 401)] {
            let early = json!({"iat": now + ahead});
            let token = token(&fixture, "a", EC, Algorithm::ES256, &early);
            fixture.get(&token, "/users/me").await.expect(status);
        }
    });
}

#[test]
fn a_subject_that_cannot_be_provisioned_gets_403() {
    run(async |_, fixture, provider| {
        provider.publish("a", EC, Algorithm::ES256);
        sign_in_as_ann(&fixture).await;
        for change in [json!({"mail": "ann@example.com"}), json!({"mail": "nonsense"})] {
            let token = token(&fixture, "a", EC, Algorithm::ES256, &change);
            let reply = fixture.get(&token, "/users/me").await.expect(403);
            assert_eq!(reply.code(), "PERMISSION_DENIED", "{change}");
        }
    });
}

#[test]
fn an_unverified_address_creates_no_user() {
    for assumed in [false, true] {
        let mut settings = settings();
        settings.issuers[0].assume_email_verified = assumed;
        run_with(settings, async move |_, fixture, provider| {
            provider.publish("a", EC, Algorithm::ES256);
            for (at, (verified, status)) in [
                (json!(false), 403),
                (json!("false"), 403),
                (json!("true"), 200),
                (json!(true), 200),
                (json!(null), if assumed { 200 } else { 403 }),
            ]
            .into_iter()
            .enumerate()
            {
                let (sub, mail) = (format!("u-{at}"), format!("u{at}@example.com"));
                let change = json!({"sub": sub, "mail": mail, "email_verified": verified});
                let token = token(&fixture, "a", EC, Algorithm::ES256, &change);
                let reply = fixture.get(&token, "/users/me").await;
                assert_eq!(reply.status, status, "{change}, {assumed}: {}", reply.text());
            }
        });
    }
}

#[test]
fn fetches_for_unknown_keys_are_rate_limited() {
    run(async |sim, fixture, provider| {
        provider.publish("a", EC, Algorithm::ES256);
        let old = token(&fixture, "a", EC, Algorithm::ES256, &json!({}));
        fixture.get(&old, "/users/me").await.expect(200);
        let new = token(&fixture, "b", RSA, Algorithm::RS256, &json!({}));
        fixture.get(&new, "/users/me").await.expect(401);
        let fetches = provider.key_fetches();
        for _ in 0..20 {
            fixture.get(&new, "/users/me").await.expect(401);
        }
        assert_eq!(provider.key_fetches(), fetches, "at most once in ten seconds");
        provider.publish("b", RSA, Algorithm::RS256);
        sim.sleep(Duration::from_secs(11)).await;
        fixture.get(&new, "/users/me").await.expect(200);
        assert_eq!(provider.key_fetches(), fetches + 1);
    });
}

#[test]
fn revoked_keys_leave_the_cache_within_minutes() {
    run(async |sim, fixture, provider| {
        provider.publish("a", EC, Algorithm::ES256);
        let token = token(&fixture, "a", EC, Algorithm::ES256, &json!({}));
        fixture.get(&token, "/users/me").await.expect(200);
        provider.keys.lock().expect("not poisoned").clear();
        sim.sleep(Duration::from_secs(301)).await;
        fixture.get(&token, "/users/me").await.expect(401);
    });
}

#[test]
fn mismatched_algorithms_and_invalid_claims_are_rejected() {
    run(async |_, fixture, provider| {
        provider.publish("a", RSA, Algorithm::RS256);
        provider.publish("b", EC, Algorithm::ES256);
        for (kid, pem, by, change) in [
            ("a", EC, Algorithm::ES256, json!({})),
            ("b", RSA, Algorithm::RS256, json!({})),
            ("a", RSA, Algorithm::RS256, json!({"aud": "other"})),
            ("a", RSA, Algorithm::RS256, json!({"iss": "https://id.example.com"})),
            ("a", RSA, Algorithm::RS256, json!({"exp": 1})),
            ("a", RSA, Algorithm::RS256, json!({"sub": ""})),
            ("a", RSA, Algorithm::RS256, json!({"sub": 7})),
        ] {
            let token = token(&fixture, kid, pem, by, &change);
            let reply = fixture.get(&token, "/users/me").await;
            assert_eq!(reply.status, 401, "{change}: {}", reply.text());
        }
        let public = provider.keys.lock().expect("not poisoned")[0]["n"].to_string();
        let header = Header { kid: Some("a".to_owned()), ..Header::new(Algorithm::HS256) };
        let secret = EncodingKey::from_secret(public.as_bytes());
        let claims = json!({"iss": ISSUER, "aud": "drive", "sub": "u-1", "exp": 9_999_999_999_u64});
        let forged = jsonwebtoken::encode(&header, &claims, &secret).expect("signed");
        fixture.get(&forged, "/users/me").await.expect(401);
    });
}

#[test]
fn a_failing_provider_causes_502_instead_of_401() {
    run(async |_, fixture, provider| {
        provider.fails.store(true, Ordering::Relaxed);
        let token = token(&fixture, "a", EC, Algorithm::ES256, &json!({}));
        let reply = fixture.get(&token, "/users/me").await.expect(502);
        assert_eq!(reply.code(), "UPSTREAM_FAILED");
        fixture.get("", "/ready").await.expect(503);
        assert!(has_problem(&fixture, "identity_provider_failing").await);
        provider.fails.store(false, Ordering::Relaxed);
        provider.publish("a", EC, Algorithm::ES256);
        fixture.get(&token, "/users/me").await.expect(200);
        fixture.get("", "/ready").await.expect(200);
        assert!(!has_problem(&fixture, "identity_provider_failing").await);
    });
}

#[test]
fn cached_keys_work_while_the_provider_is_down() {
    run(async |sim, fixture, provider| {
        provider.publish("a", EC, Algorithm::ES256);
        let token = |jti: &str| token(&fixture, "a", EC, Algorithm::ES256, &json!({"jti": jti}));
        fixture.get(&token("1"), "/users/me").await.expect(200);
        provider.fails.store(true, Ordering::Relaxed);
        sim.sleep(Duration::from_secs(3_600)).await;
        fixture.get(&token("2"), "/users/me").await.expect(200);
        fixture.get("", "/ready").await.expect(200);
        let fetches = provider.failures.load(Ordering::Relaxed);
        fixture.get(&token("3"), "/users/me").await.expect(200);
        assert_eq!(provider.failures.load(Ordering::Relaxed), fetches, "the node backs off");
        // Cached keys expire, because the provider may have revoked them.
        sim.sleep(Duration::from_secs(24 * 3_600)).await;
        fixture.get(&token("4"), "/users/me").await.expect(502);
    });
}

#[test]
fn only_one_request_waits_for_an_unresponsive_provider() {
    run(async |sim, fixture, provider| {
        provider.publish("a", EC, Algorithm::ES256);
        let token = |jti: &str| token(&fixture, "a", EC, Algorithm::ES256, &json!({"jti": jti}));
        fixture.get(&token("1"), "/users/me").await.expect(200);
        sim.sleep(Duration::from_secs(3_600)).await;
        sim.delay_http(Duration::from_secs(60));
        let timed_request = async |jti| {
            let began = fixture.world.now();
            fixture.get(&token(jti), "/users/me").await.expect(200);
            fixture.world.now().since(began)
        };
        let (first, second) = tokio::join!(timed_request("2"), timed_request("3"));
        assert!(first >= Duration::from_secs(10) && second < Duration::from_secs(2));
    });
}

#[test]
fn an_id_token_grants_no_access() {
    run(async |_, fixture, provider| {
        provider.publish("a", EC, Algorithm::ES256);
        for (claims, status) in [(json!({}), 200), (json!({"at_hash": "x"}), 401)] {
            let token = token(&fixture, "a", EC, Algorithm::ES256, &claims);
            fixture.get(&token, "/users/me").await.expect(status);
        }
    });
}

#[test]
fn concurrent_requests_share_one_failed_fetch() {
    run(async |_, fixture, provider| {
        provider.fails.store(true, Ordering::Relaxed);
        let token = token(&fixture, "a", EC, Algorithm::ES256, &json!({}));
        let all = (0..10).map(|_| fixture.get(&token, "/users/me"));
        for reply in futures_util::future::join_all(all).await {
            reply.expect(502);
        }
        assert_eq!(provider.failures.load(Ordering::Relaxed), 1);
        provider.fails.store(false, Ordering::Relaxed);
        provider.publish("a", EC, Algorithm::ES256);
        fixture.get(&token, "/users/me").await.expect(200);
    });
}

#[test]
fn codes_and_refresh_tokens_are_exchanged_at_the_provider() {
    run(async |_, fixture, provider| {
        let config = fixture.get("", "/auth/config").await.expect(200).json();
        assert_eq!(config["authorize_url"], format!("{ORIGIN}/authorize"));
        assert_eq!(config["client_id"], "scaidrive-desktop");
        assert_eq!(config["token_url"], "http://127.0.0.1:8000/api/v1/auth/token");
        let fields = [
            ("grant_type", "authorization_code"),
            ("code", "c&d"),
            ("code_verifier", "v"),
            ("redirect_uri", "http://127.0.0.1:1/cb"),
        ];
        let tokens = fixture.form("/auth/token", "", &fields).await.expect(200);
        assert_eq!(tokens.json(), json!({"access_token": "t", "token_type": "Bearer"}));
        let token_requests = provider.token_requests.lock().expect("not poisoned").clone();
        assert_eq!(
            token_requests,
            ["grant_type=authorization_code&client_id=scaidrive-desktop&code=c%26d\
              &redirect_uri=http%3A%2F%2F127.0.0.1%3A1%2Fcb&code_verifier=v"]
        );
        let stale = [("grant_type", "authorization_code"), ("code", "stale")];
        let refused = fixture.form("/auth/token", "", &stale).await.expect(400);
        assert_eq!(refused.json(), json!({"error": "invalid_grant"}));
        let password = [("grant_type", "password"), ("username", "a"), ("password", "b")];
        let refused = fixture.form("/auth/token", "", &password).await.expect(400);
        assert_eq!(refused.json()["error"], "unsupported_grant_type");
        let foreign = [("grant_type", "refresh_token"), ("client_id", "other")];
        fixture.form("/auth/token", "", &foreign).await.expect(401);
        assert_eq!(provider.token_requests.lock().expect("not poisoned").len(), 2);
        fixture.call("GET", "", "/oidc/jwks", None).await.expect(404);
    });
}

#[test]
fn a_browser_signs_in_at_the_provider() {
    run(async |_, fixture, provider| {
        let mut browser = Browser::default();
        let authorize = location(browser.get(&fixture, "/auth/session/start?return_to=/a").await);
        let query = authorize.strip_prefix(&format!("{ORIGIN}/authorize?")).unwrap();
        let query: Value = serde_urlencoded::from_str(query).unwrap();
        assert_eq!(query["redirect_uri"], "http://127.0.0.1:8000/api/v1/auth/session/callback");
        let callback =
            format!("/auth/session/callback?code=c&state={}", query["state"].as_str().unwrap());
        provider.publish("k", EC, Algorithm::ES256);
        let id = json!({"aud": "scaidrive-desktop", "nonce": query["nonce"]});
        let id = token(&fixture, "k", EC, Algorithm::ES256, &id);
        *provider.issued.lock().unwrap() = Some(("t".to_owned(), id.clone()));
        // A token that the server rejects ends on a page, not in a loop of redirects.
        assert!(
            browser.get(&fixture, &callback).await.expect(200).text().contains("Sign-in failed")
        );

        let large = json!({"groups": vec!["a group with a long name"; 130]});
        let issued = token(&fixture, "k", EC, Algorithm::ES256, &large);
        assert!(issued.len() > 4_096);
        *provider.issued.lock().unwrap() = Some((issued, id));
        assert_eq!(location(browser.get(&fixture, &callback).await), "/a");
        assert_eq!(browser.get(&fixture, "/users/me").await.expect(200).json()["name"], "Eve");
        let status = browser.get(&fixture, "/auth/session").await.json();
        assert_eq!(
            (&status["signed_in"], &status["can_change_password"]),
            (&json!(true), &json!(false))
        );
        assert!(provider.token_requests.lock().unwrap()[1].contains("code_verifier="));
    });
}
