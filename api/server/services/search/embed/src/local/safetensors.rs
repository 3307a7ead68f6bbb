//! Reads `bfloat16` tensors from a safetensors file whose hash was verified.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;

use serde::Deserialize;

const HEADER_BYTES_MAX: u64 = 1 << 20;

#[derive(Default, Deserialize)]
#[serde(default)]
struct Entry {
    dtype: String,
    data_offsets: (u64, u64),
}

/// The layout is `header length: u64 LE | header: JSON | data`.
pub(super) struct Tensors {
    file: File,
    data_start: u64,
    entries: BTreeMap<String, Entry>,
}

impl Tensors {
    pub(super) fn open(file: File) -> io::Result<Self> {
        let mut length = [0; 8];
        file.read_exact_at(&mut length, 0)?;
        let length = u64::from_le_bytes(length).min(HEADER_BYTES_MAX);
        let mut header = vec![0; length as usize];
        file.read_exact_at(&mut header, 8)?;
        Ok(Self { file, data_start: 8 + length, entries: serde_json::from_slice(&header)? })
    }

    /// Returns `count` values of a tensor in row-major order, starting at the index `first`.
    pub(super) fn read(&self, name: &str, first: usize, count: usize) -> io::Result<Vec<f32>> {
        let missing = || io::Error::other(format!("the tensor {name} is missing or too small"));
        let entry = self.entries.get(name).filter(|entry| entry.dtype == "BF16");
        let (start, end) = entry.ok_or_else(missing)?.data_offsets;
        if 2 * (first + count) as u64 > end.saturating_sub(start) {
            return Err(missing());
        }
        let mut bytes = vec![0; 2 * count];
        self.file.read_exact_at(&mut bytes, self.data_start + start + 2 * first as u64)?;
        let widen = |&[low, high]: &[u8; 2]| f32::from_le_bytes([0, 0, low, high]);
        Ok(bytes.as_chunks().0.iter().map(widen).collect())
    }
}
