//! A workload that signs in with a password through the OAuth device flow, and then refreshes,
//! revokes and reuses tokens. Revoking or reusing a refresh token must end its entire token family.
//!
//! Each expectation is recorded as a write to a register (a named value) and the actual result as a
//! read, so the register check reports any difference.

use http::Method;
use serde_json::{Value, json};

use super::json_client::{JsonClient, JsonResponse};
use crate::client::request::Request;
use crate::client::{Person, sign_in};

const CLIENT: &str = "client_id=scaidrive";
const GRANT: &str = "grant_type=urn:ietf:params:oauth:grant-type:device_code";

pub(crate) async fn run(api: JsonClient) {
    let email = format!("signer-{}@example.com", api.draw_below(1 << 20));
    drop(Box::pin(sign_in(&api.actor().client.cluster, &email)).await);
    let mut password = String::new();
    while api.actor().pause().await {
        if password.is_empty() || api.actor().happens(0.2) {
            let new = api.unique("a long secret").replace(' ', "-");
            let Some(()) = Box::pin(set_password(&api, &email, &new)).await else { continue };
            password = new;
        }
        Box::pin(sign_in_once(&api, &email, &password)).await;
        for _ in 0..4 {
            if !api.actor().pause().await {
                return;
            }
        }
    }
}

/// Uses the admin socket.
async fn set_password(api: &JsonClient, email: &str, password: &str) -> Option<()> {
    let cluster = &api.actor().client.cluster;
    let body = json!({"user": email, "password": password}).to_string();
    for node in cluster.nodes() {
        let request = http::Request::post("/users/passwd")
            .header(http::header::CONTENT_TYPE, "application/json")
            .body(body.clone())
            .expect("it is well-formed");
        let response = Box::pin(cluster.call_admin(node, request)).await;
        if response.is_ok_and(|response| response.status().is_success()) {
            return Some(());
        }
    }
    None
}

fn form(path: &str, fields: &str, cookie: Option<String>) -> Request {
    Request {
        content_type: Some("application/x-www-form-urlencoded".to_owned()),
        body: fields.to_owned().into(),
        cookie,
        root: "/oidc",
        ..Request::new(Method::POST, path.to_owned())
    }
}

async fn sign_in_once(api: &JsonClient, email: &str, password: &str) {
    let begun = api.send(&form("/device_authorization", CLIENT, None)).await;
    let (Some(device), Some(code)) = (begun.text("device_code"), begun.text("user_code")) else {
        return;
    };
    // The CSRF token must be in both the form and the cookie.
    let csrf_cookie = "scaidrive_form=a-word";
    let typed = |typed| format!("user_code={code}&csrf=a-word&email={email}&password={typed}");
    if api.actor().happens(0.2) {
        let wrong = form("/device", &typed("not-the-password"), Some(csrf_cookie.to_owned()));
        let wrong = Request { accepts_401: true, ..wrong };
        drop(api.send(&wrong).await);
    }
    let fields = typed(password);
    let page = api.send(&form("/device", &fields, Some(csrf_cookie.to_owned()))).await;
    let Some(session) = page.cookie("scaidrive_session") else { return };
    let choice = if api.actor().happens(0.85) { "allow" } else { "deny" };
    let fields = format!("user_code={code}&csrf=a-word&choice={choice}");
    let cookie = format!("{csrf_cookie}; scaidrive_session={session}");
    let consent = api.send(&form("/device", &fields, Some(cookie.clone()))).await;
    let grant = format!("{GRANT}&{CLIENT}&device_code={device}");
    let tokens = api.send(&form("/token", &grant, None)).await;
    if consent.is_done() && !consent.was_retried() && !tokens.was_retried() {
        let register = format!("/oidc/token of {}", api.unique("a device"));
        api.record_write(&consent, register.clone(), json!(choice == "allow"));
        api.record_read(&tokens, register, json!(tokens.is_done()));
    }
    if let Some(refresh) = tokens.text("refresh_token") {
        renew(api, refresh).await;
    }
    if api.actor().happens(0.4) {
        api.send(&form("/logout", "", Some(cookie))).await;
    }
}

/// Refreshes once, and may then revoke the new token or reuse the old one.
async fn renew(api: &JsonClient, first: String) {
    let second = refresh(api, &first).await;
    let Some(next) = second.text("refresh_token") else { return };
    let access = second.text("access_token");
    if api.actor().happens(0.3) {
        let revoked = api.send(&form("/revoke", &format!("token={next}"), None)).await;
        expect_revoked(api, &revoked, &next, access).await;
    } else if api.actor().happens(0.5) {
        let again = refresh(api, &first).await;
        if again.status == Some(400) {
            expect_revoked(api, &again, &next, access).await;
        }
    }
}

async fn refresh(api: &JsonClient, token: &str) -> JsonResponse {
    let fields = format!("grant_type=refresh_token&{CLIENT}&refresh_token={token}");
    api.send(&form("/token", &fields, None)).await
}

async fn expect_revoked(api: &JsonClient, by: &JsonResponse, token: &str, access: Option<String>) {
    let register = format!("/oidc/token of {}", api.unique("an ended family"));
    if by.status.is_some() {
        api.force_record_write(by, register.clone(), Value::Bool(false));
        let response = refresh(api, token).await;
        api.record_read(&response, register.clone(), Value::Bool(response.is_done()));
        let (Some(token), client) = (access, &api.actor().client) else { return };
        let holder = client.for_user(&Person { token, ..client.person.clone() });
        let read = Request { accepts_401: true, ..Request::get("/users/me".to_owned()) };
        let response = api.send_as(&holder, &read).await;
        api.record_read(&response, register, Value::Bool(response.is_done()));
    }
}
