//! A node with an operator, and an old system that writes manifests.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use serde_json::{Value, json};
use tests::tree::{self, Tree};
use tests::{Api, Client, Ran, Server, Start, TIMEOUT};
use tokio::runtime::Runtime;

pub(super) const OPERATOR: &str = "operator@example.org";
pub(super) const ANN: &str = "ann@example.org";
/// 2020-01-01T00:00:00Z.
const EPOCH: Duration = Duration::from_secs(1_577_836_800);

pub(super) struct Target {
    pub(super) server: Server,
    pub(super) operator: Client,
    pub(super) runtime: Runtime,
    _data: tempfile::TempDir,
}

impl Target {
    pub(super) fn start() -> Self {
        let data = tempfile::tempdir().expect("a temporary folder");
        let server = Start::at(&data.path().join("data")).without_search().ready();
        server.command(&["user", "add", OPERATOR, "--role", "super_admin"]);
        let operator = Client::new(&server, OPERATOR);
        Self { server, operator, runtime: Runtime::new().expect("a runtime"), _data: data }
    }

    fn api(&self) -> Api {
        Api::new(&self.server.url, self.operator.token(), TIMEOUT)
    }

    pub(super) fn get(&self, path: &str) -> Value {
        self.runtime.block_on(self.api().json(path))
    }

    pub(super) fn post(&self, path: &str, body: Value) {
        self.send("POST", path, body);
    }

    pub(super) fn send(&self, method: &str, path: &str, body: Value) {
        let sent = self.runtime.block_on(self.api().send(method, path, "", Some(body)));
        assert!(sent.as_ref().is_some_and(|(status, _)| *status < 300), "{sent:?}");
    }

    pub(super) fn import(&self, source: &Source, flags: &[&str]) -> Ran {
        let manifest = source.export();
        self.operator.try_run(&[&["import", "run", &manifest, "--json"], flags].concat())
    }

    /// Runs a pass that must end with this exit code, and returns its summary.
    pub(super) fn pass(&self, source: &Source, code: i32) -> Value {
        let ran = self.import(source, &[]);
        assert_eq!(ran.code, Some(code), "{ran:?}");
        ran.json()
    }

    /// Returns the id of the only share with this name that Ann has.
    pub(super) fn share(&self, name: &str) -> String {
        let shares = Client::new(&self.server, ANN).json(&["shares"]);
        let all = shares.get("shares").unwrap_or(&shares).as_array().expect("a list");
        let named: Vec<_> = all.iter().filter(|share| share["name"] == name).collect();
        assert_eq!(named.len(), 1, "{shares}");
        named[0]["id"].as_str().expect("an id").to_owned()
    }

    pub(super) fn tree(&self, share: &str) -> Tree {
        self.runtime.block_on(tree::remote(&self.api(), &self.share(share))).expect("a still tree")
    }

    /// Returns the items of a share.
    pub(super) fn items(&self, share: &str) -> Vec<Value> {
        let path = format!("/sync/snapshot?share_id={}", self.share(share));
        let text = self.runtime.block_on(async { self.api().get(&path).await.text().await });
        let text = text.expect("a snapshot");
        let lines = text.lines().map(|line| serde_json::from_str::<Value>(line).expect("JSON"));
        lines.filter(|line| line["id"].is_string()).collect()
    }

    pub(super) fn item(&self, share: &str, path: &str) -> Value {
        let found = self.items(share).into_iter().find(|item| item["path"] == path);
        found.unwrap_or_else(|| panic!("{share} has no {path}"))
    }
}

/// Returns a tree from paths, each with its text or with a final slash.
pub(super) fn tree_of(items: &[(&str, &str)]) -> Tree {
    let entry = |&(path, text): &(&str, &str)| match path.strip_suffix('/') {
        Some(folder) => (folder.into(), None),
        None => (path.into(), Some(tree::digest(text.as_bytes()))),
    };
    items.iter().map(entry).collect()
}

/// The users Ann and Bob, and Ann's team shares `A` and `B`.
pub(super) struct Source {
    folder: tempfile::TempDir,
    /// Folders and files, parents first.
    items: Vec<Value>,
    /// Records that follow the items.
    pub(super) rest: Vec<Value>,
    /// Counts the contents, and is their time in seconds.
    clock: u64,
}

impl Source {
    pub(super) fn new() -> Self {
        let folder = tempfile::tempdir().expect("a temporary folder");
        fs::create_dir(folder.path().join("content")).expect("a writable folder");
        Self { folder, items: Vec::new(), rest: Vec::new(), clock: 0 }
    }

    pub(super) fn root(&self) -> PathBuf {
        self.folder.path().join("content")
    }

    pub(super) fn record(&mut self, id: &str) -> &mut Value {
        self.items.iter_mut().find(|item| item["id"] == id).expect("a known id")
    }

    /// Returns the file with an item's current content.
    pub(super) fn disk(&mut self, id: &str) -> PathBuf {
        self.root().join(self.record(id)["content"].as_str().expect("a path"))
    }

    pub(super) fn folder(&mut self, id: &str, parent: &str, name: &str) {
        self.items.push(json!({ "type": "folder", "id": id, "parent": parent, "name": name }));
    }

    pub(super) fn file(&mut self, id: &str, parent: &str, name: &str, content: impl AsRef<[u8]>) {
        self.items.push(json!({ "type": "file", "id": id, "parent": parent, "name": name }));
        self.edit(id, "ann", content);
    }

    /// Gives a file new content. The earlier one becomes a version.
    pub(super) fn edit(&mut self, id: &str, author: &str, content: impl AsRef<[u8]>) {
        self.clock += 1;
        let (clock, path) = (self.clock, self.root().join(self.clock.to_string()));
        fs::write(&path, &content).expect("a writable folder");
        set_time(&path, SystemTime::UNIX_EPOCH + EPOCH + Duration::from_secs(clock));
        let file = self.record(id);
        if !file["content"].is_null() {
            let fields = ["size", "modified_at", "content", "author"];
            let version = Value::from_iter(fields.map(|key| (key, file[key].clone())));
            let mut versions = file["versions"].as_array().cloned().unwrap_or_default();
            versions.push(version);
            file["versions"] = versions.into();
        }
        let (hours, minutes, seconds) = (clock / 3600, clock / 60 % 60, clock % 60);
        file["modified_at"] =
            format!("2020-01-01T{hours:02}:{minutes:02}:{seconds:02}.000Z").into();
        file["size"] = content.as_ref().len().into();
        (file["content"], file["author"]) = (clock.to_string().into(), author.into());
    }

    pub(super) fn place(&mut self, id: &str, parent: &str, name: &str) {
        let item = self.record(id);
        (item["parent"], item["name"]) = (parent.into(), name.into());
    }

    /// What is below it is no longer exported either.
    pub(super) fn remove(&mut self, id: &str) {
        self.items.retain(|item| item["id"] != id);
    }

    fn add_below(&self, parent: &Value, records: &mut Vec<Value>) {
        for item in self.items.iter().filter(|item| item["parent"] == *parent) {
            records.push(item.clone());
            if item["type"] == "folder" {
                self.add_below(&item["id"], records);
            }
        }
    }

    /// Writes the manifest, and returns its path.
    pub(super) fn export(&self) -> String {
        let user = |id: &str| {
            let email = format!("{id}@example.org");
            json!({ "type": "user", "id": id, "name": id, "email": email })
        };
        let header = json!({
            "type": "manifest", "version": 1, "source": "old", "name": "Old",
            "created_at": "2021-01-01T00:00:00Z",
            "content": { "kind": "directory", "root": self.root() },
        });
        let mut records = vec![header, user("ann"), user("bob")];
        for id in ["A", "B"] {
            records.push(
                json!({ "type": "share", "id": id, "kind": "team", "name": id, "owner": "ann" }),
            );
            self.add_below(&id.into(), &mut records);
        }
        records.extend(self.rest.iter().cloned());
        records.push(json!({ "type": "end", "records": records.len() }));
        let lines: Vec<String> = records.iter().map(Value::to_string).collect();
        let path = self.folder.path().join("manifest.jsonl");
        fs::write(&path, lines.join("\n")).expect("a writable folder");
        path.to_str().expect("UTF-8").to_owned()
    }
}

fn set_time(path: &Path, time: SystemTime) {
    let file = fs::File::options().write(true).open(path).expect("a writable file");
    file.set_modified(time).expect("a time can be set");
}
