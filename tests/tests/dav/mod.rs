//! WebDAV and the protocol of Nextcloud's clients.

mod clients;
mod limited_roles;
mod limits;
mod model;
mod nextcloud;
mod nginx;
mod phones;
mod properties;
mod reuse;
mod rollback;
mod shared_items;
mod speed;
mod temporary_files;
mod updates;
mod webdav;

use std::sync::LazyLock;

use base64::prelude::{BASE64_STANDARD, Engine};
use reqwest::header::HeaderMap;
use serde_json::Value;
use tests::{Client, Server, TIMEOUT};
use tokio::runtime::Runtime;

type Headers<'a> = &'a [(&'a str, &'a str)];

/// The root of a user's tree for Nextcloud clients.
const HOME: &str = "/remote.php/dav/files/me";

#[derive(Debug)]
struct Reply {
    status: u16,
    headers: HeaderMap,
    body: String,
}

impl Reply {
    #[track_caller]
    fn expect(self, status: u16) -> Self {
        assert_eq!(self.status, status, "{self:?}");
        self
    }

    #[track_caller]
    fn containing(self, text: &str) -> Self {
        assert!(self.body.contains(text), "no {text} in {self:?}");
        self
    }

    fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_else(|_| panic!("not JSON: {self:?}"))
    }

    fn header(&self, name: &str) -> &str {
        self.headers.get(name).map_or("", |value| value.to_str().expect("ASCII"))
    }

    /// Returns the text between the first `start` and the next `end`.
    fn between(&self, start: &str, end: &str) -> String {
        let found = self.body.split_once(start).and_then(|(_, rest)| rest.split_once(end));
        found.unwrap_or_else(|| panic!("no {start} in {self:?}")).0.to_owned()
    }
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_else(|| panic!("not a string: {value}")).to_owned()
}

fn size_from(variable: &str, default: usize) -> usize {
    std::env::var(variable).map_or(default, |value| value.parse().expect("a number"))
}

fn send(method: &str, url: &str, headers: Headers<'_>, body: &str) -> Reply {
    static HTTP: LazyLock<(Runtime, reqwest::Client)> = LazyLock::new(|| {
        let _ = rustls::crypto::ring::default_provider().install_default();
        let builder = reqwest::Client::builder().timeout(TIMEOUT).pool_max_idle_per_host(0);
        let client = builder.redirect(reqwest::redirect::Policy::none()).build();
        (Runtime::new().expect("a runtime"), client.expect("a client"))
    });
    let mut request = HTTP.1.request(method.parse().expect("a method"), url);
    for (name, value) in headers {
        request = request.header(*name, *value);
    }
    HTTP.0.block_on(async {
        let response = request.body(body.to_owned()).send().await.expect("a response");
        let (status, headers) = (response.status().as_u16(), response.headers().clone());
        Reply { status, headers, body: response.text().await.expect("a body") }
    })
}

/// A user with our own client and an app password.
struct User {
    cli: Client,
    url: String,
    email: String,
    password: String,
}

impl User {
    fn new(server: &Server, name: &str) -> Self {
        let email = format!("{name}@example.com");
        let cli = Client::new(server, &email);
        let bearer = format!("Bearer {}", cli.token());
        let headers = [("authorization", bearer.as_str()), ("content-type", "application/json")];
        let url = format!("{}/api/v1/users/me/app-passwords", server.url);
        let created = send("POST", &url, &headers, r#"{"name": "test"}"#).expect(201).json();
        Self { cli, url: server.url.clone(), email, password: text(&created["secret"]) }
    }

    fn admin(server: &Server) -> Self {
        server.command(&["user", "add", "root@example.com", "--role", "tenant_admin"]);
        Self::new(server, "root")
    }

    /// Calls the REST API, without a body if that is null.
    fn rest(&self, method: &str, path: &str, body: &Value) -> Reply {
        let bearer = format!("Bearer {}", self.cli.token());
        let headers = [("authorization", bearer.as_str()), ("content-type", "application/json")];
        let body = if body.is_null() { String::new() } else { body.to_string() };
        send(method, &format!("{}/api/v1{path}", self.url), &headers, &body)
    }

    #[track_caller]
    fn get(&self, path: &str) -> Value {
        self.rest("GET", path, &Value::Null).expect(200).json()
    }

    fn call(&self, method: &str, path: &str, headers: Headers<'_>, body: &str) -> Reply {
        let encoded = BASE64_STANDARD.encode(format!("{}:{}", self.email, self.password));
        let basic = format!("Basic {encoded}");
        let mut all = vec![("authorization", basic.as_str())];
        all.extend_from_slice(headers);
        send(method, &format!("{}{path}", self.url), &all, body)
    }

    fn put(&self, path: &str, content: &str) -> Reply {
        self.call("PUT", path, &[], content)
    }

    #[track_caller]
    fn read(&self, path: &str) -> String {
        self.call("GET", path, &[], "").expect(200).body
    }

    fn rename(&self, from: &str, to: &str) -> Reply {
        self.call("MOVE", from, &[("destination", &format!("{}{to}", self.url))], "")
    }

    #[track_caller]
    fn list(&self, path: &str) -> Reply {
        self.call("PROPFIND", path, &[("depth", "1")], "").expect(207)
    }

    /// Returns the result of a bulk upload of files, each a path, its content and more headers.
    fn bulk(&self, files: &[(&str, &str, &str)]) -> Value {
        let mut body = String::new();
        for (path, content, headers) in files {
            body += &format!(
                "--part\r\nX-File-Path: {path}\r\nX-File-Mtime: 1500000000\r\n{headers}\
                 Content-Length: {}\r\n\r\n{content}\r\n",
                content.len()
            );
        }
        body += "--part--\r\n";
        let kind = [("content-type", "multipart/related; boundary=\"part\"")];
        self.call("POST", "/remote.php/dav/bulk", &kind, &body).expect(200).json()
    }
}

/// Creates Ann's share `Team`, in which Bob is a contributor.
fn team(server: &Server) -> (User, User) {
    let (ann, bob) = (User::new(server, "ann"), User::new(server, "bob"));
    ann.cli.run(&["share", "create", "Team"]);
    ann.cli.run(&["share", "add", "Team", &bob.email]);
    (ann, bob)
}
