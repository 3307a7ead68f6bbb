//! Sync clients wait through a move, and continue from their state (C1 to C3).

use std::fs::{self, File};
use std::path::PathBuf;
use std::process::Command;

use serde_json::{Value, json};
use tempfile::TempDir;
use tests::{Client, Proxy, Ran, tree, wait};
use tokio::runtime::Runtime;

use super::{Cluster, EXPORT, IMPORT, USERS, fetch, put};
use crate::desktop::harness::{Desktop, command};
use crate::identity::second_factor::PASSWORD;
use crate::identity::{Process, call, get, sign_in_for_tokens, text};

const MERGED: &str = "restored from a backup";

/// A computer with a saved sign-in, which reaches the tenant under one address.
struct Computer {
    home: TempDir,
    refresh_token: Value,
}

impl Computer {
    fn new(cluster: &Cluster, address: &Proxy) -> Self {
        let home = tempfile::tempdir().expect("a temporary folder");
        let mut session = sign_in_for_tokens(&cluster.server, USERS[0], PASSWORD);
        session["addresses"] = json!([address.url]);
        session["user_id"] =
            get(&cluster.server, &text(&session["access_token"]), "/users/me", 200)["id"].clone();
        for folder in [".config/scaidrive", "work"] {
            fs::create_dir_all(home.path().join(folder)).expect("writable");
        }
        fs::write(home.path().join(".config/scaidrive/session.json"), session.to_string())
            .expect("writable");
        Self { home, refresh_token: session["refresh_token"].clone() }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.home.path().join("work").join(name)
    }

    fn sync(&self) -> Command {
        let mut sync = command("scaidrive", self.home.path());
        sync.args(["sync", "work", "Team"]);
        sync
    }

    fn sync_once(&self) {
        let ran = Ran::of(self.sync().arg("--once"));
        assert!(ran.code == Some(0) && !format!("{ran:?}").contains(MERGED), "{ran:?}");
    }

    /// Waits until the folder has exactly these files, each given as `PATH=CONTENT`.
    fn wait_for(&self, expected: &str) {
        let describe = |path: PathBuf| {
            Some(format!(
                "{}={}",
                path.display(),
                fs::read_to_string(self.path("").join(&path)).ok()?
            ))
        };
        wait(expected, || {
            let files = tree::local(&self.path("")).into_keys().filter_map(describe);
            Vec::from_iter(files).join(" ") == expected
        });
    }
}

/// Returns the tenant's user, and the ids of the shares Team and Late.
fn populate(cluster: &Cluster) -> (Client, [String; 2]) {
    let ann = cluster.add_plain_blue();
    let shares = ["Team", "Late"].map(|name| text(&ann.json(&["share", "create", name])["id"]));
    ann.json(&["mkdir", "Team:/before"]);
    for name in ["before/a", "deleted", "dropped", "edited", "purged", "renamed", "saved"] {
        put(&ann, &format!("Team:/{name}"), b"1");
    }
    (ann, shares)
}

#[test]
fn no_file_returns_doubles_or_conflicts_on_an_offline_or_a_running_client() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let [old, new] = ["first", "second"].map(|name| Cluster::new(home.path(), name, false));
    let (ann, [team, late]) = populate(&old);
    let runtime = Runtime::new().expect("a runtime");
    let address = Proxy::start(&runtime, &old.server.url, None);
    let lost = Computer::new(&old, &address);
    lost.sync_once();
    let devices = get(&old.server, ann.token(), "/users/me/devices", 200);
    let mut devices = devices["devices"].as_array().expect("a list").iter();
    let device = devices.find(|it| it["kind"] == "session" && it["platform"].is_string());
    let lost_id = text(&device.expect("a device")["id"]);
    ann.run(&["devices", "wipe", &lost_id, "--yes"]);
    let [offline, running, desktop] = [(); 3].map(|()| Computer::new(&old, &address));
    offline.sync_once();
    let log = home.path().join("sync.log");
    let printed = || fs::read_to_string(&log).expect("readable");
    let file = File::create(&log).expect("writable");
    let output = file.try_clone().expect("a file");
    let _process = Process(running.sync().stdout(output).stderr(file).spawn().expect("it starts"));
    let app = Desktop::start(desktop.home.path());
    app.add_folder("work", &team);
    old.run(EXPORT);
    let job = new.follow(IMPORT);

    put(&ann, "Team:/edited", b"2");
    ann.run(&["rm", "Team:/deleted"]);
    ann.run(&["rm", "--permanent", "Team:/purged"]);
    ann.run(&["mv", "Team:/before", "Team:/after"]);
    for computer in [&running, &desktop] {
        computer.wait_for("after/a=1 dropped=1 edited=2 renamed=1 saved=1");
    }
    old.run("tenant suspend blue");
    fs::remove_file(running.path("dropped")).expect("removable");
    fs::write(running.path("saved"), "2").expect("writable");
    fs::rename(desktop.path("renamed"), desktop.path("title")).expect("movable");
    fs::write(offline.path("new"), "1").expect("writable");
    wait("the client reports the suspension", || printed().contains("suspension ends"));
    assert!(printed().contains("sign in again first"), "{}", printed());
    app.wait_for("/folders/0/status", "offline");
    old.run(EXPORT);
    // A renewal now would replace the token that the archive has.
    let renewal = json!({"grant_type": "refresh_token", "refresh_token": offline.refresh_token});
    call(&old.server, "", "POST /auth/token", &renewal, 403);
    new.run(&format!("tenant transfers --wait {job}"));
    address.point_at(&new.server.url);

    offline.sync_once();
    let expected = "after/a=1 edited=2 new=1 saved=2 title=1";
    running.wait_for(expected);
    desktop.wait_for(expected);
    offline.sync_once();
    offline.wait_for(expected);
    assert!(!offline.path("before").exists());
    assert!(!printed().contains(MERGED), "{}", printed());
    assert!(!app.state().to_string().contains(MERGED));
    // The new cluster lacks the key that signed this computer's token.
    assert_eq!(Ran::of(lost.sync().arg("--once")).code, Some(3));
    lost.wait_for("purged=1");
    let devices = get(&new.server, &new.token(USERS[0]), "/users/me/devices", 200);
    assert!(devices.to_string().contains(r#""status":"wiped""#), "{devices}");
    a_client_that_is_ahead_of_the_import_merges(&old, &new, ann, &late);
}

fn a_client_that_is_ahead_of_the_import_merges(
    old: &Cluster,
    new: &Cluster,
    ann: Client,
    share: &str,
) {
    old.run("tenant activate blue");
    // This cursor is at the archive's last change, but its holder may have written since.
    let changes = format!("/sync/changes?share_id={share}");
    let cursor = text(&get(&old.server, ann.token(), &changes, 200)["cursor"]);
    fs::create_dir(ann.path("late")).expect("writable");
    fs::write(ann.path("late/kept"), "only on the source").expect("writable");
    ann.run(&["sync", "late", "Late", "--once"]);

    let mut ann = ann.with_token(new.token(USERS[0]));
    ann.turn_to(&new.server);
    let refused = get(&new.server, ann.token(), &format!("{changes}&cursor={cursor}"), 410);
    assert_eq!(refused["error"]["history_replaced"], true);
    let ran = ann.run(&["sync", "late", "Late", "--once"]);
    assert!(format!("{ran:?}").contains(MERGED), "{ran:?}");
    assert_eq!(fetch(&ann, "Late:/kept", "1"), b"only on the source");
}
