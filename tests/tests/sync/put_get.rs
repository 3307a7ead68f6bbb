//! `put` and `get` with names that clash, a hung server and partial files.

use std::fs;

use tests::{Client, Start};

fn write(client: &Client, path: &str, content: &str) {
    let path = client.path(path);
    fs::create_dir_all(path.parent().expect("a parent")).expect("a writable folder");
    fs::write(path, content).expect("a writable file");
}

/// Runs a `put` twice. Each run must fail, and name the paths.
fn assert_refused(client: &Client, arguments: &[&str], paths: &[&str]) {
    for _ in 0..2 {
        let ran = client.try_run(&[&["put", "-r"], arguments].concat());
        assert_eq!(ran.code, Some(5), "{ran:?}");
        assert!(paths.iter().all(|path| ran.errors.contains(path)), "{ran:?}");
    }
}

#[test]
fn put_refuses_names_that_are_the_same_in_the_share() {
    let data = tempfile::tempdir().unwrap();
    let server = Start::at(&data.path().join("data")).without_search().ready();
    let ann = Client::new(&server, "ann@example.com");
    ann.run(&["share", "create", "O"]);
    write(&ann, "k/A.txt", "upper");
    ann.run(&["put", "-r", "k", "O:/"]);
    for path in ["k/a.txt", "k/Dir/x", "k/dir/x", "k/ok", "k/\u{e9}", "k/e\u{301}"] {
        write(&ann, path, "other");
    }
    let paths = ["k/A.txt", "k/a.txt", "k/Dir", "k/dir", "\u{e9}", "e\u{301}"];
    assert_refused(&ann, &["k", "O:/"], &paths);
    let sources = ["k/A.txt", "k/a.txt", "k/Dir", "k/dir", "k/\u{e9}", "k/e\u{301}"];
    assert_refused(&ann, &[&sources[..], &["O:/k/"]].concat(), &sources);
    assert_refused(&ann, &["k/Dir/x", "k/dir/x", "O:/k/"], &["k/Dir/x", "k/dir/x"]);
    assert_eq!(ann.run(&["cat", "O:/k/A.txt"]).output, "upper");
    assert_eq!(ann.run(&["ls", "O:/k"]).output.lines().collect::<Vec<_>>(), ["A.txt", "ok"]);

    // Folders with identical names are merged, except for the files that both contain.
    for path in ["one/m/x", "one/m/y", "two/m/X", "two/m/z"] {
        write(&ann, path, path);
    }
    assert_refused(&ann, &["one/m", "two/m", "O:/"], &["one/m/x", "two/m/X"]);
    assert_eq!(ann.run(&["ls", "O:/m"]).output.lines().collect::<Vec<_>>(), ["y", "z"]);
    ann.run(&["put", "k/ok", "./k/ok", "O:/"]);
}

#[test]
fn put_names_a_hung_server_and_uses_the_next() {
    let data = tempfile::tempdir().unwrap();
    let server = Start::at(&data.path().join("data")).without_search().ready();
    let mut ann = Client::new(&server, "ann@example.com");
    ann.run(&["share", "create", "O"]);
    write(&ann, "hi.txt", "hi");
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let hung = format!("http://{}", listener.local_addr().unwrap());
    ann.turn_to_any(&[&hung, &server.url]);
    let ran = ann.run(&["put", "hi.txt", "O:/"]);
    assert!(ran.errors.contains(&format!("{hung} is not responding")), "{ran:?}");
}

#[test]
fn get_removes_the_partial_files_of_other_versions() {
    let data = tempfile::tempdir().unwrap();
    let server = Start::at(&data.path().join("data")).without_search().ready();
    let ann = Client::new(&server, "ann@example.com");
    ann.run(&["share", "create", "O"]);
    write(&ann, "k/b", "new");
    ann.run(&["put", "-r", "k", "O:/"]);
    // The first hash is the start of the SHA-256 of "b".
    let part = ".scaidrive-get-3e23e8160039594a-0123456789abcdef.part";
    for (folder, arguments) in [
        (".", &["get", "O:/k/b"][..]),
        ("d", &["get", "O:/k/b", "d/b", "--version", "1"]),
        ("d", &["get", "O:/k/b", "d/b"]),
        ("d/k", &["get", "-r", "O:/k", "d/"]),
        ("d/k", &["get", "-r", "O:/k", "d/"]),
    ] {
        let part = format!("{folder}/{part}");
        write(&ann, &part, "old");
        ann.run(arguments);
        assert!(!ann.path(&part).exists(), "{arguments:?}");
    }
}
