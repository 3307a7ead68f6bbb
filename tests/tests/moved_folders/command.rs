//! `scaidrive sync`.

use std::fs;

use tests::{Running, wait};

use super::{FILES, assert_continued, change_on_server, files, remote_files, shell, sync, synced};
use crate::desktop::harness::Setup;

fn watch(setup: &Setup, folder: &str, place: &str) -> Running {
    let log = setup.client.path("log");
    setup.write("log", "");
    let running = setup.client.start_logged(&["sync", folder, place], &log);
    wait("it watches", || fs::read_to_string(&log).is_ok_and(|text| text.contains("Watching")));
    running
}

#[test]
fn a_moved_folder_keeps_its_state_filters_and_trash() {
    let setup = Setup::shared();
    let cases = [
        ("renamed", "mv up/old up/new", "up/new"),
        ("parent", "mv up above", "above/old"),
        ("inodes", "cp -a up/old new; rm -r up", "new"),
        ("times", "cp -r up/old new; rm -r up", "new"),
        ("linked", "cp -a up/old new; rm -r up/old; ln -s ../new up/old", "up/old"),
        // Releases wrote no record, and the first one no summary either.
        ("second", "rm ../.local/state/scaidrive/sync/*.folder; mv up/old new", "new"),
        ("first", "mv up/old new; cd ../.local/state/scaidrive/sync; rm *.folder *.json", "new"),
    ];
    for (count, (share, script, now)) in cases.into_iter().enumerate() {
        let (old, now) = (format!("{share}/up/old"), format!("{share}/{now}"));
        setup.write(&format!("{old}/early"), "early");
        synced(&setup, &old, share);
        setup.client.run(&["rm", &format!("{share}:/early")]);
        sync(&setup, &old, share);
        shell(&setup, &format!("cd {share}; touch up/old/x.private; {script}"));
        change_on_server(&setup, share);
        sync(&setup, &now, share);
        shell(&setup, &format!("rm {now}/x.private"));
        assert_continued(&setup, &now, share);
        let trashes = fs::read_dir(setup.client.path(".local/state/scaidrive/trash"));
        assert_eq!(trashes.expect("listed").count(), count + 1, "{share}");
        let status = setup.client.run(&["status"]).output;
        assert_eq!(status.matches(&format!("{share}:/")).count(), 1, "{status}");
    }
}

#[test]
fn after_a_move_to_another_disk_edits_are_sent_and_missing_files_return() {
    let setup = Setup::shared();
    synced(&setup, "old", "Team");
    shell(&setup, "cp -a old new; rm -r old new/sub; printf mine > new/a");
    change_on_server(&setup, "Team");
    sync(&setup, "new", "Team");
    assert_continued(&setup, "new", "Team");
    assert_eq!(setup.client.run(&["cat", "Team:/a"]).output, "mine");
}

#[test]
fn a_copy_deletes_overwrites_and_revives_nothing() {
    let setup = Setup::shared();
    let cases = [
        ("fresh", "rm -r copy; cp -a team copy; rm copy/b"),
        ("moved", "rm -r copy; cp -a team copy; rm copy/b; mv team elsewhere"),
        ("old", "true"),
        ("only", "rm -r team"),
        ("restored", "rm -r team; mv copy backup; cp -a backup copy"),
        ("trashed", "mkdir -p Trash/files; mv team Trash/files; rm -r copy; ln -s T*/*/team copy"),
    ];
    for (share, script) in cases {
        let (team, copy) = (format!("{share}/team"), format!("{share}/copy"));
        synced(&setup, &team, share);
        shell(&setup, &format!("cd {share}; cp -a team copy; printf newer | tee team/a > team/e"));
        sync(&setup, &team, share);
        setup.client.run(&["rm", &format!("{share}:/deleted")]);
        shell(&setup, &format!("cd {share}; {script}"));
        sync(&setup, &copy, share);
        let remote = remote_files(&setup, share);
        assert_eq!(files(&setup.client.path(&copy)), remote, "{share}");
        assert_eq!(remote, ["a", "b", "c", "e", "edited", "sub/d"], "{share}");
        assert_eq!(setup.client.run(&["cat", &format!("{share}:/a")]).output, "newer");
    }
}

#[test]
fn another_folder_at_the_old_path_deletes_nothing_and_the_moved_one_continues() {
    let setup = Setup::shared();
    for (share, script) in [("empty", "mkdir old"), ("copy", "cp -a new old; rm old/b")] {
        let (old, new) = (format!("{share}/old"), format!("{share}/new"));
        synced(&setup, &old, share);
        shell(&setup, &format!("mv {old} {new}"));
        let ran = setup.client.try_run(&["sync", &old, share, "--once"]);
        assert!(ran.code == Some(4) && ran.errors.contains(&new), "{ran:?}");
        shell(&setup, &format!("cd {share}; {script}"));
        assert_eq!(setup.client.try_run(&["sync", &old, share, "--once"]).code, Some(1));
        assert_eq!(remote_files(&setup, share), FILES);
        change_on_server(&setup, share);
        sync(&setup, &new, share);
        assert_continued(&setup, &new, share);
    }
    // The path that the folder left is free for a new one.
    sync(&setup, "empty/old", "empty");
    assert_continued(&setup, "empty/old", "empty");
}

#[test]
fn watch_mode_follows_a_move_also_after_a_restart_with_the_old_path() {
    let setup = Setup::shared();
    synced(&setup, "up/team", "Team");
    let running = watch(&setup, "up/team", "Team");
    shell(&setup, "mv up above");
    change_on_server(&setup, "Team");
    super::wait_until_continued(&setup, "above/team", "Team");
    drop(running);
    shell(&setup, "mkdir -p far/away; mv above/team far/away/work; rm far/away/work/a");
    let _running = watch(&setup, "up/team", "Team");
    wait("the deletion is sent", || setup.client.try_run(&["stat", "Team:/a"]).code == Some(4));
}

#[tokio::test]
async fn the_old_name_of_a_renamed_share_or_remote_folder_keeps_syncing() {
    let setup = Setup::shared();
    let share = synced(&setup, "team", "Team");
    shell(&setup, "mkdir part");
    sync(&setup, "part", "Team:/sub");
    setup.client.run(&["mv", "Team:/sub", "Team:/archive"]);
    setup.client.run(&["mkdir", "Team:/sub"]);
    setup.write("part/one", "1");
    assert!(sync(&setup, "part", "Team:/sub").errors.contains("Team:/archive"));
    super::rename_share(&setup, &share, "Crew").await;
    setup.write("part/two", "2");
    sync(&setup, "part", "Team:/sub");
    sync(&setup, "team", "Team");
    assert_eq!(files(&setup.client.path("team/archive")), ["d", "one", "two"]);
    assert_eq!(files(&setup.client.path("team/sub")), [""; 0]);
}

#[test]
fn nested_folders_are_refused_only_if_they_would_copy_without_end() {
    let setup = Setup::shared();
    synced(&setup, "team", "Team");
    setup.share("Other");
    shell(&setup, "mkdir team/x.private; ln -s team/sub link");
    let _running = watch(&setup, "team", "Team");
    for (folder, place) in [("link", "Team"), ("team", "Team:/sub"), (".", "Team")] {
        let ran = setup.client.try_run(&["sync", folder, place, "--once"]);
        assert!(ran.code == Some(2) && ran.errors.contains("without end"), "{ran:?}");
    }
    assert!(sync(&setup, "team/sub", "Other").errors.contains("is inside the synced folder"));
    sync(&setup, "team/sub", "Team:/sub");
    assert!(!sync(&setup, "team/x.private", "Team").errors.contains("warning"));
    assert_eq!(remote_files(&setup, "Team"), FILES);
}

/// C3: a device sends only what its user did.
#[test]
fn new_excludes_replace_the_old_ones() {
    let setup = Setup::shared();
    synced(&setup, "team", "Team");
    setup.write("team/x.private", "private");
    setup.write("team/x.iso", "image");
    setup.client.run(&["sync", "team", "Team", "--once", "--exclude", "*.iso"]);
    assert_eq!(remote_files(&setup, "Team"), [&FILES[..], &["x.private"]].concat());
}

/// C3: a device sends only what its user did.
#[test]
fn a_lost_database_does_not_publish_excluded_files() {
    let setup = Setup::shared();
    synced(&setup, "team", "Team");
    setup.write("team/x.private", "private");
    for command in ["truncate -s 0 */sync/*.redb", "rm */sync/*.redb", "rm -r scaidrive"] {
        shell(&setup, &format!("cd .local/state && {command}"));
        setup.client.run(&["sync", "team", "Team", "--once"]);
        assert_eq!(remote_files(&setup, "Team"), FILES);
    }
}

/// C6: a small change does not wait for a failing one.
#[test]
fn an_oversized_ignore_file_on_the_server_stops_no_other_item() {
    let setup = Setup::shared();
    synced(&setup, "team", "Team");
    setup.put("Team:/.scaidriveignore", &"#\n".repeat(600_000));
    for text in ["first", "second"] {
        setup.write("team/a", text);
        let ran = setup.client.try_run(&["sync", "team", "Team", "--once"]);
        assert!(ran.errors.contains("larger than 1 MiB"), "{}", ran.errors);
        assert_eq!(setup.client.run(&["cat", "Team:/a"]).output, text);
    }
}

/// C6: a small change does not wait for a failing one.
#[test]
fn a_large_file_renamed_to_an_ignore_file_stops_no_sync_at_or_below_it() {
    let setup = Setup::shared();
    setup.share("Team");
    setup.put("Team:/large", &"#\n".repeat(600_000));
    setup.put("Team:/d/x", "text");
    setup.write("team/b", "text");
    setup.write("team/c", "text");
    setup.client.run(&["sync", "team", "Team", "--once"]);
    setup.write("sub/e", "text");
    setup.client.run(&["sync", "sub", "Team:/d/", "--once"]);
    setup.client.run(&["mv", "Team:/large", "Team:/.scaidriveignore"]);
    for (folder, place, name) in
        [("team", "Team:/", "b"), ("team", "Team:/", "c"), ("sub", "Team:/d/", "e")]
    {
        setup.write(&format!("{folder}/{name}"), name);
        setup.write(&format!("{folder}/new"), "waits");
        let ran = setup.client.try_run(&["sync", folder, place, "--once"]);
        assert!(ran.errors.contains("new: it waits for the download"), "{}", ran.errors);
        assert!(ran.errors.contains("larger than 1 MiB"), "{}", ran.errors);
        assert_eq!(setup.client.run(&["cat", &format!("{place}{name}")]).output, name);
    }
}

/// C3: a device sends only what its user did.
#[test]
fn put_and_the_sync_of_a_subfolder_obey_the_ignore_file() {
    let setup = Setup::shared();
    setup.share("Team");
    setup.write("a/.scaidriveignore", "*.key");
    for path in ["a/d/x", "a/d/x.key", "a/d/x.key~", "a/$RECYCLE.BIN/z", "b/y", "b/y.key"] {
        setup.write(path, "text");
    }
    setup.write("a/d/talk.key.7z", "no pattern matches it");
    let errors = setup.client.run(&["put", "-r", "a", "Team:/"]).errors;
    assert!(errors.contains("skipped: d/x.key"), "{errors}");
    setup.client.run(&["sync", "b", "Team:/a/d", "--once"]);
    assert_eq!(remote_files(&setup, "Team"), ["a/d/talk.key.7z", "a/d/x", "a/d/x.key~", "a/d/y"]);
}

/// C3: a device sends only what its user did.
#[test]
fn the_servers_ignore_files_apply_without_a_local_copy() {
    let setup = Setup::shared();
    setup.share("Team");
    setup.put("Team:/.scaidriveignore", "*.key");
    setup.put("Team:/d/e/.scaidriveignore", "/pay");
    for folder in ["a", "b", "c"] {
        for name in [folder, "x.key", "pay"] {
            setup.write(&format!("{folder}/d/e/{name}"), "text");
        }
    }
    setup.client.run(&["put", "-r", "a/d", "Team:/"]);
    setup.client.run(&["sync", "b", "Team", "--once", "--select", "d"]);
    setup.client.run(&["sync", "c", "Team", "--once", "--exclude", ".*"]);
    assert_eq!(remote_files(&setup, "Team"), ["d/e/a", "d/e/b", "d/e/c"]);
}

/// Runs each step as a single sync, or else loses the state. Returns the files of `Other`.
fn files_after(steps: &[&str]) -> String {
    let setup = Setup::shared();
    setup.share("Team");
    setup.share("Other");
    for path in ["d/a/x", "d/a/y", "d/b/x"] {
        setup.write(path, "text");
    }
    for &step in steps {
        if step == "lose" {
            shell(&setup, "rm -r .local/state/scaidrive; touch d/b/new");
        } else if step == "lose the filter file" {
            shell(&setup, "rm d/.scaidrive-filters.*");
        } else {
            setup
                .client
                .run(&Vec::from_iter(["sync", "--once"].into_iter().chain(step.split(' '))));
        }
    }
    remote_files(&setup, "Other").join(" ")
}

#[test]
fn after_a_lost_state_each_sync_keeps_its_own_filters() {
    let steps = ["d Team --select=a", "d Other --select=b", "lose", "d Team", "d Other"];
    assert_eq!(files_after(&steps), "b/new b/x");
    let steps = ["d Other", "d Team --exclude=b", "lose", "d Team", "d Other"];
    assert_eq!(files_after(&steps), "a/x a/y b/new b/x");
}

/// C8: only its own patterns and the ignore files apply to a sync.
#[test]
fn a_second_sync_does_not_get_the_excludes_of_the_first() {
    assert_eq!(files_after(&["d Team --exclude=x", "d Other"]), "a/x a/y b/x");
    assert_eq!(files_after(&["d Team --exclude=x", "lose", "d/a Other"]), "x y");
}

/// Linux limits an attribute to 64 KiB, so these filters are in a file.
#[cfg(target_os = "linux")]
#[test]
fn lost_filters_exclude_everything_until_others_are_given() {
    let long = Vec::from_iter((0..330).map(|number| format!("--exclude=/{number:0200}"))).join(" ");
    let other = format!("d Other --exclude=x {long}");
    assert_eq!(files_after(&[&other, "lose", "d Other"]), "a/y b/new");
    let lost = [other.as_str(), "lose", "lose the filter file", "d Other", "d Other --exclude=x"];
    assert_eq!(files_after(&lost[..4]), "a/y");
    assert_eq!(files_after(&lost), "a/y b/new");
}

#[test]
fn put_replaces_the_users_own_patterns_and_names_those_of_the_server() {
    let setup = Setup::shared();
    setup.share("Team");
    setup.put("Team:/.scaidriveignore", "y");
    setup.put("Team:/d/.scaidriveignore", "x");
    for path in ["d/.scaidriveignore", "d/x", "d/y"] {
        setup.write(path, "other");
    }
    let errors = setup.client.run(&["put", "-r", "d", "Team:/"]).errors;
    assert!(errors.contains("y: the server's version") && errors.contains("version 1"), "{errors}");
    assert_eq!(remote_files(&setup, "Team"), ["d/x"]);
}
