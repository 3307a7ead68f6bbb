//! `scaidrive`: the sync client and command line.

use std::process::ExitCode;

#[cfg(target_os = "linux")]
use node_allocator as _;

fn main() -> ExitCode {
    // One small object in use would keep a huge page resident.
    #[cfg(target_os = "linux")]
    let _ = rustix::thread::disable_transparent_huge_pages(true);
    #[cfg(target_os = "linux")]
    grow_descriptor_table();
    api_sync::run_command_line()
}

/// Makes room for the files that batches of downloads keep open. Once a process has threads, each
/// doubling of the table blocks them for an RCU grace period. The table never shrinks.
#[cfg(target_os = "linux")]
fn grow_descriptor_table() {
    /// The highest descriptor under the default limit. With a lower limit, the call fails.
    const DESCRIPTOR_MAX: i32 = 1_023;
    drop(rustix::io::fcntl_dupfd_cloexec(std::io::stderr(), DESCRIPTOR_MAX));
}
