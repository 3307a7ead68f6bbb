//! Thumbnails, streaming, sizes, uploads into new folders, forbidden names and locks.

use serde_json::json;

use super::{Scene, User, at};
use crate::dav::{send, text};

/// An image of one pixel, whose bytes are valid UTF-8.
const GIF: &str =
    "GIF89a\x01\0\x01\0\u{280}\0abcdefghijklmnopqrstuvwx,\0\0\0\0\x01\0\x01\0\0\x02\x02D\x01\0;";

#[test]
fn the_apps_show_thumbnails_and_stream_files() {
    let scene = Scene::start(true);
    let Scene { ann, bob, .. } = &scene;
    let files =
        [("/Team/a b.gif", GIF), ("/Team/hidden/b.gif", GIF), ("/Team/c.mp4", "0123456789")];
    ann.bulk(&files.map(|(path, content)| (path, content, "")));
    // WebdavEntry.kt parses the id as a Long.
    let [image, hidden, video] =
        files.map(|(path, _)| ann.property(path, "oc:fileid").parse::<i64>().expect("a Long"));
    // Other programs get the number that `oc:id` starts with.
    let names = "<d:prop><oc:id/><oc:fileid/></d:prop>";
    let body = format!("<d:propfind {}>{names}</d:propfind>", super::NAMESPACES);
    let ids = ann.call("PROPFIND", &at("Team/c.mp4"), &[("depth", "0")], &body).expect(207);
    assert!(ids.element("oc:id").starts_with(&format!("{}oc", ids.element("oc:fileid"))));
    assert_eq!(bob.property("Team/a b.gif", "nc:has-preview"), "true");
    assert_eq!(bob.property("Team/c.mp4", "nc:has-preview"), "true");
    assert_eq!(bob.property("Team", "nc:has-preview"), "false");

    // ThumbnailsCacheManager.java, and downloadPreview in NextcloudKit+API.swift.
    let url = |id| format!("/index.php/core/preview?fileId={id}&x=1024&y=1024&a=1&mode=cover");
    for url in [&url(image), "/index.php/apps/files/api/v1/thumbnail/96/96/Team/a%20b.gif"] {
        let shown = bob.call("GET", url, &[], "").expect(200);
        assert!(["image/png", "image/jpeg"].contains(&shown.header("content-type")), "{shown:?}");
        bob.call("GET", url, &[("if-none-match", shown.header("etag"))], "").expect(304);
    }
    for (id, status) in [(hidden, 404), (video, 404), (0, 404), (i64::MAX, 404), (-1, 400)] {
        bob.call("GET", &url(id), &[], "").expect(status);
    }
    send("GET", &(bob.url.clone() + &url(image)), &[], "").expect(401);

    // StreamMediaFileOperation.java. The player gets the URL, but no credentials.
    let direct = |user: &User, id: i64| {
        let path = "/ocs/v2.php/apps/dav/api/v1/direct?format=json";
        user.call("POST", path, &[], &format!("fileId={id}"))
    };
    let play = |url: &str| send("GET", url, &[("range", "bytes=2-4")], "");
    direct(bob, hidden).expect(404);
    let [of_ann, of_bob] = [ann, bob].map(|user| text(&direct(user, video).data()["url"]));
    let part = play(&of_bob).expect(206);
    assert_eq!((part.body.as_str(), part.header("content-type")), ("234", "video/mp4"));
    // The URL is the credential.
    assert_eq!(part.header("referrer-policy"), "no-referrer");
    assert_eq!(part.header("cache-control"), "private, no-store");
    play(&format!("{of_bob}A")).expect(404);
    let id = text(&ann.cli.json(&["stat", "Team:/c.mp4"])["id"]);
    let as_editor = format!("/wopi/files/{id}?access_token=");
    play(&of_bob.replace("/remote.php/direct/", &as_editor)).expect(401);
    ann.cli.run(&["share", "remove", "Team", &bob.email]);
    play(&of_bob).expect(404);
    play(&of_ann).expect(206);
    ann.ocs("DELETE", "core/apppassword", "").expect(200);
    play(&of_ann).expect(401);
}

#[test]
fn the_apps_learn_sizes_and_name_rules_and_upload_into_new_folders() {
    let scene = Scene::start(false);
    let Scene { ann, bob, .. } = &scene;
    ann.bulk(&[("/Team/open/a", "123", ""), ("/Team/hidden/b", "1234567", "")]);
    bob.put(&at("own"), "1").expect(201);
    // The desktop wizard compares the root's size with the disk (accountwizardcontroller.cpp).
    assert_eq!(["", "Team", "Team/open"].map(|it| bob.property(it, "oc:size")), ["4", "3", "3"]);
    ann.properties("Team", "1", "<oc:size/>").containing("size>10<").containing("size>7<");

    // From version 33 on, the iOS app creates no folders before it uploads (NCAutoUpload.swift).
    assert_eq!(bob.ocs("GET", "cloud/capabilities", "").data()["version"]["major"], 33);
    let put = |path: &str| bob.call("PUT", &at(path), &[("x-nc-webdav-auto-mkcol", "1")], path);
    bob.put(&at("Photos/2026/a"), "").expect(409);
    std::thread::scope(|threads| {
        for path in ["Photos/2026/a", "Photos/2026/b", "Photos/2027/a", "Team/open/new/a"] {
            threads.spawn(move || {
                put(path).expect(201);
                assert_eq!(bob.read(&at(path)), path);
            });
        }
    });
    for (path, status) in [("own/a/b", 409), ("Team/hidden/new/a", 409), ("a:b/c", 400)] {
        put(path).expect(status);
    }
    // uploadChunkAsync in NextcloudKit+Upload.swift does not send that header.
    let (upload, film) = ("/remote.php/dav/uploads/me/1", at("Films/2026/a"));
    let agent = ("user-agent", "Mozilla/5.0 (iOS) Nextcloud-iOS/33.0.0");
    let headers = [agent, ("destination", &film), ("oc-total-length", "1")];
    bob.call("MKCOL", upload, &headers[1..], "").expect(409);
    for (method, name, body) in [("MKCOL", "", ""), ("PUT", "/1", "a"), ("MOVE", "/.file", "")] {
        bob.call(method, &format!("{upload}{name}"), &headers, body).expect(201);
    }
    assert_eq!(bob.read(&film), "a");

    // FileNameValidator.kt and FileNameValidator.swift apply the lists only with this flag.
    let files = bob.capabilities()["files"].take();
    assert_eq!(files["windows_compatible_filenames"], true);
    for (list, form) in [("basenames", "#.txt"), ("characters", "a#b"), ("extensions", "a#")] {
        for part in files[format!("forbidden_filename_{list}")].as_array().expect("a list") {
            let encoded: String = text(part).bytes().map(|byte| format!("%{byte:02X}")).collect();
            bob.put(&at(&form.replace('#', &encoded)), "").expect(400);
        }
    }
    bob.cli.run(&["share", "create", "Unix", "--name-policy", "any"]);
    assert_eq!(bob.capabilities()["files"]["forbidden_filename_characters"], json!(null));
}

/// Follows ToggleFileLockRemoteOperation.kt, NKLock.swift and the desktop's lockfilejobs.cpp.
#[test]
fn the_apps_take_and_show_locks() {
    let scene = Scene::start(false);
    let Scene { ann, bob, .. } = &scene;
    let (path, flag) = ("Team/open/plan", ("x-user-lock", "1"));
    let set = |user: &User, method: &str| user.call(method, &at(path), &[flag], "");
    let etags = || ["", "Team", "Team/open"].map(|folder| bob.property(folder, "d:getetag"));
    ann.put(&at(path), "1").expect(201);
    assert_eq!(ann.capabilities()["files"]["locking"], "1.0");
    let unlocked = etags();
    ann.call("LOCK", &at(path), &[flag, ("if-match", "\"old\"")], "").expect(412);
    let lock = set(ann, "LOCK").expect(200);
    let fields = ["nc:lock", "nc:lock-owner", "nc:lock-owner-type", "nc:lock-timeout"];
    assert_eq!(fields.map(|name| lock.element(name)), ["1", &ann.email, "0", "86400"]);
    assert!(lock.element("nc:lock-time").parse::<i64>().expect("seconds") > 0);
    assert!(etags().iter().zip(&unlocked).all(|(new, old)| new != old));
    for method in ["LOCK", "UNLOCK"] {
        assert_ne!(set(bob, method).expect(423).element("nc:lock-owner-displayname"), "");
    }
    bob.properties("Team/open", "1", "<nc:lock/>").containing("<nc:lock>1<");
    assert_eq!(
        [ann, bob].map(|it| it.property(path, "oc:permissions").contains('W')),
        [true, false]
    );
    bob.put(&at(path), "2").expect(423);
    ann.put(&at(path), "2").expect(204);
    assert_eq!(set(ann, "UNLOCK").expect(200).element("nc:lock"), "0");
    set(ann, "UNLOCK").expect(412);
    bob.put(&at(path), "3").expect(204);
    ann.call("DELETE", &at("Team/open"), &[("if-match", &unlocked[2])], "").expect(412);
    let current = ann.property("Team/open", "d:getetag");
    ann.call("DELETE", &at("Team/open"), &[("if-match", &current)], "").expect(204);
}
