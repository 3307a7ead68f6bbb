//! Restricted documents in a synced folder. Ann syncs, and the reader Bob is denied everything that
//! contains the word "secret".

mod origins;
mod saves;

use std::fs;
use std::process::Command;

use serde_json::Value;
use tempfile::TempDir;
use tests::{Api, Client, Ran, Server, Start, sign_in};

const ANN: &str = "ann@example.com";
const BOB: &str = "bob@example.com";

struct Team {
    server: Server,
    home: TempDir,
    ann: Client,
    bob: Api,
    share: String,
}

fn text<'a>(object: &'a Value, field: &str) -> &'a str {
    object[field].as_str().unwrap_or_else(|| panic!("no {field} in {object}"))
}

impl Team {
    fn start() -> Self {
        let home = tempfile::tempdir().expect("a temporary folder");
        let server = Start::at(&home.path().join("data")).ready();
        let (ann, bob) = (Client::new(&server, ANN), sign_in(&server, BOB));
        let share = text(&ann.json(&["share", "create", "Team"]), "id").to_owned();
        ann.run(&["share", "add", "Team", BOB, "--role", "reader"]);
        fs::create_dir(ann.path("team")).expect("the home folder is writable");
        Self { server, home, ann, bob, share }
    }

    /// Runs a shell script in a folder of the synced folder. `$AT` is that folder on the server,
    /// `$OUT` a folder outside, and `deny PATH` restricts an item.
    fn shell(&self, folder: &str, script: &str) {
        let prelude = format!(
            "AT=Team:/{folder} OUT=~/out/{folder}; mkdir -p $OUT ~/team/{folder}
            cd ~/team/{folder}
            scaidrive() {{ \"$0\" \"$@\"; }}
            deny() {{ scaidrive acl set $AT/$1 ${{2:-{BOB}}} read --deny; }}"
        );
        let mut shell = Command::new("sh");
        shell.args(["-ec", &format!("{prelude}\n{script}")]).arg(tests::binary("scaidrive"));
        shell.env_clear().env("PATH", std::env::var_os("PATH").expect("a search path"));
        shell.env("HOME", self.ann.home()).env("SCAIDRIVE_URL", &self.server.url);
        let ran = Ran::of(shell.env("SCAIDRIVE_TOKEN", self.ann.token()));
        assert_eq!(ran.code, Some(0), "{script}: {ran:?}");
    }

    /// Returns the round's messages.
    fn sync(&self) -> String {
        self.ann.run(&["sync", "team", "Team", "--once", "--accept-deletions"]).errors
    }

    /// Runs each script in a folder named after its index, with a round at each `|` and at the end.
    fn play(&self, scripts: &[&str]) -> String {
        let mut scripts: Vec<_> = scripts.iter().map(|script| script.split('|')).collect();
        let mut messages = String::new();
        loop {
            let steps = scripts.iter_mut().enumerate();
            let steps: Vec<_> = steps.filter_map(|(at, steps)| Some((at, steps.next()?))).collect();
            if steps.is_empty() {
                return messages;
            }
            steps.iter().for_each(|(at, step)| self.shell(&at.to_string(), step));
            messages += &self.sync();
        }
    }

    /// Checks every version that Bob can read, also in the trash (P7). Returns the live paths.
    async fn assert_no_secret_is_readable(&self) -> Vec<String> {
        let snapshot = self.bob.get(&format!("/sync/snapshot?share_id={}", self.share)).await;
        let snapshot = snapshot.text().await.expect("a body");
        let items = snapshot.lines().map(|line| serde_json::from_str(line).expect("JSON"));
        let files: Vec<Value> = items.filter(|item: &Value| item["type"] == "file").collect();
        let mut leaks = Vec::new();
        for file in &files {
            for version in 1..=file["version"].as_u64().expect("a number") {
                let path = format!("/files/{}/content?version={version}", text(file, "id"));
                let content = self.bob.get(&path).await.text().await.expect("a body");
                leaks.extend(content.contains("secret").then(|| text(file, "path")));
            }
        }
        // Every content but "open\n" is longer than that.
        let trash = self.bob.json(&format!("/trash?share_id={}", self.share)).await;
        let trashed = trash["items"].as_array().expect("a list").iter();
        leaks.extend(trashed.filter(|it| it["size"].as_u64() > Some(5)).map(|it| text(it, "path")));
        assert!(leaks.is_empty(), "Bob can read {leaks:?}");
        files.iter().map(|file| text(file, "path").to_owned()).collect()
    }

    fn stat(&self, path: &str) -> Value {
        self.ann.json(&["stat", &format!("Team:/{path}")])
    }

    /// Returns the API path of the content behind a new external link.
    fn link(&self, path: &str) -> String {
        let link = self.ann.json(&["link", "create", &format!("Team:/{path}")]);
        format!("/external/{}/content", text(&link, "url").rsplit('/').next().expect("a token"))
    }

    async fn visit(&self, link: &str) -> Option<String> {
        let response = reqwest::get(format!("{}/api/v1{link}", self.server.url)).await;
        response.expect("a response").error_for_status().ok()?.text().await.ok()
    }
}
