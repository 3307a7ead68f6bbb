//! The stored description of the cluster's SMTP server.

use serde::{Deserialize, Serialize};

use crate::secret::SealedSecret;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MailServer {
    pub account: SmtpAccount,
    pub from: String,
    /// Where messages link to, unless the sending node has the setting of this name.
    pub public_url: Option<String>,
    /// The password, or the secret of the OAuth client.
    pub secret: Option<SealedSecret>,
    pub refresh_token: Option<SealedSecret>,
}

/// Everything that decides who receives the secrets. They are kept only while it is unchanged.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SmtpAccount {
    pub host: String,
    pub port: Option<u16>,
    pub security: SmtpSecurity,
    pub ca_certificate: Option<String>,
    pub username: Option<String>,
    pub oauth: Option<OAuthClient>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum SmtpSecurity {
    #[default]
    StartTls,
    Tls,
    None,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OAuthClient {
    pub token_url: String,
    pub client_id: String,
    pub scope: Option<String>,
}

impl SmtpSecurity {
    pub const ALL: [Self; 3] = [Self::StartTls, Self::Tls, Self::None];

    pub const fn name(self) -> &'static str {
        match self {
            Self::StartTls => "starttls",
            Self::Tls => "tls",
            Self::None => "none",
        }
    }
}

impl MailServer {
    /// Returns the single-line fields that are set, by their public names. None is a secret.
    pub fn text_fields(&self) -> Vec<(&'static str, String)> {
        let (account, oauth) = (&self.account, self.account.oauth.as_ref());
        let fields = [
            ("host", Some(account.host.clone())),
            ("port", account.port.map(|port| port.to_string())),
            ("security", Some(account.security.name().to_owned())),
            ("from", Some(self.from.clone())),
            ("username", account.username.clone()),
            ("public_url", self.public_url.clone()),
            ("oauth_token_url", oauth.map(|it| it.token_url.clone())),
            ("oauth_client_id", oauth.map(|it| it.client_id.clone())),
            ("oauth_scope", oauth.and_then(|it| it.scope.clone())),
        ];
        fields.into_iter().filter_map(|(name, text)| Some((name, text?))).collect()
    }
}
