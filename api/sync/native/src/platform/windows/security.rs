//! Access control lists on Windows.
#![expect(unsafe_code, reason = "the standard library has no security descriptors")]

use std::ffi::c_void;
use std::fs::File;
use std::io;
use std::os::windows::io::{AsRawHandle, FromRawHandle, OwnedHandle};
use std::path::Path;
use std::ptr::null_mut;

use windows_sys::Win32::Foundation::{
    GENERIC_READ, GENERIC_WRITE, INVALID_HANDLE_VALUE, LocalFree,
};
use windows_sys::Win32::Security::Authorization::{
    ConvertSecurityDescriptorToStringSecurityDescriptorW, ConvertSidToStringSidW,
    ConvertStringSecurityDescriptorToSecurityDescriptorW, SDDL_REVISION_1,
};
use windows_sys::Win32::Security::{
    DACL_SECURITY_INFORMATION, GetFileSecurityW, GetKernelObjectSecurity,
    GetSecurityDescriptorControl, GetTokenInformation, OWNER_SECURITY_INFORMATION,
    SE_DACL_AUTO_INHERIT_REQ, SE_DACL_AUTO_INHERITED, SECURITY_ATTRIBUTES, SetFileSecurityW,
    SetSecurityDescriptorControl, TOKEN_QUERY, TOKEN_USER, TokenUser,
};
use windows_sys::Win32::Storage::FileSystem::{
    CREATE_NEW, CreateDirectoryW, CreateFileW, FILE_ATTRIBUTE_NORMAL, FILE_SHARE_DELETE,
    FILE_SHARE_READ, FILE_SHARE_WRITE, OPEN_ALWAYS,
};
use windows_sys::Win32::System::Threading::{GetCurrentProcess, OpenProcessToken};

use super::{check, verbatim};

/// NTFS limits a security descriptor to this size.
const DESCRIPTOR_BYTES_MAX: u32 = 64 << 10;

/// Memory that Windows allocated for a result.
struct Allocation(*mut c_void);

impl Drop for Allocation {
    fn drop(&mut self) {
        // SAFETY: the pointer is null or comes from `LocalAlloc`, and is not used again.
        unsafe { LocalFree(self.0) };
    }
}

/// Returns the SID of this process's user, such as `S-1-5-21-…`.
pub(crate) fn user_sid() -> io::Result<String> {
    // A `TOKEN_USER` is followed by its SID, which has at most 68 bytes.
    let (mut token, mut user, mut len, mut text) = (null_mut(), [0_u64; 16], 0, null_mut());
    let (size, user) = (size_of_val(&user) as u32, user.as_mut_ptr().cast::<c_void>());
    // SAFETY: `user` is aligned and has `size` bytes. Each result is read only after its call has
    // succeeded, and `text` then ends with a NUL.
    unsafe {
        check(OpenProcessToken(GetCurrentProcess(), TOKEN_QUERY, &mut token))?;
        let token = OwnedHandle::from_raw_handle(token);
        check(GetTokenInformation(token.as_raw_handle(), TokenUser, user, size, &mut len))?;
        check(ConvertSidToStringSidW((*user.cast::<TOKEN_USER>()).User.Sid, &mut text))?;
        let _allocation = Allocation(text.cast());
        let units = (0..).map(|at| *text.add(at)).take_while(|unit| *unit != 0);
        Ok(String::from_utf16_lossy(&units.collect::<Vec<_>>()))
    }
}

/// Converts SDDL to a security descriptor.
fn parse(text: &str) -> io::Result<Allocation> {
    let text = Vec::from_iter(text.encode_utf16().chain([0]));
    let mut descriptor = Allocation(null_mut());
    // SAFETY: `text` ends with a NUL, and the last argument is optional.
    check(unsafe {
        ConvertStringSecurityDescriptorToSecurityDescriptorW(
            text.as_ptr(),
            SDDL_REVISION_1,
            &mut descriptor.0,
            null_mut(),
        )
    })?;
    Ok(descriptor)
}

/// Gives one item the ACL that `text` has in SDDL. The items in it keep theirs.
pub(crate) fn set_acl(path: &Path, text: &str) -> io::Result<()> {
    let (path, descriptor) = (verbatim(path)?, parse(text)?);
    // SAFETY: `path` ends with a NUL, and the descriptor outlives the call.
    check(unsafe { SetFileSecurityW(path.as_ptr(), DACL_SECURITY_INFORMATION, descriptor.0) })
}

/// Calls `create` with an ACL that admits only this user and the system, and inherits nothing.
/// `flags` are those of its entries, in SDDL.
fn with_private_acl<T>(
    flags: &str,
    create: impl FnOnce(&SECURITY_ATTRIBUTES) -> io::Result<T>,
) -> io::Result<T> {
    let descriptor = parse(&format!("D:P(A;{flags};FA;;;{})(A;{flags};FA;;;SY)", user_sid()?))?;
    create(&SECURITY_ATTRIBUTES {
        nLength: size_of::<SECURITY_ATTRIBUTES>() as u32,
        lpSecurityDescriptor: descriptor.0,
        bInheritHandle: 0,
    })
}

/// Opens a file for reading and writing. A file that this creates is private from the start.
pub(crate) fn open_private(path: &Path, must_be_new: bool) -> io::Result<File> {
    let (path, access) = (verbatim(path)?, GENERIC_READ | GENERIC_WRITE);
    let share = FILE_SHARE_READ | FILE_SHARE_WRITE | FILE_SHARE_DELETE;
    let (mode, flags) = (if must_be_new { CREATE_NEW } else { OPEN_ALWAYS }, FILE_ATTRIBUTE_NORMAL);
    // SAFETY: `path` ends with a NUL, and a valid handle has no other owner.
    with_private_acl("", |acl| unsafe {
        let handle = CreateFileW(path.as_ptr(), access, share, acl, mode, flags, null_mut());
        check((handle != INVALID_HANDLE_VALUE).into()).map(|()| File::from_raw_handle(handle))
    })
}

/// Creates a private folder, and any missing above it. New files in it inherit its ACL.
pub(crate) fn make_private_folder(path: &Path) -> io::Result<()> {
    let is_missing = |folder: &&Path| folder.file_name().is_some() && !folder.is_dir();
    for folder in Vec::from_iter(path.ancestors().take_while(is_missing)).into_iter().rev() {
        let wide = verbatim(folder)?;
        // SAFETY: `wide` ends with a NUL.
        with_private_acl("OICI", |acl| check(unsafe { CreateDirectoryW(wide.as_ptr(), acl) }))
            .or_else(|error| if folder.is_dir() { Ok(()) } else { Err(error) })?;
    }
    Ok(())
}

/// Copies a file's ACL entry for entry. `SetSecurityInfo` would inherit from the folder again,
/// which opens up a file that was moved there from a restricted one.
pub(super) fn copy_acl(from: &Path, to: &Path) -> io::Result<()> {
    let (from, to, part) = (verbatim(from)?, verbatim(to)?, DACL_SECURITY_INFORMATION);
    let mut buffer = vec![0_u64; DESCRIPTOR_BYTES_MAX as usize / size_of::<u64>()];
    let (descriptor, mut len, mut control, mut revision) = (buffer.as_mut_ptr().cast(), 0, 0, 0);
    // SAFETY: both paths end with a NUL. The buffer is aligned, has the stated size, and holds a
    // descriptor once the first call has succeeded.
    unsafe {
        check(GetFileSecurityW(from.as_ptr(), part, descriptor, DESCRIPTOR_BYTES_MAX, &mut len))?;
        check(GetSecurityDescriptorControl(descriptor, &mut control, &mut revision))?;
        if control & SE_DACL_AUTO_INHERITED != 0 {
            // Windows keeps that flag only together with this one.
            let request = SE_DACL_AUTO_INHERIT_REQ;
            check(SetSecurityDescriptorControl(descriptor, request, request))?;
        }
        check(SetFileSecurityW(to.as_ptr(), part, descriptor))
    }
}

/// Returns the owner and the ACL of an open file in SDDL.
pub(crate) fn security_text(file: &File) -> io::Result<String> {
    let (handle, parts) =
        (file.as_raw_handle(), OWNER_SECURITY_INFORMATION | DACL_SECURITY_INFORMATION);
    let mut buffer = vec![0_u64; DESCRIPTOR_BYTES_MAX as usize / size_of::<u64>()];
    let (descriptor, mut len, mut text) = (buffer.as_mut_ptr().cast(), 0, null_mut());
    // SAFETY: the buffer is aligned, has the stated size, and holds a descriptor once the first
    // call has succeeded. After the second, `text` ends with a NUL.
    unsafe {
        check(GetKernelObjectSecurity(handle, parts, descriptor, DESCRIPTOR_BYTES_MAX, &mut len))?;
        check(ConvertSecurityDescriptorToStringSecurityDescriptorW(
            descriptor,
            SDDL_REVISION_1,
            parts,
            &mut text,
            null_mut(),
        ))?;
        let _allocation = Allocation(text.cast());
        let units = (0..).map(|at| *text.add(at)).take_while(|unit| *unit != 0);
        Ok(String::from_utf16_lossy(&units.collect::<Vec<_>>()))
    }
}
