//! Records the commands that the unit tests apply, for the logs in `golden/`.
//!
//! With `SCAIDRIVE_TEST_RECORD_LOGS` set to a directory, each test appends its [`RecordedEntry`]
//! values to a file there, as postcard. A golden log is those files, concatenated and compressed.

use std::cell::RefCell;
use std::io::Write;
use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::caller::Proposal;
use crate::outcome::Outcome;
use crate::tables::{Changes, MemoryTables, Reader, Writer};

/// Limits per test. They cut property tests and tests of size short, which keeps a log small.
const ENTRIES_MAX: usize = 150;
const BYTES_MAX: usize = 100_000;

/// One applied proposal. Recorded logs depend on this layout.
#[derive(Serialize, Deserialize)]
pub(crate) struct RecordedEntry {
    /// The name of the test, if this entry starts from empty tables.
    pub(crate) starts: Option<String>,
    /// The rows that the test wrote directly since the last entry.
    pub(crate) prepared: Changes,
    pub(crate) index: u64,
    pub(crate) proposal: Vec<u8>,
    pub(crate) effect: Effect,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Effect {
    /// The start of the encoded outcome: success or refusal, and its variant.
    outcome: [u8; 2],
    /// The start of the BLAKE3 hash of the rows that changed.
    rows: [u8; 4],
}

impl Effect {
    pub(crate) fn new(before: &MemoryTables, writes: &Changes, outcome: &Outcome) -> Self {
        let mut hasher = blake3::Hasher::new();
        for row in writes.iter().filter(|(key, value)| before.get(key).unwrap() != **value) {
            hasher.update(&postcard::to_stdvec(&row).unwrap());
        }
        Self {
            outcome: *postcard::to_stdvec(outcome).unwrap().first_chunk().unwrap(),
            rows: *hasher.finalize().as_bytes().first_chunk().unwrap(),
        }
    }
}

#[derive(Default)]
struct Recording {
    /// As the last entry left them.
    tables: MemoryTables,
    index: u64,
    entries: usize,
    bytes: usize,
}

thread_local! {
    static RECORDING: RefCell<Recording> = RefCell::default();
}

fn difference(old: &MemoryTables, new: &MemoryTables) -> Changes {
    let deleted = old.rows().filter(|(key, _)| new.get(key).unwrap().is_none());
    let written = new.rows().filter(|(key, value)| old.get(key).unwrap().as_deref() != Some(value));
    let written = written.map(|(key, value)| (key.to_vec(), Some(value.to_vec())));
    deleted.map(|(key, _)| (key.to_vec(), None)).chain(written).collect()
}

/// Records a proposal whose `writes` are not yet in `tables`.
pub(crate) fn record(
    tables: &MemoryTables,
    (index, proposal): (u64, &Proposal),
    writes: &Changes,
    outcome: &Outcome,
) {
    let Some(directory) = std::env::var_os("SCAIDRIVE_TEST_RECORD_LOGS") else { return };
    RECORDING.with_borrow_mut(|recording| {
        if recording.entries >= ENTRIES_MAX || recording.bytes > BYTES_MAX {
            return;
        }
        let test = std::thread::current().name().unwrap().to_owned();
        let is_new_cluster = recording.entries == 0 || index <= recording.index;
        if is_new_cluster {
            recording.tables = MemoryTables::default();
        }
        let entry = RecordedEntry {
            starts: is_new_cluster.then(|| test.clone()),
            prepared: difference(&recording.tables, tables),
            index,
            proposal: proposal.encode(),
            effect: Effect::new(tables, writes, outcome),
        };
        let bytes = postcard::to_stdvec(&entry).unwrap();
        recording.tables.change(entry.prepared).unwrap();
        recording.tables.change(writes.clone()).unwrap();
        recording.index = index;
        recording.entries += 1;
        recording.bytes += bytes.len();
        if recording.bytes <= BYTES_MAX {
            let path = Path::new(&directory).join(test);
            let mut file = std::fs::File::options().append(true).create(true).open(path).unwrap();
            file.write_all(&bytes).unwrap();
        }
    });
}

/// Decodes a golden log.
pub(crate) fn decode(compressed: &[u8]) -> Vec<RecordedEntry> {
    let bytes = zstd::decode_all(compressed).unwrap();
    let (mut entries, mut rest) = (Vec::new(), &bytes[..]);
    while !rest.is_empty() {
        let entry;
        (entry, rest) = postcard::take_from_bytes(rest).unwrap();
        entries.push(entry);
    }
    entries
}
