//! Opens files that are read or written as streams, which `Host` does not offer.

use std::fs::File;
use std::io;
use std::path::Path;

#[expect(clippy::disallowed_methods, reason = "an import is never simulated")]
pub(crate) fn open(path: &Path) -> io::Result<File> {
    File::open(path)
}

/// Creates or empties a file. Only its owner can read a new one.
pub(crate) fn create(path: &Path) -> io::Result<File> {
    let mut options = File::options();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options.write(true).create(true).truncate(true).open(path)
}
