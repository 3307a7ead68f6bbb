//! The built-in issuer: an OpenID provider inside the node, so that a new installation needs no
//! other service.
//!
//! Its users, passwords, keys and grants are replicated, so every node accepts the tokens of every
//! other. Access tokens are JWTs (RFC 9068), which [`crate::auth`] verifies. All clients are public
//! and must use PKCE. Ours receives its codes only on loopback addresses or on our own pages. MCP
//! clients register other addresses, and get tokens that are valid only at `/mcp`.
//!
//! Codes, refresh tokens and session secrets have 256 bits. Only their hashes are stored.

pub(crate) mod assistant;
mod attempts;
pub(crate) mod client_documents;
pub(crate) mod grant;
pub mod password;
pub(crate) mod pending;
pub mod second_factor;
pub(crate) mod sign;

use std::sync::Arc;

use api_directory::DirectorySync;
use api_egress::EgressPolicy;
use api_ops::Ops;
use api_ops::meta::table::people::AdminRole;
use api_ops::meta::{Scope, Scopes};
use api_ops::secrets::Secrets;
use tokio::sync::Semaphore;

use attempts::Attempts;
use client_documents::ClientDocuments;

pub use grant::{DEVICE_GRANT, ExchangeError, OAuthError, exchange};
pub use grant::{issue_tokens, revoke};
pub use sign::{LIFETIME_MAX, published};
pub use sign::{MintError, rotate};

/// Differs from the client id, so that an ID token cannot pass as an access token.
const AUDIENCE: &str = "scaidrive-api";
/// The client of our own command line, desktop client and console.
pub const CLIENT_ID: &str = "scaidrive";
/// Limits concurrent password hashing, because each hash needs 19 MiB.
const HASHING_MAX: usize = 4;

/// Where every issuer returns a browser that signs in to the web app.
pub(crate) const CALLBACK_PATH: &str = "/api/v1/auth/session/callback";

/// The issuer's path below the node's public URL.
pub(crate) const PATH: &str = "/oidc";

/// Whether an issuer URL has the form of a built-in one.
pub(crate) fn is_built_in(issuer: &str) -> bool {
    issuer.strip_suffix(PATH).is_some_and(|url| !url.ends_with('/') && url.starts_with("http"))
}

/// The built-in issuer.
pub struct OwnIssuer {
    pub public_url: String,
    issuer: String,
    hashing: Arc<Semaphore>,
    attempts: Attempts,
    directory: Option<Box<DirectorySync>>,
    secrets: Secrets,
    pub pending: pending::Pending,
    pub(crate) client_documents: Option<ClientDocuments>,
}

impl OwnIssuer {
    /// The issuer at `public_url`, such as `http://127.0.0.1:8000`.
    pub fn new(public_url: &str, secrets: Secrets) -> Self {
        let public_url = public_url.trim_end_matches('/').to_owned();
        let issuer = format!("{public_url}{PATH}");
        Self {
            public_url,
            issuer,
            hashing: Arc::new(Semaphore::new(HASHING_MAX)),
            attempts: Attempts::default(),
            directory: None,
            secrets,
            pending: pending::Pending::default(),
            client_documents: None,
        }
    }

    /// With a policy, accepts client ID metadata documents from the addresses that it permits.
    #[must_use]
    pub fn with_client_documents(self, policy: Option<EgressPolicy>) -> Self {
        Self { client_documents: policy.map(ClientDocuments::new), ..self }
    }

    /// Lets tenants' directories check the passwords of their users.
    #[must_use]
    pub fn with_directory(self, directory: DirectorySync) -> Self {
        Self { directory: Some(Box::new(directory)), ..self }
    }

    /// Returns its URL, which is also the `iss` claim.
    pub fn issuer(&self) -> &str {
        &self.issuer
    }

    pub fn audience(&self) -> &'static str {
        AUDIENCE
    }

    /// Returns the page that displays a code, for clients that cannot receive a redirect.
    pub fn callback_url(&self) -> String {
        format!("{}/api/v1/auth/callback", self.public_url)
    }

    /// Whether cookies need the `Secure` attribute.
    pub(crate) fn is_encrypted(&self) -> bool {
        self.public_url.starts_with("https://")
    }
}

/// Returns all scopes that a role allows.
pub fn scopes_of(role: Option<AdminRole>) -> Scopes {
    let administrative: &[Scope] = match role {
        None => &[],
        Some(AdminRole::TenantAdmin) => &[Scope::TenantAdmin],
        Some(AdminRole::PartnerAdmin) => &[Scope::TenantAdmin, Scope::PartnerAdmin],
        Some(AdminRole::SuperAdmin) => &[Scope::TenantAdmin, Scope::PartnerAdmin, Scope::AdminAll],
    };
    let files = [Scope::FilesRead, Scope::FilesWrite];
    let names: Vec<&str> = files.iter().chain(administrative).map(|scope| scope.name()).collect();
    Scopes::parse(&names.join(" ")).unwrap_or(Scopes::DEFAULT)
}

/// Formats scopes for the `scope` claim.
pub fn scope_text(scopes: Scopes) -> String {
    let words: Vec<&str> = scopes.iter().map(Scope::name).collect();
    words.join(" ")
}

/// Returns the intersection. If `wanted` has no ScaiDrive scope, it stands for the default scopes.
pub(crate) fn narrowed(wanted: &str, allowed: Scopes) -> Scopes {
    let wanted = Scopes::parse(wanted).unwrap_or(Scopes::DEFAULT);
    let both: Vec<&str> =
        wanted.iter().filter(|scope| allowed.contains(*scope)).map(Scope::name).collect();
    Scopes::parse(&both.join(" ")).unwrap_or(Scopes::NONE)
}

/// Returns a random secret, and the hash under which it is stored.
pub fn secret(ops: &Ops) -> (String, node_base::Sha256) {
    let mut bytes = [0; 32];
    ops.world.fill_random(&mut bytes);
    encode_secret(bytes)
}

fn encode_secret(secret: [u8; 32]) -> (String, node_base::Sha256) {
    use base64::Engine;
    use base64::engine::general_purpose::URL_SAFE_NO_PAD;
    let text = URL_SAFE_NO_PAD.encode(secret);
    let hash = node_base::sha256(text.as_bytes());
    (text, hash)
}

#[cfg(test)]
mod tests {
    use api_ops::meta::table::people::AdminRole;

    use super::{narrowed, scope_text, scopes_of};

    #[test]
    fn the_role_limits_the_requested_scopes() {
        let given = |wanted, role| scope_text(narrowed(wanted, scopes_of(role)));
        assert_eq!(given("openid", None), "files:read files:write");
        assert_eq!(given("files:read", None), "files:read");
        assert_eq!(given("openid files:read tenant:admin", None), "files:read");
        assert_eq!(given("tenant:admin", None), "");
        assert_eq!(given("tenant:admin", Some(AdminRole::TenantAdmin)), "tenant:admin");
        assert_eq!(
            given("*", Some(AdminRole::PartnerAdmin)),
            "files:read files:write tenant:admin partner:admin"
        );
        assert_eq!(given("openid", Some(AdminRole::SuperAdmin)), "files:read files:write");
    }
}
