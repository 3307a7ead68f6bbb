//! The desktop app.

use serde_json::{Value, json};

use super::{FILES, change_on_server, files, filled_share, remote_files, shell, start_app};
use super::{rename_share, wait_until_continued};
use crate::desktop::harness::{Desktop, Response, Setup, text};

fn assert_refused(response: &Response, reason: &str) {
    assert!((400..500).contains(&response.status), "{reason}: {response:?}");
    assert!(text(&response.body["message"]).contains(reason), "{reason}: {response:?}");
}

#[tokio::test]
async fn the_app_follows_a_folder_while_it_runs_and_after_a_restart() {
    let setup = Setup::shared();
    let share = filled_share(&setup);
    let (app, _) = start_app(&setup, "up/team", &share);
    shell(&setup, "mv up/team up/work; mkdir up/team");
    setup.put("Team:/a", "changed");
    setup.wait_for_local("up/work/a", "changed");
    app.wait_for("/folders/0/name", "work");
    app.stop();
    shell(&setup, "rmdir up/team; mv up above");
    change_on_server(&setup, "Team");
    rename_share(&setup, &share, "Crew").await;
    let app = Desktop::start(setup.client.home());
    wait_until_continued(&setup, "above/work", "Crew");
    app.wait_until("the new name is shown", |it| text(&it["folders"][0]["place"]).contains("Crew"));
}

#[test]
fn a_trashed_folder_is_missing_until_the_user_locates_a_current_copy() {
    let setup = Setup::shared();
    let (app, route) = start_app(&setup, "team", &filled_share(&setup));
    shell(&setup, "cp -a team old; mkdir -p empty .local/share/Trash/files");
    setup.put("Team:/a", "changed");
    setup.wait_for_local("team/a", "changed");
    // This needs a later pass, so the download is in the state by then.
    setup.client.run(&["mkdir", "Team:/later"]);
    tests::wait("the folder arrives", || setup.client.path("team/later").exists());
    shell(&setup, "cp -a team new");
    let locate = |path: &str| {
        app.try_call(&format!("POST {route}/locate"), json!({"path": setup.client.path(path)}))
    };
    assert_refused(&locate("new"), "is not the synced folder");
    shell(&setup, "mv team .local/share/Trash/files");
    app.wait_for("/folders/0/status", "missing");
    assert_eq!(remote_files(&setup, "Team"), FILES);
    change_on_server(&setup, "Team");
    assert_refused(&locate("old"), "is an older copy");
    assert_refused(&locate("empty"), "lacks most files");
    assert_refused(&locate("nowhere"), "does not exist");
    assert_refused(&locate(".local/share/Trash/files/team"), "is in the trash");
    assert_eq!(locate("new").status, 204);
    wait_until_continued(&setup, "new", "Team");
    assert_eq!(files(&setup.client.path(".local/share/Trash/files/team")), FILES);

    app.call(&format!("DELETE {route}"), Value::Null);
    super::assert_continued(&setup, "new", "Team");
    // The state stays, so that the folder can be added again.
    let database = format!("{}.redb", route.rsplit('/').next().expect("an id"));
    assert!(files(&setup.client.path(".local/state/scaidrive/sync")).contains(&database));
}

#[test]
fn the_app_keeps_its_folders_apart() {
    let setup = Setup::shared();
    let (app, _) = start_app(&setup, "up/team", &filled_share(&setup));
    let other = setup.share("Other");
    shell(&setup, "ln -s up/team link; touch file");
    let cases = [
        ("link", "already synced"),
        ("link/new/deep", "is inside the synced folder"),
        ("up", "contains the synced folder"),
        ("file/below", "is not a folder"),
        (".local/state/scaidrive/trash", "own settings or state"),
    ];
    for (path, reason) in cases {
        let body = json!({"path": setup.client.path(path), "share_id": other});
        assert_refused(&app.try_call("POST /api/folders", body), reason);
    }
    assert!(!setup.client.path("up/team/new").exists());
    app.add_folder("zone", &other);
    shell(&setup, "mv up/team zone");
    app.wait_until("the move is refused", |state| state.to_string().contains("is inside the"));
    assert_eq!(remote_files(&setup, "Team"), FILES);
}
