//! Example changes on both sides, with the plans that they produce.

use expect_test::{Expect, expect};
use node_base::NamePolicy;

use super::model::{Model, options};
use crate::{NameProblem, Options, Step};

/// Syncs `synced`, applies `change`, and checks the steps and the final tree.
fn check(synced: &[&str], change: impl FnOnce(&mut Model), expected: &Expect) {
    let mut model = Model::default();
    model.create(synced);
    change(&mut model);
    let steps = sync(&mut model, &options());
    assert_eq!(model.listing_here(), model.listing_there());
    expected.assert_eq(&format!("{}\n= {}\n", steps.join("\n"), model.listing_here()));
}

fn sync(model: &mut Model, options: &Options) -> Vec<String> {
    let steps = model.sync(options);
    steps.iter().filter(|step| !matches!(step, Step::Rebase { .. })).map(describe).collect()
}

fn describe(step: &Step) -> String {
    match step {
        Step::MoveLocal { from, to, .. } => format!("move here {from} to {to}"),
        Step::MoveRemote { from, to, .. } => format!("move there {from} to {to}"),
        Step::KeepBeside { from, to } => format!("keep {from} as {to}"),
        Step::DeleteLocalFile { path, .. } => format!("delete here {path}"),
        Step::DeleteLocalFolder { path } => format!("delete here {path}/"),
        Step::DeleteRemote { path, is_folder: true, .. } => format!("delete there {path}/"),
        Step::DeleteRemote { path, .. } => format!("delete there {path}"),
        Step::MakeLocalFolder { path, .. } => format!("make here {path}/"),
        Step::MakeRemoteFolder { path } => format!("make there {path}/"),
        Step::Rebase { paths } => format!("rebase {paths:?}"),
        Step::Adopt { path } => format!("the same {path}"),
        Step::MarkRemote { path, executable, .. } => format!("mark there {path} {executable}"),
        Step::MarkLocal { path, executable } => format!("mark here {path} {executable}"),
        Step::Download { path, .. } => format!("down {path}"),
        Step::Upload { path, replaces: None, .. } => format!("up {path}"),
        Step::Upload { path, .. } => format!("up {path} again"),
        Step::Forget { path } => format!("forget {path}"),
    }
}

#[test]
fn a_first_sync_merges_both_sides() {
    check(
        &[],
        |model| {
            model.mkdir_here("d");
            model.write_here("d/x", 1);
            model.write_there("y", 2);
        },
        &expect![[r#"
            make there d/
            down y
            up d/x
            = d/ d/x=1 y=2
        "#]],
    );
}

#[test]
fn the_same_content_made_on_both_sides_is_no_conflict() {
    check(
        &[],
        |model| {
            model.write_here("x", 5);
            model.write_there("x", 5);
        },
        &expect![[r#"
            the same x
            = x=5
        "#]],
    );
}

#[test]
fn two_edits_are_both_kept() {
    check(
        &["x.txt"],
        |model| {
            model.write_here("x.txt", 11);
            model.write_there("x.txt", 12);
        },
        &expect![[r#"
            keep x.txt as x (conflict).txt
            down x.txt
            up x (conflict).txt
            = x (conflict).txt=11 x.txt=12
        "#]],
    );
}

#[test]
fn an_edit_beats_a_deletion_either_way() {
    check(
        &["d/", "d/x", "y"],
        |model| {
            model.write_here("d/x", 11);
            model.remove_there("d");
            model.remove_here("y");
            model.write_there("y", 12);
        },
        &expect![[r#"
            make there d/
            down y
            up d/x
            = d/ d/x=11 y=12
        "#]],
    );
}

#[test]
fn a_folder_is_deleted_in_one_step_remotely_and_bottom_up_locally() {
    check(
        &["d/", "d/e/", "d/e/x", "f/", "f/y"],
        |model| {
            model.remove_here("d");
            model.remove_there("f");
        },
        &expect![[r#"
            delete here f/y
            delete here f/
            delete there d/
            = 
        "#]],
    );
}

#[test]
fn deleting_a_folder_keeps_its_unselected_remote_items() {
    let mut model = Model::default();
    for folder in ["d", "d/e", "d/f"] {
        model.mkdir_here(folder);
    }
    for (content, path) in ["d/x", "d/e/y", "d/f/z"].iter().enumerate() {
        model.write_here(path, content as u32);
    }
    model.sync(&options());
    model.mkdir_there("d/e/target");
    model.write_there("d/e/target/o", 11);
    model.left_there.insert("d/e/target".to_owned());
    model.remove_here("d");
    let steps: Vec<String> = model.sync(&options()).iter().map(describe).collect();
    assert_eq!(steps, ["delete there d/e/y", "delete there d/x", "delete there d/f/"]);
    assert_eq!(model.listing_there(), "d/ d/e/ d/e/target/ d/e/target/o=11");
    // The folder is recreated for a new selected item.
    model.write_there("d/e/new", 12);
    let steps: Vec<String> = model.sync(&options()).iter().map(describe).collect();
    assert_eq!(steps, ["make here d/", "make here d/e/", "down d/e/new"]);
}

#[test]
fn a_file_does_not_replace_a_folder_with_unselected_items() {
    let mut model = Model::default();
    model.mkdir_here("d");
    model.write_here("d/x", 1);
    model.sync(&options());
    model.write_there("d/o", 11);
    model.left_there.insert("d/o".to_owned());
    model.remove_here("d");
    model.write_here("d", 12);
    model.sync(&options());
    assert_eq!(model.listing_there(), "d/ d (conflict)=12 d/o=11 d/x=1");
}

#[test]
fn a_folder_moved_there_is_moved_here_with_what_was_edited_in_it() {
    check(
        &["d/", "d/x", "d/y"],
        |model| {
            model.mkdir_there("n");
            model.move_there("d", "n/d");
            model.write_here("d/x", 11);
        },
        &expect![[r#"
            make here n/
            move here d to n/d
            the same n
            up n/d/x again
            = n/ n/d/ n/d/x=11 n/d/y=2
        "#]],
    );
}

#[test]
fn an_edit_follows_a_moved_file_even_if_it_equals_the_new_file_at_the_old_path() {
    check(
        &["x"],
        |model| {
            model.move_there("x", "y");
            model.write_there("y", 12);
            model.write_there("x", 14);
            model.write_here("x", 14);
        },
        &expect![[r#"
            move here x to y
            keep y as y (conflict)
            down x
            down y
            up y (conflict)
            = x=14 y=12 y (conflict)=14
        "#]],
    );
}

#[test]
fn a_file_moved_here_is_moved_there_and_not_sent() {
    check(
        &["d/", "x", "d/y"],
        |model| {
            model.mkdir_here("n");
            model.move_here("x", "n/z");
            model.move_here("d", "e");
        },
        &expect![[r#"
            move there d to e
            make there n/
            move there x to n/z
            the same n
            = e/ e/y=2 n/ n/z=1
        "#]],
    );
}

#[test]
fn a_touched_file_is_not_sent() {
    check(
        &["x"],
        |model| model.write_here("x", 0),
        &expect![[r#"
        the same x
        = x=0
    "#]],
    );
}

#[test]
fn a_folder_that_became_a_file_there_meets_new_files_here() {
    check(
        &["d/", "d/x"],
        |model| {
            model.remove_there("d");
            model.write_there("d", 11);
            model.write_here("d/new", 12);
        },
        &expect![[r#"
            keep d as d (conflict)
            make there d (conflict)/
            down d
            up d (conflict)/new
            up d (conflict)/x
            = d=11 d (conflict)/ d (conflict)/new=12 d (conflict)/x=1
        "#]],
    );
}

#[test]
fn after_the_history_was_replaced_nothing_is_deleted() {
    check(
        &["x", "y", "z"],
        |model| {
            model.remove_there("x");
            model.write_there("y", 11);
            model.remove_here("z");
            model.forget_all();
        },
        &expect![[r#"
            keep y as y (conflict)
            down y
            down z
            up x
            up y (conflict)
            = x=0 y=11 y (conflict)=1 z=2
        "#]],
    );
}

#[test]
fn an_empty_side_holds_deletions_until_they_are_confirmed() {
    let mut model = Model::default();
    model.write_here("x", 1);
    model.sync(&options());
    model.remove_here("x");
    let careful = Options { accept_deletions: false, ..options() };
    let plan = model.plan(&careful);
    assert_eq!((plan.steps.len(), plan.held.paths.len()), (0, 1));
    assert_eq!(model.plan(&options()).steps.len(), 1);
}

#[test]
fn names_that_the_share_rejects_are_skipped() {
    let mut model = Model::default();
    model.write_there("report.txt", 1);
    model.write_here("REPORT.txt", 2);
    model.mkdir_here("CON");
    model.write_here("CON/x", 3);
    let plan = model.plan(&Options { policy: NamePolicy::Portable, ..options() });
    let skipped: Vec<_> = plan.skipped.iter().map(|skipped| skipped.path.as_str()).collect();
    assert_eq!(skipped, ["CON", "REPORT.txt"]);
    assert_eq!(plan.skipped[1].reason, NameProblem::Clash("report.txt".to_owned()));
    assert_eq!(plan.steps.iter().map(describe).collect::<Vec<_>>(), ["down report.txt"]);
}

#[test]
fn a_rename_to_a_rejected_name_is_not_a_deletion() {
    let mut model = Model::default();
    model.mkdir_here("d");
    model.mkdir_here("e");
    for (content, path) in ["d/x", "e/y", "z"].iter().enumerate() {
        model.write_here(path, content as u32);
    }
    model.sync(&options());
    model.move_here("d", "CON");
    model.move_here("e/y", "e/y?");
    model.remove_here("z");
    let portable = Options { policy: NamePolicy::Portable, ..options() };
    let plan = model.plan(&portable);
    let skipped: Vec<_> = plan.skipped.iter().map(|skipped| skipped.path.as_str()).collect();
    assert_eq!(skipped, ["CON", "e/y?", "d", "e/y"]);
    assert_eq!(plan.steps.iter().map(describe).collect::<Vec<_>>(), ["delete there z"]);
    // Deleting its former folder does not delete it either.
    model.move_here("e/y?", "y?");
    model.remove_here("e");
    let plan = model.plan(&portable);
    assert_eq!(plan.steps.iter().map(describe).collect::<Vec<_>>(), ["delete there z"]);
}

#[test]
fn a_remote_name_that_collides_locally_is_skipped_and_not_deleted() {
    let mut model = Model::default();
    model.write_there("a", 1);
    model.write_there("A", 2);
    let plan = model.plan(&Options { folds_case: true, ..options() });
    assert_eq!(plan.skipped.len(), 1);
    assert_eq!(plan.steps.iter().map(describe).collect::<Vec<_>>(), ["down A"]);
}

#[test]
fn names_that_windows_cannot_hold_stay_on_the_server() {
    let mut model = Model::default();
    for (name, content) in [("..\\x", 1), ("c:x", 2), ("nul.txt", 3), ("dot.", 4), ("plain", 5)] {
        model.write_there(name, content);
    }
    let plan = model.plan(&Options { needs_portable_names: true, ..options() });
    assert_eq!(plan.skipped.len(), 4);
    assert_eq!(plan.steps.iter().map(describe).collect::<Vec<_>>(), ["down plain"]);
}

#[test]
fn a_synced_item_wins_a_case_collision() {
    let mut model = Model::default();
    model.write_here("a", 1);
    model.sync(&options());
    model.write_there("A", 2);
    let plan = model.plan(&Options { folds_case: true, ..options() });
    assert_eq!(plan.steps, []);
    assert_eq!(plan.skipped.iter().map(|skipped| &skipped.path[..]).collect::<Vec<_>>(), ["A"]);
}

#[test]
fn a_folder_recreated_in_another_case_waits_for_the_local_deletion() {
    let folds = Options { folds_case: true, ..options() };
    let mut model = Model::default();
    model.mkdir_here("photos");
    model.write_here("photos/x", 1);
    model.write_here("y", 2);
    model.sync(&options());
    model.remove_there("photos");
    model.mkdir_there("Photos");
    model.write_there("Photos/z", 3);
    let steps: Vec<String> = model.plan(&folds).steps.iter().map(describe).collect();
    assert_eq!(steps, ["delete here photos/x", "delete here photos/"]);
}

#[test]
fn an_item_recreated_locally_in_another_case_is_renamed_remotely() {
    let portable = Options { policy: NamePolicy::Portable, ..options() };
    let mut model = Model::default();
    model.mkdir_here("Docs");
    model.mkdir_here("Docs/Old");
    for (content, path) in ["Docs/Note", "Docs/Old/x", "Readme"].iter().enumerate() {
        model.write_here(path, content as u32);
    }
    model.sync(&portable);
    model.remove_here("Readme");
    model.write_here("README", 2);
    model.remove_here("Docs");
    model.mkdir_here("docs");
    model.write_here("docs/NOTE", 11);
    let steps = sync(&mut model, &portable);
    let expected = [
        "move there Docs to docs",
        "move there Readme to README",
        "move there docs/Note to docs/NOTE",
        "the same docs",
        "the same README",
        "up docs/NOTE again",
        "delete there docs/Old/",
    ];
    assert_eq!(steps, expected);
    assert_eq!(model.listing_here(), model.listing_there());
}

#[test]
fn an_unsupported_executable_bit_is_not_uploaded() {
    let fat = Options { keeps_marks: false, ..options() };
    let mut model = Model::default();
    model.write_here("kept", 1);
    model.write_here("edited", 2);
    model.sync(&options());
    model.mark_here(true);
    model.write_here("edited", 12);
    model.write_here("new", 3);
    model.mark_here(true);
    let steps = model.plan(&fat).steps;
    let expected = ["up edited again", "up new"];
    assert_eq!(steps.iter().map(describe).collect::<Vec<_>>(), expected);
    let is_marked = |step: &Step| matches!(step, Step::Upload { executable: true, .. });
    assert!(!steps.iter().any(is_marked));
}

#[test]
fn of_two_git_indexes_the_local_one_goes_to_the_trash_if_there_is_one() {
    for (has_trash, copies) in [(true, ""), (false, " .git/index (conflict)=11")] {
        let mut model = Model::default();
        model.create(&[".git/", ".git/index", "index"]);
        for path in [".git/index", "index"] {
            model.write_here(path, 11);
            model.write_there(path, 12);
        }
        model.sync(&Options { has_trash, ..options() });
        let expected = format!(".git/ .git/index=12{copies} index=12 index (conflict)=11");
        assert_eq!((model.listing_here(), model.listing_there()), (expected.clone(), expected));
    }
}
