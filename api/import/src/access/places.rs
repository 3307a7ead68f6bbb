//! Compares who can reach an item that is not in its place with who can at the source.

use std::collections::BTreeMap;

use api_sync_engine::Failure;
use api_types::v1::access::ItemAccessEntry;
use node_base::{Permission, PermissionSet};

use super::compare::{is_administrator, visit_report};
use super::plan::{Access, Point, of_user};
use super::source::{Source, ancestry};
use super::write::{from_names, is_gone, resource_type};
use crate::findings::{Finding, FindingKind};
use crate::people::shares;
use crate::{Pass, tree};

pub(super) struct Places<'a> {
    pass: &'a Pass,
    source: &'a Source,
    /// The positions of the points, by their ids in ScaiDrive.
    points: BTreeMap<String, usize>,
}

/// What the manifest gives at an item's place in ScaiDrive, beyond what it gives on the item.
pub(super) struct Excess {
    /// The position of the point of the share that the item is in.
    pub(super) share: usize,
    pub(super) users: Access,
}

/// Returns those of the items that have readers whom the source keeps out, or would get some from
/// this pass.
pub(crate) async fn exposed(pass: &Pass, items: Vec<String>) -> Result<Vec<String>, Failure> {
    if items.is_empty() {
        return Ok(items);
    }
    let source = Source::load(pass)?;
    let (places, mut exposed) = (Places::new(pass, &source)?, Vec::new());
    for item in items {
        let coming = places.excess(&item).await?.map(|excess| excess.users).unwrap_or_default();
        if coming.values().any(|permissions| permissions.contains(Permission::Read))
            || !places.outsiders(&item).await?.is_empty()
        {
            exposed.push(item);
        }
    }
    Ok(exposed)
}

/// Reports who can read a stray, and cannot at the source.
pub(super) async fn report_strays(pass: &Pass, source: &Source) -> Result<(), Failure> {
    let places = Places::new(pass, source)?;
    for item in tree::stray_items(pass)? {
        let point = source.positions.get(&item).map(|at| &source.points[*at]);
        let is_compared = point.is_some_and(|point| point.target.is_some());
        if is_compared || pass.listed(&item)?.is_none() {
            continue;
        }
        for reader in places.outsiders(&item).await? {
            let detail = "At the source: none. In ScaiDrive: read, because the item has not \
                          followed a move at the source. Move it to where the source has it.";
            let (kind, path) = (FindingKind::AccessGained, pass.path(&item));
            pass.findings.add(Finding { kind, path, user: Some(reader), detail: detail.into() });
        }
    }
    Ok(())
}

/// Returns the id of an entry's user or link.
fn holder_id(entry: &ItemAccessEntry) -> Option<&String> {
    entry.user.as_ref().map(|user| &user.id).or(entry.link.as_ref().map(|link| &link.id))
}

fn held(entry: &ItemAccessEntry) -> PermissionSet {
    from_names(&entry.access.permissions) | from_names(&entry.access.contents_permissions)
}

impl<'a> Places<'a> {
    pub(super) fn new(pass: &'a Pass, source: &'a Source) -> Result<Self, Failure> {
        let mut points = BTreeMap::new();
        for (at, point) in source.points.iter().enumerate() {
            points.extend(pass.journal.item(&point.item)?.map(|placed| (placed.id, at)));
        }
        Ok(Self { pass, source, points })
    }

    /// Returns the point that decides an item's access at the source, unless the manifest lacks it.
    fn point_of(&self, item: &str) -> Result<Option<&'a Point>, Failure> {
        Ok(self.source.nearest(&ancestry(self.pass, item)?).map(|at| &self.source.points[at]))
    }

    /// Returns `None` if the item's place gives nothing that its place at the source does not.
    pub(super) async fn excess(&self, item: &str) -> Result<Option<Excess>, Failure> {
        let Some(placed) = self.pass.journal.item(item)? else { return Ok(None) };
        let above = tree::folders_above(self.pass, &placed).await?;
        let Some(&at) = above.iter().find_map(|id| self.points.get(id)) else { return Ok(None) };
        let at_source = ancestry(self.pass, item)?;
        if self.source.nearest(at_source.get(1..).unwrap_or_default()) == Some(at) {
            return Ok(None);
        }
        let (around, own) = (&self.source.points[at], self.point_of(item)?);
        let others = around.access.iter().filter(|(user, _)| around.owner != Some(**user));
        let excess = others.map(|(&user, &given)| {
            (user, given & !own.map(|point| of_user(&point.access, user)).unwrap_or_default())
        });
        let users: Access = excess.filter(|(_, given)| !given.is_empty()).collect();
        Ok((!users.is_empty()).then_some(Excess { share: around.share, users }))
    }

    /// Returns the users and links that can reach an item now.
    async fn report(&self, item: &str) -> Result<Vec<ItemAccessEntry>, Failure> {
        let Some(placed) = self.pass.journal.item(item)? else { return Ok(Vec::new()) };
        let mut entries = Vec::new();
        let (kind, add) = (resource_type(&placed), |entry| entries.push(entry));
        match visit_report(self.pass, kind, &placed.id, add).await {
            Err(error) if !is_gone(&error) => Err(error.into()),
            _ => Ok(entries),
        }
    }

    /// Returns the permissions on an item now, by the id of each user and link.
    pub(super) async fn present(
        &self,
        item: &str,
    ) -> Result<BTreeMap<String, PermissionSet>, Failure> {
        let entries = self.report(item).await?;
        Ok(entries.iter().filter_map(|it| Some((holder_id(it)?.clone(), held(it)))).collect())
    }

    /// Returns the names of the users and links that can read an item only because of where it is.
    async fn outsiders(&self, item: &str) -> Result<Vec<String>, Failure> {
        let reads = |permissions: PermissionSet| permissions.contains(Permission::Read);
        let mut readers = BTreeMap::new();
        let own_id = self.pass.journal.item(item)?.map(|placed| placed.id);
        for entry in self.report(item).await? {
            if !reads(held(&entry)) || is_administrator(&entry) {
                continue;
            }
            let link = entry.link.filter(|link| link.place.resource_id != own_id);
            readers.extend(link.map(|link| (link.id.clone(), link.to_string())));
            readers.extend(entry.user.map(|user| (user.id, user.email)));
        }
        let mut entitled = Vec::from_iter(shares::custodian_id(self.pass)?);
        if let Some(point) = self.point_of(item)? {
            let users = point.access.iter().filter(|(_, permissions)| reads(**permissions));
            entitled.extend(users.filter_map(|(user, _)| self.source.users[*user].id.clone()));
        }
        // The manifest lacks links and members that were added in ScaiDrive.
        if let Some(parent) = self.pass.listed(item)?.and_then(|listed| listed.parent) {
            let entries = self.report(&parent).await?;
            let inside = entries
                .iter()
                .filter(|entry| reads(from_names(&entry.access.contents_permissions)));
            entitled.extend(inside.filter_map(holder_id).cloned());
        }
        for id in &entitled {
            readers.remove(id);
        }
        Ok(readers.into_values().collect())
    }
}
