//! Values that one of the apps needs in a form of its own.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use serde_json::{Value, json};
use tests::{Start, wait};

use super::{NAMESPACES, Reply, Scene, User, at};
use crate::dav::text;

const ANDROID: &str = "Mozilla/5.0 (Android) Nextcloud-android/33.0.0";
const IOS: &str = "Mozilla/5.0 (iOS) Nextcloud-iOS/33.0.0";
const DESKTOP: &str = "Mozilla/5.0 (Linux) mirall/4.0.1 (Nextcloud)";

fn ask(user: &User, agent: &str, method: &str, path: &str) -> Reply {
    user.call(method, &at(path), &[("user-agent", agent)], "")
}

fn property(user: &User, agent: &str, path: &str, name: &str) -> String {
    let body = format!("<d:propfind {NAMESPACES}><d:prop><{name}/></d:prop></d:propfind>");
    let headers = [("depth", "0"), ("user-agent", agent)];
    user.call("PROPFIND", &at(path), &headers, &body).expect(207).element(name)
}

/// WebdavEntry.kt splits each link at a regular expression that contains the account's id.
#[test]
fn an_address_with_special_characters_is_not_the_id_of_the_account() {
    let scene = Scene::start(false);
    let account = |user: &User| user.ocs("GET", "cloud/user", "").data();
    assert_eq!(account(&scene.bob)["id"], "bob@example.com");
    let [plus, apostrophe] = ["ann+drive", "o'brien"].map(|name| User::new(&scene.server, name));
    for user in [&plus, &apostrophe] {
        let account = account(user);
        assert_eq!(account["id"], user.get("/users/me")["id"]);
        assert_eq!(account["email"], user.email);
        let root = format!("/remote.php/dav/files/{}/", text(&account["id"]));
        user.put(&format!("{root}a.jpg"), "x").expect(201);
        user.list(&root).containing(&format!("<d:href>{root}a.jpg<"));
    }

    // An app that has stored the address encodes its apostrophe (UserIdEncoder.kt).
    let body = format!(
        "<d:searchrequest {NAMESPACES}><d:basicsearch><d:select><d:prop><d:getetag/></d:prop>\
         </d:select><d:from><d:scope><d:href>/files/o'brien@example.com</d:href></d:scope></d:from>\
         <d:where><d:like><d:prop><d:getcontenttype/></d:prop><d:literal>image/%</d:literal>\
         </d:like></d:where></d:basicsearch></d:searchrequest>"
    );
    let found = apostrophe.call("SEARCH", "/remote.php/dav", &[], &body).expect(207);
    found.containing("/files/o%27brien@example.com/a.jpg<");
}

/// ExistenceCheckRemoteOperation.java takes 403 for an existing file, and UploadResult.java retries
/// neither 429 nor 507.
#[test]
fn android_is_asked_to_retry_during_a_suspension_and_beyond_a_budget() {
    let scene = Scene::start(false);
    let (admin, bob) = (User::admin(&scene.server), &scene.bob);
    let id = text(&bob.get("/users/me")["id"]);
    let statuses = || [ANDROID, DESKTOP].map(|agent| ask(bob, agent, "HEAD", "a.jpg").status);
    assert_eq!(statuses(), [404, 404]);
    ask(bob, ANDROID, "DELETE", "Team").expect(403);

    admin.rest("POST", &format!("/admin/users/{id}/suspend"), &Value::Null).expect(200);
    assert_eq!(statuses(), [503, 403]);
    ask(bob, ANDROID, "PUT", "a.jpg").expect(503).containing("suspended");
    admin.rest("POST", &format!("/admin/users/{id}/activate"), &Value::Null).expect(200);
    assert_eq!(statuses(), [404, 404]);

    let budget = json!({"kind": "api_units", "period": "month", "limit": 1});
    assert!(admin.rest("PUT", &format!("/budgets/user/{id}"), &budget).status < 300);
    wait("the budget is used up", || statuses() == [503, 507]);
}

/// The desktop client stores each folder's free space (discovery.cpp).
#[test]
fn the_desktop_client_gets_no_free_space_to_store() {
    let scene = Scene::start(false);
    let (admin, bob) = (User::admin(&scene.server), &scene.bob);
    let user = format!("/admin/users/{}", text(&bob.get("/users/me")["id"]));
    admin.rest("PATCH", &user, &json!({"quota_bytes": 100})).expect(200);
    ask(bob, DESKTOP, "MKCOL", "own").expect(201);
    let free = |agent| ["", "own"].map(|it| property(bob, agent, it, "d:quota-available-bytes"));
    assert_eq!([free(DESKTOP), free(ANDROID)], [["100", "-3"], ["100", "100"]]);
    bob.call("PUT", &at("own/large"), &[("user-agent", DESKTOP)], &"x".repeat(101)).expect(507);
}

/// The desktop client refuses a time that does not fit 32 bits or is not positive (discovery.cpp).
#[test]
fn the_desktop_client_gets_only_valid_times() {
    let scene = Scene::start(false);
    let bob = &scene.bob;
    for (seconds, real, shown) in [
        ("0", "01 Jan 1970 00:00:00", "02 Jan 1970 00:00:00"),
        ("1500000000", "14 Jul 2017 02:40:00", "14 Jul 2017 02:40:00"),
        ("5000000000", "11 Jun 2128 08:53:20", "07 Feb 2106 06:28:14"),
    ] {
        bob.call("PUT", &at(seconds), &[("x-oc-mtime", seconds)], "x").expect(201);
        for (agent, expected) in [(ANDROID, real), (DESKTOP, shown)] {
            let listed = property(bob, agent, seconds, "d:getlastmodified");
            assert!(listed.contains(expected), "{agent}: {listed}");
            assert_eq!(ask(bob, agent, "GET", seconds).header("last-modified"), listed);
        }
    }
}

/// ocIdToFileId takes the digits before `oc` in the response to an upload as the file's number.
#[test]
fn ios_learns_the_number_of_an_upload() {
    let scene = Scene::start(false);
    let bob = &scene.bob;
    let id = ask(bob, IOS, "PUT", "a.gif").expect(201).header("oc-fileid").to_owned();
    assert_eq!(property(bob, IOS, "a.gif", "oc:id"), id);
    assert_eq!(ask(bob, IOS, "GET", "a.gif").header("oc-fileid"), id);
    let number = id.split_once("oc").expect("a number and an id").0;
    assert_eq!(property(bob, IOS, "a.gif", "oc:fileid"), number);
    bob.ocs("POST", "apps/dav/api/v1/direct", &format!("fileId={number}")).data();
}

/// NKMonitor.swift marks the whole account as unavailable after a 503.
#[test]
fn ios_gets_no_503_for_a_thumbnail_that_is_not_ready() {
    let [home, installation] = [(); 2].map(|()| tempfile::tempdir().expect("a folder"));
    let programs = installation.path().join("program");
    fs::create_dir(&programs).unwrap();
    // A LibreOffice that delivers no pages.
    for program in ["soffice", "soffice.bin", "swriter"].map(|name| programs.join(name)) {
        fs::write(&program, "#!/bin/sh\nexec /bin/sleep 60\n").unwrap();
        fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).unwrap();
    }
    let path = programs.display().to_string();
    let environment = [("PATH", path.as_str()), ("SCAIDRIVE_SEARCH_ENABLED", "true")];
    let environment = environment.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
    let server = Start { environment, ..Start::at(home.path()) }.ready();
    let ann = &User::new(&server, "ann");
    ann.put(&at("a.doc"), r"{\rtf1 Annual plan}").expect(201);

    let url = "/index.php/core/preview?file=a.doc&x=128&y=128";
    let [android, ios] = std::thread::scope(|threads| {
        let get = |agent| threads.spawn(move || ann.call("GET", url, &[("user-agent", agent)], ""));
        [ANDROID, IOS].map(get).map(|thread| thread.join().unwrap())
    });
    android.expect(503);
    ios.expect(404).containing("not ready");
}
