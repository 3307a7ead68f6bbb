//! The real sign-in of `identity check`. It reports claims, user and role, and changes no account.

use api_http::error::ApiError;
use api_ops::Ops;
use api_ops::meta::query::account_link::{self, Resolution};
use api_ops::meta::query::directory;
use api_ops::meta::table::credential::ExternalIdentity;
use api_ops::meta::table::people::{AdminRole, UserStatus};
use api_ops::meta::{Reader, Scopes, TableError};
use api_types::v1::auth::{CallbackQuery, TokenRequest, Tokens};
use node_world::World;
use serde::{Deserialize, Serialize};

use super::check::{Finding, FindingStatus, check_profile, finding, message_of, outcome, verify};
use super::client::authorization_request;
use super::id_token;
use super::keys::ExternalProvider;
use super::profile::Profile;
use super::settings::{BearerToken, IssuerSettings};

/// One run of the authorization code flow, with the redirect of the command-line client.
pub struct TrialSignIn {
    provider: ExternalProvider,
    world: World,
    state: String,
    nonce: String,
    verifier: String,
}

/// Who signed in. Only a running node can tell which account that is.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct TrialIdentity {
    tenant: String,
    identity: ExternalIdentity,
    /// Empty unless it is verified.
    email: String,
    scopes: Scopes,
}

impl TrialSignIn {
    pub fn new(world: &World, settings: &IssuerSettings) -> Self {
        let secret = || format!("{:032x}{:032x}", world.random(), world.random());
        let provider = ExternalProvider::new(settings.clone(), world.clone());
        Self {
            provider,
            world: world.clone(),
            state: secret(),
            nonce: secret(),
            verifier: secret(),
        }
    }

    /// Returns the URL to open in a browser.
    pub async fn url(&self) -> Result<String, String> {
        let settings = &self.provider.settings;
        let discovery = self.provider.discovery().await.map_err(|error| error.to_string())?;
        let endpoint = self.provider.authorization_url(&discovery);
        let endpoint = endpoint.ok_or("the provider has no authorization endpoint")?;
        let fields = [
            ("client_id", settings.client_id.as_deref().unwrap_or_default()),
            ("redirect_uri", settings.desktop_callback_url()),
            ("scope", settings.scope()),
            ("state", self.state.as_str()),
            ("nonce", self.nonce.as_str()),
        ];
        Ok(authorization_request(&endpoint, &self.verifier, &fields))
    }

    /// Finishes the sign-in with the URL that the provider redirected to, and renews it once.
    pub async fn finish(
        &self,
        redirect: &str,
        findings: &mut Vec<Finding>,
    ) -> Result<TrialIdentity, String> {
        let settings = &self.provider.settings;
        let request = TokenRequest {
            grant_type: "authorization_code".to_owned(),
            code: Some(self.code_in(redirect)?),
            redirect_uri: Some(settings.desktop_callback_url().to_owned()),
            code_verifier: Some(self.verifier.clone()),
            ..TokenRequest::default()
        };
        let tokens = self.request(request).await?;
        let (text, now) = (tokens.id_token.as_deref(), self.world.wall());
        let validated = id_token::validate(&self.provider, text, Some(&self.nonce), now).await;
        if let Some(claims) = validated.map_err(message_of)? {
            findings.push(outcome("id token", Ok(serde_json::json!(claims).to_string())));
        }
        let mut profile = self.profile(&tokens).await?;
        findings.extend(check_profile(&self.world, &mut profile).await);
        findings.push(outcome("claims", Ok(serde_json::json!(profile.claims).to_string())));
        findings.push(match tokens.refresh_token.clone() {
            Some(token) => outcome("renewal", self.renew(token, &profile.subject).await),
            None => {
                let message = "no refresh token was issued, so a session ends with its first \
                               token. Allow offline access for the client";
                finding("renewal", FindingStatus::Warning, message)
            }
        });
        let default = settings.default_scopes.as_deref().and_then(Scopes::parse);
        Ok(TrialIdentity {
            tenant: profile.tenant.to_string(),
            email: profile.verified_email().await.unwrap_or_default(),
            scopes: Scopes::parse(&profile.claims.scopes()).or(default).unwrap_or(Scopes::DEFAULT),
            identity: ExternalIdentity {
                issuer: settings.issuer.clone(),
                subject: profile.subject,
            },
        })
    }

    fn code_in(&self, redirect: &str) -> Result<String, String> {
        let query = redirect.trim().split(['?', '#']).nth(1).unwrap_or_default();
        let query: CallbackQuery = serde_urlencoded::from_str(query).unwrap_or_default();
        if let Some(cause) = query.error_description.or(query.error) {
            return Err(format!("the provider refused the sign-in: {cause}"));
        }
        let code = query.code.filter(|_| query.state.as_ref() == Some(&self.state));
        code.ok_or_else(|| "the URL has no code of this sign-in; paste all of it".to_owned())
    }

    async fn request(&self, request: TokenRequest) -> Result<Tokens, String> {
        let reply = Box::pin(self.provider.request_tokens(request)).await.map_err(message_of)?;
        reply.map_err(|(_, refusal)| {
            format!(
                "the provider refused it: {}",
                refusal.error_description.unwrap_or(refusal.error)
            )
        })
    }

    async fn profile<'a>(&'a self, tokens: &'a Tokens) -> Result<Profile<'a>, String> {
        let bearer = match self.provider.settings.bearer_token {
            BearerToken::AccessToken => &tokens.access_token,
            BearerToken::IdToken => tokens.id_token.as_ref().ok_or("no ID token was issued")?,
        };
        Box::pin(verify(&self.world, &self.provider, bearer, Some(&tokens.access_token))).await
    }

    async fn renew(&self, token: String, subject: &str) -> Result<String, String> {
        let request = TokenRequest {
            grant_type: "refresh_token".to_owned(),
            refresh_token: Some(token),
            ..TokenRequest::default()
        };
        let tokens = self.request(request).await?;
        let uses_id_tokens = self.provider.settings.bearer_token == BearerToken::IdToken;
        let profile = if uses_id_tokens && tokens.id_token.is_none() {
            let profile = Box::pin(Profile::from_user_info(&self.provider, &tokens.access_token));
            let context = "no ID token was issued, and UserInfo cannot replace it";
            profile.await.map_err(|error| format!("{context}: {error}"))?
        } else {
            self.profile(&tokens).await?
        };
        if profile.subject != subject {
            return Err("the renewed token has another subject; check 'claims.sub'".to_owned());
        }
        Ok("the renewed token is valid".to_owned())
    }
}

impl TrialIdentity {
    /// Returns the finding about the user, followed by the one about the role if there is a user.
    pub async fn check_account(self, ops: &Ops) -> Result<Vec<(FindingStatus, String)>, ApiError> {
        Ok(ops.read_linearizable(move |tables| self.describe(tables)).await?)
    }

    fn describe(&self, tables: &dyn Reader) -> Result<Vec<(FindingStatus, String)>, TableError> {
        let failed = |message: &str| Ok(vec![(FindingStatus::Failed, message.to_owned())]);
        let mut tenants = directory::tenants(tables)?.into_iter();
        let Some((tenant, _)) = tenants.find(|(id, _)| id.to_string() == self.tenant) else {
            return failed("the tenant does not exist; see 'scaidrived tenant list'");
        };
        let resolution = account_link::resolve(tables, tenant, &self.identity, &self.email)?;
        let (id, verb) = match resolution {
            Resolution::Linked(id) => (id, "signs in as"),
            Resolution::Claims(id) => (id, "the first sign-in links"),
            Resolution::New if self.email.is_empty() => {
                return failed("no account can be created without a verified address");
            }
            Resolution::New => {
                let message = format!("the first sign-in creates {}", self.email);
                return Ok(vec![(FindingStatus::Ok, message), self.describe_role(None)]);
            }
            Resolution::Taken => {
                return failed("an existing account has this address; link it to the provider");
            }
            Resolution::Deleted(_) => return failed("the account was deleted; add it again"),
        };
        let user = directory::user(tables, tenant, id)?;
        let Some(user) = user.filter(|user| user.status != UserStatus::Suspended) else {
            return failed("the account is suspended");
        };
        let message = format!("{verb} {} ({id})", user.email);
        Ok(vec![(FindingStatus::Ok, message), self.describe_role(user.admin_role)])
    }

    fn describe_role(&self, role: Option<AdminRole>) -> (FindingStatus, String) {
        let (name, needed) = match role {
            None => ("no administrative role", "files:read"),
            Some(AdminRole::TenantAdmin) => ("tenant_admin", "tenant:admin"),
            Some(AdminRole::PartnerAdmin) => ("partner_admin", "partner:admin"),
            Some(AdminRole::SuperAdmin) => ("super_admin", "admin:*"),
        };
        if Scopes::parse(needed).is_some_and(|needed| self.scopes.includes(needed)) {
            let scopes: Vec<&str> = self.scopes.iter().map(|scope| scope.name()).collect();
            return (FindingStatus::Ok, format!("{name}, with the scopes {}", scopes.join(" ")));
        }
        let advice = "add it to 'default_scopes', or to 'scope' if the provider issues it";
        (FindingStatus::Warning, format!("{name}, but the token lacks '{needed}'; {advice}"))
    }
}
