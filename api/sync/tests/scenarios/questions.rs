//! A move that changes who can read an item waits for the user's answer.

use std::fs;

use api_sync_engine::folder::{Action, MoveQuestion, actions};
use api_sync_engine::reconcile::outcome::HeldDeletions;
use api_sync_engine::reconcile::pair::MovePolicy;
use node_base::Timestamp;

use super::{Person, Share, assert_synced};

/// Returns a synced share whose folders `public` and `press` have links.
async fn scene(files: &[&str]) -> (Share, Person) {
    let share = Share::new().await;
    for path in ["public/p", "press/q"].iter().chain(files) {
        share.write(path, path.as_bytes());
    }
    share.publish("public");
    share.publish("press");
    let ann = Person::new(&share);
    ann.sync().await;
    (share, ann)
}

async fn ask(ann: &Person) -> Vec<MoveQuestion> {
    let (_, outcome) = ann.sync_with(|pair| pair.moves = MovePolicy::Ask).await;
    // Otherwise the next round would follow soon.
    assert!(outcome.is_settled() && !outcome.has_work_left(), "{outcome:?}");
    outcome.questions
}

async fn one_question(ann: &Person, paths: &[&str]) -> MoveQuestion {
    let mut questions = ask(ann).await;
    assert!(questions.len() == 1 && questions[0].paths == paths, "{questions:?}");
    questions.remove(0)
}

fn answer(ann: &Person, question: &MoveQuestion, allow: bool) -> bool {
    let action = Action::AnswerMove { id: question.id.clone(), allow };
    let (mut held, now) = (HeldDeletions::default(), Timestamp::from_millis(0));
    actions::perform(&action, &mut ann.pair(), &ann.state(), &mut held, now).is_ok()
}

fn on_server(share: &Share) -> Vec<String> {
    share.files().into_keys().filter(|path| path != "public/p" && path != "press/q").collect()
}

fn comparisons(share: &Share) -> usize {
    share.proxy.requests().iter().filter(|line| line.ends_with("/compare")).count()
}

#[tokio::test]
async fn an_answer_covers_the_items_shown_and_their_destination_once() {
    let (share, ann) = scene(&["a", "b", "c"]).await;
    ann.rename("a", "public/a");
    let first = one_question(&ann, &["public/a"]).await;
    ann.rename("b", "public/b");
    let both = one_question(&ann, &["public/a", "public/b"]).await;
    assert_eq!(comparisons(&share), 2);
    assert!(both.change.gaining.has_links);
    assert!(!answer(&ann, &first, true) && answer(&ann, &both, true));
    ann.rename("public/b", "press/b");
    ann.rename("c", "public/c");
    let questions = ask(&ann).await;
    assert_eq!(on_server(&share), ["b", "c", "public/a"]);
    assert!(questions.len() == 2 && questions.iter().all(|it| answer(&ann, it, false)));
    share.rename("public/a", "a");
    assert_eq!(ask(&ann).await, []);
    assert_synced(&ann, &share);
    ann.rename("a", "public/a");
    ann.rename("c", "public/c");
    one_question(&ann, &["public/a", "public/c"]).await;
}

#[tokio::test]
async fn only_the_dragged_folder_waits_with_the_changes_in_it() {
    for (allow, slice_entries) in [(true, 1), (false, 1), (true, 1_000), (false, 1_000)] {
        let (share, mut ann) = scene(&["old/d/a", "old/gone", "x"]).await;
        ann.slice_entries = slice_entries;
        let id = share.find("old/d/a");
        ann.write("public/new/n", b"n");
        ann.rename("old/d", "public/new/d");
        fs::remove_dir_all(ann.path("old")).expect("removed");
        ann.write("public/new/d/a", b"edit");
        ann.write("public/new/d/e/f/b", b"added");
        ann.rename("x", "y");
        let question = one_question(&ann, &["public/new/d"]).await;
        assert_eq!(on_server(&share), ["old/d/a", "public/new/n", "y"]);
        assert!(answer(&ann, &question, allow));
        assert_eq!(ask(&ann).await, []);
        assert_synced(&ann, &share);
        let path = if allow { "public/new/d/a" } else { "old/d/a" };
        assert_eq!((share.find(path), share.files()[path].clone()), (id, b"edit".to_vec()));
    }
}

#[tokio::test]
async fn renames_saves_git_and_equal_folders_do_not_ask() {
    let (share, ann) = scene(&["a", "b", "c", "d/e", "report.tmp"]).await;
    ann.rename("c", "public/c");
    ann.sync().await;
    ann.rename("a", "renamed");
    ann.rename("report.tmp", "public/report");
    assert_eq!((ask(&ann).await, comparisons(&share)), (Vec::new(), 0));
    ann.rename("b", "d/b");
    assert_eq!(ask(&ann).await, []);
    git(&ann, &["init"]);
    git(&ann, &["add", "d"]);
    git(&ann, &["mv", "d", "public/d"]);
    assert_eq!(ask(&ann).await, []);
    assert_synced(&ann, &share);
}

#[expect(clippy::disallowed_types, reason = "Git is no part of a node")]
fn git(person: &Person, arguments: &[&str]) {
    let output =
        std::process::Command::new("git").args(arguments).current_dir(&person.root).output();
    assert!(output.expect("started").status.success(), "{arguments:?}");
}

#[tokio::test]
async fn neither_other_work_of_git_nor_a_backups_name_hides_a_question() {
    for (to, is_ours) in
        [("public/a", true), ("public/a.old", true), ("public/a", false), ("public/a.old", false)]
    {
        let (share, ann) = scene(&["a", "b"]).await;
        git(&ann, &["init"]);
        if is_ours {
            ann.rename("a", to);
        } else {
            ann.write("a", b"unsent");
            share.rename("a", to);
        }
        git(&ann, &["add", "b"]);
        assert_eq!(ask(&ann).await.len(), 1, "{to} {is_ours}");
        assert_eq!(share.files()[if is_ours { "a" } else { to }], b"a");
    }
}

#[tokio::test]
async fn a_move_waits_if_the_server_does_not_say_who_can_read() {
    let (share, ann) = scene(&["a"]).await;
    share.proxy.remove_route("/compare");
    ann.rename("a", "public/a");
    assert_eq!(ask(&ann).await.len(), 1);
    assert_eq!(on_server(&share), ["a"]);
}

#[tokio::test]
async fn a_dragged_file_stays_private_however_it_is_saved() {
    for backup in [None, Some("public/a.bak")] {
        let (share, ann) = scene(&["a.txt"]).await;
        let (id, path) = (share.find("a.txt"), "public/a.txt");
        ann.rename("a.txt", "public/a.txt");
        one_question(&ann, &[path]).await;
        ann.write("public/draft", b"secret");
        backup.iter().for_each(|backup| ann.rename("public/a.txt", backup));
        ann.rename("public/draft", "public/a.txt");
        let question = one_question(&ann, &[path]).await;
        assert_eq!(on_server(&share), ["a.txt"]);
        assert!(answer(&ann, &question, false));
        assert_eq!(ask(&ann).await, []);
        assert!(on_server(&share).iter().all(|it| !it.contains('/')));
        assert_eq!((share.find("a.txt"), &share.files()["a.txt"][..]), (id, &b"secret"[..]));
    }
}

#[tokio::test]
async fn moving_back_returns_the_file_that_was_replaced() {
    let (share, ann) = scene(&["p"]).await;
    let before = share.files();
    ann.rename("p", "public/p");
    assert!(answer(&ann, &one_question(&ann, &["public/p"]).await, false));
    assert_eq!(ask(&ann).await, []);
    assert_eq!(share.files(), before);
    assert_synced(&ann, &share);
}

#[tokio::test]
async fn a_rename_by_a_colleague_does_not_publish_what_was_added_after_a_drag() {
    let (share, ann) = scene(&["public/d/a"]).await;
    ann.rename("public/d", "d");
    ann.write("d/private", b"private");
    share.rename("public/d", "public/e");
    let question = one_question(&ann, &["d"]).await;
    assert_eq!(on_server(&share), ["public/e/a"]);
    assert!(answer(&ann, &question, true));
    assert_eq!(ask(&ann).await, []);
    assert_eq!(on_server(&share), ["d/a", "d/private"]);
}

#[tokio::test]
async fn a_deletion_by_a_colleague_does_not_publish_it_either() {
    let (share, ann) = scene(&["public/d/a"]).await;
    ann.rename("public/d", "d");
    ann.write("d/a", b"private");
    share.delete("public/d");
    assert_eq!(ask(&ann).await, []);
    assert_eq!(on_server(&share), ["d/a"]);
}

#[tokio::test]
async fn changes_to_deleted_items_stay_in_their_dragged_folder() {
    let deleted = ["old/d/a", "old/d/touched", "old/d/e", "old/d/f"];
    let (share, ann) =
        scene(&["old/d/a", "old/d/touched", "old/d/e/b", "old/d/e/c", "old/d/f/g"]).await;
    let ids = ["old/d/a", "old/d/e/b", "old/d/f"].map(|path| share.find(path));
    ann.rename("old/d", "public/d");
    ann.write("public/d/touched", b"old/d/touched");
    let changed = ["public/d/a", "public/d/e/b", "public/d/f/new"];
    for path in changed {
        ann.write(path, b"changed");
    }
    for path in deleted {
        share.delete(path);
    }
    ann.sync().await;
    assert_synced(&ann, &share);
    assert_eq!(on_server(&share), changed);
    let now = ["public/d/a", "public/d/e/b", "public/d/f"].map(|path| share.find(path));
    // The deleted folders stay whole in the trash.
    assert_eq!([0, 1, 2].map(|at| now[at] == ids[at]), [true, false, false]);
}

/// C8: only a real move raises a question.
#[tokio::test]
async fn a_namesake_of_a_deleted_file_is_a_new_file() {
    let (share, ann) = scene(&["hr/notes.txt", "hr/keep"]).await;
    share.restrict("hr/notes.txt");
    ann.sync().await;
    ann.write("public/notes.txt", b"leads");
    fs::remove_file(ann.path("hr/notes.txt")).expect("removed");
    assert_eq!(ask(&ann).await, []);
    ann.write("hr/notes.txt", b"agenda");
    assert_eq!(ask(&ann).await, []);
    assert_eq!(on_server(&share), ["hr/keep", "hr/notes.txt", "public/notes.txt"]);
    assert!(!share.is_restricted("public/notes.txt") && !share.is_restricted("hr/notes.txt"));
}

#[tokio::test]
async fn an_unsent_edit_follows_a_colleagues_move_to_new_readers_only_if_allowed() {
    for allow in [true, false] {
        let (share, ann) = scene(&["hr/pay", "hr/unchanged", "hr/keep", "public/out"]).await;
        for path in ["hr/pay", "public/out"] {
            ann.write(path, b"edit");
        }
        for (from, to) in
            [("hr/pay", "public/pay"), ("hr/unchanged", "public/u"), ("public/out", "out")]
        {
            share.rename(from, to);
        }
        let question = one_question(&ann, &["hr/pay"]).await;
        assert!(question.is_incoming && question.change.gaining.has_links);
        assert_eq!(
            (&share.files()["public/pay"][..], &share.files()["out"][..]),
            (&b"hr/pay"[..], &b"edit"[..])
        );
        assert!(answer(&ann, &question, allow));
        assert_eq!(ask(&ann).await, []);
        assert_synced(&ann, &share);
        assert_eq!(share.files()["public/pay"] == b"edit", allow);
        assert_eq!(share.files().get("hr/pay").is_some_and(|it| it == b"edit"), !allow);
    }
}

async fn unattended(ann: &Person) -> Vec<MoveQuestion> {
    ann.sync_with(|pair| pair.moves = MovePolicy::Unattended).await.1.questions
}

#[tokio::test]
async fn unattended_sync_makes_an_own_move_unless_its_question_is_open() {
    let (share, ann) = scene(&["a", "b"]).await;
    ann.rename("a", "public/a");
    let question = one_question(&ann, &["public/a"]).await;
    ann.rename("b", "public/b");
    assert_eq!(unattended(&ann).await[0].paths, ["public/a"]);
    assert_eq!(on_server(&share), ["a", "public/b"]);
    assert!(answer(&ann, &question, true));
    assert_eq!(unattended(&ann).await, []);
    assert_eq!(on_server(&share), ["public/a", "public/b"]);
}

#[tokio::test]
async fn unattended_sync_takes_no_unsent_edit_to_new_readers() {
    let (share, ann) = scene(&["edited", "plain/kept", "renamed", "untouched"]).await;
    ann.write("edited", b"confidential");
    ann.write("renamed", b"harmless");
    share.rename("edited", "public/edited");
    share.rename("renamed", "plain/renamed");
    share.rename("untouched", "public/untouched");
    let questions = unattended(&ann).await;
    assert!(questions.len() == 1 && questions[0].is_incoming, "{questions:?}");
    let (here, there) = (ann.files(), share.files());
    assert_eq!(there["public/edited"], b"edited");
    assert_eq!(there["plain/renamed"], b"harmless");
    assert!(here["edited"] == b"confidential" && here.contains_key("public/untouched"));
    ann.sync().await;
    assert_eq!(share.files()["public/edited"], b"confidential");
}
