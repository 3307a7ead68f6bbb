//! Applies the access restrictions made since a backup to an item or share restored from it, so
//! that the copy is no more open than its live original. Each is listed in the restore's report.

use std::collections::BTreeSet;

use node_base::{Role, TenantId, feature};
use raft_meta::access::is_live;
use raft_meta::query::guest;
use raft_meta::query::partial_restore::plan::principal_name;
use raft_meta::query::partial_restore::{exists, links};
use raft_meta::query::tree::holder;
use raft_schema::chain::Chain;
use raft_schema::command::partial_restore::{Origin, SavedItem, SavedShare};
use raft_schema::table;
use raft_schema::table::acl::{Effect, Entry, Trustee};
use raft_schema::table::item::{Body, Item};
use raft_schema::table::partial_restore::{IssueKind, Report};
use raft_schema::table::people::Principal;
use raft_schema::table::share::{Member, Members};
use raft_schema::tables::TableError;

use crate::rules::Txn;
use crate::rules::permission::restored::limit::{self, Restriction};

/// The users and groups that one issue names.
const NAMES_MAX: usize = 10;

/// A restored item or share, and the report that lists its restrictions.
pub(super) struct RestoredCopy<'a> {
    pub(super) tenant: TenantId,
    pub(super) chain: Chain,
    /// Its path in the backup.
    pub(super) path: &'a str,
    pub(super) report: &'a mut Report,
}

impl RestoredCopy<'_> {
    /// Limits an item by its live original, and by the item that has taken its name.
    pub(super) fn restrict_item(
        &mut self,
        txn: &mut Txn<'_>,
        (saved, origin): (&SavedItem, &Origin),
        original: Option<&Chain>,
    ) -> Result<(), TableError> {
        self.reload(txn)?;
        let Some((id, item)) = self.chain.items.first().cloned() else { return Ok(()) };
        if item.owner != saved.row.owner {
            // A new owner must not gain what entries for the creator gave to the previous one.
            let mut model = self.chain.clone();
            model.items[0].1.owner = saved.row.owner;
            self.limit(txn, &model)?;
        }
        // Most items only inherit, from a restored parent that is already limited.
        let only_inherits = |live: &Item| {
            saved.inherited.is_none()
                && !item.has_own_acl()
                && !live.has_own_acl()
                && (live.share, live.parent) == (saved.row.share, saved.row.parent)
        };
        if let Some(original) = original.filter(|it| !it.item().is_some_and(only_inherits)) {
            self.limit(txn, original)?;
        }
        if item.name != saved.row.name
            && let Some(other) =
                holder(txn.reader(), self.tenant, &self.chain.parent(), &saved.row.name, Some(id))?
            && other != origin.item
            && let Some(other) = Chain::of(txn.reader(), self.tenant, other)?
            && other.item().map(|it| it.body == Body::Folder) == Some(item.body == Body::Folder)
        {
            self.limit(txn, &other)?;
        }
        self.block_links(txn, origin, original)
    }

    /// Keeps out the links that did not show the item in the backup, or do not show it now.
    fn block_links(
        &mut self,
        txn: &mut Txn<'_>,
        origin: &Origin,
        original: Option<&Chain>,
    ) -> Result<(), TableError> {
        let showing = |chain: &Chain| links::showing(txn.reader(), txn.now, self.tenant, chain);
        let mut found = showing(&self.chain)?;
        let current = original.filter(|_| !found.is_empty()).map(showing).transpose()?;
        found.retain(|link, _| {
            !origin.links.contains(link)
                || current.as_ref().is_some_and(|it| !it.contains_key(link))
        });
        if found.is_empty() {
            return Ok(());
        }
        let creators = found.into_values().map(Trustee::User).collect();
        let restriction = limit::deny_sharing(txn, self.tenant, &self.chain, creators)?;
        self.note(txn, IssueKind::LinksBlocked, &restriction)
    }

    pub(super) fn limit(&mut self, txn: &mut Txn<'_>, model: &Chain) -> Result<(), TableError> {
        match limit::to_model(txn, self.tenant, &self.chain, model)? {
            Some(restriction) => self.note(txn, IssueKind::AccessReduced, &restriction),
            None => Ok(()),
        }
    }

    fn note(
        &mut self,
        txn: &Txn<'_>,
        kind: IssueKind,
        restriction: &Restriction,
    ) -> Result<(), TableError> {
        if restriction.is_closed {
            self.report.note(IssueKind::Closed, self.path, None);
        } else {
            self.report.note(kind, self.path, names(txn, self.tenant, &restriction.trustees)?);
        }
        self.reload(txn)
    }

    /// Reads the item and its ancestors again, because storing an ACL changes the item's row.
    fn reload(&mut self, txn: &Txn<'_>) -> Result<(), TableError> {
        let chain = Chain::of_target(txn.reader(), self.tenant, self.chain.target())?;
        self.chain = chain.ok_or(TableError::Invariant("a restored item is missing"))?;
        Ok(())
    }
}

/// Returns a saved share with the owner of its live original, and with the memberships of both.
pub(super) fn share(
    txn: &Txn<'_>,
    tenant: TenantId,
    (saved, original): (&SavedShare, &Chain),
    report: &mut Report,
) -> Result<SavedShare, TableError> {
    let (mut share, mut reduced) = (saved.clone(), BTreeSet::new());
    let owner = original.share.owner;
    let member = |principal: Principal| {
        table::get::<Members>(txn.reader(), &(tenant, original.share_id, principal))
    };
    share.row.owner = owner;
    share.row.is_public &= original.share.is_public;
    reduced.extend((share.row.is_public != saved.row.is_public).then_some(Trustee::Everyone));
    share.members = member(owner)?.map(|row| (owner, row)).into_iter().collect();
    for (principal, then) in &saved.members {
        let is_current = is_live(then, txn.now) && exists(txn.reader(), tenant, *principal)?;
        if *principal == owner || !is_current {
            continue;
        }
        let both = member(*principal)?.filter(|now| is_live(now, txn.now)).map(|now| Member {
            role: then.role.min(now.role).min(Role::Admin),
            expires_at: then.expires_at.into_iter().chain(now.expires_at).min(),
            ..then.clone()
        });
        reduced.extend((both.as_ref() != Some(then)).then_some(Trustee::from(*principal)));
        share.members.extend(both.map(|row| (*principal, row)));
    }
    if !reduced.is_empty() {
        report.note(IssueKind::AccessReduced, "/", names(txn, tenant, &reduced)?);
    }
    Ok(share)
}

/// Drops the guests from the ACL and the members of something whose original was purged. Their
/// access to it could neither be removed nor expire while it was gone.
pub(super) fn drop_guests(
    txn: &Txn<'_>,
    tenant: TenantId,
    (entries, members): (&mut Vec<Entry>, &mut Vec<(Principal, Member)>),
    path: &str,
    report: &mut Report,
) -> Result<(), TableError> {
    if txn.level()? < feature::HIDDEN_HISTORY {
        return Ok(());
    }
    let guests = guest::among(txn.reader(), tenant, entries)?;
    // An entry that refers to a share membership follows the live one.
    let grants = entries.extract_if(.., |it| {
        it.effect == Effect::Allow && it.membership.is_none() && guests.contains(&it.trustee)
    });
    let mut dropped: BTreeSet<Trustee> = grants.map(|entry| entry.trustee).collect();
    for (principal, _) in members.iter() {
        if let Principal::User(user) = *principal
            && table::guest::is_guest(txn.reader(), tenant, user)?
        {
            dropped.insert(Trustee::User(user));
        }
    }
    members.retain(|(principal, _)| !dropped.contains(&Trustee::from(*principal)));
    if !dropped.is_empty() {
        report.note(IssueKind::AccessReduced, path, names(txn, tenant, &dropped)?);
    }
    Ok(())
}

fn names(
    txn: &Txn<'_>,
    tenant: TenantId,
    trustees: &BTreeSet<Trustee>,
) -> Result<Option<String>, TableError> {
    let mut names = Vec::new();
    for trustee in trustees.iter().take(NAMES_MAX) {
        names.extend(match *trustee {
            Trustee::User(id) => principal_name(txn.reader(), tenant, Principal::User(id))?,
            Trustee::Group(id) => principal_name(txn.reader(), tenant, Principal::Group(id))?,
            Trustee::Everyone => Some("everyone".to_owned()),
            Trustee::CreatorOwner | Trustee::OwnersExcept(_) => Some("creator_owner".to_owned()),
        });
    }
    names.extend((trustees.len() > NAMES_MAX).then(|| format!("+{}", trustees.len() - NAMES_MAX)));
    Ok((!names.is_empty()).then(|| names.join(", ")))
}
