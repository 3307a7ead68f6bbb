//! Tests the settings of an external provider against the provider itself, without a cluster.

use api_http::error::ApiError;
use api_types::v1::auth::TokenRequest;
use api_types::v1::error::Detail;
use node_world::World;
use serde::{Deserialize, Serialize};

use super::keys::{Discovery, ExternalProvider};
use super::profile::Profile;
use super::settings::{BearerToken, GroupSync, IssuerSettings, SignOut};
use crate::issuer::CALLBACK_PATH;
use crate::token::Unverified;

/// The hosts of Entra ID's issuers: both token versions, and the national clouds.
const ENTRA_HOSTS: [&str; 4] = [
    "login.microsoftonline.com",
    "sts.windows.net",
    "login.microsoftonline.us",
    "login.partner.microsoftonline.cn",
];

/// Whether a finding prevents sign-in.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FindingStatus {
    Ok,
    Warning,
    Failed,
}

/// The result of one check.
#[derive(Debug, Clone, Serialize)]
pub struct Finding {
    pub check: &'static str,
    pub status: FindingStatus,
    pub message: String,
}

pub(super) fn finding(
    check: &'static str,
    status: FindingStatus,
    message: impl Into<String>,
) -> Finding {
    Finding { check, status, message: message.into() }
}

pub(super) fn outcome(check: &'static str, result: Result<String, String>) -> Finding {
    match result {
        Ok(message) => finding(check, FindingStatus::Ok, message),
        Err(message) => finding(check, FindingStatus::Failed, message),
    }
}

pub(super) fn message_of(error: ApiError) -> String {
    if let Detail::Sentence(message) = error.detail { message } else { String::new() }
}

/// Checks one provider, and a token if one is given. Creates no user.
pub async fn check_provider(
    world: &World,
    settings: &IssuerSettings,
    public_url: &str,
    token: Option<&str>,
) -> Vec<Finding> {
    let provider = ExternalProvider::new(settings.clone(), world.clone());
    let discovery = match provider.discovery().await {
        Ok(discovery) => discovery,
        Err(error) => {
            let hint = "Check 'issuer'; HTTPS_PROXY and SSL_CERT_FILE set a proxy and a private CA";
            return vec![outcome("discovery", Err(format!("{error}. {hint}")))];
        }
    };
    let keys = match provider.signing_key_count().await {
        Ok(0) => Err("the provider publishes no signing key; select an RSA or EC key".to_owned()),
        Ok(count) => Ok(format!("{count} published")),
        Err(error) => Err(error.to_string()),
    };
    let audience = match (&settings.audience, &settings.client_id) {
        (Some(audience), _) => Ok(format!("tokens must have the audience '{audience}'")),
        (None, Some(client)) => Ok(format!("tokens must be issued to the client '{client}'")),
        (None, None) => Err("all tokens are rejected; set 'audience' or 'client_id'".to_owned()),
    };
    let mut findings = vec![
        finding("discovery", FindingStatus::Ok, "the issuer matches"),
        outcome("keys", keys),
        outcome("audience", audience),
    ];
    if settings.client_id.is_some() {
        let web = format!("{}{CALLBACK_PATH}", public_url.trim_end_matches('/'));
        findings.push(check_client(&provider, &web).await);
        findings.extend(check_capabilities(settings, &discovery));
        let uris = format!("register {web} and {}", settings.desktop_callback_url());
        findings.push(finding("redirects", FindingStatus::Ok, uris));
    }
    if let Some(token) = token {
        match verify(world, &provider, token, None).await {
            Ok(mut profile) => findings.extend(check_profile(world, &mut profile).await),
            Err(message) => findings.push(outcome("token", Err(message))),
        }
    }
    findings
}

/// Providers authenticate the client before they look at the code, so an invalid code shows whether
/// the client id and secret are right.
pub(super) async fn check_client(provider: &ExternalProvider, redirect_uri: &str) -> Finding {
    let request = TokenRequest {
        grant_type: "authorization_code".to_owned(),
        code: Some("configuration-check".to_owned()),
        redirect_uri: Some(redirect_uri.to_owned()),
        code_verifier: Some("0".repeat(43)),
        ..TokenRequest::default()
    };
    let refusal = match provider.request_tokens(request).await {
        Ok(Err((_, refusal))) => refusal,
        Ok(Ok(_)) => return outcome("client", Err("an invalid code was accepted".to_owned())),
        Err(_) => return outcome("client", Err("the token endpoint failed".to_owned())),
    };
    let detail = refusal.error_description.map(|text| format!(" ({text})")).unwrap_or_default();
    let cause = format!("{}{detail}", refusal.error);
    match refusal.error.as_str() {
        "invalid_grant" => finding("client", FindingStatus::Ok, "the provider did not reject it"),
        "invalid_client" | "unauthorized_client" | "access_denied" => {
            outcome("client", Err(format!("{cause}. Check 'client_id' and 'client_secret_file'")))
        }
        _ => finding("client", FindingStatus::Warning, format!("the provider returned {cause}")),
    }
}

fn check_capabilities(settings: &IssuerSettings, discovery: &Discovery) -> Vec<Finding> {
    let mut findings = Vec::new();
    let mut warn = |check: &'static str, message: &str| {
        findings.push(finding(check, FindingStatus::Warning, message));
    };
    let offered = &discovery.scopes_supported;
    let scopes: Vec<&str> = settings.scope().split_ascii_whitespace().collect();
    // Providers need not list every scope. LemonLDAP::NG, for one, omits `offline_access`.
    for scope in ["openid", "profile", "email"] {
        if scopes.contains(&scope) && !offered.is_empty() && !offered.iter().any(|s| s == scope) {
            warn("scope", &format!("the provider does not list '{scope}'; test it with --sign-in"));
        }
    }
    if discovery.authorization_endpoint.is_none() {
        warn("sign-in", "the provider has no authorization endpoint; browsers cannot sign in");
    }
    if discovery.device_authorization_endpoint.is_none() {
        warn("device", "the provider has no device endpoint; 'login --device' will not work");
    }
    if discovery.revocation_endpoint.is_none() && settings.sign_out() != SignOut::Local {
        warn("sign-out", "the provider has no revocation endpoint; tokens outlast a sign-out");
    }
    findings
}

/// Warns of a provider that cannot sign in MCP clients, which use it if the built-in issuer is off.
pub fn check_assistants(settings: &IssuerSettings) -> Option<Finding> {
    let uri = settings.issuer.parse::<http::Uri>().ok();
    let is_entra = uri
        .as_ref()
        .and_then(http::Uri::host)
        .is_some_and(|host| ENTRA_HOSTS.contains(&host) || host.ends_with(".ciamlogin.com"));
    let cause = if settings.bearer_token == BearerToken::IdToken {
        "they send access tokens, and bearer_token expects ID tokens"
    } else if is_entra && !settings.scope().contains("/mcp/") {
        "Entra ID rejects their resource PUBLIC_URL/mcp, because scope names another API"
    } else {
        return None;
    };
    let remedy = "Set identity.built_in = true, or give them app passwords";
    let message = format!("AI assistants cannot sign in: {cause}. {remedy}");
    Some(finding("mcp", FindingStatus::Warning, message))
}

/// Validates a bearer token. An error names the setting to change.
pub(super) async fn verify<'a>(
    world: &World,
    provider: &'a ExternalProvider,
    text: &'a str,
    access_token: Option<&'a str>,
) -> Result<Profile<'a>, String> {
    let settings = &provider.settings;
    let token = match Unverified::parse(text) {
        Ok(token) if token.issuer == settings.issuer => token,
        Ok(token) => {
            let (seen, expected) = (token.issuer, &settings.issuer);
            return Err(format!("its 'iss' claim is '{seen}', but 'issuer' is '{expected}'"));
        }
        Err(error) if text.split('.').count() == 3 => return Err(error.to_string()),
        Err(_) => {
            return Err(
                "the token is opaque. Request a JWT with 'scope' or 'authorization_params', or set \
                 bearer_token = \"id_token\""
                    .to_owned(),
            );
        }
    };
    let profile = Profile::verify(provider, &token, access_token, world.wall()).await;
    profile.map_err(|error| error.to_string())
}

pub(super) async fn check_profile(world: &World, profile: &mut Profile<'_>) -> Vec<Finding> {
    let settings = profile.settings();
    let valid = format!("valid for the subject '{}' in {}", profile.subject, profile.tenant);
    let email = profile.verified_email().await.map_err(message_of);
    let mut findings = vec![outcome("token", Ok(valid)), outcome("email", email)];
    if settings.sync_groups != GroupSync::Off {
        let groups = profile.groups(world.wall()).await;
        findings.push(match groups.filter(|groups| !groups.names.is_empty()) {
            Some(groups) => outcome("groups", Ok(groups.names.join(", "))),
            None => {
                let message = format!("the claim '{}' lists no group", settings.claims.groups);
                finding("groups", FindingStatus::Warning, message)
            }
        });
    }
    findings
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::check_assistants;

    #[test]
    fn providers_that_cannot_sign_in_assistants_are_named() {
        let entra = "https://login.microsoftonline.com/id/v2.0";
        for (issuer, key, value, cause) in [
            ("https://accounts.google.com", "bearer_token", "id_token", Some("ID tokens")),
            (entra, "scope", "openid api://id/access", Some("Entra ID")),
            ("https://sts.windows.net/id/", "scope", "openid", Some("Entra ID")),
            (entra, "scope", "openid https://drive.example.com/mcp/access", None),
            ("https://login.example.com/realms/office", "scope", "openid", None),
        ] {
            let settings = serde_json::from_value(json!({ "issuer": issuer, key: value })).unwrap();
            let message = check_assistants(&settings).map(|finding| finding.message);
            let named = message.as_deref().map(|it| cause.is_some_and(|cause| it.contains(cause)));
            assert_eq!(named, cause.map(|_| true), "{issuer}: {message:?}");
        }
    }
}
