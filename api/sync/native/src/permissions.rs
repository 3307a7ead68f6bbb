//! Gives a downloaded file the permissions of the file that it replaces.

use std::fs::{File, Metadata, Permissions};
use std::io;
use std::path::Path;

#[cfg(target_os = "macos")]
pub(super) use self::attributes::clear_acl;

/// Copies owner, group, ACL, extended attributes and mode from `old`. Where the group or the ACL
/// cannot be kept, the mode is narrowed so that no other user gains access.
#[cfg(unix)]
pub(super) fn copy(old: &Path, metadata: &Metadata, new: &File, _at: &Path) -> io::Result<()> {
    use std::os::unix::fs::{MetadataExt, PermissionsExt, fchown};
    let keeps_group =
        new.metadata()?.gid() == metadata.gid() || fchown(new, None, Some(metadata.gid())).is_ok();
    let mode = narrowed(metadata.mode(), keeps_group, attributes::copy(old, new, keeps_group));
    let set = new.set_permissions(PermissionsExt::from_mode(mode));
    // Only root may give a file away. For other users it becomes their own.
    let _ = fchown(new, Some(metadata.uid()), None);
    set
}

/// Copies ACL, creation time and attributes from `old`. Where the ACL cannot be kept, the new file,
/// whose path is `at`, stays private.
#[cfg(windows)]
pub(super) fn copy(old: &Path, metadata: &Metadata, new: &File, at: &Path) -> io::Result<()> {
    use std::os::windows::fs::FileTimesExt;
    match super::platform::copy_acl(old, at) {
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
            tracing::warn!(%error, "a replaced file is private, because its ACL cannot be copied");
        }
        other => other?,
    }
    // NTFS may pass this time on during the rename ("tunneling"), after the stamp was taken.
    match new.set_times(std::fs::FileTimes::new().set_created(metadata.created()?)) {
        // A volume without creation times reports zero, which cannot be set.
        Err(error) if error.kind() == io::ErrorKind::InvalidInput => {}
        Err(error) if super::platform::is_unsupported(&error) => {}
        other => other?,
    }
    new.set_permissions(metadata.permissions())
}

#[cfg(unix)]
pub(super) fn with_read_only(mut permissions: Permissions, read_only: bool) -> Permissions {
    use std::os::unix::fs::PermissionsExt;
    let mode = permissions.mode();
    permissions.set_mode(if read_only { mode & !0o200 } else { mode | 0o200 });
    permissions
}

#[cfg(windows)]
pub(super) fn with_read_only(mut permissions: Permissions, read_only: bool) -> Permissions {
    permissions.set_readonly(read_only);
    permissions
}

/// The set-id bits are dropped, as a write drops them: the content comes from another user.
#[cfg(unix)]
fn narrowed(mode: u32, keeps_group: bool, keeps_acl: bool) -> u32 {
    match (keeps_acl, keeps_group) {
        (true, true) => mode & 0o777,
        // The old group's members now count as others.
        (true, false) => mode & (0o700 | (mode >> 3 & 0o007)),
        (false, _) => mode & 0o700,
    }
}

#[cfg(target_os = "linux")]
mod attributes {
    use std::fs::File;
    use std::path::Path;

    use rustix::fs::{XattrFlags, fremovexattr, fsetxattr, lgetxattr, llistxattr};
    use rustix::io::Errno;

    /// Linux limits both a value and the list of names to this.
    const SIZE_MAX: usize = 64 << 10;
    const POSIX_ACL: &[u8] = b"system.posix_acl_access";
    /// These describe the old content, or would grant privileges to the new one.
    const DROPPED: [&[u8]; 3] = [b"security.capability", b"security.evm", b"security.ima"];

    /// Copies the extended attributes. Returns whether the new file has the old one's ACL.
    pub(super) fn copy(old: &Path, new: &File, keeps_group: bool) -> bool {
        // The folder's default ACL may have given it entries that the old file does not have.
        let mut keeps_acl =
            matches!(fremovexattr(new, POSIX_ACL), Ok(()) | Err(Errno::NODATA | Errno::NOTSUP));
        let (mut names, mut value) = (vec![0_u8; SIZE_MAX], vec![0_u8; SIZE_MAX]);
        let len = match llistxattr(old, &mut names[..]) {
            Ok(len) => len,
            Err(error) => return error == Errno::NOTSUP,
        };
        let is_kept = |name: &&[u8]| !name.is_empty() && !DROPPED.contains(name);
        let mut names: Vec<&[u8]> = names[..len].split(|byte| *byte == 0).filter(is_kept).collect();
        let is_acl = |name: &[u8]| name.starts_with(b"system.");
        // The ACL goes last: it may take away the right to write the others.
        names.sort_by_key(|name| is_acl(name));
        for name in names {
            // An ACL's group entry would apply to the wrong group.
            let is_copied = (keeps_group || !is_acl(name))
                && lgetxattr(old, name, &mut value[..])
                    .and_then(|len| fsetxattr(new, name, &value[..len], XattrFlags::empty()))
                    .is_ok();
            keeps_acl &= is_copied || !is_acl(name);
        }
        keeps_acl
    }
}

#[cfg(target_os = "macos")]
#[expect(unsafe_code, reason = "neither the standard library nor rustix has the ACL calls")]
mod attributes {
    use std::ffi::{CString, c_char, c_int, c_void};
    use std::fs::File;
    use std::io;
    use std::os::fd::AsRawFd;
    use std::os::unix::ffi::OsStrExt;
    use std::path::Path;

    use rustix::io::Errno;

    /// From `sys/acl.h`.
    const ACL_TYPE_EXTENDED: c_int = 0x100;

    unsafe extern "C" {
        fn acl_get_link_np(path: *const c_char, kind: c_int) -> *mut c_void;
        fn acl_init(count: c_int) -> *mut c_void;
        fn acl_set_fd_np(fd: c_int, acl: *mut c_void, kind: c_int) -> c_int;
        fn acl_free(acl: *mut c_void) -> c_int;
    }

    /// Removes all entries, also the inherited ones. Succeeds on a volume without ACLs.
    pub(crate) fn clear_acl(item: &File) -> io::Result<()> {
        // SAFETY: the ACL is used only if it is not null, and freed once.
        let error = unsafe {
            let acl = acl_init(0);
            if acl.is_null() {
                return Err(io::Error::last_os_error());
            }
            let has_failed = acl_set_fd_np(item.as_raw_fd(), acl, ACL_TYPE_EXTENDED) != 0;
            let error = has_failed.then(io::Error::last_os_error);
            acl_free(acl);
            error
        };
        let is_unsupported = |error: &io::Error| {
            matches!(Errno::from_io_error(error), Some(Errno::NOTSUP | Errno::OPNOTSUPP))
        };
        error.filter(|error| !is_unsupported(error)).map_or(Ok(()), Err)
    }

    /// Returns whether the new file has the old one's ACL. `fcopyfile` would keep the entries that
    /// the new file inherited from its folder.
    pub(super) fn copy(old: &Path, new: &File, _keeps_group: bool) -> bool {
        let Ok(path) = CString::new(old.as_os_str().as_bytes()) else { return false };
        let errno = || Errno::from_io_error(&io::Error::last_os_error());
        let is_unsupported = || matches!(errno(), Some(Errno::NOTSUP | Errno::OPNOTSUPP));
        // SAFETY: `path` ends with a NUL. The ACL is used only if it is not null, and freed once.
        unsafe {
            let found = acl_get_link_np(path.as_ptr(), ACL_TYPE_EXTENDED);
            let has_none = found.is_null() && errno() == Some(Errno::NOENT);
            let acl = if has_none { acl_init(0) } else { found };
            if acl.is_null() {
                return is_unsupported();
            }
            let is_kept = acl_set_fd_np(new.as_raw_fd(), acl, ACL_TYPE_EXTENDED) == 0
                || has_none && is_unsupported();
            acl_free(acl);
            is_kept
        }
    }
}

#[cfg(all(unix, not(any(target_os = "linux", target_os = "macos"))))]
mod attributes {
    /// ACLs are not extended attributes here, and the mode's group bits are not their mask.
    pub(super) fn copy(_old: &std::path::Path, _new: &std::fs::File, _keeps_group: bool) -> bool {
        true
    }
}

#[cfg(all(test, unix))]
mod tests {
    use super::narrowed;

    #[test]
    fn without_the_group_or_the_acl_no_other_user_gains_access() {
        assert_eq!(narrowed(0o104_664, true, true), 0o664);
        assert_eq!(narrowed(0o640, false, true), 0o600);
        assert_eq!(narrowed(0o664, false, true), 0o604);
        assert_eq!(narrowed(0o604, false, true), 0o600);
        assert_eq!(narrowed(0o664, true, false), 0o600);
    }
}
