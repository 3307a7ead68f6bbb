//! What the engine assumes of every [`FileSystem`], as checks that the native and the simulated one
//! both run. Each check takes an empty folder, and panics if an assumption does not hold.

use std::io::{self, ErrorKind};
use std::path::Path;

use super::WatchEventKind::{Attributes, Closed, Created, Ended, MovedIn, Removed, Written};
use super::{
    EventSource, FileSystem, FileType, LockMode, OpenMode, RenameMode, WatchEventKind, WatchId,
};

const WRITE: OpenMode = OpenMode::Write { private: false, must_be_new: false };

fn error<T>(result: io::Result<T>) -> Option<ErrorKind> {
    result.err().map(|error| error.kind())
}

fn read(files: &dyn FileSystem, path: &Path) -> io::Result<Vec<u8>> {
    let mut bytes = [0; 64];
    let len = files.open(path, OpenMode::Read)?.read_at(&mut bytes, 0)?;
    Ok(bytes[..len].to_vec())
}

/// Checks contents, names and open files.
pub fn files(files: &dyn FileSystem, root: &Path) -> io::Result<()> {
    for check in [contents, folders, renames, open_files] {
        let folder = root.join("check");
        files.create_folder(&folder)?;
        check(files, &folder)?;
        files.remove_tree(&folder)?;
    }
    Ok(())
}

fn contents(files: &dyn FileSystem, root: &Path) -> io::Result<()> {
    let [path, copy] = ["file", "copy"].map(|name| root.join(name));
    let create = OpenMode::Write { private: true, must_be_new: true };
    assert_eq!(error(files.open(&path, OpenMode::Read)), Some(ErrorKind::NotFound));
    files.open(&path, create)?.write_at(b"abc", 2)?;
    assert_eq!(error(files.open(&path, create)), Some(ErrorKind::AlreadyExists));
    assert!(files.open(&path, OpenMode::Read)?.write_at(b"x", 0).is_err());

    let file = files.open(&path, WRITE)?;
    file.set_len(3)?;
    file.set_len(4)?;
    assert_eq!(file.read_at(&mut [0], 9)?, 0);
    file.set_modified(2_000)?;
    file.sync()?;
    let stat = files.stat(&path)?;
    assert_eq!(stat, file.stat()?);
    assert_eq!((stat.size, stat.links, stat.modified), (4, 1, 2_000_000_000));
    assert!(stat.changed > Some(stat.modified), "the change time cannot be set back");
    file.write_at(b"z", 0)?;
    assert!(file.stat()?.modified > stat.modified);

    files.set_executable(&path, true)?;
    files.copy(&path, &copy)?;
    assert_eq!(read(files, &copy)?, b"z\0a\0");
    assert_eq!(files.stat(&copy)?.executable, file.stat()?.executable);
    assert_ne!(files.stat(&copy)?.inode, stat.inode);
    Ok(())
}

fn folders(files: &dyn FileSystem, root: &Path) -> io::Result<()> {
    let [outer, inner, file] = ["a", "a/b", "a/File"].map(|name| root.join(name));
    assert_eq!(error(files.create_folder(&inner)), Some(ErrorKind::NotFound));
    files.create_folders(&inner, false)?;
    files.create_folders(&inner, true)?;
    let inode = files.stat(&outer)?.inode;
    files.set_modified(&outer, 0)?;
    assert_eq!(files.stat(&outer)?.inode, inode, "an earlier time keeps the birth time");
    files.open(&file, WRITE)?;
    assert!(files.stat(&outer)?.modified > 0, "a new name changes its folder's time");
    assert_eq!(error(files.create_folder(&inner)), Some(ErrorKind::AlreadyExists));
    assert_eq!(error(files.create_folders(&file, false)), Some(ErrorKind::AlreadyExists));
    assert_eq!(error(files.stat(&file.join("x"))), Some(ErrorKind::NotADirectory));
    assert_eq!(error(files.stat(&root.join("x".repeat(256)))), Some(ErrorKind::InvalidFilename));
    assert_eq!(error(files.remove_folder(&outer)), Some(ErrorKind::DirectoryNotEmpty));
    assert!(files.remove_folder(&file).is_err() && files.remove_file(&inner).is_err());
    assert_eq!(files.canonicalize(&inner.join(".."))?, files.canonicalize(&outer)?);

    let mut listed = Vec::new();
    files.list(&outer, &mut |name, stat| {
        listed.push((name, stat.is_ok_and(|it| it.file_type == FileType::Folder)));
    })?;
    for mut names in [listed, files.names(&outer)?.collect::<io::Result<_>>()?] {
        names.sort();
        assert_eq!(names, [("File".into(), false), ("b".into(), true)]);
    }
    files.sync_folder(&outer)
}

fn renames(files: &dyn FileSystem, root: &Path) -> io::Result<()> {
    let [a, b, folder, inner] = ["a", "b", "d", "d/e"].map(|name| root.join(name));
    files.open(&a, WRITE)?.write_at(b"a", 0)?;
    files.open(&b, WRITE)?.write_at(b"b", 0)?;
    files.create_folder(&folder)?;
    let before = files.stat(&a)?;
    assert_eq!(error(files.rename(&a, &b, RenameMode::NoReplace)), Some(ErrorKind::AlreadyExists));
    for (from, to) in [(&a, &folder), (&folder, &a), (&folder, &inner), (&inner, &a)] {
        assert!(files.rename(from, to, RenameMode::Replace).is_err(), "{from:?} to {to:?}");
    }
    if error(files.exchange(&a, &b)) != Some(ErrorKind::Unsupported) {
        assert_eq!([read(files, &a)?, read(files, &b)?], [b"b", b"a"]);
        assert_eq!(error(files.exchange(&a, &inner)), Some(ErrorKind::NotFound));
        files.exchange(&a, &b)?;
    }
    files.rename(&a, &b, RenameMode::Replace)?;
    let after = files.stat(&b)?;
    assert_eq!((after.inode, after.modified), (before.inode, before.modified));
    assert_eq!(error(files.stat(&a)), Some(ErrorKind::NotFound));
    Ok(())
}

fn open_files(files: &dyn FileSystem, root: &Path) -> io::Result<()> {
    let [a, b] = ["a", "b"].map(|name| root.join(name));
    let (writer, reader) = (files.open(&a, WRITE)?, files.open(&a, OpenMode::Read)?);
    writer.lock(LockMode::TryExclusive)?;
    assert_eq!(error(reader.lock(LockMode::TryShared)), Some(ErrorKind::WouldBlock));
    files.rename(&a, &b, RenameMode::NoReplace)?;
    writer.write_at(b"late", 0)?;
    assert!(files.is_open_for_writing(&b) && !files.is_open_for_writing(&a));
    drop(writer);
    reader.lock(LockMode::TryShared)?;
    assert!(!files.is_open_for_writing(&b), "a reader does not count");
    files.open(&b, OpenMode::Read)?.lock(LockMode::TryShared)?;
    assert_eq!(
        error(files.open(&b, WRITE)?.lock(LockMode::TryExclusive)),
        Some(ErrorKind::WouldBlock)
    );

    files.remove_file(&b)?;
    assert_eq!((reader.read_at(&mut [0; 9], 0)?, reader.stat()?.links), (4, 0));
    assert_ne!(files.open(&b, WRITE)?.stat()?.inode.number, reader.stat()?.inode.number);
    Ok(())
}

/// Checks the events of changes. It never ends if a late source omits one.
pub async fn events(
    files: &dyn FileSystem,
    source: &dyn EventSource,
    root: &Path,
) -> io::Result<()> {
    let [a, b, folder, moved] = ["a", "b", "d", "e"].map(|name| root.join(name));
    files.create_folder(&folder)?;
    let watch = source.watch(root)?;
    files.open(&a, WRITE)?.write_at(b"a", 0)?;
    files.rename(&a, &b, RenameMode::NoReplace)?;
    files.open(&folder.join("x"), WRITE)?;
    if source.is_late() {
        let mut missing = vec![("a", Created), ("a", Removed), ("b", Removed), ("d/x", Created)];
        while !missing.is_empty() {
            source.ready().await;
            for event in source.drain() {
                missing
                    .retain(|&(name, kind)| (Path::new(name), kind) != (&event.name, event.kind));
            }
        }
        return Ok(());
    }
    source.ready().await;
    let save = [("a", Created), ("a", Written), ("a", Closed), ("a", Removed), ("b", MovedIn)];
    expect(source, watch, &save);
    files.set_executable(&b, true)?;
    files.set_executable(&b, false)?;
    files.open(&a, WRITE)?;
    expect(source, watch, &[("b", Attributes), ("a", Created), ("a", Closed)]);
    files.is_open_for_writing(&a);
    files.exchange(&a, &b)?;
    expect(source, watch, &[("a", Removed), ("b", MovedIn), ("b", Removed), ("a", MovedIn)]);

    let inner = source.watch(&folder)?;
    files.rename(&folder, &moved, RenameMode::NoReplace)?;
    assert_eq!(source.watch(&moved)?, inner, "a watch follows its folder");
    source.unwatch(watch);
    source.drain();
    files.remove_tree(&moved)?;
    expect(source, inner, &[("x", Removed), ("", Attributes), ("", Ended)]);
    Ok(())
}

#[track_caller]
fn expect(source: &dyn EventSource, watch: WatchId, expected: &[(&str, WatchEventKind)]) {
    let events = source.drain().into_iter().map(|it| (it.folder, it.name, it.kind));
    let expected = expected.iter().map(|&(name, kind)| (watch, name.into(), kind));
    assert_eq!(Vec::from_iter(events), expected.collect::<Vec<(_, std::path::PathBuf, _)>>());
}
