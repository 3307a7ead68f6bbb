//! Browser sessions, passwords and the files of the web app.

use std::collections::BTreeMap;

use axum::body::Body;
use bytes::Bytes;
use http::{Request, header};
use node_base::Duration;
use serde_json::{Value, json};

use crate::fixture::{Fixture, PASSWORD, Reply, run, send_to};

/// A browser's cookies.
#[derive(Default, Clone)]
pub(super) struct Browser(BTreeMap<String, String>);

impl Browser {
    async fn send(
        &mut self,
        fixture: &Fixture,
        request: http::request::Builder,
        body: Body,
    ) -> Reply {
        let cookies: Vec<String> = self.0.iter().map(|(k, v)| format!("{k}={v}")).collect();
        let request = request.header(header::COOKIE, cookies.join("; "));
        let reply = fixture.send(request.body(body).unwrap()).await;
        for cookie in reply.headers.get_all(header::SET_COOKIE) {
            let cookie = cookie.to_str().unwrap();
            assert!(cookie.contains("HttpOnly"), "{cookie}");
            let (name, value) = cookie.split(';').next().unwrap().split_once('=').unwrap();
            self.0.insert(name.to_owned(), value.to_owned());
        }
        self.0.retain(|_, value| !value.is_empty());
        reply
    }

    pub(super) async fn get(&mut self, fixture: &Fixture, path: &str) -> Reply {
        self.send(fixture, fixture.request("GET", path), Body::empty()).await
    }

    async fn call(&mut self, fixture: &Fixture, method: &str, path: &str, body: Value) -> Reply {
        let request = fixture.request(method, path).header("x-requested-with", "ScaiDrive");
        self.send(fixture, request, Body::from(body.to_string())).await
    }

    /// Fills in the sign-in form, and returns the response to it.
    async fn submit(&mut self, fixture: &Fixture, email: &str, password: &str) -> Reply {
        let start = self.get(fixture, "/auth/session/start?return_to=/files/a%3Fb=c").await;
        let authorize = location(start);
        self.get(fixture, &authorize).await.expect(200);
        let fields =
            [("csrf", &*self.0["scaidrive_form"]), ("email", email), ("password", password)];
        let query = authorize.split_once('?').unwrap().1;
        let form = format!("{query}&{}", serde_urlencoded::to_string(fields).unwrap());
        let request = fixture.request("POST", "/oidc/authorize");
        let request = request.header(header::CONTENT_TYPE, "application/x-www-form-urlencoded");
        self.send(fixture, request, Body::from(form)).await
    }

    async fn signed_in(fixture: &Fixture, email: &str, password: &str) -> Self {
        let mut browser = Self::default();
        let callback = location(browser.submit(fixture, email, password).await);
        assert_eq!(location(browser.get(fixture, &callback).await), "/files/a?b=c");
        browser
    }

    async fn is_signed_in(&mut self, fixture: &Fixture) -> bool {
        self.get(fixture, "/auth/session").await.expect(200).json()["signed_in"] == true
    }

    /// Makes the access token look expired, so that the session depends on its refresh token.
    fn expire(&mut self) {
        self.0.insert("scaidrive_access_0".to_owned(), "0~expired".to_owned());
    }
}

#[track_caller]
pub(super) fn location(reply: Reply) -> String {
    reply.expect(303).headers[header::LOCATION].to_str().unwrap().to_owned()
}

#[test]
fn a_browser_signs_in_renews_and_signs_out() {
    run(|fixture| async move {
        assert!(!Browser::default().is_signed_in(&fixture).await);
        let mut browser = Browser::signed_in(&fixture, "ann@example.com", PASSWORD).await;
        assert!(!browser.0.contains_key("scaidrive_session"));
        assert_eq!(browser.get(&fixture, "/users/me").await.json()["email"], "ann@example.com");

        let names = json!({"ids": []});
        browser.call(&fixture, "POST", "/names", names.clone()).await.expect(200);
        let forged = fixture.request("POST", "/names");
        browser.send(&fixture, forged, Body::from(names.to_string())).await.expect(403);
        let forged = fixture.request("DELETE", "/auth/session");
        browser.send(&fixture, forged, Body::empty()).await.expect(403);
        let embedded = fixture.request("GET", "/users/me").header("sec-fetch-site", "same-site");
        browser.send(&fixture, embedded, Body::empty()).await.expect(403);

        // Two tabs renew with the same refresh token.
        browser.expire();
        let mut tab = browser.clone();
        browser.get(&fixture, "/users/me").await.expect(401);
        fixture.world.sleep(Duration::from_secs(1)).await;
        browser.call(&fixture, "POST", "/auth/session/refresh", json!({})).await.expect(204);
        assert!(tab.is_signed_in(&fixture).await);
        browser.get(&fixture, "/users/me").await.expect(200);

        browser.call(&fixture, "DELETE", "/auth/session", json!({})).await.expect(204);
        browser.get(&fixture, "/users/me").await.expect(401);
        tab.call(&fixture, "POST", "/auth/session/refresh", json!({})).await.expect(401);
    });
}

/// The web app erases its offline files on these responses.
#[test]
fn a_browser_can_tell_that_an_administrator_has_ended_its_session() {
    run(|fixture| async move {
        let root = fixture.token(fixture.root).await;
        let user = format!("/admin/users/{}", fixture.ann);
        for is_suspended in [false, true] {
            let mut browser = Browser::signed_in(&fixture, "ann@example.com", PASSWORD).await;
            browser.get(&fixture, "/users/me/offline-policy").await.expect(200);
            if is_suspended {
                let suspend = format!("{user}/suspend");
                fixture.call("POST", &root, &suspend, Some(json!({}))).await.expect(200);
            } else {
                let listed = fixture.get(&root, &format!("{user}/devices")).await.json();
                let id = listed["devices"][0]["id"].as_str().unwrap();
                let revoke = format!("{user}/devices/{id}/revoke");
                // A browser cannot report a wipe, and erases its files on any revocation.
                fixture.call("POST", &root, &revoke, Some(json!({"wipe": true}))).await.expect(422);
                let revoked = fixture.call("POST", &root, &revoke, Some(json!({}))).await;
                assert!(revoked.status.is_success(), "{}", revoked.text());
            }
            let refused = browser.get(&fixture, "/users/me/offline-policy").await;
            assert!(matches!(refused.status.as_u16(), 401 | 403), "{}", refused.text());
            browser.call(&fixture, "POST", "/auth/session/refresh", json!({})).await.expect(401);
            assert!(!browser.is_signed_in(&fixture).await);
        }
    });
}

#[test]
fn a_callback_url_signs_no_other_browser_in() {
    run(|fixture| async move {
        let callback =
            location(Browser::default().submit(&fixture, "bob@example.com", PASSWORD).await);
        let mut other = Browser::default();
        other.get(&fixture, "/auth/session/start").await.expect(303);
        assert!(other.get(&fixture, &callback).await.text().contains("another browser"));
        assert!(!other.is_signed_in(&fixture).await);
    });
}

#[test]
fn a_new_password_ends_the_other_sessions() {
    run(|fixture| async move {
        let mut here = Browser::signed_in(&fixture, "ann@example.com", PASSWORD).await;
        let mut there = Browser::signed_in(&fixture, "ann@example.com", PASSWORD).await;
        for (current, new, status) in [
            ("wrong", "a new password", 422),
            (PASSWORD, "short", 422),
            (PASSWORD, "a new one", 204),
        ] {
            let body = json!({"current_password": current, "new_password": new});
            here.call(&fixture, "POST", "/users/me/password", body).await.expect(status);
        }
        here.expire();
        there.expire();
        assert!(here.is_signed_in(&fixture).await && !there.is_signed_in(&fixture).await);
        there.submit(&fixture, "ann@example.com", PASSWORD).await.expect(401);
        Browser::signed_in(&fixture, "ann@example.com", "a new one").await;
    });
}

#[test]
fn administrators_set_passwords_only_below_their_own_role() {
    run(|fixture| async move {
        let root = fixture.token(fixture.root).await;
        let post = async |token: &str, path: String, body| {
            fixture.call("POST", token, &path, Some(body)).await
        };
        let of = |user| format!("/admin/users/{user}/password");
        let reset = post(&root, of(fixture.ann), json!({})).await.expect(200).json();
        let password = reset["password"].as_str().unwrap();
        Browser::signed_in(&fixture, "ann@example.com", password).await;
        post(&root, of(fixture.root), json!({})).await.expect(422);
        let (ann, role) =
            (format!("/admin/users/{}", fixture.ann), json!({"admin_role": "tenant_admin"}));
        fixture.call("PATCH", &root, &ann, Some(role)).await.expect(200);
        let ann = fixture.token(fixture.ann).await;
        post(&ann, of(fixture.root), json!({})).await.expect(403);

        let own = fixture.get(&root, "/admin/tenant").await.json();
        let tenants = format!("/admin/partners/{}/tenants", own["partner_id"].as_str().unwrap());
        let tenant = post(&root, tenants, json!({"name": "second"})).await.expect(201).json();
        let path = format!("/admin/tenants/{}/administrators", tenant["id"].as_str().unwrap());
        let first = json!({"email": "first@example.com"});
        post(&ann, path.clone(), first.clone()).await.expect(403);
        let created = post(&root, path.clone(), first).await.expect(201).json();
        let password = created["password"].as_str().unwrap();
        let mut browser = Browser::signed_in(&fixture, "first@example.com", password).await;
        assert_eq!(browser.get(&fixture, "/admin/tenant").await.json()["id"], tenant["id"]);
        post(&root, path, json!({"email": "second@example.com"})).await.expect(422);
    });
}

#[test]
fn views_get_the_app_and_programs_get_errors() {
    run(|fixture| async move {
        let files = ["index.html", "api-docs.html", "assets/a.js", "assets/a.js.br"];
        let app =
            files.iter().map(|name| ((*name).to_owned(), Bytes::from_static(name.as_bytes())));
        let router = api::router_with_app(fixture.state.clone(), app.collect());
        for (path, (name, value), expected) in [
            ("/", ("accept", "*/*"), Some("index.html")),
            ("/files/shr_1", ("accept", "text/html,*/*"), Some("index.html")),
            ("/shares", ("accept", "*/*"), None),
            ("/api/v1/nothing", ("accept", "text/html"), None),
            ("/api/docs", ("accept", "text/html"), Some("api-docs.html")),
            ("/assets/a.js", ("accept-encoding", "gzip, br"), Some("assets/a.js.br")),
            ("/assets/a.js", ("accept-encoding", "gzip, br;q=0"), Some("assets/a.js")),
            ("/assets/old.js", ("accept", "text/html"), None),
        ] {
            let request = Request::get(path).header(name, value).body(Body::empty()).unwrap();
            let reply = send_to(router.clone(), request).await;
            let Some(expected) = expected else {
                assert_eq!(reply.expect(404).code(), "NOT_FOUND", "{path}");
                continue;
            };
            assert_eq!(reply.text(), expected);
            let header = |name| reply.headers[name].to_str().unwrap();
            assert!(header("content-security-policy").starts_with("default-src 'self'"));
            assert_eq!(header("cache-control").contains("immutable"), path.starts_with("/assets"));
        }
    });
}
