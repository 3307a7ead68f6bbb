//! Builds harmless files that show what a `clamd` does with its limits and with archives.

/// More levels than `MaxRecursion` can allow.
const DEPTH: usize = 260;
/// A gzip header without a name or time (RFC 1952), and the start of a final stored block
/// (RFC 1951).
const HEADER: [u8; 11] = [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff, 1];
const TAR_BLOCK: usize = 512;

/// Returns a short text that is wrapped in gzip [`DEPTH`] times: about 6 kB.
pub(crate) fn nested_archive() -> Vec<u8> {
    let text = b"ScaiDrive tests whether clamd reports its limits.\n".to_vec();
    (0..DEPTH).fold(text, |inner, _| {
        let length = u16::try_from(inner.len()).expect("each level adds 23 bytes");
        let (lengths, size) = ([length, !length].map(u16::to_le_bytes), u32::from(length));
        let crc = crc32(&inner).to_le_bytes();
        [&HEADER, lengths.as_flattened(), &inner, &crc, &size.to_le_bytes()].concat()
    })
}

/// Returns a RAR 4 archive that stores [`nested_archive`]. It exceeds a limit only if it is opened.
pub(crate) fn rar_archive() -> Vec<u8> {
    let block = |kind: u8, flags: u16, body: &[u8]| {
        let length = (7 + body.len() as u16).to_le_bytes();
        let header = [&[kind][..], &flags.to_le_bytes(), &length, body].concat();
        [&crc32(&header).to_le_bytes()[..2], &header].concat()
    };
    let content = nested_archive();
    let (size, crc) = ((content.len() as u32).to_le_bytes(), crc32(&content).to_le_bytes());
    // After the checksum: no time, version 2.0, stored, a name of 4 bytes, and no attributes.
    let entry = [&size[..], &size, &[0], &crc, &[0, 0, 0, 0, 20, 0x30, 4, 0, 0, 0, 0, 0], b"a.gz"];
    let (archive, file) = (block(0x73, 0, &[0; 6]), block(0x74, 0x8000, &entry.concat()));
    [&b"Rar!\x1a\x07\0"[..], &archive, &file, &content, &block(0x7b, 0x4000, &[])].concat()
}

/// Returns the start of a Zstandard file, which no `clamd` unpacks.
pub(crate) fn zstandard_file() -> Vec<u8> {
    [&b"\x28\xb5\x2f\xfd"[..], &[0; 60]].concat()
}

/// Returns a ZIP archive whose one entry is marked as encrypted.
pub(crate) fn encrypted_archive() -> Vec<u8> {
    // Version 2.0, encrypted, stored, no time and no checksum, 32 bytes for 20, a name of 1 byte.
    let fields = [&[20, 0, 1, 0][..], &[0; 10], &[32, 0, 0, 0, 20, 0, 0, 0, 1, 0, 0, 0]].concat();
    let entry = [&b"PK\x03\x04"[..], &fields, b"a", &[b'x'; 32]].concat();
    let directory = [&b"PK\x01\x02\x14\0"[..], &fields, &[0; 14], b"a"].concat();
    let places = [directory.len() as u32, entry.len() as u32].map(u32::to_le_bytes);
    let end = [&b"PK\x05\x06\0\0\0\0\x01\0\x01\0"[..], places.as_flattened(), &[0; 2]].concat();
    [entry, directory, end].concat()
}

/// Returns the start of a tar archive whose entry claims this size. `clamd` compares the claim with
/// its limits before it reads the entry.
pub(crate) fn tar_start(entry_bytes: u64) -> Vec<u8> {
    let mut bytes = vec![0; 3 * TAR_BLOCK];
    let size = format!("{entry_bytes:011o}");
    // The checksum counts its own field as spaces.
    for (at, field) in [(0, "a"), (124, &size), (148, "        0"), (257, "ustar\x0000")] {
        bytes[at..at + field.len()].copy_from_slice(field.as_bytes());
    }
    let sum: u32 = bytes.iter().map(|byte| u32::from(*byte)).sum();
    bytes[148..155].copy_from_slice(format!("{sum:06o}\0").as_bytes());
    bytes
}

pub(crate) fn crc32(bytes: &[u8]) -> u32 {
    let mut crc = flate2::Crc::new();
    crc.update(bytes);
    crc.sum()
}
