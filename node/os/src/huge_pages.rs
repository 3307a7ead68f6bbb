//! Huge pages for single buffers, in a process that has disabled them for its heap.
//!
//! A drive gets a direct write as a list of physically contiguous segments. With small pages, that
//! list has up to 256 entries per MiB, which can halve the speed of a virtual drive.

use std::mem::MaybeUninit;
#[cfg(target_os = "linux")]
use std::sync::{Mutex, PoisonError};

/// The size of a huge page where small pages have 4 KiB.
pub(crate) const HUGE_PAGE: usize = 2 << 20;

/// Guards the setting that disables huge pages, which belongs to the whole process.
#[cfg(target_os = "linux")]
static SETTING: Mutex<()> = Mutex::new(());

/// Backs memory that is aligned to [`HUGE_PAGE`] with huge pages, if the system has some. Blocks.
#[cfg(target_os = "linux")]
pub(crate) fn populate(memory: &mut [MaybeUninit<u8>]) {
    use rustix::thread::{disable_transparent_huge_pages, transparent_huge_pages_are_disabled};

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

    use super::{HUGE_PAGE, SETTING, populate};

    #[test]
    fn huge_pages_stay_disabled_for_the_heap() {
        let guard = SETTING.lock().expect("a lock");
        disable_transparent_huge_pages(true).expect("a setting");
        drop(guard);
        let mut memory = Vec::<u8>::with_capacity(2 * HUGE_PAGE);
        let start = memory.as_ptr().align_offset(HUGE_PAGE);
        populate(&mut memory.spare_capacity_mut()[start..][..HUGE_PAGE]);
        let _guard = SETTING.lock().expect("a lock");
        assert!(transparent_huge_pages_are_disabled().expect("a setting"));
    }
}
