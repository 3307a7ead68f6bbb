//! Which copies of a cluster can use its stored credentials.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};
use tests::{Server, Start, free_port, wait};

use super::{KEY_FILE, RECOVERY, check, new_key, node, path_in, wait_for_status};
use crate::audit::receiver::Receiver;
use crate::cluster::succeeded;
use crate::identity::second_factor::{PASSWORD, enroll, sign_in_with_code};
use crate::identity::{call, get, send, text};

const ADMIN: &str = "admin@scaidrive.local";
const LOOPBACK: (&str, &str) = ("SCAIDRIVE_EGRESS_ALLOW", "127.0.0.1");

/// An audit sink, whose stored token goes to a receiver.
struct Sink {
    receiver: Receiver,
    path: String,
}

impl Sink {
    fn add(server: &Server, name: &str) -> Self {
        let receiver = Receiver::start("127.0.0.1");
        let new = json!({ "type": "https", "name": name, "url": receiver.url, "secret": "t0ken" });
        let id = text(&call(server, &server.token(ADMIN), "POST /webhooks", &new, 201)["id"]);
        Self { receiver, path: format!("/webhooks/{id}") }
    }

    /// Returns whether a test of the sink sends its token.
    fn works(&self, server: &Server) -> bool {
        let before = self.receiver.requests().len();
        let (url, bearer) = (&server.url, format!("Bearer {}", server.token(ADMIN)));
        send("POST", &format!("{url}/api/v1{}/test", self.path), &[("authorization", &bearer)], "");
        let requests = self.receiver.requests();
        requests[before..].iter().any(|it| it.headers.values().any(|value| value.contains("t0ken")))
    }
}

/// Restores the backups in `home`. Returns the resumed cluster and the credentials that it lacks.
fn restore(home: &Path, start: Start, options: &[&str]) -> (Server, Value) {
    let from = path_in(home, "backups");
    let start = Start { cluster_listen: format!("127.0.0.1:{}", free_port("127.0.0.1")), ..start };
    let mut report = succeeded(&start.form(&[&["restore", "--from", &from], options].concat()));
    let server = start.ready();
    server.command(&["resume", "forwarding"]);
    (server, report["missing_credentials"].take())
}

#[test]
fn the_data_directory_of_an_encrypted_cluster_cannot_use_its_credentials() {
    let home = tempfile::tempdir().expect("a folder");
    let home = home.path();
    let (key, away) = (new_key(home, "key"), path_in(home, "away"));
    let server = node(home, &[(KEY_FILE, &key), LOOPBACK]).ready();
    let earlier = Sink::add(&server, "Earlier");
    check(&server, &["enable", RECOVERY, &path_in(home, "recovery")], 0, "Key provider");
    let sinks = [earlier, Sink::add(&server, "Later")];

    let start = server.kill();
    fs::rename(&key, &away).expect("a file");
    let server = start.ready();
    wait_for_status(&server, "cannot read");
    assert_eq!(sinks.each_ref().map(|sink| sink.works(&server)), [false; 2]);
    fs::rename(&away, &key).expect("a file");
    for sink in &sinks {
        wait("the credential works again", || sink.works(&server));
    }
}

#[test]
fn a_newer_recovery_key_restores_the_credentials_of_an_older_backup() {
    let home = tempfile::tempdir().expect("a folder");
    let home = home.path();
    let [first, second, backups] = ["first", "second", "backups"].map(|name| path_in(home, name));
    let server = node(home, &[(KEY_FILE, &new_key(home, "key")), LOOPBACK]).ready();
    check(&server, &["enable", RECOVERY, &first], 0, "Key provider");
    let sink = Sink::add(&server, "SIEM");
    server.command(&["backup", "--to", &backups]);
    check(&server, &["rotate", "--root", RECOVERY, &second], 0, "previous recovery key");
    assert!(sink.works(&server));
    server.command(&["backup", "--to", &backups]);
    server.kill();
    let other_key = new_key(home, "other");
    for number in ["1", "2"] {
        let start = node(&home.join(number), &[(KEY_FILE, &other_key), LOOPBACK]);
        let (copy, missing) = restore(home, start, &[RECOVERY, &second, "--backup", number]);
        assert_eq!((sink.works(&copy), missing), (true, json!([])), "backup {number}");
    }
}

#[test]
fn an_unencrypted_backup_lacks_the_credentials_and_its_restore_names_them() {
    let home = tempfile::tempdir().expect("a folder");
    let home = home.path();
    let [target, recovery] = ["target", "recovery"].map(|name| path_in(home, name));
    let server = node(home, &[LOOPBACK]).ready();
    let sink = Sink::add(&server, "SIEM");
    fs::create_dir(&target).expect("a folder");
    server.command(&["backup", "schedule", "--to", &target, RECOVERY, &recovery]);
    server.command(&["backup", "--to", &path_in(home, "backups")]);
    assert!(sink.works(&server));
    server.kill();

    let (copy, missing) = restore(home, node(&home.join("copy"), &[LOOPBACK]), &[]);
    assert!(!sink.works(&copy));
    assert!(text(&missing[0]).contains("recovery key") && text(&missing[1]).contains("SIEM"));
    let change = format!("PATCH {}", sink.path);
    call(&copy, &copy.token(ADMIN), &change, &json!({ "secret": "t0ken" }), 200);
    assert!(sink.works(&copy));
    let target = path_in(home, "new-target");
    fs::create_dir(&target).expect("a folder");
    copy.command(&["backup", "schedule", "--to", &target, RECOVERY, &recovery]);
    copy.command(&["resume", "backups"]);
    copy.command(&["backup", "status", "--wait"]);
}

const ANN: &str = "ann@example.com";

/// Gives Ann a second factor and a link, and returns both.
fn add_factor_and_link(server: &Server) -> (Value, Value) {
    let id = text(&get(server, &server.token(ANN), "/users/me", 200)["id"]);
    let (request, body) =
        (format!("POST /admin/users/{id}/password"), json!({"password": PASSWORD}));
    call(server, &server.token(ADMIN), &request, &body, 200);
    let setup = enroll(server, &server.token(ANN), PASSWORD);
    let ann = server.token(ANN);
    let share = call(server, &ann, "POST /shares", &json!({"name": "Team"}), 201)["id"].take();
    let link = json!({
        "resource_type": "share", "resource_id": share, "share_id": share, "link_type": "VIEW",
    });
    (setup, call(server, &ann, "POST /external/links", &link, 201))
}

fn opens(server: &Server, link: &Value) -> bool {
    let url = format!("{}/api/v1/external/{}/items", server.url, text(&link["token"]));
    send("GET", &url, &[], "").0 == 200
}

#[test]
fn an_unencrypted_backup_has_no_key_to_the_cluster_and_restores_with_new_ones() {
    let home = tempfile::tempdir().expect("a folder");
    let home = home.path();
    let server = node(home, &[]).ready();
    let (_, link) = add_factor_and_link(&server);
    let keys = |server: &Server| {
        let found =
            send("GET", &format!("{}/oidc/.well-known/openid-configuration", server.url), &[], "");
        send("GET", &text(&found.1["jwks_uri"]), &[], "").1["keys"].take()
    };
    server.command(&["backup", "--to", &path_in(home, "backups")]);

    let (copy, missing) = restore(home, node(&home.join("copy"), &[]), &[]);
    assert!(text(&missing[0]).starts_with("second factors of tenant default (1)"), "{missing}");
    let path = format!("/external/links/{}", text(&link["id"]));
    let renewed = get(&copy, &copy.token(ANN), &path, 200);
    assert_ne!(keys(&copy)[0]["x"], keys(&server)[0]["x"]);
    copy.command(&["resume", "links"]);
    assert!(opens(&copy, &link) && opens(&copy, &renewed));
    assert!(opens(&server, &link) && !opens(&server, &renewed));
}

#[test]
fn what_the_key_file_protects_is_restored_and_imported_only_with_that_file() {
    let home = tempfile::tempdir().expect("a folder");
    let home = home.path();
    let (file, backups) = (path_in(home, "secrets"), path_in(home, "backups"));
    fs::write(&file, "a key file with more than thirty-two bytes").expect("a file");
    let settings = [("SCAIDRIVE_SECRETS_KEY_FILE", file.as_str()), LOOPBACK];
    let server = node(home, &settings).ready();
    let (sink, (setup, link)) = (Sink::add(&server, "SIEM"), add_factor_and_link(&server));
    server.command(&["backup", "--to", &backups]);
    server.kill();

    let (copy, missing) = restore(home, node(&home.join("with"), &settings), &[]);
    assert_eq!((sink.works(&copy), missing), (true, json!([])));
    let (_, missing) = restore(home, node(&home.join("without"), &[LOOPBACK]), &[]);
    assert!(text(&missing[0]).contains("secrets.key_file") && missing[1].is_string(), "{missing}");

    let other = node(&home.join("other"), &settings).ready();
    let notes = other.command(&["tenant", "import", "--from", &backups, "--name", "blue"]);
    assert!(notes.contains("resume links") && !opens(&other, &link), "{notes}");
    other.command(&["resume", "links"]);
    assert!(opens(&other, &link));
    sign_in_with_code(&other, ANN, &setup);
}
