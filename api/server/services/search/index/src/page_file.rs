//! A temporary file of checksummed pages, for state that a node rebuilds when it starts.

use std::fs::File;
use std::io::{self, ErrorKind};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use api_search_types::reserve::{self, DiskWork};
use node_base::crypto::SEAL_OVERHEAD;
use roaring::RoaringBitmap;

use crate::{IndexCipher, Result, files};

/// Each block is a page and its CRC-32C, or a sealed page. The file has no name, so it ends with
/// the process.
#[derive(Debug)]
pub struct TemporaryPages {
    file: File,
    dir: PathBuf,
    /// The pages that already take space.
    written: RoaringBitmap,
    block: Vec<u8>,
    cipher: Option<IndexCipher>,
}

impl TemporaryPages {
    /// Creates the file on the drive of an existing directory.
    pub fn create(dir: &Path, cipher: Option<IndexCipher>) -> Result<Self> {
        let path = dir.join("pages.tmp");
        let file = files::open(&path)?;
        files::remove_file(&path)?;
        let (dir, written) = (dir.to_owned(), RoaringBitmap::new());
        Ok(Self { file, dir, written, block: Vec::new(), cipher })
    }

    /// Stores a page. All pages must have the same size.
    pub fn write(&mut self, number: u32, page: &[u8]) -> io::Result<()> {
        if let Some(cipher) = &self.cipher {
            self.block = cipher.seal(&number.to_le_bytes(), page);
        } else {
            page.clone_into(&mut self.block);
            self.block.extend(crc32c::crc32c(page).to_le_bytes());
        }
        if !self.written.contains(number) {
            reserve::check(DiskWork::Indexing, &self.dir, self.block.len() as u64)?;
            self.written.insert(number);
        }
        self.file.write_all_at(&self.block, self.offset(number))
    }

    /// Reads and verifies a page.
    pub fn read(&mut self, number: u32, page: &mut [u8]) -> io::Result<()> {
        let overhead = if self.cipher.is_some() { SEAL_OVERHEAD } else { size_of::<u32>() };
        self.block.resize(page.len() + overhead, 0);
        let offset = self.offset(number);
        self.file.read_exact_at(&mut self.block, offset)?;
        if let Some(cipher) = &self.cipher {
            page.copy_from_slice(&cipher.open(&number.to_le_bytes(), &self.block)?);
            return Ok(());
        }
        let damaged = || io::Error::new(ErrorKind::InvalidData, "a page fails its checksum");
        page.copy_from_slice(files::strip_checksum(&self.block).ok_or_else(damaged)?);
        Ok(())
    }

    fn offset(&self, number: u32) -> u64 {
        u64::from(number) * self.block.len() as u64
    }
}

#[cfg(test)]
mod tests {
    use super::{ErrorKind, FileExt, IndexCipher, TemporaryPages, files};

    #[test]
    fn pages_are_verified_and_leave_no_file() {
        check(None);
        check(IndexCipher::for_tests(1));
    }

    fn check(cipher: Option<IndexCipher>) {
        let dir = tempfile::tempdir().unwrap();
        let (mut pages, mut page) = (TemporaryPages::create(dir.path(), cipher).unwrap(), [0; 4]);
        pages.write(2, b"last").unwrap();
        pages.write(0, b"head").unwrap();
        pages.file.write_all_at(b"d", 0).unwrap();
        pages.read(2, &mut page).unwrap();
        assert_eq!((&page, files::list(dir.path())), (b"last", Ok(Vec::new())));
        for damaged in [0, 1] {
            assert_eq!(pages.read(damaged, &mut page).unwrap_err().kind(), ErrorKind::InvalidData);
        }
    }
}
