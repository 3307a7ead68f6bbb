//! The `[acme]` settings.

use std::io;
use std::path::{Path, PathBuf};

use api_egress::{TrustedRoots, Url};
use api_ops::certificate::CertificateSubject;
use node_world::{Disk, OpenMode, World};
use serde::{Deserialize, Serialize};

const LETS_ENCRYPT: &str = "https://acme-v02.api.letsencrypt.org/directory";
const CA_FILE_BYTES_MAX: u64 = 1 << 20;
const NAME_BYTES_MAX: usize = 253;
const EMAIL_BYTES_MAX: usize = 254;
pub(crate) const URL_BYTES_MAX: usize = 2_048;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct AcmeSettings {
    pub enabled: bool,
    pub directory_url: String,
    /// Replaces the system's certificate authorities for requests to the directory.
    pub ca_file: Option<PathBuf>,
    /// The contact of a new account.
    pub email: Option<String>,
    /// The port for challenges, on the address of the public listener.
    pub http_port: u16,
}

impl Default for AcmeSettings {
    fn default() -> Self {
        let directory_url = LETS_ENCRYPT.to_owned();
        Self { enabled: false, directory_url, ca_file: None, email: None, http_port: 80 }
    }
}

#[derive(Debug, thiserror::Error)]
pub enum SetupError {
    #[error("{0}")]
    Invalid(&'static str),
    #[error("cannot use {} as acme.ca_file", path.display())]
    CaFile { path: PathBuf, source: io::Error },
    #[error("cannot create a temporary certificate: {0}")]
    Placeholder(String),
}

impl AcmeSettings {
    /// Returns the certificate that the settings ask for, or `None` if ACME is off.
    ///
    /// # Errors
    /// If no order could succeed with them.
    pub fn subject(
        &self,
        public_url: Option<&str>,
    ) -> Result<Option<CertificateSubject>, SetupError> {
        if !self.enabled {
            return Ok(None);
        }
        let name = public_url.and_then(host_name).ok_or(SetupError::Invalid(
            "acme.enabled requires a public_url with https:// and a DNS name, such as \
             https://files.example.com",
        ))?;
        let directory = https_url(&self.directory_url).ok_or(SetupError::Invalid(
            "acme.directory_url must be a URL that starts with https://, without a password",
        ))?;
        if !self.email.as_deref().is_none_or(is_email) {
            return Err(SetupError::Invalid("acme.email must be one e-mail address"));
        }
        if self.http_port == 0 {
            return Err(SetupError::Invalid("acme.http_port must be between 1 and 65535"));
        }
        Ok(Some(CertificateSubject { name, directory: directory.into() }))
    }

    pub(crate) async fn read_ca_file(
        &self,
        world: &World,
    ) -> Result<Option<TrustedRoots>, SetupError> {
        let (Some(path), inner) = (self.ca_file.clone(), world.clone()) else { return Ok(None) };
        let read = move || {
            read_roots(inner.disk(), &path).map_err(|source| SetupError::CaFile { path, source })
        };
        world.blocking(read).await.map(Some)
    }
}

fn read_roots(disk: &dyn Disk, path: &Path) -> io::Result<TrustedRoots> {
    let file = disk.open(path, OpenMode::Read)?;
    let mut bytes = vec![0; file.len()?.min(CA_FILE_BYTES_MAX) as usize];
    file.read_at(&mut bytes, 0)?;
    TrustedRoots::parse(&String::from_utf8_lossy(&bytes))
        .ok_or_else(|| io::Error::other("it must hold certificates in PEM format, up to 1 MiB"))
}

pub(crate) fn https_url(text: &str) -> Option<Url> {
    let url = Url::parse(text).ok().filter(|url| url.as_str().len() <= URL_BYTES_MAX)?;
    (url.scheme() == "https" && url.username().is_empty() && url.password().is_none())
        .then_some(url)
}

/// Returns the name in lower case and Punycode.
fn host_name(public_url: &str) -> Option<String> {
    let url = https_url(public_url)?;
    let name = url.domain()?.trim_end_matches('.');
    let is_label = |label: &str| {
        (1..=63).contains(&label.len())
            && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
    };
    (name.len() <= NAME_BYTES_MAX && name != "localhost" && name.split('.').all(is_label))
        .then(|| name.to_owned())
}

fn is_email(text: &str) -> bool {
    let parts: Vec<&str> = text.split('@').collect();
    text.len() <= EMAIL_BYTES_MAX
        && matches!(parts[..], [user, host] if !user.is_empty() && !host.is_empty())
        && text.bytes().all(|byte| byte.is_ascii_graphic() && !b",<>?:".contains(&byte))
}
