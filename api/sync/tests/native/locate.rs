//! The search for a moved folder.

use std::path::Path;

use api_sync::native::host;
use api_sync_engine::folder::locate::{is_in_trash, search};

#[test]
fn the_trash_of_each_desktop_is_recognized() {
    let trashed = [".local/share/Trash/files/a/b", ".Trash-1000/a", "$Recycle.Bin/S-1/$R1"];
    assert!(trashed.iter().all(|path| is_in_trash(Path::new(path))));
    assert!(!is_in_trash(Path::new("Trash/plans")) && !is_in_trash(Path::new("a/files")));
}

#[test]
fn a_search_goes_up_and_down_within_its_limit() {
    let home = tempfile::tempdir().expect("a folder");
    let (was, now) = (home.path().join("a/b/c/d/team"), home.path().join("a/b/c/e/f/new"));
    host().make_folders(&now).expect("made");
    let wanted = host().identity(&now).expect("readable").expect("a folder");
    assert_eq!(
        (search(host(), &wanted, &was, 2), search(host(), &wanted, &was, 20)),
        (None, Some(now))
    );
}
