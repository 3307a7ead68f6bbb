//! Conformance, the habits of desktop programs, and bad input.

use std::process::Command;

use tests::{Ran, Server, Start};

use super::{User, send, team};

const LOCK_INFO: &str = "<lockinfo xmlns='DAV:'><lockscope><exclusive/></lockscope>\
    <locktype><write/></locktype></lockinfo>";

#[test]
fn litmus_passes_all_five_suites() {
    let home = tempfile::tempdir().expect("a folder");
    let server = Start::at(home.path()).ready();
    let (ann, _) = team(&server);
    let url = format!("{}/dav/Team/", server.url);
    let mut litmus = Command::new("litmus");
    litmus.args(["--keep-going", &url, &ann.email, &ann.password]).current_dir(ann.cli.home());
    let output = Ran::of(&mut litmus).output;
    let summaries: Vec<_> = output.lines().filter(|line| line.contains("summary for")).collect();
    eprintln!("{}", summaries.join("\n"));
    assert_eq!(summaries.iter().filter(|line| line.contains(" 0 failed")).count(), 5, "{output}");
    assert!(!output.contains("SKIPPED"), "{output}");
}

#[test]
fn desktop_programs_save_safely_and_bad_input_loses_nothing() {
    let home = tempfile::tempdir().expect("a folder");
    let server = Start::at(home.path()).ready();
    let (ann, bob) = team(&server);
    check_sign_in(&server, &ann);
    check_explorer_and_finder(&ann);
    check_saves(&ann, &bob);
    check_bad_requests(&ann);
    check_limits(&ann, &bob);
}

fn check_sign_in(server: &Server, ann: &User) {
    for path in ["/", "/dav", "/dav/Team/"] {
        let options = send("OPTIONS", &format!("{}{path}", server.url), &[], "").expect(200);
        assert_eq!((options.header("dav"), options.header("ms-author-via")), ("1, 2", "DAV"));
    }
    let url = format!("{}/dav/", server.url);
    let cookie = format!("scaidrive_access_0=99999999999~{}", ann.cli.token());
    for header in [("depth", "0"), ("authorization", "Basic YTpi"), ("cookie", cookie.as_str())] {
        let refused = send("PROPFIND", &url, &[header], "").expect(401);
        assert!(refused.header("www-authenticate").starts_with("Basic "), "{refused:?}");
    }
    ann.list("/dav").containing("<d:href>/dav/Team/</d:href>");
}

fn check_explorer_and_finder(ann: &User) {
    // Explorer creates an empty file, locks it, writes it and then sets its times.
    let (path, windows) = ("/dav/Team/R%26D%20%C3%A9.txt", ("user-agent", "Microsoft-WebDAV"));
    ann.call("PUT", path, &[windows], "").expect(201);
    let lock = ann.call("LOCK", path, &[windows], LOCK_INFO).expect(200);
    let token = format!("({})", lock.header("lock-token"));
    ann.put(path, "without the token").expect(423);
    ann.call("PUT", path, &[windows, ("if", &token)], "content").expect(204);
    let times = "<propertyupdate xmlns='DAV:' xmlns:Z='urn:schemas-microsoft-com:'><set><prop>\
        <Z:Win32LastModifiedTime>Wed, 01 Jan 2020 10:00:00 GMT</Z:Win32LastModifiedTime>\
        <Z:Win32FileAttributes>00000020</Z:Win32FileAttributes></prop></set></propertyupdate>";
    ann.call("PROPPATCH", path, &[windows, ("if", &token)], times).expect(207);
    ann.call("UNLOCK", path, &[("lock-token", lock.header("lock-token"))], "").expect(204);
    let listing = ann.list("/dav/Team").containing(">R&amp;D é.txt<").containing(">00000020<");
    listing.containing("<d:getlastmodified>Wed, 01 Jan 2020 10:00:00 GMT<");
    ann.call("GET", "/dav/team/r%26d%20%C3%A9.TXT", &[windows], "").expect(200);
    let range = ann.call("GET", path, &[("range", "bytes=1-3")], "").expect(206);
    assert_eq!(range.body, "ont");

    // Finder announces the length in a header of its own, and sends decomposed names.
    let decomposed = "/dav/Team/R%26D%20e%CC%81.txt";
    ann.call("PUT", decomposed, &[("x-expected-entity-length", "9")], "cut").expect(400);
    assert_eq!(ann.read(path), "content");
    ann.call("PUT", decomposed, &[("x-expected-entity-length", "6")], "finder").expect(204);
    assert_eq!(ann.read(path), "finder");
}

fn check_saves(ann: &User, bob: &User) {
    let at = |name: &str| format!("/dav/Team/{name}");
    let document = at("plan.docx");
    ann.put(&document, "1").expect(201);
    ann.cli.run(&["acl", "set", "Team:/plan.docx", &bob.email, "write", "--deny"]);
    let id = ann.cli.json(&["stat", "Team:/plan.docx"])["id"].clone();
    let check = |version: u32| {
        let file = ann.cli.json(&["stat", "Team:/plan.docx"]);
        assert!(file["id"] == id && file["version"] == version, "{file}");
        assert_eq!(ann.read(&document), version.to_string());
        bob.put(&document, "bob's").expect(403);
    };

    // Most editors move a temporary file over the document.
    ann.put(&at("plan.new"), "2").expect(201);
    ann.rename(&at("plan.new"), &document).expect(204);
    ann.call("GET", &at("plan.new"), &[], "").expect(404);
    check(2);
    bob.put(&at("bob.new"), "bob's").expect(201);
    bob.rename(&at("bob.new"), &document).expect(403);
    assert_eq!(bob.read(&at("bob.new")), "bob's");

    // Word first renames the document to a backup, which it deletes at the end.
    ann.put(&at("~WRD0000.tmp"), "3").expect(201);
    ann.rename(&document, &at("~WRL0001.tmp")).expect(201);
    ann.rename(&at("~WRD0000.tmp"), &document).expect(201);
    assert_eq!(ann.read(&at("~WRL0001.tmp")), "2");
    ann.call("DELETE", &at("~WRL0001.tmp"), &[], "").expect(204);
    check(3);

    // Vim renames the document and writes a new one.
    ann.rename(&document, &at("plan.docx~")).expect(201);
    ann.put(&document, "4").expect(201);
    ann.call("DELETE", &at("plan.docx~"), &[], "").expect(204);
    check(4);

    // After an ordinary rename, the old name is free for another file.
    ann.rename(&document, &at("archive.docx")).expect(201);
    ann.put(&document, "kept").expect(201);
    assert_eq!(ann.cli.json(&["stat", "Team:/archive.docx"])["id"], id);
}

fn check_bad_requests(ann: &User) {
    let (folder, file) = ("/dav/Team/", "/dav/Team/plan.docx");
    let before = ann.list(folder).body;
    let infinite = ann.call("PROPFIND", folder, &[("depth", "infinity")], "").expect(403);
    infinite.containing("propfind-finite-depth");
    let entities = "<!DOCTYPE a [<!ENTITY x 'xx'><!ENTITY y '&x;&x;'>]>\
        <propfind xmlns='DAV:'><prop><a>&y;</a></prop></propfind>";
    let (deep, huge) = ("<a>".repeat(10_000), " ".repeat((1 << 20) + 1));
    for (body, status) in [(entities, 400), (deep.as_str(), 400), ("<a", 400), (huge.as_str(), 413)]
    {
        for method in ["PROPFIND", "PROPPATCH", "LOCK"] {
            ann.call(method, file, &[("depth", "0")], body).expect(status);
        }
    }
    for (destination, status) in [
        ("http://elsewhere.invalid/dav/Team/other", 502),
        ("/api/v1/files", 502),
        ("/dav/Team/missing/other", 409),
        ("/dav/Team/a%2Fb", 400),
        ("/dav/Team/a%3Fb", 400),
        ("/dav/Team/%2e%2e/other", 400),
        ("/dav/other", 403),
        ("/dav/Team", 403),
        (file, 403),
    ] {
        let reply = ann.call("MOVE", file, &[("destination", destination)], "");
        assert_eq!(reply.status, status, "{destination}: {reply:?}");
    }
    let long = "n".repeat(300);
    for (name, status) in [("a%3Ab", 400), ("CON", 400), (long.as_str(), 400), ("PLAN.docx", 409)] {
        let reply = ann.put(&format!("{folder}{name}"), "new").containing("<s:message>");
        assert_eq!(reply.status, status, "{name}: {reply:?}");
    }
    for (header, status) in [
        (("if-match", "\"other\""), 412),
        (("if-none-match", "*"), 412),
        (("if-unmodified-since", "Sat, 01 Jan 2000 00:00:00 GMT"), 412),
        (("if", "(<"), 400),
        (("content-range", "bytes 0-2/10"), 400),
        (("oc-checksum", "MD5:00000000000000000000000000000001"), 400),
        (("x-oc-mtime", "soon"), 400),
    ] {
        let reply = ann.call("PUT", file, &[header], "new");
        assert_eq!(reply.status, status, "{header:?}: {reply:?}");
    }
    ann.call("DELETE", folder, &[], "").expect(403);
    assert_eq!(ann.read(file), "kept");
    assert_eq!(ann.list(folder).body, before);
}

fn check_limits(ann: &User, bob: &User) {
    ann.cli.run(&["share", "create", "Small", "--quota", "1kB"]);
    ann.put("/dav/Small/a", &"a".repeat(600)).expect(201);
    ann.put("/dav/Small/b", &"b".repeat(600)).expect(507).containing("quota");
    ann.put("/dav/Small/a", &"b".repeat(2_000)).expect(507);
    ann.call("COPY", "/dav/Small/a", &[("destination", "/dav/Small/b")], "").expect(507);
    assert_eq!(ann.read("/dav/Small/a"), "a".repeat(600));
    let quota = "<propfind xmlns='DAV:'><prop><quota-used-bytes/><quota-available-bytes/></prop>\
        </propfind>";
    let space = ann.call("PROPFIND", "/dav/Small", &[("depth", "0")], quota).expect(207);
    space.containing("<d:quota-used-bytes>600<").containing("<d:quota-available-bytes>400<");

    bob.call("GET", "/dav/Small/a", &[], "").expect(404);
    ann.cli.run(&["acl", "set", "Team:/archive.docx", &bob.email, "read", "--deny"]);
    let listing = bob.list("/dav/Team").containing("plan.docx");
    assert!(!listing.body.contains("archive.docx"), "{listing:?}");
    bob.call("GET", "/dav/Team/archive.docx", &[], "").expect(404);
    bob.put("/dav/Team/archive.docx", "bob's").expect(409);
    assert_eq!(ann.read("/dav/Team/archive.docx"), "4");
}
