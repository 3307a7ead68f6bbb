//! Detects pages of the metadata store that change on the drive while it is open.
//!
//! redb verifies its checksums only in a full check, which needs the store to itself. That check
//! reads every used page at startup, so each later read can be compared with a verified read or
//! with a write.

use std::io;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// redb reads and writes whole pages, except for its header, which has its own checksums.
const PAGE_BYTES: usize = 4096;
const UNKNOWN: u32 = 0;

/// The CRC-32C of each page, by page number.
#[derive(Default)]
pub(super) struct PageChecksums(Mutex<Vec<u32>>);

/// Returns the number and checksum of each page after the header.
fn pages(offset: u64, bytes: &[u8]) -> impl Iterator<Item = (usize, u32)> {
    let first = (offset / PAGE_BYTES as u64) as usize;
    let (whole, _) = bytes.as_chunks::<PAGE_BYTES>();
    let checksums = whole.iter().map(|page| crc32c::crc32c(page).max(UNKNOWN + 1));
    (first..).zip(checksums).filter(|(page, _)| *page > 0)
}

fn slot(checksums: &mut Vec<u32>, page: usize) -> &mut u32 {
    if checksums.len() <= page {
        checksums.resize(page + 1, UNKNOWN);
    }
    &mut checksums[page]
}

impl PageChecksums {
    fn lock(&self) -> MutexGuard<'_, Vec<u32>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn record(&self, offset: u64, bytes: &[u8]) {
        for (page, checksum) in pages(offset, bytes) {
            *slot(&mut self.lock(), page) = checksum;
        }
    }

    /// Fails if a page has changed. The first read of a page records it.
    pub(super) fn verify(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        for (page, checksum) in pages(offset, bytes) {
            let mut checksums = self.lock();
            let known = slot(&mut checksums, page);
            if *known != UNKNOWN && *known != checksum {
                let message = format!("page {page} is corrupt");
                return Err(io::Error::new(io::ErrorKind::InvalidData, message));
            }
            *known = checksum;
        }
        Ok(())
    }

    pub(super) fn truncate(&self, file_bytes: u64) {
        self.lock().truncate((file_bytes / PAGE_BYTES as u64) as usize);
    }
}
