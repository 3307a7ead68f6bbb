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

/// Returns the calling thread's unused pages to the operating system.
#[expect(unsafe_code, reason = "the allocator has no safe wrapper for this call")]
pub fn collect() {
    // SAFETY: it takes no pointer, frees only unused pages, and may run on any thread.
    unsafe { libmimalloc_sys::mi_collect(true) }
}
