//! The status file.

use api_sync::native::host;
use api_sync_engine::state::status::{FolderStatus, StatusFile, read_all, sync_folder};

#[test]
fn a_summary_is_readable_during_and_after_a_sync() {
    let home = tempfile::tempdir().expect("a folder");
    assert_eq!(read_all(host(), home.path()).expect("read"), []);
    host().make_folders(&sync_folder(home.path())).expect("made");
    let database = sync_folder(home.path()).join("x.redb");
    let first = FolderStatus { place: "Team".to_owned(), ..FolderStatus::default() };
    let later = FolderStatus { pending: 2, last_sync_ms: Some(5), ..first.clone() };
    let file = StatusFile::open(host(), &database, &first).expect("opened");
    file.write(&later).expect("written");
    let running = FolderStatus { running: true, ..later.clone() };
    assert_eq!(read_all(host(), home.path()).expect("read"), [running]);
    drop(file);
    drop(StatusFile::open(host(), &database, &first).expect("opened"));
    assert_eq!(read_all(host(), home.path()).expect("read"), [later]);
}
