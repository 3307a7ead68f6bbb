//! Only the content gate reads chunks from the store, so that no operation can deliver content
//! without the gate's checks.

use crate::finding::{Finding, assert_none, assert_places};
use crate::source;
use crate::tree::{self, TextFile};

const OPERATIONS: &str = "api/server/ops/src/";
const GATE: &str = "api/server/ops/src/gate/";

/// Returns the names of the chunk store's readers, which return content or a `GetError`.
fn readers() -> Vec<String> {
    let files = tree::files().iter().filter(|file| file.path.starts_with("chunkstore/src/store/"));
    let functions = files.flat_map(|file| file.text.split("pub async fn ").skip(1));
    let signatures = functions.filter_map(|function| Some(function.split_once('{')?.0));
    let readers = signatures.filter(|signature| signature.contains("GetError"));
    let readers = readers.filter(|signature| !signature.contains("Result<(), "));
    readers.filter_map(|signature| Some(signature.split_once('(')?.0.to_owned())).collect()
}

fn check(file: &TextFile, readers: &[String]) -> Vec<Finding> {
    if !file.is_rust() || !file.path.starts_with(OPERATIONS) || file.path.starts_with(GATE) {
        return Vec::new();
    }
    // A chain of calls can span lines.
    let lines = source::lines(&file.text);
    let code: String = lines.iter().flat_map(|line| line.code.split_whitespace()).collect();
    let is_called = |name: &&String| {
        ["store", "store()"].iter().any(|store| code.contains(&format!("{store}.{name}(")))
    };
    let finding = |name| {
        let rule = format!("`{name}` reads chunks outside the gate");
        Finding::new(&file.path, rule, "use the gate, or add a reader to gate/exempt.rs")
    };
    readers.iter().filter(is_called).map(finding).collect()
}

#[test]
fn only_the_gate_reads_chunks() {
    let readers = readers();
    assert!(tree::files().iter().any(|file| file.path.starts_with(GATE)), "the gate has moved");
    assert_none(tree::files().iter().flat_map(|file| check(file, &readers)).collect());
}

#[test]
fn a_reader_outside_the_gate_is_found() {
    let (outside, inside) = (format!("{OPERATIONS}a.rs"), format!("{GATE}a.rs"));
    let check = |path: &str, text| check(&TextFile::planted(path, text), &readers());
    for read in ["ops.store.get(key)", "ops\n    .store()\n    .get_verified(keys)"] {
        assert_places(&check(&outside, read), &[&outside]);
        assert_none(check(&inside, read));
    }
    assert_none(check(&outside, "ops.store.stats(); sizes.get(key); // store.get(key)"));
}
