//! The file in which an administrator presets the server and the defaults for all users of a
//! computer. The manual's `admin/desktop-rollout.md` describes it.

mod parse;
#[cfg(test)]
mod tests;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use api_language::{Language, Message, message};
use url::Url;

use crate::account::address;
use crate::native::{host, read_protected};

/// Overrides the place of the file.
const VARIABLE: &str = "SCAIDRIVE_PRESET";
const FILE_BYTES_MAX: u64 = 256 << 10;

/// A value is `None` if the file lacks it or has a wrong one.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Preset {
    /// As a user would type it.
    pub server: Option<String>,
    /// PEM text, which is trusted for `server` only.
    certificate: Option<String>,
    /// Where users get a newer app. Always an HTTP or HTTPS URL.
    pub download_url: Option<String>,
    pub language: Option<Language>,
    pub start_at_login: Option<bool>,
    pub notifications: Option<bool>,
    /// Zero is unlimited.
    pub upload_bytes_per_second: Option<u64>,
    pub download_bytes_per_second: Option<u64>,
    /// The absolute path that setup proposes for the account's folder.
    pub folder: Option<PathBuf>,
    pub add_new_shares: Option<bool>,
    pub ask_above_bytes: Option<u64>,
    /// What was ignored, and why.
    pub problems: Vec<Message>,
}

/// Returns the preset of this computer. The file is read once.
pub fn current() -> &'static Preset {
    static PRESET: LazyLock<Preset> = LazyLock::new(|| {
        let given = std::env::var_os(VARIABLE).filter(|path| !path.is_empty()).map(PathBuf::from);
        let home = host().directories().ok().map(|directories| directories.home.clone());
        let is_optional = given.is_none();
        Preset::load(&given.unwrap_or_else(system_path), is_optional, home.as_deref())
    });
    &PRESET
}

fn system_path() -> PathBuf {
    if cfg!(windows) {
        let data = std::env::var_os("ProgramData").unwrap_or_else(|| r"C:\ProgramData".into());
        Path::new(&data).join(r"ScaiDrive\preset.toml")
    } else if cfg!(target_os = "macos") {
        Path::new("/Library").join("Application Support/ScaiDrive/preset.toml")
    } else {
        // Not the server's /etc/scaidrive, which users may not be allowed to read.
        "/etc/scaidrive-desktop/preset.toml".into()
    }
}

impl Preset {
    fn load(file: &Path, is_optional: bool, home: Option<&Path>) -> Self {
        let path = file.display();
        let reason = match read_protected(file, FILE_BYTES_MAX) {
            Ok(Some(bytes)) => return parse::parse(&bytes, &path.to_string(), home),
            Ok(None) => "other users can change it; only administrators may have write permission"
                .to_owned(),
            Err(error) if is_optional && error.kind() == io::ErrorKind::NotFound => {
                return Self::default();
            }
            Err(error) => error.to_string(),
        };
        let problem = message!(
            "the preset file {path} is ignored: {reason}",
            path,
            reason = Message::from(reason)
        );
        Self { problems: vec![problem], ..Self::default() }
    }

    /// Returns the certificate if all `addresses` are on the preset server.
    pub(crate) fn certificate_for(&self, addresses: &[String]) -> Option<Vec<u8>> {
        let origin =
            |typed: &str| Some(Url::parse(&address::parse(typed).ok()?.base).ok()?.origin());
        let (pem, server) = (self.certificate.as_ref()?, origin(self.server.as_ref()?)?);
        let is_server = |url: &String| origin(url).as_ref() == Some(&server);
        addresses.iter().all(is_server).then(|| pem.clone().into_bytes())
    }
}
