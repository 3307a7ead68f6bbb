//! Limits a purged item by the folder to which it was moved after the backup.
//!
//! The audit log says where the item went. [`routes`] follows that upwards with the backup, and
//! [`restrict`] then takes the permissions of the first folder that still exists.

use std::collections::{BTreeMap, BTreeSet};

use node_base::{TenantId, limits};
use raft_schema::chain::Chain;
use raft_schema::command::partial_restore::{Action, Batch, Origin, SavedItem};
use raft_schema::table;
use raft_schema::table::acl::{Effect, Target};
use raft_schema::table::item::{Item, ItemId, Items};
use raft_schema::table::partial_restore::{Issue, IssueKind, Selection};
use raft_schema::tables::{Reader, TableError};

use super::narrow::narrow;
use super::plan::{chain_of, permissions_of};
use super::purged::AccessHistory;
use crate::access::{copy, id_text};
use crate::query::{guest, log_time};

/// The folders above an item's last place that were not above it in the backup.
#[derive(Debug, Clone)]
pub struct Route {
    /// Nearest first. Only the last one can have had an ACL.
    places: Vec<Target>,
    /// Whether none had an ACL, and they lead to a folder that was above the item in the backup.
    is_unrestricted: bool,
}

fn parent_of(item: &Item) -> Target {
    item.parent.map_or(Target::Share(item.share), |folder| Target::Item(ItemId::Folder(folder)))
}

/// Returns the routes of the originals that are in `purged` and were moved.
pub fn routes(
    backup: &dyn Reader,
    history: &AccessHistory,
    selection: &Selection,
    (origins, purged): (&[Origin], &BTreeSet<String>),
) -> Result<BTreeMap<ItemId, Route>, TableError> {
    let (tenant, mut routes) = (selection.tenant, BTreeMap::new());
    for origin in origins.iter().filter(|it| purged.contains(&id_text(Target::Item(it.item)))) {
        let chain = chain_of(backup, (tenant, selection.share), Some(origin.item))?;
        let is_above = |place: Target| match place {
            Target::Share(share) => share == selection.share,
            Target::Item(folder) => chain.items.iter().any(|(id, _)| *id == folder),
        };
        let mut route = Route { places: Vec::new(), is_unrestricted: false };
        let mut next = history.last_parent(origin.item, Some(chain.parent().target()));
        while let Some(place) = next.take().filter(|_| route.places.len() <= limits::DEPTH_MAX) {
            if is_above(place) {
                route.is_unrestricted = true;
                break;
            }
            route.places.push(place);
            let Target::Item(folder) = place else { break };
            let saved = table::get::<Items>(backup, &(tenant, folder))?;
            if !history.has_acl_changes(folder) && !saved.as_ref().is_some_and(Item::has_own_acl) {
                next = history.last_parent(folder, saved.as_ref().map(parent_of));
            }
        }
        if !route.is_unrestricted || !route.places.is_empty() {
            routes.insert(origin.item, route);
        }
    }
    Ok(routes)
}

/// Restricts those of a batch's items that have a route, and returns what to report.
pub fn restrict(
    live: &dyn Reader,
    tenant: TenantId,
    (batch, origins): (&mut Batch, &[Origin]),
    routes: &BTreeMap<ItemId, Route>,
) -> Result<Vec<Issue>, TableError> {
    let (mut issues, mut origins) = (Vec::new(), origins.iter());
    for action in &mut batch.actions {
        let Action::Item(saved) = action else { continue };
        let Some(origin) = origins.next() else { break };
        let Some(route) = routes.get(&origin.item) else { continue };
        let mut places = route.places.iter().map(|place| Chain::of_target(live, tenant, *place));
        let folder = places.find_map(Result::transpose).transpose()?;
        if !saved.row.inherits {
            // Copied memberships give nothing in another share.
            if folder.map_or(!route.is_unrestricted, |it| it.share_id != saved.row.share) {
                saved.entries.retain(|it| it.membership.is_none() || it.effect == Effect::Deny);
            }
            continue;
        }
        match folder {
            Some(folder) => limit_to_folder(live, tenant, (origin.item, saved.as_mut()), folder)?,
            None if route.is_unrestricted => {}
            // The permissions of its last place were purged with it.
            None => {
                (saved.row.inherits, saved.inherited) = (false, None);
                for kind in [IssueKind::RestrictionsRecovered, IssueKind::InheritanceStopped] {
                    issues.push(Issue { kind, subject: saved.path.clone(), detail: None });
                }
            }
        }
    }
    Ok(issues)
}

/// Makes an item inherit no more than it would in `chain`. Apply reports the difference.
fn limit_to_folder(
    live: &dyn Reader,
    tenant: TenantId,
    (id, saved): (ItemId, &mut SavedItem),
    mut chain: Chain,
) -> Result<(), TableError> {
    let (now, parent) = (log_time(live)?, raft_schema::chain::parent_of(&chain));
    chain.items.insert(0, (id, Item { share: chain.share_id, parent, ..saved.row.clone() }));
    let mut later = copy::inherited(live, now, tenant, &chain)?;
    for entry in &mut later {
        entry.permissions = permissions_of(live, (tenant, now), &chain, entry)?;
    }
    later.retain(|entry| !entry.permissions.is_empty());
    if let Some(then) = saved.inherited.take() {
        let guests = guest::among(live, tenant, &then)?;
        later = narrow(then, later.clone(), &guests).unwrap_or(later);
    }
    saved.inherited = Some(later);
    Ok(())
}
