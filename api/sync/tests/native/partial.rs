//! The partial files of `get`.

use api_sync::native::host;
use api_sync_engine::copy::partial::{path, remove_leftovers};
use api_sync_engine::local::disk::Part;

#[test]
fn only_idle_partial_files_of_the_destination_are_removed() {
    let folder = tempfile::tempdir().unwrap();
    let (target, other) = (folder.path().join("b"), folder.path().join("c"));
    let parts = [path(&target, "ver_1"), path(&target, "ver_2"), path(&other, "ver_1")];
    let [idle, _running, foreign] =
        parts.each_ref().map(|part| Part::claim(host(), part, false).unwrap());
    drop((idle, foreign));
    remove_leftovers(host(), &[target]);
    assert_eq!(parts.map(|part| host().seen(&part).is_some()), [false, true, true]);
}
