//! An open file on a simulated drive. It injects the configured [`DiskFaults`] into reads, writes
//! and syncs, and records each call in the run's trace.

use std::fmt;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use node_world::File;
use rand::RngExt;

use super::content::{Content, SECTOR};
use super::names::Inode;
use super::{DiskFaults, State, lock, normalize};
use crate::node::NodeIo;
use crate::trace::Digest;

pub(super) struct SimFile {
    pub(super) node_io: NodeIo,
    pub(super) path: PathBuf,
    pub(super) content: Arc<Mutex<Content>>,
    pub(super) writable: bool,
    /// Set by the first failed sync, after which every sync of this handle fails.
    pub(super) syncs_fail: AtomicBool,
    pub(super) _open: Arc<()>,
}

impl SimFile {
    fn lock_for_change(&self) -> io::Result<MutexGuard<'_, State>> {
        if !self.writable {
            return Err(io::Error::new(io::ErrorKind::PermissionDenied, "opened for reading"));
        }
        self.node_io.lock_for_change()
    }

    fn record(&self, what: fmt::Arguments<'_>) {
        self.node_io.record(format_args!("{} {what}", self.path.display()));
    }

    /// Writes a random part of the bytes that fit, and then fails.
    fn write_until_full(&self, bytes: &[u8], offset: u64, missing: u64) -> io::Result<()> {
        let fits = (bytes.len() as u64).saturating_sub(missing);
        let written = self.node_io.faults().random_range(0..=fits) as usize;
        lock(&self.content).write(&bytes[..written], offset);
        self.record(format_args!("full {offset} {written}"));
        Err(io::ErrorKind::StorageFull.into())
    }

    /// Extends the file as usual, but writes the bytes to another of its sectors. If there is no
    /// other, they are lost.
    fn write_misdirected(&self, bytes: &[u8], offset: u64, end: u64) {
        let mut content = lock(&self.content);
        if end > content.len() {
            content.set_len(end);
        }
        let others = content.len().div_ceil(SECTOR).saturating_sub(1);
        let mut landed_at = None;
        if others > 0 {
            let distance = self.node_io.faults().random_range(1..=others);
            let wrong_offset = (offset / SECTOR + distance) % (others + 1) * SECTOR;
            let space = usize::try_from(content.len() - wrong_offset).unwrap_or(usize::MAX);
            content.write(&bytes[..bytes.len().min(space)], wrong_offset);
            landed_at = Some(wrong_offset);
        }
        drop(content);
        self.record(format_args!("misdirected {offset} {landed_at:?}"));
    }
}

fn happens(node_io: &NodeIo, probability: f64) -> bool {
    // A disabled fault draws no random number, so it does not shift the other faults.
    probability > 0.0 && node_io.faults().random_bool(probability.min(1.0))
}

impl File for SimFile {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        let (_, faults) = self.node_io.lock_for_read()?.faults(&self.path);
        let end = offset.saturating_add(buffer.len() as u64);
        let sectors = offset / SECTOR..end.div_ceil(SECTOR);
        let is_bad = faults.bad_sector.is_some_and(|at| sectors.contains(&(at / SECTOR)));
        if is_bad || happens(&self.node_io, faults.read_error) {
            self.record(format_args!("read-error {offset}"));
            return Err(io::Error::other("the drive cannot read this sector"));
        }
        if !buffer.is_empty() && happens(&self.node_io, faults.rot) {
            let at =
                offset.saturating_add(self.node_io.faults().random_range(0..buffer.len() as u64));
            lock(&self.content).flip_bit(at, self.node_io.faults().random_range(0..8));
            self.record(format_args!("rot {at}"));
        }
        if !lock(&self.content).read(buffer, offset) {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        // The trace needs no digest here, because it has that of the write.
        self.record(format_args!("read {offset} {}", buffer.len()));
        Ok(())
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        let state = self.lock_for_change()?;
        let end = offset.checked_add(bytes.len() as u64).ok_or(io::ErrorKind::FileTooLarge)?;
        let growth = end.saturating_sub(lock(&self.content).len());
        let missing = growth - state.fitting_bytes(&self.path, growth);
        let DiskFaults { misdirected, write_error, .. } = state.faults(&self.path).1;
        drop(state);
        if let Some(kind) = write_error {
            self.record(format_args!("write-error {offset}"));
            return Err(kind.into());
        }
        if missing > 0 {
            return self.write_until_full(bytes, offset, missing);
        }
        if happens(&self.node_io, misdirected) {
            self.write_misdirected(bytes, offset, end);
        } else {
            lock(&self.content).write(bytes, offset);
            self.record(format_args!("write {offset} {}", Digest(bytes)));
        }
        Ok(())
    }

    fn len(&self) -> io::Result<u64> {
        let _alive = self.node_io.lock_for_read()?;
        Ok(lock(&self.content).len())
    }

    fn is_gone_from(&self, path: &Path) -> bool {
        let (Ok(state), Ok(path)) = (self.node_io.lock_for_read(), normalize(path)) else {
            return false;
        };
        let named = state.names.get(&path);
        !matches!(named, Some(Inode::File(content)) if Arc::ptr_eq(&content, &self.content))
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        let state = self.lock_for_change()?;
        let growth = len.saturating_sub(lock(&self.content).len());
        if state.fitting_bytes(&self.path, growth) < growth {
            return Err(io::ErrorKind::StorageFull.into());
        }
        drop(state);
        lock(&self.content).set_len(len);
        self.record(format_args!("set-len {len}"));
        Ok(())
    }

    fn sync_data(&self) -> io::Result<()> {
        // A file opened for reading may be synced too.
        let sync_error = self.node_io.lock_for_change()?.faults(&self.path).1.sync_error;
        if self.syncs_fail.fetch_or(sync_error, Ordering::Relaxed) || sync_error {
            lock(&self.content).fail_to_sync();
            self.record(format_args!("sync-error"));
            return Err(io::Error::other("the drive did not keep what was written"));
        }
        lock(&self.content).sync();
        self.record(format_args!("sync"));
        Ok(())
    }
}
