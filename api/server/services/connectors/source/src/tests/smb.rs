//! The SMB source against a real Samba.

mod unix;

use std::fs;
use std::io::{Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use api_egress::EgressPolicy;
use futures_util::StreamExt;
use tests_remote::{Ace, Samba};

use super::{Blocking, fails, loopback, pattern};
use crate::{Acl, ErrorKind, Hints, PrincipalKind, Rights, Secret, SmbConfig, SmbSource, Source};

/// More parts than are in flight at once.
const LARGE_BYTES: usize = 5_000_000;

type Share = Blocking<SmbSource>;

fn config(port: u16) -> SmbConfig {
    SmbConfig {
        host: "127.0.0.1".to_owned(),
        port,
        share: Samba::SHARE.to_owned(),
        base_path: String::new(),
        domain: String::new(),
        username: Samba::ADMIN.to_owned(),
        password: Secret(Samba::PASSWORD.to_owned()),
        require_encryption: false,
    }
}

fn connect(samba: &Samba, change: impl FnOnce(&mut SmbConfig)) -> Share {
    let mut config = config(samba.port());
    change(&mut config);
    Blocking::new(SmbSource::new(config, loopback()))
}

/// Returns the names in the share's directory, temporary files included.
fn names_on_disk(samba: &Samba) -> Vec<String> {
    let entries = fs::read_dir(samba.path()).unwrap();
    let mut names: Vec<_> =
        entries.map(|e| e.unwrap().file_name().into_string().unwrap()).collect();
    names.sort();
    names
}

#[test]
fn the_contract_holds_below_a_base_folder() {
    let samba = Samba::with_settings("server signing = mandatory");
    fs::create_dir_all(samba.path().join("Team Files/2026")).unwrap();
    let share = connect(&samba, |config| {
        config.base_path = r"\Team Files\2026".to_owned();
        config.username = r"FILES\alice".to_owned();
    });
    share.check_contract(LARGE_BYTES);
    assert_eq!(fs::read_dir(samba.path().join("Team Files/2026")).unwrap().count(), 0);
    // A base folder that is gone must not look like an empty one.
    fs::rename(samba.path().join("Team Files/2026"), samba.path().join("old")).unwrap();
    fails(share.scan(), ErrorKind::Configuration, "base folder '/Team Files/2026'");
}

/// Forwards one connection to the server. Returns its own port and what the server has sent.
fn record(port: u16) -> (u16, Arc<Mutex<Vec<u8>>>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let recording = (listener.local_addr().unwrap().port(), Arc::new(Mutex::new(Vec::new())));
    let sent = Arc::clone(&recording.1);
    std::thread::spawn(move || {
        let (client, _) = listener.accept().unwrap();
        let server = TcpStream::connect(("127.0.0.1", port)).unwrap();
        std::thread::scope(|scope| {
            scope.spawn(|| {
                let _ = std::io::copy(&mut &client, &mut &server);
                let _ = server.shutdown(Shutdown::Both);
            });
            let mut buffer = [0; 4096];
            while let Ok(length @ 1..) = (&server).read(&mut buffer) {
                sent.lock().unwrap().extend(&buffer[..length]);
                let _ = (&client).write_all(&buffer[..length]);
            }
        });
    });
    recording
}

#[test]
fn traffic_is_signed_and_encrypted_whenever_the_server_can() {
    let encrypted = [("data", false), ("data", true), ("secret", false)];
    check_protection("SMB3_11", &encrypted, ", encrypted).");
    check_protection("SMB3_02", &encrypted, ", encrypted).");
    let unable = "SMB3_11\nserver smb encrypt = off";
    check_protection(unable, &encrypted[..1], "signed, not encrypted).");
}

/// Each case is a share, and whether the client requires encryption.
fn check_protection(protocol: &str, cases: &[(&str, bool)], expected: &str) {
    let secret = "[secret]\nserver smb encrypt = required";
    let samba = Samba::with_settings(&format!("server max protocol = {protocol}\n{secret}"));
    let text = b"the quarterly figures";
    fs::write(samba.path().join("file"), text).unwrap();
    for &(name, require_encryption) in cases {
        let (port, sent) = record(samba.port());
        let config = SmbConfig { share: name.to_owned(), require_encryption, ..config(port) };
        let share = Blocking::new(SmbSource::new(config, loopback()));
        let description = share.test().unwrap();
        assert!(description.ends_with(expected), "{description}");
        assert_eq!(share.read(&share.entry("file")).unwrap(), text);
        share.delete(&share.write("new", None, &pattern(600_000)).unwrap()).unwrap();
        let sent = sent.lock().unwrap();
        let position = sent.windows(text.len()).position(|window| window == text);
        assert_eq!(position.is_some(), expected.starts_with("signed"), "{description}");
        if let Some(position) = position {
            let header = sent[..position].windows(4).rposition(|window| window == b"\xFESMB");
            assert_ne!(sent[header.unwrap() + 16] & 0x8, 0, "the response is not signed");
        }
    }
}

#[test]
fn an_old_server_works_but_is_never_a_silent_downgrade() {
    let samba = Samba::with_settings("server max protocol = SMB2_10\nmap to guest = Bad User");
    connect(&samba, |_| ()).check_contract(1_200_000);
    let share = connect(&samba, |config| config.require_encryption = true);
    fails(share.test(), ErrorKind::Configuration, "encryption is required");
    let share = connect(&samba, |config| config.username = "misspelled".to_owned());
    fails(share.test(), ErrorKind::Authentication, "user name");
}

#[test]
fn a_wrong_setting_is_named() {
    let samba = Samba::with_settings("[private]\nvalid users = bob\n[archive]\nread only = yes");
    let share = connect(&samba, |config| config.password = Secret("wrong".to_owned()));
    fails(share.test(), ErrorKind::Authentication, "password");
    let share = connect(&samba, |config| config.share = "renamed".to_owned());
    fails(share.scan(), ErrorKind::Configuration, "no share with this name");
    let share = connect(&samba, |config| config.share = "private".to_owned());
    fails(share.test(), ErrorKind::Configuration, "no access");
    let share = connect(&samba, |config| config.share = "archive".to_owned());
    fails(share.write("new", None, b"new"), ErrorKind::AccessDenied, "denied");
    let share = Blocking::new(SmbSource::new(config(samba.port()), EgressPolicy::default()));
    fails(share.test(), ErrorKind::Configuration, "egress.allow");
}

/// Repeats an action until a hint arrives, as the subscription may not have reached the server yet.
#[track_caller]
fn await_hint(share: &Share, hints: &mut Hints, mut action: impl FnMut()) {
    let is_hinted = (0..600).any(|_| {
        action();
        let hint = async { tokio::time::timeout(Duration::from_millis(100), hints.next()).await };
        share.run(hint) == Ok(Some(()))
    });
    assert!(is_hinted, "no hint arrived");
}

#[test]
fn changes_are_hinted_and_a_killed_server_loses_nothing() {
    let mut samba = Samba::start();
    let (share, alice) = (connect(&samba, |_| ()), samba.user("alice"));
    alice.create_folder("deep").unwrap();
    alice.write("file", b"old").unwrap();
    // A stream's first hint says that it is connected.
    let connected = || {
        let mut hints = share.source.hints().unwrap();
        await_hint(&share, &mut hints, || ());
        hints
    };
    await_hint(&share, &mut connected(), || alice.write("deep/new", b"new").unwrap());
    let mut hints = connected();

    let file = share.entry("file");
    fails(share.replace_during(&file, b"ours", || samba.kill()), ErrorKind::Unreachable, "");
    fails(share.scan(), ErrorKind::Unreachable, "cannot connect");
    samba.restart();
    await_hint(&share, &mut hints, || ());
    assert_eq!(share.paths(), ["deep", "deep/new", "file"]);
    assert_eq!(share.read(&file).unwrap(), b"old");
    share.write("file", Some(&file), b"ours").unwrap();
    assert_eq!(alice.read("file").unwrap(), b"ours");
    assert_eq!(names_on_disk(&samba), ["deep", "file"]);
}

#[test]
fn locked_and_growing_files_are_left_for_the_next_run() {
    let samba = Samba::start();
    let (share, alice) = (connect(&samba, |_| ()), samba.user("alice"));
    alice.write("file", b"old").unwrap();
    let file = share.entry("file");
    let lock = alice.lock("file").unwrap();
    let results = std::thread::scope(|scope| {
        let read = scope.spawn(|| share.read(&file).map(drop));
        let write = scope.spawn(|| share.write("file", Some(&file), b"ours").map(drop));
        [share.delete(&file), read.join().unwrap(), write.join().unwrap()]
    });
    results.into_iter().for_each(|result| fails(result, ErrorKind::Locked, "locked"));
    drop(lock);

    let edit = || alice.write("file", b"theirs").unwrap();
    fails(share.replace_during(&file, b"ours", edit), ErrorKind::Changed, "changed");
    assert_eq!(alice.read("file").unwrap(), b"theirs");
    assert_eq!(names_on_disk(&samba), ["file"]);

    // The transfer does not block the writer, and notices it even while its file is still open.
    for (offset, kind) in [(LARGE_BYTES as u64, ErrorKind::Changed), (0, ErrorKind::Locked)] {
        fs::write(samba.path().join("large"), pattern(LARGE_BYTES)).unwrap();
        let mut content = share.run(share.source.read(&share.entry("large"))).unwrap();
        share.run(content.next()).unwrap().unwrap();
        let writer = alice.open_for_writing("large").unwrap();
        writer.write_at(offset, b"more").unwrap();
        let error = share.collect(content).map(drop).unwrap_err();
        assert!([kind, ErrorKind::Changed].contains(&error.kind), "{error:?}");
    }
}

#[test]
fn a_scan_reports_what_it_cannot_list() {
    let samba = Samba::start();
    let (admin, path) = (samba.user(Samba::ADMIN), samba.path());
    for folder in ["closed", "excluded", "loop", "many", "$RECYCLE.BIN"] {
        admin.create_folder(folder).unwrap();
    }
    for file in ["closed/a", "excluded/a", "hidden", "~$report.docx", "loop/Thumbs.db"] {
        admin.write(file, b"x").unwrap();
    }
    // These fill more than one response.
    for number in 0..1200 {
        fs::write(path.join(format!("many/{number:0200}")), "").unwrap();
    }
    admin.set_attributes("hidden", 0x2 | 0x4).unwrap();
    admin.set_acl("closed", true, &[Ace::allow("bob", Ace::FULL, Ace::BOTH)]).unwrap();
    std::os::unix::fs::symlink(".", path.join("loop/self")).unwrap();
    fs::hard_link(path.join("hidden"), path.join("link")).unwrap();

    let share = connect(&samba, |config| config.username = "alice".to_owned());
    let listing = share.run(share.source.scan(&|folder| folder.path != "excluded")).unwrap();
    let (many, rest): (Vec<_>, Vec<_>) =
        listing.entries.iter().partition(|entry| entry.parent_path() == "many");
    let paths: Vec<&str> = rest.iter().map(|entry| entry.path.as_str()).collect();
    assert_eq!(paths, ["closed", "excluded", "hidden", "link", "loop", "many"]);
    assert_eq!(many.len(), 1200);
    assert!(rest[2].hidden && rest[2].system && rest[2].id != rest[3].id, "{rest:#?}");
    let problems: Vec<_> = listing.problems.iter().map(|p| (&*p.path, p.error.kind)).collect();
    assert_eq!(problems, [("closed", ErrorKind::AccessDenied), ("loop/self", ErrorKind::Link)]);

    fs::remove_file(path.join("loop/self")).unwrap();
    share.delete(rest[4]).unwrap();
    assert!(!path.join("loop").exists());
}

/// Returns whether the first entry that concerns the user and the right allows it.
fn grants(acl: &Acl, user: &str, right: u8) -> bool {
    let groups = Samba::GROUPS.iter().filter(|group| group.1.contains(&user)).map(|group| group.0);
    let sids: Vec<String> = groups.chain([user, "everyone"]).map(Samba::sid).collect();
    let mut entries = acl.entries.iter().filter(|entry| entry.this && entry.rights.0 & right != 0);
    entries.find(|entry| sids.contains(&entry.principal.id)).is_some_and(|entry| entry.allow)
}

#[test]
fn security_descriptors_are_translated_and_survive_a_write() {
    let samba = Samba::start();
    let (share, admin) = (connect(&samba, |_| ()), samba.user(Samba::ADMIN));
    let acl = |path: &str| share.run(share.source.permissions(&share.entry(path))).unwrap();
    admin.create_folder("team").unwrap();
    let entries = [
        Ace::deny("carol", Ace::WRITE, Ace::BOTH),
        Ace::allow("eng", Ace::MODIFY, Ace::BOTH),
        Ace::allow("S-1-5-21-9-9-9-500", Ace::FULL, Ace::BOTH),
        Ace::allow("everyone", Ace::READ, 0),
    ];
    admin.set_acl("team", true, &entries).unwrap();
    admin.write("team/inherits", b"x").unwrap();
    admin.write("team/own", b"x").unwrap();
    let own = [Ace::allow("bob", Ace::MODIFY, 0), Ace::deny("fin", Ace::FULL, 0)];
    admin.set_acl("team/own", true, &own).unwrap();

    let folder = acl("team");
    let principals = folder.entries.iter().map(|entry| &entry.principal);
    let names: Vec<_> = principals.map(|who| (who.kind, who.account.as_deref())).collect();
    let expected = [
        (PrincipalKind::User, Some(r"FILES\carol")),
        (PrincipalKind::Group, Some(r"Unix Group\eng")),
        (PrincipalKind::Unknown, None),
        (PrincipalKind::Everyone, None),
    ];
    assert_eq!(names, expected);
    let item = acl("team/inherits").relative_to(Some(&folder), false);
    assert!(item.inherits && item.entries.is_empty(), "{item:#?}");

    for path in ["team/inherits", "team/own"] {
        let before = acl(path);
        share.write(path, Some(&share.entry(path)), b"new").unwrap();
        assert_eq!(acl(path), before);
        for name in Samba::USERS {
            let user = samba.user(name);
            let ours = [Rights::READ, Rights::WRITE].map(|right| grants(&before, name, right));
            assert_eq!(ours, [user.can_read(path), user.can_write(path)], "{name} on {path}");
        }
    }
    // An account that cannot keep a file's own permissions must not replace it.
    let file = share.entry("team/own");
    let own = [Ace::allow("alice", Ace::READ, 0)];
    admin.set_acl("team/own", true, &own).unwrap();
    let limited = connect(&samba, |config| config.username = "alice".to_owned());
    fails(limited.write("team/own", Some(&file), b"x"), ErrorKind::AccessDenied, "");
    assert_eq!(admin.read("team/own").unwrap(), b"new");
    assert_eq!(fs::read_dir(samba.path().join("team")).unwrap().count(), 2);
}
