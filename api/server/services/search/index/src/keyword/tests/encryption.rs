//! What the index leaves on the drive, with a key and after a tenant is purged.

use std::io::Write;
use std::path::Path;

use tantivy::directory::{Directory, TerminatingWrite};

use super::{IndexError, KeywordIndex, TENANT, TempDir, check, fs, marked, plain, runner};
use crate::IndexCipher;
use crate::keyword::bounded::BoundedDirectory;
use crate::keyword::encrypted::EncryptedDirectory;

const MARKER: &str = "zqxjvkwmarker";

fn has_marker(dir: &Path) -> bool {
    let read = |entry: fs::DirEntry| fs::read(entry.path()).unwrap_or_default();
    let mut contents = fs::read_dir(dir).unwrap().flatten().map(read);
    contents.any(|bytes| bytes.windows(MARKER.len()).any(|it| it == MARKER.as_bytes()))
}

#[test]
fn an_encrypted_index_hides_its_text_and_needs_its_key() {
    for cipher in [None, IndexCipher::for_tests(1)] {
        let dir = TempDir::new().unwrap();
        let index = KeywordIndex::open(dir.path(), cipher.clone()).unwrap();
        index.put_name(TENANT, 3, "name", b"").unwrap();
        index.put_text(TENANT, 3, &plain(MARKER), b"").unwrap();
        index.commit(b"").unwrap();
        drop(index);
        assert_eq!(has_marker(dir.path()), cipher.is_none());
        let wrong = KeywordIndex::open(dir.path(), IndexCipher::for_tests(2));
        assert!(matches!(wrong, Err(IndexError::Corrupt(_))));
        let index = KeywordIndex::open(dir.path(), cipher).unwrap();
        check(&index, MARKER, &[3]);
        assert_eq!(marked(&index, MARKER, 3).unwrap().0, format!("[{MARKER}]"));
    }
}

#[test]
fn any_range_is_read_back_and_any_change_is_detected() {
    let cases = (1..4_usize, 0..3_usize, 0..20_000_usize, 0..20_000_usize);
    let verify = |(blocks, extra, a, b): (usize, usize, usize, usize)| {
        let (dir, name) = (TempDir::new().unwrap(), Path::new("a.store"));
        let inner = BoundedDirectory::open(dir.path()).unwrap();
        let directory = EncryptedDirectory::new(inner, IndexCipher::for_tests(1).unwrap());
        let bytes: Vec<u8> = (1..blocks * 4_096 + extra).map(|at| (at % 251) as u8).collect();
        let mut file = directory.open_write(name).unwrap();
        file.write_all(&bytes).unwrap();
        file.terminate().unwrap();
        let range = a.min(b).min(bytes.len())..a.max(b).min(bytes.len());
        let read = directory.open_read(name).unwrap().read_bytes_slice(range.clone()).unwrap();
        assert_eq!(read.as_slice(), &bytes[range]);
        let mut sealed = fs::read(dir.path().join(name)).unwrap();
        let cut = sealed[..1 + a % (sealed.len() - 1)].to_vec();
        sealed[b % bytes.len()] ^= 1;
        for altered in [cut, sealed] {
            fs::write(dir.path().join(name), altered).unwrap();
            assert!(!directory.open_read(name).is_ok_and(|file| file.read_bytes().is_ok()));
        }
        Ok(())
    };
    runner(32).run(&cases, verify).unwrap();
}

#[test]
fn a_purged_tenant_leaves_no_text() {
    for is_removed in [false, true] {
        let dir = TempDir::new().unwrap();
        let index = KeywordIndex::open(dir.path(), None).unwrap();
        index.put_text(TENANT, 0, &plain("kept"), b"").unwrap();
        index.put_text(TENANT + 1, 1, &plain(MARKER), b"").unwrap();
        if is_removed {
            index.remove(1).unwrap();
        }
        index.commit(b"").unwrap();
        assert!(has_marker(dir.path()));
        index.retain_tenants(&|tenant| tenant == TENANT).unwrap();
        check(&index, "kept", &[0]);
        assert!((0..6_000).any(|_| {
            std::thread::sleep(std::time::Duration::from_millis(10));
            !has_marker(dir.path())
        }));
    }
}
