//! Login items in the registry's `Run` key, and the process that runs one without a console.
//!
//! That process owns the mutex `NAME-running`, and ends when the event `NAME-stop` is set.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::io;
use std::os::windows::ffi::OsStrExt;
use std::os::windows::io::{AsRawHandle, HandleOrNull, OwnedHandle};
use std::os::windows::process::CommandExt;
use std::path::Path;
use std::process::{Child, Stdio};
use std::ptr::{null, null_mut};

use api_language::message;
use windows_sys::Win32::Foundation::{ERROR_FILE_NOT_FOUND, WAIT_ABANDONED_0, WAIT_TIMEOUT};
use windows_sys::Win32::System::Registry::{
    HKEY_CURRENT_USER, REG_SZ, RRF_RT_REG_SZ, RegDeleteKeyValueW, RegGetValueW, RegSetKeyValueW,
};
use windows_sys::Win32::System::Threading::{
    CREATE_NO_WINDOW, CreateEventW, CreateMutexW, INFINITE, ReleaseMutex, SetEvent,
    WaitForMultipleObjects,
};
use windows_sys::Win32::UI::Shell::ShellExecuteW;
use windows_sys::core::{PCWSTR, w};

use crate::autostart::item::LoginItem;
use crate::failure::{Exit, Failure};

pub(super) const RUN_FLAG: &str = "--login-item";
/// The installer uses this flag.
pub(super) const STOP_FLAG: &str = "--stop-login-item";
const RUN_KEY: PCWSTR = w!(r"Software\Microsoft\Windows\CurrentVersion\Run");
/// The documented limit of a value in the `Run` key. A sync's arguments are therefore in a file.
const COMMAND_CHARS_MAX: usize = 260;
const RESTART_MS: u32 = 60_000;
const STOP_MS: u32 = 10_000;

fn wide(text: impl AsRef<OsStr>) -> Vec<u16> {
    text.as_ref().encode_wide().chain([0]).collect()
}

fn check_registry(status: u32) -> Result<(), Failure> {
    if status == 0 {
        return Ok(());
    }
    let error = io::Error::from_raw_os_error(status.cast_signed());
    Err(Failure::new(Exit::Failed, message!("cannot change what starts at login: {error}", error)))
}

#[expect(unsafe_code, reason = "the strings end in NUL, and no output is requested")]
pub(super) fn is_registered(name: &str) -> bool {
    let (name, user, none) = (wide(name), HKEY_CURRENT_USER, null_mut());
    unsafe {
        RegGetValueW(user, RUN_KEY, name.as_ptr(), RRF_RT_REG_SZ, none, none.cast(), none) == 0
    }
}

#[expect(unsafe_code, reason = "the strings end in NUL, and the size is that of the data")]
pub(super) fn register(name: &str, program: &Path, arguments: &str) -> Result<(), Failure> {
    let (name, line) = (wide(name), wide(format!("\"{}\" {arguments}", program.display())));
    if line.len() > COMMAND_CHARS_MAX {
        let text =
            message!("the path {path} is too long to start at login", path = program.display());
        return Err(Failure::new(Exit::Failed, text).hint("install ScaiDrive in another folder"));
    }
    let (data, size) = (line.as_ptr().cast(), size_of_val(line.as_slice()) as u32);
    check_registry(unsafe {
        RegSetKeyValueW(HKEY_CURRENT_USER, RUN_KEY, name.as_ptr(), REG_SZ, data, size)
    })
}

#[expect(unsafe_code, reason = "the strings end in NUL")]
pub(super) fn unregister(name: &str) -> Result<(), Failure> {
    let name = wide(name);
    match unsafe { RegDeleteKeyValueW(HKEY_CURRENT_USER, RUN_KEY, name.as_ptr()) } {
        ERROR_FILE_NOT_FOUND => Ok(()),
        status => check_registry(status),
    }
}

/// Has `program` run the item now and at every login.
#[expect(unsafe_code, reason = "the strings end in NUL")]
pub(super) fn start(name: &str, program: &Path) -> Result<(), Failure> {
    let arguments = format!("{RUN_FLAG} {name}");
    register(name, program, &arguments)?;
    let (file, arguments) = (wide(program), wide(arguments));
    // The working directory of a process cannot be renamed or deleted.
    let folder = wide(program.parent().unwrap_or(program));
    // A child of `Command` would inherit our output pipe, whose reader would then wait for ever.
    let result = unsafe {
        ShellExecuteW(null_mut(), null(), file.as_ptr(), arguments.as_ptr(), folder.as_ptr(), 0)
    };
    if result.addr() > 32 {
        return Ok(());
    }
    Err(Failure::file("running", program, &io::Error::last_os_error()))
}

/// Opens or creates an item's mutex and event.
#[expect(unsafe_code, reason = "the names end in NUL, and each new handle gets one owner")]
fn open_signals(name: &str) -> io::Result<(OwnedHandle, OwnedHandle)> {
    let own = |handle| {
        let handle = unsafe { HandleOrNull::from_raw_handle(handle) };
        OwnedHandle::try_from(handle).map_err(|_| io::Error::last_os_error())
    };
    let (running, stop) = (wide(format!("{name}-running")), wide(format!("{name}-stop")));
    let running = own(unsafe { CreateMutexW(null(), 0, running.as_ptr()) })?;
    Ok((running, own(unsafe { CreateEventW(null(), 0, 0, stop.as_ptr()) })?))
}

/// Returns the index of the first signalled object, or `None` after the timeout.
#[expect(unsafe_code, reason = "the handles are borrowed, and the count is theirs")]
fn wait(objects: &[&dyn AsRawHandle], timeout_ms: u32) -> io::Result<Option<u32>> {
    let handles: Vec<_> = objects.iter().map(|object| object.as_raw_handle()).collect();
    match unsafe { WaitForMultipleObjects(handles.len() as u32, handles.as_ptr(), 0, timeout_ms) } {
        WAIT_TIMEOUT => Ok(None),
        WAIT_ABANDONED_0 => Ok(Some(0)),
        index if (index as usize) < handles.len() => Ok(Some(index)),
        _ => Err(io::Error::last_os_error()),
    }
}

/// Ends an item's processes, if it has any, and waits for that.
#[expect(unsafe_code, reason = "both handles are open")]
pub(super) fn stop(name: &str) -> io::Result<()> {
    let (running, stop) = open_signals(name)?;
    unsafe { SetEvent(stop.as_raw_handle()) };
    wait(&[&running], STOP_MS)?.ok_or(io::ErrorKind::TimedOut)?;
    unsafe { ReleaseMutex(running.as_raw_handle()) };
    Ok(())
}

/// Runs an item's command until it succeeds or the item is stopped.
#[expect(unsafe_code, reason = "the handle is open")]
pub(super) fn supervise(item: &LoginItem) -> io::Result<()> {
    let (running, stop) = open_signals(&item.name)?;
    if wait(&[&running], 0)?.is_none() {
        return Ok(());
    }
    loop {
        let mut child = spawn(item)?;
        if wait(&[&stop, &child], INFINITE)? == Some(0) {
            child.kill()?;
            child.wait()?;
            break;
        }
        if child.wait()?.success() || wait(&[&stop], RESTART_MS)?.is_some() {
            break;
        }
    }
    unsafe { ReleaseMutex(running.as_raw_handle()) };
    Ok(())
}

#[expect(clippy::disallowed_methods, clippy::disallowed_types, reason = "not part of a node")]
fn spawn(item: &LoginItem) -> io::Result<Child> {
    let definition = fs::read_to_string(item.path())?;
    let mut words = definition.lines();
    let mut command = std::process::Command::new(words.next().ok_or(io::ErrorKind::InvalidData)?);
    let log = File::create(item.log())?;
    command.args(words).stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
    command.creation_flags(CREATE_NO_WINDOW).spawn()
}
