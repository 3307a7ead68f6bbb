//! Builds a harmless file that exceeds a limit of any `clamd`.

/// More levels than `MaxRecursion` can allow.
const DEPTH: usize = 260;
/// A gzip header without a name or time (RFC 1952), and the start of a final stored block
/// (RFC 1951).
const HEADER: [u8; 11] = [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff, 1];

/// Returns a short text that is wrapped in gzip [`DEPTH`] times: about 6 kB.
pub(crate) fn nested_archive() -> Vec<u8> {
    let text = b"ScaiDrive tests whether clamd reports its limits.\n".to_vec();
    let table: Vec<u32> = (0..=255).map(crc_of_byte).collect();
    (0..DEPTH).fold(text, |inner, _| {
        let length = u16::try_from(inner.len()).expect("each level adds 23 bytes");
        let step = |crc: u32, byte: &u8| table[usize::from(crc as u8 ^ byte)] ^ (crc >> 8);
        let crc = !inner.iter().fold(u32::MAX, step);
        let (lengths, size) = ([length, !length].map(u16::to_le_bytes), u32::from(length));
        [&HEADER, lengths.as_flattened(), &inner, &crc.to_le_bytes(), &size.to_le_bytes()].concat()
    })
}

fn crc_of_byte(byte: u32) -> u32 {
    (0..8).fold(byte, |crc, _| if crc & 1 == 1 { 0xedb8_8320 ^ (crc >> 1) } else { crc >> 1 })
}
