//! Queries about legal holds, retention policies, eDiscovery exports and restores.

pub mod coverage;
pub mod export;
pub mod history;
pub mod pattern;
pub mod restore;
pub mod retention;
pub mod returned;
pub mod undo;

use node_base::{FileId, LegalHoldId, RetentionPolicyId, TenantId};
use raft_schema::caller::Scope;
use raft_schema::chain::Chain;
use raft_schema::outcome::{Refusal, ResourceKind};
use raft_schema::table;
use raft_schema::table::compliance::{
    HoldItem, HoldItems, LegalHold, LegalHolds, RetentionPolicies, RetentionPolicy, Subject,
};
use raft_schema::table::item::{Item, ItemId, Items};
use raft_schema::table::people::{AdminRole, Groups, Users};
use raft_schema::tables::{Reader, TableError};

use super::Denied;
use crate::access::Viewer;

/// A legal hold with its [`ETag`](table::etag) and the number of its items.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HoldView {
    pub id: LegalHoldId,
    pub row: LegalHold,
    pub mark: u64,
    pub items: u64,
}

/// An item of a legal hold, with the name of its subject unless that is gone.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HoldItemView {
    pub id: node_base::HoldItemId,
    pub row: HoldItem,
    pub name: Option<String>,
}

/// A retention policy with its [`ETag`](table::etag) and the names of its scope's subjects.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PolicyView {
    pub id: RetentionPolicyId,
    pub row: RetentionPolicy,
    pub mark: u64,
    pub names: Vec<Option<String>>,
}

fn administered_tenant(viewer: &Viewer) -> Result<TenantId, Refusal> {
    viewer.require_role(Scope::TenantAdmin, AdminRole::TenantAdmin)?;
    Ok(viewer.tenant())
}

/// Lists the tenant's legal holds, newest first. Requires an administrator.
pub fn holds(tables: &dyn Reader, viewer: &Viewer) -> Result<Vec<HoldView>, Denied> {
    let rows = table::all::<LegalHolds>(tables, &(administered_tenant(viewer)?,))?;
    rows.into_iter().rev().map(|((_, id), _)| hold(tables, viewer, id)).collect()
}

/// Returns a legal hold. Requires an administrator of its tenant.
pub fn hold(tables: &dyn Reader, viewer: &Viewer, id: LegalHoldId) -> Result<HoldView, Denied> {
    let key = (administered_tenant(viewer)?, id);
    let row = table::get::<LegalHolds>(tables, &key)?
        .ok_or(Refusal::NotFound(ResourceKind::LegalHold))?;
    let items = table::some::<HoldItems>(tables, &key, usize::MAX)?.len() as u64;
    Ok(HoldView { id, mark: table::etag::<LegalHolds>(&row)?, row, items })
}

/// Lists the items of a legal hold. Requires an administrator of its tenant.
pub fn hold_items(
    tables: &dyn Reader,
    viewer: &Viewer,
    id: LegalHoldId,
) -> Result<Vec<HoldItemView>, Denied> {
    hold(tables, viewer, id)?;
    let mut views = Vec::new();
    for ((tenant, _, id), row) in table::all::<HoldItems>(tables, &(viewer.tenant(), id))? {
        views.push(HoldItemView { id, name: subject_name(tables, tenant, row.subject)?, row });
    }
    Ok(views)
}

/// Lists the tenant's retention policies. Requires an administrator.
pub fn policies(tables: &dyn Reader, viewer: &Viewer) -> Result<Vec<PolicyView>, Denied> {
    let rows = table::all::<RetentionPolicies>(tables, &(administered_tenant(viewer)?,))?;
    rows.into_iter().map(|((_, id), _)| policy(tables, viewer, id)).collect()
}

/// Returns a retention policy. Requires an administrator of its tenant.
pub fn policy(
    tables: &dyn Reader,
    viewer: &Viewer,
    id: RetentionPolicyId,
) -> Result<PolicyView, Denied> {
    let tenant = administered_tenant(viewer)?;
    let row = table::get::<RetentionPolicies>(tables, &(tenant, id))?;
    let row = row.ok_or(Refusal::NotFound(ResourceKind::RetentionPolicy))?;
    let names = row.terms.scope.iter().map(|subject| subject_name(tables, tenant, *subject));
    let names = names.collect::<Result<_, _>>()?;
    Ok(PolicyView { id, mark: table::etag::<RetentionPolicies>(&row)?, row, names })
}

/// Returns the name of a subject, or `None` if the tenant does not have it. A deleted user still
/// counts, because the user's files remain.
pub fn subject_name(
    tables: &dyn Reader,
    tenant: TenantId,
    subject: Subject,
) -> Result<Option<String>, TableError> {
    let path = |id: ItemId| Ok(Chain::of(tables, tenant, id)?.as_ref().map(full_path));
    match subject {
        Subject::Tenant => Ok(Some(String::new())),
        Subject::User(id) => Ok(table::get::<Users>(tables, &(tenant, id))?.map(|row| row.email)),
        Subject::Group(id) => Ok(table::get::<Groups>(tables, &(tenant, id))?.map(|row| row.name)),
        Subject::Share(id) => Ok(Chain::root(tables, tenant, id)?.map(|root| root.share.name)),
        Subject::Folder(id) => path(ItemId::Folder(id)),
        Subject::File(id) => path(ItemId::File(id)),
    }
}

/// Returns the path of an item from the root of its share, such as `/a/b.txt`.
fn path(chain: &Chain) -> String {
    chain.items.iter().rev().flat_map(|(_, item)| ["/", item.name.as_str()]).collect()
}

fn full_path(chain: &Chain) -> String {
    format!("{}:{}", chain.share.name, path(chain))
}

/// Some of a tenant's files in the order of their ids.
#[derive(Debug)]
pub struct FilePage {
    pub files: Vec<(FileId, Item)>,
    /// The position from which to continue, or `None` at the end.
    pub next: Option<FileId>,
}

/// Returns up to `limit` files that follow `after`, including trashed and purged ones.
pub fn files_after(
    tables: &dyn Reader,
    tenant: TenantId,
    after: Option<FileId>,
    limit: usize,
) -> Result<FilePage, TableError> {
    let start = (tenant, ItemId::File(after.unwrap_or(FileId::from(0))));
    let rows = table::range::read::<Items>(tables, &(tenant,), Some(&start), false, limit + 1)?;
    let is_last = rows.len() <= limit;
    let files = rows.into_iter().filter_map(|((_, id), item)| match id {
        ItemId::File(file) if Some(file) != after => Some((file, item)),
        _ => None,
    });
    let files: Vec<(FileId, Item)> = files.collect();
    let next = files.last().map(|(id, _)| *id).filter(|_| !is_last);
    Ok(FilePage { files, next })
}
