//! A dry run predicts what would stop a real pass, and raises no false alarm.

use serde_json::{Value, json};
use tests::{Api, TIMEOUT};

use super::support::{ANN, Source, Target};

/// Runs a dry run, which must end with this exit code and say all of `parts`.
fn check(target: &Target, source: &Source, code: i32, parts: &[&str]) {
    let ran = target.import(source, &["--dry-run"]);
    assert_eq!(ran.code, Some(code), "{ran:?}");
    assert!(parts.iter().all(|part| ran.errors.contains(part)), "{parts:?} in {}", ran.errors);
}

fn send(target: &Target, method: &str, path: &str, body: Value) {
    let api = Api::new(&target.server.url, target.operator.token(), TIMEOUT);
    let sent = target.runtime.block_on(api.send(method, path, "", Some(body)));
    assert!(sent.as_ref().is_some_and(|(status, _)| *status < 300), "{sent:?}");
}

#[test]
fn a_dry_run_predicts_the_limits_and_defaults_of_the_tenant() {
    let (target, mut source) = (Target::start(), Source::new());
    source.file("a", "A", "a", "a".repeat(400));
    source.edit("a", "ann", "b".repeat(300));
    source.file("b", "B", "b", "c".repeat(200));
    let set = |settings| send(&target, "PATCH", "/admin/tenant", json!({ "settings": settings }));
    set(json!({ "max_file_size_bytes": 399 }));
    check(&target, &source, 1, &["A/a: a version of 400 B"]);
    set(json!({ "max_file_size_bytes": 400, "default_share_quota_bytes": 699 }));
    check(&target, &source, 7, &["A: the share would hold 700 B", "1 finding"]);
    set(json!({ "default_share_quota_bytes": 700 }));
    send(&target, "PUT", "/quotas/tenant", json!({ "limit_bytes": 899 }));
    check(&target, &source, 7, &["the tenant would hold 900 B", "1 finding"]);
    send(&target, "PUT", "/quotas/tenant", json!({ "limit_type": "soft" }));
    target.server.command(&["quota", "default", "800"]);
    check(&target, &source, 7, &["User ann: the account would hold 900 B", "1 finding"]);
    target.server.command(&["quota", "default", "900"]);
    check(&target, &source, 0, &[]);
    assert_eq!(target.pass(&source, 0)["counts"]["files"], 2);
    check(&target, &source, 0, &[]);
}

#[test]
fn a_dry_run_predicts_the_quotas_of_shares_and_owners_in_a_later_pass() {
    let (target, mut source) = (Target::start(), Source::new());
    let home = |quota: u64| {
        let file = json!({
            "type": "file", "id": "h", "parent": "home", "name": "h", "size": 400,
            "modified_at": "2020-01-01T00:00:01Z", "content": "1",
        });
        let share = json!({
            "type": "share", "id": "home", "kind": "personal", "owner": "bob", "quota_bytes": quota,
        });
        vec![share, file]
    };
    source.file("a", "A", "a", "a".repeat(400));
    source.rest = home(399);
    check(&target, &source, 5, &["bob: The share would hold 400 B", "The files arrive"]);
    source.rest = home(400);
    target.pass(&source, 0);

    // The pass lifts the quota that it has set, so this file arrives.
    let mut second = source.rest[1].clone();
    (second["id"], second["name"]) = (json!("i"), json!("i"));
    source.rest = home(800);
    source.rest.push(second);
    source.edit("a", "ann", "b".repeat(300));
    let share = target.share("A");
    for (kind, id, text) in [("share", &*share, "A: the share"), ("user", ANN, "ann: the account")]
    {
        target.server.command(&["quota", "set", kind, id, "699"]);
        check(&target, &source, 7, &[text, "would hold 700 B", "1 finding"]);
        target.pass(&source, 7);
        target.server.command(&["quota", "set", kind, id, "700"]);
        check(&target, &source, 0, &[]);
    }
    target.pass(&source, 0);
}
