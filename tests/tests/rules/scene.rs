//! The server and its users, and the state that each request of the table needs.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt;

use reqwest::RequestBuilder;
use serde_json::{Value, json};
use tests::{Server, Start, TIMEOUT, wait};
use tokio::runtime::Runtime;

use super::table::{Row, Table};
use crate::audit::surfaces::editor_url;
use crate::search::provider::{DIMENSION, Provider};

pub(super) struct Reply {
    pub(super) status: u16,
    pub(super) has_retry_after: bool,
    pub(super) body: Vec<u8>,
}

impl Reply {
    pub(super) fn text(&self) -> String {
        String::from_utf8_lossy(&self.body).into_owned()
    }

    pub(super) fn json(&self) -> Value {
        serde_json::from_slice(&self.body).unwrap_or_default()
    }

    fn find(&self, pointer: &str) -> Option<String> {
        let after =
            |text: String| Some(text.split_once(pointer)?.1.split(['<', '"']).next()?.into());
        match pointer.starts_with('/') {
            true => self.json().pointer(pointer).and_then(Value::as_str).map(str::to_owned),
            false => after(self.text()),
        }
    }

    #[track_caller]
    pub(super) fn take(&self, pointer: &str) -> String {
        self.find(pointer).unwrap_or_else(|| panic!("no {pointer} in {self}"))
    }
}

impl fmt::Display for Reply {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {:.600}", self.status, self.text().replace(char::is_control, " "))
    }
}

/// A node with an office editor, an embedding provider, and the users Root, Ann and Bob.
pub(super) struct Stage {
    pub(super) table: Table,
    pub(super) server: Server,
    runtime: Runtime,
    http: reqwest::Client,
    /// By user: a token with all scopes, one that can only read files, and one that cannot.
    tokens: BTreeMap<&'static str, [String; 3]>,
    /// The tokens of users who were added later.
    other_tokens: RefCell<BTreeMap<&'static str, String>>,
    constants: BTreeMap<String, String>,
    _home: tempfile::TempDir,
}

impl Stage {
    pub(super) fn start() -> Self {
        Self::start_with(&[])
    }

    pub(super) fn start_with(settings: &[(&str, &str)]) -> Self {
        let home = tempfile::tempdir().expect("a folder");
        let mut environment = vec![
            ("SCAIDRIVE_WOPI_DISCOVERY_URL".to_owned(), editor_url("txt")),
            ("SCAIDRIVE_EGRESS_ALLOW".to_owned(), "127.0.0.1".to_owned()),
        ];
        environment.extend(settings.iter().map(|&(name, value)| (name.into(), value.into())));
        let server = Start { environment, ..Start::at(home.path()) }.ready();
        server.command(&["user", "add", "root@example.org", "--role", "super_admin"]);
        let tokens = ["root", "ann", "bob"].map(|name| {
            let email = format!("{name}@example.org");
            let with = |scope| server.command(&["token", "--user", &email, "--scope", scope]);
            let tokens = [server.token(&email), with("files:read"), with("tenant:admin")];
            (name, tokens.map(|token| token.trim().to_owned()))
        });
        let _ = rustls::crypto::ring::default_provider().install_default();
        let mut stage = Self {
            table: Table::read("surfaces.txt"),
            constants: BTreeMap::from([
                ("url".to_owned(), server.url.clone()),
                ("block".to_owned(), "x".repeat(2_048)),
                ("mark".to_owned(), String::new()),
                ("content".to_owned(), "abc".to_owned()),
                ("content_size".to_owned(), "3".to_owned()),
                ("content_u32".to_owned(), "%03%00%00%00".to_owned()),
                ("content_sha256".to_owned(), node_base::sha256(b"abc").to_string()),
            ]),
            server,
            runtime: Runtime::new().expect("a runtime"),
            http: reqwest::Client::builder().timeout(TIMEOUT).build().expect("a client"),
            tokens: tokens.into(),
            other_tokens: RefCell::default(),
            _home: home,
        };
        let provider = json!({
            "name": "Test", "kind": "openai_compatible", "endpoint": Provider::start().url,
            "model": "test", "dimension": DIMENSION,
        });
        stage.create("vectorization/providers", provider);
        stage.add_constants("{ann} {bob} {tenant} {denied} {device}");
        stage
    }

    /// Reads another table, and makes its variables available to all scenes.
    pub(super) fn add_table(&mut self, file: &'static str) -> Table {
        let mut table = Table::read(file);
        assert!(table.variables.keys().all(|name| !self.table.variables.contains_key(name)));
        self.table.variables.append(&mut table.variables);
        table
    }

    /// Sets variables once for all scenes.
    pub(super) fn add_constants(&mut self, names: &str) {
        let mut scene = self.scene(0);
        scene.expand(names);
        self.constants = scene.values;
    }

    /// Signs an existing user in, unless their token still works.
    pub(super) fn renew_token(&self, name: &'static str, email: &str) {
        let old = self.other_tokens.borrow().get(name).cloned();
        if old.is_none_or(|old| {
            self.send(self.request("GET", "users/me").bearer_auth(old)).status == 401
        }) {
            self.other_tokens.borrow_mut().insert(name, self.server.token(email).trim().to_owned());
        }
    }

    /// Returns the token with all scopes of Root, Ann or Bob.
    pub(super) fn token(&self, name: &str) -> &str {
        &self.tokens[name][0]
    }

    /// Adds a caller, or gives it another token.
    pub(super) fn set_token(&self, name: &'static str, token: &str) {
        self.other_tokens.borrow_mut().insert(name, token.to_owned());
    }

    pub(super) fn constant(&self, name: &str) -> &str {
        &self.constants[name]
    }

    pub(super) fn scene(&self, line: usize) -> Scene<'_> {
        let mut values = self.constants.clone();
        values.insert("name".to_owned(), format!("Line{line}"));
        Scene { stage: self, values, caller: "bob", is_lenient: false, suffix: String::new() }
    }

    fn request(&self, method: &str, url: &str) -> RequestBuilder {
        let prefix = if url.starts_with('/') { "" } else { "/api/v1/" };
        let url = format!("{}{prefix}{url}", self.server.url);
        let request = self.http.request(method.parse().expect("a method"), url);
        request.header("accept", "application/json, text/event-stream")
    }

    /// An aborted response is reported as a server error.
    fn send(&self, request: RequestBuilder) -> Reply {
        let reply = self.runtime.block_on(async {
            let mut response = request.send().await?;
            let has_retry_after = response.headers().contains_key("retry-after");
            let status = response.status().as_u16();
            // This stream has no end.
            let body = match response.url().path().ends_with("/sync/events") {
                true => response.chunk().await?.unwrap_or_default(),
                false => response.bytes().await?,
            };
            Ok(Reply { status, has_retry_after, body: body.into() })
        });
        reply.unwrap_or_else(|it: reqwest::Error| Reply {
            status: 500,
            has_retry_after: false,
            body: it.to_string().into(),
        })
    }

    pub(super) fn download(&self, url: &str) -> Reply {
        self.send(self.request("GET", url).bearer_auth(&self.tokens["root"][0]))
    }

    /// Sends a request of Root's that must succeed.
    #[track_caller]
    pub(super) fn admin(&self, method: &str, url: &str, body: Value) -> Value {
        let mut request = self.request(method, url).bearer_auth(&self.tokens["root"][0]);
        if !body.is_null() {
            request = request.header("content-type", "application/json").body(body.to_string());
        }
        let reply = self.send(request);
        assert!(reply.status < 300, "{method} {url}: {reply}");
        reply.json()
    }

    #[track_caller]
    pub(super) fn create(&self, url: &str, body: Value) -> String {
        self.admin("POST", url, body)["id"].as_str().expect("an id").to_owned()
    }
}

/// One share, and the values of the table's variables in it.
#[derive(Clone)]
pub(super) struct Scene<'a> {
    stage: &'a Stage,
    values: BTreeMap<String, String>,
    /// Who sends the requests that name no caller.
    pub(super) caller: &'static str,
    /// Whether a variable's request may be refused.
    pub(super) is_lenient: bool,
    /// What WebDAV appends to the folder's name, if the caller had a namesake before.
    pub(super) suffix: String,
}

impl Scene<'_> {
    pub(super) fn set(&mut self, name: &str, value: &str) {
        self.values.insert(name.to_owned(), value.to_owned());
    }

    /// Creates everything that a request refers to.
    pub(super) fn prepare(&mut self, row: &Row) {
        self.expand("{scene}");
        drop(self.build(row, 0));
    }

    pub(super) fn send(&mut self, row: &Row, agent: &str) -> Reply {
        self.send_with(row, agent, 0)
    }

    /// Sends a request with a token that lacks the scope for it.
    pub(super) fn send_without_scope(&self, row: &Row, agent: &str) -> Reply {
        let (mut scene, token) = (self.clone(), if row.writes() { 1 } else { 2 });
        if row.one("as") == "editor" {
            let session = scene.send_with(&self.stage.table.variables["editor"], agent, token);
            if session.status != 200 {
                return session;
            }
            scene.values.insert("editor".to_owned(), session.take("/access_token"));
        }
        scene.send_with(row, agent, token)
    }

    fn send_with(&mut self, row: &Row, agent: &str, token: usize) -> Reply {
        let mut reply = self.stage.send(self.build(row, token).header("user-agent", agent));
        if row.has("job") && reply.status < 300 {
            let url = format!("jobs/{}", reply.take(&row.one("job")));
            wait("the job has ended", || {
                reply = self.stage.download(&url);
                ["\"succeeded\"", "\"failed\""].iter().any(|state| reply.text().contains(state))
            });
        }
        reply
    }

    fn build(&mut self, row: &Row, token: usize) -> RequestBuilder {
        self.expand(&row.one("needs"));
        let mut request = self.stage.request(&row.method, &self.expand(&row.url));
        match row.all("as").next().unwrap_or(self.caller) {
            "visitor" | "editor" => {}
            user => match self.stage.tokens.get(user) {
                Some(tokens) => request = request.bearer_auth(&tokens[token]),
                None => request = request.bearer_auth(&self.stage.other_tokens.borrow()[user]),
            },
        }
        for header in row.all("header") {
            let (name, value) = header.split_once(": ").expect("a header");
            request = request.header(name, self.expand(value));
        }
        let mut body = row.one("body");
        let head = "--cut\r\ncontent-disposition: form-data; name=";
        for (name, value) in row.all("field").filter_map(|field| field.split_once(' ')) {
            body += &format!("{head}\"{name}\"\r\n\r\n{value}\r\n");
        }
        if let Some((name, content)) = row.one("file").split_once(' ') {
            body += &format!("{head}\"file\"; filename=\"{name}\"\r\n\r\n{content}\r\n");
        }
        let mut body = self.expand(&body);
        if body.starts_with(head) {
            body += "--cut--\r\n";
            request = request.header("content-type", "multipart/form-data; boundary=cut");
        } else if body.starts_with('{') {
            request = request.header("content-type", "application/json");
        }
        request.body(percent_decoded(&body))
    }

    /// Replaces the variables in a text. A variable's request is sent when it is first used.
    pub(super) fn expand(&mut self, text: &str) -> String {
        let folder = format!("{{name}}/payroll{}", self.suffix);
        let (mut expanded, stage) = (text.replace("{name}/payroll", &folder), self.stage);
        let names = text.split('{').skip(1).filter_map(|rest| Some(rest.split_once('}')?.0));
        for name in names.filter(|name| name.starts_with(char::is_alphabetic)) {
            if !self.values.contains_key(name) {
                let row = stage.table.variables.get(name).unwrap_or_else(|| panic!("no {name}"));
                let reply = self.send(row, "setup");
                let expected = row.all("shows").any(|text| reply.text().contains(text));
                assert!(reply.status < 300 || expected || self.is_lenient, "{row}: {reply}");
                let take = |pointer| match self.is_lenient {
                    true => reply.find(pointer).unwrap_or_else(|| "0".to_owned()),
                    false => reply.take(pointer),
                };
                let value = row.all("take").map(take).collect();
                self.values.insert(name.to_owned(), value);
            }
            expanded = expanded.replace(&format!("{{{name}}}"), &self.values[name]);
        }
        expanded
    }
}

fn percent_decoded(text: &str) -> Vec<u8> {
    let mut parts = text.split('%');
    let mut bytes = parts.next().unwrap_or_default().as_bytes().to_vec();
    for (digits, rest) in parts.map(|part| part.split_at(2)) {
        bytes.push(u8::from_str_radix(digits, 16).expect("hexadecimal digits"));
        bytes.extend(rest.bytes());
    }
    bytes
}
