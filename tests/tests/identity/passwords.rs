//! Which passwords are accepted, what a new one ends, and the mail about such changes.

use serde_json::json;
use tests::Start;
use tests::smtp::Smtp;

use super::{admin_token, call, get, text};

#[test]
fn a_new_password_ends_tokens_at_once_and_a_reset_app_passwords_too() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let server = &Start::at(home.path()).ready();
    let (admin, password) = (admin_token(server), "a long password");
    for (changer, app_password_status) in [("administrator", 401), ("user", 200), ("operator", 401)]
    {
        let old = server.token("ann@example.com");
        let id = text(&get(server, &old, "/users/me", 200)["id"]);
        let create = |status| {
            call(server, &old, "POST /users/me/app-passwords", &json!({"name": "a"}), status)
        };
        let app_password = text(&create(201)["secret"]);
        match changer {
            "administrator" => {
                let reset = format!("POST /admin/users/{id}/password");
                call(server, &admin, &reset, &json!({"password": password}), 200);
            }
            "user" => {
                let change = json!({"current_password": password, "new_password": password});
                call(server, &old, "POST /users/me/password", &change, 204);
            }
            _ => drop(server.command(&["user", "passwd", "ann@example.com"])),
        }
        create(401);
        get(server, &old, "/users/me", 401);
        get(server, &app_password, "/users/me", app_password_status);
    }
}

#[test]
fn a_service_account_gets_no_password() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let server = &Start::at(home.path()).ready();
    let (admin, new) = (admin_token(server), json!({"name": "Reader", "scopes": ["files:read"]}));
    let id = text(&call(server, &admin, "POST /admin/service-accounts", &new, 201)["id"]);
    call(server, &admin, &format!("POST /admin/users/{id}/password"), &json!({}), 422);
    let refused = server.try_command(&["user", "passwd", "reader@service.invalid"]);
    assert!(refused.errors.contains("service account"), "{refused:?}");
}

#[test]
fn a_common_password_is_refused_and_changes_to_sign_in_are_mailed() {
    let (home, smtp) = (tempfile::tempdir().expect("a temporary folder"), Smtp::start());
    let server = &Start { environment: smtp.environment(), ..Start::at(home.path()) }.ready();
    let (admin, email, password) = (admin_token(server), "ann@example.com", "a long password");
    let id = text(&get(server, &server.token(email), "/users/me", 200)["id"]);
    let reset = format!("POST /admin/users/{id}/password");
    call(server, &admin, &reset, &json!({"password": password}), 200);
    let ann = server.token(email);
    for (token, request, body) in [
        (&admin, reset.as_str(), json!({"password": "password"})),
        (
            &ann,
            "POST /users/me/password",
            json!({"current_password": password, "new_password": "P@ssw0rd1"}),
        ),
    ] {
        let refusal = call(server, token, request, &body, 422).to_string();
        assert!(refusal.contains("too common"), "{request}: {refusal}");
    }

    let app = call(server, &ann, "POST /users/me/app-passwords", &json!({"name": "Phone"}), 201);
    let revoke = format!("DELETE /users/me/app-passwords/{}", text(&app["id"]));
    call(server, &ann, &revoke, &json!({}), 204);
    call(server, &ann, "POST /users/me/app-passwords", &json!({"name": "Tablet"}), 201);
    let change = json!({"current_password": password, "new_password": "another long one"});
    call(server, &ann, "POST /users/me/password", &change, 204);
    let mut expected =
        vec![("was created", "Phone"), ("was revoked", "Phone"), ("was changed", "Tablet")];
    while !expected.is_empty() {
        let mail = smtp.wait_for(email);
        expected.retain(|(subject, body)| {
            !(mail.subject.contains(subject) && mail.body.contains(body))
        });
    }
}
