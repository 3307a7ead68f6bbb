//! Retention policies keep files, act on old ones, and give way to holds and longer policies.

use serde_json::{Value, json};

use super::{POLICIES, User, start, text};

#[test]
fn a_policy_acts_only_after_its_preview_and_spares_what_is_held_or_kept() {
    let (_home, server, admin) = start(10);
    let team = admin.share("Team");
    let [(due, _), (held, case), (kept, books)] =
        ["old", "case/a", "books/b"].map(|path| admin.upload(&team, path));
    admin.hold(json!({"scope_type": "folder", "scope_id": case}));
    let books_policy = "retention add Books Team:/books --keep-days 30";
    let dry_run = admin.cli.run(&Vec::from_iter(books_policy.split(' ').chain(["--dry-run"])));
    assert!(dry_run.output.starts_with("would keep 1 files for at least 30 days"), "{dry_run:?}");
    let keep = text(&admin.words(books_policy)["id"]);
    admin.overwrite(&team, &kept, "second");
    for path in [format!("/folders/{books}?permanent=true"), format!("/files/{kept}/versions/1")] {
        admin.assert_blocked(&path, "RETENTION_BLOCKED_DELETION");
    }

    let everything = json!({"name": "All", "scope_type": "tenant", "retention_days": 0});
    admin.assert_invalid(POLICIES, everything.clone(), "would delete 1 of the 3 files");
    let preview = admin.call(200, "POST", &format!("{POLICIES}/preview"), everything);
    let counts = ["files", "due", "held", "kept_longer"].map(|field| preview[field].clone());
    assert_eq!(counts, [3, 1, 1, 1], "{preview}");
    let add = "retention add All --tenant --after-days 0 --action delete";
    let ran = admin.assert_fails(&format!("{add} --confirm wrong"), "needs confirmation");
    assert!(ran.output.contains("Team:/old"), "{ran:?}");
    admin.get(&format!("/files/{due}"));
    let all = admin.words(&format!("{add} --confirm {}", text(&preview["confirmation"])));
    admin.words("retention run");
    for (file, status) in [(&due, 410), (&held, 200), (&kept, 200)] {
        admin.call(status, "GET", &format!("/files/{file}"), Value::Null);
    }

    admin.words(&format!("retention remove {keep}"));
    let all = format!("{POLICIES}/{}", text(&all["id"]));
    admin.call(200, "PATCH", &all, json!({"name": "Everything"}));
    let mut archive = json!({"action": "archive"});
    admin.call(422, "PATCH", &all, archive.clone());
    let preview = admin.call(200, "POST", &format!("{all}/preview"), archive.clone());
    archive["confirmation"] = preview["confirmation"].clone();
    admin.call(200, "PATCH", &all, archive);
    admin.words("retention run");
    let ann = User::new(&server, "ann@example.org");
    let member = json!({"principal_type": "user", "principal_id": ann.id, "role": "contributor"});
    admin.call(201, "POST", &format!("/shares/{team}/members"), member);
    ann.get(&format!("/files/{kept}"));
    ann.call(403, "DELETE", &format!("/files/{kept}"), Value::Null);
    ann.call(403, "GET", POLICIES, Value::Null);

    for (policy, expected) in [
        (json!({"name": "A", "scope_type": "tenant"}), "minimum_days or both"),
        (json!({"name": "A", "scope_type": "share", "minimum_days": 1}), "is required"),
        (
            json!({"name": "A", "scope_type": "tenant", "minimum_days": 9, "retention_days": 8}),
            "retention_days",
        ),
    ] {
        admin.assert_invalid(POLICIES, policy, expected);
    }
}
