//! Judges the imported ACL of an item that the source has lost, and that is in the share again.

use std::collections::BTreeSet;

use api_connectors_source::{Acl, Rights};
use api_ops::meta::query::connector::TargetTree;
use api_ops::meta::table;
use api_ops::meta::table::acl::Trustee;
use api_ops::meta::table::connector::PublishedItems;
use api_ops::meta::table::item::ItemId;

use super::{Permissions, stored};
use crate::run::Run;
use crate::run::error::{Failure, Stop};
use crate::run::pass::Pass;

/// Returns the trustees whom an ACL allows, or denies, to read its item.
fn named(acl: &Acl<Trustee>, allow: bool) -> BTreeSet<Trustee> {
    let entries = acl.entries.iter().filter(|it| it.this && it.rights.0 & Rights::READ != 0);
    entries.filter(|it| it.allow == allow).map(|it| it.principal).collect()
}

impl Run {
    /// Counts a user's item as imported if it has an ACL and has lost its record. That ACL is the
    /// source's, and not a restriction that the user has set.
    pub(in crate::run) async fn note_restored(&self, target: &mut TargetTree) -> Result<(), Stop> {
        if self.permissions.is_none() {
            return Ok(());
        }
        let own = target.items.iter().filter(|(_, item)| !item.is_imported && item.acl.is_some());
        let mut items: BTreeSet<ItemId> = own.map(|(_, item)| item.id).collect();
        for (item, _) in &target.records {
            items.remove(item);
        }
        let (tenant, id) = (self.view.tenant, self.view.id);
        let read = self.ops().read_local(move |tables| {
            let mut published = BTreeSet::new();
            for item in items {
                let marks = table::get::<PublishedItems>(tables, &(tenant, item))?;
                published.extend(marks.unwrap_or_default().contains(&id).then_some(item));
            }
            Ok(published)
        });
        let published = read.await?;
        for (_, item) in &mut target.items {
            item.is_imported |= published.contains(&item.id);
        }
        Ok(())
    }
}

impl Pass<'_> {
    /// Returns whether the item at `path` names every reader whom `folder` passes on at the source.
    /// It then admits their users there too, including those who have no account here.
    pub(super) async fn names_readers_of(
        &self,
        permissions: &Permissions,
        folder: &str,
        path: &str,
    ) -> Result<bool, Failure> {
        let Some(theirs) = self.run.read_acl(folder, &self.entry(folder)?).await? else {
            return Ok(false);
        };
        let mut allows = theirs.entries.iter().filter(|it| it.allow);
        let has_unmapped = allows.any(|it| permissions.identities.target(&it.principal).is_none());
        let mut passed = permissions.identities.translate(&theirs);
        passed.entries.retain(|entry| entry.allow || entry.children);
        passed.entries.iter_mut().for_each(|entry| entry.this = true);
        let users = self.run.memberships(permissions).await?;
        let passed = self.run.gate(permissions, folder).await?.limit(passed, users);
        let own = stored::effective(&self.snapshot.items, path);
        let allowed = named(&own, true);
        let names_all = allowed.contains(&Trustee::Everyone)
            || !has_unmapped && allowed.is_superset(&named(&passed, true));
        Ok(names_all && named(&own, false).is_subset(&named(&passed, false)))
    }
}
