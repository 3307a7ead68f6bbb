//! Keeps a private item out of the links above it when their creator gains access to it.
//!
//! A link shows what its creator may read and share, so the new access comes with an entry that
//! denies that user SHARE.

use node_base::{Permission, TenantId, UserId};
use raft_meta::access::{FolderFilter, Viewer};
use raft_meta::query::link::LinkState;
use raft_schema::actor::Actor;
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::{AppliesTo, Effect, Target, Trustee};
use raft_schema::table::item::ItemId;
use raft_schema::table::link::{LinkKind, LinksByCreator, LinksByTarget};

use super::acl_store::load_acl;
use super::{NewEntry, change, mirrored, record};
use crate::rules::{Abort, Txn};

const HIDDEN_FROM_LINKS_LEVEL: u32 = 5;

/// What one user's links above an item show of it before a change. They all show the same.
pub(super) struct LinksAbove {
    visitor: Viewer,
    shown: [bool; 3],
}

impl LinksAbove {
    /// Disabled and expired links count, because they can be reopened.
    pub(super) fn find(
        txn: &Txn<'_>,
        tenant: TenantId,
        chain: &Chain,
        creator: UserId,
    ) -> Result<Option<Self>, Abort> {
        if chain.items.is_empty() || txn.level()? < HIDDEN_FROM_LINKS_LEVEL {
            return Ok(None);
        }
        let tables = txn.reader();
        if table::some::<LinksByCreator>(tables, &(tenant, creator), 1)?.is_empty() {
            return Ok(None);
        }
        let folders = chain.items.iter().skip(1).map(|(id, _)| Target::Item(*id));
        for above in folders.chain([Target::Share(chain.share_id)]) {
            for (_, _, id) in table::some::<LinksByTarget>(tables, &(tenant, above), usize::MAX)? {
                if table::has::<LinksByCreator>(tables, &(tenant, creator, id))?
                    && let Some(state) = LinkState::read(tables, txn.now, (tenant, id))?
                    && state.link.revoked_at.is_none()
                    && state.link.kind != LinkKind::Upload
                {
                    let visitor = Viewer::of_actor(tables, txn.now, Actor::Link(state.visitor()))?;
                    let shown = shown_to(txn, &visitor, chain)?;
                    return Ok(Some(Self { visitor, shown }));
                }
            }
        }
        Ok(None)
    }

    /// Denies the creator SHARE wherever the links show more of `changed` than they did.
    pub(super) fn keep_hidden(&self, txn: &mut Txn<'_>, changed: &Chain) -> Result<(), Abort> {
        let shown = shown_to(txn, &self.visitor, changed)?;
        let is_new = |at: usize| shown[at] && !self.shown[at];
        let applies_to = match (is_new(0), is_new(1) || is_new(2)) {
            (false, false) => return Ok(()),
            (true, false) => AppliesTo::ThisOnly,
            (false, true) => AppliesTo::ChildrenOnly,
            (true, true) => AppliesTo::ThisAndChildren,
        };
        let tenant = self.visitor.tenant();
        let chain = super::chain(txn.reader(), tenant, changed.target())?;
        mirrored::check_edit(txn, &chain)?;
        let mut acl = load_acl(txn.reader(), tenant, &chain)?;
        let mut entry = NewEntry {
            trustee: Trustee::User(self.visitor.user()),
            effect: Effect::Deny,
            permissions: Permission::Share.into(),
            applies_to,
            grant: None,
        };
        if let Some(old) = acl.entries.iter().find(|old| entry.is_same_as(old)) {
            entry.permissions = old.permissions | Permission::Share.into();
        }
        entry.put(&mut acl.entries, || txn.new_id());
        change(txn, &chain, acl)?;
        record(txn, tenant, "permission.entry_added", chain.target(), entry.payload())
    }
}

/// Returns whether the visitor can read the item, others' items in it, and the creator's.
fn shown_to(txn: &Txn<'_>, visitor: &Viewer, chain: &Chain) -> Result<[bool; 3], Abort> {
    let itself = visitor.mask(txn.reader(), chain)?.contains(Permission::Read);
    if matches!(chain.target(), Target::Item(ItemId::File(_))) {
        return Ok([itself, false, false]);
    }
    let [others, own] = FolderFilter::of(txn.reader(), visitor, chain)?.inherited_masks();
    Ok([itself, others.contains(Permission::Read), own.contains(Permission::Read)])
}
