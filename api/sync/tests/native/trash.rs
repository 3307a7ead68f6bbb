//! The local trash.

use api_sync::native::host;
use api_sync_engine::local::trash::Trash;
use node_base::Timestamp;

#[test]
fn files_of_one_path_are_all_kept_for_thirty_days() {
    let folder = tempfile::tempdir().expect("a folder");
    let (home, file) = (folder.path().join("trash"), folder.path().join("x"));
    let on = |day: i64| {
        Trash::new(host(), &home, folder.path(), Timestamp::from_millis(day * 86_400_000))
    };
    for path in ["d", "d", "d/x"] {
        host().write_private(&file, path.as_bytes()).expect("written");
        assert_eq!(on(100).put(&file, path).expect("trashed"), home);
    }
    host().make_folder(&home.join("1 of mine")).expect("made");
    let left = || host().list(&home).expect("listed").len();
    on(130).prune();
    assert_eq!(left(), 4);
    on(131).prune();
    assert_eq!(left(), 1);
}
