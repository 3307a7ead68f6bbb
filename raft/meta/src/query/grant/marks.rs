//! The marks that a listing shows beside shared and restricted items.

use node_base::Permission;
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::{Acls, Effect, Target, Trustee};
use raft_schema::table::item::{ItemId, Items};
use raft_schema::table::link::LinksByTarget;
use raft_schema::tables::{Reader, TableError};

use crate::access::Viewer;
use crate::query::link::{self, LinkState, LinkStatus};

/// The newest links of one item that [`marks`] examines.
const LINKS_MAX: usize = 50;

/// How an item itself is shared.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Marks {
    /// With a group, or with a user of the tenant other than the viewer.
    pub people: bool,
    pub guests: bool,
    pub links: bool,
}

/// Returns the marks of those items that have any. They count only the grants and active links that
/// the viewer could list, and an administrator's override does not apply.
pub fn marks(
    tables: &dyn Reader,
    viewer: &Viewer,
    items: &[ItemId],
) -> Result<Vec<(ItemId, Marks)>, TableError> {
    let (tenant, me, mut found) = (viewer.tenant(), viewer.user(), Vec::new());
    for &id in items.iter().filter(|_| !viewer.is_guest()) {
        let key = (tenant, Target::Item(id));
        let links = table::some::<LinksByTarget>(tables, &key, usize::MAX)?;
        let has_acl = table::get_part::<Items, _>(tables, &(tenant, id), |it| it.has_own_entries)?;
        if links.is_empty() && has_acl != Some(true) {
            continue;
        }
        let Some(chain) = Chain::of(tables, tenant, id)? else { continue };
        let verdict = viewer.verdict(tables, &chain)?;
        if !(verdict.listed & verdict.cap).contains(Permission::Read) {
            continue;
        }
        let manages = verdict.listed.contains(Permission::ManagePermissions);
        let mut marks = Marks::default();
        for entry in table::get::<Acls>(tables, &key)?.unwrap_or_default() {
            let counts = (entry.effect, entry.layer) == (Effect::Allow, 0)
                && entry.is_live(viewer.now())
                && (manages || entry.grant.is_some_and(|grant| grant.granted_by == me));
            match entry.trustee {
                _ if !counts || entry.trustee == Trustee::User(me) => {}
                Trustee::User(user) if table::guest::is_guest(tables, tenant, user)? => {
                    marks.guests = true
                }
                Trustee::CreatorOwner | Trustee::OwnersExcept(_) => {}
                Trustee::User(_) | Trustee::Group(_) | Trustee::Everyone => marks.people = true,
            }
        }
        for (_, _, link) in links.into_iter().rev().take(LINKS_MAX) {
            if let Some(state) = LinkState::read(tables, viewer.now(), (tenant, link))?
                && state.status() == LinkStatus::Active
                && link::manages(tables, viewer, &state)?
            {
                marks.links = true;
                break;
            }
        }
        found.extend((marks != Marks::default()).then_some((id, marks)));
    }
    Ok(found)
}

/// Returns those items that do not inherit, and on which the viewer has any permission. This shows
/// no content, so an administrator's override applies without an audit event.
pub fn restricted_among(
    tables: &dyn Reader,
    viewer: &Viewer,
    items: &[ItemId],
) -> Result<Vec<ItemId>, TableError> {
    let (tenant, mut found) = (viewer.tenant(), Vec::new());
    for &id in items {
        if table::get_part::<Items, _>(tables, &(tenant, id), |item| item.inherits)? == Some(false)
            && let Some(chain) = Chain::of(tables, tenant, id)?
            && !viewer.verdict(tables, &chain)?.mask().is_empty()
        {
            found.push(id);
        }
    }
    Ok(found)
}
