//! C4 and C7 for items that move between two synced folders, or out of one and back.

use std::fs;

use api_sync_engine::reconcile::pair::MovePolicy;
use api_types::v1::error::ErrorCode;

use super::{Person, Share, assert_synced};

/// Two shares that one machine syncs. The first has the restricted folder `pay`.
struct TwoFolders {
    team: Share,
    archive: Share,
    source: Person,
    target: Person,
    /// The id of `pay/a`.
    id: String,
}

impl TwoFolders {
    async fn new() -> Self {
        let (team, archive) = (Share::new().await, Share::new().await);
        let (source, mut target) = (Person::new(&team), Person::new(&archive));
        // Like the shares in an account folder, the two are side by side.
        target.root = source.root.with_file_name("second");
        fs::create_dir(&target.root).expect("created");
        target.database = source.database.with_file_name("second.redb");
        target.slice_entries = 1;
        for path in ["keep", "pay/a", "pay/old/b"] {
            source.write(path, path.as_bytes());
        }
        source.sync().await;
        target.sync().await;
        team.restrict("pay");
        Self { id: team.find("pay/a"), team, archive, source, target }
    }

    fn drag(&self, from: &str, to: &str) {
        let to = self.target.path(to);
        fs::create_dir_all(to.parent().expect("below the root")).expect("created");
        fs::rename(self.source.path(from), to).expect("moved");
    }

    /// Syncs the deletion of the item before it arrives.
    async fn drag_by_way_of_outside(&self, from: &str, to: &str) {
        self.source.rename(from, "../outside");
        self.source.sync().await;
        self.drag("../outside", to);
    }

    /// Syncs the target first, and checks which files each share has then.
    async fn check(&self, team: &[&str], archive: &[&str]) {
        for person in [&self.target, &self.source, &self.target] {
            person.sync().await;
        }
        assert_eq!(Vec::from_iter(self.source.files().into_keys()), team);
        assert_eq!(Vec::from_iter(self.target.files().into_keys()), archive);
        assert_synced(&self.source, &self.team);
        assert_synced(&self.target, &self.archive);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_dragged_folder_is_moved_whichever_side_syncs_first() {
    for is_deleted in [false, true] {
        let two = TwoFolders::new().await;
        let version = two.team.version_id("pay/old/b");
        if is_deleted {
            two.drag_by_way_of_outside("pay", "new/paid").await;
        } else {
            two.drag("pay", "new/paid");
        }
        two.target.write("draft", b"saved on the way");
        two.target.rename("draft", "new/paid/a");
        two.source.sync().await;
        two.check(&["keep"], &["new/paid/a", "new/paid/old/b"]).await;
        assert_eq!(two.archive.find("new/paid/a"), two.id);
        assert_eq!(two.archive.version_id("new/paid/old/b"), version);
        assert!(two.archive.is_restricted("new/paid"));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_interrupted_move_out_of_a_deleted_folder_is_completed() {
    let two = TwoFolders::new().await;
    two.source.rename("pay/a", "../a");
    fs::remove_dir_all(two.source.path("pay")).expect("removed");
    two.source.sync().await;
    two.drag("../a", "a");
    two.archive.proxy.refuse("/move".to_owned(), ErrorCode::Internal);
    assert!(!two.target.try_sync(|_| ()).await.is_ok_and(|it| it.1.problems.is_empty()));
    two.archive.proxy.clear_faults();
    two.source.sync().await;
    two.check(&["keep"], &["a"]).await;
    assert_eq!(two.archive.find("a"), two.id);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_refused_move_keeps_the_restrictions_and_warns() {
    let two = TwoFolders::new().await;
    two.drag_by_way_of_outside("pay", "pay").await;
    two.archive.proxy.refuse("/move".to_owned(), ErrorCode::PermissionDenied);
    let (_, outcome) = two.target.sync_with(|_| ()).await;
    assert!(outcome.warnings.iter().any(|it| it.starts_with("pay gets the restrictions")));
    two.check(&["keep"], &["pay/a", "pay/old/b"]).await;
    assert!(two.archive.is_restricted("pay"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn links_and_the_changes_of_others_are_respected() {
    let two = TwoFolders::new().await;
    fs::hard_link(two.source.path("keep"), two.target.path("link")).expect("linked");
    two.drag("pay/a", "a");
    two.drag("pay/old/b", "b");
    two.team.delete("pay/a");
    two.team.write("pay/old/b", b"edited");
    two.check(&["keep"], &["a", "b", "link"]).await;
    assert_ne!(two.archive.find("a"), two.id);
    assert!(two.archive.is_restricted("a"));
    assert_eq!(two.target.files()["b"], b"edited");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn edits_stay_in_a_dragged_folder_that_leaves_their_items_in_the_trash() {
    for is_interrupted in [false, true] {
        let two = TwoFolders::new().await;
        let edited = ["d/a", "d/e/b", "d/e/c"];
        for path in edited {
            two.source.write(path, path.as_bytes());
        }
        two.source.sync().await;
        two.drag("d", "d");
        for path in edited {
            two.target.write(path, b"changed");
        }
        let mut colleague = Some(two.team.clone());
        two.archive.proxy.intercept(move |line| {
            let team = colleague.take_if(|_| line.ends_with("/move"))?;
            team.restrict("d/a");
            team.restrict("d/e/c");
            for path in ["d/a", "d/e/b", "d/e"] {
                team.delete(path);
            }
            None
        });
        if is_interrupted {
            sync_without_uploads(&two.target, &two.archive).await;
        }
        two.check(&["keep", "pay/a", "pay/old/b"], &edited).await;
        assert!(two.archive.files().values().all(|it| it == b"changed"));
        assert!(two.archive.is_restricted("d/a") && two.archive.is_restricted("d/e/c"));
    }
}

/// Runs a round in which every upload fails.
async fn sync_without_uploads(person: &Person, share: &Share) {
    for end in ["/files/batch", "/uploads"] {
        share.proxy.refuse(end.to_owned(), ErrorCode::Internal);
    }
    assert!(!person.try_sync(|_| ()).await.is_ok_and(|it| it.1.problems.is_empty()));
    share.proxy.clear_faults();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn edits_do_not_follow_the_items_that_a_dragged_folder_left_behind() {
    for is_source_first in [false, true] {
        let two = TwoFolders::new().await;
        for path in ["d/a", "d/e/b", "d/moved", "d/unchanged"] {
            two.source.write(path, b"old");
        }
        two.source.sync().await;
        two.team.restrict("d/a");
        two.team.publish_root();
        two.drag("d", "d");
        for path in ["d/a", "d/e/new", "d/moved"] {
            two.target.write(path, b"private");
        }
        let (mut colleague, id) = (Some(two.team.clone()), two.team.find("d/a"));
        two.archive.proxy.intercept(move |line| {
            let team = colleague.take_if(|_| line.ends_with("/move"))?;
            team.delete("d/a");
            for name in ["e", "moved", "unchanged"] {
                team.rename(&format!("d/{name}"), name);
            }
            None
        });
        sync_without_uploads(&two.target, &two.archive).await;
        two.team.restore("file", &id);
        if is_source_first {
            two.source.sync().await;
        }
        let team = ["a", "e/b", "keep", "moved", "pay/a", "pay/old/b", "unchanged"];
        two.check(&team, &["d/a", "d/e/new", "d/moved"]).await;
        assert!(two.team.files().values().all(|it| it != b"private"));
        assert!(two.archive.files().values().all(|it| it == b"private"));
        assert!(two.archive.is_restricted("d/a"));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_edit_does_not_follow_a_dragged_file_that_was_deleted_and_restored() {
    let two = TwoFolders::new().await;
    two.source.sync_with(|pair| pair.memory.is_continuous = true).await;
    two.team.publish("pay");
    two.drag("pay/a", "a");
    two.target.write("a", b"private");
    two.team.delete("pay/a");
    sync_without_uploads(&two.target, &two.archive).await;
    two.team.restore("file", &two.id);
    two.check(&["keep", "pay/a", "pay/old/b"], &["a"]).await;
    assert_eq!(two.team.files()["pay/a"], b"pay/a");
    assert!(two.archive.is_restricted("a"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn edits_do_not_follow_what_a_move_within_a_share_left_behind() {
    let TwoFolders { team, source, id, .. } = TwoFolders::new().await;
    source.write("pay/old/early", b"old");
    source.write("private/keep", b"keep");
    source.sync().await;
    team.restrict("private");
    team.publish_root();
    team.publish("pay");
    source.rename("pay/a", "private/a");
    source.rename("pay/old", "private/old");
    for path in ["private/a", "private/old/b", "private/old/early"] {
        source.write(path, b"changed");
    }
    team.delete("pay/a");
    team.rename("pay/old/early", "early");
    team.before_changes(|team| team.rename("pay/old/b", "b"));
    sync_without_uploads(&source, &team).await;
    team.restore("file", &id);
    source.sync().await;
    assert_synced(&source, &team);
    let mut changed = team.files();
    changed.retain(|_, content| content == b"changed");
    // An edit still follows a move that sync knew of before it moved the folder.
    assert_eq!(Vec::from_iter(changed.into_keys()), ["early", "private/a", "private/old/b"]);
    assert_eq!([&team.files()["b"][..], &team.files()["pay/a"]], [&b"pay/old/b"[..], b"pay/a"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_that_was_taken_out_of_a_dragged_folder_stays() {
    let two = TwoFolders::new().await;
    two.source.rename("pay/a", "a");
    two.drag("pay", "pay");
    two.check(&["a", "keep"], &["pay/old/b"]).await;
    assert_eq!(two.team.find("a"), two.id);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn changes_around_a_drag_and_a_drag_back_are_kept() {
    let two = TwoFolders::new().await;
    let keep = two.team.find("keep");
    for (from, to) in [("keep", "spare"), ("pay/a", "keep"), ("spare", "pay/a")] {
        two.source.rename(from, to);
    }
    fs::remove_file(two.source.path("pay/old/b")).expect("removed");
    two.drag("pay", "pay");
    two.target.write("own", b"own");
    two.target.sync().await;
    fs::rename(two.target.path("pay"), two.source.path("pay")).expect("moved");
    two.source.sync().await;
    two.check(&["keep", "pay/a"], &["own"]).await;
    assert_eq!([two.team.find("keep"), two.team.find("pay/a")], [two.id, keep]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_returning_folder_is_restored_despite_a_torn_and_compacted_ledger() {
    let TwoFolders { team, source, id, .. } = TwoFolders::new().await;
    let ledger = source.database.with_extension("ledger");
    let rows = fs::read(ledger.join("rows")).expect("read");
    fs::write(ledger.join("rows"), [&rows[..], &rows[..40]].concat()).expect("torn");
    source.rename("pay", "../outside");
    source.sync().await;
    fs::remove_file(ledger.join("owner")).expect("removed");
    source.rename("../outside", "paid");
    fs::remove_file(source.path("paid/old/b")).expect("removed");
    source.sync().await;
    assert_eq!(Vec::from_iter(team.files().into_keys()), ["keep", "paid/a"]);
    assert_eq!(team.find("paid/a"), id);
    assert_synced(&source, &team);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_original_stays_until_a_read_only_destination_has_stored_it() {
    for is_deleted in [false, true] {
        let two = TwoFolders::new().await;
        two.archive.set_role(Some("reader"));
        if is_deleted {
            two.drag_by_way_of_outside("pay", "pay").await;
        } else {
            two.drag("pay", "pay");
        }
        assert!(!two.target.sync_with(|_| ()).await.1.problems.is_empty());
        two.source.sync().await;
        assert_eq!(two.team.find("pay/a"), two.id);
        two.archive.set_role(Some("contributor"));
        two.check(&["keep"], &["pay/a", "pay/old/b"]).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_drag_keeps_the_deletions_of_others_and_reports_excluded_items() {
    let mut two = TwoFolders::new().await;
    two.source.exclude = vec!["a".to_owned()];
    two.source.sync().await;
    fs::remove_file(two.source.path("pay/a")).expect("removed");
    two.team.delete("pay/old");
    two.drag("pay", "pay");
    let (_, outcome) = two.target.sync_with(|_| ()).await;
    assert!(outcome.warnings.iter().any(|it| it.contains("did not sync, such as pay/a")));
    two.check(&["keep"], &["pay/a"]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_that_replaced_another_in_a_dragged_folder_keeps_its_id() {
    let two = TwoFolders::new().await;
    for path in ["pay/plan.txt", "newer.txt"] {
        two.source.write(path, path.as_bytes());
        two.source.sync().await;
    }
    let id = two.team.find("newer.txt");
    two.source.rename("newer.txt", "pay/plan.txt");
    two.drag("pay", "pay");
    two.check(&["keep"], &["pay/a", "pay/old/b", "pay/plan.txt"]).await;
    assert_eq!(two.archive.find("pay/plan.txt"), id);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_unsent_edit_follows_a_move_on_the_server_and_an_excluded_file_stays_local() {
    for is_source_first in [false, true] {
        let mut two = TwoFolders::new().await;
        (two.source.exclude, two.target.exclude) =
            (vec!["secret".to_owned()], vec!["x".to_owned()]);
        two.source.write("pay/secret", b"secret");
        two.source.sync().await;
        two.target.sync().await;
        two.source.write("pay/a", b"edited");
        two.team.move_to("pay", &two.archive);
        if is_source_first {
            two.source.sync().await;
        }
        two.target.sync().await;
        two.source.sync().await;
        assert_eq!(Vec::from_iter(two.team.files().into_keys()), ["keep"]);
        assert_eq!(Vec::from_iter(two.archive.files().into_keys()), ["pay/a", "pay/old/b"]);
        assert_eq!(two.archive.files()["pay/a"], b"edited");
        assert_eq!(two.archive.find("pay/a"), two.id);
        assert_eq!(two.target.files()["pay/secret"], b"secret");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lock_holds_up_only_its_move() {
    let two = TwoFolders::new().await;
    let lock = two.team.lock("pay/a");
    two.drag("pay", "pay");
    for (person, share) in [(&two.source, &two.team), (&two.target, &two.archive)] {
        person.write("up", b"up");
        let (_, outcome) = person.sync_with(|_| ()).await;
        let failed = outcome.problems.iter().filter_map(|it| it.path.as_deref());
        assert_eq!(
            Vec::from_iter(failed.chain(outcome.left_alone.iter().map(|it| it.path.as_str()))),
            ["pay"]
        );
        assert_eq!(share.files()["up"], b"up");
    }
    two.team.unlock(&lock);
    two.check(&["keep", "up"], &["pay/a", "pay/old/b", "up"]).await;
    assert_eq!(two.archive.find("pay/a"), two.id);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_that_is_saved_and_then_dragged_keeps_its_id() {
    for is_source_first in [false, true] {
        let two = TwoFolders::new().await;
        two.source.write("pay/draft", b"final");
        two.source.rename("pay/draft", "pay/a");
        // The file system's clock must advance between the save and the drag.
        tokio::time::sleep(std::time::Duration::from_millis(30)).await;
        two.drag("pay/a", "a");
        if is_source_first {
            two.source.sync().await;
        }
        two.check(&["keep", "pay/old/b"], &["a"]).await;
        assert_eq!(two.archive.find("a"), two.id);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_original_stays_while_the_destination_excludes_it() {
    let mut two = TwoFolders::new().await;
    two.target.exclude = vec!["scratch".to_owned()];
    two.target.sync().await;
    two.drag("pay", "scratch/pay");
    let (_, outcome) = two.source.sync_with(|_| ()).await;
    assert_eq!(Vec::from_iter(outcome.left_alone.iter().map(|it| &it.path)), ["pay"]);
    assert_eq!(two.team.find("pay/a"), two.id);
    two.target.exclude.clear();
    two.check(&["keep"], &["scratch/pay/a", "scratch/pay/old/b"]).await;
    assert_eq!(two.archive.find("scratch/pay/a"), two.id);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn moves_into_and_out_of_an_excluded_folder_keep_one_item() {
    let mut two = TwoFolders::new().await;
    two.source.write("plans/c", b"old");
    two.source.sync().await;
    let ids = ["pay/old/b", "plans/c"].map(|path| two.team.find(path));
    two.source.exclude = vec!["/pay".to_owned()];
    two.source.sync().await;
    two.source.rename("pay/old", "old");
    two.source.rename("plans", "pay/plans");
    two.drag("pay/a", "a");
    two.team.write("plans/c", b"edited");
    two.source.sync().await;
    two.target.sync().await;
    two.source.exclude.clear();
    two.check(&["keep", "old/b", "pay/plans/c"], &["a"]).await;
    assert_eq!(["old/b", "pay/plans/c"].map(|path| two.team.find(path)), ids);
    assert_eq!(two.archive.find("a"), two.id);
    assert_eq!(two.source.files()["pay/plans/c"], b"edited");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_edit_of_a_file_that_was_moved_out_of_sight_stays_private() {
    let two = TwoFolders::new().await;
    two.archive.set_role(None);
    two.source.write("keep", b"edited");
    two.team.move_to("keep", &two.archive);
    let (_, outcome) = two.source.sync_with(|_| ()).await;
    assert!(outcome.warnings.iter().any(|it| it.starts_with("keep is private to you")));
    assert!(two.team.is_restricted("keep"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn changes_in_an_excluded_folder_reach_their_items_when_it_is_included() {
    let mut two = TwoFolders::new().await;
    let old = two.team.find("pay/old");
    two.source.exclude = vec!["/pay".to_owned()];
    two.source.sync().await;
    two.source.write("pay/a", b"edited");
    two.team.rename("pay/a", "a");
    two.source.sync().await;
    two.source.rename("pay/old", "old");
    two.source.exclude.clear();
    two.check(&["a", "keep", "old/b"], &[]).await;
    assert_eq!([two.team.find("a"), two.team.find("old")], [two.id, old]);
    assert_eq!(two.team.files()["a"], b"edited");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_that_is_dragged_over_a_restricted_one_keeps_its_id_and_permissions() {
    let two = TwoFolders::new().await;
    two.archive.write("secret", b"secret");
    two.archive.restrict("secret");
    two.target.sync_with(|pair| pair.memory.is_continuous = true).await;
    let dragged = two.team.find("keep");
    two.drag("keep", "secret");
    two.source.sync().await;
    two.check(&["pay/a", "pay/old/b"], &["secret"]).await;
    assert_eq!(two.archive.find("secret"), dragged);
    assert_eq!(two.archive.files()["secret"], b"keep");
    assert!(!two.archive.is_restricted("secret"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_returning_file_that_the_server_cannot_describe_does_not_fail_every_round() {
    let TwoFolders { team, source, .. } = TwoFolders::new().await;
    source.write("pay/large", &super::noise(9401, 2 << 20));
    source.sync().await;
    let (folder, large) = (team.find("pay"), team.find("pay/large"));
    source.rename("pay", "../outside");
    source.sync().await;
    source.rename("../outside", "pay");
    team.proxy.refuse(format!("{large}/manifest"), ErrorCode::Internal);
    assert!(source.try_sync(|_| ()).await.is_err());
    // This dates the restore to 1970.
    let record = source.database.with_extension("ledger").join("restored");
    fs::write(record, format!(r#"{{"{folder}":0}}"#)).expect("written");
    source.write("other", b"other");
    source.sync_with(|_| ()).await;
    assert_eq!(team.files()["other"], b"other");
    team.proxy.clear_faults();
    source.sync().await;
    assert_synced(&source, &team);
    assert_eq!(team.find("pay/large"), large);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_drag_over_a_file_in_a_renamed_folder_waits_for_its_answer() {
    let two = TwoFolders::new().await;
    two.archive.write("public/x", b"public");
    two.archive.publish("public");
    two.target.sync().await;
    let id = two.team.find("keep");
    two.target.rename("public", "press");
    two.drag("keep", "press/x");
    for _ in 0..2 {
        let (_, outcome) = two.target.sync_with(|pair| pair.moves = MovePolicy::Ask).await;
        assert_eq!(outcome.questions.len(), 1);
        assert_eq!(two.archive.files()["press/x"], b"public");
    }
    two.check(&["pay/a", "pay/old/b"], &["press/x"]).await;
    assert_eq!(two.archive.find("press/x"), id);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn files_that_are_moved_into_an_excluded_folder_keep_their_ids_if_their_names_are_reused() {
    let mut two = TwoFolders::new().await;
    for path in ["near", "saved", "shelf/s"] {
        two.target.write(path, path.as_bytes());
    }
    two.target.sync().await;
    let ids = [two.team.find("keep"), two.archive.find("near")];
    two.target.exclude = vec!["/shelf".to_owned()];
    two.target.sync().await;
    two.drag("keep", "shelf/far");
    two.target.rename("near", "shelf/near");
    two.target.rename("saved", "shelf/saved~");
    for (person, path) in [(&two.source, "keep"), (&two.target, "near"), (&two.target, "saved")] {
        person.write(path, b"new");
    }
    two.archive.write("near", b"edited");
    two.source.sync().await;
    two.target.sync().await;
    assert_eq!(two.archive.files()["saved"], b"new");
    fs::remove_file(two.target.path("shelf/saved~")).expect("removed");
    two.target.exclude.clear();
    let archive = ["near", "saved", "shelf/far", "shelf/near", "shelf/s"];
    two.check(&["keep", "pay/a", "pay/old/b"], &archive).await;
    assert_eq!(["shelf/far", "shelf/near"].map(|path| two.archive.find(path)), ids);
    assert_eq!(two.archive.files()["shelf/near"], b"edited");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_in_an_excluded_folder_keeps_its_id_if_its_name_is_reused_in_a_renamed_folder() {
    let mut two = TwoFolders::new().await;
    for path in ["box/x", "shelf/s"] {
        two.target.write(path, b"old");
    }
    two.target.sync().await;
    let id = two.archive.find("box/x");
    two.target.exclude = vec!["/shelf".to_owned()];
    two.target.sync().await;
    two.target.rename("box/x", "shelf/x");
    two.target.rename("box", "crate");
    two.target.write("crate/x", b"another");
    two.drag("keep", "keep");
    two.target.sync().await;
    two.target.exclude.clear();
    two.check(&["pay/a", "pay/old/b"], &["crate/x", "keep", "shelf/s", "shelf/x"]).await;
    assert_eq!(two.archive.find("shelf/x"), id);
}

#[cfg(unix)]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_swap_with_a_file_in_a_renamed_folder_survives_a_postponed_joint_plan() {
    let two = TwoFolders::new().await;
    two.target.write("box/x", b"x");
    two.target.sync().await;
    let id = two.archive.find("box/x");
    two.target.rename("box/x", "../x");
    two.drag("pay/a", "box/x");
    two.source.rename("../x", "pay/a");
    two.target.rename("box", "crate");
    two.target.write("crate/x", b"edited");
    two.drag("pay", "what?");
    // A folder whose own state is wanted borrows no other.
    let ledger = two.target.database.with_extension("ledger");
    let wanted = fs::File::create(ledger.join("wanted")).expect("created");
    wanted.lock().expect("locked");
    two.target.sync_with(|pair| pair.moves = MovePolicy::Ask).await;
    assert_eq!(two.archive.files()["crate/x"], b"x");
    wanted.unlock().expect("unlocked");
    two.source.sync_with(|_| ()).await;
    two.target.sync_with(|_| ()).await;
    fs::rename(two.target.path("what?"), two.source.path("paid")).expect("moved");
    two.source.sync().await;
    two.check(&["keep", "paid/a", "paid/old/b"], &["crate/x"]).await;
    assert_eq!(two.archive.find("crate/x"), two.id);
    assert_eq!(two.team.find("paid/a"), id);
}

/// C8: an item that no pattern matches is synced.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_dragged_folder_gets_the_patterns_of_its_destination() {
    let mut two = TwoFolders::new().await;
    (two.source.exclude, two.target.exclude) =
        (vec!["*.key".into(), "*.o".into()], vec!["*.o".into()]);
    two.source.write("pay/old/x.key", b"key");
    two.source.write("pay/old/x.o", b"object");
    two.source.sync().await;
    two.drag("pay", "paid");
    two.target.sync().await;
    let there = Vec::from_iter(two.archive.files().into_keys());
    assert_eq!(there, ["paid/a", "paid/old/b", "paid/old/x.key"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_that_is_saved_renamed_and_dragged_keeps_its_restrictions_and_others_get_none() {
    let text = |last: &str| (0..20).map(|it| format!("salary {it}\n")).collect::<String>() + last;
    for (path, source_is_first) in [("pay/old/c", false), ("pay/old/c", true), ("own", false)] {
        let two = TwoFolders::new().await;
        two.source.write(path, text("").as_bytes());
        two.source.sync().await;
        if path == "own" {
            two.team.restrict(path);
            two.source.sync().await;
        }
        fs::remove_file(two.source.path(path)).expect("removed");
        two.target.write("wages", text("and a bonus").as_bytes());
        two.target.write("menu", text("").replace("salary", "soup").as_bytes());
        if source_is_first {
            two.source.sync().await;
        }
        two.check(&["keep", "pay/a", "pay/old/b"], &["menu", "wages"]).await;
        assert!(two.archive.is_restricted("wages") && !two.archive.is_restricted("menu"), "{path}");
    }
}
