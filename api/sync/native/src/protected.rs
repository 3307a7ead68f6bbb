//! Reads a file that no other ordinary user can have written.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

/// Returns `None` unless only administrators and this user can change the file. Its folders need no
/// check: a file that another user puts in its place has that user as its owner.
pub fn read_protected(path: &Path, bytes_max: u64) -> io::Result<Option<Vec<u8>>> {
    // Opening a named pipe would block.
    if !path.metadata()?.is_file() {
        return Err(io::Error::other("it is not a file"));
    }
    let file = File::options().read(true).open(path)?;
    if !is_protected(&file)? {
        return Ok(None);
    }
    let mut bytes = Vec::new();
    if file.take(bytes_max + 1).read_to_end(&mut bytes)? as u64 > bytes_max {
        return Err(io::Error::other("it is too large"));
    }
    Ok(Some(bytes))
}

/// With a POSIX ACL, the group's bits are the most that any named user or group may do.
#[cfg(unix)]
fn is_protected(file: &File) -> io::Result<bool> {
    use std::os::unix::fs::MetadataExt;
    let metadata = file.metadata()?;
    let owners = [0, rustix::process::geteuid().as_raw()];
    Ok(owners.contains(&metadata.uid()) && metadata.mode() & 0o022 == 0)
}

#[cfg(windows)]
fn is_protected(file: &File) -> io::Result<bool> {
    use crate::platform::{security_text, user_sid};
    Ok(admits_only_administrators(&security_text(file)?, &user_sid()?))
}

/// Checks the owner and ACL of a security descriptor in SDDL. Unknown rights count as writing.
#[cfg(any(windows, test))]
fn admits_only_administrators(descriptor: &str, user: &str) -> bool {
    /// The system, the administrators of the computer, domain and forest, and the file's owner.
    const TRUSTED: [&str; 7] = ["SY", "BA", "LA", "DA", "EA", "OW", "CO"];
    const READ_RIGHTS: [&str; 9] = ["FR", "FX", "GR", "GX", "RC", "CC", "SW", "WP", "LO"];
    /// The same rights as bits, and `SYNCHRONIZE`.
    const READ_MASK: u32 = 0xa012_00a9;

    let is_trusted = |sid: &str| sid == user || TRUSTED.contains(&sid);
    let only_reads = |rights: &str| match rights.strip_prefix("0x") {
        Some(hex) => u32::from_str_radix(hex, 16).is_ok_and(|mask| mask & !READ_MASK == 0),
        None => rights.as_bytes().chunks(2).all(|it| READ_RIGHTS.map(str::as_bytes).contains(&it)),
    };
    let is_harmless = |entry: &str| match Vec::from_iter(entry.split([';', ')']))[..] {
        [kind, _, rights, _, _, sid, ..] => kind == "D" || is_trusted(sid) || only_reads(rights),
        _ => false,
    };
    let parts = descriptor.strip_prefix("O:").and_then(|rest| rest.split_once("D:"));
    parts.is_some_and(|(owner, acl)| {
        let has_acl = !acl.contains("NO_ACCESS_CONTROL");
        is_trusted(owner) && has_acl && acl.split('(').skip(1).all(is_harmless)
    })
}

#[cfg(test)]
mod tests {
    use super::admits_only_administrators;

    #[test]
    fn on_windows_other_users_may_only_read() {
        let inherited = "D:AI(A;ID;FA;;;SY)(A;ID;FA;;;BA)(A;ID;0x1200a9;;;BU)";
        for (owner, more, is_protected) in [
            ("BA", "", true),
            ("S-1-5-21-7", "(A;;FA;;;S-1-5-21-7)(D;;FW;;;WD)(A;;FRFX;;;AU)", true),
            ("S-1-5-21-8", "", false),
            ("BA", "(A;;0x1301bf;;;AU)", false),
            ("SY", "(A;;FRWD;;;S-1-5-21-8)", false),
            ("BA", "(A;;FA)", false),
        ] {
            let text = format!("O:{owner}{inherited}{more}");
            assert_eq!(admits_only_administrators(&text, "S-1-5-21-7"), is_protected, "{text}");
        }
        for text in ["O:BAD:NO_ACCESS_CONTROL", "O:BA", ""] {
            assert!(!admits_only_administrators(text, "S-1-5-21-7"), "{text}");
        }
    }
}
