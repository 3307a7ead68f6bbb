//! Huge pages for single buffers, in a process that has disabled them for its heap.
//!
//! A drive gets a direct write as a list of physically contiguous segments. With small pages, that
//! list has up to 256 entries per MiB, which can halve the speed of a virtual drive.

use std::mem::MaybeUninit;

/// The size of a huge page where small pages have 4 KiB.
pub(crate) const HUGE_PAGE: usize = 2 << 20;

/// Backs memory that is aligned to [`HUGE_PAGE`] with huge pages, if the system has some. Blocks.
#[cfg(target_os = "linux")]
pub(crate) fn populate(memory: &mut [MaybeUninit<u8>]) {
    use std::sync::{Mutex, PoisonError};

    use rustix::thread::{disable_transparent_huge_pages, transparent_huge_pages_are_disabled};

    /// The setting belongs to the whole process.
    static SETTING: Mutex<()> = Mutex::new(());

    let _guard = SETTING.lock().unwrap_or_else(PoisonError::into_inner);
    let Ok(was_disabled) = transparent_huge_pages_are_disabled() else { return };
    if advise(memory, Advice::HugePage) && disable_transparent_huge_pages(false).is_ok() {
        for byte in memory.iter_mut().step_by(HUGE_PAGE) {
            byte.write(0);
        }
        // Memory that was used before already has small pages. Linux 6.1 can replace them.
        advise(memory, Advice::Collapse);
        // Existing huge pages stay. The same call has just succeeded.
        let _ = disable_transparent_huge_pages(was_disabled);
    }
}

#[cfg(not(target_os = "linux"))]
pub(crate) fn populate(_: &mut [MaybeUninit<u8>]) {}

/// The values are from `sys/mman.h`.
#[cfg(target_os = "linux")]
#[derive(Clone, Copy)]
enum Advice {
    HugePage = 14,
    Collapse = 25,
}

/// Returns whether the kernel accepts the advice.
#[cfg(target_os = "linux")]
#[expect(unsafe_code, reason = "the standard library has no wrapper for this call")]
fn advise(memory: &mut [MaybeUninit<u8>], advice: Advice) -> bool {
    use std::ffi::{c_int, c_void};

    unsafe extern "C" {
        fn madvise(address: *mut c_void, len: usize, advice: c_int) -> c_int;
    }

    // SAFETY: the range is borrowed, and neither advice changes its content or its protection.
    unsafe { madvise(memory.as_mut_ptr().cast(), memory.len(), advice as c_int) == 0 }
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use rustix::thread::{disable_transparent_huge_pages, transparent_huge_pages_are_disabled};

    use super::HUGE_PAGE;
    use crate::uncached::{PAGE, Stretch};

    #[test]
    fn a_stretch_stays_in_its_huge_pages_and_the_heap_gets_none_afterwards() {
        disable_transparent_huge_pages(true).expect("a setting");
        let mut stretch = Stretch::in_huge_pages(2 * HUGE_PAGE);
        assert!(transparent_huge_pages_are_disabled().expect("a setting"));
        let content = (0..251).collect::<Vec<u8>>().repeat(20_000);
        for (offset, len) in [(0, 2 * HUGE_PAGE), (PAGE - 1, 2 * HUGE_PAGE), (PAGE + 7, 100)] {
            stretch.begin(offset, len);
            stretch.push(&content[..len]);
            assert!(stretch.bytes() == &content[..len]);
            assert_eq!((stretch.bytes().as_ptr().addr() % HUGE_PAGE) as u64, offset % PAGE);
        }
        // A longer range moves to other memory.
        stretch.begin(5, content.len());
        stretch.push(&content);
        assert!(stretch.bytes() == content);
        assert_eq!(stretch.bytes().as_ptr().addr() as u64 % PAGE, 5);
    }
}
