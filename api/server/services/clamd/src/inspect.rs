//! Finds the parts of a file that `clamd` skips without saying so.
//!
//! `clamd` replies `OK` for an archive that it cannot unpack, and for a ZIP entry that it has cut
//! off at `MaxFileSize`. So the content is also read here, as it streams by. Deflated ZIP entries
//! and gzip streams are unpacked in memory, and searched in the same way. In other containers,
//! only `clamd` can find such parts, with signatures that the manual lists.

use flate2::{Decompress, FlushDecompress, Status};

use crate::probe::crc32;
use crate::seven_zip::{self, Tail};

/// No `clamd` scans a larger file.
const ENTRY_BYTES_MAX: u64 = i32::MAX as u64;
/// A file that unpacks to more, or that is nested more deeply, is too large.
const UNPACKED_BYTES_MAX: u64 = 4 << 30;
const DEPTH_MAX: usize = 32;
/// A header is recognized from this many bytes.
const HEADER_BYTES: usize = 64;
const BUFFER_BYTES: usize = 32 << 10;
/// A 32-bit field of a ZIP header whose value is in a ZIP64 field.
const ZIP64: [u8; 4] = [0xff; 4];
/// The compression methods of the ZIP format besides storing and deflating.
const OTHER_ZIP_METHODS: [u16; 16] = [1, 2, 3, 4, 5, 6, 9, 10, 12, 14, 93, 94, 95, 96, 97, 98];
/// The name of the stream that holds an encrypted Office document, in UTF-16.
const OFFICE_ENCRYPTION: &[u8] = b"E\0n\0c\0r\0y\0p\0t\0e\0d\0P\0a\0c\0k\0a\0g\0e\0";
/// How the formats start that `clamd` does not unpack: Zstandard, LZ4, lzip, LZMA, compress, WIM,
/// SquashFS, and the packages of Debian and RPM.
const UNSUPPORTED_STARTS: [&[u8]; 9] = [
    b"\x28\xb5\x2f\xfd",
    b"\x04\x22\x4d\x18",
    b"LZIP\x01",
    b"\x5d\0\0\x80\0",
    b"\x1f\x9d\x90",
    b"MSWIM\0\0\0",
    b"hsqs",
    b"!<arch>\ndebian-binary",
    b"\xed\xab\xee\xdb",
];
const XZ: &[u8] = b"\xfd7zXZ\0";
/// The most 7z archives in one layer that contain each other.
const OPEN_TAILS_MAX: usize = 4;
/// How the compressed formats start that only `clamd` unpacks: 7z, xz, Cabinet, XAR, ARJ, ALZip and
/// EGG. Those of bzip2 and LHA have no fixed start.
const OPAQUE_STARTS: [&[u8]; 7] =
    [seven_zip::SIGNATURE, XZ, b"MSCF\0\0\0\0", b"xar!\0", b"\x60\xea", b"ALZ\x01", b"EGGA\0"];

/// What a file holds, at any depth.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Findings {
    pub(crate) has_rar: bool,
    pub(crate) has_unsupported: bool,
    pub(crate) has_encrypted: bool,
    /// Only `clamd` can tell whether it has opened this: a 7z archive, or a PDF or Office document
    /// with encryption, whose password may be empty.
    pub(crate) may_be_encrypted: bool,
    /// It holds a compressed archive that `clamd` unpacks, and the inspector does not.
    pub(crate) has_opaque: bool,
    pub(crate) is_too_large: bool,
    /// The unpacked size of the largest deflated part.
    pub(crate) entry_bytes_max: u64,
    unpacked_bytes: u64,
}

#[derive(Default)]
pub(crate) struct Inspector {
    top: Layer,
    findings: Findings,
}

impl Inspector {
    /// Takes the next bytes of the file. Unpacking them can take seconds.
    pub(crate) fn read(&mut self, bytes: &[u8]) {
        self.top.read(bytes, &mut self.findings);
    }

    pub(crate) fn finish(&mut self) -> Findings {
        self.top.finish(&mut self.findings);
        self.findings
    }
}

/// The file itself, or one unpacked part of it. A stored entry belongs to the layer around it.
#[derive(Default)]
struct Layer {
    depth: usize,
    is_pdf: bool,
    /// Where the current file starts, if it is compressed with bzip2.
    bzip2_start: Option<u64>,
    /// The 7z archives whose ends are still to come.
    tails: Vec<Tail>,
    /// The bytes that are not examined yet, and their offset in the layer.
    pending: Vec<u8>,
    offset: u64,
    /// Where the layer itself or the next stored file starts.
    file_start: u64,
    /// Where the next deflated ZIP entry starts.
    deflated_start: Option<u64>,
    unpacking: Option<Box<Unpacking>>,
    /// ZIP entries whose size `clamd` takes from the central directory, and those that are there.
    unsized_entries: u64,
    listed_entries: u64,
}

struct Unpacking {
    stream: Decompress,
    buffer: Vec<u8>,
    inner: Layer,
}

impl Layer {
    fn read(&mut self, bytes: &[u8], findings: &mut Findings) {
        self.pending.extend_from_slice(bytes);
        self.examine(HEADER_BYTES, findings);
    }

    fn finish(&mut self, findings: &mut Findings) {
        self.examine(1, findings);
        if let Some(mut cut_off) = self.unpacking.take() {
            cut_off.inner.finish(findings);
        }
        findings.has_unsupported |= self.tails.drain(..).any(|tail| !tail.is_readable());
        findings.has_unsupported |= self.unsized_entries > self.listed_entries;
    }

    /// Examines each position that has at least `needed` bytes.
    fn examine(&mut self, needed: usize, findings: &mut Findings) {
        let (mut pending, mut at) = (std::mem::take(&mut self.pending), 0);
        while at + needed <= pending.len() && !findings.is_too_large {
            let (rest, offset) = (&pending[at..], self.offset + at as u64);
            if let Some(unpacking) = &mut self.unpacking {
                let (used, has_ended) = unpacking.read(rest, findings);
                self.unpacking.take_if(|_| has_ended);
                at += used;
            } else if let Some(stream) = self.stream_at(offset, rest, findings) {
                let inner = Self { depth: self.depth + 1, ..Self::default() };
                findings.is_too_large |= inner.depth > DEPTH_MAX;
                let buffer = vec![0; BUFFER_BYTES];
                self.unpacking = Some(Box::new(Unpacking { stream, buffer, inner }));
            } else {
                self.read_header(offset, rest, findings);
                at += self.distance_to_next(offset, &rest[..=rest.len() - needed]);
            }
        }
        let examined = if findings.is_too_large { pending.len() } else { at };
        self.tails.iter_mut().for_each(|tail| tail.read(self.offset, &pending[..examined]));
        for tail in self.tails.extract_if(.., |tail| tail.end() <= self.offset + examined as u64) {
            findings.has_unsupported |= !tail.is_readable();
        }
        pending.drain(..examined);
        (self.pending, self.offset) = (pending, self.offset + examined as u64);
    }

    /// Returns how far it is to the next position at which something can start.
    fn distance_to_next(&self, offset: u64, bytes: &[u8]) -> usize {
        let starts = [Some(self.file_start), self.deflated_start].into_iter().flatten();
        let ahead = starts.filter(|start| *start > offset).map(|start| start - offset);
        let end = ahead.fold(bytes.len() as u64, u64::min) as usize;
        let mut at = 1;
        while at < end && !matches!(bytes[at], b'P' | b'R' | b'u' | b'E' | b'B') {
            at += 1;
        }
        at
    }

    /// Returns the decoder for a deflated stream that starts here.
    fn stream_at(
        &mut self,
        offset: u64,
        bytes: &[u8],
        findings: &mut Findings,
    ) -> Option<Decompress> {
        if self.deflated_start.take_if(|start| *start == offset).is_some() {
            return Some(Decompress::new(false));
        }
        if offset != self.file_start {
            return None;
        }
        self.file_start = u64::MAX;
        findings.has_unsupported |= UNSUPPORTED_STARTS.iter().any(|start| bytes.starts_with(start));
        if bytes.starts_with(seven_zip::SIGNATURE) {
            findings.may_be_encrypted = true;
            let open = self.tails.iter().filter(|tail| tail.end() > offset).count();
            let tail = Tail::new(offset, bytes).filter(|_| open < OPEN_TAILS_MAX);
            findings.has_unsupported |= tail.is_none();
            self.tails.extend(tail);
        }
        findings.has_unsupported |= has_unknown_xz_filter(bytes);
        self.bzip2_start = is_bzip2(bytes).then_some(offset);
        findings.has_opaque |= is_opaque(bytes);
        self.is_pdf = bytes.starts_with(b"%PDF-");
        bytes.starts_with(b"\x1f\x8b\x08").then(|| Decompress::new_gzip(15))
    }

    /// A signature alone also occurs by chance, and in programs that read the format.
    fn read_header(&mut self, offset: u64, bytes: &[u8], findings: &mut Findings) {
        match bytes {
            [b'P', b'K', 3, 4, ..] => self.read_zip_entry(offset, bytes, findings),
            [b'P', b'K', 1, 2, ..] if bytes.len() >= 46 => {
                self.listed_entries += u64::from(bytes[8] & 8 != 0 && bytes[20..24] != ZIP64);
            }
            // `clamd` does not find a central directory whose offset is in a ZIP64 field.
            [b'P', b'K', 5, 6, ..] if bytes.get(16..20) == Some(&ZIP64) => self.listed_entries = 0,
            [b'R', b'a', b'r', b'!', 0x1a, 7, header @ ..] => findings.has_rar |= is_rar(header),
            // `clamd` reads only the first of several streams, which `pbzip2` writes.
            [b'B', ..] if self.bzip2_start.is_some_and(|start| start != offset) => {
                findings.has_unsupported |= is_bzip2(bytes);
            }
            [b'E', ..] => {
                findings.may_be_encrypted |= bytes.starts_with(OFFICE_ENCRYPTION)
                    || (self.is_pdf && bytes.starts_with(b"Encrypt"));
            }
            // This is byte 257 of a tar header of 512 bytes.
            [b'u', b's', b't', b'a', b'r', 0, b'0', b'0', ..]
            | [b'u', b's', b't', b'a', b'r', b' ', b' ', 0, ..] => self.file_start = offset + 255,
            _ => {}
        }
    }

    /// Reads the local file header of a ZIP entry.
    fn read_zip_entry(&mut self, offset: u64, bytes: &[u8], findings: &mut Findings) {
        let Some(header) = bytes.first_chunk::<30>() else { return };
        let field = |at: usize| u16::from_le_bytes([header[at], header[at + 1]]);
        let (flags, method, name_bytes) = (field(6), field(8), field(26));
        let is_readable = matches!(method, 0 | 8);
        // Method 99 is encryption with AES.
        let is_known = is_readable || method == 99 || OTHER_ZIP_METHODS.contains(&method);
        if !is_known || header[4] > 63 || !(1..=4_096).contains(&name_bytes) {
            return;
        }
        let (has_descriptor, size) = (flags & 8 != 0, &header[18..22]);
        if flags & 1 != 0 {
            findings.has_encrypted = true;
            return;
        }
        if !has_descriptor && size == [0; 4] {
            return;
        }
        self.unsized_entries += u64::from(has_descriptor);
        findings.has_unsupported |= !is_readable || (!has_descriptor && size == ZIP64);
        let start = offset + 30 + u64::from(name_bytes) + u64::from(field(28));
        match method {
            0 => self.file_start = start,
            8 => self.deflated_start = Some(start),
            _ => {}
        }
    }
}

impl Unpacking {
    /// Returns how many bytes it has used, and whether the stream has ended or is invalid.
    fn read(&mut self, bytes: &[u8], findings: &mut Findings) -> (usize, bool) {
        let start = self.stream.total_in();
        loop {
            let (before, written) = (self.stream.total_in(), self.stream.total_out());
            let rest = &bytes[(before - start) as usize..];
            let status = self.stream.decompress(rest, &mut self.buffer, FlushDecompress::None);
            let (total, used) =
                (self.stream.total_out(), (self.stream.total_in() - start) as usize);
            findings.entry_bytes_max = findings.entry_bytes_max.max(total);
            findings.unpacked_bytes += total - written;
            findings.is_too_large |=
                total > ENTRY_BYTES_MAX || findings.unpacked_bytes > UNPACKED_BYTES_MAX;
            self.inner.read(&self.buffer[..(total - written) as usize], findings);
            let is_idle = (self.stream.total_in(), total) == (before, written);
            let is_open = matches!(status, Ok(Status::Ok | Status::BufError));
            if !is_open || findings.is_too_large || (is_idle && used < bytes.len()) {
                self.inner.finish(findings);
                return (used, true);
            }
            if is_idle {
                return (used, false);
            }
        }
    }
}

fn is_bzip2(start: &[u8]) -> bool {
    matches!(start, [b'B', b'Z', b'h', b'1'..=b'9', rest @ ..] if rest.starts_with(b"1AY&SY"))
}

/// Returns whether the first block of an xz file has the filter for ARM64 or RISC-V.
fn has_unknown_xz_filter(start: &[u8]) -> bool {
    let Some([1..=255, flags, rest @ ..]) = start.get(12..).filter(|_| start.starts_with(XZ))
    else {
        return false;
    };
    // Up to two sizes come first. The last byte of each number is below 128.
    let sizes = (flags >> 6).count_ones() as usize;
    matches!(rest.iter().filter(|byte| **byte < 128).nth(sizes), Some(0x0a | 0x0b))
}

fn is_opaque(start: &[u8]) -> bool {
    OPAQUE_STARTS.iter().any(|it| start.starts_with(it))
        || is_bzip2(start)
        || matches!(start, [_, _, b'-', b'l', b'h', b'0'..=b'7', b'-', ..])
}

/// Checks the first header after the signature of RAR 4 or RAR 5.
fn is_rar(bytes: &[u8]) -> bool {
    match bytes {
        [0, _, _, 0x73, ..] => true,
        [1, 0, a, b, c, d, header @ ..] => {
            let header = header.first().and_then(|length| header.get(..=usize::from(*length)));
            // A longer header than the bytes at hand has the type of a main header at least.
            header.map_or(matches!(bytes.get(7), Some(1 | 4)), |header| {
                crc32(header) == u32::from_le_bytes([*a, *b, *c, *d])
            })
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use flate2::Compression;
    use flate2::write::{DeflateEncoder, GzEncoder};
    use proptest::collection::vec;
    use proptest::prelude::{any, prop_assert, proptest};

    use super::{Findings, Inspector, ZIP64, crc32};
    use crate::probe::{nested_archive, rar_archive, tar_start};

    const ZSTD: &[u8] = b"\x28\xb5\x2f\xfd and so on";

    fn inspect(bytes: &[u8], piece_bytes: usize) -> Findings {
        let mut inspector = Inspector::default();
        bytes.chunks(piece_bytes).for_each(|piece| inspector.read(piece));
        inspector.finish()
    }

    fn gzip(bytes: &[u8]) -> Vec<u8> {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
        encoder.write_all(bytes).unwrap();
        encoder.finish().unwrap()
    }

    /// Returns a local file header and its data. The header claims an unpacked size of 0.
    fn zip(flags: u8, method: u8, bytes: &[u8]) -> Vec<u8> {
        let mut encoder = DeflateEncoder::new(Vec::new(), Compression::fast());
        encoder.write_all(bytes).unwrap();
        let data = if method == 8 { encoder.finish().unwrap() } else { bytes.to_vec() };
        let (start, size) = ([b'P', b'K', 3, 4, 20, 0, flags, 0, method, 0], data.len() as u32);
        [&start[..], &[0; 8], &size.to_le_bytes(), &[0, 0, 0, 0, 1, 0, 0, 0], b"a", &data].concat()
    }

    fn check(name: &str, bytes: &[u8], expected: &str) {
        for piece_bytes in [7, 4_096] {
            let found = inspect(bytes, piece_bytes);
            let kinds = [
                (found.has_rar, "rar"),
                (found.has_unsupported, "unsupported"),
                (found.has_encrypted, "encrypted"),
                (found.may_be_encrypted, "maybe encrypted"),
                (found.has_opaque, "opaque"),
                (found.is_too_large, "too large"),
            ];
            let kinds = Vec::from_iter(kinds.iter().filter(|it| it.0).map(|it| it.1));
            assert_eq!(kinds.join(", "), expected, "{name} in pieces of {piece_bytes}");
        }
    }

    #[test]
    fn what_clamd_skips_is_found_at_any_depth() {
        let header = [3, 1, 0, 0];
        let rar5 = [&b"Rar!\x1a\x07\x01\0"[..], &crc32(&header).to_le_bytes(), &header].concat();
        let mut zip64 = zip(0, 8, b"text");
        zip64[18..22].copy_from_slice(&ZIP64);
        for (name, bytes, expected) in [
            ("RAR 4", rar_archive(), "rar"),
            ("RAR 5", rar5.clone(), "rar"),
            ("a self-extractor", [b"MZ program", &rar5[..]].concat(), "rar"),
            ("Zstandard", ZSTD.to_vec(), "unsupported"),
            ("a Debian package", b"!<arch>\ndebian-binary   0".to_vec(), "unsupported"),
            ("xz", b"\xfd7zXZ\0 flags\x02\xc0\x0a\x0a\x21".to_vec(), "opaque"),
            ("bzip2", b"BZh91AY&SY and so on".to_vec(), "opaque"),
            ("two bzip2 streams", b"BZh91AY&SY one BZh91AY&SY".to_vec(), "unsupported, opaque"),
            ("xz for ARM64", b"\xfd7zXZ\0 flags\x02\x01\x0a\0".to_vec(), "unsupported, opaque"),
            ("LZMA in ZIP", zip(0, 14, b"text"), "unsupported"),
            ("ZIP64", zip64, "unsupported"),
            ("no central directory", zip(8, 8, b"text"), "unsupported"),
            ("an encrypted PDF", b"%PDF-1.7 /Encrypt 5 0 R".to_vec(), "maybe encrypted"),
            ("a password", zip(1, 8, b"text"), "encrypted"),
        ] {
            check(name, &bytes, expected);
            check(name, &[zip(0, 8, b"first"), zip(0, 8, &gzip(&bytes))].concat(), expected);
            check(name, &zip(0, 0, &bytes), expected);
            check(name, &gzip(&[&tar_start(1)[..512], &bytes].concat()), expected);
        }
        check("260 levels", &nested_archive(), "too large");
    }

    /// 7-Zip wrote these archives. The first and the third have a compressed header.
    const SEVEN_ZIP_FILES: [(&str, &str, &str); 4] = [
        (
            "LZMA2",
            "377abcaf271c0004d5d6dfecd9000000000000002100000000000000f28643690100057465787420\
                 30000100057465787420310001000574657874203800010006746578742032370001000674657874\
                 20363400010007746578742031323500010007746578742032313600010007746578742033343300\
                 0100077465787420353132000000813307af189100534e4269882627c023a5f20bf24de35594a68c\
                 9e86207d01f7a27f99bd8894c9c294f7943c8ebfaf12389fcde803a6ad485bab6c9a7412ad1e1191\
                 55f8d9a48a55715c9c754761378ba24c0b0b334d7621bdeb12aff3d7b78059000d25cc9027401864\
                 f40d1695359335800017066401097500070b01000123030101055d001000000c80ee0a01729bfaa0\
                 0000",
            "maybe encrypted, opaque",
        ),
        (
            "BCJ2",
            "377abcaf271c00046be0b87519000000000000005e000000000000003ce2a19a0100057465787420\
                 30000000000000000000000000000000000104060004090a05050500070b01000423030101056c00\
                 10000023030101056c0010000021210100140303011b0401050004010302020601000c0000060600\
                 080a01b84a8d3e00000501190100110d00660069006c006500300000000000",
            "maybe encrypted, opaque",
        ),
        (
            "bzip2",
            "377abcaf271c0004a28ab8fb72000000000000002000000000000000a3f9ff46425a683931415926\
                 5359fabea8c600000419804000600002000440200030c004a68f489085169e2ee48a70a121f57d51\
                 8c0000813307ae0fd10ff6b8a090a07243d4b1e281a130762d203d047e4003dadc962bdde34af04e\
                 c86d134657f1d562ac96bd52e2c9e8bb1057008d2fbf50b2f80017063101094100070b0100012303\
                 0101055d001000000c4a0a01cfe7bbdf0000",
            "unsupported, maybe encrypted, opaque",
        ),
        (
            "ARM64",
            "377abcaf271c00049d582ddb0a000000000000003e000000000000000517ee0f0100057465787420\
                 30000104060001090a00070b01000221210100010a01000c060600080a01b84a8d3e000005011907\
                 00000000000000110d00660069006c006500300000000000",
            "unsupported, maybe encrypted, opaque",
        ),
    ];

    fn from_hex(text: &str) -> Vec<u8> {
        let byte = |at: usize| u8::from_str_radix(&text[at..at + 2], 16).unwrap();
        (0..text.len()).step_by(2).map(byte).collect()
    }

    #[test]
    fn a_7z_archive_is_unsupported_only_for_its_methods_or_a_missing_end() {
        for (name, text, expected) in SEVEN_ZIP_FILES {
            let bytes = from_hex(text);
            check(name, &bytes, expected);
            check(name, &[zip(0, 0, &bytes), zip(0, 8, &bytes)].concat(), expected);
            check(name, &bytes[..40], "unsupported, maybe encrypted, opaque");
        }
    }

    #[test]
    fn ordinary_files_and_mere_signatures_are_no_finding() {
        let listed = [&zip(8, 8, b"text")[..], b"PK\x01\x02\0\0\0\0\x08", &[0; 38]].concat();
        check("a streamed ZIP", &listed, "");
        check("nested ZIPs", &zip(0, 8, &zip(0, 8, b"text")), "");
        check(
            "signatures",
            b"Rar!\x1a\x07\0 Rar!\x1a\x07\x01\0 PK\x03\x04 and more text here.....",
            "",
        );
        check("Zstandard's magic inside", &[b"text", ZSTD].concat(), "");
        check("nothing", b"", "");
    }

    #[test]
    fn an_entry_has_the_size_that_it_unpacks_to() {
        let bytes = zip(0, 8, &zip(0, 8, &vec![0; 100_000]));
        assert_eq!(inspect(&bytes, 50).entry_bytes_max, 100_000);
    }

    proptest! {
        #[test]
        fn a_damaged_7z_archive_is_still_noticed(damage in vec(any::<(usize, u8)>(), 1..4)) {
            let mut damaged = from_hex(SEVEN_ZIP_FILES[0].1);
            for (at, byte) in damage {
                let at = 6 + at % (damaged.len() - 6);
                damaged[at] = byte;
            }
            prop_assert!(inspect(&damaged, 100).has_opaque);
        }

        #[test]
        fn a_damaged_archive_hides_no_archive_before_it(
            damage in vec(any::<(usize, u8)>(), 0..4),
            piece_bytes in 1..200_usize,
        ) {
            let mut damaged = zip(0, 8, &gzip(&zip(0, 8, b"some text, some text")));
            for (at, byte) in damage {
                let at = at % damaged.len();
                damaged[at] = byte;
            }
            let bytes = [zip(0, 8, b"Rar!\x1a\x07\0..\x73"), damaged].concat();
            prop_assert!(inspect(&bytes, piece_bytes).has_rar);
        }
    }
}
