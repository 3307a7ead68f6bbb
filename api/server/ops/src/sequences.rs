//! Requests that take several commands. Each command is atomic, but the sequence is not, so a
//! caller whose request fails repeats it.

use node_base::{GroupId, Role, Sha256, Timestamp, UserId};
use raft_meta::IdempotencyKey;
use raft_meta::command::import::DeleteJournal;
use raft_meta::command::people::{LINKS_MAX, LinkAccounts};
use raft_meta::command::provisioning::{MEMBER_CHANGES_MAX, SaveGroup};
use raft_meta::command::quota;
use raft_meta::command::sharing::{self, Granted, Recipient, SetGrantHistory};
use raft_meta::table::acl::Target;
use raft_meta::table::people::Principal;
use raft_meta::table::quota::{LimitType, Quota, QuotaTarget};
use raft_meta::table::sharing::LimitedRole;

use crate::authority::Authority;
use crate::call::{Call, Ops};
use crate::error::OpError;

/// The same access to one item or share for several recipients.
pub struct NewGrants {
    pub target: Target,
    pub recipients: Vec<Recipient>,
    pub role: Role,
    /// Takes the place of `role`.
    pub limited_role: Option<LimitedRole>,
    pub message: Option<String>,
    pub expires_at: Option<Timestamp>,
    /// Whether guests and groups see what happened before the grant.
    pub includes_history: Option<bool>,
}

/// A change of one grant. What is `None` stays as it is.
pub struct GrantChange {
    pub target: Target,
    pub principal: Principal,
    pub role: Option<Role>,
    /// Takes the place of `role`.
    pub limited_role: Option<LimitedRole>,
    pub expires_at: Option<Option<Timestamp>>,
    pub includes_history: Option<bool>,
}

/// Derives the call for further commands, because an idempotency key stands for one command.
fn without_key(call: &Call) -> Call {
    Call { idempotency_key: None, ..call.clone() }
}

/// Derives the call for a request's second command. `If-Match` applies only to the first. It has
/// its own idempotency key, so that a retry does not undo later changes.
fn second(call: &Call) -> Call {
    let idempotency_key = call.idempotency_key.as_ref().map(|idempotency_key| {
        let key = node_base::sha256(format!("{} second", idempotency_key.key).as_bytes());
        IdempotencyKey::new(key.to_string(), idempotency_key.request)
    });
    Call { idempotency_key, if_revision: None, ..call.clone() }
}

impl Ops {
    /// Creates the grants, and then sets what they show of the past.
    pub async fn create_grants(
        &self,
        call: &Call,
        new: NewGrants,
    ) -> Result<Vec<Granted>, OpError> {
        let NewGrants { target, recipients, role, message, expires_at, .. } = new;
        let granted = if let Some(role) = new.limited_role {
            let command =
                sharing::ShareWithLimitedRole { target, recipients, role, message, expires_at };
            self.propose(call, command).await?
        } else {
            let command = sharing::ShareWith { target, recipients, role, message, expires_at };
            self.propose(call, command).await?
        };
        let Some(is_included) = new.includes_history else { return Ok(granted) };
        for &Granted { principal, is_guest, .. } in &granted {
            if is_guest || matches!(principal, Principal::Group(_)) {
                let command = SetGrantHistory { target, principal, is_included };
                self.propose(&without_key(call), command).await?;
            }
        }
        Ok(granted)
    }

    /// Changes a grant's role and end, and then what it shows of the past.
    pub async fn change_grant(&self, call: &Call, change: GrantChange) -> Result<(), OpError> {
        let GrantChange { target, principal, role, limited_role, expires_at, .. } = change;
        let history = change.includes_history.map(|is_included| SetGrantHistory {
            target,
            principal,
            is_included,
        });
        if let Some(role) = limited_role {
            let command = sharing::SetLimitedRole { target, principal, role, expires_at };
            self.propose(call, command).await?;
        } else if role.is_some() || expires_at.is_some() || history.is_none() {
            let command = sharing::ChangeGrant { target, principal, role, expires_at };
            self.propose(call, command).await?;
        } else if let Some(history) = history {
            return self.propose(call, history).await;
        }
        match history {
            Some(history) => self.propose(&without_key(call), history).await,
            None => Ok(()),
        }
    }

    /// Sets or removes the quota of a user whom the same call has just created or changed.
    pub async fn then_set_user_limit(
        &self,
        call: &Call,
        user: UserId,
        before: Option<Quota>,
        limit: Option<u64>,
    ) -> Result<(), OpError> {
        let target = QuotaTarget::User(call.tenant(), user);
        let set = match (limit, before) {
            (None, None) => return Ok(()),
            (None, Some(_)) => return self.propose(&second(call), quota::Remove { target }).await,
            (Some(limit_bytes), before) => quota::Set {
                target,
                limit_bytes,
                limit_type: before.as_ref().map_or(LimitType::Hard, |before| before.limit_type),
                warning_thresholds: before.as_ref().map_or([70, 85, 95], |b| b.warning_thresholds),
                grace_period_days: before.as_ref().map_or(7, |before| before.grace_period_days),
                grace_extra_percent: before
                    .as_ref()
                    .map_or(10, |before| before.grace_extra_percent),
            },
        };
        self.propose(&second(call), set).await
    }

    /// Links any number of accounts to their provider. Returns how many now await a sign-in.
    pub async fn link_accounts(
        &self,
        authority: Authority<'_>,
        all: LinkAccounts,
    ) -> Result<u64, OpError> {
        let plain;
        let unkeyed = match authority {
            Authority::User(call) => {
                plain = Call::new(call.actor.clone());
                Authority::User(&plain)
            }
            Authority::Operator => Authority::Operator,
        };
        let mut pending = 0;
        for batch in all.users.chunks(LINKS_MAX) {
            let (users, issuer) = (batch.to_vec(), all.issuer.clone());
            let command = LinkAccounts { users, issuer, relink: all.relink };
            pending += u64::from(self.propose_as(unkeyed, command).await?);
        }
        Ok(pending)
    }

    /// Saves a provisioned group with any number of member changes. Removals come first.
    pub async fn save_group(&self, call: &Call, mut rest: SaveGroup) -> Result<GroupId, OpError> {
        loop {
            let removals = rest.remove.len().min(MEMBER_CHANGES_MAX);
            let additions = rest.add.len().min(MEMBER_CHANGES_MAX - removals);
            let command = SaveGroup {
                existing: rest.existing,
                name: rest.name.take(),
                external_id: rest.external_id.take(),
                add: rest.add.drain(..additions).collect(),
                remove: rest.remove.drain(..removals).collect(),
            };
            let group = self.propose(call, command).await?;
            if rest.add.is_empty() && rest.remove.is_empty() {
                return Ok(group);
            }
            rest.existing = Some(group);
        }
    }

    /// Deletes an import's journal, of which one command removes only a part.
    pub async fn delete_import_journal(&self, call: &Call, id: Sha256) -> Result<(), OpError> {
        while self.propose(&without_key(call), DeleteJournal { id }).await? > 0 {}
        Ok(())
    }
}
