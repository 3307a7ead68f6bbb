//! A tantivy directory that encrypts its files.
//!
//! A file is a sequence of sealed blocks, each bound to the file's name and its own number. The
//! last block is always shorter than the others, so truncation is detected.

use std::collections::BTreeMap;
use std::io::{self, BufWriter, ErrorKind, Write};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError, Weak};

use node_base::crypto::SEAL_OVERHEAD;
use tantivy::HasLen;
use tantivy::directory::error::{DeleteError, LockError, OpenReadError, OpenWriteError};
use tantivy::directory::{
    AntiCallToken, Directory, DirectoryLock, FileHandle, Lock, OwnedBytes, TerminatingWrite,
    WatchCallback, WatchHandle, WritePtr,
};

use super::bounded::BoundedDirectory;
use crate::IndexCipher;

const BLOCK_BYTES: usize = 4 << 10;
const SEALED_BYTES: usize = BLOCK_BYTES + SEAL_OVERHEAD;

#[derive(Clone, Debug)]
pub(super) struct EncryptedDirectory {
    inner: BoundedDirectory,
    cipher: IndexCipher,
    /// The decrypted term dictionaries. Tantivy reads them entirely, and again after every commit.
    dictionaries: Arc<Mutex<BTreeMap<PathBuf, Weak<OwnedBytes>>>>,
}

impl EncryptedDirectory {
    pub(super) fn new(inner: BoundedDirectory, cipher: IndexCipher) -> Self {
        Self { inner, cipher, dictionaries: Arc::default() }
    }

    fn dictionary(&self, file: &EncryptedFile) -> io::Result<Arc<OwnedBytes>> {
        let mut dictionaries = self.dictionaries.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(bytes) = dictionaries.get(&file.path).and_then(Weak::upgrade) {
            return Ok(bytes);
        }
        let bytes = Arc::new(file.read_bytes(0..file.len)?);
        dictionaries.retain(|_, other| other.strong_count() > 0);
        dictionaries.insert(file.path.clone(), Arc::downgrade(&bytes));
        Ok(bytes)
    }
}

fn context(path: &Path, block: usize) -> Vec<u8> {
    [path.as_os_str().as_encoded_bytes(), &(block as u64).to_le_bytes()].concat()
}

impl Directory for EncryptedDirectory {
    fn get_file_handle(&self, path: &Path) -> Result<Arc<dyn FileHandle>, OpenReadError> {
        let failed = |error| OpenReadError::wrap_io_error(error, path.to_owned());
        let sealed = self.inner.open_read(path)?.read_bytes().map_err(failed)?;
        let tail = (sealed.len() % SEALED_BYTES).checked_sub(SEAL_OVERHEAD);
        let tail = tail.ok_or_else(|| failed(ErrorKind::UnexpectedEof.into()))?;
        let len = sealed.len() / SEALED_BYTES * BLOCK_BYTES + tail;
        let file =
            EncryptedFile { sealed, len, path: path.to_owned(), cipher: self.cipher.clone() };
        file.block(len / BLOCK_BYTES).map_err(failed)?;
        if path.extension().is_some_and(|extension| extension == "term") {
            return Ok(self.dictionary(&file).map_err(failed)?);
        }
        Ok(Arc::new(file))
    }

    fn open_write(&self, path: &Path) -> Result<WritePtr, OpenWriteError> {
        Ok(BufWriter::new(Box::new(EncryptedWriter {
            inner: self.inner.open_write(path)?,
            path: path.to_owned(),
            cipher: self.cipher.clone(),
            block: Vec::with_capacity(BLOCK_BYTES),
            number: 0,
        })))
    }

    fn atomic_read(&self, path: &Path) -> Result<Vec<u8>, OpenReadError> {
        let plain = self.cipher.open(&context(path, 0), &self.inner.atomic_read(path)?);
        plain.map_err(|error| OpenReadError::wrap_io_error(error, path.to_owned()))
    }

    fn atomic_write(&self, path: &Path, data: &[u8]) -> io::Result<()> {
        self.inner.atomic_write(path, &self.cipher.seal(&context(path, 0), data))
    }

    fn delete(&self, path: &Path) -> Result<(), DeleteError> {
        self.inner.delete(path)
    }

    fn exists(&self, path: &Path) -> Result<bool, OpenReadError> {
        self.inner.exists(path)
    }

    fn sync_directory(&self) -> io::Result<()> {
        self.inner.sync_directory()
    }

    fn acquire_lock(&self, lock: &Lock) -> Result<DirectoryLock, LockError> {
        self.inner.acquire_lock(lock)
    }

    /// Readers are reloaded by hand.
    fn watch(&self, _: WatchCallback) -> tantivy::Result<WatchHandle> {
        Ok(WatchHandle::empty())
    }
}

#[derive(Debug)]
struct EncryptedFile {
    sealed: OwnedBytes,
    len: usize,
    path: PathBuf,
    cipher: IndexCipher,
}

impl EncryptedFile {
    fn block(&self, number: usize) -> io::Result<Vec<u8>> {
        let sealed = self.sealed.chunks(SEALED_BYTES).nth(number).unwrap_or_default();
        self.cipher.open(&context(&self.path, number), sealed)
    }
}

impl HasLen for EncryptedFile {
    fn len(&self) -> usize {
        self.len
    }
}

impl FileHandle for EncryptedFile {
    fn read_bytes(&self, range: Range<usize>) -> io::Result<OwnedBytes> {
        let mut bytes = Vec::with_capacity(range.len());
        for number in range.start / BLOCK_BYTES..range.end.div_ceil(BLOCK_BYTES) {
            let (block, start) = (self.block(number)?, number * BLOCK_BYTES);
            let wanted = range.start.saturating_sub(start)..(range.end - start).min(BLOCK_BYTES);
            bytes.extend_from_slice(block.get(wanted).ok_or(ErrorKind::UnexpectedEof)?);
        }
        Ok(OwnedBytes::new(bytes))
    }
}

struct EncryptedWriter {
    inner: WritePtr,
    path: PathBuf,
    cipher: IndexCipher,
    block: Vec<u8>,
    number: usize,
}

impl EncryptedWriter {
    fn write_block(&mut self) -> io::Result<()> {
        self.inner.write_all(&self.cipher.seal(&context(&self.path, self.number), &self.block))?;
        self.block.clear();
        self.number += 1;
        Ok(())
    }
}

impl Write for EncryptedWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let taken = bytes.len().min(BLOCK_BYTES - self.block.len());
        self.block.extend_from_slice(&bytes[..taken]);
        if self.block.len() == BLOCK_BYTES {
            self.write_block()?;
        }
        Ok(taken)
    }

    /// A partial block waits: tantivy reads only files that it has terminated.
    fn flush(&mut self) -> io::Result<()> {
        self.inner.flush()
    }
}

impl TerminatingWrite for EncryptedWriter {
    fn terminate_ref(&mut self, token: AntiCallToken) -> io::Result<()> {
        self.write_block()?;
        self.inner.terminate_ref(token)
    }
}
