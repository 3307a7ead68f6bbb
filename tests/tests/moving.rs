//! Moves a tenant between two real clusters, through an archive and through a backup.

mod clients;
mod damage;
pub(crate) mod integrations;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use node_base::crypto::SecretKey;
use serde_json::{Value, json};
use tests::{Client, Ran, Server, Start, wait};

use self::integrations::Integrations;
use crate::garage::Garage;
use crate::identity::second_factor::{PASSWORD, enroll, sign_in_with_code};
use crate::identity::{call, get, text};

const OPERATOR: &str = "admin@scaidrive.local";
const USERS: [&str; 3] = ["ann@blue.example", "bob@blue.example", "cleo@blue.example"];

/// A cluster of one node, whose first tenant has a file.
struct Cluster {
    server: Server,
    start: Start,
    home: PathBuf,
    operator: Client,
}

impl Cluster {
    fn new(home: &Path, name: &str, is_encrypted: bool) -> Self {
        let (mut start, key) = (Start::at(&home.join(name)), home.join(format!("{name}.key")));
        fs::write(&key, SecretKey::from_bytes([name.len() as u8; 32]).to_text()).expect("writable");
        let key = key.to_str().expect("UTF-8");
        let settings = [
            ("UPKEEP_ROUND_MS", "100"),
            ("EGRESS_ALLOW", "127.0.0.1"),
            ("ENCRYPTION_KEY_FILE", key),
            ("SECRETS_KEY_FILE", key),
        ];
        let settings =
            settings.map(|(name, value)| (format!("SCAIDRIVE_{name}"), value.to_owned()));
        start.environment.extend(settings);
        let server = start.ready();
        let operator = Client::new(&server, OPERATOR);
        let cluster = Self { server, start, home: home.to_owned(), operator };
        if is_encrypted {
            cluster.run("encryption enable --recovery-key-file ~/recovery.key");
        }
        cluster.operator.json(&["share", "create", "Other"]);
        put(&cluster.operator, "Other:/other.txt", b"of another tenant");
        cluster
    }

    /// Runs `scaidrived`, with `~` for the test's folder.
    fn try_run(&self, line: &str) -> Ran {
        let home = self.home.to_str().expect("UTF-8");
        let words: Vec<_> = line.split(' ').map(|word| word.replace('~', home)).collect();
        self.server.try_command(&words.iter().map(String::as_str).collect::<Vec<_>>())
    }

    #[track_caller]
    fn run(&self, line: &str) -> Value {
        let ran = self.try_run(&format!("{line} --json"));
        assert_eq!(ran.code, Some(0), "{line}: {}\n{}", ran.errors, self.server.log());
        ran.json()
    }

    #[track_caller]
    fn assert_fails(&self, line: &str, message: &str) {
        let ran = self.try_run(line);
        assert!(ran.code != Some(0) && ran.errors.contains(message), "{line}: {ran:?}");
    }

    fn token(&self, email: &str) -> String {
        self.server.command(&["token", "--tenant=blue", "--user", email]).trim().to_owned()
    }

    fn client(&self, email: &str) -> Client {
        Client::new(&self.server, OPERATOR).with_token(self.token(email))
    }

    /// Adds the tenant, whose administrator has a password.
    fn add_plain_blue(&self) -> Client {
        self.run("partner add acme");
        self.run("tenant add blue --partner=acme");
        self.run("user add ann@blue.example --tenant=blue --role=tenant_admin");
        let password = self.run("user passwd ann@blue.example --tenant=blue")["password"].clone();
        let change = json!({"current_password": password, "new_password": PASSWORD});
        call(&self.server, &self.token(USERS[0]), "POST /users/me/password", &change, 204);
        self.client(USERS[0])
    }

    /// Adds the tenant, whose administrator has a share and a second factor.
    fn add_blue(&self) -> (Client, String, Value) {
        self.add_plain_blue();
        let factor = enroll(&self.server, &self.token(USERS[0]), PASSWORD);
        let ann = self.client(USERS[0]);
        let share = text(&ann.json(&["share", "create", "Team"])["id"]);
        (ann, share, factor)
    }

    /// Starts an import that follows the archive, and waits until it has copied the content.
    fn follow(&self, import: &str) -> String {
        let job = text(&self.run(&format!("{import} --follow --activate --no-wait"))["job_id"]);
        wait("the content is copied", || {
            let path = format!("/admin/tenant-transfers/{job}");
            let transfer = get(&self.server, self.operator.token(), &path, 200);
            assert_ne!(transfer["state"], "failed", "{transfer}");
            transfer["done"] == transfer["total"]
        });
        assert!(!self.run("tenant list").to_string().contains("blue"));
        job
    }

    fn set_partner_status(&self, status: &str) {
        let partners = self.run("partner list");
        let acme = partners.as_array().expect("a list").iter().find(|it| it["name"] == "acme");
        let request = format!("PATCH /admin/partners/{}", text(&acme.expect("added")["id"]));
        call(&self.server, self.operator.token(), &request, &json!({"status": status}), 200);
    }

    fn restart(mut self) -> Self {
        self.server = self.server.kill().ready();
        self.operator.follow(&self.server, OPERATOR);
        self
    }

    fn wait_for_purge(&self) {
        wait("the purge has ended", || self.run("tenant deletions") == json!([]));
    }

    /// Checks the other tenant's file, stops the node and checks its data.
    fn check(self, name: &str) {
        assert_eq!(fetch(&self.operator, "Other:/other.txt", "1"), b"of another tenant");
        assert_eq!(self.server.stop(), Some(0));
        let check = self.start.form(&["check", "--deep"]).json();
        let [rows, shards, drifts] = ["stray_rows", "stray_shards", "drifts"].map(|it| &check[it]);
        eprintln!("{name}: {rows} stray rows, {shards} stray shards, {drifts} wrong counters");
        assert_eq!(json!([check["is_sound"], rows, shards]), json!([true, 0, 0]), "{check}");
    }
}

fn put(client: &Client, path: &str, content: &[u8]) {
    fs::write(client.path("upload"), content).expect("writable");
    client.json(&["put", "upload", path]);
}

fn fetch(client: &Client, path: &str, version: &str) -> Vec<u8> {
    client.json(&["get", path, "download", "--version", version]);
    fs::read(client.path("download")).expect("downloaded")
}

/// What the tenant has.
struct Scene {
    /// The paths whose responses must not change.
    paths: Vec<String>,
    secret: String,
    link: String,
    hold: String,
    app_password: String,
}

fn populate(cluster: &Cluster, ann: &Client, share: &str) -> Scene {
    let send =
        |request: &str, body, status| call(&cluster.server, ann.token(), request, &body, status);
    let create = |path: &str, body| send(&format!("POST {path}"), body, 201);
    let [bob, cleo] = [USERS[1], USERS[2]].map(|email| {
        cluster.run(&format!("user add {email} --tenant=blue"));
        get(&cluster.server, &cluster.token(email), "/users/me", 200)["id"].clone()
    });
    let group = text(&create("/admin/groups", json!({"name": "Staff"}))["id"]);
    send(&format!("POST /admin/groups/{group}/members"), json!({"user_id": bob}), 201);
    let members = format!("/shares/{share}/members");
    create(
        &members,
        json!({"principal_type": "group", "principal_id": group, "role": "contributor"}),
    );
    let until = "2099-01-01T00:00:00Z";
    let reader = json!({
        "principal_type": "user", "principal_id": cleo, "role": "reader", "expires_at": until,
    });
    create(&members, reader);
    ann.json(&["mkdir", "Team:/pay"]);
    for name in ["plan.txt", "pay/secret.txt", "old.txt"] {
        put(ann, &format!("Team:/{name}"), format!("first {name}").as_bytes());
    }
    put(ann, "Team:/plan.txt", b"the lighthouse plan");
    let [plan, secret, old, pay] = ["plan.txt", "pay/secret.txt", "old.txt", "pay"]
        .map(|name| text(&ann.json(&["stat", &format!("Team:/{name}")])["id"]));
    send(&format!("DELETE /files/{old}"), Value::Null, 204);
    let deny = json!({
        "principal_type": "group", "principal_id": group, "ace_type": "deny",
        "permissions": ["READ"],
    });
    create(&format!("/permissions/acl/folder/{pay}"), deny);
    let link = json!({
        "resource_type": "file", "resource_id": plan, "share_id": share, "link_type": "DOWNLOAD",
    });
    let link = format!("/external/{}/content", text(&create("/external/links", link)["token"]));
    let hold = text(&create("/enterprise/legal-holds", json!({"name": "Case"}))["id"]);
    let hold = format!("/enterprise/legal-holds/{hold}");
    create(&format!("{hold}/items"), json!({"scope_type": "folder", "scope_id": pay}));
    let policy = json!({"name": "Decade", "scope_type": "tenant", "retention_days": 3650});
    let policy = text(&create("/enterprise/retention-policies", policy)["id"]);
    send(&format!("PUT /quotas/shares/{share}"), json!({"limit_bytes": 1 << 30}), 200);
    let (url, key) = (&cluster.server.url, "k".repeat(32));
    create("/webhooks", json!({"url": url, "events": ["connector"], "secret": key}));
    let app_password = text(&create("/users/me/app-passwords", json!({"name": "Phone"}))["secret"]);

    let mut paths = vec![
        members,
        format!("{hold}/items"),
        format!("/enterprise/retention-policies/{policy}"),
        format!("/quotas/shares/{share}"),
        format!("/trash?share_id={share}"),
        format!("/admin/groups/{group}"),
    ];
    paths.extend([&plan, &secret].map(|id| format!("/files/{id}/versions")));
    for (kind, id) in [("share", share), ("folder", &pay), ("file", &plan), ("file", &secret)] {
        paths.push(format!("/permissions/effective?resource_type={kind}&resource_id={id}"));
        paths.push(format!("/permissions/acl/{kind}/{id}"));
    }
    Scene { paths, secret, link, hold, app_password }
}

/// Returns what each user gets from each path: the body, or the status of a refusal.
fn observe(cluster: &Cluster, scene: &Scene) -> BTreeMap<String, Value> {
    let mut responses = BTreeMap::new();
    for email in USERS {
        let bearer = format!("Bearer {}", cluster.token(email));
        for path in &scene.paths {
            let url = format!("{}/api/v1{path}", cluster.server.url);
            let (status, body) =
                crate::identity::send("GET", &url, &[("authorization", &bearer)], "");
            assert!(status == 200 || email != USERS[0], "{path}: {body}");
            responses.insert(
                format!("{email} {path}"),
                if status == 200 { body } else { status.into() },
            );
        }
    }
    responses
}

const EXPORT: &str = "tenant export blue --to ~/archive --key-file ~/blue.key";
const IMPORT: &str = "tenant import --from ~/archive --key-file ~/blue.key";
const DELETE: &str = "tenant delete blue --confirm=blue --grace-days=0 --wait";

/// Returns [`EXPORT`] and [`IMPORT`] for an archive in S3.
fn through_a_bucket() -> (Garage, [String; 2]) {
    let garage = Garage::start();
    garage.bucket("moves");
    let location = format!("s3://moves/blue {}", garage.flags().join(" "));
    (garage, [EXPORT, IMPORT].map(|line| line.replace("~/archive", &location)))
}

#[test]
fn a_tenant_moves_to_an_encrypted_cluster_and_leaves_nothing_behind_needs_garage() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let (old, new) =
        (Cluster::new(home.path(), "first", false), Cluster::new(home.path(), "second", true));
    let (ann, share, factor) = old.add_blue();
    let (scene, large) = (populate(&old, &ann, &share), crate::random_bytes(1 << 20));
    put(&ann, "Team:/large.bin", &large);
    let integrations = Integrations::set_up(&old.server, ann.token(), &old.token(USERS[1]));
    let sync = |client: &Client| client.json(&["sync", "work", "Team", "--once"]);
    fs::create_dir(ann.path("work")).expect("writable");
    sync(&ann);
    let (_garage, [export, import]) = through_a_bucket();
    let (first, job) = (old.run(&export), new.follow(&import));
    let new = new.restart();

    put(&ann, "Team:/late.txt", b"after the first export");
    let before = observe(&old, &scene);
    let chain = get(&old.server, ann.token(), "/enterprise/audit/verify", 200);
    old.set_partner_status("suspended");
    let (second, imported) = (old.run(&export), new.run(&format!("tenant transfers --wait {job}")));
    let copied = [&first, &second, &imported].map(|it| it["copied_bytes"].as_u64().expect("bytes"));
    assert!(copied[0] > 1 << 20 && copied[1] < 10_000 && copied[2] < 10_000, "{copied:?}");
    assert_eq!(imported["notes"], json!(["Webhooks and SIEM sinks to enable: 1"]));
    old.assert_fails(DELETE, "hold");
    old.set_partner_status("active");
    call(&old.server, ann.token(), &format!("POST {}/release", scene.hold), &Value::Null, 200);
    old.run(DELETE);
    get(&old.server, "", &scene.link, 404);
    old.check("source");

    for (request, response) in observe(&new, &scene) {
        assert_eq!(response, before[&request], "{request}");
    }
    eprintln!(
        "{} identical responses; {} rows; bytes copied {copied:?}",
        before.len(),
        imported["rows"]
    );
    let (server, mut ann) = (&new.server, ann.with_token(new.token(USERS[0])));
    ann.turn_to(server);
    let secret = format!("/files/{}", scene.secret);
    get(server, &new.token(USERS[1]), &secret, 403);
    get(server, &scene.app_password, &secret, 200);
    call(server, ann.token(), &format!("DELETE {secret}?permanent=true"), &Value::Null, 403);
    sign_in_with_code(server, USERS[0], &factor);
    integrations.assert_unchanged(server, &new.token(USERS[1]));
    assert_eq!(get(server, "", &scene.link, 200), "the lighthouse plan");
    assert_eq!(fetch(&ann, "Team:/plan.txt", "1"), b"first plan.txt");
    assert!(fetch(&ann, "Team:/large.bin", "1") == large);
    assert_eq!(get(server, ann.token(), "/webhooks", 200)["webhooks"][0]["enabled"], false);
    let verify = format!(
        "/enterprise/audit/verify?number={}&chain={}",
        chain["last_number"],
        text(&chain["last_chain"])
    );
    assert_eq!(get(server, ann.token(), &verify, 200)["intact"], true);
    wait("search finds the file", || {
        get(server, ann.token(), "/search?q=lighthouse", 200).to_string().contains("plan.txt")
    });

    sync(&ann);
    assert_eq!(fs::read(ann.path("work/late.txt")).expect("synced"), b"after the first export");
    fs::write(ann.path("work/plan.txt"), "edited after the move").expect("writable");
    sync(&ann);
    assert_eq!(fetch(&ann, "Team:/plan.txt", "3"), b"edited after the move");
    new.check("destination");
}

#[test]
fn a_bad_archive_is_refused_and_a_backup_restores_a_deleted_tenant() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let cluster = Cluster::new(home.path(), "only", true);
    let ((ann, _, factor), large) = (cluster.add_blue(), crate::random_bytes(300_000));
    put(&ann, "Team:/large.bin", &large);
    let (server, operator) = (&cluster.server, cluster.operator.token());
    cluster.run(&format!("user add {} --tenant=blue", USERS[1]));
    let integrations = Integrations::set_up(server, ann.token(), &cluster.token(USERS[1]));
    let keys = "/admin/tenant-export-keys";
    let api = tests::Api::new(&server.url, operator, std::time::Duration::from_secs(120));
    let response = tokio::runtime::Runtime::new().expect("a runtime").block_on(api.get(keys));
    assert_eq!(response.headers()["cache-control"], "private, no-store");
    let key = text(&get(server, operator, keys, 200)["key"]);
    fs::write(home.path().join("blue.key"), &key).expect("writable");
    let mut body = json!({"target": {"location": home.path().join("archive")}, "key": key});
    call(server, ann.token(), "POST /admin/tenant-imports", &body, 403);
    call(server, operator, "POST /admin/tenant-imports", &body, 422);
    body["tenant_id"] = get(server, ann.token(), "/users/me", 200)["tenant_id"].clone();
    call(server, ann.token(), "POST /admin/tenant-exports", &body, 403);
    let job = text(&call(server, operator, "POST /admin/tenant-exports", &body, 202)["job_id"]);
    cluster.run(&format!("tenant transfers --wait {job}"));
    cluster.assert_fails(&EXPORT.replace("blue.key", "other.key"), "not the key of this archive");
    cluster.assert_fails(&EXPORT.replace("blue.key", "recovery.key"), "a key of its own");
    cluster.assert_fails(
        &EXPORT.replace("blue.key", "only.key"),
        "must differ from encryption.key_file",
    );
    body["key"] = fs::read_to_string(home.path().join("only.key")).expect("readable").into();
    let refused = call(server, operator, "POST /admin/tenant-exports", &body, 422);
    assert!(refused.to_string().contains("encryption.key_file"), "{refused}");
    cluster.assert_fails(IMPORT, "already exists");
    cluster.set_partner_status("suspended");
    cluster.run("backup --to ~/backup");
    cluster.run(DELETE);

    cluster.assert_fails(&IMPORT.replace("blue.key", "other.key"), "wrong key");
    let cancel = format!("POST /jobs/{}/cancel", cluster.follow(IMPORT));
    call(server, operator, &cancel, &Value::Null, 200);
    cluster.wait_for_purge();
    let packs = crate::check::files(&home.path().join("archive")).into_iter();
    let largest = packs.max_by_key(|path| path.metadata().expect("a file").len());
    crate::check::flip(&largest.expect("a pack"), 500);
    cluster.assert_fails(IMPORT, "corrupt");
    cluster.wait_for_purge();

    let restore = "tenant import --from ~/backup --key-file ~/recovery.key";
    cluster.assert_fails(restore, "must be a tenant in the snapshot");
    let suspended = "The tenant is suspended. Activate it to let its users sign in.";
    let notes = cluster.run(&format!("{restore} blue"))["notes"].take();
    assert!(text(&notes[0]).contains("resume links expiry purges"), "{notes}");
    assert!(notes[1] == suspended && notes[2].to_string().contains("Access that was"), "{notes}");
    cluster.run("tenant activate blue");
    // The content must not depend on a cached key of the deleted tenant.
    let cluster = cluster.restart();
    assert!(fetch(&cluster.client(USERS[0]), "Team:/large.bin", "1") == large);
    sign_in_with_code(&cluster.server, USERS[0], &factor);
    integrations.assert_unchanged(&cluster.server, &cluster.token(USERS[1]));
    let token = cluster.token(USERS[0]);
    cluster.run("tenant suspend blue");
    get(&cluster.server, &token, "/shares", 403);
    cluster.check("restored");
}
