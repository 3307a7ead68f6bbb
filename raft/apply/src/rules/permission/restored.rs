//! The ACL of something restored from a backup, which must allow no more than it did then.
//!
//! Three things may have changed: what the parent passes down, the roles behind entries that refer
//! to share memberships, and which users and groups exist.

pub(crate) mod limit;

use node_base::{PermissionSet, TenantId, limits};
use raft_meta::access::copy::inherited;
use raft_meta::query::partial_restore::narrow::narrow;
use raft_meta::query::partial_restore::{exists, principal_of};
use raft_schema::chain::Chain;
use raft_schema::outcome::Refusal;
use raft_schema::table::acl::{AppliesTo, Effect, Entry, Trustee};
use raft_schema::table::partial_restore::IssueKind;
use raft_schema::tables::TableError;

use super::acl_store::{Acl, granted_by, save};
use super::intersect::{no_id, to_rights};
use crate::rules::{Abort, Txn};

/// Stores the ACL of the new share or item. Returns how it differs from the saved one.
pub(crate) fn store(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    chain: &Chain,
    own: &[Entry],
    saved_inherited: Option<&[Entry]>,
) -> Result<Option<IssueKind>, Abort> {
    let mut inherits = chain.item().is_none_or(|item| item.inherits);
    let (mut entries, mut issue) = (existing(txn, tenant, own)?, None);
    if let Some(saved) = saved_inherited {
        let saved = existing(txn, tenant, saved)?;
        let guests = raft_meta::query::guest::among(txn.reader(), tenant, &saved)?;
        if let Some(narrowed) = narrow(saved, live_inherited(txn, tenant, chain)?, &guests) {
            entries.extend(narrowed);
            (inherits, issue) = (false, Some(IssueKind::Restricted));
        }
    }
    if cap_memberships(txn, tenant, chain, &mut entries)? {
        issue = Some(IssueKind::Restricted);
    }
    // A saved ACL above the limit may have been truncated.
    if entries.len().max(own.len()) > limits::ACL_ENTRIES_MAX {
        (entries, issue) = (closed(&entries), Some(IssueKind::Closed));
    }
    let mut acl =
        if issue.is_some() { to_rights(entries, inherits) } else { Acl { entries, inherits } };
    for entry in &mut acl.entries {
        entry.id = txn.new_id();
    }
    if !acl.entries.is_empty() || !inherits {
        save(txn, tenant, chain, acl)?;
    }
    Ok(issue)
}

/// Drops the entries that have no effect. A group that was deleted after the batch was prepared
/// refuses it, because the group's deny entries must pass to its former members.
fn existing(txn: &Txn<'_>, tenant: TenantId, saved: &[Entry]) -> Result<Vec<Entry>, Abort> {
    let mut entries = Vec::new();
    for entry in saved {
        if has_effect(txn, tenant, entry)? {
            entries.push(entry.clone());
        } else if matches!((entry.effect, entry.trustee), (Effect::Deny, Trustee::Group(_)))
            && !entry.permissions.is_empty()
        {
            return Err(Refusal::PreconditionFailed.into());
        }
    }
    Ok(entries)
}

fn has_effect(txn: &Txn<'_>, tenant: TenantId, entry: &Entry) -> Result<bool, TableError> {
    let is_known = principal_of(entry).map_or(Ok(true), |it| exists(txn.reader(), tenant, it))?;
    Ok(is_known && !entry.permissions.is_empty() && entry.is_live(txn.now))
}

fn live_inherited(
    txn: &Txn<'_>,
    tenant: TenantId,
    chain: &Chain,
) -> Result<Vec<Entry>, TableError> {
    let mut entries = Vec::new();
    for mut entry in inherited(txn.reader(), txn.now, tenant, chain)? {
        if let Some(membership) = entry.membership {
            entry.permissions = granted_by(txn, tenant, chain.share_id, membership)?;
        }
        if has_effect(txn, tenant, &entry)? {
            entries.push(entry);
        }
    }
    Ok(entries)
}

/// Turns stated memberships into references to the live share, so that they end with the
/// membership. Returns whether a role has been raised, which a deny entry then offsets.
fn cap_memberships(
    txn: &Txn<'_>,
    tenant: TenantId,
    chain: &Chain,
    entries: &mut Vec<Entry>,
) -> Result<bool, TableError> {
    let mut raised = Vec::new();
    for mut entry in std::mem::take(entries) {
        if let Some(membership) = &mut entry.membership {
            membership.share = chain.share_id;
            let stated = std::mem::take(&mut entry.permissions);
            let excess = granted_by(txn, tenant, chain.share_id, *membership)? & !stated;
            if !excess.is_empty() {
                raised.push((stated.bits().count_ones(), excess, entry));
                continue;
            }
        }
        entries.push(entry);
    }
    // Last, and the highest saved role first, so that a denial hides no other grant.
    raised.sort_by_key(|(rank, ..)| std::cmp::Reverse(*rank));
    for (_, excess, entry) in &raised {
        let (effect, permissions) = (Effect::Deny, *excess);
        let denial = Entry { effect, permissions, membership: None, grant: None, ..*entry };
        entries.extend([denial, entry.clone()]);
    }
    Ok(!raised.is_empty())
}

/// Returns what replaces an ACL that is too long. Without its limits, an owner could reopen it.
fn closed(entries: &[Entry]) -> Vec<Entry> {
    let kept = entries.iter().filter(|it| it.is_owner_limit()).take(limits::ACL_ENTRIES_MAX - 1);
    let kept = kept.map(|limit| Entry { layer: 0, ..limit.clone() });
    kept.chain([deny_everything()]).collect()
}

fn deny_everything() -> Entry {
    Entry {
        id: no_id(),
        trustee: Trustee::Everyone,
        effect: Effect::Deny,
        permissions: PermissionSet::ALL,
        applies_to: AppliesTo::ThisAndChildren,
        layer: 0,
        membership: None,
        grant: None,
    }
}
