//! The client's commands, messages and tolerance for input, against a real server.

use std::fs;
use std::process::Command;

use tests::{Client, Ran, Server, Start, binary};

use crate::audit::receiver::Receiver;
use crate::random_bytes;

/// From plain `openssl req -x509 -subj /O=Test/CN=localhost`: a CA without alternative names.
pub(crate) const CERTIFICATE: &str = "\
-----BEGIN CERTIFICATE-----\n\
MIIBXTCCAQ+gAwIBAgIUaB6nwPZb69f4CvSRcjYfSPj/36swBQYDK2VwMCMxDTAL\n\
BgNVBAoMBFRlc3QxEjAQBgNVBAMMCWxvY2FsaG9zdDAgFw0yNjEyMjYxNzUyMjVa\n\
GA8yMTI2MTIwMjE3NTIyNVowIzENMAsGA1UECgwEVGVzdDESMBAGA1UEAwwJbG9j\n\
YWxob3N0MCowBQYDK2VwAyEAPFjG6hc+SafsXc5vDT6s51cJQI4smGc8qFBqBnlc\n\
U7WjUzBRMB0GA1UdDgQWBBSxCPzDe+SKwBdB638xuilzw1ghNzAfBgNVHSMEGDAW\n\
gBSxCPzDe+SKwBdB638xuilzw1ghNzAPBgNVHRMBAf8EBTADAQH/MAUGAytlcANB\n\
AIcECfKquH8BDQKfsOLTcJZdQdU8O8yp9Ou8391QtM5CHsK6Gs1wC/1V+oQi1Nyy\n\
CzebHc+9TfmKWDoFI41M2Qc=\n\
-----END CERTIFICATE-----\n\
";
pub(crate) const KEY: &str = "\
-----BEGIN PRIVATE KEY-----\n\
MC4CAQAwBQYDK2VwBCIEIOQAGh+IkS/QDzDJAHhUKN3nyqWx8W5eAmz/TsIub6mh\n\
-----END PRIVATE KEY-----\n\
";

/// A server with the share Team, owned by ann, who has the local file `note`.
fn team() -> (tempfile::TempDir, Server, Client) {
    let home = tempfile::tempdir().expect("a temporary folder");
    let server = Start::at(&home.path().join("data")).ready();
    let ann = Client::new(&server, "ann@example.com");
    ann.run(&["share", "create", "Team", "--quota", "3MB"]);
    fs::write(ann.path("note"), b"hello").expect("writable");
    (home, server, ann)
}

fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

#[track_caller]
fn fails(client: &Client, line: &str, code: i32, message: &str) -> Ran {
    let ran = client.try_run(&words(line));
    assert!(ran.code == Some(code) && ran.errors.contains(message), "{line}: {ran:?}");
    ran
}

#[track_caller]
fn prints(client: &Client, line: &str, text: &str) {
    let output = client.run(&words(line)).output;
    assert!(output.contains(text), "{line}: {output}");
}

#[test]
fn permissions_are_set_explained_and_removed() {
    let (_home, server, ann) = team();
    let bob = Client::new(&server, "bob@example.com");
    fs::write(bob.path("note"), b"from bob").expect("writable");
    ann.run(&words("mkdir -p Team:/hr/2026"));
    ann.run(&["share", "add", "Team", " bob@example.com ", "--role", "reader"]);
    fails(&bob, "put note Team:/hr/2026/", 3, "your role in Team is reader");

    ann.run(&words("acl set Team:/hr bob@example.com create,write"));
    bob.run(&words("put note Team:/hr/2026/"));
    prints(
        &ann,
        "acl list Team:/hr/2026",
        "write,create\tthis-and-children\tinherited from Team:/hr",
    );
    prints(&bob, "acl explain Team:/hr/2026", "read\tallowed\tshare membership of ");
    ann.run(&words("acl set Team:/hr/2026 everyone write --deny"));
    let denied = "write\tdenied\tdeny entry for everyone on Team:/hr/2026";
    prints(&ann, "acl explain Team:/hr/2026/note bob@example.com", denied);
    fails(&ann, "acl remove Team:/hr/2026 bob@example.com", 4, "no such entry");
    ann.run(&words("acl remove Team:/hr bob@example.com"));
    fails(&bob, "mkdir Team:/hr/new", 3, "cannot create Team:/hr/new");

    prints(&ann, "access item Team:/hr", "bob@example.com\tread\tread\t-\treader of the share");
    prints(&ann, "access item Team:/hr --csv", ",bob@example.com,active,READ,READ,");
    prints(&bob, "access user", "Team:/\tread\tread\t-\treader of the share");
    prints(&ann, "access preview inherit Team:/hr off", "bob@example.com\t-\tread\t-\tread");
    prints(&ann, "access preview member Team bob@example.com --role admin", "\twrite,delete,");
    fails(&bob, "access item Team:/hr", 3, "needs manage-permissions");
    ann.run(&words("acl inherit Team:/hr off"));
    assert_eq!(bob.run(&words("ls Team")).output, "");
    ann.run(&words("acl inherit Team:/hr on"));
    assert_eq!(bob.run(&words("ls Team")).output, "hr/\n");

    fails(&ann, "share remove Team ann@example.com", 2, "ann@example.com owns Team");
    ann.run(&words("share transfer Team bob@example.com"));
    prints(&bob, "share members Team", "owner        bob@example.com");
    prints(&ann, "share members Team", "admin        ann@example.com");
}

#[test]
fn removing_entries_neither_lifts_a_denial_first_nor_stops_half_way() {
    let (_home, server, ann) = team();
    let bob = Client::new(&server, "bob@example.com");
    ann.run(&words("share add Team bob@example.com --role reader"));
    ann.run(&words("mkdir Team:/hr"));
    ann.run(&words("acl set Team:/hr everyone manage-permissions --applies-to this-only"));
    ann.run(&words("acl set Team:/hr everyone create --applies-to children-only"));
    ann.run(&words("acl set Team:/hr everyone create --deny"));
    fails(&bob, "acl remove Team:/hr everyone", 2, "nothing was removed");
    bob.run(&words("acl remove Team:/hr everyone --allow"));
    let left = ann.run(&words("acl list Team:/hr")).output;
    assert!(left.contains("deny\teveryone") && !left.contains("allow\teveryone"), "{left}");
    ann.run(&words("acl set Team:/hr everyone manage-permissions"));
    ann.run(&words("acl remove Team:/hr everyone"));
    fails(&ann, "acl remove Team:/hr everyone", 4, "no such entry");
}

#[test]
fn a_restriction_keeps_out_the_member_who_created_the_folder() {
    let (_home, server, ann) = team();
    let bob = Client::new(&server, "bob@example.com");
    ann.run(&words("share add Team bob@example.com --role contributor"));
    bob.run(&words("mkdir Team:/hr"));
    bob.run(&words("mkdir Team:/hr/inner"));
    let preview = ann.run(&words("access preview inherit Team:/hr off")).output;
    let row = preview.lines().find(|row| row.starts_with("bob@")).expect("Bob loses access");
    assert!(row.contains("manage-permissions"), "{row}");
    ann.run(&words("acl inherit Team:/hr off"));
    for path in ["hr", "hr/inner"] {
        let explain = format!("acl explain Team:/{path} bob@example.com");
        prints(&ann, &explain, "manage-permissions\tdenied");
        let report = ann.run(&words(&format!("access item Team:/{path}"))).output;
        assert!(!report.contains("bob@"), "{report}");
    }
    assert!(!ann.run(&words("acl list Team:/hr")).output.contains("deny"));
    ann.run(&words("acl inherit Team:/hr on"));
    bob.run(&words("acl inherit Team:/hr/inner off"));
    bob.run(&words("acl inherit Team:/hr/inner on"));
}

#[test]
fn the_owner_takes_access_to_a_restricted_folder_by_its_id() {
    let (_home, server, ann) = team();
    let bob = Client::new(&server, "bob@example.com");
    ann.run(&words("share add Team bob@example.com --role contributor"));
    bob.run(&words("mkdir Team:/b"));
    bob.run(&words("acl inherit Team:/b off"));
    let listed = ann.run(&words("sharing list Team --all")).output;
    let row = listed.lines().find(|row| row.contains("\trestricted\t")).expect("a restricted row");
    let id = row.rsplit('\t').next().expect("an id");
    ann.run(&["acl", "remove", id, "bob@example.com"]);
    prints(&ann, "sharing list Team --all", row);
    ann.run(&["acl", "inherit", id, "on"]);
    for scope in ["this-and-children", "children-only"] {
        assert!(!ann.run(&words("sharing list Team --all")).output.contains(id));
        ann.run(&["acl", "set", id, "everyone", "read", "--deny", "--applies-to", scope]);
        prints(&ann, "sharing list Team --all", id);
        ann.run(&["acl", "remove", id, "everyone"]);
    }
}

#[test]
fn a_copy_warns_if_it_may_have_more_readers() {
    let (_home, server, ann) = team();
    let _bob = Client::new(&server, "bob@example.com");
    ann.run(&words("share add Team bob@example.com --role reader"));
    ann.run(&words("mkdir Team:/hr"));
    ann.run(&words("put note Team:/hr/"));
    for (before, copy, warns) in [
        ("mkdir Team:/open", "cp Team:/hr/note Team:/hr/a", false),
        ("acl inherit Team:/hr/a off", "cp Team:/hr/a Team:/hr/b", true),
        ("acl set Team:/hr/b bob@example.com read --deny", "cp Team:/hr/b Team:/hr/c", true),
        ("mkdir Team:/all", "cp Team:/hr Team:/all/", true),
        ("acl inherit Team:/hr off", "cp Team:/hr/note Team:/open/", true),
    ] {
        ann.run(&words(before));
        let ran = ann.run(&words(copy));
        assert_eq!(ran.errors.contains("keeps no restrictions"), warns, "{copy}");
        assert_eq!(ran.output, "");
    }
}

#[test]
fn restricting_a_folder_hides_it_from_a_link_above_it() {
    let (_home, _server, ann) = team();
    ann.run(&words("mkdir -p Team:/Acme/sub"));
    ann.run(&words("mkdir Team:/Acme/same"));
    let note = ann.run(&words("link create Team:/Acme")).errors;
    assert!(note.contains("leaves out the restricted items"), "{note}");
    for (name, how, is_shown) in
        [("/sub", "off", false), ("/same", "off --copy", false), ("", "off --keep-links", true)]
    {
        let warning = ann.run(&words(&format!("acl inherit Team:/Acme{name} {how}"))).errors;
        let expected = if is_shown { "on Acme: scaidrive link revoke" } else { "leave out" };
        assert!(warning.contains(expected), "{warning}");
        let notices = ann.run(&words(&format!("sharing list Team:/Acme{name}"))).errors;
        assert_eq!(notices.contains("Anyone with the link can open this."), is_shown, "{notices}");
    }
}

#[test]
fn a_full_quota_is_explained_and_freed_by_purging_the_trash() {
    let (_home, server, ann) = team();
    for name in ["q1", "q2"] {
        fs::write(ann.path(name), random_bytes(2_000_000)).expect("writable");
    }
    ann.run(&words("put q1 Team:/"));
    ann.run(&words("rm Team:/q1"));
    let ran = fails(&ann, "put q2 Team:/", 7, "q2 (1.9 MiB)");
    assert!(ran.errors.contains("the trash and old versions count"), "{}", ran.errors);
    assert_eq!(ran.output, "", "nothing was transferred, so there is no summary");
    prints(&ann, "quota", "Team\t1\t2.0 MB\t0 B\t2.0 MB\t3.0 MB");
    let shown = crate::connectors::previews::on_terminal(&server, &ann, "quota", "").output;
    assert!(shown.contains("2.9 MiB") && !shown.contains("MB"), "{shown}");
    ann.run(&words("trash Team --purge /q1"));
    ann.run(&words("put q2 Team:/"));
    assert_eq!(ann.json(&["quota"])["shares"][0]["trash_bytes"], 0);
}

#[test]
fn several_items_are_one_operation_and_each_failure_is_named() {
    let (_home, _server, ann) = team();
    for path in ["a", "b", "old/a", "old/deep/c"] {
        ann.run(&["put", "note", &format!("Team:/{path}")]);
    }
    let listed = |path: &str| ann.run(&["ls", path]).output;
    fails(&ann, "mv Team:/a Team:/b Team:/old", 5, "Team:/a");
    assert_eq!([listed("Team:/"), listed("Team:/old")], ["a\nold/\n", "a\nb\ndeep/\n"]);
    ann.run(&words("mv --replace Team:/a Team:/old"));
    ann.run(&words("cp Team:/old/a Team:/old/b Team:/"));
    ann.run(&words("rm -r Team:/a Team:/old Team:/old/deep/c"));
    assert_eq!(listed("Team:/"), "b\n");
    let restored = ann.run(&words("restore Team:/a Team:/old/deep/c")).output;
    assert!(restored.contains("restored /old/deep/c\n"), "{restored}");
    assert_eq!([listed("Team:/old"), listed("Team:/old/deep")], ["deep/\n", "c\n"]);
    ann.run(&words("trash Team --empty"));
    assert_eq!(ann.run(&words("trash Team")).output, "");
    assert_eq!(ann.run(&words("cat Team:/old/deep/c")).output, "hello");
}

#[test]
fn put_creates_missing_folders_and_mistakes_get_a_next_step() {
    let (_home, _server, ann) = team();
    ann.run(&words("put ~/note Team:/a/b/c.txt"));
    fs::write(ann.path("other"), b"").expect("writable");
    ann.run(&words("put note other Team:/a/new/"));
    assert_eq!(ann.run(&words("cat Team:/A/b/c.txt")).output, "hello");
    assert_eq!(ann.run(&words("ls Team:/a/new")).output, "note\nother\n");
    let cases = [
        ("put missing Team:/x/y/", 4, "missing"),
        ("stat Team:/x", 4, "Team:/x: no such file or folder"),
        ("put note Team:/a/b/c.txt/d/e", 5, "Team:/a/b/c.txt is a file"),
        ("mkdir Team:/x/y", 4, "add -p"),
        ("ls team", 4, "did you mean Team?"),
        ("ls Team/a", 4, "did you mean Team:/a?"),
        ("ls Team:/a/../b", 2, "contains '..'"),
        ("put note Team/a", 2, "such as Team:/a"),
        ("share delete Team:/a", 2, "is a path, not a share"),
        ("share create C --type central", 3, "only administrators can create central shares"),
        ("share create Q --quota lots", 2, "such as 1000000, 500MB"),
        ("jobs cancel job_01MAJTHNB9BHY7F74PFE6EVBZH", 4, "not found"),
    ];
    for (line, code, message) in cases {
        fails(&ann, line, code, message);
    }
    assert_eq!(ann.run(&["jobs"]).output, "");
}

#[test]
fn a_server_is_found_however_its_url_is_typed() {
    let (_home, server, mut ann) = team();
    let bare = server.url.trim_start_matches("http://");
    for typed in [bare, &format!("{}/api/v1/", server.url)] {
        prints(&ann, &format!("login {typed}"), &format!("signed in to {} as", server.url));
        ann.turn_to_any(&[typed]);
        prints(&ann, "whoami", &format!("server    {}\n", server.url));
    }
    let ran = fails(&ann, &format!("login https://{bare}"), 1, "does not use TLS");
    assert!(ran.errors.contains(&server.url), "{}", ran.errors);
}

#[test]
fn a_self_signed_certificate_is_trusted_only_when_it_is_named() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let mut start = Start::at(&home.path().join("data"));
    for (flag, pem) in [("--tls-cert", CERTIFICATE), ("--tls-key", KEY)] {
        let path = home.path().join(flag);
        fs::write(&path, pem).expect("writable");
        start.flags.extend([flag.to_owned(), path.display().to_string()]);
    }
    let server = start.ready();
    let mut ann = Client::new(&server, "ann@example.com");
    let saved = format!("\u{FEFF}{}", CERTIFICATE.replace('\n', "\r\n"));
    fs::write(ann.path("server.pem"), saved).expect("writable");
    fs::write(ann.path("key.pem"), KEY).expect("writable");
    fails(&ann, "whoami --ca-cert server.pem", 1, "is for another host name");
    ann.turn_to_any(&[&server.url.replace("https://127.0.0.1", "localhost")]);
    prints(&ann, "whoami --ca-cert=~/server.pem", "server    https://localhost:");
    fails(&ann, "whoami --ca-cert key.pem", 1, "key.pem contains no valid PEM certificate");
    fails(&ann, "whoami", 1, "--ca-cert FILE");
}

#[test]
fn status_shows_the_server_and_the_synced_folders() {
    let (_home, server, ann) = team();
    fs::create_dir_all(ann.path("team/sub")).expect("writable");
    fails(&ann, "status team", 4, "team is not in a synced folder");
    ann.run(&words("sync team Team --once"));
    let status = ann.json(&["status", "team/sub"]);
    assert_eq!(status["servers"][0], server.url);
    assert_eq!(status["user"]["email"], "ann@example.com");
    assert_eq!(status["folders"][0]["place"], "Team:/");
    prints(&ann, "status", "sync       not running");
}

#[test]
fn the_client_starts_with_a_stack_as_small_as_on_windows() {
    let mut shell = Command::new("sh");
    shell.args(["-c", "ulimit -s 1024 && exec \"$0\" --version"]).arg(binary("scaidrive"));
    let ran = Ran::of(&mut shell);
    assert!(ran.code == Some(0) && ran.output.starts_with("scaidrive "), "{ran:?}");
}

#[test]
fn completions_and_man_pages_cover_the_subcommands() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let run = |arguments: &[&str]| {
        let mut command = std::process::Command::new(tests::binary("scaidrive"));
        Ran::of(command.args(arguments).current_dir(&home).env("SCAIDRIVE_TOEKN", "x"))
    };
    for shell in ["bash", "zsh", "fish"] {
        let ran = run(&["completions", shell]);
        assert!(ran.code == Some(0) && ran.output.contains("applies-to"), "{shell}");
        assert!(ran.errors.contains("did you mean SCAIDRIVE_TOKEN?"), "{}", ran.errors);
    }
    assert_eq!(run(&["man", "man1"]).code, Some(0));
    for page in ["scaidrive.1", "scaidrive-put.1", "scaidrive-share-create.1"] {
        let text = fs::read_to_string(home.path().join("man1").join(page)).expect(page);
        assert!(text.contains("SYNOPSIS") && text.contains("Example"), "{page}");
    }
}

#[test]
fn edits_in_a_folder_that_was_deleted_on_the_server_stay_hidden_from_a_denied_member() {
    let (_home, server, ann) = team();
    let bob = Client::new(&server, "bob@example.com");
    ann.run(&words("share add Team bob@example.com --role reader"));
    let write = |path: &str, text: &str| fs::write(ann.path(path), text).expect("writable");
    fs::create_dir_all(ann.path("work/hr/pay")).expect("writable");
    for path in ["work/hr/old", "work/hr/pay/old", "work/hr/pay/list", "work/a", "work/b"] {
        write(path, path);
    }
    ann.run(&words("sync work Team --once"));
    ann.run(&words("acl set Team:/hr/pay bob@example.com read --deny"));
    let list = ann.json(&words("stat Team:/hr/pay/list"))["id"].clone();

    ann.run(&words("rm -r Team:/hr"));
    write("work/hr/pay/list", "edited");
    write("work/hr/pay/new", "added");
    ann.run(&words("sync work Team --once"));

    assert_eq!(bob.run(&words("ls Team:/hr")).output, "");
    assert_ne!(ann.json(&words("stat Team:/hr/pay/list"))["id"], list, "it stays in the trash");
    prints(&ann, "cat Team:/hr/pay/list", "edited");
    prints(&ann, "cat Team:/hr/pay/new", "added");
    for path in ["hr/old", "hr/pay/old"] {
        assert_eq!(ann.try_run(&["stat", &format!("Team:/{path}")]).code, Some(4), "{path}");
        assert!(!ann.path("work").join(path).exists(), "{path}");
    }
}

#[test]
fn the_desktops_proxy_is_used_unless_a_variable_names_another() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let [desktop, variable] = [(); 2].map(|()| Receiver::start("127.0.0.1"));
    let settings = format!("[Proxy Settings]\nProxyType=1\nhttpProxy={}\n", desktop.url);
    fs::write(home.path().join("kioslaverc"), settings).expect("writable");
    let mut command = Command::new(binary("scaidrive"));
    command.args(words("whoami --server http://drive.invalid --token t")).env_clear();
    command.envs(["HOME", "XDG_CONFIG_HOME"].map(|name| (name, home.path())));
    for (proxy, name, value) in
        [(&desktop, "XDG_CURRENT_DESKTOP", "KDE"), (&variable, "HTTP_PROXY", variable.url.as_str())]
    {
        proxy.respond("403 Forbidden", "");
        let ran = Ran::of(command.env(name, value));
        let is_used =
            proxy.requests().iter().any(|it| it.path.starts_with("http://drive.invalid/"));
        assert!(is_used, "{name}: {ran:?}");
    }
}
