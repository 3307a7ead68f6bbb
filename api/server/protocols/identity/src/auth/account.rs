//! Finds or creates the account that a token of an identity provider stands for.

use api_http::error::ApiError;
use api_ops::OpError;
use api_ops::meta::command::people::{IdentityClaims, SignIn};
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::account_link::{self, Resolution};
use api_ops::meta::table::credential::ExternalIdentity;
use api_ops::meta::table::people::AdminRole;
use api_ops::meta::{Refusal, Scopes, command, query};
use api_types::v1::error::ErrorCode;
use node_base::{Duration, Sha256, TenantId, UserId};

use super::profile::Profile;
use super::{Authenticator, VerifiedToken};

/// UserInfo is asked for a known user's name and address only while the token is this new, so an
/// outage of the provider does not slow down the users who are signed in.
const USER_INFO_TOKEN_AGE_MAX: Duration = Duration::from_secs(120);

impl Authenticator {
    /// Returns the issuers in the node's settings that can sign users in to a tenant.
    pub fn configured_issuers(&self, tenant: TenantId) -> Vec<String> {
        let all = self.providers.iter().map(|provider| &provider.settings);
        all.filter(|it| it.tenant_claim.is_some() || it.tenant_for(None) == Some(tenant))
            .map(|settings| settings.issuer.clone())
            .collect()
    }

    pub(super) async fn provider_claims(
        &self,
        mut profile: Profile<'_>,
    ) -> Result<VerifiedToken, ApiError> {
        let tenant = profile.tenant;
        let (user, external) = Box::pin(self.find_account(&mut profile)).await?;
        let default = if external.is_some() {
            Scopes::ALL
        } else {
            self.apply_groups(&mut profile, user).await?;
            default_scopes(&profile)
        };
        let claims = &profile.claims;
        let scopes = Scopes::parse(&claims.scopes()).unwrap_or(default);
        let (actor, until) = (claims.actor().map(str::to_owned), claims.valid_until());
        Ok(VerifiedToken {
            tenant,
            user,
            scopes,
            actor,
            kid: None,
            password_epoch: None,
            token: None,
            until,
            admitted: None,
            external,
            identity: external.is_none().then(|| identity_of(&profile)),
            provider_revision: None,
        })
    }

    /// Returns the account, and for a service account the digest of its external identity.
    async fn find_account(
        &self,
        profile: &mut Profile<'_>,
    ) -> Result<(UserId, Option<Sha256>), ApiError> {
        let (tenant, identity) = (profile.tenant, identity_of(profile));
        let (digest, local) = (identity.digest(tenant), identity.clone());
        let known = self.ops.read_local(move |t| account_link::resolve(t, tenant, &local, ""));
        let mut known = known.await?;
        if !matches!(known, Resolution::Linked(_)) {
            // This node may not have applied the link yet.
            let current = self.ops.read_linearizable(move |tables| {
                let service = query::credential::by_digest(tables, digest)?.map(|it| it.key.1);
                Ok((account_link::resolve(tables, tenant, &identity, "")?, service))
            });
            known = match current.await? {
                (Resolution::New, Some(account)) if !profile.provider.is_of_tenant() => {
                    return Ok((account, Some(digest)));
                }
                (resolution, _) => resolution,
            };
        }
        let user = match known {
            Resolution::Linked(user) => self.follow(profile, user).await.map(|()| user)?,
            Resolution::Deleted(_) => self.readmit(profile).await?,
            _ => self.provision(profile).await?,
        };
        Ok((user, None))
    }

    fn claims_of(&self, profile: &Profile<'_>) -> IdentityClaims {
        let (email, now) = (profile.email(), self.world.wall());
        let is_trusted =
            profile.email_problem().is_none() && profile.provider.require_domain(email).is_ok();
        IdentityClaims {
            identity: identity_of(profile),
            email: is_trusted.then(|| email.to_owned()),
            name: name_of(profile).map(str::to_owned),
            issued_at: profile.claims.issued_at().unwrap_or(now),
            role_max: role_max(profile),
        }
    }

    /// Makes a linked account's name and address follow the provider. Writes only if they differ.
    async fn follow(&self, profile: &mut Profile<'_>, user: UserId) -> Result<(), ApiError> {
        let (tenant, now) = (profile.tenant, self.world.wall());
        let issued_at = profile.claims.issued_at();
        if (profile.email_problem().is_some() || name_of(profile).is_none())
            && issued_at.is_some_and(|at| now < at.after(USER_INFO_TOKEN_AGE_MAX))
            && let Err(error) = profile.fetch_user_info().await
        {
            tracing::debug!(?error, "UserInfo failed; the user's name and address are unchanged");
        }
        let claims = self.claims_of(profile);
        let compared = claims.clone();
        let account = self.ops.read_local(move |tables| {
            let role = query::people::user(tables, tenant, user)?.and_then(|row| row.admin_role);
            let change = account_link::profile_change(tables, (tenant, user), &compared)?;
            Ok((role, !change.is_empty()))
        });
        let (role, differs) = account.await?;
        if role > Some(claims.role_max) {
            return Err(sign_in_failure(Refusal::RoleMissing));
        }
        if !differs {
            return Ok(());
        }
        match self.ops.propose_as_node(SignIn { tenant, claims }).await {
            // Admission reports a user who was suspended or deleted meanwhile.
            Ok(_) | Err(OpError::Refused(_)) => Ok(()),
            Err(error) => Err(error.into()),
        }
    }

    /// Makes the user's memberships follow the token. Writes only if they differ.
    async fn apply_groups(&self, profile: &mut Profile<'_>, user: UserId) -> Result<(), ApiError> {
        let Some(claim) = profile.groups(self.world.wall()).await else { return Ok(()) };
        let (tenant, listed) = (profile.tenant, claim.clone());
        let differs = self.ops.read_local(move |tables| {
            query::credential::claim_differs(tables, (tenant, user), &listed)
        });
        if !differs.await? {
            return Ok(());
        }
        let command = command::credential::ApplyGroupClaim { tenant, user, claim };
        match self.ops.propose_as_node(command).await {
            // Admission reports a deleted user.
            Ok(()) | Err(OpError::Refused(Refusal::NotFound(_))) => Ok(()),
            Err(error) => Err(error.into()),
        }
    }

    /// Signs the identity of a deleted user in to the account that was added for its address.
    async fn readmit(&self, profile: &mut Profile<'_>) -> Result<UserId, ApiError> {
        let (tenant, identity) = (profile.tenant, identity_of(profile));
        let email = profile.verified_email().await.unwrap_or_default();
        // A renewed token is only as new as the sign-in that it comes from.
        let signed_in_at = profile.claims.authenticated_at().or(profile.claims.issued_at());
        let claims = IdentityClaims {
            issued_at: signed_in_at.unwrap_or_default(),
            ..self.claims_of(profile)
        };
        let checked = self.ops.read_local(move |tables| {
            if let Resolution::Deleted(_) =
                account_link::resolve(tables, tenant, &identity, &email)?
            {
                return Ok(Err(Refusal::NotFound(ResourceKind::User)));
            }
            account_link::require_successor_token(tables, tenant, &claims)
        });
        match checked.await? {
            Ok(()) => self.provision(profile).await,
            Err(Refusal::IdentityOffboarded) => {
                let message = format!(
                    "Your former account was off-boarded. To use a new account, ask an \
                     administrator to link it to the subject '{}'.",
                    profile.subject
                );
                Err(ApiError::new(ErrorCode::PermissionDenied, message))
            }
            Err(refusal) => Err(sign_in_failure(refusal)),
        }
    }

    /// Creates the user of a new subject. The e-mail address must be verified, because it claims
    /// the account and the invitations that were created for it.
    async fn provision(&self, profile: &mut Profile<'_>) -> Result<UserId, ApiError> {
        let email = profile.verified_email().await?;
        profile.provider.require_domain(&email)?;
        let (tenant, claims) = (profile.tenant, self.claims_of(profile));
        self.ops.propose_as_node(SignIn { tenant, claims }).await.map_err(|error| match error {
            OpError::Refused(refusal) => sign_in_failure(refusal),
            error => error.into(),
        })
    }
}

/// Returns the scopes of a user's token that names none. The user has agreed to nothing when
/// another application, such as an assistant, gets such a token, so it can at most read.
fn default_scopes(profile: &Profile<'_>) -> Scopes {
    let (settings, claims) = (profile.settings(), &profile.claims);
    let scopes = settings.default_scopes.as_deref().and_then(Scopes::parse);
    let scopes = scopes.unwrap_or(Scopes::DEFAULT);
    let is_foreign = settings.client_id.as_deref().is_some_and(|id| claims.are_of_other_client(id))
        || claims.are_for_mcp(settings.audience.as_deref());
    if is_foreign { scopes.capped_by(Scopes::READ_ONLY) } else { scopes }
}

fn identity_of(profile: &Profile<'_>) -> ExternalIdentity {
    ExternalIdentity { issuer: profile.settings().issuer.clone(), subject: profile.subject.clone() }
}

fn name_of<'a>(profile: &'a Profile<'_>) -> Option<&'a str> {
    profile.claims.text(&profile.settings().claims.name)
}

fn role_max(profile: &Profile<'_>) -> AdminRole {
    if profile.provider.is_of_tenant() { AdminRole::TenantAdmin } else { AdminRole::SuperAdmin }
}

fn sign_in_failure(refusal: Refusal) -> ApiError {
    let not_created = |cause: &str| format!("Your account cannot be created: {cause}.");
    let message = match refusal {
        Refusal::Suspended | Refusal::IdentityOffboarded | Refusal::TokenPredatesDeletion => {
            return refusal.into();
        }
        Refusal::NotFound(ResourceKind::User) => {
            let message = "The user of this access token was deleted.";
            return ApiError::new(ErrorCode::AuthTokenInvalid, message);
        }
        Refusal::RoleMissing => "A tenant's own identity provider cannot sign in a partner or \
                                 super administrator."
            .to_owned(),
        Refusal::AlreadyExists => not_created(
            "another account already uses your e-mail address. If it is yours, ask your \
             administrator to link it to this identity provider",
        ),
        Refusal::NotFound(_) => not_created(
            "this identity provider's organization does not exist. Contact your administrator",
        ),
        other => not_created(&format!(
            "the access token's claims were rejected ({other}). Contact your administrator"
        )),
    };
    ApiError::new(ErrorCode::PermissionDenied, message)
}
