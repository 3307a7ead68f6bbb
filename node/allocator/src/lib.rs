//! The memory allocator of the server and the command-line client.
//!
//! Linking this package installs it. Its entry points are compiled where it is declared, so the
//! unoptimised packages of the binaries must not declare it.
//!
//! Never here: anything that a library needs.

/// A request allocates a few hundred times, on several threads. With glibc's allocator, allocation
/// takes a tenth of the time of a sync of small files.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// `mi_option_purge_delay` in `mimalloc.h`. The binding has no name for it.
const PURGE_DELAY_OPTION: libmimalloc_sys::mi_option_t = 15;
const _: () = assert!(
    PURGE_DELAY_OPTION + 1 == libmimalloc_sys::mi_option_use_numa_nodes,
    "the options keep their numbers"
);
/// How long freed memory stays resident. Within the default of a second, a transfer frees many
/// large buffers, and the pages of small objects that replace them keep all of their memory.
const PURGE_DELAY_MS: std::ffi::c_long = 50;

/// Returns freed memory to the operating system sooner, unless `MIMALLOC_PURGE_DELAY` is set.
/// Call it before the process starts a thread.
#[expect(unsafe_code, reason = "the allocator has no safe wrapper for this call")]
pub fn shorten_purge_delay() {
    // SAFETY: it takes no pointer, and stores one integer that no other thread reads yet.
    unsafe { libmimalloc_sys::mi_option_set_default(PURGE_DELAY_OPTION, PURGE_DELAY_MS) }
}

/// Returns the calling thread's unused pages to the operating system.
#[expect(unsafe_code, reason = "the allocator has no safe wrapper for this call")]
pub fn collect() {
    // SAFETY: it takes no pointer, frees only unused pages, and may run on any thread.
    unsafe { libmimalloc_sys::mi_collect(true) }
}
