//! Bad input gives a clear message, loses nothing and stops nothing else.

use std::fs;
use std::os::unix::fs::symlink;

use serde_json::json;
use tests::{Client, Ran};

use super::support::{OPERATOR, Source, Target, tree_of};

fn assert_says(ran: &Ran, code: i32, parts: &[&str]) {
    assert_eq!(ran.code, Some(code), "{ran:?}");
    assert!(parts.iter().all(|part| ran.errors.contains(part)), "{parts:?} in {}", ran.errors);
}

#[test]
fn a_file_that_cannot_be_read_or_leaves_the_root_stops_no_other() {
    let (target, mut source) = (Target::start(), Source::new());
    let ids = ["good", "missing", "folder", "dots", "absolute", "link", "invalid", "history"];
    for id in ids {
        source.file(id, "A", id, id);
    }
    let (outside, old) = (source.root().with_file_name("outside"), source.disk("history"));
    source.edit("history", "ann", "history 2");
    let healthy = ids.map(|id| (source.record(id).clone(), source.disk(id)));
    fs::write(&outside, "secret").unwrap();
    for path in [old, source.disk("missing"), source.disk("folder"), source.disk("link")] {
        fs::remove_file(path).unwrap();
    }
    fs::create_dir(source.disk("folder")).unwrap();
    symlink(&outside, source.disk("link")).unwrap();
    source.record("dots")["content"] = json!("../outside");
    source.record("absolute")["content"] = json!(outside);
    source.record("invalid")["modified_at"] = json!("yesterday");
    source.rest.push(json!({ "type": "calendar" }));

    let failed = ["A/missing", "A/folder", "A/dots", "A/absolute", "A/link", "line 11"];
    let left = ["left behind: A/history", "\"calendar\"", "6 findings need attention"];
    for flags in [&["--dry-run"][..], &[]] {
        assert_says(&target.import(&source, flags), 1, &[&failed[..], &left].concat());
    }
    assert_eq!(target.tree("A"), tree_of(&[("good", "good"), ("history", "history 2")]));

    fs::remove_dir(source.disk("folder")).unwrap();
    fs::remove_file(source.disk("link")).unwrap();
    for (id, (record, disk)) in ids.into_iter().zip(healthy).skip(1).take(6) {
        *source.record(id) = record;
        fs::write(disk, id).unwrap();
    }
    target.pass(&source, 0);
    assert_eq!(target.tree("A").len(), ids.len());
}

#[test]
fn what_a_manifest_lacks_by_accident_is_not_deleted() {
    let (target, mut source) = (Target::start(), Source::new());
    source.folder("d", "A", "d");
    source.file("1", "d", "1", "one");
    source.file("2", "B", "2", "two");
    let run = |edit: &dyn Fn(&str) -> String| {
        let manifest = source.export();
        fs::write(&manifest, edit(&fs::read_to_string(&manifest).unwrap())).unwrap();
        target.operator.try_run(&["import", "run", &manifest])
    };
    let cut = |text: &str| text[..text.find("\"name\":\"2\"").unwrap()].to_owned();
    assert_says(&run(&cut), 1, &["truncated", "line 8", "export it again"]);
    assert_eq!((target.tree("A").len(), target.tree("B").len()), (2, 0));
    target.pass(&source, 0);
    let all = [target.tree("A"), target.tree("B")];
    assert_eq!(all[1], tree_of(&[("2", "two")]));

    assert_says(&run(&cut), 1, &["truncated"]);
    let without = |text: &str| {
        Vec::from_iter(text.lines().filter(|line| !line.contains("\"name\":\"2\""))).join("\n")
    };
    assert_says(&run(&without), 1, &["it has 7 records, not 8"]);
    assert_says(&run(&|_| String::new()), 2, &["is empty"]);
    assert_says(&run(&|text| text.replace("\"version\":1", "\"version\":2")), 2, &["version 2"]);
    assert_says(&run(&|text| text.replace("2021-", "2020-")), 2, &["is older"]);
    assert_says(&target.operator.try_run(&["import", "run", "none"]), 4, &["none"]);
    let member = Client::new(&target.server, "bob@example.org");
    assert_says(&member.try_run(&["import", "run", &source.export()]), 3, &["administrator"]);
    let token = target.server.command(&["token", "--user", OPERATOR, "--scope", "admin:*"]);
    assert_says(&target.import(&source, &["--token", token.trim()]), 3, &["files:write"]);

    source.remove("1");
    source.rest.push(json!({
        "type": "skipped", "reason": "unreadable", "path": "d", "item": "d", "keep": true,
    }));
    assert_says(&target.import(&source, &[]), 0, &["left behind: d: unreadable"]);
    assert_eq!([target.tree("A"), target.tree("B")], all);
}

#[test]
fn a_full_quota_stops_only_what_does_not_fit() {
    let (target, mut source) = (Target::start(), Source::new());
    target.pass(&source, 0);
    let share = target.share("A");
    target.server.command(&["quota", "set", "share", &share, "50000"]);
    for (id, parent, size) in
        [("a", "A", 99_000), ("b", "A", 400_000), ("c", "A", 9), ("d", "B", 99_000)]
    {
        source.file(id, parent, id, id.repeat(size));
    }
    assert_says(&target.import(&source, &[]), 7, &["A/a", "A/b", "raise the quota"]);
    assert_eq!((target.tree("A").len(), target.tree("B").len()), (1, 1));
    target.server.command(&["quota", "remove", "share", &share]);
    assert_eq!(target.pass(&source, 0)["counts"]["files"], 2);
    assert_eq!(target.tree("A").len(), 3);
}
