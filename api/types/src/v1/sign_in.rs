//! A tenant's own identity provider, and the choice between ways to sign in.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// Selects a way to sign in. Without either field, the server's default applies.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct SignInChoice {
    /// The user's e-mail address. Its domain selects the identity provider.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub email: Option<String>,
    /// `password` for a built-in account or a guest, `default` for the server's default, or the id
    /// of a tenant for its identity provider. It takes precedence over `email`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub provider: Option<String>,
}

/// The OpenID Connect client with which a tenant's users sign in.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct IdentityProvider {
    /// The provider's URL, exactly as in the `iss` claim.
    pub issuer: String,
    pub client_id: String,
    /// A value that the `aud` claim must contain. Without it, tokens must be issued to `client_id`.
    pub audience: Option<String>,
    /// The scopes to request. The default is `openid profile email offline_access`.
    pub scope: Option<String>,
    /// The token that identifies the user: `id_token` (the default) or `access_token`.
    pub bearer_token: Option<String>,
    /// Treats e-mail addresses as verified if no claim says whether they are.
    #[serde(default)]
    pub assume_email_verified: bool,
    /// Whether memberships follow the groups claim: `off` (the default), `existing` or `create`.
    pub sync_groups: Option<String>,
    /// Other names for the claims `sub`, `email`, `email_verified`, `name` and `groups`.
    #[serde(default)]
    pub claims: BTreeMap<String, String>,
    /// Claims that must equal or contain a value.
    #[serde(default)]
    pub required_claims: BTreeMap<String, String>,
    /// Additional parameters of authorization requests.
    #[serde(default)]
    pub authorization_params: BTreeMap<String, String>,
    /// The port of the command-line client's redirect URI, for providers that compare it.
    pub desktop_callback_port: Option<u16>,
}

/// A new identity provider for a tenant.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SetIdentityProvider {
    #[serde(flatten)]
    pub provider: IdentityProvider,
    /// Stored encrypted and never returned. Omit it to keep the stored secret, which requires the
    /// same `issuer` and `client_id`. An empty string removes it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_secret: Option<String>,
}

/// The mail domains whose users sign in at a tenant's identity provider.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SetSignInDomains {
    /// Up to 100 domains, such as `example.com`. A domain does not include its subdomains.
    pub domains: Vec<String>,
}

/// How a tenant's users sign in.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TenantSignIn {
    /// The tenant's mail domains. Its provider is in use only if there is at least one.
    pub domains: Vec<String>,
    pub provider: Option<IdentityProvider>,
    pub has_client_secret: bool,
    /// The redirect URI of the web app, to register with the provider.
    pub redirect_uri: String,
    /// The redirect URI of the command-line client, to register with the provider.
    pub desktop_callback_url: String,
}

/// A tenant's rules for signing in and out.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SignInPolicy {
    /// Only administrators can sign in with a password. Other users' password sessions end.
    /// App passwords keep working.
    #[serde(default)]
    pub require_single_sign_on: bool,
    /// Signing out ends the session here, and sends nothing to the tenant's own provider.
    #[serde(default)]
    pub local_sign_out: bool,
}

/// The users whom requiring single sign-on locks out: they have a password, and no provider can
/// sign them in until an administrator links their accounts.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct UnlinkedAccounts {
    pub total: u64,
    /// The first 20 addresses, in alphabetical order.
    pub emails: Vec<String>,
}
