//! The files that a user has changed most recently.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use node_base::Permission;

use super::item;
use crate::access::Viewer;
use crate::chain::Chain;
use crate::outcome::ItemView;
use crate::table;
use crate::table::acl::Target;
use crate::table::change::{ChangeKind, Changes, TenantChanges};
use crate::table::item::ItemId;
use crate::tables::{Reader, TableError};

/// Changes that a list of recent items looks at.
const CHANGES_MAX: usize = 5_000;

/// Files that the viewer made or changed last and may READ, the last one first: from the newest
/// changes of the tenant, a bounded number of them.
///
/// # Errors
/// Only when the tables fail.
pub fn list(
    tables: &dyn Reader,
    viewer: &Viewer,
    limit: usize,
) -> Result<Vec<ItemView>, TableError> {
    let tenant = viewer.tenant();
    let mut places = Vec::new();
    table::scan_back::<TenantChanges>(tables, &(tenant,), &mut |_, place| {
        places.push(place);
        if places.len() < CHANGES_MAX { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    })?;
    let (mut seen, mut views) = (BTreeSet::new(), Vec::new());
    for (share, number) in places {
        if views.len() >= limit {
            break;
        }
        let Some(change) = table::get::<Changes>(tables, &(tenant, share, number))? else {
            continue;
        };
        let is_own = change.by == Some(viewer.user());
        let is_edit =
            matches!(change.kind, ChangeKind::Created | ChangeKind::Updated | ChangeKind::Renamed);
        let Target::Item(id @ ItemId::File(_)) = change.target else { continue };
        if !is_own || !is_edit || !seen.insert(id) {
            continue;
        }
        if let Some(chain) = Chain::of(tables, tenant, id)?.filter(|chain| !chain.is_trashed()) {
            viewer.note(tables, &chain, Permission::Read)?;
            let view = item::view(tables, viewer, &chain)?;
            views.extend(view.item.is_some().then_some(view));
        }
    }
    Ok(views)
}
