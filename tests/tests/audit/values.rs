//! An event about a change has the old and the new values, and no secrets.

use serde_json::{Value, json};

use super::receiver::Receiver;
use super::{Admin, node, text};

const SECRET: &str = "a-secret-of-at-least-thirty-two-bytes";

/// Sends a change, and checks `ACTION KEY=VALUE…` against the newest event with that action.
#[track_caller]
fn check(admin: &Admin, (method, path): (&str, &str), body: Value, expected: &str) {
    let (status, response) = admin.try_call(method, path, body).expect("a response");
    assert!(status < 300, "{path}: {response}");
    let (action, pairs) = expected.split_once(' ').expect("an action");
    let event = admin.events(&format!("action={action}")).pop().expect("an event");
    for (key, value) in pairs.split(' ').filter_map(|pair| pair.split_once('=')) {
        assert_eq!(event["payload"][key].as_str().unwrap_or_default(), value, "{key} in {event}");
    }
    assert!(!event.to_string().contains(SECRET) && !event.to_string().contains("argon"), "{event}");
}

fn create(admin: &Admin, path: &str, body: Value) -> String {
    format!("{path}/{}", text(&admin.call(201, "POST", path, body)["id"]))
}

#[test]
fn events_have_old_and_new_values() {
    let home = tempfile::tempdir().unwrap();
    let server = node(home.path()).ready();
    let admin = &Admin::new(&server);
    let (share, file) = (format!("/shares/{}", admin.share), admin.upload("a.txt", b"a"));
    let patch = |path: &str, body, expected| check(admin, ("PATCH", path), body, expected);

    let body = json!({"settings": {"trash_retention_days": 7, "external_sharing": true}});
    let days =
        "tenant.updated trash_retention_days=7 old_trash_retention_days=30 external_sharing=";
    patch("/admin/tenant", body, days);
    let body = json!({"settings": {"max_versions": 3}, "quota_bytes": 900});
    patch(&share, body, "share.updated max_versions=3 old_max_versions=none quota_bytes=900");
    let quota = format!("/quotas/shares/{}", admin.share);
    check(admin, ("DELETE", &quota), Value::Null, "quota.removed name=Load old_limit_bytes=900");

    let group = create(admin, "/admin/groups", json!({"name": "A"}));
    patch(&group, json!({"name": "B"}), "group.updated name=B old_name=A");
    let id = group.rsplit('/').next().unwrap();
    let member = json!({"principal_type": "group", "principal_id": id, "role": "reader"});
    admin.call(201, "POST", &format!("{share}/members"), member);
    let member = format!("{share}/members/{id}");
    patch(&member, json!({"role": "admin"}), "share.member_updated role=admin old_role=reader");

    let link = json!({
        "resource_type": "file", "resource_id": file, "share_id": admin.share, "link_type": "VIEW",
    });
    let link = create(admin, "/external/links", link);
    let expected = "link.updated target_path=/a.txt password_changed=true old_has_password=false";
    patch(&link, json!({"password": SECRET}), expected);
    let rule = json!({"name": "A", "rule_type": "keyword", "pattern": SECRET, "action": "warn"});
    let rule = create(admin, "/enterprise/dlp/rules", rule);
    patch(&rule, json!({"pattern": "b"}), "content_rule.updated pattern_changed=true old_name=");
    let url = format!("{}/{SECRET}", Receiver::start("127.0.0.1").url);
    let hook = create(admin, "/webhooks", json!({"url": url, "secret": SECRET, "events": ["a"]}));
    let body = json!({"url": url + "2", "secret": SECRET.repeat(2), "events": ["b"]});
    patch(&hook, body, "webhook.updated url_changed=true secret_changed=true old_events=a");

    let body = json!({"target_share_id": admin.runtime.block_on(admin.api.make_share())});
    let moved = format!("file.moved old_path=/a.txt old_share_id={}", admin.share);
    check(admin, ("POST", &format!("/files/{file}/move")), body, &moved);
}
