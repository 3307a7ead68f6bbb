#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "the tests use real files, and a web server of their own"
)]

use std::fs;
use std::path::Path;
use std::sync::{Arc, Mutex};

use api_sync_engine::Host;
use api_sync_engine::host::{Directories, HostConfig};
use api_sync_native::NativeFileSystem;
use node_os::RealWorld;
use proptest::prelude::{ProptestConfig, proptest};
use proptest::test_runner::RngSeed;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;

use super::program::RemoteName;
use super::rclone::Layout;
use super::{Content, ContentOptions, Wanted, credentials, path};
use crate::manifest::{ContentSource, Location};

pub(crate) fn host_at(home: &Path) -> Host {
    let (config, state) = (home.join("config"), home.join("state"));
    let directories = Some(Directories { home: home.to_owned(), config, state });
    let platform = api_sync_native::host().platform();
    Host::new(Arc::new(NativeFileSystem), HostConfig { device: "a".into(), platform, directories })
}

fn open(home: &Path, source: &ContentSource) -> Content {
    let world = RealWorld::client(&tokio::runtime::Handle::current());
    let options = ContentOptions { data_dir: None, staging: home.join("staging") };
    Content::open(&world, &host_at(home), source, options).unwrap()
}

/// Stages files of five bytes. Each case has its content, or a part of its error.
async fn check(content: &Content, cases: &[(Location, &str)]) {
    let wanted =
        |it: &(Location, &str)| Wanted { location: it.0.clone(), size: 5, shown: "f".into() };
    let staged = content.stage(cases.iter().map(wanted).collect()).await;
    for (file, (location, expected)) in staged.files.iter().zip(cases) {
        match file {
            Ok(source) => assert_eq!(fs::read_to_string(&source.disk).unwrap(), *expected),
            Err(failure) => {
                let line = failure.line();
                assert!(
                    line.contains(expected) && !line.contains("secret"),
                    "{location:?}: {line}"
                );
            }
        }
    }
}

#[cfg(unix)]
#[tokio::test]
async fn a_directory_gives_only_its_own_regular_files() {
    let home = tempfile::tempdir().unwrap();
    let root = home.path().join("root");
    fs::create_dir_all(root.join("ann")).unwrap();
    for (path, text) in
        [("ann/a", "hello"), ("grown", "hello!"), ("coded", "HBEGIN:oc"), ("../b", "")]
    {
        fs::write(root.join(path), text).unwrap();
    }
    for (target, link) in [("..", "out"), ("../b", "b"), ("ann", "bob"), ("root", "../alias")] {
        std::os::unix::fs::symlink(target, root.join(link)).unwrap();
    }
    let absolute = home.path().join("b").display().to_string();
    let cases = [
        ("../b", "leaves the root"),
        ("ann/../../b", "leaves the root"),
        (&absolute, "leaves the root"),
        ("out/b", "is a symbolic link"),
        ("b", "is a symbolic link"),
        ("bob/a", "is a symbolic link"),
        ("ann", "it is a folder"),
        ("ann/gone", "does not have its content"),
        ("coded", "has encrypted it"),
        ("grown", "hello!"),
        ("ann/a", "hello"),
    ];
    let content = open(home.path(), &ContentSource::Directory { root: home.path().join("alias") });
    check(&content, &cases.map(|(path, it)| (Location::Path(path.to_owned()), it))).await;
}

fn respond(path: &str, is_repeat: bool) -> String {
    let (status, extra, body) = match path {
        "/dav/a%20b%23%25%0A" => ("200 OK", "", "hello"),
        "/dav/grown" => ("200 OK", "ETag: 1\r\n", "hello!"),
        "/dav/page" => ("200 OK", "", "<html>Sign in</html>"),
        "/dav/short" => return "HTTP/1.1 200 OK\r\nETag: 1\r\nContent-Length: 5\r\n\r\nhel".into(),
        "/dav/cut" => return "HTTP/1.1 200 OK\r\nETag: 1\r\n\r\nhel".into(),
        "/dav/busy" if is_repeat => ("200 OK", "", "hello"),
        "/dav/busy" => ("423 Locked", "", ""),
        "/dav/moved" => ("302 Found", "Location: /elsewhere\r\n", ""),
        "/dav/lost" => ("503 No", "", "<s:message>Could not open file: lost</s:message>"),
        "/dav/disabled" => ("503 No", "", "<s:message>Account disabled</s:message>"),
        "/dav/refused" => ("401 No", "", "secret"),
        "/dav/blocked" => ("429 No", "", ""),
        _ => ("404 No", "", ""),
    };
    let length = body.len();
    format!(
        "HTTP/1.1 {status}\r\n{extra}Connection: close\r\nContent-Length: {length}\r\n\r\n{body}"
    )
}

/// Returns content from a mock of Nextcloud, and the paths that it was asked for.
async fn webdav(home: &Path) -> (Content, Arc<Mutex<Vec<String>>>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/dav/", listener.local_addr().unwrap());
    let requests = Arc::new(Mutex::new(Vec::new()));
    let seen = Arc::clone(&requests);
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let (mut stream, mut head) = (BufReader::new(stream), String::new());
            while stream.read_line(&mut head).await.unwrap() > 2 {}
            assert!(head.contains("authorization: Basic "), "{head}");
            let path = head.split(' ').nth(1).unwrap().to_owned();
            let response = respond(&path, seen.lock().unwrap().contains(&path));
            seen.lock().unwrap().push(path);
            drop(stream.write_all(response.as_bytes()).await);
        }
    });
    let credentials = home.join("credentials");
    fs::write(&credentials, (0..9).map(|n| format!("u{n}:secret\n")).collect::<String>()).unwrap();
    (open(home, &ContentSource::Webdav { url, credentials }), requests)
}

fn of_user(user: u8, path: &str) -> Location {
    Location::Webdav { user: format!("u{user}"), path: path.to_owned() }
}

#[tokio::test]
async fn webdav_delivers_whole_files_or_none_and_leaves_no_copy() {
    let home = tempfile::tempdir().unwrap();
    let staging = home.path().join("staging");
    fs::create_dir_all(staging.join("of a killed run")).unwrap();
    let (content, requests) = webdav(home.path()).await;
    let cases = [
        ("a b#%\n", "hello"),
        ("grown", "hello!"),
        ("busy", "hello"),
        ("page", "the expected 5 bytes"),
        ("short", "the expected 5 bytes"),
        ("cut", "the expected 5 bytes"),
        ("moved", "redirects"),
        ("lost", "does not have its content"),
        ("gone", "does not have its content"),
        ("../up", "leaves the root"),
    ];
    check(&content, &cases.map(|(path, expected)| (of_user(0, path), expected))).await;
    check(&content, &[(of_user(9, "grown"), "no password for u9")]).await;
    assert!(requests.lock().unwrap().iter().all(|path| path.starts_with("/dav/")));
    assert_eq!(fs::read_dir(&staging).unwrap().count(), 0);
    drop(content);
    assert!(!staging.exists());
}

#[tokio::test]
async fn a_refused_password_is_sent_once_and_few_are_tried() {
    let home = tempfile::tempdir().unwrap();
    let (content, requests) = webdav(home.path()).await;
    check(&content, &[(of_user(0, "grown"), "hello!")]).await;
    check(&content, &vec![(of_user(1, "disabled"), "u1 is disabled"); 20]).await;
    for user in 2..9 {
        let expected = if user < 7 { "refuses the password" } else { "was not tried" };
        check(&content, &vec![(of_user(user, "refused"), expected); 20]).await;
    }
    check(&content, &[(of_user(0, "grown"), "hello!")]).await;
    assert_eq!(requests.lock().unwrap().len(), 2 + 1 + 5);

    let (content, requests) = webdav(home.path()).await;
    check(&content, &[0, 1, 2].map(|user| (of_user(user, "blocked"), "blocks this"))).await;
    assert_eq!(requests.lock().unwrap().len(), 1);
}

#[test]
fn credentials_are_read_as_typed_and_never_quoted() {
    let read =
        credentials::parse("\u{feff}# note\r\nDan Doe: a:b \r\n\r\nx@y\tc\nlost:\n".as_bytes());
    let expected = [("Dan Doe", "a:b"), ("x@y", "c")].map(|it| (it.0.into(), it.1.into()));
    assert_eq!(read, Ok(expected.into()));
    assert_eq!(credentials::parse(b"a:b\nsecret"), Err("line 2 has no colon".to_owned()));
}

#[test]
fn a_remote_is_a_name_and_never_a_connection_string() {
    let cases = [
        ("box:", Some("box:a")),
        ("my box:/", Some("my box:/a")),
        ("box:x:y/", Some("box:x:y/a")),
        ("/srv", None),
        ("--config=x:", None),
        (":s3,secret_access_key=secret:", None),
        ("box,token=secret:", None),
    ];
    for (text, expected) in cases {
        let parsed = RemoteName::parse(text).map_err(|it| assert!(!it.line().contains("secret")));
        assert_eq!(parsed.ok().map(|remote| remote.join("a")).as_deref(), expected);
    }
}

#[test]
fn paths_that_a_disk_could_confuse_are_copied_alone() {
    let (mut layout, long) = (Layout::default(), "x".repeat(250));
    for path in ["d/a", "d/a", "d/ b", "é"] {
        assert!(layout.admit(path), "{path}");
    }
    for path in ["d/A", "D/c", "d", "d/a/b", "e\u{301}", "a\nb", "a␊b", "a／b", &long] {
        assert!(!layout.admit(path), "{path}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..Default::default() })]

    #[test]
    fn an_accepted_path_has_only_plain_names(text in "[a./]{0,8}") {
        let names = Path::new(&text).components().filter_map(|part| match part {
            std::path::Component::Normal(name) => name.to_str(),
            _ => None,
        });
        let is_plain = !text.is_empty() && names.collect::<Vec<_>>().join("/") == text;
        assert_eq!(path::is_below_root(&text), is_plain);
    }
}
