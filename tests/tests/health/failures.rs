//! Each function causes one failure, and returns its repair.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use tests_remote::Graph;

use super::site::{Site, id};
use crate::audit::receiver::Receiver;
use crate::cluster::succeeded;
use crate::connectors::directory::Slapd;
use crate::keys::{KEY_FILE, path_in};
use crate::random_bytes;
use crate::search::provider::{DIMENSION, Mode, Provider};

pub(super) type Repair = Box<dyn FnOnce(&mut Site)>;

fn files_in(folder: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(folder).expect("a folder").map(|it| it.expect("an entry").path());
    paths.flat_map(|path| if path.is_dir() { files_in(&path) } else { vec![path] }).collect()
}

fn move_away(site: &Site, path: PathBuf) -> impl FnOnce() + use<> {
    let away = site.home.path().join("away");
    fs::rename(&path, &away).expect("movable");
    move || fs::rename(away, path).expect("movable")
}

fn failing_receiver(site: &Site, kind: &'static str) -> Repair {
    let receiver = Receiver::start("127.0.0.1");
    receiver.respond("503 Busy", "");
    let secret = "a-key-that-is-never-shown";
    let body = json!({"type": kind, "url": receiver.url, "secret": secret, "events": ["file.*"]});
    site.call("POST", "/webhooks", body);
    site.upload(&format!("{kind}-1.bin"), b"");
    Box::new(move |site| {
        receiver.respond("200 OK", "");
        site.upload(&format!("{kind}-2.bin"), b"");
    })
}

pub(super) fn siem_sink(site: &mut Site) -> Repair {
    failing_receiver(site, "https")
}

pub(super) fn webhook(site: &mut Site) -> Repair {
    failing_receiver(site, "webhook")
}

pub(super) fn directory(site: &mut Site) -> Repair {
    const ROUTE: &str = "/admin/directory";
    let slapd = (0..5).find_map(|_| Slapd::try_start()).expect("free ports");
    let mut settings = json!({
        "type": "ldap", "url": slapd.urls[0], "base_dn": "dc=test", "bind_dn": "cn=sync,dc=test",
        "password": "outdated", "ca_certificate": slapd.read("cert.pem"),
    });
    site.call("PUT", ROUTE, settings.clone());
    Box::new(move |site| {
        settings["password"] = json!("secret");
        site.call("PUT", ROUTE, settings);
        tests::wait("the sync ends", || site.get(ROUTE)["status"] != "syncing");
        drop(slapd);
    })
}

pub(super) fn embedding(site: &mut Site) -> Repair {
    let provider = Provider::start();
    let body = json!({
        "name": "model", "kind": "openai_compatible", "endpoint": provider.url, "model": "model",
        "dimension": DIMENSION, "is_default": true,
    });
    site.call("POST", "/vectorization/providers", body);
    provider.set(Mode::Down);
    site.upload("notes.txt", b"These notes are long enough to be embedded as a passage.");
    Box::new(move |_| provider.set(Mode::Working))
}

pub(super) fn connector_quota(site: &mut Site) -> Repair {
    let graph = Graph::start();
    graph.write("large.bin", &random_bytes(5_000));
    let quota = format!("/quotas/shares/{}", site.share);
    site.call("PUT", &quota, json!({"limit_bytes": 1_000}));
    let mut body = graph.connector();
    (body["name"], body["target_path"]) = (json!("Library"), json!("Library"));
    (body["sync_interval_minutes"], body["watch_changes"]) = (json!(0), json!(false));
    body["target_share_id"] = json!(site.share);
    let created = site.call("POST", "/sharepoint-connectors", body);
    let route = format!("/sharepoint-connectors/{}", id(&created));
    site.call("POST", &format!("{route}/sync"), Value::Null);
    Box::new(move |site| {
        site.call("DELETE", &quota, Value::Null);
        site.call("POST", &format!("{route}/sync"), Value::Null);
        tests::wait("the run succeeds", || site.get(&route)["error_count"] == 0);
        drop(graph);
    })
}

pub(super) fn mail(site: &mut Site) -> Repair {
    site.smtp.stop();
    let invitation = json!({"email": "guest@example.org", "role": "reader"});
    site.call("POST", &format!("/shares/{}/invitations", site.share), invitation);
    Box::new(|site| site.smtp.resume())
}

pub(super) fn missing_key(site: &mut Site) -> Repair {
    let put_back = move_away(site, site.home.path().join("key"));
    Box::new(|_| put_back())
}

pub(super) fn unmounted_target(site: &mut Site) -> Repair {
    let put_back = move_away(site, site.home.path().join("target"));
    site.run("backup run");
    Box::new(|site| {
        put_back();
        // The failing run may still have attempts left.
        site.server().try_command(&["backup", "status", "--wait"]);
        site.run("backup run --wait");
    })
}

fn fail_verification(site: &Site) {
    let ran = site.server().try_command(&["backup", "verify", "--wait"]);
    assert_eq!(ran.code, Some(8), "{ran:?}");
}

pub(super) fn damaged_old_backup(site: &mut Site) -> Repair {
    let file = site.upload("old.bin", &random_bytes(400_000));
    site.run("backup run --wait");
    let objects = files_in(&site.home.path().join("target")).into_iter();
    let pack = objects.max_by_key(|path| path.metadata().expect("a file").len()).expect("a pack");
    site.call("DELETE", &format!("{file}?permanent=true"), Value::Null);
    site.run("backup run --wait");
    let put_back = move_away(site, pack);
    fail_verification(site);
    // A later backup succeeds, and must not hide the damage.
    site.run("backup run --wait");
    Box::new(|site| {
        put_back();
        site.run("backup verify --wait");
    })
}

pub(super) fn damaged_key_object(site: &mut Site) -> Repair {
    site.run("encryption rotate --root --recovery-key-file HOME/second-recovery");
    site.run("encryption status --wait");
    site.run("backup status --wait");
    for path in files_in(&site.home.path().join("target/keys")) {
        let mut bytes = fs::read(&path).expect("readable");
        *bytes.last_mut().expect("a key") ^= 1;
        fs::write(path, bytes).expect("writable");
    }
    fail_verification(site);
    Box::new(|site| drop(site.run("backup run --wait")))
}

/// Backs up a new file, and restarts the first node after `damage`. No user reads the file.
fn lose_content(site: &mut Site, name: &str, damage: fn(&mut Site)) -> Repair {
    let content = random_bytes(300_000);
    let file = site.upload(name, &content);
    site.run("backup run --wait");
    damage(site);
    site.start_server();
    tests::wait("all content is checked", || {
        let status = site.server().status();
        assert_ne!(status["health"]["verdict"], "healthy", "{status}");
        status["cluster"]["is_content_check_pending"] == false
    });
    Box::new(move |site| {
        site.run("backup repair");
        assert_eq!(site.server().status()["cluster"]["lost_chunks"], 0);
        assert!(site.download(&file) == content);
    })
}

pub(super) fn lost_shards(site: &mut Site) -> Repair {
    lose_content(site, "shards.bin", |site| {
        (0..3).for_each(|at| site.bench.kill(at));
        succeeded(&site.bench.members[0].start.form(&["recover", "--survivor", "--accept-loss"]));
    })
}

pub(super) fn missing_pack(site: &mut Site) -> Repair {
    lose_content(site, "pack.bin", |site| {
        site.bench.stop(0);
        for path in site.bench.members[0].start.data_dirs.iter().flat_map(|it| files_in(it)) {
            if path.extension().is_some_and(|it| it == "pack") {
                fs::remove_file(path).expect("removable");
            }
        }
    })
}

/// One response serves as a data key, as its decryption and as the token's description.
fn serve_vault(site: &Site, days_left: u64) {
    let data = json!({
        "plaintext": "A".repeat(43) + "=", "ciphertext": "vault:v1:AAAA", "renewable": true,
        "ttl": days_left * 86_400, "creation_ttl": 32 * 86_400, "expire_time": "2030-01-01",
    });
    site.vault.respond("200 OK", &json!({"data": data}).to_string());
}

pub(super) fn expiring_vault_token(site: &mut Site) -> Repair {
    serve_vault(site, 2);
    let [key, token] = ["key", "token"].map(|name| path_in(site.home.path(), name));
    fs::write(&token, "token").expect("writable");
    site.bench.stop(0);
    let url = site.vault.url.clone();
    let settings = [("PREVIOUS_KEY_FILE", key), ("VAULT_URL", url), ("VAULT_TOKEN_FILE", token)];
    let environment = &mut site.bench.members[0].start.environment;
    environment.retain(|(name, _)| name != KEY_FILE);
    environment.extend(settings.map(|(name, it)| (format!("SCAIDRIVE_ENCRYPTION_{name}"), it)));
    site.start_server();
    site.run("encryption rewrap");
    Box::new(|site| serve_vault(site, 32))
}

pub(super) fn sealed_vault(site: &mut Site) -> Repair {
    site.vault.respond("503 Service Unavailable", r#"{"errors": ["Vault is sealed"]}"#);
    Box::new(|site| serve_vault(site, 32))
}
