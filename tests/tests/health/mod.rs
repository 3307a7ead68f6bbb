//! Each failure reaches the verdict, the console, a metric and an alert, until it is repaired.

mod alerts;
mod failures;
mod site;
mod time_left;

use std::fs;

use tests::{Api, Bench, Server, TIMEOUT, wait};
use tokio::runtime::Runtime;

use self::alerts::AlertTests;
use self::failures::Repair;
use self::site::Site;
use crate::cluster::{join, node, succeeded};
use crate::keys::{KEY_FILE, SHORT_CACHE, new_key, path_in};

/// How to cause a failure, the kind of its problem, a part of that problem's text, and its alert.
type Case = (fn(&mut Site) -> Repair, &'static str, &'static str, &'static str);

/// The cases share a cluster, which has three nodes until `lost_shards` leaves one.
const CASES: &[Case] = &[
    (failures::siem_sink, "siem_sink_failing", "503", "Problem"),
    (failures::webhook, "webhook_failing", "503", "Problem"),
    (failures::directory, "directory_sync_failing", "password", "Problem"),
    (failures::embedding, "embedding_failing", "503", "Problem"),
    (failures::connector_quota, "connector_failing", "quota", "ConnectorFailing"),
    (failures::mail, "mail_failing", "cannot connect", "Problem"),
    (failures::missing_key, "key_unavailable", "cannot read", "KeyUnavailable"),
    (failures::unmounted_target, "backup_failed", "backup run", "BackupFailed"),
    (failures::damaged_old_backup, "backup_damaged", "is damaged", "Problem"),
    (failures::damaged_key_object, "backup_damaged", "key", "Problem"),
    (failures::lost_shards, "chunks_lost", "lost-files", "ChunksLost"),
    (failures::missing_pack, "chunks_lost", "backup repair", "ChunksLost"),
    (failures::expiring_vault_token, "vault_token_expiring", "expires at", "Problem"),
    (failures::sealed_vault, "key_unavailable", "Vault is sealed", "KeyUnavailable"),
];

#[test]
fn every_failure_is_reported_on_every_node_until_it_is_repaired() {
    let (mut site, mut alerts) = (Site::start(), AlertTests::default());
    alerts.expect_none("the start", &site.wait_for_report(None));
    for (number, &(fail, kind, text, alert)) in CASES.iter().enumerate() {
        let name = format!("case {number} ({kind})");
        eprintln!("{name}");
        let repair = fail(&mut site);
        alerts.expect_firing(&name, &site.wait_for_report(Some((kind, text))), alert, kind);
        if ["chunks_lost", "key_unavailable"].contains(&kind) {
            assert_eq!(site.server().status()["health"]["is_settled"], false, "{name}");
            assert_eq!(site.get("/cluster/status")["status"], "degraded", "{name}");
        } else {
            let output = site.run("status --wait --timeout 2m");
            assert!(output.starts_with("DEGRADED") && output.contains(text), "{output}");
            wait("a restart may go on", || site.get("/cluster/status")["status"] == "healthy");
        }
        repair(&mut site);
        alerts.expect_none(&name, &site.wait_for_report(None));
    }
    alerts.run(site.home.path());
}

#[test]
fn a_node_without_the_key_cannot_join_and_is_not_ready() {
    let (home, runtime) = (tempfile::tempdir().expect("a folder"), Runtime::new().expect("tokio"));
    let home = home.path();
    let (key, other_key) = (new_key(home, "key"), new_key(home, "other"));
    let with_key = |number, key: &str| {
        let mut start = node(home, number).without_search();
        let settings = [(KEY_FILE, key), SHORT_CACHE];
        start.environment.extend(settings.map(|(name, value)| (name.into(), value.into())));
        start
    };
    let (first, second) = (with_key(1, &key), with_key(2, &other_key));
    let created = succeeded(&first.form(&["init"]));
    let (token, leader) = (created["join_token"].as_str().expect("a token"), first.ready());
    leader.command(&["encryption", "enable", "--recovery-key-file", &path_in(home, "recovery")]);
    for (start, cause) in [(&node(home, 2), "key_file is not set"), (&second, "the wrong key")] {
        let ran = join(start, &first, token);
        assert!(ran.code == Some(2) && ran.errors.contains(cause), "{ran:?}");
    }
    let ran = join(&second, &first, &token.replacen("join_", "join_0", 1));
    assert!(ran.errors.contains("join-token") && !ran.errors.contains("encrypted"), "{ran:?}");

    fs::copy(&key, &other_key).expect("writable");
    assert_eq!(succeeded(&join(&second, &first, token))["node"], 2);
    let follower = second.ready();
    let wait_for = |server: &Server, status: u16, check: &str| {
        let api = Api::new(&server.url, "", TIMEOUT);
        wait(&format!("/ready returns {status} with the key {check}"), || {
            let sent = runtime.block_on(api.send("GET", "/ready", "", None));
            sent.is_some_and(|it| it.0 == status && it.1["checks"]["encryption"] == check)
        });
    };
    wait_for(&follower, 200, "ok");
    fs::remove_file(&other_key).expect("removable");
    wait_for(&follower, 503, "failed");
    wait_for(&leader, 200, "ok");
    // With no node to turn to, sign-in and the console stay reachable.
    fs::rename(&key, home.join("saved")).expect("writable");
    wait_for(&follower, 200, "failed");
    fs::rename(home.join("saved"), &other_key).expect("writable");
    wait_for(&follower, 200, "ok");
    wait_for(&leader, 503, "failed");
}

#[test]
fn a_stopped_node_does_not_keep_the_others_unready_while_none_has_the_key() {
    let (home, runtime) = (tempfile::tempdir().expect("a folder"), Runtime::new().expect("tokio"));
    let home = home.path();
    let (key, recovery) = (new_key(home, "key"), path_in(home, "recovery"));
    let mut bench = Bench::form_with_settings(home, 3, &[(KEY_FILE, key.as_str()), SHORT_CACHE]);
    bench.server(0).command(&["encryption", "enable", "--recovery-key-file", &recovery]);
    bench.stop(2);
    fs::remove_file(&key).expect("removable");
    let api = Api::new(&bench.server(0).url, "", TIMEOUT);
    wait("the node is ready without the key", || {
        let sent = runtime.block_on(api.send("GET", "/ready", "", None));
        sent.is_some_and(|it| it.0 == 200 && it.1["checks"]["encryption"] == "failed")
    });
}
