//! Files whose content a service such as iCloud or OneDrive has removed from the disk.

use std::fs::Metadata;

#[cfg(target_os = "macos")]
pub(super) fn is_placeholder(metadata: &Metadata) -> bool {
    /// From `sys/stat.h`.
    const SF_DATALESS: u32 = 0x4000_0000;
    std::os::macos::fs::MetadataExt::st_flags(metadata) & SF_DATALESS != 0
}

#[cfg(windows)]
pub(super) fn is_placeholder(metadata: &Metadata) -> bool {
    use std::os::windows::fs::MetadataExt;

    use windows_sys::Win32::Storage::FileSystem::FILE_ATTRIBUTE_RECALL_ON_DATA_ACCESS;

    metadata.file_attributes() & FILE_ATTRIBUTE_RECALL_ON_DATA_ACCESS != 0
}

#[cfg(not(any(windows, target_os = "macos")))]
pub(super) fn is_placeholder(_metadata: &Metadata) -> bool {
    false
}

/// Lets this process download a placeholder by reading it. A launchd job may not do so unless its
/// definition says so, and those of earlier releases do not.
#[cfg(target_os = "macos")]
#[expect(unsafe_code, reason = "neither the standard library nor rustix has I/O policies")]
pub(super) fn allow_downloads() {
    use std::ffi::c_int;

    /// The `IOPOL_` constants of `sys/resource.h`.
    const TYPE_MATERIALIZE: c_int = 3;
    const SCOPE_PROCESS: c_int = 0;
    const ON: c_int = 2;
    unsafe extern "C" {
        safe fn setiopolicy_np(kind: c_int, scope: c_int, policy: c_int) -> c_int;
    }
    // If this fails, each unreadable file is reported.
    setiopolicy_np(TYPE_MATERIALIZE, SCOPE_PROCESS, ON);
}
