//! Finds out whether a process has a file open for writing.

pub(super) use system::exist;
#[cfg(target_os = "macos")]
pub(super) use system::were_listed;

#[cfg(target_os = "linux")]
#[expect(clippy::disallowed_methods, reason = "the user's files are not on a node's drive")]
mod system {
    use std::ffi::c_int;
    use std::os::fd::AsRawFd;
    use std::os::unix::fs::MetadataExt;
    use std::path::Path;
    use std::{fs, io};

    use rustix::fs::{Mode, OFlags};
    use rustix::process::Signal;

    /// From `fcntl.h`.
    const F_SETSIG: c_int = 10;
    const F_SETLEASE: c_int = 1024;
    const F_RDLCK: c_int = 0;
    const F_UNLCK: c_int = 2;
    /// NFS, CIFS and SMB2 also refuse a lease if their server has not granted one.
    const REMOTE: [u64; 3] = [0x6969, 0xFF53_4D42, 0xFE53_4D42];

    pub(crate) fn exist(path: &Path) -> bool {
        by_lease(path).or_else(|| by_descriptors(path)).unwrap_or(false)
    }

    /// The kernel refuses a read lease exactly if there is a writer. Only the owner may ask.
    #[expect(unsafe_code, reason = "neither the standard library nor rustix has leases")]
    fn by_lease(path: &Path) -> Option<bool> {
        unsafe extern "C" {
            fn fcntl(fd: c_int, command: c_int, ...) -> c_int;
        }
        let flags = OFlags::RDONLY | OFlags::NONBLOCK | OFlags::NOFOLLOW | OFlags::CLOEXEC;
        let file = rustix::fs::open(path, flags, Mode::empty()).ok()?;
        // SAFETY: the descriptor is open, and both commands take one integer.
        let set = |command, value: c_int| unsafe { fcntl(file.as_raw_fd(), command, value) } == 0;
        // A writer that arrives during the lease raises a signal, and SIGIO would end this process.
        if set(F_SETSIG, Signal::URG.as_raw()) && set(F_SETLEASE, F_RDLCK) {
            set(F_SETLEASE, F_UNLCK);
            return Some(false);
        }
        let is_refused = io::Error::last_os_error().kind() == io::ErrorKind::WouldBlock;
        let kind = rustix::fs::fstatfs(&file).ok()?.f_type as u64 & 0xFFFF_FFFF;
        (is_refused && !REMOTE.contains(&kind)).then_some(true)
    }

    /// Searches this user's processes. The mode of a descriptor's link shows how it was opened.
    fn by_descriptors(path: &Path) -> Option<bool> {
        let path = fs::canonicalize(path).ok()?;
        let processes = fs::read_dir("/proc").ok()?.flatten();
        let tables = processes.filter_map(|process| fs::read_dir(process.path().join("fd")).ok());
        Some(tables.flat_map(|table| table.map_while(Result::ok)).any(|link| {
            fs::read_link(link.path()).is_ok_and(|target| target == path)
                && link.metadata().is_ok_and(|link| link.mode() & 0o200 != 0)
        }))
    }

    #[test]
    fn both_methods_find_a_writer_and_ignore_a_reader() {
        let folder = tempfile::tempdir().unwrap();
        let (written, read) = (folder.path().join("written"), folder.path().join("read"));
        let _writer = fs::File::create(&written).unwrap();
        let _reader =
            rustix::fs::open(&read, OFlags::CREATE | OFlags::CLOEXEC, Mode::RWXU).unwrap();
        assert_eq!((exist(&written), by_descriptors(&written)), (true, Some(true)));
        assert_eq!((exist(&read), by_descriptors(&read)), (false, Some(false)));
    }
}

#[cfg(target_os = "macos")]
#[expect(unsafe_code, reason = "neither the standard library nor rustix has libproc")]
mod system {
    use std::collections::BTreeSet;
    use std::ffi::{CString, c_char, c_int, c_void};
    use std::os::unix::ffi::OsStrExt;
    use std::os::unix::fs::MetadataExt;
    use std::path::Path;
    use std::sync::{Mutex, PoisonError};
    use std::time::{Duration, Instant};

    /// From `libproc.h`, `sys/proc_info.h` and `sys/fcntl.h`.
    const PROC_ALL_PIDS: u32 = 1;
    const EXCLUDE_EVTONLY: u32 = 2;
    const PROC_PIDLISTFDS: c_int = 1;
    const PROC_PIDFDVNODEINFO: c_int = 1;
    const PROX_FDTYPE_VNODE: c_int = 1;
    const FWRITE: u32 = 2;
    const PROCESSES_MAX: usize = 8_192;
    const DESCRIPTORS_MAX: usize = 16_384;
    const LIST_AGE_MAX: Duration = Duration::from_secs(1);

    /// Devices and inodes.
    type Files = BTreeSet<(u32, u64)>;

    /// `struct vnode_fdinfo`.
    #[derive(Default)]
    #[repr(C)]
    struct Descriptor {
        open_flags: u32,
        _file: [u32; 5],
        device: u32,
        _mode_and_links: u32,
        inode: u64,
        _rest: [u64; 17],
    }

    unsafe extern "C" {
        fn proc_listpids(kind: u32, of: u32, out: *mut c_void, size: c_int) -> c_int;
        fn proc_listpidspath(
            kind: u32,
            of: u32,
            path: *const c_char,
            flags: u32,
            out: *mut c_void,
            size: c_int,
        ) -> c_int;
        fn proc_pidinfo(pid: c_int, kind: c_int, arg: u64, out: *mut c_void, size: c_int) -> c_int;
        fn proc_pidfdinfo(
            pid: c_int,
            fd: c_int,
            kind: c_int,
            out: *mut c_void,
            size: c_int,
        ) -> c_int;
    }

    /// Returns what `call` writes to a buffer, whose address and size in bytes it gets.
    fn query<T: Default>(max: usize, call: impl Fn(*mut c_void, c_int) -> c_int) -> Vec<T> {
        let mut items: Vec<T> = std::iter::repeat_with(T::default).take(max).collect();
        let bytes = call(items.as_mut_ptr().cast(), (max * size_of::<T>()) as c_int);
        items.truncate(usize::try_from(bytes).unwrap_or(0) / size_of::<T>());
        items
    }

    /// Searches this user's processes.
    pub(crate) fn exist(path: &Path) -> bool {
        let name = CString::new(path.as_os_str().as_bytes());
        let (Ok(name), Ok(file)) = (name, std::fs::symlink_metadata(path)) else { return false };
        // SAFETY: the name ends with a NUL, and the call writes at most `size` bytes of integers.
        let pids = query(PROCESSES_MAX, |out, size| unsafe {
            proc_listpidspath(PROC_ALL_PIDS, 0, name.as_ptr(), EXCLUDE_EVTONLY, out, size)
        });
        written_by(&pids).contains(&(file.dev() as u32, file.ino()))
    }

    /// Returns whether a recent list of all open files has a writer for this one. Each call of
    /// [`exist`] examines every process.
    #[expect(clippy::disallowed_methods, reason = "the client is not a node")]
    pub(crate) fn were_listed(path: &Path) -> bool {
        static LIST: Mutex<Option<(Files, Instant)>> = Mutex::new(None);
        let Ok(file) = std::fs::symlink_metadata(path) else { return false };
        let mut list = LIST.lock().unwrap_or_else(PoisonError::into_inner);
        list.take_if(|(_, made)| made.elapsed() > LIST_AGE_MAX);
        // SAFETY: the call writes at most `size` bytes of integers.
        let all = |out, size| unsafe { proc_listpids(PROC_ALL_PIDS, 0, out, size) };
        let (files, _) =
            list.get_or_insert_with(|| (written_by(&query(PROCESSES_MAX, all)), Instant::now()));
        files.contains(&(file.dev() as u32, file.ino()))
    }

    fn written_by(pids: &[c_int]) -> Files {
        let mut files = Files::new();
        for &pid in pids {
            // SAFETY: the call writes at most `size` bytes of integers.
            let list = |out, size| unsafe { proc_pidinfo(pid, PROC_PIDLISTFDS, 0, out, size) };
            let descriptors = query::<[c_int; 2]>(DESCRIPTORS_MAX, list).into_iter();
            for [fd, _] in descriptors.filter(|[_, kind]| *kind == PROX_FDTYPE_VNODE) {
                // SAFETY: as above.
                let found = query::<Descriptor>(1, |out, size| unsafe {
                    proc_pidfdinfo(pid, fd, PROC_PIDFDVNODEINFO, out, size)
                });
                let written = found.iter().filter(|it| it.open_flags & FWRITE != 0);
                files.extend(written.map(|it| (it.device, it.inode)));
            }
        }
        files
    }
}

#[cfg(windows)]
mod system {
    use std::fs::File;
    use std::os::windows::fs::OpenOptionsExt;
    use std::path::Path;

    use windows_sys::Win32::Foundation::ERROR_SHARING_VIOLATION;
    use windows_sys::Win32::Storage::FileSystem::{FILE_SHARE_DELETE, FILE_SHARE_READ};

    /// A reader that allows no other readers counts too.
    pub(crate) fn exist(path: &Path) -> bool {
        let sharing = FILE_SHARE_READ | FILE_SHARE_DELETE;
        let opened = File::options().read(true).share_mode(sharing).open(path);
        opened.is_err_and(|error| error.raw_os_error() == Some(ERROR_SHARING_VIOLATION as i32))
    }
}
