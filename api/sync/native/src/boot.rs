//! Tells the starts of a machine apart.

#[cfg(target_os = "linux")]
#[expect(clippy::disallowed_methods, reason = "the client is not a node")]
pub(super) fn id() -> Option<String> {
    std::fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()
}

/// Returns the time of the start, in steps of ten seconds. Setting the clock changes it too.
#[cfg(not(target_os = "linux"))]
pub(super) fn id() -> Option<String> {
    let now = std::time::UNIX_EPOCH.elapsed().ok()?;
    Some((now.checked_sub(uptime()?)?.as_secs() / 10).to_string())
}

/// On macOS, this clock includes sleep.
#[cfg(all(unix, not(target_os = "linux")))]
fn uptime() -> Option<std::time::Duration> {
    rustix::time::clock_gettime(rustix::time::ClockId::Monotonic).try_into().ok()
}

#[cfg(windows)]
#[expect(unsafe_code, reason = "the standard library does not tell the time since the start")]
fn uptime() -> Option<std::time::Duration> {
    #[link(name = "kernel32")]
    unsafe extern "system" {
        safe fn GetTickCount64() -> u64;
    }
    Some(std::time::Duration::from_millis(GetTickCount64()))
}
