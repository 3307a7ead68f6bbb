//! Large reads and writes that bypass the page cache, so that streamed content does not evict the
//! metadata store's pages, and a sync has little left to write.
//!
//! It uses the flag `RWF_DONTCACHE` (Linux 6.14), which drops the pages of a call once they are
//! read or written back, and `O_DIRECT` for long aligned ranges. Where either is unsupported, it
//! falls back to buffered I/O with the same result.

use std::fs::File;
use std::io::{self, IoSlice};
use std::ops::Range;
#[cfg(unix)]
use std::os::unix::fs::FileExt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{LazyLock, Mutex, OnceLock};

use node_base::buffer::BufferPool;

use crate::huge_pages::{self, HUGE_PAGE};
#[cfg(windows)]
use crate::positional::FileExt;

/// Shorter ranges use the page cache, because they share pages with their neighbours.
const UNCACHED_MIN: usize = 64 << 10;

/// The most bytes in one flagged write. A longer one makes the kernel allocate larger, fresh blocks
/// of memory instead of reusing those that the previous write freed.
const STEP: usize = 512 << 10;

/// From this size on, a direct write repays its wait for the drive: even with a copy into aligned
/// memory, it takes less CPU time than filling the page cache and emptying it again.
const DIRECT_WRITE_MIN: usize = 1 << 20;
const DIRECT_WRITE_MAX: usize = 5 << 20;
/// The memory for direct writes.
static ALIGNED: LazyLock<BufferPool> =
    LazyLock::new(|| BufferPool::with_limit(3 * DIRECT_WRITE_MAX));
/// Writes from this size on fill most of a huge page. A request of 4 MiB brings 2 MiB to each drive
/// of a `2+1` stripe.
const HUGE_WRITE_MIN: usize = HUGE_PAGE / 4 * 3;
/// After this many such writes without a pause, allocating huge pages pays off.
const HUGE_WRITES_MIN: u32 = 8;
/// Only one writer at a time uses it. The others use [`ALIGNED`].
static HUGE: Mutex<HugeBuffer> = Mutex::new(HugeBuffer::NONE);

/// Slices in one vectored write, below Linux's `IOV_MAX` of 1,024.
const PIECES_MAX: usize = 1_000;

/// Fills `buffer` from `offset`.
///
/// # Errors
/// [`io::ErrorKind::UnexpectedEof`] if the file is too short.
pub fn read_at(file: &File, buffer: &mut [u8], offset: u64) -> io::Result<()> {
    // One read does not repay opening the file again.
    Support { direct: OnceLock::from(None), ..Support::default() }.read_at(file, buffer, offset)
}

/// Writes the concatenation of `pieces` at `offset`.
pub fn write_at(file: &File, pieces: &[&[u8]], offset: u64) -> io::Result<()> {
    // One write does not repay opening the file again.
    let support = Support { direct_writer: OnceLock::from(None), ..Support::default() };
    support.write_at(file, pieces, offset)
}

/// Records whether one file supports `RWF_DONTCACHE`, which depends on its file system.
#[derive(Default)]
pub(crate) struct Support {
    is_refused: AtomicBool,
    /// The file for direct reads of aligned blocks, which take less CPU time. It is opened only
    /// after the flag was accepted, so other file systems keep their page cache.
    direct: OnceLock<Option<File>>,
    /// The same for direct writes.
    direct_writer: OnceLock<Option<File>>,
}

impl Support {
    pub(crate) fn is_refused(&self) -> bool {
        self.is_refused.load(Ordering::Relaxed)
    }

    pub(crate) fn read_at(&self, file: &File, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        let ends = [buffer.as_ptr().addr() as u64, buffer.len() as u64, offset];
        let is_aligned =
            buffer.len() >= UNCACHED_MIN && ends.iter().all(|n| n.is_multiple_of(PAGE));
        // After a failure, the calls below find out whether the bytes can be read.
        if is_aligned
            && let Some(Some(direct)) = self.direct.get()
            && direct.read_exact_at(buffer, offset).is_ok()
        {
            return Ok(());
        }
        let mut done = 0;
        while done < buffer.len() && buffer.len() >= UNCACHED_MIN && !self.is_refused() {
            match flagged::read(file, &mut buffer[done..], offset + done as u64) {
                Ok(0) => return Err(io::ErrorKind::UnexpectedEof.into()),
                Ok(count) => done += count,
                Err(error) => self.handle_error(error)?,
            }
        }
        if is_aligned && !self.is_refused() {
            self.direct.get_or_init(|| open_direct(file, Access::Read));
        }
        file.read_exact_at(&mut buffer[done..], offset + done as u64)
    }

    pub(crate) fn write_at(&self, file: &File, pieces: &[&[u8]], offset: u64) -> io::Result<()> {
        let len = pieces.iter().map(|piece| piece.len()).sum();
        // The partial pages at both ends stay cached, because adjacent writes will need them soon.
        let head = usize::try_from(offset.next_multiple_of(PAGE) - offset).unwrap_or(usize::MAX);
        let head = head.min(len);
        let tail = len - (len - head) % PAGE as usize;
        write_cached_at(file, pieces, 0..head, offset)?;
        let mut done = head;
        let is_long = tail - head >= DIRECT_WRITE_MIN;
        if is_long && let Some(Some(direct)) = self.direct_writer.get() {
            done = write_direct_at(direct, pieces, head..tail, offset)?;
        }
        while done < tail && len >= UNCACHED_MIN && !self.is_refused() {
            let slices = io_slices(pieces, done..tail.min(done + STEP));
            match flagged::write(file, &slices, offset + done as u64) {
                Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
                Ok(count) => done += count,
                Err(error) => self.handle_error(error)?,
            }
        }
        if is_long && !self.is_refused() {
            self.direct_writer.get_or_init(|| open_direct(file, Access::Write));
        }
        write_cached_at(file, pieces, done..len, offset)
    }

    /// Returns the error of a flagged call, unless a retry or a plain call can succeed.
    fn handle_error(&self, error: io::Error) -> io::Result<()> {
        match error.kind() {
            io::ErrorKind::Interrupted => Ok(()),
            io::ErrorKind::Unsupported | io::ErrorKind::InvalidInput => {
                self.is_refused.store(true, Ordering::Relaxed);
                Ok(())
            }
            _ => Err(error),
        }
    }
}

/// Memory in huge pages for the direct writes of a fast transfer.
struct HugeBuffer {
    aligned: Option<AlignedBuffer>,
    /// The long writes since the last pause.
    long_writes: u32,
    /// Whether there was one since the last [`release_unused`].
    is_used: bool,
}

impl HugeBuffer {
    const NONE: Self = Self { aligned: None, long_writes: 0, is_used: false };

    /// Counts a write of `len` bytes, and returns the memory if a fast transfer is under way.
    fn for_write(&mut self, len: usize) -> Option<&mut AlignedBuffer> {
        if len >= HUGE_WRITE_MIN {
            self.long_writes = self.long_writes.saturating_add(1);
            self.is_used = true;
        }
        let is_fast = self.long_writes >= HUGE_WRITES_MIN;
        is_fast.then(|| {
            self.aligned.get_or_insert_with(|| AlignedBuffer::in_huge_pages(DIRECT_WRITE_MAX))
        })
    }

    fn release_if_unused(&mut self) -> bool {
        let is_used = std::mem::take(&mut self.is_used);
        !is_used && std::mem::replace(self, Self::NONE).aligned.is_some()
    }
}

/// Frees the huge pages for direct writes, unless a long write came since the previous call.
/// Returns whether it freed any.
pub fn release_unused() -> bool {
    HUGE.try_lock().is_ok_and(|mut buffer| buffer.release_if_unused())
}

/// Writes a range of `pieces` that covers whole pages of the file. Returns the end of what was
/// written, which is early if the file system refuses the alignment.
fn write_direct_at(
    direct: &File,
    pieces: &[&[u8]],
    range: Range<usize>,
    offset: u64,
) -> io::Result<usize> {
    if let Ok(mut huge) = HUGE.try_lock()
        && let Some(aligned) = huge.for_write(range.len())
    {
        return write_in_steps(range, DIRECT_WRITE_MAX, |step| {
            aligned.begin(offset + step.start as u64, step.len());
            for piece in slice_range(pieces, step) {
                aligned.push(piece);
            }
            direct.write_all_at(aligned.bytes(), aligned.offset())
        });
    }
    let page = PAGE as usize;
    // The longest buffers all have one size, so that they can be reused.
    let step = if range.len() > DIRECT_WRITE_MAX / 2 { DIRECT_WRITE_MAX } else { range.len() };
    let mut memory = ALIGNED.take(step + page);
    let start = memory.as_ref().as_ptr().addr().wrapping_neg() % page;
    let blocks = &mut memory.as_mut()[start..];
    write_in_steps(range, step, |step| {
        let (at, mut len) = (offset + step.start as u64, 0);
        for piece in slice_range(pieces, step) {
            blocks[len..len + piece.len()].copy_from_slice(piece);
            len += piece.len();
        }
        direct.write_all_at(&blocks[..len], at)
    })
}

/// Calls `write` for each step of `range`. See [`write_direct_at`] for the result.
fn write_in_steps(
    range: Range<usize>,
    step: usize,
    mut write: impl FnMut(Range<usize>) -> io::Result<()>,
) -> io::Result<usize> {
    for from in range.clone().step_by(step) {
        match write(from..range.end.min(from + step)) {
            Err(error) if error.kind() == io::ErrorKind::InvalidInput => return Ok(from),
            written => written?,
        }
    }
    Ok(range.end)
}

/// Writes a range of `pieces`, which begin at `offset`, through the page cache.
fn write_cached_at(
    file: &File,
    pieces: &[&[u8]],
    range: Range<usize>,
    offset: u64,
) -> io::Result<()> {
    let mut at = offset + range.start as u64;
    for piece in slice_range(pieces, range) {
        file.write_all_at(piece, at)?;
        at += piece.len() as u64;
    }
    Ok(())
}

/// Returns as much of a range of `pieces` as fits one vectored write.
fn io_slices<'a>(pieces: &[&'a [u8]], range: Range<usize>) -> Vec<IoSlice<'a>> {
    slice_range(pieces, range).take(PIECES_MAX).map(IoSlice::new).collect()
}

/// Returns a byte range of the concatenation of `pieces`.
fn slice_range<'a>(pieces: &[&'a [u8]], range: Range<usize>) -> impl Iterator<Item = &'a [u8]> {
    let mut begin = 0;
    let clip = move |piece: &&'a [u8]| {
        let from = range.start.clamp(begin, begin + piece.len()) - begin;
        let to = range.end.clamp(begin, begin + piece.len()) - begin;
        begin += piece.len();
        &piece[from..to.max(from)]
    };
    pieces.iter().map(clip).filter(|piece| !piece.is_empty())
}

/// Direct I/O moves whole blocks of this size.
pub const PAGE: u64 = 4096;

/// A reusable buffer for one range of a file. The bytes have the same page alignment in memory as
/// in the file, so direct I/O needs no copy.
#[derive(Debug, Default)]
pub struct AlignedBuffer {
    memory: Vec<u8>,
    /// Where the first block starts in `memory`.
    block: usize,
    start: usize,
    offset: u64,
}

impl AlignedBuffer {
    /// Returns one with room for `len` bytes in huge pages, if the system has some. They are slow
    /// to get and fast to write from, so they suit memory that is reused often. Blocks.
    pub fn in_huge_pages(len: usize) -> Self {
        let mut aligned = Self::aligned(len, HUGE_PAGE);
        let spare = &mut aligned.memory.spare_capacity_mut()[aligned.block..];
        huge_pages::populate(&mut spare[..len - len % HUGE_PAGE]);
        aligned
    }

    fn aligned(len: usize, alignment: usize) -> Self {
        let memory = Vec::<u8>::with_capacity(Self::capacity_for(len) + alignment);
        let block = memory.as_ptr().addr().wrapping_neg() % alignment;
        Self { memory, block, start: 0, offset: 0 }
    }

    /// Rounds up, to make reallocation rare. Two more pages hold the partial blocks at the ends.
    fn capacity_for(len: usize) -> usize {
        len.next_power_of_two() + 2 * PAGE as usize
    }

    /// Clears the buffer, and prepares it for up to `len` bytes at the file offset `offset`.
    pub fn begin(&mut self, offset: u64, len: usize) {
        if self.memory.capacity() - self.block < Self::capacity_for(len) {
            *self = Self::aligned(len, PAGE as usize);
        }
        (self.start, self.offset) = (self.block + (offset % PAGE) as usize, offset);
        self.memory.resize(self.start, 0);
    }

    pub fn push(&mut self, bytes: &[u8]) {
        self.memory.extend_from_slice(bytes);
    }

    /// # Panics
    /// If `bytes` reach into the previous block.
    pub fn prepend(&mut self, bytes: &[u8]) {
        assert!(bytes.len() as u64 <= self.offset % PAGE, "only the first block has room");
        self.memory[self.start - bytes.len()..self.start].copy_from_slice(bytes);
        self.start -= bytes.len();
        self.offset -= bytes.len() as u64;
    }

    /// Removes up to `len` bytes from its start.
    pub fn skip(&mut self, len: usize) {
        let len = len.min(self.bytes().len());
        self.start += len;
        self.offset += len as u64;
    }

    pub fn truncate(&mut self, len: usize) {
        self.memory.truncate(self.start + len);
    }

    /// Returns the offset of its first byte in the file.
    pub fn offset(&self) -> u64 {
        self.offset
    }

    /// Returns the offset that follows its last byte.
    pub fn end(&self) -> u64 {
        self.offset + self.bytes().len() as u64
    }

    pub fn bytes(&self) -> &[u8] {
        &self.memory[self.start..]
    }

    /// Writes the first `len` bytes at their offset in `file`.
    pub fn write_to(&self, file: &File, len: usize) -> io::Result<()> {
        let bytes = &self.bytes()[..len];
        let head = self.offset.next_multiple_of(PAGE) - self.offset;
        let head = usize::try_from(head).unwrap_or(usize::MAX).min(bytes.len());
        let blocks = (bytes.len() - head) / PAGE as usize * PAGE as usize;
        let direct = if blocks >= UNCACHED_MIN { open_direct(file, Access::Write) } else { None };
        let Some(direct) = direct else { return write_at(file, &[bytes], self.offset) };
        let (head, rest) = bytes.split_at(head);
        let (blocks, tail) = rest.split_at(blocks);
        let at = self.offset + head.len() as u64;
        match direct.write_all_at(blocks, at) {
            // `PermissionDenied`: on an SMB mount, a lock covers only the descriptor that took it.
            Err(error)
                if matches!(
                    error.kind(),
                    io::ErrorKind::InvalidInput | io::ErrorKind::PermissionDenied
                ) =>
            {
                return write_at(file, &[bytes], self.offset);
            }
            written => written?,
        }
        file.write_all_at(head, self.offset)?;
        file.write_all_at(tail, at + blocks.len() as u64)
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Access {
    Read,
    Write,
}

/// Reopens the file with `O_DIRECT`. Returns `None` if the file system does not support that.
#[cfg(target_os = "linux")]
fn open_direct(file: &File, access: Access) -> Option<File> {
    use rustix::fs::{Mode, OFlags, open};
    use std::os::fd::AsRawFd;

    let path = format!("/proc/self/fd/{}", file.as_raw_fd());
    let access = if access == Access::Read { OFlags::RDONLY } else { OFlags::WRONLY };
    open(path, access | OFlags::DIRECT | OFlags::CLOEXEC, Mode::empty()).ok().map(File::from)
}

#[cfg(not(target_os = "linux"))]
fn open_direct(_: &File, _: Access) -> Option<File> {
    None
}

/// Evicts a file from the page cache. If a direct write overlaps cached pages that are in use, the
/// file's next sync fails.
pub fn evict_cached(file: &File) {
    #[cfg(target_os = "linux")]
    // A file system that rejects this advice caches nothing.
    let _ = rustix::fs::fadvise(file, 0, None, rustix::fs::Advice::DontNeed);
    #[cfg(not(target_os = "linux"))]
    let _ = file;
}

#[cfg(target_os = "linux")]
mod flagged {
    use std::fs::File;
    use std::io::{self, IoSlice, IoSliceMut};

    use rustix::io::{ReadWriteFlags, preadv2, pwritev2};

    /// `RWF_DONTCACHE` of linux/fs.h.
    const DONT_CACHE: ReadWriteFlags = ReadWriteFlags::from_bits_retain(0x80);

    pub(super) fn read(file: &File, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        Ok(preadv2(file, &mut [IoSliceMut::new(buffer)], offset, DONT_CACHE)?)
    }

    pub(super) fn write(file: &File, pieces: &[IoSlice<'_>], offset: u64) -> io::Result<usize> {
        Ok(pwritev2(file, pieces, offset, DONT_CACHE)?)
    }
}

#[cfg(not(target_os = "linux"))]
mod flagged {
    use std::fs::File;
    use std::io::{self, IoSlice};

    pub(super) fn read(_: &File, _: &mut [u8], _: u64) -> io::Result<usize> {
        Err(io::ErrorKind::Unsupported.into())
    }

    pub(super) fn write(_: &File, _: &[IoSlice<'_>], _: u64) -> io::Result<usize> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

#[cfg(test)]
mod tests {
    use std::fs::File;

    use super::{AlignedBuffer, PAGE, Support, read_at, write_at};
    use super::{HUGE_PAGE, HUGE_WRITE_MIN, HUGE_WRITES_MIN, HugeBuffer};

    #[test]
    fn only_a_series_of_long_writes_gets_huge_pages_and_a_pause_frees_them() {
        let mut buffer = HugeBuffer::NONE;
        for _ in 0..2 {
            assert!((0..99).all(|_| buffer.for_write(HUGE_WRITE_MIN - 1).is_none()));
            assert!((1..HUGE_WRITES_MIN).all(|_| buffer.for_write(HUGE_WRITE_MIN).is_none()));
            assert!(buffer.for_write(HUGE_WRITE_MIN).is_some());
            assert_eq!([(); 3].map(|()| buffer.release_if_unused()), [false, true, false]);
        }
    }

    #[test]
    fn a_refusal_affects_only_its_file_which_falls_back_to_plain_calls() {
        let (refusing, other) = (Support::default(), Support::default());
        refusing.handle_error(std::io::ErrorKind::Unsupported.into()).expect("not a failure");
        assert!(refusing.is_refused() && !other.is_refused());
        let file = tempfile::tempfile().expect("a file");
        let (written, mut read) = (vec![7; 200_000], vec![0; 200_000]);
        refusing.write_at(&file, &[&written[..]], 5).expect("written");
        refusing.read_at(&file, &mut read, 5).expect("read");
        assert!(read == written);
    }

    #[test]
    fn aligned_reads_see_unsynced_writes_and_the_end_of_the_file() {
        let (support, file) = (Support::default(), tempfile::tempfile().expect("a file"));
        let mut memory = vec![0; 200_000];
        let start = memory.as_ptr().align_offset(PAGE as usize);
        let blocks = &mut memory[start..start + (128 << 10)];
        for round in 1..4_u32 {
            let written: Vec<u8> = (0..140_000).map(|n| (n % 251 + round) as u8).collect();
            super::write_cached_at(&file, &[&written], 0..written.len(), 0).expect("written");
            support.read_at(&file, blocks, PAGE).expect("read");
            assert!(written[PAGE as usize..].starts_with(blocks));
        }
        assert_eq!(support.direct.get().is_none(), support.is_refused());
        let error = support.read_at(&file, blocks, 3 * PAGE).expect_err("the file ends before");
        assert_eq!(error.kind(), std::io::ErrorKind::UnexpectedEof);
    }

    #[test]
    fn long_appends_keep_the_unsynced_bytes_in_the_pages_at_their_ends() {
        let (support, file) = (Support::default(), tempfile::tempfile().expect("a file"));
        let bytes = (0..251).collect::<Vec<u8>>().repeat(175_000);
        let mut end = 0;
        let mixed = [1_100_001, 7, 2_000_003, 100_000, 6_000_005, 1_200_000];
        // After the series, the writes go through huge pages.
        for len in [&mixed[..], &[3_200_001; HUGE_WRITES_MIN as usize - 1], &mixed].concat() {
            let pieces: Vec<&[u8]> = bytes[end..end + len].chunks(300_007).collect();
            support.write_at(&file, &pieces, end as u64).expect("written");
            end += len;
        }
        assert_eq!(support.direct_writer.get().is_none(), support.is_refused());
        file.sync_data().expect("synced");
        let mut read = vec![0; file.metadata().expect("a length").len() as usize];
        read_at(&file, &mut read, 0).expect("read");
        assert!(read == bytes[..end]);
    }

    #[test]
    fn a_buffer_keeps_its_huge_pages_until_a_range_is_too_long() {
        let mut aligned = AlignedBuffer::in_huge_pages(2 * HUGE_PAGE);
        let content = (0..251).collect::<Vec<u8>>().repeat(40_000);
        for (offset, len) in [(0, 2 * HUGE_PAGE), (PAGE - 1, 2 * HUGE_PAGE), (PAGE + 7, 100)] {
            aligned.begin(offset, len);
            aligned.push(&content[..len]);
            assert!(aligned.bytes() == &content[..len]);
            assert_eq!((aligned.bytes().as_ptr().addr() % HUGE_PAGE) as u64, offset % PAGE);
        }
        aligned.begin(5, content.len());
        aligned.push(&content);
        assert!(aligned.bytes() == content);
        assert_eq!(aligned.bytes().as_ptr().addr() as u64 % PAGE, 5);
    }

    /// Neighbours share blocks, and memory is used again at another alignment.
    #[test]
    fn a_write_preserves_adjacent_bytes_in_its_blocks() {
        let folder = tempfile::tempdir().expect("a folder");
        let mut options = File::options();
        let file = options.read(true).write(true).create(true).truncate(true);
        let file = file.open(folder.path().join("x")).expect("a file");
        let expected: Vec<u8> = (0..900_000_u32).map(|n| (n * 7 + n / 256) as u8).collect();
        let mut aligned = AlignedBuffer::default();
        let ends = [0, 1, 70_000, 2 * 70_001, 300_000, 300_000 + PAGE as usize, 700_001, 900_000];
        for range in ends.windows(2).rev() {
            aligned.begin(range[0] as u64, range[1] - range[0]);
            let (first, second) = expected[range[0]..range[1]].split_at((range[1] - range[0]) / 3);
            aligned.push(first);
            aligned.push(second);
            assert!(aligned.bytes() == &expected[range[0]..range[1]]);
            aligned.write_to(&file, range[1] - range[0]).expect("written");
        }
        let mut read = vec![0; expected.len()];
        read_at(&file, &mut read, 0).expect("read");
        assert!(read == expected);
        aligned.begin(5, 400_000);
        aligned.push(&expected[..400_000]);
        aligned.write_to(&file, 100_000).expect("a part of it is written");
        read_at(&file, &mut read, 0).expect("read");
        assert!(read[5..100_005] == expected[..100_000]);
        assert!(read[100_005..] == expected[100_005..] && read[..5] == expected[..5]);
    }

    /// For any alignment, and with or without support for `RWF_DONTCACHE`.
    #[test]
    fn ranges_round_trip() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("x");
        let mut options = File::options();
        let file = options.read(true).write(true).create(true).truncate(true).open(&path);
        let file = file.expect("a file");
        let bytes: Vec<u8> = (0..1_000_003_u32).map(|n| (n * 7 + n / 256) as u8).collect();
        let mut expected = Vec::new();
        for (offset, len) in [(0, 300_000), (299_000, 70_001), (4096, 8192), (500_001, 400_000)] {
            // Pieces of many lengths, some of them empty.
            let (mut pieces, mut left) = (Vec::new(), &bytes[..len]);
            while !left.is_empty() {
                let (piece, rest) = left.split_at((pieces.len() * 5_003).min(left.len()));
                pieces.push(piece);
                left = rest;
            }
            write_at(&file, &pieces, offset as u64).expect("written");
            expected.resize(expected.len().max(offset + len), 0);
            expected[offset..offset + len].copy_from_slice(&bytes[..len]);
        }
        for (offset, len) in [(0, 900_001), (1, 100), (4095, 65_537), (70_000, 200_000)] {
            let mut read = vec![0; len];
            read_at(&file, &mut read, offset as u64).expect("read");
            assert!(read == expected[offset..offset + len], "{len} bytes from {offset}");
        }
        let mut beyond = vec![0; 100_000];
        let error = read_at(&file, &mut beyond, 850_000).expect_err("the file ends before");
        assert_eq!(error.kind(), std::io::ErrorKind::UnexpectedEof);
    }
}
