//! Finds out whom the folders above an item keep out, on Unix.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// The tags of POSIX ACL entries.
#[cfg(not(target_os = "macos"))]
const NAMED_USER: u8 = 2;
#[cfg(not(target_os = "macos"))]
const NAMED_GROUP: u8 = 8;

/// Returns the tag, permissions and id of each entry of a folder's ACL, unless that is unknown.
#[cfg(target_os = "linux")]
fn acl(folder: &Path) -> Option<Vec<(u8, u8, u32)>> {
    use rustix::fs::lgetxattr;
    use rustix::io::Errno;
    let mut value = vec![0_u8; 64 << 10];
    if lgetxattr(folder, "system.nfs4_acl", &mut value[..]).is_ok() {
        return None;
    }
    let len = match lgetxattr(folder, "system.posix_acl_access", &mut value[..]) {
        Err(Errno::NODATA | Errno::NOTSUP) => return Some(Vec::new()),
        other => other.ok()?,
    };
    let entry = |it: &[u8; 8]| (it[0], it[2], u32::from_le_bytes([it[4], it[5], it[6], it[7]]));
    Some(value.get(4..len)?.as_chunks::<8>().0.iter().map(entry).collect())
}

#[cfg(not(target_os = "linux"))]
fn acl(_folder: &Path) -> Option<Vec<(u8, u8, u32)>> {
    None
}

/// Whether a folder that is above `from`, but not above `to`, may keep any user out.
pub(super) fn loses_protection(from: &Path, to: &Path) -> bool {
    let is_open = |folder: &Path| {
        fs::symlink_metadata(folder).is_ok_and(|it| it.is_dir() && it.mode() & 0o011 == 0o011)
            && acl(folder).is_some_and(|entries| entries.iter().all(|it| it.1 & 1 != 0))
    };
    !from.ancestors().skip(1).take_while(|it| !to.starts_with(it)).all(is_open)
}

/// Whether this folder or one above it keeps other users out. Desktops mount removable disks in a
/// folder of root, whose ACL admits one user.
#[cfg(not(target_os = "macos"))]
pub(super) fn is_private(path: &Path) -> bool {
    let user = rustix::process::geteuid().as_raw();
    let admits_other = |(tag, access, id): (u8, u8, u32)| {
        access & 1 != 0 && (tag == NAMED_GROUP || tag == NAMED_USER && id != user)
    };
    path.ancestors().any(|folder| {
        fs::symlink_metadata(folder).is_ok_and(|it| match it.mode() & 0o011 {
            0 => true,
            0o010 if it.gid() == 0 => {
                acl(folder).is_some_and(|it| !it.into_iter().any(admits_other))
            }
            _ => false,
        })
    })
}

/// Whether a folder without an ACL keeps other users out. A volume that ignores ownership, as
/// external disks do by default, treats every user as the owner.
#[cfg(target_os = "macos")]
pub(super) fn is_private(path: &Path) -> bool {
    /// From `sys/mount.h`.
    const MNT_IGNORE_OWNERSHIP: u32 = 0x0020_0000;
    rustix::fs::statfs(path).is_ok_and(|volume| volume.f_flags & MNT_IGNORE_OWNERSHIP == 0)
        && fs::symlink_metadata(path).is_ok_and(|folder| folder.mode() & 0o011 == 0)
}
