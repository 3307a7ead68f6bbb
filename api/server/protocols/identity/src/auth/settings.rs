//! Settings for the trusted identity providers, and how their tokens are read.

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;

use node_base::TenantId;
use serde::{Deserialize, Serialize};

const DEFAULT_SCOPE: &str = "openid profile email offline_access";
/// Revoking one of Google's tokens signs the user out on every device.
const GOOGLE_ISSUER: &str = "https://accounts.google.com";
/// Without a port, the client chooses one (RFC 8252, 7.3).
pub const DESKTOP_CALLBACK: &str = "http://127.0.0.1/callback";
/// The parameters that the sign-in flow sets itself.
const RESERVED_PARAMS: [&str; 8] = [
    "response_type",
    "client_id",
    "client_secret",
    "redirect_uri",
    "scope",
    "state",
    "code_challenge",
    "code_challenge_method",
];

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct IdentitySettings {
    /// Enables the built-in issuer. By default it is on if no provider is configured and the node
    /// listens only on loopback.
    pub built_in: Option<bool>,
    /// Whether the built-in issuer accepts client ID metadata documents. Assistants prefer them to
    /// registration, so offering them by default would break nodes without internet access.
    pub client_documents: bool,
    pub issuers: Vec<IssuerSettings>,
}

/// An external OIDC provider.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct IssuerSettings {
    /// Its URL, as in the `iss` claim.
    pub issuer: String,
    /// The value that the `aud` claim must contain. Without it, only tokens issued to `client_id`
    /// are accepted.
    #[serde(default)]
    pub audience: Option<String>,
    /// The OAuth client id with which users sign in.
    #[serde(default)]
    pub client_id: Option<String>,
    /// The tenant of all its users.
    #[serde(default)]
    pub tenant: Option<String>,
    /// The claim that names the tenant instead.
    #[serde(default)]
    pub tenant_claim: Option<String>,
    #[serde(default)]
    pub claims: ClaimNames,
    /// Treats e-mail addresses as verified if the claim is absent. Only safe if the provider's
    /// users cannot choose their addresses.
    #[serde(default)]
    pub assume_email_verified: bool,
    /// The scopes of a token that has no ScaiDrive scope, separated by spaces. A token of
    /// another client than `client_id` gets at most `files:read` of them.
    #[serde(default)]
    pub default_scopes: Option<String>,
    /// Allows `http://` URLs, for an issuer on loopback only.
    #[serde(default)]
    pub allow_plain_http: bool,
    /// The scopes that clients request, separated by spaces.
    #[serde(default)]
    pub scope: Option<String>,
    /// Additional parameters of authorization requests, such as `audience` or `resource`.
    #[serde(default)]
    pub authorization_params: BTreeMap<String, String>,
    #[serde(default)]
    pub client_secret_file: Option<PathBuf>,
    /// The content of `client_secret_file`, which the server binary reads at start.
    #[serde(skip)]
    pub client_secret: Option<ClientSecret>,
    /// The redirect URI of the command-line client, for providers that compare its port.
    #[serde(default)]
    pub desktop_callback_url: Option<String>,
    #[serde(default)]
    pub bearer_token: BearerToken,
    /// Claims that every token must have, with a value that each must equal or contain.
    #[serde(default)]
    pub required_claims: BTreeMap<String, String>,
    #[serde(default)]
    pub sync_groups: GroupSync,
    #[serde(default)]
    pub sign_out: Option<SignOut>,
    /// The key with which ScaiKey signs its webhook requests.
    #[serde(default)]
    pub webhook_secret: Option<ClientSecret>,
}

impl IssuerSettings {
    /// Returns the tenant of a user, given the value of `tenant_claim`.
    pub fn tenant_for(&self, claimed: Option<&str>) -> Option<TenantId> {
        claimed.filter(|_| self.tenant_claim.is_some()).or(self.tenant.as_deref())?.parse().ok()
    }

    /// Returns the scopes that clients request.
    pub fn scope(&self) -> &str {
        self.scope.as_deref().unwrap_or(DEFAULT_SCOPE)
    }

    pub(super) fn sign_out(&self) -> SignOut {
        let is_google = self.issuer == GOOGLE_ISSUER;
        self.sign_out.unwrap_or(if is_google { SignOut::Local } else { SignOut::EndSession })
    }

    pub(super) fn requests_id_token(&self) -> bool {
        self.scope().split(' ').any(|scope| scope == "openid")
    }

    /// Returns the redirect URI of the command-line client.
    pub fn desktop_callback_url(&self) -> &str {
        self.desktop_callback_url.as_deref().unwrap_or(DESKTOP_CALLBACK)
    }

    /// Returns what is wrong with the settings of the OAuth client.
    fn client_problem(&self) -> Option<String> {
        let params = &self.authorization_params;
        if let Some(name) = RESERVED_PARAMS.iter().find(|name| params.contains_key(**name)) {
            return Some(format!("authorization_params cannot set '{name}'"));
        }
        let callback = self.desktop_callback_url().parse::<http::Uri>().ok();
        let is_local = callback.is_some_and(|uri| {
            uri.scheme_str() == Some("http")
                && matches!(uri.host(), Some("127.0.0.1" | "localhost"))
        });
        let uses_id_tokens = self.bearer_token == BearerToken::IdToken;
        let problem = if !is_local {
            "desktop_callback_url must start with http://127.0.0.1 or http://localhost"
        } else if self.client_id.is_none() && (uses_id_tokens || self.client_secret_file.is_some())
        {
            "bearer_token and client_secret_file require client_id"
        } else if uses_id_tokens && self.audience.is_some() && self.audience != self.client_id {
            "the audience of an ID token is client_id; remove audience"
        } else if uses_id_tokens && !self.requests_id_token() {
            "scope must contain openid to obtain ID tokens"
        } else {
            return None;
        };
        Some(problem.to_owned())
    }
}

/// A secret that is shared with a provider. Its `Debug` output is redacted.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct ClientSecret(pub String);

impl fmt::Debug for ClientSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ClientSecret(…)")
    }
}

/// The provider's token that authenticates requests.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BearerToken {
    #[default]
    AccessToken,
    /// For providers whose access tokens are opaque.
    IdToken,
}

/// What signing out does at the provider.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SignOut {
    /// The provider is not contacted.
    Local,
    /// The refresh token is revoked.
    Revoke,
    /// A browser also opens the provider's sign-out page.
    EndSession,
}

/// Whether group memberships follow the groups claim.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum GroupSync {
    #[default]
    Off,
    /// Names that match no group are ignored.
    Existing,
    /// Missing groups are created.
    Create,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ClaimNames {
    pub sub: String,
    pub email: String,
    pub email_verified: String,
    pub name: String,
    pub groups: String,
}

impl Default for ClaimNames {
    fn default() -> Self {
        Self {
            sub: "sub".to_owned(),
            email: "email".to_owned(),
            email_verified: "email_verified".to_owned(),
            name: "name".to_owned(),
            groups: "groups".to_owned(),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum IssuerSettingsError {
    #[error("identity.issuers: '{issuer}' is not an https:// URL")]
    Address { issuer: String },
    #[error(
        "identity.issuers: '{issuer}' uses plain http, which requires a loopback address and \
         allow_plain_http = true"
    )]
    PlainHttp { issuer: String },
    #[error("identity.issuers: '{issuer}' is listed twice; remove one entry")]
    Twice { issuer: String },
    #[error("identity.issuers: '{issuer}' needs a tenant (tnt_…) or a tenant_claim")]
    Tenant { issuer: String },
    #[error(
        "identity.issuers: default_scopes of '{issuer}' contains no known scope, such as \
         files:read or files:write"
    )]
    Scopes { issuer: String },
    #[error("identity.issuers: '{issuer}': {problem}")]
    Client { issuer: String, problem: String },
}

impl IdentitySettings {
    /// Validates every issuer.
    ///
    /// # Errors
    /// The first invalid setting.
    pub fn check(&self) -> Result<(), IssuerSettingsError> {
        for (at, settings) in self.issuers.iter().enumerate() {
            let issuer = || settings.issuer.clone();
            if self.issuers[..at].iter().any(|other| other.issuer == settings.issuer) {
                return Err(IssuerSettingsError::Twice { issuer: issuer() });
            }
            if let Some(rest) = settings.issuer.strip_prefix("http://") {
                if !settings.allow_plain_http || !is_loopback(rest) {
                    return Err(IssuerSettingsError::PlainHttp { issuer: issuer() });
                }
            } else if !settings.issuer.starts_with("https://") {
                return Err(IssuerSettingsError::Address { issuer: issuer() });
            }
            let tenant = settings.tenant.as_deref().map(str::parse::<TenantId>);
            if matches!(tenant, Some(Err(_))) || tenant.is_none() && settings.tenant_claim.is_none()
            {
                return Err(IssuerSettingsError::Tenant { issuer: issuer() });
            }
            let scopes = settings.default_scopes.as_deref();
            if scopes.is_some_and(|scopes| api_ops::meta::Scopes::parse(scopes).is_none()) {
                return Err(IssuerSettingsError::Scopes { issuer: issuer() });
            }
            if let Some(problem) = settings.client_problem() {
                return Err(IssuerSettingsError::Client { issuer: issuer(), problem });
            }
        }
        Ok(())
    }
}

/// `rest` is a URL without its `http://`.
fn is_loopback(rest: &str) -> bool {
    let authority = rest.split('/').next().unwrap_or_default();
    let host = match authority.strip_prefix('[') {
        Some(v6) => v6.split(']').next().unwrap_or_default(),
        None => authority.split(':').next().unwrap_or_default(),
    };
    let address = host.parse().map(|ip: std::net::IpAddr| ip.is_loopback());
    host == "localhost" || address.unwrap_or(false)
}

#[cfg(test)]
mod tests {
    use super::{IdentitySettings, IssuerSettingsError, is_loopback};

    fn check(toml: &str) -> Result<(), IssuerSettingsError> {
        let settings: IdentitySettings = serde_json::from_str(toml).expect("well-formed");
        settings.check()
    }

    #[test]
    fn plain_http_is_for_loopback_and_only_when_asked_for() {
        let tenant = node_base::TenantId::from(7);
        let with = |issuer: &str, allow: bool| {
            check(&format!(
                r#"{{"issuers":[{{"issuer":"{issuer}","tenant":"{tenant}",
                "allow_plain_http":{allow}}}]}}"#
            ))
        };
        assert_eq!(with("https://id.example.com", false), Ok(()));
        assert_eq!(with("http://127.0.0.1:9", true), Ok(()));
        for (issuer, allow) in [("http://127.0.0.1:9", false), ("http://id.example.com", true)] {
            let issuer_name = issuer.to_owned();
            let refused = IssuerSettingsError::PlainHttp { issuer: issuer_name };
            assert_eq!(with(issuer, allow), Err(refused));
        }
    }

    #[test]
    fn hosts_that_only_resemble_loopback_are_rejected() {
        for rest in ["localhost/x", "127.0.0.1:80", "[::1]:80/realm"] {
            assert!(is_loopback(rest), "{rest}");
        }
        for rest in ["127.0.0.1.example.com", "localhost.example.com", "10.0.0.1", "[::2]"] {
            assert!(!is_loopback(rest), "{rest}");
        }
    }
}
