//! Keeps a link from revealing items when its folder loses a reader.
//!
//! Where permissions are imported, a link hides the items that leave out a reader of its folder. A
//! change that can take a reader away is enclosed in a [`LinkWatch`], which marks the items that it
//! would reveal. A mark lasts until its item gains a reader, and newer links ignore it.

use node_base::plant::{self, Bug};
use node_base::{Permission, ShareId, TenantId, Timestamp, UserId, feature};
use raft_meta::access::{self, HiddenItems};
use raft_meta::query::second_stage;
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::{AppliesTo, Effect, Entry, Grant, Target, Trustee};
use raft_schema::table::change::PreviousAcl;
use raft_schema::table::item::{Children, ItemId, TrashedChildren};
use raft_schema::table::link::{Link, LinkKind, Links, LinksByTarget};
use raft_schema::table::second_stage::RetainedByAge;
use raft_schema::tables::TableError;

use super::acl_store::{Acl, load_acl, write};
use crate::rules::Txn;

/// What some links hid before a change.
#[derive(Default)]
#[must_use]
pub(crate) struct LinkWatch(Vec<(TenantId, Grant, HiddenItems)>);

impl LinkWatch {
    /// Watches the links on all imported folders, before a user or group is deleted.
    pub(crate) fn of_tenant(txn: &Txn<'_>, tenant: TenantId) -> Result<Self, TableError> {
        Self::start(txn, (tenant, None), &|root| access::is_imported(txn.reader(), tenant, root))
    }

    /// Watches the links in a share, before it loses a member or stops being public.
    pub(crate) fn of_share(
        txn: &Txn<'_>,
        tenant: TenantId,
        share: ShareId,
    ) -> Result<Self, TableError> {
        match Chain::root(txn.reader(), tenant, share)? {
            Some(root) if is_watched(txn, tenant, &root)? => {
                Self::start(txn, (tenant, None), &|it| Ok(it.share_id == share))
            }
            _ => Ok(Self::default()),
        }
    }

    /// Watches the links on a folder and below it, before it moves.
    pub(crate) fn of_folder(
        txn: &Txn<'_>,
        tenant: TenantId,
        folder: &Chain,
    ) -> Result<Self, TableError> {
        if !is_watched(txn, tenant, folder)? {
            return Ok(Self::default());
        }
        Self::start(txn, (tenant, None), &|root| Ok(contains(folder, root)))
    }

    /// Watches the links whose folders may lose a reader when a folder gets the ACL `new`.
    pub(super) fn of_acl(
        txn: &Txn<'_>,
        tenant: TenantId,
        folder: &Chain,
        new: &Acl,
    ) -> Result<Self, TableError> {
        if !is_watched(txn, tenant, folder)? {
            return Ok(Self::default());
        }
        let old = load_acl(txn.reader(), tenant, folder)?;
        if !may_lose_reader(&old, new) {
            return Ok(Self::default());
        }
        // A Unix tree changes folder by folder, and none of them passes its readers down.
        let passes_down = old.entries.iter().chain(&new.entries).any(|it| {
            decides_reading(it)
                && it.applies_to != AppliesTo::ThisOnly
                && it.trustee != Trustee::CreatorOwner
        });
        let only = (!old.inherits && !passes_down).then(|| folder.target());
        Self::start(txn, (tenant, only), &|root| Ok(contains(folder, root)))
    }

    fn start(
        txn: &Txn<'_>,
        (tenant, only): (TenantId, Option<Target>),
        is_affected: &dyn Fn(&Chain) -> Result<bool, TableError>,
    ) -> Result<Self, TableError> {
        let (tables, mut watched) = (txn.reader(), Vec::new());
        let keys = match only {
            _ if txn.level()? < feature::LINK_MARKS => Vec::new(),
            Some(target) => table::some::<LinksByTarget>(tables, &(tenant, target), usize::MAX)?,
            None => table::some::<LinksByTarget>(tables, &(tenant,), usize::MAX)?,
        };
        for (_, target, id) in keys {
            if !matches!(target, Target::Item(ItemId::File(_)))
                && let Some(link) = table::get::<Links>(tables, &(tenant, id))?
                && can_show_items(&link)
                && let Some(root) = Chain::of_target(tables, tenant, target)?
                && is_affected(&root)?
            {
                let hidden = HiddenItems::of(tables, txn.now, (tenant, id), &link)?;
                watched.push((tenant, grant_for(&link), hidden));
            }
        }
        Ok(Self(watched))
    }

    /// Marks the items that the change has revealed.
    pub(crate) fn finish(self, txn: &mut Txn<'_>) -> Result<(), TableError> {
        for (tenant, grant, hidden) in self.0 {
            for id in hidden.revealed(txn.reader())? {
                let Some(chain) = second_stage::chain(txn.reader(), tenant, id)? else { continue };
                let mut acl = load_acl(txn.reader(), tenant, &chain)?;
                add_mark(txn, &mut acl, grant);
                write(txn, tenant, &chain, acl)?;
            }
        }
        Ok(())
    }
}

/// Returns whether the chain's target is an imported folder that may have items, also deleted ones.
fn is_watched(txn: &Txn<'_>, tenant: TenantId, chain: &Chain) -> Result<bool, TableError> {
    let folder = match chain.target() {
        Target::Share(_) => None,
        Target::Item(ItemId::Folder(folder)) => Some(folder),
        Target::Item(ItemId::File(_)) => return Ok(false),
    };
    let (tables, level, key) = (txn.reader(), txn.level()?, (tenant, chain.share_id, folder));
    if level < feature::LINK_MARKS {
        return Ok(false);
    }
    let has_items = !table::some::<Children>(tables, &key, 1)?.is_empty()
        || level >= feature::TRASHED_LINK_MARKS
            && !(table::some::<TrashedChildren>(tables, &key, 1)?.is_empty()
                && table::some::<RetainedByAge>(tables, &(key.0, key.1), 1)?.is_empty());
    Ok(has_items && access::is_imported(tables, tenant, chain)?)
}

fn contains(folder: &Chain, other: &Chain) -> bool {
    match folder.target() {
        Target::Share(share) => other.share_id == share,
        Target::Item(id) => other.items.iter().any(|(above, _)| *above == id),
    }
}

/// A disabled or expired link counts, because it can be opened again.
fn can_show_items(link: &Link) -> bool {
    link.kind != LinkKind::Upload && link.revoked_at.is_none()
}

fn grant_for(link: &Link) -> Grant {
    Grant { granted_by: link.creator, granted_at: link.created_at, expires_at: None }
}

/// Leaves one mark, which covers the link of `grant` and those that were covered before.
fn add_mark(txn: &mut Txn<'_>, acl: &mut Acl, grant: Grant) {
    if plant::on(Bug::ForgetLinkMark) {
        return;
    }
    let old = acl.entries.extract_if(.., |it| it.is_link_mark()).filter_map(|it| it.grant);
    let newest = old.max_by_key(|it| it.granted_at).filter(|it| it.granted_at > grant.granted_at);
    acl.entries.push(Entry::link_mark(txn.new_id(), newest.unwrap_or(grant)));
}

fn decides_reading(entry: &Entry) -> bool {
    entry.membership.is_some() || entry.permissions.contains(Permission::Read)
}

/// Returns whether an ACL keeps every user out, as a connector's does while it cannot tell who may
/// read the item.
pub(super) fn is_closed(acl: &Acl) -> bool {
    let mut deciding = acl.entries.iter().filter(|it| decides_reading(it));
    let last = deciding.find(|it| it.effect == Effect::Allow || it.trustee == Trustee::Everyone);
    last.map_or(!acl.inherits, |it| it.effect == Effect::Deny)
}

/// Compares entries, not users.
pub(super) fn may_lose_reader(old: &Acl, new: &Acl) -> bool {
    let key = |it: &Entry| (it.effect, it.trustee, it.applies_to, it.membership);
    let has_more = |one: &Acl, other: &Acl, effect: Effect| {
        let mut own = one.entries.iter().filter(|it| it.effect == effect && decides_reading(it));
        own.any(|entry| {
            !other.entries.iter().any(|it| decides_reading(it) && key(it) == key(entry))
        })
    };
    old.inherits && !new.inherits
        || has_more(old, new, Effect::Allow)
        || has_more(new, old, Effect::Deny)
}

/// Puts the mark of the ACL `before` back on an item whose ACL was replaced, unless the item has
/// gained a reader. One that was only closed for a time has not.
pub(super) fn keep_mark(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    target: Target,
    before: &PreviousAcl,
) -> Result<(), TableError> {
    let Some(mark) = before.entries.iter().find(|it| it.is_link_mark()) else { return Ok(()) };
    let Some(chain) = Chain::of_target(txn.reader(), tenant, target)? else { return Ok(()) };
    let old = Acl { entries: before.entries.clone(), inherits: before.inherits };
    let mut new = load_acl(txn.reader(), tenant, &chain)?;
    if !is_closed(&old)
        && may_lose_reader(&new, &old)
        && access::gains_reader(txn.reader(), (tenant, txn.now), &chain, before)?
    {
        return Ok(());
    }
    new.entries.push(mark.clone());
    write(txn, tenant, &chain, new)
}

/// Marks an item that is about to lose a deleted user's deny entry, which hides it from every link
/// above it. Imported items were compared when the user was deleted.
pub(super) fn replace_denial(
    txn: &mut Txn<'_>,
    (tenant, user): (TenantId, UserId),
    chain: &Chain,
    acl: &mut Acl,
) -> Result<(), TableError> {
    let denies = |it: &Entry| {
        (it.trustee, it.effect) == (Trustee::User(user), Effect::Deny) && decides_reading(it)
    };
    if txn.level()? < feature::LINK_MARKS
        || chain.items.is_empty()
        || !acl.entries.iter().any(denies)
    {
        return Ok(());
    }
    let (mut folder, mut newest) = (chain.clone(), None::<Grant>);
    while !folder.items.is_empty() {
        folder = folder.parent();
        let prefix = (tenant, folder.target());
        for (_, _, id) in table::some::<LinksByTarget>(txn.reader(), &prefix, usize::MAX)? {
            let covered = newest.map_or(Timestamp::MIN, |it| it.granted_at);
            if let Some(link) = table::get::<Links>(txn.reader(), &(tenant, id))?
                && can_show_items(&link)
                && link.created_at > covered
                && !access::is_imported(txn.reader(), tenant, &folder)?
            {
                newest = Some(grant_for(&link));
            }
        }
    }
    if let Some(grant) = newest {
        add_mark(txn, acl, grant);
    }
    Ok(())
}
