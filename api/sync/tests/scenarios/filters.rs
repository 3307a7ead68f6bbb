//! Filters over several rounds.

use std::fs;
use std::time::{Duration, UNIX_EPOCH};

use api_sync_engine::failure::Exit;
use api_sync_engine::folder::{KeptChoice, SkipCause};
use api_sync_engine::reconcile::pair::{FilterChange, Pair};
use api_sync_engine::state::Edit;
use api_types::v1::error::ErrorCode;

use super::{Person, Share, assert_synced};

/// Syncs, and returns the items that are not synced.
async fn waiting(person: &Person) -> Vec<(String, SkipCause)> {
    let (_, outcome) = person.sync_with(|_| ()).await;
    outcome.waiting(&person.root).into_iter().map(|it| (it.path, it.cause)).collect()
}

fn decide(person: &Person, upload: bool) {
    let choice = KeptChoice { upload, ..KeptChoice::default() };
    choice.store(&person.pair(), &person.state()).expect("an item is kept");
}

fn without_flags(pair: &mut Pair) {
    pair.filters = FilterChange::default();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn filters_are_remembered_and_a_selected_folder_is_followed_through_renames() {
    let share = Share::new().await;
    let mut ann = Person::new(&share);
    for name in ["a/b/x", "a/b/x.log", "other/y"] {
        share.write(name, name.as_bytes());
    }
    (ann.select, ann.exclude) = (vec!["a/b".to_owned()], vec!["*.log".to_owned()]);
    ann.sync().await;
    let here = || ann.files().into_keys().collect::<Vec<_>>();
    share.rename("a/b", "a/c");
    ann.sync_with(without_flags).await;
    assert_eq!(here(), ["a/c/x"]);
    ann.rename("a", "n");
    share.write("a/c/new", b"new");
    // A service passes the old name again.
    ann.sync().await;
    assert_eq!(here(), ["n/c/new", "n/c/x"]);
    let there: Vec<String> = share.files().into_keys().collect();
    assert_eq!(there, ["n/c/new", "n/c/x", "n/c/x.log", "other/y"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn selecting_a_folder_that_does_not_exist_is_an_error_and_changes_nothing() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("docs/x", b"x");
    ann.sync().await;
    for wrong in ["dosc", "docs/x"] {
        let select = |pair: &mut Pair| pair.filters.select = Some(vec![wrong.to_owned()]);
        let failure = ann.try_sync(select).await.expect_err("it is refused");
        assert!(failure.exit == Exit::NotFound && failure.line().contains(wrong), "{failure:?}");
    }
    let state = ann.state();
    assert!(state.filters().expect("read").select.is_empty());
    assert_eq!(state.base().expect("read").len(), 2);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_servers_ignore_file_applies_before_anything_else_is_synced() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    share.write(".scaidriveignore", b"build/\n");
    for name in ["build/o", "x", ".x.swp", ".DS_Store"] {
        ann.write(name, b"x");
    }
    ann.sync().await;
    assert_eq!(share.files().into_keys().collect::<Vec<_>>(), [".scaidriveignore", "x"]);
    ann.sync_with(|pair| pair.filters.no_default_excludes = Some(true)).await;
    assert_eq!(share.files().len(), 4);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_move_to_an_excluded_path_is_reported_and_one_to_a_wastebasket_is_a_deletion() {
    let share = Share::new().await;
    let mut ann = Person::new(&share);
    ann.exclude = vec!["*.bak".to_owned()];
    for name in ["music/a", "x", "y", "z", "old.bak/deep/o", ".Trash-1000/files/t"] {
        ann.write(name, name.as_bytes());
    }
    ann.sync().await;
    ann.rename("music", "music.bak");
    ann.rename("x", "old.bak/deep/x");
    ann.rename("y", ".Trash-1000/files/y");
    let (_, outcome) = ann.sync_with(|_| ()).await;
    assert_eq!(share.files().into_keys().collect::<Vec<_>>(), ["music/a", "x", "z"]);
    let skipped: Vec<&str> = outcome.left_alone.iter().map(|left| left.path.as_str()).collect();
    assert_eq!(skipped, ["music", "x"]);
    assert!(outcome.left_alone[0].reason.contains("music.bak"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leftovers_keep_no_folder_from_being_deleted_on_either_side() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    for name in ["d/x", "d/.DS_Store", "e/y", "z"] {
        ann.write(name, name.as_bytes());
    }
    ann.sync().await;
    share.write("e/.DS_Store", b"from an older client");
    share.delete("d");
    fs::remove_dir_all(ann.path("e")).expect("removed");
    ann.sync().await;
    assert_synced(&ann, &share);
    assert_eq!(ann.files().len(), 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_colleagues_rename_keeps_excluded_files_local_and_an_own_one_does_not() {
    let share = Share::new().await;
    let mut ann = Person::new(&share);
    ann.exclude = vec!["a/private".to_owned(), "o/build".to_owned()];
    for path in ["a/x", "a/private/y", "o/build/z"] {
        ann.write(path, b"x");
    }
    ann.sync().await;
    for (from, to, is_own) in [("a", "b", false), ("b", "m", true), ("m", "c", false)] {
        if is_own {
            ann.rename(from, to);
        } else {
            share.rename(from, to);
        }
        assert_eq!(waiting(&ann).await, [(format!("{to}/private"), SkipCause::FormerlyIgnored)]);
        assert_eq!(Vec::from_iter(share.files().into_keys()), [format!("{to}/x")]);
    }
    ann.rename("o", "p");
    decide(&ann, true);
    assert_eq!(waiting(&ann).await, []);
    assert_eq!(Vec::from_iter(share.files().into_keys()), ["c/private/y", "c/x", "p/build/z"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_interrupted_eviction_deletes_nothing_on_the_server() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("a/x", b"x");
    ann.write("a/y", b"y");
    ann.sync().await;
    ann.sync_with(|pair| pair.filters.exclude = Some(vec!["a".to_owned()])).await;
    ann.rename("a/x", "a/.scaidrive-0123456789abcdef.part");
    ann.sync_with(|pair| pair.filters.exclude = Some(Vec::new())).await;
    assert_eq!(Vec::from_iter(share.files().into_keys()), ["a/x", "a/y"]);
}

/// C3 and C8: a device sends what its user's own change includes, and nothing else unasked.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_a_colleagues_change_of_the_ignore_file_waits_for_a_choice() {
    const FILE: &str = ".scaidriveignore";
    for change in ["deleted", "replaced", "conflict", "missing", "checkout", "exception"] {
        let share = Share::new().await;
        let ann = Person::new(&share);
        ann.write("d/synced.key", b"old");
        ann.write("x", b"x");
        ann.sync().await;
        ann.write(FILE, b"*.key\n");
        ann.write("d/private.key", b"private");
        ann.sync().await;
        match change {
            "deleted" => {
                share.delete(FILE);
            }
            "missing" => fs::remove_file(ann.path(FILE)).expect("removed"),
            "checkout" => ann.write(FILE, b"*.o\n"),
            "exception" => ann.write(FILE, b"*.key\n!/d/*.key\n"),
            _ => {
                share.write(FILE, b"*.o\n");
            }
        }
        if change == "conflict" {
            ann.write(FILE, b"*.key\n*.log\n");
        }
        ann.write("d/synced.key", b"edited");
        ann.sync_with(|pair| pair.filters.exclude = Some(vec!["*.tmp".to_owned()])).await;
        // It passes empty lists, as a service with `--reset-filters` does.
        let listed = waiting(&ann).await;
        assert_eq!(ann.state().filters().expect("read").exclude, [""; 0], "{change}");
        if ["deleted", "replaced", "conflict"].contains(&change) {
            let both = |cause| ["d/private.key", "d/synced.key"].map(|it| (it.to_owned(), cause));
            assert_eq!(listed, both(SkipCause::FormerlyIgnored), "{change}");
            decide(&ann, false);
            assert_eq!(waiting(&ann).await, both(SkipCause::KeptLocal));
            assert_eq!(share.files()["d/synced.key"], b"old", "{change}");
            assert!(!share.files().contains_key("d/private.key"), "{change}");
            decide(&ann, true);
        }
        assert_eq!(waiting(&ann).await, [], "{change}");
        assert_eq!(share.files()["d/synced.key"], b"edited", "{change}");
        assert!(share.files().contains_key("d/private.key"), "{change}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_that_waits_for_a_choice_beside_a_namesake_waits_in_its_renamed_folder() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("d/.scaidriveignore", b".env\n");
    ann.write("d/.env", b"password");
    ann.sync().await;
    share.write("d/.scaidriveignore", b"*.o\n");
    share.write("d/.env", b"sample");
    assert_eq!(waiting(&ann).await, [("d/.env".into(), SkipCause::FormerlyIgnored)]);
    ann.rename("d", "e");
    for _ in 0..2 {
        assert_eq!(waiting(&ann).await, [("e/.env".into(), SkipCause::FormerlyIgnored)]);
    }
    assert!(share.files().values().all(|it| it != b"password"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_older_file_replaces_newer_content_with_a_warning() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    for (content, year, is_older) in [("a", 40, false), ("bb", 41, false), ("a", 40, true)] {
        ann.write("x", content.as_bytes());
        let file = fs::File::options().write(true).open(ann.path("x")).expect("opened");
        file.set_modified(UNIX_EPOCH + Duration::from_secs(year * 31_536_000)).expect("dated");
        drop(file);
        let (_, outcome) = ann.sync_with(|_| ()).await;
        assert_eq!(outcome.warnings.iter().any(|it| it.contains("newer content")), is_older);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_ignore_file_in_a_subfolder_applies_until_the_user_removes_it() {
    for is_own in [true, false] {
        let share = Share::new().await;
        let ann = Person::new(&share);
        ann.write("d/x", b"x");
        ann.sync().await;
        if is_own {
            ann.write("d/.scaidriveignore", b"*.key");
        } else {
            share.write("d/.scaidriveignore", b"*.key");
        }
        ann.write("d/a.key", b"private");
        ann.sync().await;
        ann.rename("d", "e");
        ann.sync().await;
        assert_eq!(Vec::from_iter(share.files().into_keys()), ["e/.scaidriveignore", "e/x"]);
        fs::remove_file(ann.path("e/.scaidriveignore")).unwrap();
        ann.sync().await;
        assert_eq!(Vec::from_iter(share.files().into_keys()), ["e/a.key", "e/x"]);
    }
}

/// C8: an item that no pattern matches is synced.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_a_matching_pattern_leaves_an_item_out() {
    let share = Share::new().await;
    let mut ann = Person::new(&share);
    ann.exclude = vec!["core".to_owned()];
    ann.write(".scaidriveignore", b"*.s\nbuild/\n.env\n*.log\n* #*\nreport #1\n");
    let ignored = [".env", "build/out", "core", "report #1", "sales.log", "start.s"];
    let others =
        [".env.e2e", "boot.S", "docs/Build/a", "link", "report", "sales.bak", "src/Core/a"];
    for name in ignored.into_iter().chain(others).filter(|name| *name != "link") {
        ann.write(name, name.as_bytes());
    }
    fs::hard_link(ann.path("build/out"), ann.path("link")).expect("linked");
    let (_, outcome) = ann.sync_with(|_| ()).await;
    assert!(outcome.is_settled() && outcome.warnings.is_empty(), "{outcome:?}");
    let there = share.files().into_keys().filter(|path| path != ".scaidriveignore");
    assert_eq!(Vec::from_iter(there), others);
    assert_eq!(ann.state().filters().expect("read").exclude, ["core"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_conflict_copy_of_a_folder_keeps_its_excluded_files_local() {
    let share = Share::new().await;
    let mut ann = Person::new(&share);
    ann.exclude = vec!["d/deep/private".to_owned()];
    ann.write("d/x", b"x");
    ann.write("d/deep/private", b"private");
    share.write("d", b"a file");
    ann.sync().await;
    ann.sync().await;
    let there = Vec::from_iter(share.files().into_keys());
    assert!(there.len() == 2 && there[1].ends_with(")/x"), "{there:?}");
}

/// C3 and C6: nothing is sent that the file may list, and nothing else waits for it.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn new_items_wait_for_an_ignore_file_that_cannot_be_downloaded() {
    // The ignore file's folder, and the synced folder.
    let places = [("", ""), ("d/", ""), ("", "d/")];
    for ((at, top), is_large) in places.into_iter().flat_map(|it| [(it, false), (it, true)]) {
        let case = format!("{at:?} {top:?} {is_large}");
        let share = Share::new().await;
        let ann = Person::new(&share);
        share.write("d/edited", b"old");
        let folder_id = (!top.is_empty()).then(|| share.find("d"));
        let adjust = |pair: &mut Pair| pair.folder_id.clone_from(&folder_id);
        ann.sync_with(adjust).await;
        let file = format!("{at}.scaidriveignore");
        share.write(&file, "*.key\n".repeat(if is_large { 200_000 } else { 2 }).as_bytes());
        if !is_large {
            share.proxy.remove_route("/batch/download");
            let url = format!("{}/content", share.find(&file));
            share.proxy.refuse(url, ErrorCode::PermissionDenied);
        }
        share.write("d/theirs", b"theirs");
        let written = ["d/edited", "d/a.key", "d/new/x", "outside"];
        for path in written.into_iter().filter_map(|it| it.strip_prefix(top)) {
            ann.write(path, path.as_bytes());
        }
        for _ in 0..2 {
            let (_, outcome) = ann.sync_with(adjust).await;
            let there = share.list("file");
            assert!(!there.contains_key("d/a.key"), "{case}");
            assert_eq!(Vec::from_iter(share.list("folder").into_keys()), ["d"], "{case}");
            assert_eq!(there.contains_key("outside"), !at.is_empty(), "{case}");
            for path in ["d/a.key", "d/new"].map(|it| &it[top.len()..]) {
                let listed = outcome.problems.iter().find(|it| it.path.as_deref() == Some(path));
                assert!(listed.is_some_and(|it| it.line().contains(&file)), "{case}: {outcome:?}");
            }
        }
        share.proxy.clear_faults();
        share.write(&file, b"*.key\n");
        for path in ["d/edited", "d/theirs"] {
            assert_eq!(share.files()[path], ann.files()[&path[top.len()..]], "{case}");
        }
        let (_, outcome) = ann.sync_with(adjust).await;
        assert!(outcome.is_settled(), "{case}: {outcome:?}");
        let there = share.list("file");
        assert!(there.contains_key("d/new/x") && !there.contains_key("d/a.key"), "{case}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_excludes_that_release_0_5_generated_are_listed_and_can_be_released() {
    let share = Share::new().await;
    let mut ann = Person::new(&share);
    ann.write("x", b"x");
    ann.sync().await;
    ann.write("a [1].psd", b"a");
    let stored = r#"{"exclude": ["*.tmp", "/a [[]1[]].psd"], "followed": ["/a [[]1[]].psd"],
        "select": [], "no_default_excludes": false, "ignore_file": ""}"#;
    let filters = serde_json::from_str(stored).expect("the form of that release");
    ann.state().write(&[Edit::Filters(filters)]).expect("written");
    ann.exclude = vec!["*.log".to_owned()];
    assert_eq!(waiting(&ann).await, [("a [1].psd".to_owned(), SkipCause::KeptLocal)]);
    assert_eq!(
        (share.files().len(), ann.state().filters().expect("read").exclude),
        (1, ann.exclude.clone())
    );
    decide(&ann, true);
    ann.sync().await;
    assert_synced(&ann, &share);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_kept_item_outlasts_the_users_next_edit_of_the_ignore_file_and_its_own_absence() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    let (file, decomposed, composed) = ("p/.scaidriveignore", "p/cle\u{301}.key", "p/cl\u{e9}.key");
    ann.write(file, b"*.key\n");
    ann.write(decomposed, b"private");
    ann.sync().await;
    share.write(file, b"*.o\n");
    share.write(composed, b"theirs");
    ann.sync().await;
    ann.write(file, b"*.o\n*.tmp\n");
    assert_eq!(waiting(&ann).await, [(composed.to_owned(), SkipCause::FormerlyIgnored)]);
    decide(&ann, false);
    fs::remove_file(ann.path(decomposed)).expect("removed");
    assert_eq!(waiting(&ann).await, [(composed.to_owned(), SkipCause::KeptLocal)]);
    ann.write(decomposed, b"private");
    ann.sync().await;
    assert!(share.files().values().all(|content| content != b"private"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_ignored_content_of_a_deleted_project_needs_no_decision() {
    let share = Share::new().await;
    share.write("app/.scaidriveignore", b"target/\n");
    share.write("other", b"x");
    let ann = Person::new(&share);
    ann.sync().await;
    ann.write("app/target/main.o", b"x");
    ann.sync().await;
    share.delete("app");
    ann.sync().await;
    assert_eq!(waiting(&ann).await, [("app/target".to_owned(), SkipCause::KeptLocal)]);
    assert_eq!(Vec::from_iter(share.files().into_keys()), ["other"]);
}
