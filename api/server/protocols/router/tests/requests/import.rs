//! What users and visitors can do after an import: old passwords, user names and link addresses.

use axum::body::Body;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http::{Request, header};
use serde_json::{Value, json};

use super::accounts::{START, Tab};
use super::files::{Desk, text};
use crate::fixture::{Fixture, Reply, run};

/// Hashes that PHP's `password_hash` has made, with their passwords. It ignores what follows the
/// first 72 bytes of a bcrypt password.
const HASHES: [(&str, &str); 4] = [
    (
        "$argon2id$v=19$m=64,t=1,p=1$Ly5XVzM1Zm9WQVZlVEJraw$\
         mpP8cLji4MnJmgxrBYX7c1ODqIdMLR9Kl5VGZe+/6Ow",
        "old secret",
    ),
    (
        "$argon2i$v=19$m=64,t=1,p=1$Rmc0cm1HcTg4WWhSS1BIaQ$\
         Ba15DLp59u3Gfg+FxuYIzyTDbD4SKp9AerUdX7eZJ/E",
        "old secret",
    ),
    ("$2y$04$a3WJdqUTp8eeXkWjQFsCmOCLj//i0uF8Z1Rhq5OoYR7lFbI2o1adG", "cafe\u{301}"),
    (
        "$2y$04$b5aCZ0tKiJI6n13RCNbe.uDPaOBXxd80FMr5eixJ7hmK/dZ41P2pi",
        "xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx",
    ),
];

async fn import(fixture: &Fixture, method: &str, path: &str, body: Value) -> Reply {
    let root = fixture.token(fixture.root).await;
    fixture.call(method, &root, &format!("/admin/import/{path}"), Some(body)).await
}

async fn visit(fixture: &Fixture, path: &str, cookie: &str) -> Reply {
    let request = Request::get(path).header(header::COOKIE, cookie);
    fixture.send(request.body(Body::empty()).unwrap()).await
}

#[test]
fn a_user_signs_in_with_the_old_name_and_password() {
    run(|fixture| async move {
        let root = fixture.token(fixture.root).await;
        for (number, (hash, password)) in HASHES.into_iter().enumerate() {
            let (login, email) = (format!("Dan {number}"), format!("{number}@imported.invalid"));
            let user = json!({"email": email, "display_name": "Dan"});
            let user = fixture.call("POST", &root, "/admin/users", Some(user)).await.expect(201);
            let path = |part: &str| format!("users/{}/{part}", text(&user.json()["id"]));
            import(&fixture, "PUT", &path("login"), json!({"login": login})).await.expect(204);
            let hash = json!({"password_hash": hash});
            let result = import(&fixture, "PUT", &path("password"), hash).await.expect(200);
            assert_eq!(result.json()["status"], "created");
            for name in [&login.to_lowercase(), &email] {
                let mut tab = Tab::at(&fixture, START).await;
                tab.submit(&fixture, &[("email", name), ("password", "another")])
                    .await
                    .shows("rong");
                tab.submit(&fixture, &[("email", name), ("password", password)]).await.is_at("/");
                assert_eq!(tab.email(&fixture).await, email);
            }
        }
    });
}

#[test]
fn an_app_password_works_with_its_users_old_name_only() {
    run(|fixture| async move {
        for (user, login) in [(fixture.ann, "A.Smith"), (fixture.bob, "bob")] {
            let path = format!("users/{user}/login");
            import(&fixture, "PUT", &path, json!({"login": login})).await.expect(204);
        }
        let (ann, new) = (fixture.token(fixture.ann).await, json!({"name": "laptop"}));
        let created = fixture.call("POST", &ann, "/users/me/app-passwords", Some(new)).await;
        let secret = text(&created.expect(201).json()["secret"]);
        for (name, status) in [("a.smith", 207), ("ann@example.com", 207), ("bob", 401)] {
            for path in ["/dav/", "/remote.php/dav/files/A.Smith/"] {
                let basic = format!("Basic {}", STANDARD.encode(format!("{name}:{secret}")));
                let request = Request::builder().method("PROPFIND").uri(path).header("depth", "0");
                let request = request.header(header::AUTHORIZATION, basic).body(Body::empty());
                fixture.send(request.unwrap()).await.expect(status);
            }
        }
    });
}

/// Enters a link's password, and returns the cookie that a browser would send to the page.
async fn unlock(fixture: &Fixture, page: &str, password: &str) -> Option<String> {
    let form = serde_urlencoded::to_string([("password", password)]).unwrap();
    let request = Request::post(page)
        .header(header::CONTENT_TYPE, "application/x-www-form-urlencoded")
        .body(Body::from(form));
    let reply = fixture.send(request.unwrap()).await;
    let mut cookies = reply.headers.get_all(header::SET_COOKIE).iter().flat_map(|it| it.to_str());
    let cookie = cookies.find(|cookie| cookie.contains(&format!("Path={page};")))?;
    cookie.split(';').next().map(str::to_owned)
}

#[test]
fn a_link_opens_at_its_old_addresses_with_its_old_password() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let (fixture, file) = (&desk.fixture, text(&desk.file("a.txt", b"content").await["id"]));
        for (number, (hash, password)) in HASHES.into_iter().enumerate() {
            // Nextcloud's tokens have 15 characters, and ScaiDrive's own have 32.
            let token = format!("{number:0width$}", width = [15, 32][number % 2]);
            let (kind, id, query) = match number {
                0 => ("share", &desk.share, "?path=%2F&files=a.txt"),
                _ => ("file", &file, ""),
            };
            let link = json!({
                "token": token, "resource_type": kind, "resource_id": id, "link_type": "DOWNLOAD",
                "creator_id": fixture.ann.to_string(), "password_hash": hash,
            });
            import(fixture, "POST", "links", link).await.expect(200);
            let (page, download) = (format!("/s/{token}"), format!("/s/{token}/download{query}"));
            for (from, to) in [
                (format!("/index.php{page}"), &page),
                (format!("/index.php{page}/"), &page),
                (format!("/index.php{download}"), &download),
                (format!("/index.php{page}/download/a.txt{query}"), &download),
                (format!("{page}/download/a.txt{query}"), &download),
                (download.clone(), &page),
            ] {
                let reply = visit(fixture, &from, "").await.expect(303);
                assert_eq!(reply.headers[header::LOCATION], to.as_str(), "{from}");
            }
            assert_eq!(unlock(fixture, &page, "another").await, None);
            assert!(unlock(fixture, &format!("/share/{token}"), password).await.is_some());
            let cookie = unlock(fixture, &page, password).await.expect("a session");
            assert_eq!(visit(fixture, &download, &cookie).await.expect(200).text(), "content");
        }
    });
}

#[test]
fn only_an_administrator_writes_in_import_mode() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let (fixture, folder) = (&desk.fixture, json!({"share_id": desk.share, "name": "new"}));
        let mut reply = Value::Null;
        for (user, status) in [(fixture.ann, 403), (fixture.root, 201)] {
            let request = fixture
                .request("POST", "/folders")
                .header(header::AUTHORIZATION, format!("Bearer {}", fixture.token(user).await))
                .header(header::CONTENT_TYPE, "application/json")
                .header("ScaiDrive-Import", "true")
                .body(Body::from(folder.to_string()));
            reply = fixture.send(request.unwrap()).await.expect(status).json();
        }
        assert_eq!(reply["owner_id"], fixture.ann.to_string());
    });
}
