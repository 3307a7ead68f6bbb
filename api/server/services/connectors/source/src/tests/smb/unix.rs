//! Symbolic links and Unix modes on Samba's disk.

use std::fs;
use std::os::unix::fs::{MetadataExt, PermissionsExt, symlink};

use tests_remote::Samba;

use super::{connect, names_on_disk};
use crate::tests::{MODIFIED_MS, fails, pattern};
use crate::{Entry, ErrorKind, Source};

#[test]
fn links_are_reported_and_their_targets_are_kept() {
    let samba = Samba::start();
    let base = samba.path().join("base");
    for folder in ["common", "empty", "hr", "skip/deep", "../outside"] {
        fs::create_dir_all(base.join(folder)).unwrap();
    }
    for file in ["hr/pay", "skip/deep/a", "../outside/a"] {
        fs::write(base.join(file), "real").unwrap();
    }
    // The base folder itself may be a link.
    symlink("base", samba.path().join("entrance")).unwrap();
    let share = connect(&samba, |config| config.base_path = "entrance".to_owned());
    let is_included = |entry: &Entry| !entry.path.ends_with("skip");
    let scan = || share.run(share.source.scan(&is_included)).unwrap();
    let links = [
        ("a-empty", "empty"),
        ("a-excluded", "skip"),
        ("a-file", "hr/pay"),
        ("a-sibling", "hr"),
        ("common/deep", "../skip/deep"),
        ("common/hr", "../hr"),
        ("common/outside", "../../outside"),
        ("up", ".."),
        ("z-chain", "a-sibling"),
    ];
    for (link, target) in links.into_iter().chain([("a-skip", "hr"), ("far", "../outside/a")]) {
        symlink(target, base.join(link)).unwrap();
    }
    let listing = scan();
    let paths = Vec::from_iter(listing.entries.iter().map(|entry| entry.path.as_str()));
    assert_eq!(paths, ["a-skip", "common", "empty", "far", "hr", "hr/pay", "skip"]);
    // The rest of the id is a creation time, which Samba derives from times that a listing changes.
    let inode = fs::metadata(base.join("hr")).unwrap().ino();
    assert!(listing.entries[4].id.starts_with(&format!("{inode:x}:")), "{listing:#?}");
    let reported = Vec::from_iter(listing.problems.iter().map(|problem| problem.path.as_str()));
    assert_eq!(reported, links.map(|link| link.0));

    for path in ["a-file", "far", "a-empty"] {
        let link = share.run(share.source.stat(path)).unwrap().unwrap();
        fails(share.read(&link), ErrorKind::Link, "not followed");
        fails(share.write(path, Some(&link), b"edit"), ErrorKind::Link, "not followed");
        fails(share.rename(&link, "moved"), ErrorKind::Link, "not followed");
        fails(share.delete(&link), ErrorKind::Link, "not followed");
        assert!(base.join(path).is_symlink() && base.join(path).exists());
    }
    share.write("hr/pay", Some(&listing.entries[5]), b"edit").unwrap();
    assert_eq!(fs::read(base.join("a-file")).unwrap(), b"edit");
}

/// With `wide links`, Samba does not reveal a link's target.
#[test]
fn two_folders_with_one_id_are_both_left_alone() {
    let samba = Samba::with_settings("unix extensions = no\nwide links = yes");
    fs::create_dir_all(samba.path().join("real/inner")).unwrap();
    symlink("real", samba.path().join("link")).unwrap();
    let share = connect(&samba, |_| ());
    let listing = share.scan().unwrap();
    assert_eq!((listing.entries.len(), listing.problems.len()), (0, 2), "{listing:#?}");
    assert!(listing.problems[0].error.message.contains("same folder as 'real'"));
    let listing = share.run(share.source.scan(&|folder| folder.path != "real")).unwrap();
    assert_eq!((listing.entries.len(), listing.problems[0].path.as_str()), (1, "link"));
}

#[test]
fn a_replaced_file_keeps_its_unix_mode() {
    let samba = Samba::with_settings("vfs objects =\n[tidy]\nmap archive = no");
    let (share, path) = (connect(&samba, |_| ()), samba.path().join("file"));
    fs::write(&path, "old").unwrap();
    for (mode, size) in [(0o644, 1_200_000), (0o660, 10), (0o750, 0), (0o600, 20)] {
        fs::set_permissions(&path, fs::Permissions::from_mode(mode)).unwrap();
        let written = share.write("file", Some(&share.entry("file")), &pattern(size)).unwrap();
        assert_eq!(fs::metadata(&path).unwrap().mode() & 0o777, mode);
        assert!(fs::read(&path).unwrap() == pattern(size));
        let listed = share.entry("file");
        assert_eq!((listed.id, listed.content_tag), (written.id, written.content_tag));
        assert_eq!((listed.modified_ms, listed.hidden), (MODIFIED_MS, false));
        assert_eq!(names_on_disk(&samba), ["file"]);
    }
    connect(&samba, |config| config.share = "tidy".to_owned()).write("new", None, b"x").unwrap();
    assert_eq!(fs::metadata(path.with_file_name("new")).unwrap().mode() & 0o111, 0);
}

#[test]
fn a_replaced_file_keeps_its_hard_links() {
    for settings in ["vfs objects =", ""] {
        let samba = Samba::with_settings(settings);
        let (share, [first, second]) =
            (connect(&samba, |_| ()), ["a", "b"].map(|name| samba.path().join(name)));
        fs::write(&first, "old").unwrap();
        fs::hard_link(&first, &second).unwrap();
        for (name, size) in [("b", 700_000), ("a", 10), ("b", 20)] {
            let written = share.write(name, Some(&share.entry(name)), &pattern(size)).unwrap();
            assert!([&first, &second].iter().all(|it| fs::read(it).unwrap() == pattern(size)));
            assert!(!share.entry("a").hidden && !share.entry("b").hidden);
            let listed = share.entry(name);
            assert_eq!((listed.id, listed.content_tag), (written.id, written.content_tag));
        }
        // A write was interrupted while the original had its temporary name.
        let aside = format!(".scaidrive-smb-{}.old", &blake3::hash(b"b").to_hex()[..16]);
        samba.user(Samba::ADMIN).rename("b", &aside).unwrap();
        share.write("b", None, b"again").unwrap();
        assert_eq!(fs::read(&first).unwrap(), b"again");
        assert!(!share.entry("a").hidden && !share.entry("b").hidden);
        assert_eq!(names_on_disk(&samba), ["a", "b"]);
    }
}

#[test]
fn a_replaced_file_keeps_its_alternate_streams() {
    for (modules, size) in [("", (16 << 20) + 1), ("acl_xattr", 10)] {
        let samba = Samba::with_settings(&format!("vfs objects = {modules} streams_xattr"));
        let (share, user) = (connect(&samba, |_| ()), samba.user(Samba::ADMIN));
        user.write("file", b"old").unwrap();
        user.create_stream("file:note").unwrap();
        share.write("file", Some(&share.entry("file")), &pattern(size)).unwrap();
        assert!(fs::read(samba.path().join("file")).unwrap() == pattern(size));
        assert!(user.can_read("file:note"));
        assert_eq!(names_on_disk(&samba), ["file"]);
    }
}
