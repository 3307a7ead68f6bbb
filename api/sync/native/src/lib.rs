//! The sync engine's host on Linux, macOS and Windows: files and their events.
//!
//! Never here: requests to a server, sync decisions.

mod boot;
mod events;
mod file_system;
#[cfg(unix)]
mod folder_access;
#[cfg(target_os = "linux")]
mod mounts;
mod permissions;
mod placeholders;
mod platform;
mod protected;
#[cfg(any(windows, test))]
mod sddl;
pub mod top_level;
pub mod tree_copy;
mod volume;
mod writers;

use std::path::PathBuf;
use std::sync::{Arc, LazyLock};

use api_sync_engine::host::{Directories, Host, HostConfig, Platform};
use directories::{BaseDirs, ProjectDirs};

pub use self::file_system::NativeFileSystem;
pub use self::protected::read_protected;

/// Returns the host of this process.
pub fn host() -> &'static Host {
    static HOST: LazyLock<Host> = LazyLock::new(|| {
        #[cfg(target_os = "macos")]
        placeholders::allow_downloads();
        let platform = match std::env::consts::OS {
            "windows" => Platform::Windows,
            "macos" => Platform::MacOs,
            _ => Platform::Linux,
        };
        let config = HostConfig { device: device(), platform, directories: directories() };
        Host::new(Arc::new(NativeFileSystem), config)
    });
    &HOST
}

/// Returns where releases up to 0.3 keep the sign-in. Only on Windows is that another folder.
pub fn roaming_config() -> Option<PathBuf> {
    Some(ProjectDirs::from("", "", "scaidrive")?.config_dir().to_owned())
}

fn directories() -> Option<Directories> {
    let own = ProjectDirs::from("", "", "scaidrive")?;
    Some(Directories {
        home: BaseDirs::new()?.home_dir().to_owned(),
        config: own.config_local_dir().to_owned(),
        state: own.state_dir().unwrap_or_else(|| own.data_local_dir()).to_owned(),
    })
}

/// Returns the machine's name, in characters that names and ids may have.
fn device() -> String {
    let given = std::env::var("SCAIDRIVE_DEVICE").or_else(|_| std::env::var("HOSTNAME"));
    let name = given.ok().or_else(platform::host_name);
    let plain = |c: &char| c.is_ascii_alphanumeric() || *c == '-' || *c == '_';
    let name: String = name.unwrap_or_default().chars().filter(plain).take(40).collect();
    if name.is_empty() { "computer".to_owned() } else { name }
}
