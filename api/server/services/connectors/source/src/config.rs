//! Where a source is, and how to sign in to it.

use std::fmt;

/// A password or client secret. It is never printed.
#[derive(Clone, PartialEq, Eq)]
pub struct Secret(pub String);

impl fmt::Debug for Secret {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Secret(..)")
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SmbConfig {
    pub host: String,
    pub port: u16,
    pub share: String,
    /// A folder in the share, with `/` or `\` between names. Empty for the whole share.
    pub base_path: String,
    /// Can be empty. `username` can also be `DOMAIN\user` or `user@domain`.
    pub domain: String,
    pub username: String,
    pub password: Secret,
    /// Encrypts all traffic, and rejects a server that cannot. Otherwise traffic is signed, and
    /// encrypted if the server or the share requires it.
    pub require_encryption: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SharePointConfig {
    /// `https://login.microsoftonline.com`, or that of a national cloud.
    pub login_url: api_egress::Url,
    /// `https://graph.microsoft.com`, or that of a national cloud. Without a version.
    pub graph_url: api_egress::Url,
    pub tenant_id: String,
    pub client_id: String,
    pub client_secret: Secret,
    /// Used if there is no `site_id`.
    pub site_url: Option<String>,
    pub site_id: Option<String>,
    /// Without it, the site's library called `library_name` is used, or else its default library.
    pub drive_id: Option<String>,
    pub library_name: Option<String>,
    /// A folder in the library. Empty for the whole library.
    pub base_path: String,
}
