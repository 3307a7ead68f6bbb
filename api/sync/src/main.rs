//! `scaidrive`: the sync client and command line.

use std::process::ExitCode;

#[cfg(target_os = "linux")]
use node_allocator as _;

fn main() -> ExitCode {
    // One small object in use would keep a huge page resident.
    #[cfg(target_os = "linux")]
    let _ = rustix::thread::disable_transparent_huge_pages(true);
    api_sync::run_command_line()
}
