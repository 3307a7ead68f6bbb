//! `scaidrive-desktop --action ACTION PATH`, which any file manager's menu can run.

use std::io::{self, IsTerminal, Write};
use std::path::Path;
use std::process::Stdio;

use api_language::message;
use api_sync::control::Connection;
use node_world::World;

use crate::file_manager::menu::MenuAction;
#[cfg(windows)]
use crate::file_manager::windows::show_message;
use crate::model::{Problem, ProblemCode};
use crate::show;
#[cfg(not(windows))]
use crate::tray::show_error as show_message;

/// The programs that put their input on the clipboard. The first one that works is used.
const CLIPBOARD_COMMANDS: &[(&str, &[&str])] = if cfg!(windows) {
    &[("clip.exe", &[])]
} else if cfg!(target_os = "macos") {
    &[("pbcopy", &[])]
} else {
    &[("wl-copy", &[]), ("xclip", &["-selection", "clipboard"]), ("xsel", &["-ib"])]
};

/// Asks the running app for the item's URL, and opens or copies it.
pub(crate) fn perform(world: &World, action: MenuAction, path: &Path) -> Result<(), Problem> {
    let path = std::path::absolute(path).map_err(|error| Problem::file("open", path, &error))?;
    let stopped =
        || Problem::new(ProblemCode::Failed, "ScaiDrive is not running. Start it and try again.");
    let mut app = Connection::open(world)?.ok_or_else(stopped)?;
    let path: String = path.to_string_lossy().bytes().map(percent_encode).collect();
    let action = action.name();
    let target = app.call(&format!("GET /api/file-manager/target?action={action}&path={path}"))?;
    let url = target["url"].as_str().unwrap_or_default();
    let Some(confirmation) = target["confirmation"].as_str() else { return show::in_browser(url) };
    // A program that the desktop started may have no standard output.
    let _ = writeln!(io::stdout(), "{url}");
    if !CLIPBOARD_COMMANDS.iter().any(|(name, arguments)| copy(name, arguments, url).is_ok()) {
        let message = message!("Cannot copy the link {url} to the clipboard.", url);
        return Err(Problem::new(ProblemCode::Failed, message));
    }
    if io::stderr().is_terminal() {
        let _ = writeln!(io::stderr(), "{confirmation}");
    } else {
        show_message(confirmation);
    }
    Ok(())
}

fn percent_encode(byte: u8) -> String {
    if byte.is_ascii_alphanumeric() { char::from(byte).into() } else { format!("%{byte:02X}") }
}

#[expect(clippy::disallowed_types, reason = "the user's clipboard is not part of a node")]
fn copy(program: &str, arguments: &[&str], text: &str) -> io::Result<()> {
    let mut command = std::process::Command::new(program);
    command.args(arguments).stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
    #[cfg(windows)]
    std::os::windows::process::CommandExt::creation_flags(
        &mut command,
        windows_sys::Win32::System::Threading::CREATE_NO_WINDOW,
    );
    let mut child = command.spawn()?;
    let written = child.stdin.take().map_or(Ok(()), |mut input| input.write_all(text.as_bytes()));
    if child.wait()?.success() { written } else { Err(io::ErrorKind::Other.into()) }
}
