//! The requests of Nextcloud's clients, sent one by one.

use tests::{Server, Start};

use super::{HOME, User, send, team, text};

#[test]
fn an_app_signs_in_finds_changes_and_uploads() {
    let home = tempfile::tempdir().expect("a folder");
    let server = Start::at(home.path()).ready();
    let (mut ann, bob) = team(&server);
    ann.password = sign_in(&server, &ann);
    let user = ann.call("GET", "/ocs/v2.php/cloud/user?format=json", &[], "").expect(200).json();
    assert!(user["ocs"]["data"]["id"] == ann.email && user["ocs"]["meta"]["statuscode"] == 200);
    check_folder_etags(&ann, &bob);
    check_chunked_upload(&ann, &bob);
    check_bulk_upload(&ann);
    ann.call("DELETE", "/ocs/v2.php/core/apppassword", &[], "").expect(200);
    ann.call("PROPFIND", HOME, &[], "").expect(401);
}

/// C2: unless the fingerprint of its root changes, a client deletes what a restored backup lacks.
/// P11: a link may have been revoked since.
#[test]
fn a_restore_or_rollback_changes_every_data_fingerprint_and_pauses_links() {
    let home = tempfile::tempdir().expect("a folder");
    let server = Start::at(&home.path().join("live")).ready();
    let (mut ann, _) = team(&server);
    ann.call("MKCOL", &format!("{HOME}/Team/a"), &[], "").expect(201);
    let wanted = "<propfind xmlns='DAV:' xmlns:o='http://owncloud.org/ns'><prop>\
        <o:data-fingerprint/></prop></propfind>";
    let fingerprints = |user: &User| {
        ["", "/Team", "/Team/a"].map(|path| {
            let found = user.call("PROPFIND", &format!("{HOME}{path}"), &[("depth", "0")], wanted);
            found.expect(207).between("<oc:data-fingerprint>", "<")
        })
    };
    let link = ann.cli.run(&["link", "create", "Team:/a", "--json"]).json();
    let mut before = fingerprints(&ann);
    let backups = home.path().join("backups").display().to_string();
    let key = server.back_up(&backups);
    ann.put(&format!("{HOME}/Team/a/new"), "1").expect(201);
    assert_eq!(fingerprints(&ann), before);

    let start = crate::cluster::node(home.path(), 2);
    let rollback = ["recover", "--survivor", "--accept-loss", "--rolled-back"];
    let restore = ["restore", "--from", &backups, "--recovery-key-file", &key];
    for command in [&restore[..], &rollback[..]] {
        crate::cluster::succeeded(&start.form(command));
        let restored = start.ready();
        ann.url.clone_from(&restored.url);
        let after = fingerprints(&ann);
        assert!(before.iter().zip(&after).all(|(old, new)| old != new), "{after:?}");
        before = after;
        let url = format!("{}/api/v1/external/{}", restored.url, text(&link["token"]));
        send("GET", &url, &[], "").expect(403);
        let cli = super::Client::new(&restored, &ann.email);
        let fresh = cli.run(&["link", "create", "Team:/a", "--json"]).json();
        send(
            "GET",
            &format!("{}/api/v1/external/{}", restored.url, text(&fresh["token"])),
            &[],
            "",
        )
        .expect(200);
        let document = format!("{HOME}/Team/{}", command[0]);
        let draft = format!("{document}.tmp");
        ann.put(&document, "1").expect(201);
        ann.put(&draft, "2").expect(201);
        ann.call("MOVE", &draft, &[("destination", document.as_str())], "").expect(204);
        let trash = cli.run(&["trash", "Team"]).output;
        assert!(!trash.contains(".tmp"), "{trash}");
        restored.command(&["resume", "all"]);
        send("GET", &url, &[], "").expect(200);
        assert_eq!(restored.stop(), Some(0));
    }
}

/// Runs login flow v2 and returns the app password.
fn sign_in(server: &Server, ann: &User) -> String {
    let get = |path: &str| send("GET", &format!("{}{path}", server.url), &[], "");
    assert_eq!(get("/status.php").expect(200).json()["installed"], true);
    get("/index.php/204").expect(204);
    let capabilities = get("/ocs/v1.php/cloud/capabilities?format=json").expect(200).json();
    assert_eq!(capabilities["ocs"]["meta"]["statuscode"], 100);
    get("/ocs/v2.php/cloud/user").expect(401);

    let agent = [("user-agent", "Laptop <b>")];
    let flow = send("POST", &format!("{}/index.php/login/v2", server.url), &agent, "").json();
    let (page, endpoint) = (text(&flow["login"]), text(&flow["poll"]["endpoint"]));
    let token = format!("token={}", text(&flow["poll"]["token"]));
    let redirect = send("GET", &page, &[], "").expect(303);
    assert!(redirect.header("location").starts_with("/api/v1/auth/session/start?"), "{redirect:?}");
    let cookie = format!("scaidrive_access_0=99999999999~{}", ann.cli.token());
    let browser = [("cookie", cookie.as_str())];
    let shown = send("GET", &page, &browser, "").expect(200).containing("Laptop &lt;b&gt;");
    send("POST", &page, &browser, "token=guess").expect(403);
    send("GET", &page.replace("expires=", "expires=-"), &browser, "").expect(410);
    send("POST", &endpoint, &[], &token).expect(404);

    let form = format!("token={}", shown.between("name=\"token\" value=\"", "\""));
    send("POST", &page, &browser, &form).expect(200);
    send("POST", &endpoint, &[], &format!("{token}0")).expect(404);
    send("POST", &format!("{endpoint}?{token}"), &[], "").expect(200);
    let account = send("POST", &endpoint, &[], &token).expect(200).json();
    assert_eq!(account["loginName"], ann.email);
    text(&account["appPassword"])
}

fn check_folder_etags(ann: &User, bob: &User) {
    let at = |path: &str| format!("{HOME}/Team/{path}");
    for folder in ["a", "a/b", "other"] {
        ann.call("MKCOL", &at(folder), &[], "").expect(201);
    }
    let folders = [HOME.to_owned(), at(""), at("a"), at("a/b"), at("other")];
    let etags = || folders.each_ref().map(|it| bob.list(it).between("<d:getetag>", "<"));
    let mut before = etags();
    let mut check = |step: &str, expected: [bool; 5]| {
        let after = etags();
        let changed: Vec<bool> = before.iter().zip(&after).map(|(old, new)| old != new).collect();
        assert_eq!(changed, expected, "{step}");
        before = after;
    };
    ann.put(&format!("{HOME}/private"), "1").expect(201);
    check("a write to another user's share", [false; 5]);
    ann.put(&at("a/b/file"), "1").expect(201);
    check("a new file", [true, true, true, true, false]);
    ann.put(&at("a/b/file"), "2").expect(204);
    check("an edit", [true, true, true, true, false]);
    ann.rename(&at("a/b/file"), &at("other/file")).expect(201);
    check("a move", [true; 5]);
    ann.cli.run(&["rm", "Team:/other/file"]);
    check("a deletion through REST", [true, true, false, false, true]);
    let inherited = etags()[3].clone();
    ann.cli.run(&["acl", "set", "Team:/a", &bob.email, "write", "--deny"]);
    assert_ne!(etags()[3], inherited, "a change of permissions above the folder");
}

fn check_chunked_upload(ann: &User, bob: &User) {
    let upload = |rest: &str| format!("/remote.php/dav/uploads/me/17{rest}");
    let file = format!("{HOME}/Team/joined");
    let join = |user: &User, header: (&str, &str)| {
        let headers = [("destination", file.as_str()), ("x-oc-mtime", "1500000000"), header];
        user.call("MOVE", &upload("/.file"), &headers, "")
    };
    ann.put(&upload("/1"), "a").expect(404);
    ann.call("MKCOL", &upload(""), &[], "").expect(201);
    ann.put(&upload("/3"), "c").expect(201);
    ann.put(&upload("/1"), "a").expect(201);
    ann.list(&upload("")).containing("/17/3<");
    join(ann, ("oc-total-length", "3")).expect(400);
    join(ann, ("depth", "infinity")).expect(400);
    let condition = ("if-match", "\"other\"");
    ann.call("MKCOL", &upload(""), &[condition], "").expect(400);
    ann.call("PUT", &upload("/2"), &[condition], "b").expect(201);
    join(ann, condition).expect(412);
    join(ann, ("oc-checksum", "SHA1:01")).expect(400);
    join(bob, ("oc-total-length", "3")).expect(404);
    ann.call("GET", &file, &[], "").expect(404);
    let sha1 = "SHA1:a9993e364706816aba3e25717850c26c9cd0d89d";
    let joined = join(ann, ("oc-checksum", sha1)).expect(201);
    assert_eq!((joined.header("x-oc-mtime"), ann.read(&file).as_str()), ("accepted", "abc"));
    ann.call("PROPFIND", &upload(""), &[], "").expect(404);
    let wanted = "<propfind xmlns='DAV:' xmlns:o='http://owncloud.org/ns'><prop><o:id/>\
        <o:checksums/><o:permissions/><getlastmodified/></prop></propfind>";
    let found = ann.call("PROPFIND", &file, &[], wanted).expect(207).containing(sha1);
    assert_eq!(found.between("<oc:id>", "<"), joined.header("oc-fileid"));
    found.containing("14 Jul 2017 02:40:00").containing("<oc:permissions>SRGDNVW<");
}

fn check_bulk_upload(ann: &User) {
    let large = "bulk".repeat(800_000);
    ann.bulk(&[("/first", large.as_str(), ""), ("/second", large.as_str(), "")]);
    for name in ["first", "second"] {
        assert!(ann.read(&format!("{HOME}/{name}")) == large, "{name}");
    }
    let results = ann.bulk(&[
        ("/own 100%.txt", "abc", "X-File-MD5: 900150983cd24fb0d6963f7d28e17f72\r\n"),
        ("/Team/corrupt", "abd", "X-File-MD5: 900150983cd24fb0d6963f7d28e17f72\r\n"),
        ("/Team/a:b", "refused name", ""),
        ("/Team/missing/file", "no folder", ""),
        ("/Team/joined", "stale", "If-Match: \"other\"\r\n"),
        ("/Team/a/empty", "", ""),
    ]);
    let results = results.as_object().expect("an object");
    let mut stored: Vec<_> = results.iter().filter(|(_, it)| it["error"] == false).collect();
    stored.sort_by_key(|(path, _)| path.as_str());
    let stored: Vec<&str> = stored.iter().map(|(path, _)| path.as_str()).collect();
    assert_eq!((results.len(), stored), (6, vec!["/Team/a/empty", "/own 100%.txt"]), "{results:?}");
    assert_eq!(ann.read(&format!("{HOME}/own%20100%25.txt")), "abc");
    assert_eq!(ann.read(&format!("{HOME}/Team/joined")), "abc");
    ann.call("GET", &format!("{HOME}/Team/corrupt"), &[], "").expect(404);
}
