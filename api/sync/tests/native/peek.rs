//! Reading the state of earlier releases.

use api_sync::native::host;
use api_sync_engine::state::peek::peek;

#[test]
fn the_state_of_each_release_shows_its_folders() {
    let first = include_bytes!("../../fixtures/state-v1.redb").as_slice();
    for stored in [first, include_bytes!("../../fixtures/state-v2.redb")] {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("state");
        host().write_private(&path, stored).expect("written");
        let found = peek(host(), &path).expect("read");
        assert_eq!((found.folder_id.as_deref(), found.items.len()), (Some(""), 4));
        assert_eq!(found.identity.expect("stored").split('.').count(), 3);
    }
}
