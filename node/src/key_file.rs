//! Reads and creates files that hold an encryption key for the operator.
//!
//! A key file is never overwritten, and never created inside a data directory or a backup target.

use std::io::{self, Write};
use std::path::{Path, PathBuf};

use node_base::crypto::SecretKey;
use node_os::RealWorld;

use crate::failure::{Exit, Failure};
use crate::input::read_text;

pub(crate) const RECOVERY: &str =
    "ScaiDrive recovery key. It decrypts content and backups: keep it safe, away from the cluster.";

pub(crate) fn read(path: &Path) -> Result<SecretKey, Failure> {
    read_text(path)
        .and_then(|text| SecretKey::from_text(text.as_bytes()).map_err(|error| error.to_string()))
        .map_err(|reason| {
            Failure::new(Exit::Usage, format!("cannot use {} as a key: {reason}", path.display()))
        })
}

/// Saves a new key durably and reads it back. If the file exists, its key is returned instead, so
/// that a command can be repeated.
pub(crate) fn create(
    path: &Path,
    data_dirs: &[PathBuf],
    title: &str,
) -> Result<SecretKey, Failure> {
    check_outside(path, data_dirs).map_err(|problem| Failure::new(Exit::Usage, problem))?;
    if path.exists() {
        // Reading another device, such as standard output, could block.
        let key = match path.is_file() || path == Path::new("/dev/stdin") {
            true => read(path),
            false => Err(Failure::new(Exit::Usage, format!("{} is not a file", path.display()))),
        };
        return key.map_err(|failure| failure.hint("name a file that does not exist yet"));
    }
    let mut bytes = [0; 32];
    RealWorld::client(crate::cluster::runtime()?.handle()).fill_random(&mut bytes);
    let key = SecretKey::from_bytes(bytes);
    let text = format!("# {title}\n# Fingerprint: {}\n{}\n", key.fingerprint(), key.to_text());
    write_new(path, &text)
        .map_err(|error| Failure::because(&format!("cannot write {}", path.display()), &error))?;
    read(path)
}

/// The process's umask makes the file private.
#[expect(clippy::disallowed_methods, reason = "the file is not on a node's drives")]
fn write_new(path: &Path, text: &str) -> io::Result<()> {
    let mut file = std::fs::File::create_new(path)?;
    let written = file.write_all(text.as_bytes()).and_then(|()| {
        file.sync_all()?;
        std::fs::File::open(resolve(path).parent().unwrap_or(path))?.sync_all()
    });
    // A second attempt must not trust a file that may not be durable.
    written.inspect_err(|_| drop(std::fs::remove_file(path)))
}

/// Rejects a file inside a data directory, also one that a symbolic link leads to.
pub(crate) fn check_outside(path: &Path, data_dirs: &[PathBuf]) -> Result<(), String> {
    match data_dirs.iter().find(|folder| resolve(path).starts_with(resolve(folder))) {
        Some(folder) => Err(format!(
            "{} is inside the data directory {}, where it would be stolen or lost with the data; \
             keep it on another drive",
            path.display(),
            folder.display()
        )),
        None => Ok(()),
    }
}

/// Rejects a file inside the location of the backups or the archive that its key opens.
pub(crate) fn check_outside_target(path: &Path, location: &str) -> Result<(), Failure> {
    if location.contains("://") || !resolve(path).starts_with(resolve(Path::new(location))) {
        return Ok(());
    }
    let message = format!(
        "{} is inside the target {location}, where it would be stolen or lost with the data",
        path.display()
    );
    Err(Failure::new(Exit::Usage, message).hint("keep the key on another drive"))
}

/// Resolves the links in as much of a path as exists.
pub(crate) fn resolve(path: &Path) -> PathBuf {
    let path = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    let resolved = path
        .ancestors()
        .find_map(|above| Some(above.canonicalize().ok()?.join(path.strip_prefix(above).ok()?)));
    resolved.unwrap_or(path)
}
