//! The built-in issuer: browsers, codes, devices, refresh tokens, passwords; the private socket.

use api_ops::meta::table::identity::{SigningAlgorithm, SigningKey};
use api_ops::meta::table::people::Users;
use api_ops::meta::{command, table};
use axum::body::Body;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use node_base::{Duration, NodeId};
use serde_json::json;

use crate::fixture::{Fixture, PASSWORD, Reply, run, run_in, send_to};

const VERIFIER: &str = "a-verifier-of-at-least-forty-three-characters-abc";
const RETURN: &str = "http://127.0.0.1:49152/callback";

fn challenge() -> String {
    URL_SAFE_NO_PAD.encode(node_base::sha256(VERIFIER.as_bytes()).0)
}

fn authorize(changes: &[(&str, &str)]) -> String {
    let challenge = challenge();
    let mut fields = vec![
        ("response_type", "code"),
        ("client_id", "scaidrive"),
        ("redirect_uri", RETURN),
        ("scope", "openid files:read files:write"),
        ("state", "s<>&1"),
        ("nonce", "n1"),
        ("code_challenge", challenge.as_str()),
        ("code_challenge_method", "S256"),
    ];
    for (name, value) in changes {
        fields.retain(|(other, _)| other != name);
        fields.push((name, value));
    }
    format!("/oidc/authorize?{}", serde_urlencoded::to_string(fields).expect("text"))
}

/// The value of a hidden field of a page.
fn field(page: &Reply, name: &str) -> String {
    let text = page.text();
    let start = format!("name=\"{name}\" value=\"");
    let at = text.find(&start).unwrap_or_else(|| panic!("no {name} in {text}")) + start.len();
    let value = text[at..].split('"').next().unwrap_or_default();
    value.replace("&lt;", "<").replace("&gt;", ">").replace("&quot;", "\"").replace("&amp;", "&")
}

/// Returns a response's cookies as the value of a `Cookie` header.
fn cookies(reply: &Reply) -> String {
    let set = reply.headers.get_all("set-cookie").iter();
    let pairs = set.filter_map(|line| line.to_str().ok()?.split(';').next());
    pairs.collect::<Vec<&str>>().join("; ")
}

/// Fills in the form of a page.
async fn submit(fixture: &Fixture, page: &Reply, extra: &[(&str, &str)]) -> Reply {
    let names = [
        "response_type",
        "client_id",
        "redirect_uri",
        "scope",
        "state",
        "nonce",
        "code_challenge",
        "code_challenge_method",
        "csrf",
    ];
    let hidden: Vec<(&str, String)> = names.map(|name| (name, field(page, name))).into();
    let mut fields: Vec<(&str, &str)> =
        hidden.iter().map(|(name, value)| (*name, value.as_str())).collect();
    fields.extend(extra);
    fixture.form("/oidc/authorize", &cookies(page), &fields).await
}

fn query(reply: &Reply, name: &str) -> Option<String> {
    let location = reply.headers.get("location")?.to_str().ok()?;
    let (_, query) = location.split_once('?')?;
    let pairs: Vec<(String, String)> = serde_urlencoded::from_str(query).ok()?;
    pairs.into_iter().find(|(key, _)| key == name).map(|(_, value)| value)
}

async fn code(fixture: &Fixture) -> String {
    let page = fixture.call("GET", "", &authorize(&[]), None).await.expect(200);
    let credentials = [("email", "Ann@Example.com "), ("password", PASSWORD)];
    let done = submit(fixture, &page, &credentials).await.expect(303);
    assert!(done.headers["location"].to_str().is_ok_and(|at| at.starts_with(RETURN)));
    assert_eq!(query(&done, "state").as_deref(), Some("s<>&1"));
    query(&done, "code").expect("a code")
}

async fn exchange(fixture: &Fixture, fields: &[(&str, &str)]) -> Reply {
    fixture.form("/auth/token", "", fields).await
}

fn by_code(code: &str) -> [(&str, &str); 5] {
    [
        ("grant_type", "authorization_code"),
        ("client_id", "scaidrive"),
        ("code", code),
        ("code_verifier", VERIFIER),
        ("redirect_uri", RETURN),
    ]
}

#[test]
fn a_browser_signs_in_for_a_program_on_the_same_machine() {
    run(|fixture| async move {
        let page = fixture.call("GET", "", &authorize(&[]), None).await.expect(200);
        let policy = page.headers["content-security-policy"].to_str().expect("text");
        assert!(policy.starts_with("default-src 'none'"), "{policy}");
        assert!(policy.contains("form-action 'self' http://127.0.0.1:49152"), "{policy}");
        let set = page.headers["set-cookie"].to_str().expect("text");
        assert!(set.contains("HttpOnly") && set.contains("SameSite=Strict"), "{set}");
        assert!(!page.text().contains("s<>&1"), "input is escaped");

        let code = code(&fixture).await;
        let tokens = exchange(&fixture, &by_code(&code)).await.expect(200).json();
        let access = tokens["access_token"].as_str().expect("a token");
        assert_eq!(tokens["scope"], "files:read files:write");
        let me = fixture.get(access, "/users/me").await.expect(200).json();
        assert_eq!(me["id"], fixture.ann.to_string());
        let info = fixture.call("GET", access, "/oidc/userinfo", None).await.expect(200).json();
        assert_eq!((&info["sub"], &info["email"]), (&me["id"], &json!("ann@example.com")));
        let id = tokens["id_token"].as_str().expect("openid was asked for");
        let claims = URL_SAFE_NO_PAD.decode(id.split('.').nth(1).expect("a part")).expect("base64");
        let claims: serde_json::Value = serde_json::from_slice(&claims).expect("JSON");
        assert_eq!((&claims["aud"], &claims["nonce"]), (&json!("scaidrive"), &json!("n1")));
        fixture.get(id, "/users/me").await.expect(401);
    });
}

/// As when another node's clock is ahead, or this node's clock was set back.
#[test]
fn a_browser_signs_in_where_the_log_is_ahead_of_the_clock() {
    run_in(|fixture, sim| async move {
        sim.set_skew_ms(NodeId(1), 10 * 60_000);
        code(&fixture).await;
        sim.set_skew_ms(NodeId(1), 0);
        let code = code(&fixture).await;
        exchange(&fixture, &by_code(&code)).await.expect(200);
    });
}

#[test]
fn a_code_works_once_and_only_for_its_client() {
    run(|fixture| async move {
        for (name, value) in [
            ("code_verifier", "another-verifier-of-at-least-forty-three-chars"),
            ("redirect_uri", "http://127.0.0.1:1/callback"),
            ("code", "made-up"),
        ] {
            let code = code(&fixture).await;
            let mut fields = by_code(&code).to_vec();
            fields.retain(|(other, _)| *other != name);
            assert_eq!(
                exchange(&fixture, &fields).await.expect(400).json()["error"],
                "invalid_request"
            );
            fields.push((name, value));
            assert_eq!(
                exchange(&fixture, &fields).await.expect(400).json()["error"],
                "invalid_grant"
            );
        }
        let code = code(&fixture).await;
        let tokens = exchange(&fixture, &by_code(&code)).await.expect(200).json();
        let refresh = tokens["refresh_token"].as_str().expect("one").to_owned();
        exchange(&fixture, &by_code(&code)).await.expect(400);
        let renew = [("grant_type", "refresh_token"), ("refresh_token", refresh.as_str())];
        let ended = exchange(&fixture, &renew).await.expect(400).json();
        assert_eq!(ended["error"], "invalid_grant", "reusing a code revokes its tokens");
    });
}

#[test]
fn a_refresh_token_is_replaced_and_used_twice_ends_its_family() {
    run(|fixture| async move {
        let code = code(&fixture).await;
        let mut tokens = exchange(&fixture, &by_code(&code)).await.expect(200).json();
        let mut seen = Vec::new();
        for _ in 0..3 {
            let refresh = tokens["refresh_token"].as_str().expect("one").to_owned();
            let renew = [("grant_type", "refresh_token"), ("refresh_token", refresh.as_str())];
            tokens = exchange(&fixture, &renew).await.expect(200).json();
            assert!(!seen.contains(&refresh));
            seen.push(refresh);
        }
        let stolen = [("grant_type", "refresh_token"), ("refresh_token", seen[0].as_str())];
        exchange(&fixture, &stolen).await.expect(400);
        let last = tokens["refresh_token"].as_str().expect("one");
        exchange(&fixture, &[("grant_type", "refresh_token"), ("refresh_token", last)])
            .await
            .expect(400);
        let access = tokens["access_token"].as_str().expect("one");
        fixture.get(access, "/users/me").await.expect(401);
    });
}

#[test]
fn a_refresh_with_the_same_idempotency_key_returns_the_same_token() {
    run(|fixture| async move {
        let code = code(&fixture).await;
        let tokens = exchange(&fixture, &by_code(&code)).await.expect(200).json();
        let renew = async |token: &str, key: &str| {
            let body = format!("grant_type=refresh_token&refresh_token={token}");
            let request = fixture.request("POST", "/auth/token").header("idempotency-key", key);
            let request = request.header("content-type", "application/x-www-form-urlencoded");
            fixture.send(request.body(Body::from(body)).expect("a request")).await
        };
        let refresh =
            |tokens: &serde_json::Value| tokens["refresh_token"].as_str().expect("one").to_owned();
        let first = refresh(&tokens);
        let second = refresh(&renew(&first, "k").await.expect(200).json());
        assert_eq!(refresh(&renew(&first, "k").await.expect(200).json()), second);
        let third = refresh(&renew(&second, "k").await.expect(200).json());
        assert!(third != second && second != first);
        renew(&second, "thief").await.expect(400);
        renew(&third, "k").await.expect(400);
    });
}

#[test]
fn a_failed_refresh_does_not_consume_the_token() {
    run(|fixture| async move {
        let code = code(&fixture).await;
        let tokens = exchange(&fixture, &by_code(&code)).await.expect(200).json();
        let refresh = tokens["refresh_token"].as_str().expect("one");
        let renew = [("grant_type", "refresh_token"), ("refresh_token", refresh)];
        let ops = &fixture.state.ops;
        // The newest key signs, and this one is invalid.
        fixture.world.sleep(Duration::from_secs(1)).await;
        let (kid, created_at) = ("broken".to_owned(), fixture.world.wall());
        let (private_der, algorithm) = (vec![1], SigningAlgorithm::EdDsa);
        let key = SigningKey { private_der, algorithm, created_at, retired_at: None };
        ops.propose_as_node(command::identity::AddSigningKey { kid: kid.clone(), key })
            .await
            .expect("it is the leader");
        exchange(&fixture, &renew).await.expect(503);
        ops.propose_as_node(command::identity::RetireSigningKey { kid, withdraw: true })
            .await
            .expect("it is the leader");
        exchange(&fixture, &renew).await.expect(200);
    });
}

#[test]
fn invalid_authorization_requests_get_no_code() {
    run(|fixture| async move {
        for changes in [
            [("client_id", "other")],
            [("redirect_uri", "https://attacker.example/")],
            [("redirect_uri", "http://127.0.0.1@attacker.example/")],
            [("redirect_uri", "")],
        ] {
            let page = fixture.call("GET", "", &authorize(&changes), None).await.expect(400);
            assert!(page.headers.get("location").is_none(), "{changes:?}");
        }
        for (changes, error) in [
            ([("response_type", "token")], "unsupported_response_type"),
            ([("code_challenge", "")], "invalid_request"),
            ([("code_challenge_method", "plain")], "invalid_request"),
            ([("prompt", "none")], "login_required"),
        ] {
            let back = fixture.call("GET", "", &authorize(&changes), None).await.expect(303);
            assert_eq!(query(&back, "error").as_deref(), Some(error), "{changes:?}");
        }
        let page = fixture.call("GET", "", &authorize(&[]), None).await.expect(200);
        let no_cookie = Reply { headers: http::HeaderMap::new(), ..page };
        let credentials = [("email", "ann@example.com"), ("password", PASSWORD)];
        let refused = submit(&fixture, &no_cookie, &credentials).await.expect(403);
        assert!(query(&refused, "code").is_none(), "without the cookie the form is another site's");
        fixture.form("/oidc/authorize", "", &[]).await.expect(400);
    });
}

/// Returns a sign-in page without the values that differ between two attempts.
fn without_echoed_fields(page: &Reply) -> String {
    page.text().replace(&field(page, "csrf"), "").replace(&field(page, "email"), "")
}

#[test]
fn a_wrong_password_keeps_the_email_address_and_a_retry_mentions_throttling() {
    run(|fixture| async move {
        let page = fixture.call("GET", "", &authorize(&[]), None).await.expect(200);
        // A browser would reject an imported user name in a field of type `email`.
        assert!(page.text().contains(">E-mail or user name<"), "{}", page.text());
        assert!(!page.text().contains("type=\"email\""), "{}", page.text());
        let guess = [("email", "\"><b>@example.com"), ("password", "a guess")];
        let first = submit(&fixture, &page, &guess).await.expect(401);
        assert_eq!(field(&first, "email"), guess[0].1);
        assert!(first.text().contains(">Wrong e-mail or password.<"), "{}", first.text());
        assert!(!first.text().contains("<b>") && !first.text().contains("a guess"));
        let retry = field(&first, "retry");
        let again = [guess[0], guess[1], ("retry", retry.as_str())];
        let second = submit(&fixture, &first, &again).await.expect(401);
        assert!(second.text().contains("15 minutes"), "{}", second.text());
    });
}

#[test]
fn password_guesses_are_throttled_and_reveal_nothing() {
    run(|fixture| async move {
        let page = fixture.call("GET", "", &authorize(&[]), None).await.expect(200);
        let unknown = [("email", "unknown@example.com"), ("password", "guess")];
        let unknown = submit(&fixture, &page, &unknown).await.expect(401);
        let guess = [("email", "ann@example.com"), ("password", "guess")];
        let wrong = submit(&fixture, &page, &guess).await.expect(401);
        let same = without_echoed_fields;
        assert_eq!(same(&unknown), same(&wrong));
        let mut tries = 1;
        while submit(&fixture, &page, &guess).await.status != 429 {
            tries += 1;
            assert!(tries < 10, "nothing slows guessing down");
        }
        let unknown = [("email", "unknown@example.com"), ("password", "guess")];
        for _ in 1..tries {
            submit(&fixture, &page, &unknown).await.expect(401);
        }
        submit(&fixture, &page, &unknown).await.expect(429);
        let right = [("email", "ann@example.com"), ("password", PASSWORD)];
        submit(&fixture, &page, &right).await.expect(429);
        fixture.world.sleep(Duration::from_secs(60)).await;
        submit(&fixture, &page, &right).await.expect(303);
        let metrics = super::metrics::scrape(&fixture).await;
        for (result, count) in [("success", 1), ("failure", 2 * tries), ("throttled", 3)] {
            let line = format!("scaidrive_sign_ins_total{{result=\"{result}\"}} {count}\n");
            assert!(metrics.contains(&line), "{line} is not in {metrics}");
        }
    });
}

/// Reporting the cluster-wide throttle would reveal which accounts exist.
#[test]
fn another_node_does_not_reveal_a_throttled_account() {
    run(|fixture| async move {
        let other_node = fixture.other_node();
        let page = fixture.call("GET", "", &authorize(&[]), None).await.expect(200);
        let no_account = [("email", "unknown@example.com"), ("password", "guess")];
        let before = fixture.state.ops.raft().applied();
        while submit(&fixture, &page, &no_account).await.status != 429 {}
        assert_eq!(fixture.state.ops.raft().applied(), before, "nothing is committed");
        let ann = [("email", "ann@example.com"), ("password", "guess")];
        while submit(&fixture, &page, &ann).await.status != 429 {}
        let same = without_echoed_fields;
        let known = submit(&other_node, &page, &ann).await.expect(401);
        let unknown = submit(&other_node, &page, &no_account).await.expect(401);
        assert_eq!(same(&known), same(&unknown));
        let right = [("email", "ann@example.com"), ("password", PASSWORD)];
        submit(&other_node, &page, &right).await.expect(401);
        fixture.world.sleep(Duration::from_secs(60)).await;
        submit(&other_node, &page, &right).await.expect(303);
    });
}

#[test]
fn a_sign_in_to_one_tenant_is_no_failure_in_another() {
    run(|fixture| async move {
        let partner = admin_post(&fixture, "/api/v1/admin/partners", json!({"name": "acme"}));
        let partner = partner.await.expect(201).json();
        let tenants =
            format!("/api/v1/admin/partners/{}/tenants", partner["id"].as_str().expect("an id"));
        admin_post(&fixture, &tenants, json!({"name": "branch"})).await.expect(201);
        let other = json!({"email": "ann@example.com", "tenant": "branch", "password": "another1"});
        admin_post(&fixture, "/users", other).await.expect(200);
        let page = fixture.call("GET", "", &authorize(&[]), None).await.expect(200);
        for password in [PASSWORD, "another1"] {
            for _ in 0..7 {
                let credentials = [("email", "ann@example.com"), ("password", password)];
                submit(&fixture, &page, &credentials).await.expect(303);
            }
        }
    });
}

#[test]
fn a_device_signs_in_as_the_user_who_confirms_its_code() {
    run(|fixture| async move {
        let fields = [("client_id", "scaidrive"), ("scope", "files:read")];
        let issued =
            fixture.form("/oidc/device_authorization", "", &fields).await.expect(200).json();
        let device = issued["device_code"].as_str().expect("a code").to_owned();
        let grant = "urn:ietf:params:oauth:grant-type:device_code";
        let poll = [("grant_type", grant), ("device_code", device.as_str())];
        let pending = exchange(&fixture, &poll).await.expect(400).json();
        assert_eq!(pending["error"], "authorization_pending");
        let shown = issued["user_code"].as_str().expect("a code").to_lowercase();
        let address = format!("/oidc/device?user_code={shown}");
        let page = fixture.call("GET", "", &address, None).await.expect(200);
        let (csrf, user_code) = (field(&page, "csrf"), field(&page, "user_code"));
        let sign_in = [
            ("csrf", csrf.as_str()),
            ("user_code", user_code.as_str()),
            ("email", "bob@example.com"),
            ("password", PASSWORD),
        ];
        let page = fixture.form("/oidc/device", &cookies(&page), &sign_in).await.expect(200);
        exchange(&fixture, &poll).await.expect(400);
        let csrf = field(&page, "csrf");
        let wrong = [("csrf", csrf.as_str()), ("user_code", "BBBB-BBBB"), ("choice", "allow")];
        let response = fixture.form("/oidc/device", &cookies(&page), &wrong).await.expect(200);
        assert!(
            response.text().contains("This code is wrong or has expired"),
            "{}",
            response.text()
        );
        let allow =
            [("csrf", csrf.as_str()), ("user_code", user_code.as_str()), ("choice", "allow")];
        fixture.form("/oidc/device", &cookies(&page), &allow).await.expect(200);
        let tokens = exchange(&fixture, &poll).await.expect(200).json();
        assert_eq!(tokens["scope"], "files:read");
        let access = tokens["access_token"].as_str().expect("a token");
        let me = fixture.get(access, "/users/me").await.expect(200).json();
        assert_eq!(me["id"], fixture.bob.to_string());
        exchange(&fixture, &poll).await.expect(400);
    });
}

#[test]
fn tokens_stay_valid_after_a_key_rotation() {
    run(|fixture| async move {
        let old = fixture.token(fixture.ann).await;
        let socket = api::socket::router(fixture.state.clone());
        let rotate = http::Request::post("/keys/rotate").body(axum::body::Body::empty());
        let kid =
            send_to(socket, rotate.expect("a request")).await.expect(200).json()["id"].clone();
        let new = fixture.token(fixture.ann).await;
        let header =
            URL_SAFE_NO_PAD.decode(new.split('.').next().expect("a part")).expect("base64");
        let header: serde_json::Value = serde_json::from_slice(&header).expect("JSON");
        assert_eq!(header["kid"], kid);
        for token in [&old, &new] {
            fixture.get(token, "/users/me").await.expect(200);
        }
        let keys = fixture.call("GET", "", "/oidc/jwks", None).await.expect(200).json();
        assert_eq!(keys["keys"].as_array().map(Vec::len), Some(2));
        assert!(!keys.to_string().contains("\"d\""), "no private keys");
        let response =
            fixture.call("GET", "", "/oidc/.well-known/openid-configuration", None).await;
        assert_eq!(response.expect(200).json()["jwks_uri"], "http://127.0.0.1:8000/oidc/jwks");
    });
}

#[test]
fn revoking_an_unknown_token_commits_nothing() {
    run(|fixture| async move {
        // A row's revision is the log index of its last change.
        let log_index = async || {
            let role = json!({"user": "bob@example.com"});
            admin_post(&fixture, "/users/role", role).await.expect(200);
            let bob = (fixture.tenant, fixture.bob);
            let row = fixture
                .state
                .ops
                .read_linearizable(move |tables| table::get::<Users>(tables, &bob));
            row.await.expect("readable").expect("bob").revision
        };
        let before = log_index().await;
        for guess in ["a", "b", "c"] {
            fixture.form("/oidc/revoke", "", &[("token", guess)]).await.expect(200);
        }
        assert_eq!(log_index().await, before + 1);
    });
}

#[test]
fn a_key_that_leaked_is_withdrawn_with_its_tokens() {
    run(|fixture| async move {
        let older = fixture.token(fixture.ann).await;
        admin_post(&fixture, "/keys/rotate", json!({})).await.expect(200);
        let old = fixture.token(fixture.ann).await;
        for token in [&older, &old] {
            fixture.get(token, "/users/me").await.expect(200);
        }
        admin_post(&fixture, "/keys/rotate?withdraw=true", json!({})).await.expect(200);
        for token in [&older, &old] {
            fixture.get(token, "/users/me").await.expect(401);
        }
        let new = fixture.token(fixture.ann).await;
        fixture.get(&new, "/users/me").await.expect(200);
    });
}

async fn admin_post(fixture: &Fixture, path: &str, body: serde_json::Value) -> Reply {
    let socket = api::socket::router(fixture.state.clone());
    let request = http::Request::post(path).body(axum::body::Body::from(body.to_string()));
    send_to(socket, request.expect("a request")).await
}

#[test]
fn the_private_socket_issues_tokens_and_creates_users() {
    run(|fixture| async move {
        admin_post(&fixture, "/token", json!({"user": "new@example.com"})).await.expect(404);
        let body = json!({"user": "new@example.com", "create": true, "ttl_seconds": 60});
        let created = admin_post(&fixture, "/token", body.clone()).await.expect(200).json();
        assert_eq!((&created["created"], &created["expires_in"]), (&json!(true), &json!(60)));
        assert_eq!(created["scope"], "files:read files:write");
        let again = admin_post(&fixture, "/token", body).await.expect(200).json();
        assert_eq!((&again["created"], &again["user_id"]), (&json!(false), &created["user_id"]));
        let token = created["access_token"].as_str().expect("a token");
        fixture.get(token, "/users/me").await.expect(200);
        let root =
            admin_post(&fixture, "/token", json!({"user": "root@example.com"})).await.expect(200);
        assert!(root.json()["scope"].as_str().is_some_and(|scope| scope.contains("admin:*")));
        for odd in [json!({"ttl_seconds": 0}), json!({"scope": "nonsense"}), json!({"tenant": "x"})]
        {
            let mut body = odd.clone();
            body["user"] = json!("root@example.com");
            let status = admin_post(&fixture, "/token", body).await.status.as_u16();
            assert!(matches!(status, 404 | 422), "{odd}: {status}");
        }
        let person = json!({"email": "carl@example.com", "admin_role": "super_admin"});
        let carl = admin_post(&fixture, "/users", person.clone()).await.expect(200).json();
        assert_eq!(carl["password"].as_str().map(str::len), Some(23));
        admin_post(&fixture, "/users", person).await.expect(409);
        let short = json!({"user": "carl@example.com", "password": "short"});
        admin_post(&fixture, "/users/passwd", short).await.expect(422);
        let set = json!({"user": "carl@example.com"});
        admin_post(&fixture, "/users/passwd", set).await.expect(200);
        let role = json!({"user": "ann@example.com", "admin_role": "tenant_admin"});
        let ann = admin_post(&fixture, "/users/role", role).await.expect(200).json();
        assert_eq!(ann["admin_role"], "tenant_admin");
        let partner = json!({"name": "acme"});
        let partner =
            admin_post(&fixture, "/api/v1/admin/partners", partner).await.expect(201).json();
        let tenants =
            format!("/api/v1/admin/partners/{}/tenants", partner["id"].as_str().expect("an id"));
        admin_post(&fixture, &tenants, json!({"name": "branch"})).await.expect(201);
        for (path, list, count) in [
            ("/tenants", "", 2),
            ("/api/v1/admin/partners", "/partners", 2),
            ("/status", "/drives", 1),
        ] {
            let socket = api::socket::router(fixture.state.clone());
            let request = http::Request::get(path).body(axum::body::Body::empty());
            let response = send_to(socket, request.expect("a request")).await.expect(200).json();
            let list = response.pointer(list).and_then(|list| list.as_array());
            assert_eq!(list.map(Vec::len), Some(count), "{response}");
        }
    });
}

#[test]
fn a_cross_site_form_is_rejected_even_with_the_cookie() {
    run(|fixture| async move {
        let page = fixture.call("GET", "", &authorize(&[]), None).await.expect(200);
        for (site, status) in [("same-site", 403), ("cross-site", 403), ("same-origin", 303)] {
            let challenge = challenge();
            let csrf = field(&page, "csrf");
            let fields = [
                ("response_type", "code"),
                ("client_id", "scaidrive"),
                ("redirect_uri", RETURN),
                ("scope", "openid files:read files:write"),
                ("state", "s"),
                ("nonce", "n"),
                ("code_challenge", challenge.as_str()),
                ("code_challenge_method", "S256"),
                ("csrf", csrf.as_str()),
                ("email", "ann@example.com"),
                ("password", PASSWORD),
            ];
            let request = fixture
                .request("POST", "/oidc/authorize")
                .header("content-type", "application/x-www-form-urlencoded")
                .header("cookie", cookies(&page))
                .header("sec-fetch-site", site)
                .body(serde_urlencoded::to_string(fields).expect("text").into());
            let reply = fixture.send(request.expect("a request")).await;
            assert_eq!(reply.status, status, "{site}: {}", reply.text());
        }
    });
}

#[test]
fn a_token_renewed_for_scopes_it_may_not_have_has_none() {
    run(|fixture| async move {
        let code = code(&fixture).await;
        let tokens = exchange(&fixture, &by_code(&code)).await.expect(200).json();
        let refresh = tokens["refresh_token"].as_str().expect("one");
        let renew =
            [("grant_type", "refresh_token"), ("refresh_token", refresh), ("scope", "admin:*")];
        let tokens = exchange(&fixture, &renew).await.expect(200).json();
        assert_eq!(tokens["scope"], "");
        let access = tokens["access_token"].as_str().expect("a token");
        let desk = super::files::Desk::new(fixture).await;
        let folder = Some(json!({"share_id": desk.share, "name": "x"}));
        // Ann owns the share, but a token without scopes cannot see it.
        desk.fixture.call("POST", access, "/folders", folder.clone()).await.expect(404);
        desk.fixture.call("POST", &desk.token, "/folders", folder).await.expect(201);
    });
}
