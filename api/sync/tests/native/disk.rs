//! File identity and atomic renames.

use std::fs;

use api_sync::native::host;
use api_sync_engine::local::disk::is_same;

#[test]
fn the_file_system_id_only_counts_without_a_birth_time() {
    assert!(is_same("801.5.77", "811.5.77") && is_same("801.5.0", "801.5.0"));
    assert!(!is_same("801.5.0", "811.5.0") && !is_same("801.5.77", "801.5.78"));
}

#[test]
fn a_recreated_folder_has_another_identity() {
    let above = tempfile::tempdir().expect("a place for it");
    let folder = above.path().join("folder");
    let recreate = || {
        fs::create_dir(&folder).expect("it can be made");
        let identity = host().identity(&folder).expect("it is there");
        fs::remove_dir(&folder).expect("it is empty");
        identity
    };
    let first = recreate();
    // The birth time has a resolution of several milliseconds.
    assert!((0..100_000).any(|_| recreate() != first));
}

#[test]
fn an_exchange_swaps_two_files_and_a_rename_replaces_none() {
    let folder = tempfile::tempdir().unwrap();
    let [a, b, link] = ["a", "b", "link"].map(|name| folder.path().join(name));
    fs::write(&a, "a").and_then(|()| fs::write(&b, "b")).unwrap();
    fs::hard_link(&a, link).unwrap();
    assert_eq!(
        host().rename_no_replace(&a, &b).unwrap_err().kind(),
        std::io::ErrorKind::AlreadyExists
    );
    host().files().exchange(&a, &b).unwrap();
    assert_eq!([&a, &b].map(|file| fs::read_to_string(file).unwrap()), ["b", "a"]);
    assert_eq!([&a, &b].map(|file| host().files().stat(file).unwrap().links), [1, 2]);
}

#[test]
#[cfg(target_os = "linux")]
fn a_change_of_case_replaces_no_namesake() {
    let folder = tempfile::tempdir().unwrap();
    let [lower, upper] = ["a", "A"].map(|name| folder.path().join(name));
    let refusal = || host().rename_no_replace(&lower, &upper).unwrap_err().kind();
    fs::write(&upper, "upper").unwrap();
    assert_eq!(refusal(), std::io::ErrorKind::AlreadyExists);
    fs::write(&lower, "lower").unwrap();
    assert_eq!(refusal(), std::io::ErrorKind::AlreadyExists);
    assert_eq!(fs::read_to_string(&upper).unwrap(), "upper");
}
