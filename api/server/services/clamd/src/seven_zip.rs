//! Reads which methods a 7z archive uses. `clamd` replies `OK` for one that it does not know.
//!
//! The header that lists them is at the archive's end, and is usually compressed itself. The format
//! is that of 7-Zip's `7zFormat.txt`.

use std::io::Read;
use std::ops::Range;

use lzma_rust2::LzmaReader;

pub(crate) const SIGNATURE: &[u8] = b"7z\xbc\xaf\x27\x1c";
const START_BYTES: u64 = 32;
/// The most bytes that are kept of an archive's end, and that its header is unpacked to. The header
/// of 10,000 files, which is as many as `clamd` scans by default, needs less.
const HEADER_BYTES_MAX: u32 = 4 << 20;
const LZMA: &[u8] = &[3, 1, 1];
/// `clamd` reports this method as encryption.
const AES: &[u8] = &[6, 0xf1, 7, 1];
/// Copy, LZMA2, LZMA, `PPMd`, and the filters BCJ, BCJ2 and ARM.
const KNOWN_METHODS: [&[u8]; 8] =
    [&[0], &[0x21], LZMA, &[3, 4, 1], &[3, 3, 1, 3], &[3, 3, 1, 0x1b], &[3, 3, 5, 1], AES];

/// Collects the end of an archive as it streams by. Positions are those of the enclosing stream.
pub(crate) struct Tail {
    data_start: u64,
    header_start: u64,
    kept: Range<u64>,
    bytes: Vec<u8>,
}

impl Tail {
    /// `start` has the archive's first bytes. Returns `None` if they are invalid.
    pub(crate) fn new(offset: u64, start: &[u8]) -> Option<Self> {
        let field = |at: usize| Some(u64::from_le_bytes(*start.get(at..)?.first_chunk()?));
        let data_start = offset + START_BYTES;
        let header_start = data_start.checked_add(field(12)?)?;
        let end = header_start.checked_add(field(20)?)?;
        let kept = end.saturating_sub(HEADER_BYTES_MAX.into()).max(data_start)..end;
        Some(Self { data_start, header_start, kept, bytes: Vec::new() })
    }

    pub(crate) fn end(&self) -> u64 {
        self.kept.end
    }

    /// Takes the next bytes of the enclosing stream, which start at `offset`.
    pub(crate) fn read(&mut self, offset: u64, bytes: &[u8]) {
        let index = |at: u64| at.saturating_sub(offset).min(bytes.len() as u64) as usize;
        self.bytes.extend_from_slice(&bytes[index(self.kept.start)..index(self.kept.end)]);
    }

    /// Returns whether the archive is complete, and `clamd` knows all of its methods.
    pub(crate) fn is_readable(&self) -> bool {
        self.kept.is_empty() || self.has_known_methods() == Some(true)
    }

    fn bytes_from(&self, at: u64) -> Option<&[u8]> {
        self.bytes.get(usize::try_from(at.checked_sub(self.kept.start)?).ok()?..)
    }

    fn has_known_methods(&self) -> Option<bool> {
        let mut header = Fields(self.bytes_from(self.header_start)?);
        let mut unpacked = Vec::new();
        // The header may only describe the stream that holds the real one.
        if header.skip(0x17) {
            let (position, coders) = header.streams()?;
            if coders.iter().any(|coder| coder.method == AES) {
                return Some(true);
            }
            let [Coder { method: LZMA, properties }] = coders[..] else { return None };
            header.skip(0x0c).then_some(())?;
            let length = header.number()?;
            let packed = self.bytes_from(self.data_start.checked_add(position)?)?;
            let reader = LzmaReader::new_with_props(
                packed,
                length,
                *properties.first()?,
                HEADER_BYTES_MAX,
                None,
            );
            reader.ok()?.take(HEADER_BYTES_MAX.into()).read_to_end(&mut unpacked).ok()?;
            header = Fields(&unpacked);
        }
        header.skip(0x01).then_some(())?;
        if !header.skip(0x04) {
            // It has only names, or nothing.
            return Some(matches!(header.0.first(), Some(0 | 0x05)));
        }
        Some(header.streams()?.1.iter().all(|coder| KNOWN_METHODS.contains(&coder.method)))
    }
}

#[derive(Clone, Copy)]
struct Coder<'a> {
    method: &'a [u8],
    properties: &'a [u8],
}

struct Fields<'a>(&'a [u8]);

impl<'a> Fields<'a> {
    fn take(&mut self, count: u64) -> Option<&'a [u8]> {
        self.0.split_off(..usize::try_from(count).ok()?)
    }

    /// Skips the next byte if it is this one.
    fn skip(&mut self, id: u8) -> bool {
        self.0.first() == Some(&id) && self.take(1).is_some()
    }

    /// The first byte's leading ones count the low bytes that follow. Its rest is the high bits.
    fn number(&mut self) -> Option<u64> {
        let first = self.take(1)?[0];
        let count = first.leading_ones();
        let high = u64::from(first) & (0xff >> count);
        let low = self.take(count.into())?.iter();
        Some(low.rfold(high, |number, byte| number << 8 | u64::from(*byte)))
    }

    fn skip_numbers(&mut self, count: u64) -> Option<()> {
        (0..count).try_for_each(|_| self.number().map(drop))
    }

    /// Returns where the packed streams start, and the coders of all folders.
    fn streams(&mut self) -> Option<(u64, Vec<Coder<'a>>)> {
        if !self.skip(0x06) {
            return Some((0, Vec::new()));
        }
        let (position, count) = (self.number()?, self.number()?);
        if self.skip(0x09) {
            self.skip_numbers(count)?;
        }
        // Checksums, for all streams or for those in a bit mask.
        if self.skip(0x0a) {
            let present = match self.take(1)? {
                [0] => {
                    self.take(count.div_ceil(8))?.iter().map(|it| u64::from(it.count_ones())).sum()
                }
                _ => count,
            };
            self.take(present.checked_mul(4)?)?;
        }
        (self.take(3)? == [0, 0x07, 0x0b]).then_some(())?;
        let (folders, mut coders) = (self.number()?, Vec::new());
        self.skip(0).then_some(())?;
        (0..folders).try_for_each(|_| self.folder(&mut coders))?;
        Some((position, coders))
    }

    fn folder(&mut self, coders: &mut Vec<Coder<'a>>) -> Option<()> {
        let (mut inputs, mut outputs) = (0_u64, 0_u64);
        for _ in 0..self.number()? {
            let flags = self.take(1)?[0];
            let method = self.take(u64::from(flags & 0x0f))?;
            let counts = if flags & 0x10 == 0 { (1, 1) } else { (self.number()?, self.number()?) };
            inputs = inputs.checked_add(counts.0)?;
            outputs = outputs.checked_add(counts.1)?;
            let length = if flags & 0x20 == 0 { 0 } else { self.number()? };
            coders.push(Coder { method, properties: self.take(length)? });
        }
        // All outputs but one are bound to an input. Several free inputs are listed.
        let bound = outputs.checked_sub(1)?;
        let free = inputs.checked_sub(bound)?;
        self.skip_numbers(bound.checked_mul(2)?)?;
        self.skip_numbers(if free > 1 { free } else { 0 })
    }
}
