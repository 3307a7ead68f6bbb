//! Links existing accounts to an identity provider, for the REST API and the node's socket.

use api_http::error::ApiError;
use api_ops::meta::command::people;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::account_link::{self, LinkStatus};
use api_ops::meta::table::people::AdminRole;
use api_ops::meta::{Scope, query};
use api_ops::{Authority, Call, OpError};
use api_types::v1::account_links::{
    AccountLink, AccountLinkSummary, LinkAccount, LinkAccounts, LinkedAccounts,
};
use node_base::{TenantId, UserId};

use crate::state::IdentityState;

/// The account links of one tenant.
pub struct Linking<'a> {
    state: &'a IdentityState,
    tenant: TenantId,
    authority: Authority<'a>,
}

impl<'a> Linking<'a> {
    pub fn as_operator(state: &'a IdentityState, tenant: TenantId) -> Self {
        Self { state, tenant, authority: Authority::Operator }
    }

    /// Acts as the caller.
    ///
    /// # Errors
    /// 403 unless the caller administers the tenant.
    pub async fn as_administrator(
        state: &'a IdentityState,
        call: &'a Call,
    ) -> Result<Self, ApiError> {
        let plain = Call::new(call.actor.clone());
        let is_allowed = state.ops.query(&plain, |_, viewer| {
            Ok(viewer.require_role(Scope::TenantAdmin, AdminRole::TenantAdmin)?)
        });
        is_allowed.await?;
        Ok(Self { state, tenant: call.tenant(), authority: Authority::User(call) })
    }

    async fn statuses(&self, only: Option<UserId>) -> Result<Vec<LinkStatus>, OpError> {
        let (ops, tenant) = (&self.state.ops, self.tenant);
        let now = ops.world.wall();
        ops.read_linearizable(move |tables| account_link::statuses(tables, now, tenant, only)).await
    }

    /// Returns the tenant's issuers, each with the highest role that it may sign in.
    async fn providers(&self) -> Result<Vec<(String, AdminRole)>, OpError> {
        let (ops, tenant) = (&self.state.ops, self.tenant);
        let own = ops.read_linearizable(move |tables| query::sign_in::provider(tables, tenant));
        let own = own.await?.map(|provider| (provider.issuer, AdminRole::TenantAdmin));
        let configured = self.state.identity.configured_issuers(tenant);
        let configured = configured.into_iter().map(|issuer| (issuer, AdminRole::SuperAdmin));
        Ok(own.into_iter().chain(configured).collect())
    }

    async fn provider(&self, named: Option<&str>) -> Result<(String, AdminRole), ApiError> {
        let providers = self.providers().await?;
        let found = match named {
            Some(named) => providers.iter().find(|(issuer, _)| issuer == named),
            None => providers.first().filter(|_| providers.len() == 1),
        };
        found.cloned().ok_or_else(|| {
            let issuers: Vec<&str> = providers.iter().map(|(issuer, _)| issuer.as_str()).collect();
            let problem = if issuers.is_empty() {
                "must be an identity provider of the tenant, which has none yet".to_owned()
            } else {
                format!("must be one of: {}", issuers.join(", "))
            };
            ApiError::invalid("body", &["issuer"], problem)
        })
    }

    pub async fn summary(&self) -> Result<AccountLinkSummary, ApiError> {
        let issuers = self.providers().await?.into_iter().map(|(issuer, _)| issuer).collect();
        let mut summary = AccountLinkSummary { issuers, ..AccountLinkSummary::default() };
        for status in self.statuses(None).await? {
            if status.pending_issuer.is_some() {
                summary.pending += 1;
            } else if status.identity.is_some_and(|it| summary.issuers.contains(&it.issuer)) {
                summary.linked += 1;
            } else {
                summary.unlinked += 1;
            }
        }
        Ok(summary)
    }

    pub async fn get(&self, user: UserId) -> Result<AccountLink, ApiError> {
        let status = self.statuses(Some(user)).await?.pop();
        let LinkStatus { identity, pending_issuer, .. } =
            status.ok_or_else(|| ApiError::not_found(ResourceKind::User))?;
        let (issuer, subject) = identity.map(|it| (it.issuer, it.subject)).unzip();
        Ok(AccountLink { user_id: user.to_string(), issuer, subject, pending_issuer })
    }

    pub async fn link(&self, user: UserId, request: LinkAccount) -> Result<AccountLink, ApiError> {
        // An unknown user is reported before an unknown provider.
        self.get(user).await?;
        let (issuer, role_max) = self.provider(request.issuer.as_deref()).await?;
        let command = people::LinkAccount { user, issuer, subject: request.subject, role_max };
        let taken = "Another account is linked to this subject. Delete or relink it first.";
        self.state
            .ops
            .propose_as(self.authority, command)
            .await
            .map_err(ApiError::if_exists(taken))?;
        self.get(user).await
    }

    pub async fn cancel(&self, user: UserId) -> Result<(), ApiError> {
        Ok(self.state.ops.propose_as(self.authority, people::CancelPendingLink { user }).await?)
    }

    /// Commits in batches. Repeating it after a failure is safe.
    pub async fn link_all(self, request: LinkAccounts) -> Result<LinkedAccounts, ApiError> {
        let (issuer, _) = self.provider(request.issuer.as_deref()).await?;
        let mut result = LinkedAccounts { issuer, ..LinkedAccounts::default() };
        let mut users = Vec::new();
        for status in self.statuses(None).await? {
            if !request.relink && status.identity.is_some_and(|it| it.issuer == result.issuer) {
                result.already_linked += 1;
            } else if status.role > Some(AdminRole::TenantAdmin) {
                result.skipped += 1;
            } else {
                users.push(status.user);
            }
        }
        if request.dry_run {
            return Ok(LinkedAccounts { pending: users.len() as u64, ..result });
        }
        let (issuer, relink) = (result.issuer.clone(), request.relink);
        let all = people::LinkAccounts { users, issuer, relink };
        result.pending = self.state.ops.link_accounts(self.authority, all).await?;
        Ok(result)
    }
}
