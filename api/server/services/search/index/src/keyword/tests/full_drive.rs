//! Indexes on a drive with little space outside its reserve.

use std::fs;
use std::path::Path;

use tantivy::indexer::MergePolicy;
use tempfile::TempDir;

use super::{TENANT, check, plain};
use crate::keyword::bounded::BoundedDirectory;
use crate::keyword::merges::Merges;
use crate::{
    IndexCipher, IndexError, KeywordIndex, LocalVectorStore, Result, Stamp, TemporaryPages,
    VectorStore, reserve,
};

/// Holds the capacity of its directory, so that other tests have no limit.
const CAPACITY_FILE: &str = "test-capacity";

fn used_bytes(dir: &Path) -> u64 {
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    let files = entries.filter(|entry| entry.file_name() != CAPACITY_FILE);
    files.filter_map(|entry| Some(entry.metadata().ok()?.len())).sum()
}

fn leave_free(dir: &Path, bytes: u64) {
    fs::write(dir.join(CAPACITY_FILE), (used_bytes(dir) + bytes).to_string()).unwrap();
    reserve::install_probe(Box::new(|path: &Path| {
        path.ancestors().find_map(|dir| {
            let capacity: u64 = fs::read_to_string(dir.join(CAPACITY_FILE)).ok()?.parse().ok()?;
            Some(capacity.saturating_sub(used_bytes(dir)))
        })
    }));
}

fn add(index: &KeywordIndex, key: u32, text: &str) -> Result<()> {
    index.put_name(TENANT, key, "file", b"")?;
    index.put_text(TENANT, key, &plain(text), b"")?;
    index.commit(b"")
}

#[test]
fn a_write_that_does_not_fit_is_no_corruption_and_succeeds_later() {
    let text: String = (0..300).map(|number| format!("late w{} ", number * 7_919)).collect();
    for cipher in [None, IndexCipher::for_tests(1)] {
        let dir = TempDir::new().unwrap();
        let open = || KeywordIndex::open(dir.path(), cipher.clone()).unwrap();
        add(&open(), 0, "early").unwrap();
        let needed = (0..100_000).step_by(1_000).find(|free| {
            let index = open();
            leave_free(dir.path(), *free);
            let added = add(&index, 1, &text);
            assert!(matches!(added, Ok(()) | Err(IndexError::Io(_))), "{added:?}");
            check(&index, "early", &[0]);
            added.is_ok()
        });
        assert!(needed > Some(0), "{needed:?}");
        check(&open(), "late", &[1]);
    }
}

#[test]
fn a_merge_waits_for_space() {
    let dir = TempDir::new().unwrap();
    let index = KeywordIndex::open(dir.path(), None).unwrap();
    index.writer().pause_merges();
    (0..8).for_each(|key| add(&index, key, "text").unwrap());
    let merges = Merges { files: BoundedDirectory::open(dir.path()).unwrap(), is_encrypted: false };
    let segments = index.index.searchable_segment_metas().unwrap();
    for (free, expected) in [(1_000, 0), (1 << 20, 1)] {
        leave_free(dir.path(), free);
        assert_eq!(merges.compute_merge_candidates(&segments).len(), expected);
    }
}

#[test]
fn vectors_and_new_catalog_pages_wait_for_space() {
    let dir = TempDir::new().unwrap();
    let vectors = LocalVectorStore::new(dir.path(), None).open("index", 2).unwrap();
    let mut pages = TemporaryPages::create(dir.path(), None).unwrap();
    pages.write(0, b"page").unwrap();
    for (free, fits) in [(0, false), (1_000, true)] {
        leave_free(dir.path(), free);
        assert_eq!(vectors.put(0, Stamp::default(), &[vec![1.0, 0.0]], b"").is_ok(), fits);
        assert_eq!([0, 1].map(|number| pages.write(number, b"page").is_ok()), [true, fits]);
    }
}
