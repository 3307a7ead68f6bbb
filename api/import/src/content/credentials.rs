//! The file with each user's app password: lines of `LOGIN:PASSWORD`.

use std::collections::BTreeMap;
use std::path::Path;

use api_sync_engine::{Failure, Host};

/// Enough for 100,000 users.
const FILE_BYTES_MAX: usize = 16 << 20;

pub(super) fn read(host: &Host, path: &Path) -> Result<BTreeMap<String, String>, Failure> {
    let bytes = host
        .read_small(path, FILE_BYTES_MAX)
        .map_err(|error| Failure::file("reading the credentials file", path, &error))?;
    let parsed = bytes.ok_or_else(|| "it is larger than 16 MiB".to_owned());
    parsed.and_then(|bytes| parse(&bytes)).map_err(|problem| {
        Failure::usage(format!("cannot use the credentials file {}: {problem}", path.display()))
            .hint("write one LOGIN:APP-PASSWORD on each line")
    })
}

/// An error never quotes the file, because any part of it may be a password.
pub(super) fn parse(bytes: &[u8]) -> Result<BTreeMap<String, String>, String> {
    let text = api_charset::decode(bytes, None).ok_or("it is not text")?;
    let mut passwords = BTreeMap::new();
    for (number, line) in (1..).zip(text.lines()) {
        let line = line.trim_start_matches('\u{feff}').trim();
        if line.is_empty() || line.starts_with('#') {
            continue;
        }
        let Some((login, password)) = line.split_once([':', '\t']) else {
            return Err(format!("line {number} has no colon"));
        };
        // A script that fails for one user writes no password. Only that user's files fail.
        if !password.trim().is_empty() {
            // Of several, the last is the newest.
            passwords.insert(login.trim().to_owned(), password.trim().to_owned());
        }
    }
    if passwords.is_empty() {
        return Err("it has no password".to_owned());
    }
    Ok(passwords)
}
