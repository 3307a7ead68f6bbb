//! Recognizes mount points on Linux, also those of a bind mount from the same disk.

use std::os::fd::AsRawFd;
use std::path::Path;

use rustix::fs::{AtFlags, CWD, Mode, OFlags, StatxAttributes, StatxFlags, open, statx};

pub(super) fn is_mount_point(folder: &Path) -> bool {
    match statx(CWD, folder, AtFlags::SYMLINK_NOFOLLOW, StatxFlags::empty()) {
        Ok(found) if found.stx_attributes_mask.contains(StatxAttributes::MOUNT_ROOT) => {
            found.stx_attributes.contains(StatxAttributes::MOUNT_ROOT)
        }
        // That attribute needs Linux 5.8.
        _ => has_own_mount_id(folder),
    }
}

fn has_own_mount_id(folder: &Path) -> bool {
    mount_id(folder).zip(mount_id(&folder.join(".."))).is_some_and(|(own, above)| own != above)
}

/// Linux 3.15 and later report it for each descriptor: see `proc_pid_fdinfo(5)`.
#[expect(clippy::disallowed_methods, reason = "the client is not a node")]
fn mount_id(folder: &Path) -> Option<u64> {
    let flags = OFlags::PATH | OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC;
    let opened = open(folder, flags, Mode::empty()).ok()?;
    let info = std::fs::read_to_string(format!("/proc/self/fdinfo/{}", opened.as_raw_fd())).ok()?;
    info.lines().find_map(|line| line.strip_prefix("mnt_id:"))?.trim().parse().ok()
}

#[cfg(test)]
mod tests {
    use super::{Path, has_own_mount_id, is_mount_point};

    #[test]
    fn a_mount_point_is_recognized_with_and_without_statx() {
        let folder = tempfile::tempdir().unwrap();
        let link = folder.path().join("link");
        std::os::unix::fs::symlink("/proc", &link).unwrap();
        for check in [is_mount_point, has_own_mount_id] {
            assert!(check(Path::new("/proc")));
            assert!(!check(folder.path()) && !check(&link) && !check(Path::new("/proc/1")));
        }
    }
}
