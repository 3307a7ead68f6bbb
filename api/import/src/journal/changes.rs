//! The form in which the server keeps a journal: a stream of written and removed rows, cut into
//! parts that are each compressed with zstd.
//!
//! A row is its key and its value, each after its length in four bytes, little-endian. A removed
//! row has no value, and the largest number for its length. A row can span parts.

use std::io;

/// Before compression. The server accepts 256 KiB.
pub(super) const PART_BYTES: usize = 240 << 10;
const REMOVED: u32 = u32::MAX;

/// A key, with its value unless it was removed.
pub(super) type Row<'a> = (&'a [u8], Option<&'a [u8]>);

#[derive(Default)]
pub(super) struct Changes {
    pub(super) parts: Vec<Vec<u8>>,
    /// What is not in a part yet. It is empty only if nothing was added.
    rest: Vec<u8>,
    /// The size of all that was added.
    pub(super) bytes: u64,
}

impl Changes {
    pub(super) fn add(&mut self, (key, value): Row<'_>) -> io::Result<()> {
        let length = |bytes: &[u8]| u32::try_from(bytes.len()).map_err(io::Error::other);
        let before = self.rest.len();
        self.rest.extend(length(key)?.to_le_bytes());
        self.rest.extend(key);
        self.rest.extend(value.map_or(Ok(REMOVED), length)?.to_le_bytes());
        self.rest.extend(value.unwrap_or_default());
        self.bytes += (self.rest.len() - before) as u64;
        while self.rest.len() > PART_BYTES {
            self.parts.push(zstd::bulk::compress(&self.rest[..PART_BYTES], 1)?);
            self.rest.drain(..PART_BYTES);
        }
        Ok(())
    }

    /// Returns the remaining parts.
    pub(super) fn finish(mut self) -> io::Result<Vec<Vec<u8>>> {
        if !self.rest.is_empty() {
            self.parts.push(zstd::bulk::compress(&self.rest, 1)?);
        }
        Ok(self.parts)
    }
}

/// Reads the rows of consecutive parts.
#[derive(Default)]
pub(super) struct Reader {
    buffer: Vec<u8>,
    /// The start of the next row in `buffer`.
    at: usize,
    /// The size of all parts so far.
    pub(super) bytes: u64,
}

impl Reader {
    pub(super) fn push(&mut self, part: &[u8]) -> io::Result<()> {
        let plain = zstd::bulk::decompress(part, PART_BYTES)?;
        self.bytes += plain.len() as u64;
        self.buffer.drain(..std::mem::take(&mut self.at));
        self.buffer.extend(plain);
        Ok(())
    }

    /// Returns `None` if the next row is not complete yet.
    pub(super) fn row(&mut self) -> Option<Row<'_>> {
        let (length, rest) = self.buffer[self.at..].split_first_chunk()?;
        let (key, rest) = rest.split_at_checked(u32::from_le_bytes(*length) as usize)?;
        let (length, rest) = rest.split_first_chunk()?;
        let (value, rest) = match u32::from_le_bytes(*length) {
            REMOVED => (None, rest),
            length => rest.split_at_checked(length as usize).map(|it| (Some(it.0), it.1))?,
        };
        self.at = self.buffer.len() - rest.len();
        Some((key, value))
    }

    pub(super) fn is_at_end(&self) -> bool {
        self.at == self.buffer.len()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::ProptestConfig;
    use proptest::test_runner::RngSeed;
    use proptest::{collection, option, prop_assert, prop_assert_eq, prop_oneof, proptest};

    use super::{Changes, PART_BYTES, Reader};

    proptest! {
        #![proptest_config(ProptestConfig {
            cases: 32,
            rng_seed: RngSeed::Fixed(1),
            failure_persistence: None,
            ..ProptestConfig::default()
        })]

        #[test]
        fn rows_of_any_size_are_read_as_they_were_written(
            sizes in collection::vec(
                (0..9_usize, option::of(prop_oneof![0..9_usize, PART_BYTES - 20..PART_BYTES * 2])),
                0..6,
            ),
        ) {
            let rows = sizes.iter().map(|it| (vec![1; it.0], it.1.map(|size| vec![2; size])));
            let (rows, mut changes) = (Vec::from_iter(rows), Changes::default());
            for (key, value) in &rows {
                changes.add((key, value.as_deref())).unwrap();
            }
            let (mut reader, mut read) = (Reader::default(), Vec::new());
            for part in changes.finish().unwrap() {
                reader.push(&part).unwrap();
                while let Some((key, value)) = reader.row() {
                    read.push((key.to_vec(), value.map(<[u8]>::to_vec)));
                }
            }
            prop_assert!(reader.is_at_end());
            prop_assert_eq!(read, rows);
        }
    }
}
