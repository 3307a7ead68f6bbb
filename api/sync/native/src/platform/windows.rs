//! File identity, durability and renaming on Windows.

mod security;

use std::fs::{self, DirEntry, File, Metadata};
use std::io;
use std::os::windows::ffi::OsStrExt;
use std::os::windows::fs::{FileExt, MetadataExt, OpenOptionsExt};
use std::os::windows::io::AsRawHandle;
use std::path::Path;
use std::ptr::null_mut;
use std::sync::LazyLock;

use api_sync_core::Inode;
use winapi_util::file::information;
use windows_sys::Win32::Foundation::{
    ERROR_INVALID_FUNCTION, ERROR_NOT_SUPPORTED, ERROR_SHARING_VIOLATION,
};
use windows_sys::Win32::Storage::FileSystem::{
    FILE_ADD_FILE, FILE_BASIC_INFO, FILE_FLAG_BACKUP_SEMANTICS, FILE_FLAG_OPEN_REPARSE_POINT,
    FILE_READ_ATTRIBUTES, FILE_WRITE_ATTRIBUTES, FileBasicInfo, GetDiskFreeSpaceExW,
    GetFileInformationByHandleEx, MOVEFILE_WRITE_THROUGH, MoveFileExW, READ_CONTROL,
};
use windows_sys::Win32::System::LibraryLoader::{GetModuleHandleA, GetProcAddress};
use windows_sys::s;

pub(crate) use self::security::{
    make_private_folder, open_private, security_text, set_acl, user_sid,
};
use super::Details;

/// Windows counts units of 100 nanoseconds since 1601.
const TICKS_UNTIL_1970: i64 = 116_444_736_000_000_000;

/// Wine reports the modification time as the creation time, so each edit would make a new item.
#[expect(unsafe_code, reason = "Wine is recognized by a function that it exports")]
static IS_WINE: LazyLock<bool> = LazyLock::new(|| {
    // SAFETY: both names end with a NUL, and every process has this module.
    unsafe { GetProcAddress(GetModuleHandleA(s!("ntdll.dll")), s!("wine_get_version")) }.is_some()
});

/// Converts the result of a call that returns zero if it fails.
fn check(result: i32) -> io::Result<()> {
    if result == 0 { Err(io::Error::last_os_error()) } else { Ok(()) }
}

/// Opens a file or folder without following a link. Access to attributes alone is granted even
/// while another program has the file open exclusively.
fn open_attributes(path: &Path, access: u32) -> io::Result<File> {
    let flags = FILE_FLAG_BACKUP_SEMANTICS | FILE_FLAG_OPEN_REPARSE_POINT;
    File::options().access_mode(access).custom_flags(flags).open(path)
}

/// Returns the details of what is at a path, given its metadata.
pub(crate) fn inspect_path(path: &Path, metadata: &Metadata) -> Details {
    let file = open_attributes(path, FILE_READ_ATTRIBUTES);
    file.map(|file| inspect_file(&file, metadata)).unwrap_or_default()
}

/// Returns the details of an open file. The file index stays the same when a file is renamed.
pub(crate) fn inspect_file(file: &File, metadata: &Metadata) -> Details {
    let information = information(file).ok();
    let links = information.as_ref().map_or(1, |information| information.number_of_links());
    // ReFS reports all ones for an id that does not fit 64 bits.
    let index = information.map(|information| information.file_index());
    let number = index.filter(|index| *index != u64::MAX).unwrap_or(0);
    let born = nanos(metadata.creation_time().cast_signed()).filter(|_| !*IS_WINE).unwrap_or(0);
    Details { inode: Inode { number, born }, changed: change_time(file), links, executable: false }
}

/// Converts a file time to nanoseconds since 1970. A time that a volume does not keep is zero.
fn nanos(ticks: i64) -> Option<i64> {
    ticks.checked_sub(TICKS_UNTIL_1970).filter(|since| *since > 0)?.checked_mul(100)
}

#[expect(unsafe_code, reason = "the standard library's `change_time` is unstable")]
fn change_time(file: &File) -> Option<i64> {
    let (mut times, size) = (FILE_BASIC_INFO::default(), size_of::<FILE_BASIC_INFO>() as u32);
    let (handle, buffer) = (file.as_raw_handle(), (&raw mut times).cast());
    // SAFETY: the handle is open, and the buffer has the type and size of the requested class.
    check(unsafe { GetFileInformationByHandleEx(handle, FileBasicInfo, buffer, size) }).ok()?;
    nanos(times.ChangeTime)
}

/// Makes a file durable. It must be open for writing.
pub(crate) fn sync_file(file: &File) -> io::Result<()> {
    file.sync_all()
}

/// Makes the names in a folder durable, unless its volume or another program prevents that.
pub(crate) fn sync_folder(path: &Path) -> io::Result<()> {
    match open_attributes(path, FILE_ADD_FILE).and_then(|folder| folder.sync_all()) {
        Err(error) if error.raw_os_error() == Some(ERROR_SHARING_VIOLATION as i32) => Ok(()),
        other => where_supported(other),
    }
}

/// Ignores the errors with which a volume says that it lacks a feature.
fn where_supported(result: io::Result<()>) -> io::Result<()> {
    result.or_else(|error| if is_unsupported(&error) { Ok(()) } else { Err(error) })
}

pub(crate) fn is_unsupported(error: &io::Error) -> bool {
    let code = error.raw_os_error().map(i32::cast_unsigned);
    matches!(code, Some(ERROR_INVALID_FUNCTION | ERROR_NOT_SUPPORTED))
}

/// Gives a file the ACL of another, on a volume that has ACLs.
pub(crate) fn copy_acl(from: &Path, to: &Path) -> io::Result<()> {
    where_supported(security::copy_acl(from, to))
}

/// Returns the owner and the ACL of a folder in SDDL. The text is empty on a volume without ACLs.
pub(crate) fn folder_security_text(folder: &Path) -> io::Result<String> {
    match security_text(&open_attributes(folder, READ_CONTROL)?) {
        Err(error) if is_unsupported(&error) => Ok(String::new()),
        other => other,
    }
}

/// Returns an entry's metadata without following a link. NTFS updates the copy in the directory
/// lazily, so it is read from the file.
pub(crate) fn entry_metadata(entry: &DirEntry) -> io::Result<Metadata> {
    fs::symlink_metadata(entry.path())
}

/// Returns the serial number of a folder's volume.
pub(crate) fn volume(folder: &Path) -> io::Result<u64> {
    Ok(information(open_attributes(folder, FILE_READ_ATTRIBUTES)?)?.volume_serial_number())
}

/// Returns the bytes that this user may still write in a folder.
#[expect(unsafe_code, reason = "the standard library does not report free space")]
pub(crate) fn free_bytes(folder: &Path) -> io::Result<u64> {
    // A network path must end with a separator.
    let folder = format!("{}\\\0", folder.to_string_lossy().trim_end_matches('\\'));
    let (folder, mut free) = (Vec::from_iter(folder.encode_utf16()), 0);
    // SAFETY: the path ends with a NUL, and the other two results are optional.
    check(unsafe { GetDiskFreeSpaceExW(folder.as_ptr(), &mut free, null_mut(), null_mut()) })?;
    Ok(free)
}

/// Opens a file to set its times.
pub(crate) fn open_for_times(path: &Path) -> io::Result<File> {
    open_attributes(path, FILE_WRITE_ATTRIBUTES)
}

pub(crate) fn read_at(file: &File, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
    file.seek_read(buffer, offset)
}

pub(crate) fn set_executable(_path: &Path, _executable: bool) -> io::Result<()> {
    Ok(())
}

pub(crate) fn make_private(_path: &Path) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

pub(crate) fn exchange(_a: &Path, _b: &Path) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

/// Renames onto a name that was free a moment ago. Fails if it is taken by now.
#[expect(unsafe_code, reason = "the standard rename always replaces, and does not write through")]
pub(crate) fn rename_to_free(from: &Path, to: &Path) -> io::Result<()> {
    let (from, to) = (verbatim(from)?, verbatim(to)?);
    // SAFETY: both buffers end with a NUL and outlive the call, which only reads them.
    check(unsafe { MoveFileExW(from.as_ptr(), to.as_ptr(), MOVEFILE_WRITE_THROUGH) })
}

/// Returns a path as NUL-terminated UTF-16, in the form that may exceed 260 characters.
fn verbatim(path: &Path) -> io::Result<Vec<u16>> {
    let path = std::path::absolute(path)?;
    let (folder, name) = path.parent().zip(path.file_name()).ok_or(io::ErrorKind::InvalidInput)?;
    Ok(fs::canonicalize(folder)?.join(name).as_os_str().encode_wide().chain([0]).collect())
}

pub(crate) fn host_name() -> Option<String> {
    std::env::var("COMPUTERNAME").ok()
}
