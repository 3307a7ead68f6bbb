//! Baselines on this machine: OpenSSL's SHA-256, a direct copy, and rsync to a daemon on loopback.

use std::ffi::OsStr;
use std::fs;
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use crate::failure::Failure;
use crate::project::{describe, output};

use super::data::{self, Sizes};
use super::row::Figure;

/// Times `openssl dgst -sha256`. The file should be in the page cache.
pub(crate) fn openssl_sha256(file: &Path) -> Result<Figure, Failure> {
    time(Command::new("openssl").args(["dgst", "-sha256"]).arg(file))
}

/// The seconds in which OpenSSL hashes as many bytes as `file` has, in messages of 256 KiB that are
/// in memory, as if an x86 processor had no SHA instructions.
pub(crate) fn openssl_sha256_without_sha(file: &Path) -> Result<Figure, Failure> {
    let size = fs::metadata(file).map_err(Failure::file(file))?.len();
    let mut command = Command::new("openssl");
    command.args(["speed", "-mr", "-elapsed", "-seconds", "2", "-bytes", "262144", "sha256"]);
    // Clears bit 29 of the second capability word, which stands for the SHA extension.
    let printed = output(command.env("OPENSSL_ia32cap", ":~0x20000000"))?;
    let line = printed.lines().find(|line| line.starts_with("+F:"));
    match line.and_then(|line| line.rsplit(':').next()?.parse::<f64>().ok()) {
        Some(rate) => Ok(Figure::Seconds(size as f64 / rate)),
        None => Err(Failure::Output { from: describe(&command), wanted: "a rate", got: printed }),
    }
}

/// The seconds to copy a file past the page cache, and to sync the copy.
pub(crate) fn direct_copy(file: &Path, copy: &Path) -> Result<Figure, Failure> {
    let mut command = Command::new("dd");
    command.arg(format!("if={}", file.display())).arg(format!("of={}", copy.display()));
    time(command.args(["bs=4M", "iflag=direct", "oflag=direct", "conv=fsync", "status=none"]))
}

fn time(command: &mut Command) -> Result<Figure, Failure> {
    let start = Instant::now();
    output(command)?;
    Ok(Figure::Seconds(start.elapsed().as_secs_f64()))
}

/// Runs rsync with flags that are separated by spaces, and returns its time.
pub(crate) fn rsync(
    flags: &str,
    from: impl AsRef<OsStr>,
    to: impl AsRef<OsStr>,
) -> Result<Figure, Failure> {
    time(Command::new("rsync").args(flags.split(' ')).arg(from).arg(to))
}

/// Returns the URL of a path in the module of a [`Daemon`], or of a proxy to one.
pub(crate) fn rsync_url(port: u16, path: &str) -> String {
    format!("rsync://127.0.0.1:{port}/bench/{path}")
}

/// An rsync daemon with one writable module, `bench`, or rclone's WebDAV server; ends when dropped.
pub(crate) struct Daemon {
    child: Child,
    pub(crate) port: u16,
}

impl Daemon {
    /// Serves the folder `scratch/rsync`.
    pub(crate) fn start(scratch: &Path) -> Result<Self, Failure> {
        let folder = scratch.join("rsync");
        fs::create_dir_all(&folder).map_err(Failure::file(&folder))?;
        let config = scratch.join("rsyncd.conf");
        fs::write(&config, configuration(&folder)?).map_err(Failure::file(&config))?;
        let port = free_port()?;
        let mut command = Command::new("rsync");
        command
            .args(["--daemon", "--no-detach", "--address=127.0.0.1"])
            .arg(format!("--port={port}"))
            .arg(format!("--config={}", config.display()));
        Self::spawn(&mut command, port, "starting rsync (apt install rsync)")
    }

    /// Serves the folder `scratch/webdav` with rclone.
    pub(crate) fn start_webdav(scratch: &Path) -> Result<Self, Failure> {
        let (folder, port) = (scratch.join("webdav"), free_port()?);
        fs::create_dir_all(&folder).map_err(Failure::file(&folder))?;
        let mut command = Command::new("rclone");
        command.args(["serve", "webdav", "--quiet", "--config", ""]).arg(folder);
        command.arg(format!("--addr=127.0.0.1:{port}"));
        Self::spawn(&mut command, port, "starting rclone (apt install rclone)")
    }

    fn spawn(command: &mut Command, port: u16, what: &str) -> Result<Self, Failure> {
        let child = command
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .spawn()
            .map_err(Failure::io(what))?;
        let daemon = Self { child, port };
        daemon.wait_until_it_listens()?;
        Ok(daemon)
    }

    fn wait_until_it_listens(&self) -> Result<(), Failure> {
        let start = Instant::now();
        loop {
            match TcpStream::connect((Ipv4Addr::LOCALHOST, self.port)) {
                Ok(_) => return Ok(()),
                Err(_) if start.elapsed() < Duration::from_secs(10) => {
                    std::thread::sleep(Duration::from_millis(20));
                }
                Err(error) => return Err(Failure::io("the baseline's server")(error)),
            }
        }
    }

    pub(crate) fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Returns the time to copy a file, or a folder whose path ends in a slash, syncing each file.
    pub(crate) fn copy_synced(&self, source: &Path, name: &str) -> Result<Figure, Failure> {
        rsync("-r --fsync", source, rsync_url(self.port, name))
    }

    /// Updates the daemon's copy of a file, and returns the bytes sent.
    pub(crate) fn send(&self, file: &Path, name: &str) -> Result<Figure, Failure> {
        let mut command = Command::new("rsync");
        command.args(["--ignore-times", "--stats"]).arg(file).arg(rsync_url(self.port, name));
        // Grouping of digits depends on the locale.
        let answer = output(command.env("LC_ALL", "C"))?;
        bytes_sent(&answer).map(Figure::Bytes).ok_or_else(|| Failure::Output {
            from: describe(&command),
            wanted: "Total bytes sent",
            got: answer,
        })
    }
}

impl Drop for Daemon {
    fn drop(&mut self) {
        // It may have exited already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn configuration(folder: &Path) -> Result<String, Failure> {
    let owner = fs::metadata(folder).map_err(Failure::file(folder))?;
    // Only root can set the daemon's user, and only root needs to.
    let acts_as = if owner.uid() == 0 { "uid = 0\ngid = 0\n" } else { "" };
    let path = folder.display();
    Ok(format!("use chroot = no\n{acts_as}[bench]\npath = {path}\nread only = no\n"))
}

pub(crate) fn free_port() -> Result<u16, Failure> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0));
    let address = listener.and_then(|listener| listener.local_addr());
    address.map(|address| address.port()).map_err(Failure::io("a free port"))
}

fn bytes_sent(stats: &str) -> Option<u64> {
    let line = stats.lines().find_map(|line| line.strip_prefix("Total bytes sent: "))?;
    line.chars().filter(|c| *c != ',').collect::<String>().trim().parse().ok()
}

/// Measures only the baselines, to characterize a machine.
pub(crate) fn all(scratch: &Path, sizes: &Sizes) -> Result<Vec<(&'static str, Figure)>, Failure> {
    let large = scratch.join("large.bin");
    data::file(&large, sizes.large, 1)?;
    let hashing = openssl_sha256(&large)?;
    let daemon = Daemon::start(scratch)?;
    let small: PathBuf = scratch.join("small");
    data::small_files(&small, sizes.small_files, sizes.small, 2)?;
    let copying = daemon.copy_synced(&small.join(""), "small")?;
    let edited = scratch.join("edited.bin");
    data::file(&edited, sizes.edited, 3)?;
    let first = daemon.send(&edited, "edited.bin")?;
    data::overwrite(&edited, sizes.edited / 2, sizes.edit, 4)?;
    let overwritten = daemon.send(&edited, "edited.bin")?;
    data::insert(&edited, sizes.edited / 100, sizes.edit, 5)?;
    let inserted = daemon.send(&edited, "edited.bin")?;
    Ok(vec![
        ("openssl dgst -sha256, the large file", hashing),
        ("rsync --fsync, the small files", copying),
        ("rsync, the file at first", first),
        ("rsync, after the overwrite", overwritten),
        ("rsync, after the insertion", inserted),
    ])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rsyncs_figures_are_read() {
        let stats = "Total file size: 5\nTotal bytes sent: 2,345,678\nTotal bytes received: 1\n";
        assert_eq!(bytes_sent(stats), Some(2_345_678));
        assert_eq!(bytes_sent("sent 12 bytes"), None);
    }
}
