//! Gives the successor of an off-boarded user access to what that user owned.
//!
//! An entry for the successor allows no more than the leaver had, ends no later, and never
//! overrides an entry that denies the successor.

use node_base::{Permission, PermissionSet, TenantId, UserId, feature};
use raft_meta::access::Viewer;
use raft_schema::chain::Chain;
use raft_schema::outcome::Refusal;
use raft_schema::table;
use raft_schema::table::acl::{
    Acls, AppliesTo, Effect, Entry, Grant, ItemsWithAcl, Target, Trustee,
};
use raft_schema::table::item::ItemId;
use raft_schema::table::offboarding::FormerOwners;
use raft_schema::table::people::{UserStatus, Users};
use raft_schema::tables::TableError;

use super::acl_store::{granted_by, load_acl};
use super::expiry::end_with_membership;
use super::grant::{ends, names};
use super::{NewEntry, change, mirrored, record};
use crate::rules::{Abort, Txn};

/// The ACLs of one share that are searched for denials. With more, any folder may contain one.
const ACLS_MAX: usize = 1_000;

pub(crate) struct Succession {
    tenant: TenantId,
    pub(crate) leaver: Viewer,
    pub(crate) is_leaver_deleted: bool,
    successor: Viewer,
}

impl Succession {
    pub(crate) fn new(
        txn: &Txn<'_>,
        tenant: TenantId,
        (leaver, successor): (UserId, UserId),
    ) -> Result<Self, TableError> {
        let row = table::get::<Users>(txn.reader(), &(tenant, leaver))?;
        Ok(Self {
            tenant,
            leaver: Viewer::of_user(txn.reader(), txn.now, tenant, leaver)?,
            is_leaver_deleted: row.is_none_or(|row| row.status == UserStatus::Deleted),
            successor: Viewer::of_user(txn.reader(), txn.now, tenant, successor)?,
        })
    }

    pub(crate) fn leaver_permissions(
        &self,
        txn: &Txn<'_>,
        chain: &Chain,
    ) -> Result<PermissionSet, TableError> {
        Ok(self.leaver.verdict(txn.reader(), chain)?.listed)
    }

    /// An administrator's override does not count: it reaches neither links nor WebDAV mounts.
    pub(crate) fn successor_permissions(
        &self,
        txn: &Txn<'_>,
        chain: &Chain,
    ) -> Result<PermissionSet, TableError> {
        Ok(self.successor.verdict(txn.reader(), chain)?.listed)
    }

    fn allows_leaver(&self, entry: &Entry) -> bool {
        (entry.trustee, entry.effect) == (Trustee::User(self.leaver.user()), Effect::Allow)
    }

    /// Repeats the leaver's entries for the successor, if the item or its share was the leaver's.
    pub(crate) fn copy_entries(&self, txn: &mut Txn<'_>, chain: &Chain) -> Result<(), Abort> {
        let (leaver, share) = (self.leaver.user(), (self.tenant, Target::Share(chain.share_id)));
        let former = table::get::<FormerOwners>(txn.reader(), &share)?.unwrap_or_default();
        let is_own_share = former.contains(&leaver) && self.successor.is(chain.share.owner);
        if !chain.item().is_some_and(|item| is_own_share || item.owner == leaver) {
            return Ok(());
        }
        let held = self.leaver_permissions(txn, chain)?;
        let missing = held & !self.successor_permissions(txn, chain)?;
        // The leaver's items in such a folder get an entry each instead.
        if missing.is_empty() || (!is_own_share && self.contains_denial(txn, chain)?) {
            return Ok(());
        }
        let entries = load_acl(txn.reader(), self.tenant, chain)?.entries;
        for mut entry in entries.into_iter().filter(|entry| self.allows_leaver(entry)) {
            let stated = match entry.membership {
                Some(membership) => granted_by(txn, self.tenant, chain.share_id, membership)?,
                None => entry.permissions,
            };
            if !(stated & missing).is_empty() {
                end_with_membership(txn, self.tenant, &mut entry)?;
                let ending = entry.grant.filter(|grant| grant.expires_at.is_some());
                self.allow(txn, chain.target(), stated & held, entry.applies_to, ending)?;
            }
        }
        Ok(())
    }

    /// Gives the successor a copy of each entry with this effect that names the leaver, in a merge.
    /// A connector's next run would undo a copy, so there only a denial is repeated.
    pub(crate) fn repeat_entries(
        &self,
        txn: &mut Txn<'_>,
        chain: &Chain,
        effect: Effect,
    ) -> Result<(), Abort> {
        let [theirs, trustee] = [&self.leaver, &self.successor].map(|it| Trustee::User(it.user()));
        let mut acl = load_acl(txn.reader(), self.tenant, chain)?;
        let mut copies = acl.entries.clone();
        copies.retain(|it| (it.trustee, it.effect) == (theirs, effect) && it.is_live(txn.now));
        if copies.is_empty() {
            return Ok(());
        } else if effect == Effect::Allow {
            mirrored::check_edit(txn, chain)?;
        }
        for mut copy in copies {
            if let Some(membership) = copy.membership {
                copy.permissions = granted_by(txn, self.tenant, chain.share_id, membership)?;
                end_with_membership(txn, self.tenant, &mut copy)?;
            }
            let copy = Entry { id: txn.new_id(), trustee, membership: None, ..copy };
            if !copy.permissions.is_empty() {
                let payload = NewEntry::of(&copy).payload();
                super::denials::merge_entry(&mut acl.entries, copy);
                record(txn, self.tenant, "permission.entry_added", chain.target(), payload)?;
            }
        }
        change(txn, chain, acl)
    }

    /// Returns whether an ACL in a folder may deny the leaver what the successor would inherit.
    fn contains_denial(&self, txn: &Txn<'_>, chain: &Chain) -> Result<bool, TableError> {
        let Target::Item(folder @ ItemId::Folder(_)) = chain.target() else { return Ok(false) };
        let tables = txn.reader();
        let with_acl =
            table::some::<ItemsWithAcl>(tables, &(self.tenant, chain.share_id), ACLS_MAX + 1)?;
        if with_acl.len() > ACLS_MAX {
            return Ok(true);
        }
        let denies = |entry: &Entry| entry.effect == Effect::Deny && names(entry, &self.leaver);
        for (tenant, _, item) in with_acl {
            let entries = table::get::<Acls>(tables, &(tenant, Target::Item(item)))?;
            if entries.iter().flatten().any(denies)
                && let Some(below) = Chain::of(tables, tenant, item)?
                && below.items.iter().any(|(id, _)| *id == folder)
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Removes the entries that allow the leaver something. Denials stay, in case the user returns.
    pub(crate) fn remove_entries(&self, txn: &mut Txn<'_>, chain: &Chain) -> Result<(), Abort> {
        mirrored::check_edit(txn, chain)?;
        let mut acl = load_acl(txn.reader(), self.tenant, chain)?;
        let removed: Vec<Entry> =
            acl.entries.extract_if(.., |entry| self.allows_leaver(entry)).collect();
        if !removed.is_empty() {
            change(txn, chain, acl)?;
        }
        for entry in &removed {
            let payload = NewEntry::of(entry).payload();
            record(txn, self.tenant, "permission.entry_removed", chain.target(), payload)?;
        }
        Ok(())
    }

    /// Makes sure that the successor can read an item as its owner, and returns its current chain.
    /// The caller must undo the changes after a refusal.
    pub(crate) fn make_readable(&self, txn: &mut Txn<'_>, chain: Chain) -> Result<Chain, Abort> {
        if self.is_readable(txn, &chain)? {
            return Ok(chain);
        }
        if let Some(private) = self.find_abandoned(txn, &chain)? {
            self.allow(txn, private, PermissionSet::ALL, AppliesTo::ThisAndChildren, None)?;
        } else {
            // What others keep in the leaver's folder is not handed over.
            self.allow_while_held(txn, &chain)?;
        }
        let chain = super::chain(txn.reader(), self.tenant, chain.target())?;
        if !self.is_readable(txn, &chain)? {
            return Err(Refusal::PermissionDenied.into());
        }
        Ok(chain)
    }

    /// Allows the successor what the leaver may do with one item, for as long as the leaver may.
    fn allow_while_held(&self, txn: &mut Txn<'_>, chain: &Chain) -> Result<(), Abort> {
        let (leaver, target) = (self.leaver.user(), chain.target());
        let mut left = self.leaver_permissions(txn, chain)?;
        if txn.level()? >= feature::GRANTS {
            for end in ends(txn, &[chain], &self.leaver)? {
                let later = Viewer::of_user(txn.reader(), end, self.tenant, leaver)?;
                let kept = later.verdict(txn.reader(), chain)?.listed;
                let grant =
                    Grant { granted_by: leaver, granted_at: txn.now, expires_at: Some(end) };
                self.allow(txn, target, left & !kept, AppliesTo::ThisOnly, Some(grant))?;
                left = left & kept;
            }
        }
        self.allow(txn, target, left, AppliesTo::ThisOnly, None)
    }

    fn is_readable(&self, txn: &Txn<'_>, chain: &Chain) -> Result<bool, TableError> {
        // Entries for `creator_owner` will apply to the successor.
        let mut transferred = chain.clone();
        if let Some((_, item)) = transferred.items.first_mut() {
            item.owner = self.successor.user();
        }
        Ok(self.successor_permissions(txn, &transferred)?.contains(Permission::Read))
    }

    /// A deleted user's entries are gone. Returns their private folder or file in a chain, if its
    /// ACL is now empty or the successor owns the share.
    fn find_abandoned(&self, txn: &Txn<'_>, chain: &Chain) -> Result<Option<Target>, TableError> {
        let Some((id, item)) = chain.items.iter().find(|(_, item)| !item.inherits) else {
            return Ok(None);
        };
        let entries = table::get::<Acls>(txn.reader(), &(self.tenant, Target::Item(*id)))?;
        let is_empty = entries.iter().flatten().all(Entry::is_owner_limit);
        let is_abandoned = self.is_leaver_deleted
            && item.owner == self.leaver.user()
            && (is_empty || self.successor.is(chain.share.owner));
        Ok(is_abandoned.then_some(Target::Item(*id)))
    }

    fn allow(
        &self,
        txn: &mut Txn<'_>,
        target: Target,
        permissions: PermissionSet,
        applies_to: AppliesTo,
        grant: Option<Grant>,
    ) -> Result<(), Abort> {
        let chain = super::chain(txn.reader(), self.tenant, target)?;
        let permissions = permissions & !self.denied(txn, &chain)?;
        if permissions.is_empty() {
            return Ok(());
        }
        mirrored::check_edit(txn, &chain)?;
        let mut acl = load_acl(txn.reader(), self.tenant, &chain)?;
        let trustee = Trustee::User(self.successor.user());
        let mut entry = NewEntry { trustee, effect: Effect::Allow, permissions, applies_to, grant };
        if let Some(old) = acl.entries.iter().find(|old| entry.is_same_as(old)) {
            entry.permissions = permissions | old.permissions;
        }
        entry.put(&mut acl.entries, || txn.new_id());
        change(txn, &chain, acl)?;
        record(txn, self.tenant, "permission.entry_added", target, entry.payload())
    }

    /// Returns what the ACLs in effect deny to the successor but not to the leaver. A denial of
    /// both is already reflected in the leaver's permissions.
    fn denied(&self, txn: &Txn<'_>, chain: &Chain) -> Result<PermissionSet, TableError> {
        let items = chain.items.iter().map(|(id, item)| (Target::Item(*id), item.inherits));
        let mut denied = PermissionSet::NONE;
        for (target, inherits) in items.chain([(Target::Share(chain.share_id), false)]) {
            let entries = table::get::<Acls>(txn.reader(), &(self.tenant, target))?;
            for entry in entries.iter().flatten().filter(|entry| entry.effect == Effect::Deny) {
                if names(entry, &self.successor) && !names(entry, &self.leaver) {
                    denied = denied | entry.permissions;
                }
            }
            if !inherits {
                break;
            }
        }
        Ok(denied)
    }
}
