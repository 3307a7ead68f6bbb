//! Compares the counts that exist per file or chunk in constant memory.
//!
//! Each count (a *subject*) has a secret random weight. Its bucket adds the weight times the stored
//! count, and subtracts the weight times the recount, so the sum is zero if all counts agree.
//! Otherwise it is zero with a probability of at most 2^-64, even for rows that were made to
//! deceive.

use raft_schema::table::Key;

use super::ledger::Subject;

pub(super) struct Checksums {
    secret: [u8; 32],
    sums: Vec<u128>,
    /// The bucket whose subjects are compared one by one instead.
    exact: Option<usize>,
    buffer: Vec<u8>,
}

impl Checksums {
    pub(super) fn new(secret: [u8; 32], exact: Option<usize>) -> Self {
        Self { secret, sums: vec![0; 256], exact, buffer: Vec::new() }
    }

    /// Returns `false` if the caller must keep this subject's counts itself.
    pub(super) fn add(&mut self, subject: &Subject, stored: u64, counted: u64) -> bool {
        self.buffer.clear();
        if !encode(subject, &mut self.buffer) {
            return false;
        }
        if stored == counted {
            return true;
        }
        let hash = *blake3::keyed_hash(&self.secret, &self.buffer).as_bytes();
        let bucket = usize::from(hash[31]);
        let weight = u128::from_le_bytes(*hash.first_chunk().expect("a hash has 32 bytes"));
        let difference = u128::from(stored).wrapping_sub(counted.into());
        self.sums[bucket] = self.sums[bucket].wrapping_add(weight.wrapping_mul(difference));
        self.exact != Some(bucket)
    }

    pub(super) fn differing_bucket(&self) -> Option<usize> {
        self.sums.iter().position(|sum| *sum != 0)
    }
}

/// Returns `false` for the subjects whose number does not grow with the files.
fn encode(subject: &Subject, bytes: &mut Vec<u8>) -> bool {
    match subject.clone() {
        Subject::References(hash) => (0_u8, hash).write(bytes),
        Subject::UnreferencedAt(hash) => (1_u8, hash).write(bytes),
        Subject::Unneeded(hash) => (2_u8, hash).write(bytes),
        Subject::ShareReferences(share, hash) => (3_u8, share, hash).write(bytes),
        Subject::Holders(id) => (4_u8, id).write(bytes),
        Subject::Dropped(id) => (5_u8, id).write(bytes),
        Subject::ManifestChunks(id) => (6_u8, id).write(bytes),
        Subject::ManifestBytes(id) => (7_u8, id).write(bytes),
        Subject::ManifestPages(id) => (8_u8, id).write(bytes),
        Subject::PageOffset(id, page) => (9_u8, id, page).write(bytes),
        Subject::ShareConflict(share, id) => (10_u8, share, id).write(bytes),
        Subject::ItemConflict(item, id) => (11_u8, item, id).write(bytes),
        Subject::Child(share, parent, item) => (12_u8, share, parent, item).write(bytes),
        Subject::Trash(share, item) => (13_u8, share, item).write(bytes),
        Subject::Named(trustee, target) => (14_u8, trustee, target).write(bytes),
        Subject::ItemGroup(item, group) => (15_u8, item, group).write(bytes),
        Subject::SortedChild(row) => {
            let (folder, section, sort, position, has_own_permissions) = *row;
            (16 + u8::from(has_own_permissions), folder, section, sort, position).write(bytes);
        }
        Subject::ChildGroup(row) => match *row {
            (folder, section, group, None) => (18_u8, folder, section, group).write(bytes),
            (folder, section, group, Some(owner)) => {
                (19_u8, folder, section, group, owner).write(bytes);
            }
        },
        Subject::NameHistoryDue(row) => match *row {
            (Some(due), folder, name) => (20_u8, due, folder, name).write(bytes),
            (None, ..) => return false,
        },
        Subject::Comments(file) => (40_u8, file).write(bytes),
        Subject::Replies(file, id) => (41_u8, file, id).write(bytes),
        Subject::CommentText(file, id) => (42_u8, file, id).write(bytes),
        Subject::QueuedScan(lane, index, subject) => (43_u8, lane, index, subject).write(bytes),
        _ => return false,
    }
    true
}
