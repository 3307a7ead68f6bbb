//! People and access: who gets which account, and that no user gains access at any moment.

mod directory;
mod guards;
mod links;
mod model;
mod people;
mod resharing;

use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

use serde_json::{Value, json};
use tests::{Api, Client, Ran, Server, Start, sign_in};
use tokio::runtime::Runtime;

use model::Model;

const OPERATOR: &str = "root@example.org";

/// A server with an operator.
struct Site {
    server: Server,
    client: Client,
    admin: Admin,
    _home: tempfile::TempDir,
}

#[derive(Clone)]
struct Admin {
    api: Api,
    runtime: Arc<Runtime>,
}

impl Site {
    fn start(environment: Vec<(String, String)>) -> Self {
        let home = tempfile::tempdir().expect("a directory");
        let start = Start { environment, ..Start::at(&home.path().join("data")) };
        let server = start.without_search().ready();
        server.token(OPERATOR);
        server.command(&["user", "role", OPERATOR, "super_admin"]);
        let client = Client::new(&server, OPERATOR);
        std::fs::write(client.path("content"), "text").expect("writable");
        let runtime = Arc::new(Runtime::new().expect("a runtime"));
        let admin = Admin { api: sign_in(&server, OPERATOR), runtime };
        Self { server, client, admin, _home: home }
    }

    /// Returns the arguments that import these records.
    fn arguments(&self, source: &str, records: &[Value]) -> Vec<String> {
        let header = json!({
            "type": "manifest", "version": 1, "source": source, "name": "Old server",
            "created_at": "2020-01-01T00:00:00Z",
            "content": {"kind": "directory", "root": self.client.path("")},
        });
        let end = json!({"type": "end", "records": records.len() + 1});
        let lines: Vec<_> = [&header].into_iter().chain(records).chain([&end]).collect();
        let lines: Vec<_> = lines.iter().map(ToString::to_string).collect();
        let [manifest, report] = ["m.jsonl", "report"].map(|name| self.client.path(name));
        std::fs::write(&manifest, lines.join("\n")).expect("writable");
        let [manifest, report] = [manifest, report].map(|path| path.display().to_string());
        ["import", "run", &manifest, "--report", &report].map(str::to_owned).into()
    }

    fn import(&self, source: &str, records: &[Value], options: &[&str]) -> Ran {
        let arguments = self.arguments(source, records);
        let arguments = arguments.iter().map(String::as_str).chain(options.iter().copied());
        self.client.try_run(&arguments.collect::<Vec<_>>())
    }

    fn report(&self) -> String {
        std::fs::read_to_string(self.client.path("report/report.csv")).unwrap_or_default()
    }

    fn import_cleanly(&self, source: &str, records: &[Value], options: &[&str]) {
        let ran = self.import(source, records, options);
        assert_eq!(ran.code, Some(0), "{source}: {}{}", ran.errors, self.report());
    }
}

fn text(value: &Value) -> String {
    value.as_str().expect("text").to_owned()
}

impl Admin {
    fn get(&self, path: &str) -> Value {
        self.runtime.block_on(self.api.json(path))
    }

    fn list(&self, path: &str, field: &str) -> Vec<Value> {
        self.get(path)[field].as_array().expect("a list").clone()
    }

    fn send(&self, method: &str, path: &str, body: Option<Value>) -> Value {
        let sent = self.runtime.block_on(self.api.send(method, path, "", body));
        let (status, answer) = sent.expect("an answer");
        assert!(status < 300, "{method} {path}: {answer}");
        answer
    }

    /// Returns the share of this name and all that is in it, as `TYPE/ID` by name.
    fn items(&self, name: &str) -> BTreeMap<String, String> {
        let shares = self.list(&format!("/shares?limit=100&search={name}"), "shares");
        let Some(share) = shares.iter().find(|it| it["name"] == name) else {
            return BTreeMap::new();
        };
        let share = text(&share["id"]);
        let mut items = BTreeMap::from([(name.to_owned(), format!("share/{share}"))]);
        let mut folders = vec!["root".to_owned()];
        while let Some(folder) = folders.pop() {
            for item in self.list(&format!("/folders/{folder}/children?share_id={share}"), "items")
            {
                let id = text(&item["id"]);
                let kind = if id.starts_with("fil_") { "file" } else { "folder" };
                items.insert(text(&item["name"]), format!("{kind}/{id}"));
                folders.extend((kind == "folder").then_some(id));
            }
        }
        items
    }

    /// Returns the permissions of each user on an item, in lower case, by the user's name.
    fn access(&self, item: &str) -> BTreeMap<String, Vec<String>> {
        let entries = self.list(&format!("/permissions/report/{item}?limit=1000"), "entries");
        let of_user = |entry: &Value| {
            let names = entry["access"]["permissions"].as_array()?.iter();
            let names = names.map(|name| text(name).to_lowercase().replace("_permissions", ""));
            Some((entry["user"]["name"].as_str()?.to_owned(), names.collect()))
        };
        entries.iter().filter_map(of_user).collect()
    }

    /// Returns the permissions of the model's users on each of its items that has arrived.
    fn observe(&self, model: &Model) -> model::Answers {
        let mut answers = model::Answers::new();
        for (name, item) in self.items(&model.name) {
            let access = self.access(&item);
            for user in 0..model::USERS {
                let names = access.get(&model.user(user)).cloned().unwrap_or_default();
                answers.insert((name.clone(), user), model::bits(&name, &names));
            }
        }
        answers
    }
}

/// Relays requests to the server, and calls `before_write` ahead of each that may change something.
/// The connection is cut if that returns false.
fn relay(server: &Server, before_write: impl FnMut() -> bool + Send + 'static) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let url = format!("http://{}", listener.local_addr().expect("it is bound"));
    let address = server.url.trim_start_matches("http://").to_owned();
    let before_write = Arc::new(Mutex::new(before_write));
    std::thread::spawn(move || {
        for mut client in listener.incoming().map_while(Result::ok) {
            let Ok(mut server) = TcpStream::connect(&address) else { return };
            let [mut from, mut to] = [&server, &client].map(|it| it.try_clone().expect("a socket"));
            std::thread::spawn(move || std::io::copy(&mut from, &mut to));
            let before_write = Arc::clone(&before_write);
            std::thread::spawn(move || {
                let mut buffer = vec![0; 1 << 16];
                while let Ok(length @ 1..) = client.read(&mut buffer) {
                    let starts = ["POST /", "PUT /", "PATCH /", "DELETE /"];
                    let is_write = starts.iter().any(|start| buffer.starts_with(start.as_bytes()));
                    let is_cut = is_write && !before_write.lock().is_ok_and(|mut call| call());
                    if is_cut || server.write_all(&buffer[..length]).is_err() {
                        break;
                    }
                }
                client.shutdown(Shutdown::Both)
            });
        }
    });
    url
}

/// Imports three random states of one source in turn, and looks at the server before each write.
fn check_random_source(site: &mut Site, seed: u64) {
    let mut before = model::Answers::new();
    for generation in 0..3 {
        let model = Model::random(seed, generation);
        let (after, gains) = (model.answers(), Arc::new(Mutex::new(Vec::new())));
        let watch = {
            let (admin, model, gains) = (site.admin.clone(), model.clone(), Arc::clone(&gains));
            let (before, after) = (before.clone(), after.clone());
            move || {
                for (place, held) in admin.observe(&model) {
                    let allowed = [&before, &after].map(|it| it.get(&place).copied().unwrap_or(0));
                    if held & !(allowed[0] | allowed[1]) != 0 {
                        gains.lock().expect("not poisoned").push((place, held, allowed));
                    }
                }
                true
            }
        };
        site.client.turn_to_any(&[&relay(&site.server, watch)]);
        site.import_cleanly(&model.name, &model.records(), &[]);
        assert_eq!(*gains.lock().expect("not poisoned"), [], "seed {seed}, pass {generation}");
        assert_eq!(site.admin.observe(&model), after, "seed {seed}, pass {generation}");
        let report = site.report();
        let mut differences = report.lines().filter(|line| line.starts_with("access_"));
        assert!(differences.all(|line| line.contains("can only create links")), "{report}");
        before = after;
    }
}

#[test]
fn access_equals_a_random_source_after_each_pass_and_never_exceeds_it() {
    let mut site = Site::start(Vec::new());
    // In these two, folders move while others are created in them and while users change groups.
    let seeds = std::env::var("IMPORT_SEEDS").unwrap_or_else(|_| "2,9".to_owned());
    for seed in seeds.split(',') {
        check_random_source(&mut site, seed.parse().expect("a number"));
    }
}

#[test]
fn an_importer_that_is_killed_after_any_write_doubles_nothing() {
    let mut site = Site::start(Vec::new());
    let shares = site.admin.list("/shares", "shares").len();
    for generation in 0..2 {
        let model = Model::random(100, generation);
        let arguments = site.arguments(&model.name, &model.records());
        let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
        // Each run may send a few writes more than the one before, and is killed at the next.
        for allowed in (1..).step_by(2) {
            let writes = Arc::new(Mutex::new(0));
            let counted = Arc::clone(&writes);
            site.client.turn_to_any(&[&relay(&site.server, move || {
                let mut writes = counted.lock().expect("not poisoned");
                *writes += 1;
                *writes <= allowed
            })]);
            let mut running = site.client.start(&arguments);
            let is_cut = || *writes.lock().expect("not poisoned") > allowed;
            tests::wait("the run ends or is cut", || is_cut() || running.exit_status().is_some());
            if !is_cut() {
                break;
            }
        }
        site.client.turn_to(&site.server);
        site.import_cleanly(&model.name, &model.records(), &[]);
        assert_eq!(site.admin.observe(&model), model.answers());
        assert!(!site.report().contains("existing"), "{}", site.report());
        assert_eq!(site.admin.get("/admin/groups")["total"], model::GROUPS);
        // Each user has a personal share.
        assert_eq!(site.admin.get("/shares")["total"], shares + model::USERS + 1);
    }
}
