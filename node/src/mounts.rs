//! Detects a directory whose file system is not mounted. Writing there would fill the file system
//! below it, and a node would take the empty directory for a first start.
//!
//! A mount point is expected if fstab lists it, or if this user's `scaidrived` has used it before.

use std::ffi::OsString;
use std::io::Write;
use std::os::unix::ffi::OsStringExt;
use std::path::{Path, PathBuf};

use crate::failure::{Exit, Failure};

const MOUNTED: &str = "/proc/self/mountinfo";

#[expect(clippy::disallowed_methods, reason = "World knows no mounts")]
fn read_table(path: &Path) -> Option<String> {
    std::fs::read(path).ok().map(|bytes| String::from_utf8_lossy(&bytes).into_owned())
}

/// `mount` takes another table from the same variable.
fn fstab() -> PathBuf {
    std::env::var_os("LIBMOUNT_FSTAB").map_or_else(|| "/etc/fstab".into(), PathBuf::from)
}

/// The file with the mount points that were in use, one a line.
fn state_file() -> Option<PathBuf> {
    let variable = |name| std::env::var_os(name).map(PathBuf::from).filter(|it| it.is_absolute());
    let state = variable("XDG_STATE_HOME").or_else(|| Some(variable("HOME")?.join(".local/state")));
    Some(state?.join("scaidrived/mount-points"))
}

/// Decodes the octal escapes of fstab(5) and proc_pid_mountinfo(5).
fn unescape(field: &str) -> PathBuf {
    let (mut bytes, mut rest) = (Vec::new(), field.as_bytes());
    while let Some((&byte, tail)) = rest.split_first() {
        let digits = tail.get(..3).filter(|_| byte == b'\\');
        let code = digits.and_then(|it| u8::from_str_radix(str::from_utf8(it).ok()?, 8).ok());
        bytes.push(code.unwrap_or(byte));
        rest = if code.is_some() { &tail[3..] } else { tail };
    }
    OsString::from_vec(bytes).into()
}

/// Resolves the symbolic links in the part of a path that exists.
fn resolve(path: &Path) -> PathBuf {
    let path = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    let resolved = path
        .ancestors()
        .find_map(|above| Some(above.canonicalize().ok()?.join(path.strip_prefix(above).ok()?)));
    resolved.unwrap_or(path)
}

/// The mount that holds a path.
struct Mount<'a> {
    /// With its escapes.
    point: &'a str,
    /// Neither in memory nor a part of another mount, as in a container or a service's sandbox.
    is_drive: bool,
}

fn mount_of<'a>(mounted: &'a str, path: &Path) -> Option<Mount<'a>> {
    let mounts = mounted.lines().filter_map(|line| {
        let mut fields = line.split(' ').skip(3);
        let (root, point) = (fields.next()?, fields.next()?);
        let kind = fields.skip_while(|field| *field != "-").nth(1)?;
        Some(Mount { point, is_drive: root == "/" && point != "/" && kind != "tmpfs" })
    });
    mounts.filter(|it| path.starts_with(unescape(it.point))).max_by_key(|it| it.point.len())
}

/// Returns the mount point in a table's column that is above `path`, and has nothing mounted.
fn find_unmounted(mounted: &str, (table, column): (&str, usize), path: &Path) -> Option<PathBuf> {
    let actual = mount_of(mounted, path).map_or_else(|| "/".into(), |it| unescape(it.point));
    let lines = table.lines().filter(|line| !line.trim_start().starts_with('#'));
    let points = lines.filter_map(|line| line.split_whitespace().nth(column)).map(unescape);
    // Any access to an unrelated network mount could block, so no mounted path is resolved.
    let may_resolve = |point: &Path| mount_of(mounted, point).is_none_or(|it| it.point == "/");
    let points = points.filter(|point| point.is_absolute());
    points
        .map(|point| if may_resolve(&point) { resolve(&point) } else { point })
        .find(|point| path.starts_with(point) && !actual.starts_with(point))
}

/// Fails if a file system that belongs at or above `folder` is not mounted.
pub(crate) fn require_mounted(folder: &Path) -> Result<(), Failure> {
    // This also triggers an automount, so it comes before the table is read.
    let path = resolve(folder);
    let Some(mounted) = read_table(Path::new(MOUNTED)) else { return Ok(()) };
    for (source, column) in [(Some(fstab()), 1), (state_file(), 0)] {
        if let Some(source) = source
            && let Some(table) = read_table(&source)
            && let Some(point) = find_unmounted(&mounted, (&table, column), &path)
        {
            let (folder, point) = (folder.display(), point.display());
            let message = format!("cannot use {folder}: nothing is mounted at {point}");
            return Err(Failure::new(Exit::Conflict, message).hint(format!(
                "mount it; if it is no longer a mount point, remove its line from {}",
                source.display()
            )));
        }
    }
    Ok(())
}

/// Records the mount point of a directory that is in use. A user without a home has only fstab.
#[expect(clippy::disallowed_methods, clippy::disallowed_types, reason = "it is on no drive")]
pub(crate) fn remember(folder: &Path) {
    let mounted = read_table(Path::new(MOUNTED)).unwrap_or_default();
    let mount = mount_of(&mounted, &resolve(folder)).filter(|mount| mount.is_drive);
    let Some((Mount { point, .. }, file)) = mount.zip(state_file()) else { return };
    if read_table(&file).is_some_and(|known| known.lines().any(|line| line == point)) {
        return;
    }
    let append = || {
        file.parent().map_or(Ok(()), std::fs::create_dir_all)?;
        let mut file = std::fs::OpenOptions::new().create(true).append(true).open(&file)?;
        file.write_all(format!("{point}\n").as_bytes())
    };
    if let Err(error) = append() {
        tracing::debug!(%error, "cannot record a mount point");
    }
}

#[cfg(test)]
mod tests {
    use std::path::{Path, PathBuf};

    use super::{find_unmounted, mount_of};

    const MOUNTED: &str = "20 1 8:1 / / rw shared:1 - ext4 /dev/sda1 rw
21 20 8:17 / /disks/my\\040disk rw shared:2 - ext4 /dev/sdb1 rw
22 20 8:33 / /disks/absent/inner rw - xfs /dev/sdc1 rw
23 20 8:1 /srv/volume /volume rw - ext4 /dev/sda1 rw
24 20 0:30 / /memory rw - tmpfs tmpfs rw";
    const FSTAB: &str = "/dev/sda1 / ext4 defaults 0 1
# /dev/sde1 /disks/former ext4 defaults 0 2
/dev/sdb1 /disks/my\\040disk ext4 defaults 0 2
/dev/sdd1\t/disks/absent/ ext4 noauto 0 2
/dev/sda2 none swap sw 0 0";

    #[test]
    fn only_a_listed_mount_point_without_a_mount_is_reported() {
        for (path, expected) in [
            ("/disks/absent", Some("/disks/absent")),
            ("/disks/absent/backups", Some("/disks/absent")),
            ("/disks/absent/inner/backups", None),
            ("/disks/absent-too", None),
            ("/disks/my disk/backups", None),
            ("/disks/former", None),
        ] {
            let found = find_unmounted(MOUNTED, (FSTAB, 1), Path::new(path));
            assert_eq!(found, expected.map(PathBuf::from), "{path}");
        }
    }

    #[test]
    fn only_a_drive_of_its_own_is_remembered() {
        let is_drive = |path| mount_of(MOUNTED, Path::new(path)).unwrap().is_drive;
        let paths = ["/disks/my disk/a", "/disks/a", "/volume/a", "/memory/a"];
        assert_eq!(paths.map(is_drive), [true, false, false, false]);
    }
}
