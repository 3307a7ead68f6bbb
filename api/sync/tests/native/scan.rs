//! Names in a scan.

use api_sync::native::host;
use api_sync_engine::local::filter::Selection;
use api_sync_engine::local::scan::{part_name, scan};
use node_base::NamePolicy;

#[test]
fn names_are_entered_as_the_share_writes_them_and_found_as_the_disk_does() {
    let folder = tempfile::tempdir().expect("a folder");
    let decomposed = "u\u{308}ber";
    host().make_folder(&folder.path().join(decomposed)).expect("made");
    let file = folder.path().join(decomposed).join("x");
    host().write_private(&file, b"x").expect("written");
    let part = part_name("x", "ver_1");
    host().write_private(&folder.path().join(&part), b"x").expect("written");
    let found = scan(host(), folder.path(), NamePolicy::Portable, &Selection::default());
    let found = found.expect("listed");
    assert_eq!(found.tree.keys().collect::<Vec<_>>(), ["über", "über/x"]);
    assert_eq!(folder.path().join(found.on_disk("über/x")), file);
    assert_eq!(found.parts, [folder.path().join(part)]);
    let found =
        scan(host(), folder.path(), NamePolicy::Any, &Selection::default()).expect("listed");
    assert!(found.tree.contains_key(decomposed));
}
