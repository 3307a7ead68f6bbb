//! Memory that large things are put together in, taken again once nobody reads from it any more.
//!
//! Fresh memory has to be cleared before it is read into, and costs a fault for each page: for
//! bytes that are only passed on, that is dearer than checking them.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use bytes::Bytes;

/// Shorter ones cost less than the keeping of them.
const KEPT_MIN: usize = 64 << 10;
/// Capacities up to this are powers of two. With few sizes, a free buffer usually fits, and the
/// allocator does not keep pages for dozens of size classes on every thread.
const ROUNDED_MAX: usize = 4 << 20;
/// A pool that is in use frees a buffer that has waited for this many calls of [`release_unused`].
/// Its size therefore follows the transfers in flight.
const PERIODS_KEPT_MAX: u64 = 8;

/// The pools of this process, for [`release_unused`].
static POOLS: Mutex<Vec<Weak<Mutex<Free>>>> = Mutex::new(Vec::new());

fn pools() -> Vec<Arc<Mutex<Free>>> {
    held(&POOLS).iter().filter_map(Weak::upgrade).collect()
}

/// Empties every pool that was not used since the previous call, and frees the surplus of the
/// others. Returns the bytes that the emptied pools held.
pub fn release_unused() -> usize {
    pools().iter().map(|pool| held(pool).release_if_unused()).sum()
}

/// Returns whether any pool holds a free buffer.
pub fn is_any_kept() -> bool {
    pools().iter().any(|pool| !held(pool).buffers.is_empty())
}

/// Buffers that wait to be used again. Clones are the same ones.
#[derive(Clone)]
pub struct Buffers(Arc<Mutex<Free>>);

struct Free {
    /// Least recently used first, each with the period in which it came back.
    buffers: Vec<(u64, Vec<u8>)>,
    /// The number of calls of [`release_unused`].
    period: u64,
    /// Bytes that may still be kept; beyond, buffers are given back to the machine.
    room: usize,
    kept_max: usize,
    /// Whether a buffer came back since the last [`release_unused`].
    is_used: bool,
}

impl Buffers {
    /// None yet; at most `kept_max` bytes of them will be kept.
    pub fn keeping(kept_max: usize) -> Self {
        let free =
            Free { buffers: Vec::new(), period: 0, room: kept_max, kept_max, is_used: false };
        let pool = Arc::new(Mutex::new(free));
        let mut pools = held(&POOLS);
        pools.retain(|pool| pool.strong_count() > 0);
        pools.push(Arc::downgrade(&pool));
        Self(pool)
    }

    /// A buffer of this length. What is in it, nobody knows.
    pub fn take(&self, len: usize) -> Buffer {
        let mut buffer = self.lend(len);
        // The rest of the capacity stays untouched, so it need not be resident.
        if buffer.bytes.len() < len {
            buffer.bytes.resize(len, 0);
        }
        buffer
    }

    /// Room for so many bytes that come piece by piece. None of it is touched before they are
    /// there: who announces bytes need not send them.
    pub fn gather(&self, len: usize) -> Gathered {
        Gathered { buffer: self.lend(len), filled: 0 }
    }

    fn lend(&self, len: usize) -> Buffer {
        let home = (len >= KEPT_MIN).then(|| Arc::clone(&self.0));
        let kept = home.as_ref().and_then(|home| held(home).pop(len));
        let is_rounded = (KEPT_MIN..=ROUNDED_MAX).contains(&len);
        let capacity = if is_rounded { len.next_power_of_two() } else { len };
        Buffer { bytes: kept.unwrap_or_else(|| Vec::with_capacity(capacity)), len, home }
    }
}

impl Free {
    /// Takes a buffer that is long enough, and at most twice as long.
    fn pop(&mut self, len: usize) -> Option<Vec<u8>> {
        let is_fitting = |(_, bytes): &(u64, Vec<u8>)| (len..=2 * len).contains(&bytes.capacity());
        let at = self.buffers.iter().rposition(is_fitting)?;
        let (_, bytes) = self.buffers.remove(at);
        self.room += bytes.capacity();
        Some(bytes)
    }

    /// Keeps a buffer, and frees the least recently used ones to make room for it.
    fn push(&mut self, bytes: Vec<u8>) {
        if bytes.capacity() > self.kept_max {
            return;
        }
        while self.room < bytes.capacity() {
            self.room += self.buffers.remove(0).1.capacity();
        }
        self.room -= bytes.capacity();
        self.buffers.push((self.period, bytes));
        self.is_used = true;
    }

    fn release_if_unused(&mut self) -> usize {
        self.period += 1;
        if std::mem::take(&mut self.is_used) {
            let oldest = self.period.saturating_sub(PERIODS_KEPT_MAX);
            let surplus = self.buffers.partition_point(|(period, _)| *period < oldest);
            self.room += self.buffers.drain(..surplus).map(|(_, it)| it.capacity()).sum::<usize>();
            return 0;
        }
        self.buffers.clear();
        self.kept_max - std::mem::replace(&mut self.room, self.kept_max)
    }
}

/// Some memory.
pub struct Buffer {
    /// All that was ever written to, so that nothing of it need be cleared again.
    bytes: Vec<u8>,
    len: usize,
    home: Option<Arc<Mutex<Free>>>,
}

impl Buffer {
    /// A cleared one that is not used again.
    pub fn new(len: usize) -> Self {
        Self { bytes: vec![0; len], len, home: None }
    }

    /// Its first `len` bytes, to be passed on.
    pub fn freeze(self, len: usize) -> Bytes {
        let len = len.min(self.len);
        Bytes::from_owner(self).slice(..len)
    }
}

/// What comes piece by piece, one behind the other.
pub struct Gathered {
    buffer: Buffer,
    filled: usize,
}

impl Gathered {
    /// How much there is.
    #[expect(clippy::len_without_is_empty, reason = "nobody asks")]
    pub fn len(&self) -> usize {
        self.filled
    }

    /// Takes the next piece.
    pub fn push(&mut self, piece: &[u8]) {
        let bytes = &mut self.buffer.bytes;
        let (over, behind) = piece.split_at(piece.len().min(bytes.len() - self.filled));
        bytes[self.filled..self.filled + over.len()].copy_from_slice(over);
        bytes.extend_from_slice(behind);
        self.filled += piece.len();
    }

    /// All of it, to be passed on.
    pub fn freeze(mut self) -> Bytes {
        self.buffer.len = self.filled;
        self.buffer.freeze(self.filled)
    }
}

impl AsRef<[u8]> for Buffer {
    fn as_ref(&self) -> &[u8] {
        &self.bytes[..self.len]
    }
}

impl AsMut<[u8]> for Buffer {
    fn as_mut(&mut self) -> &mut [u8] {
        &mut self.bytes[..self.len]
    }
}

impl Drop for Buffer {
    fn drop(&mut self) {
        if let Some(home) = &self.home {
            held(home).push(std::mem::take(&mut self.bytes));
        }
    }
}

fn held<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    // Nothing panics while it is held.
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::{Buffers, PERIODS_KEPT_MAX, held};

    fn kept(buffers: &Buffers) -> Vec<usize> {
        held(&buffers.0).buffers.iter().map(|(_, bytes)| bytes.capacity()).collect()
    }

    /// The unit of these tests.
    const K: usize = 1 << 10;

    #[test]
    fn what_is_passed_on_is_used_again_when_the_last_reader_is_gone() {
        let buffers = Buffers::keeping(1000 * K);
        let mut first = buffers.take(100 * K);
        first.as_mut().fill(7);
        let whole = first.freeze(90 * K);
        let part = whole.slice(10..20);
        drop(whole);
        let second = buffers.take(80 * K);
        assert!(second.as_ref().iter().all(|byte| *byte == 0), "the first is still read from");
        drop(second);
        assert_eq!(*part, [7; 10]);
        drop(part);
        assert_eq!(kept(&buffers), [128 * K, 128 * K]);
        assert_eq!(buffers.take(90 * K).as_ref()[0], 7);
        assert_eq!(buffers.take(400 * K).as_ref().len(), 400 * K);
        drop(buffers.take(200 * K));
        assert_eq!(kept(&buffers), [128 * K, 512 * K, 256 * K], "too short, too long, and new");
        drop(buffers.take(10));
        assert_eq!(kept(&buffers).len(), 3, "a few bytes are not worth it");
    }

    #[test]
    fn no_more_is_kept_than_agreed() {
        let buffers = Buffers::keeping(300 * K);
        let taken: Vec<_> = (0..3).map(|_| buffers.take(100 * K)).collect();
        drop(taken);
        assert_eq!(kept(&buffers), [128 * K, 128 * K]);
        drop(buffers.take(200 * K));
        assert_eq!(kept(&buffers), [256 * K], "the older ones made room");
        drop(buffers.take(400 * K));
        assert_eq!(kept(&buffers), [256 * K], "this one is over the limit on its own");
    }

    #[test]
    fn a_pool_is_emptied_after_a_period_without_use() {
        let buffers = Buffers::keeping(300 * K);
        let release = || held(&buffers.0).release_if_unused();
        for _ in 0..2 {
            drop([buffers.take(100 * K), buffers.take(100 * K)]);
            assert_eq!((release(), kept(&buffers).len()), (0, 2));
            assert_eq!((release(), kept(&buffers).len()), (256 * K, 0));
            assert_eq!(release(), 0);
        }
    }

    #[test]
    fn a_pool_in_use_shrinks_to_the_buffers_in_flight() {
        let buffers = Buffers::keeping(400 * K);
        let burst = || drop([(); 3].map(|()| buffers.take(100 * K)));
        burst();
        for _ in 0..=PERIODS_KEPT_MAX {
            assert_eq!(kept(&buffers).len(), 3);
            drop(buffers.take(100 * K));
            assert_eq!(held(&buffers.0).release_if_unused(), 0);
        }
        assert_eq!(kept(&buffers).len(), 1);
        burst();
        assert_eq!(kept(&buffers).len(), 3, "the freed buffers made room");
    }

    #[test]
    fn pieces_follow_each_other_and_cover_what_was_there() {
        let buffers = Buffers::keeping(1000 * K);
        for (last, written) in [(&b"cde"[..], 5), (b"c", 5), (b"cdefgh", 8)] {
            let mut all = buffers.gather(100 * K);
            for piece in [b"ab", &b""[..], last] {
                all.push(piece);
            }
            assert_eq!(all.buffer.bytes.len(), written, "no more than what came, ever");
            assert_eq!(all.len(), 2 + last.len());
            assert_eq!(all.freeze(), [b"ab", last].concat());
        }
        let whole = buffers.take(100 * K);
        assert_eq!((&whole.as_ref()[..9], whole.as_ref().len()), (&b"abcdefgh\0"[..], 100 * K));
    }
}
