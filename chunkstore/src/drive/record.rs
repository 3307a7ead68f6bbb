//! Records: what a pack file is made of.

use std::io;

use chunkstore_core::shard::{ChunkKey, HASH_RANGE, HEADER_LEN, ShardHeader};
use node_base::crypto::SecretKey;
use node_base::{DriveId, Timestamp};
use node_world::File;

use super::index::{Entry, Note, Print, What};
use crate::keys::MaskKey;

const MAGIC: [u8; 4] = *b"SDrc";
const VERSION: u8 = 1;
const KIND_ENCRYPTED: u8 = 5;
const FRAME_LEN: usize = 24;
const NOTE_LEN: usize = 24;
/// What stands before a shard's bytes.
pub(crate) const SHARD_PREFIX: usize = FRAME_LEN + HEADER_LEN;
/// A record of another kind, whole.
pub(crate) const NOTE_RECORD: usize = FRAME_LEN + NOTE_LEN;
/// Records start at multiples of this.
pub(crate) const ALIGN: u64 = 8;

const DENSE_WINDOW: u64 = 256 << 10;
/// What a drive reads at least, and what a bad sector takes with it.
const PAGE: u64 = 4 << 10;
const SPARSE_BODY: u32 = 64 << 10;

/// Proves that bytes were written as a record at this place of this drive.
///
/// The check is a keyed hash over the record's place and head. Bytes that someone stores and that
/// look like a record, a record copied elsewhere, and a write that went astray all fail it, so a
/// pack can be searched for records behind a torn or rotten stretch.
pub(crate) struct Seal {
    /// Follows from the drive's id, so it is no secret from anyone who has the drive.
    key: [u8; 32],
    /// For records of encrypted chunks. It is not stored on the drive.
    secret: SecretKey,
}

/// The head of a record.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Record {
    Shard(ShardHeader),
    Note(Print, Note),
}

impl Seal {
    pub(crate) fn new(drive: DriveId, mask: &MaskKey) -> Self {
        let key = blake3::derive_key("scaidrive pack records v1", &drive.0.to_be_bytes());
        Self { key, secret: mask.for_drive(drive) }
    }

    /// What stands for a shard on this drive.
    pub(crate) fn print_of(&self, header: &ShardHeader) -> Print {
        self.print(&header.key, header.index, header.is_encrypted)
    }

    /// The print of an encrypted shard depends on the secret, or it would confirm a guessed hash.
    pub(crate) fn print(&self, key: &ChunkKey, index: u8, is_encrypted: bool) -> Print {
        let mut bytes = [0; 56];
        bytes[..32].copy_from_slice(&key.hash.0);
        bytes[32..48].copy_from_slice(&key.tenant.to_bytes());
        bytes[48..].copy_from_slice(&key.generation.0.to_le_bytes());
        let digest = match is_encrypted {
            true => self.secret.digest("print", &bytes),
            false => blake3::keyed_hash(&self.key, &bytes).into(),
        };
        Print::new(u128::from_be_bytes(std::array::from_fn(|at| digest[at])), index)
    }

    /// Masks or unmasks the hash in an encoded header. The pad derives from the other fields, of
    /// which the checksum of the ciphertext is unique to the chunk.
    fn toggle_mask(&self, header: &mut [u8; HEADER_LEN]) {
        let mut others = *header;
        others[HASH_RANGE].fill(0);
        let pad = self.secret.digest("hash mask", &others);
        header[HASH_RANGE].iter_mut().zip(pad).for_each(|(byte, pad)| *byte ^= pad);
    }

    /// Returns a record's check. Without the secret, an encrypted shard cannot get a new checksum.
    fn check_record(&self, pack: u32, at: u64, frame: &[u8], rest: &[u8]) -> [u8; 8] {
        let check = self.check(pack, at, &[frame, rest]);
        if frame[5] != KIND_ENCRYPTED {
            return check;
        }
        let mut message = [0; 8 + HEADER_LEN];
        message[..8].copy_from_slice(&check);
        message[8..].copy_from_slice(rest);
        let digest = self.secret.digest("record check", &message);
        std::array::from_fn(|at| digest[at])
    }

    /// A keyed hash of bytes at a place.
    pub(crate) fn check(&self, pack: u32, at: u64, parts: &[&[u8]]) -> [u8; 8] {
        let mut hasher = blake3::Hasher::new_keyed(&self.key);
        hasher.update(&pack.to_le_bytes()).update(&at.to_le_bytes());
        for part in parts {
            hasher.update(part);
        }
        let mut check = [0; 8];
        check.copy_from_slice(&hasher.finalize().as_bytes()[..8]);
        check
    }

    /// Appends the head of a record that will stand at `at`.
    ///
    /// ```text
    ///  0   4  magic "SDrc"
    ///  4   1  version, 1
    ///  5   1  kind: 1 shard, 2 trash, 3 restore, 4 gone, 5 encrypted shard with a masked hash
    ///  6   2  zero
    ///  8   4  length of what follows the head: the shard's bytes
    /// 12   4  zero
    /// 16   8  check: keyed BLAKE3 of pack number, offset, bytes 0..16 and the rest of the head
    /// 24      shard: its header of 96 bytes, then its bytes
    ///         others: 16 bytes standing for tenant, hash, generation and index; 8 of log time
    /// ```
    ///
    /// Numbers are little-endian. A record begins at a multiple of 8; zeros fill the gap. There is
    /// no checksum of the body here: a shard's header has a better one.
    pub(crate) fn write(&self, pack: u32, at: u64, record: &Record, out: &mut Vec<u8>) {
        let mut of_shard;
        let mut of_note = [0; NOTE_LEN];
        let (kind, body_len, rest): (u8, u32, &[u8]) = match record {
            Record::Shard(header) => {
                of_shard = header.encode();
                if header.is_encrypted {
                    self.toggle_mask(&mut of_shard);
                }
                let kind = if header.is_encrypted { KIND_ENCRYPTED } else { 1 };
                (kind, header.shape.shard_len() as u32, &of_shard)
            }
            Record::Note(print, note) => {
                let (kind, at) = match note {
                    Note::Trash(at) => (2, at.millis()),
                    Note::Restore => (3, 0),
                    Note::Gone => (4, 0),
                };
                of_note[..16].copy_from_slice(&print.0.to_be_bytes());
                of_note[16..].copy_from_slice(&at.to_le_bytes());
                (kind, 0, &of_note)
            }
        };
        let mut frame = [0; 16];
        frame[..4].copy_from_slice(&MAGIC);
        frame[4] = VERSION;
        frame[5] = kind;
        frame[8..12].copy_from_slice(&body_len.to_le_bytes());
        out.extend_from_slice(&frame);
        out.extend_from_slice(&self.check_record(pack, at, &frame, rest));
        out.extend_from_slice(rest);
    }

    /// Reads the head of a record at `at`; nothing when there is none.
    pub(crate) fn read(&self, pack: u32, at: u64, head: &[u8]) -> Option<Record> {
        if head.get(..4)? != MAGIC || head[4..].first() != Some(&VERSION) {
            return None;
        }
        let kind = *head.get(5)?;
        let rest = match kind {
            1 | KIND_ENCRYPTED => head.get(FRAME_LEN..SHARD_PREFIX)?,
            2..=4 => head.get(FRAME_LEN..NOTE_RECORD)?,
            _ => return None,
        };
        if head[16..FRAME_LEN] != self.check_record(pack, at, &head[..16], rest) {
            return None;
        }
        if matches!(kind, 1 | KIND_ENCRYPTED) {
            let (mut bytes, is_masked) = (*rest.first_chunk()?, kind == KIND_ENCRYPTED);
            if is_masked {
                self.toggle_mask(&mut bytes);
            }
            let header =
                ShardHeader::decode(&bytes).ok().filter(|it| it.is_encrypted == is_masked)?;
            let told = u32::from_le_bytes(head[8..12].try_into().ok()?);
            return (header.shape.shard_len() as u32 == told).then_some(Record::Shard(header));
        }
        let print = Print(u128::from_be_bytes(rest[..16].try_into().ok()?));
        let at = Timestamp::from_millis(i64::from_le_bytes(rest[16..].try_into().ok()?));
        let note = match kind {
            2 => Note::Trash(at),
            3 => Note::Restore,
            _ => Note::Gone,
        };
        Some(Record::Note(print, note))
    }
}

impl Record {
    /// The length of the head and of the body.
    pub(crate) fn lens(&self) -> (u64, u64) {
        match self {
            Self::Shard(header) => (SHARD_PREFIX as u64, header.shape.shard_len() as u64),
            Self::Note(..) => (NOTE_RECORD as u64, 0),
        }
    }

    /// What the index keeps of it.
    pub(crate) fn entry(&self, seal: &Seal, at: u64) -> Entry {
        match self {
            Self::Shard(header) => Entry {
                print: seal.print_of(header),
                at,
                body_len: header.shape.shard_len() as u32,
                what: What::Shard,
            },
            Self::Note(print, note) => {
                Entry { print: *print, at, body_len: 0, what: What::Note(*note) }
            }
        }
    }
}

/// Walks the records of a pack in order, stepping over what is none.
pub(crate) struct Walk<'a> {
    file: &'a dyn File,
    seal: &'a Seal,
    pack: u32,
    at: u64,
    limit: u64,
    window: Vec<u8>,
    window_at: u64,
    dense: bool,
    /// Up to here single pages are read, since something cannot be.
    closely_to: u64,
}

impl<'a> Walk<'a> {
    /// From the record that begins at `from` to `limit`.
    pub(crate) fn new(
        file: &'a dyn File,
        seal: &'a Seal,
        pack: u32,
        from: u64,
        limit: u64,
    ) -> Self {
        let (window, window_at, dense) = (Vec::new(), 0, true);
        Self { file, seal, pack, at: from, limit, window, window_at, dense, closely_to: 0 }
    }

    /// The next record and where it begins.
    ///
    /// # Errors
    /// When the pack cannot be read there; [`Walk::skip`] goes on behind that.
    pub(crate) fn next(&mut self) -> io::Result<Option<(u64, Record)>> {
        while self.at + NOTE_RECORD as u64 <= self.limit {
            let (at, pack, seal) = (self.at, self.pack, self.seal);
            let found = seal.read(pack, at, self.head()?);
            if let Some(record) = found {
                let (head, body) = record.lens();
                if at + head + body <= self.limit {
                    self.dense = body < u64::from(SPARSE_BODY);
                    self.at = (at + head + body).next_multiple_of(ALIGN);
                    return Ok(Some((at, record)));
                }
            }
            self.dense = true;
            self.at += ALIGN;
        }
        Ok(None)
    }

    /// Steps over the page that could not be read.
    pub(crate) fn skip(&mut self) {
        self.at = (self.at + 1).next_multiple_of(PAGE);
    }

    fn head(&mut self) -> io::Result<&[u8]> {
        let wanted = (self.limit - self.at).min(SHARD_PREFIX as u64) as usize;
        let inside = self.window_at <= self.at
            && self.at + wanted as u64 <= self.window_at + self.window.len() as u64;
        if !inside {
            self.window.clear();
            let is_wide = self.dense && self.at >= self.closely_to;
            if is_wide && self.fill(DENSE_WINDOW).is_err() {
                self.closely_to = self.at + DENSE_WINDOW;
            }
            if self.window.is_empty() {
                self.fill((self.at + wanted as u64).next_multiple_of(PAGE) - self.at)?;
            }
        }
        let from = (self.at - self.window_at) as usize;
        Ok(&self.window[from..from + wanted])
    }

    fn fill(&mut self, len: u64) -> io::Result<()> {
        self.window.resize((self.limit - self.at).min(len) as usize, 0);
        self.window_at = self.at;
        let read = self.file.read_at(&mut self.window, self.at);
        if read.is_err() {
            self.window.clear();
        }
        read
    }
}

#[cfg(test)]
mod tests {
    use chunkstore_core::pack::Compression;
    use chunkstore_core::shard::{ChunkKey, ShardHeader, checksum};
    use chunkstore_core::stripe::Shape;
    use node_base::{DriveId, Generation, Profile, TenantId, Timestamp, sha256};

    use super::super::index::{Entry, Note, Print, What};
    use super::{NOTE_RECORD, Record, SHARD_PREFIX, Seal};
    use crate::keys::MaskKey;

    const MASK: MaskKey = MaskKey::new(&[1; 32]);

    fn seal() -> Seal {
        Seal::new(DriveId(7), &MASK)
    }

    fn records() -> Vec<Record> {
        let header = ShardHeader {
            key: ChunkKey {
                tenant: TenantId::from(3),
                hash: sha256(b"plain"),
                generation: Generation(5),
            },
            shape: Shape::new(Profile { data: 2, parity: 1 }, 100_000),
            compression: Compression::Plain,
            is_encrypted: false,
            index: 2,
            plain_len: 100_000,
            checksum: checksum(b"shard"),
        };
        let print = seal().print(&header.key, 2, false);
        let notes = [Note::Trash(Timestamp::from_millis(-9)), Note::Restore, Note::Gone];
        let notes = notes.into_iter().map(|note| Record::Note(print, note));
        [Record::Shard(header)].into_iter().chain(notes).collect()
    }

    fn encrypted() -> ShardHeader {
        let Record::Shard(header) = records()[0] else { panic!("the first is a shard") };
        ShardHeader { is_encrypted: true, compression: Compression::Zstd, ..header }
    }

    #[test]
    fn records_of_encrypted_shards_are_stable_and_depend_on_the_secret() {
        let (header, mut bytes) = (encrypted(), Vec::new());
        seal().write(9, 800, &Record::Shard(header), &mut bytes);
        let other = Seal::new(DriveId(7), &MaskKey::new(&[2; 32]));
        assert_eq!(other.read(9, 800, &bytes), None);
        assert_ne!(other.print_of(&header), seal().print_of(&header));
        bytes.extend(seal().print_of(&header).0.to_be_bytes());
        assert_eq!(blake3::hash(&bytes).to_hex()[..32], *"18fea6c75cbf7e62013a2b88f48aaf3a");
    }

    /// A released format does not change: these are the bytes on people's drives.
    #[test]
    fn golden_records_and_hints() {
        let mut bytes = Vec::new();
        records().iter().for_each(|record| seal().write(9, 800, record, &mut bytes));
        assert_eq!(bytes.len(), SHARD_PREFIX + 3 * NOTE_RECORD);
        assert_eq!(blake3::hash(&bytes).to_hex()[..32], *"b1fd0a9b624943f8c168b52fc4735a89");

        let entries: Vec<Entry> = records().iter().map(|r| r.entry(&seal(), 800)).collect();
        let mut hints = Vec::new();
        super::super::hint::write(&seal(), 9, 0, (0, 1600), &entries, &mut hints);
        assert_eq!(blake3::hash(&hints).to_hex()[..32], *"0cf596619af6a0f3a421f256de3af169");
    }

    #[test]
    fn a_record_is_one_only_where_it_was_written() {
        for record in records().into_iter().chain([Record::Shard(encrypted())]) {
            let mut bytes = Vec::new();
            seal().write(9, 800, &record, &mut bytes);
            assert_eq!(seal().read(9, 800, &bytes), Some(record));
            assert_eq!(seal().read(8, 800, &bytes), None);
            assert_eq!(seal().read(9, 808, &bytes), None);
            assert_eq!(Seal::new(DriveId(8), &MASK).read(9, 800, &bytes), None);
            for at in 0..bytes.len() {
                assert_eq!(seal().read(9, 800, &bytes[..at]), None);
                bytes[at] ^= 4;
                assert_eq!(seal().read(9, 800, &bytes), None, "byte {at}");
                bytes[at] ^= 4;
            }
        }
    }

    #[test]
    fn shards_of_a_chunk_lie_side_by_side() {
        let Record::Shard(header) = records()[0] else { panic!("the first is a shard") };
        let (first, last) =
            (seal().print(&header.key, 0, false), seal().print(&header.key, 255, false));
        assert_eq!((first.index(), last.index()), (0, 255));
        assert_eq!(last.0 - first.0, 255);
        assert_eq!(Print::new(last.0, 7).index(), 7);
        assert_eq!(
            records()[1].entry(&seal(), 8).what,
            What::Note(Note::Trash(Timestamp::from_millis(-9)))
        );
    }
}
