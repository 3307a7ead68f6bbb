//! The message loop, notifications and console on Windows.

use std::error::Error;
use std::io::IsTerminal;
use std::ptr::null_mut;

use tray_icon::menu::ContextMenu;
use windows_sys::Win32::Foundation::{HWND, LPARAM, LRESULT, WPARAM};
use windows_sys::Win32::System::Console::{ATTACH_PARENT_PROCESS, AttachConsole};
use windows_sys::Win32::UI::Shell::{
    DefSubclassProc, NIF_INFO, NIIF_INFO, NIIF_WARNING, NIM_MODIFY, NIN_BALLOONUSERCLICK,
    NOTIFYICONDATAW, SetWindowSubclass, Shell_NotifyIconW,
};
use windows_sys::Win32::UI::WindowsAndMessaging::{
    DispatchMessageW, GetMessageW, GetSystemMetrics, MB_ICONERROR, MSG, MessageBoxW, PostMessageW,
    SM_CXSMICON, SetProcessDPIAware, WM_APP, WM_CANCELMODE, WM_CLOSE, WM_LBUTTONUP, WM_NULL,
    WM_RBUTTONUP,
};
use windows_sys::core::w;

use crate::handle::Handle;
use crate::tray::native::Tray;

/// The message that `tray-icon` has the taskbar send for events on the icon.
const ICON_EVENT: u32 = 6002;
/// `tray-icon` takes the icon's id from a private counter, which has only just started.
const ICON_ID_MAX: u32 = 8;
/// Messages from here on are registered by name, such as the one for a new taskbar.
const REGISTERED_MIN: u32 = 0xc000;
const SHOW_MENU: u32 = WM_APP;
const CLICKED: u32 = WM_APP + 1;
const QUIT: u32 = WM_APP + 2;

/// Shows the icon until the client stops. Without a desktop it returns at once.
pub(crate) fn run(handle: Handle) {
    if let Err(error) = run_loop(&handle) {
        tracing::warn!(%error, "cannot show the tray icon");
    }
}

#[expect(unsafe_code, reason = "the window belongs to this thread and lives as long as `tray`")]
fn run_loop(handle: &Handle) -> Result<(), Box<dyn Error>> {
    unsafe { SetProcessDPIAware() };
    let size = unsafe { GetSystemMetrics(SM_CXSMICON) }.clamp(16, 64) as u16;
    let mut tray = Tray::new(handle.clone(), size)?;
    let window = tray.icon.window_handle();
    unsafe { SetWindowSubclass(window, Some(intercept), 0, 0) };
    let address = window as isize;
    // An open menu would keep the loop from ending.
    tray.watch(move |is_last| {
        post(address as HWND, if is_last { WM_CANCELMODE } else { WM_NULL })
    })?;
    let mut message = MSG::default();
    while !tray.is_stopping() && unsafe { GetMessageW(&mut message, null_mut(), 0, 0) } > 0 {
        match (message.hwnd == window, message.message) {
            (true, SHOW_MENU) => _ = unsafe { tray.menu.show_context_menu_for_hwnd(address, None) },
            (true, CLICKED) => tray.on_click.perform(handle),
            (true, QUIT) => handle.quit(),
            _ => _ = unsafe { DispatchMessageW(&message) },
        }
        tray.refresh(|title, text, is_warning| notify(window, title, text, is_warning));
    }
    Ok(())
}

/// Passes events to the loop. `tray-icon` ignores clicks on a notification, and also those on the
/// icon where the taskbar does not report its position, as under Wine.
#[expect(unsafe_code, reason = "a window procedure, which passes on what the system gave it")]
unsafe extern "system" fn intercept(
    window: HWND,
    message: u32,
    first: WPARAM,
    second: LPARAM,
    _id: usize,
    _data: usize,
) -> LRESULT {
    match (message, second as u32) {
        (ICON_EVENT, WM_LBUTTONUP | WM_RBUTTONUP) => post(window, SHOW_MENU),
        (ICON_EVENT, NIN_BALLOONUSERCLICK) => post(window, CLICKED),
        (ICON_EVENT, _) => {}
        (WM_CLOSE, _) => post(window, QUIT),
        _ => {
            if message >= REGISTERED_MIN {
                post(window, WM_NULL);
            }
            return unsafe { DefSubclassProc(window, message, first, second) };
        }
    }
    0
}

#[expect(unsafe_code, reason = "the message has no data, and the system checks the handle")]
fn post(window: HWND, message: u32) {
    unsafe { PostMessageW(window, message, 0, 0) };
}

#[expect(unsafe_code, reason = "the structure has its size, and its strings end in NUL")]
fn notify(window: HWND, title: &str, text: &str, is_warning: bool) -> bool {
    let data = NOTIFYICONDATAW {
        cbSize: size_of::<NOTIFYICONDATAW>() as u32,
        hWnd: window,
        uFlags: NIF_INFO,
        dwInfoFlags: if is_warning { NIIF_WARNING } else { NIIF_INFO },
        szInfoTitle: wide(title),
        szInfo: wide(text),
        ..NOTIFYICONDATAW::default()
    };
    (0..=ICON_ID_MAX).any(
        |id| unsafe { Shell_NotifyIconW(NIM_MODIFY, &NOTIFYICONDATAW { uID: id, ..data }) } != 0,
    )
}

/// Shows why the client cannot start, unless the user can read it in a terminal.
#[expect(unsafe_code, reason = "the strings end in NUL")]
pub(crate) fn show_error(text: &str) {
    if !std::io::stderr().is_terminal() {
        let text = wide::<1024>(text);
        unsafe { MessageBoxW(null_mut(), text.as_ptr(), w!("ScaiDrive"), MB_ICONERROR) };
    }
}

/// Lets `--help` and errors reach the terminal that started the program, if there is one.
#[expect(unsafe_code, reason = "the call takes no pointer")]
pub(crate) fn attach_console() {
    unsafe { AttachConsole(ATTACH_PARENT_PROCESS) };
}

/// Returns as much of the text as fits before a final NUL.
fn wide<const N: usize>(text: &str) -> [u16; N] {
    let mut units = text.encode_utf16().take(N - 1);
    std::array::from_fn(|_| units.next().unwrap_or(0))
}
