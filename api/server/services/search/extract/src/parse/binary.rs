//! Reads the little-endian fields of binary formats. Each read returns `None` past the end.

use crate::encoding;

/// The bytes that have not been read yet.
#[derive(Clone, Copy)]
pub(super) struct Fields<'a>(pub(super) &'a [u8]);

impl<'a> Fields<'a> {
    pub(super) fn take(&mut self, count: usize) -> Option<&'a [u8]> {
        let (taken, rest) = self.0.split_at_checked(count)?;
        self.0 = rest;
        Some(taken)
    }

    /// Reads an unsigned integer of up to eight bytes.
    pub(super) fn int(&mut self, width: usize) -> Option<usize> {
        Some(self.take(width)?.iter().rfold(0, |value, byte| value << 8 | usize::from(*byte)))
    }

    /// Reads an integer with seven bits in each byte.
    pub(super) fn varint(&mut self) -> Option<usize> {
        let last = self.0.iter().take(10).position(|byte| *byte < 0x80)?;
        let bytes = self.take(last + 1)?;
        Some(bytes.iter().rfold(0, |value, byte| value << 7 | usize::from(byte & 0x7f)))
    }

    /// Reads a length of `width` bytes, and that many bytes.
    pub(super) fn sized(&mut self, width: usize) -> Option<&'a [u8]> {
        let length = self.int(width)?;
        self.take(length)
    }

    pub(super) fn varint_sized(&mut self) -> Option<&'a [u8]> {
        let length = self.varint()?;
        self.take(length)
    }

    pub(super) fn zero_terminated(&mut self) -> Option<&'a [u8]> {
        let length = self.0.iter().position(|byte| *byte == 0)?;
        Some(&self.take(length + 1)?[..length])
    }
}

pub(super) fn utf16(bytes: &[u8]) -> String {
    encoding_rs::UTF_16LE.decode(bytes).0.trim_end_matches('\0').to_owned()
}

/// Decodes a string in an unknown code page, up to its first zero byte.
pub(super) fn legacy_text(bytes: &[u8]) -> String {
    let bytes = Fields(bytes).zero_terminated().unwrap_or(bytes);
    encoding::decode(bytes, None).unwrap_or_else(|| String::from_utf8_lossy(bytes)).into_owned()
}

/// Appends `length` bytes that start `distance` bytes before the end. The two may overlap.
pub(super) fn copy_back(output: &mut Vec<u8>, distance: usize, length: usize) -> Option<()> {
    let start = output.len().checked_sub(distance)?;
    for index in start..start + length {
        output.push(*output.get(index)?);
    }
    Some(())
}
