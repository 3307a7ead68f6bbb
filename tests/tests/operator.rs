//! The operator's commands against a real node: status, quotas, metrics, completions, man pages.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::Command;

use tests::{Client, Ran, Server, Start, binary};

/// The value of one series on the node's metrics listener.
fn metric(server: &Server, series: &str) -> f64 {
    let address = server.ready["metrics_listen"].as_str().expect("an address");
    let mut stream = TcpStream::connect(address).expect("it listens");
    stream.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").expect("sent");
    let mut text = String::new();
    stream.read_to_string(&mut text).expect("text");
    let value = text.lines().find_map(|line| line.strip_prefix(series)?.trim().parse().ok());
    value.unwrap_or_else(|| panic!("{series} is not in {text}"))
}

fn fails(server: &Server, arguments: &[&str], code: i32, text: &str) {
    let ran = server.try_command(arguments);
    assert!(ran.code == Some(code) && ran.errors.contains(text), "{:?} {}", ran.code, ran.errors);
}

#[test]
fn a_quota_is_set_enforced_counted_and_removed() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let server = Start::at(&home.path().join("data")).ready();
    let ann = Client::new(&server, "ann@example.com");
    ann.json(&["share", "create", "Team"]);
    fs::write(ann.path("a.bin"), crate::random_bytes(9_000)).expect("writable");

    server.command(&["quota", "set", "share", "team", "10kB"]);
    ann.json(&["put", "a.bin", "Team:/a.bin"]);
    assert_eq!(ann.try_run(&["put", "a.bin", "Team:/b.bin"]).code, Some(7));
    let shown = server.command(&["quota", "show"]);
    assert!(shown.contains("8.8 KiB  9.8 KiB  90%   hard"), "{shown}");
    assert_eq!(metric(&server, r#"scaidrive_quotas{target="share",state="warning"}"#), 1.0);
    assert_eq!(metric(&server, "scaidrive_quota_rejections_total"), 1.0);

    server.command(&["quota", "remove", "share", "Team"]);
    ann.json(&["put", "a.bin", "Team:/b.bin"]);
    fails(&server, &["quota", "remove", "share", "Team"], 4, "The share Team has no quota");
    fails(&server, &["quota", "set", "share", "Team", "lots"], 2, "10GB");
}

#[test]
fn a_second_tenant_is_not_overlooked() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let server = Start::at(&home.path().join("data")).ready();
    server.command(&["partner", "add", "acme"]);
    server.command(&["tenant", "add", "blue", "--partner", "acme"]);
    let add = ["user", "add", "bob@blue.example", "--tenant", "blue"];
    server.command(&add);
    fails(&server, &add, 5, "The user bob@blue.example already exists");
    fails(&server, &["token", "--user", "bob@blue.example"], 4, "--tenant");
    fails(&server, &["quota", "set", "user", "bob@blue.example", "1GB"], 4, "--tenant");
    assert!(server.try_command(&["user", "list"]).errors.contains("first of 2 tenants"));
    assert!(server.command(&["tenant", "list"]).contains("blue  active  acme"));

    server.command(&["quota", "set", "user", "Bob@blue.example", "1GB", "--tenant", "blue"]);
    server.command(&["quota", "set", "tenant", "blue", "2TB", "--soft"]);
    server.command(&["quota", "set", "partner", "acme", "3TB"]);
    let listed = server.try_command(&["quota", "show", "--tenant", "blue", "--json"]).json();
    let limits = listed.as_array().expect("a list").iter();
    let limits: Vec<_> =
        limits.map(|q| (q["limit_bytes"].as_u64(), q["is_soft"] == true)).collect();
    assert_eq!(limits, [(Some(2_000_000_000_000), true), (Some(1_000_000_000), false)]);
}

#[test]
fn guests_brands_and_seats_are_managed_on_the_node() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let server = Start::at(&home.path().join("data")).without_search().ready();
    let json = |arguments: &[&str]| server.try_command(&[arguments, &["--json"]].concat()).json();
    let ann = Client::new(&server, "ann@example.com");
    ann.json(&["share", "create", "Team"]);
    ann.json(&["sharing", "add", "Team", "eve@example.net"]);
    server.command(&["user", "add", "bob@example.com"]);

    server.command(&["guest", "sponsor", "eve@example.net", "bob@example.com"]);
    assert_eq!(json(&["guest", "list"])[0]["sponsor_email"], "bob@example.com");
    server.command(&["guest", "convert", "eve@example.net"]);
    fails(&server, &["guest", "remove", "eve@example.net"], 4, "is not a guest");

    assert_eq!(json(&["partner", "brand", "--name", "Reseller"])["name"], "Reseller");
    assert_eq!(json(&["tenant", "brand", "--color", "0b6e4f"])["color"], "#0b6e4f");
    assert!(json(&["user", "link", "bob@example.com", "--cancel"])["user_id"].is_string());
    assert_eq!(json(&["promote", "1"])["seat"], "may_vote");
    let drain = server.try_command(&["drain", "1", "--force", "--no-wait", "--yes"]);
    assert!(drain.errors.contains("the only node that may vote"), "{}", drain.errors);
}

#[test]
fn status_and_metrics_remember_the_last_backup() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let mut start = Start::at(&home.path().join("data"));
    start.environment = [("SCAIDRIVE_CHUNKS_CARE_SECONDS", "1"), ("SCAIDRIVE_LISEN", "x")]
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .into();
    let server = start.ready();
    let text = server.command(&["status", "--wait", "--timeout", "1m"]);
    assert!(text.starts_with("HEALTHY: the only node is up and all data is intact."), "{text}");
    assert!(server.log().contains("did you mean SCAIDRIVE_LISTEN?"), "{}", server.log());
    assert!(metric(&server, "process_resident_memory_bytes") > 0.0);
    assert_eq!(metric(&server, "scaidrive_last_backup_timestamp_seconds"), 0.0);

    server.back_up(&home.path().join("backups").to_string_lossy());
    let made = metric(&server, "scaidrive_last_backup_timestamp_seconds");
    assert!(made >= metric(&server, "process_start_time_seconds"));
    let server = server.kill().ready();
    let status = server.status();
    assert_eq!(status["last_backup_at"].as_f64(), Some(made));
    assert_eq!(status["health"]["verdict"], "healthy");
}

#[test]
fn completions_and_man_pages_cover_the_subcommands() {
    let run = |arguments: &[&str]| Ran::of(Command::new(binary("scaidrived")).args(arguments));
    assert!(run(&["completions", "bash"]).output.contains("repair-rate"));
    let home = tempfile::tempdir().expect("a temporary folder");
    let folder = home.path().join("man1");
    assert_eq!(run(&["man", &folder.to_string_lossy()]).code, Some(0));
    let page = fs::read_to_string(folder.join("scaidrived-quota-set.1")).expect("a page");
    assert!(page.contains("10GiB"), "{page}");
}

#[test]
fn the_list_of_settings_hides_secrets() {
    let mut command = Command::new(binary("scaidrived"));
    command.env("SCAIDRIVE_JOIN_TOKEN", "s3cret").env("SCAIDRIVE_JOIN_VIA", "127.0.0.1:1");
    let listed =
        Ran::of(command.env("SCAIDRIVE_SEARCH_WEAVIATE_API_KEY", "s3cret").arg("settings"));
    assert_eq!(listed.output.matches("(hidden)").count(), 2, "{}", listed.errors);
    assert!(!listed.output.contains("s3cret"));
}
