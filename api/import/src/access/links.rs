//! Reports the public links that show less than at the source, or that no longer work.

use std::collections::{BTreeMap, BTreeSet};

use api_client::CallError;
use api_sync_engine::Failure;
use api_types::v1::links::{Link as Stored, LinkStatus, LinksQuery};
use api_types::v1::permissions::{AceType, PermissionName};
use node_base::Permission;

use super::acl::Slot;
use super::plan::{Point, Principal, of_user};
use super::source::{Source, ancestry};
use super::write::{is_gone, resource_type};
use crate::Pass;
use crate::findings::Finding;
use crate::findings::FindingKind::{AccessLost, Changed};
use crate::manifest::{Link, LinkKind, Record};

const CREATOR_REMEDY: &str = " Activate the creator's account and let them share the item. For a \
    user who has left, run `scaidrive offboard USER --to SUCCESSOR` after the last pass. The \
    successor then gets the link, and can enable it.";

pub(super) async fn check(pass: &Pass, source: &Source) -> Result<(), Failure> {
    report_split_grants(pass, source);
    // Without an operator, no link was imported.
    if !pass.is_operator {
        return Ok(());
    }
    let (now, mut links) = (pass.engine.world.wall(), BTreeMap::<String, Vec<Link>>::new());
    for record in pass.records()? {
        if let Record::Link(link) = record?
            && link.expires_at.is_none_or(|end| now < end.0)
        {
            links.entry(link.item.clone()).or_default().push(link);
        }
    }
    if links.is_empty() {
        return Ok(());
    }
    let mut check = Check { pass, source, links: &links, stored: BTreeMap::new() };
    if !pass.options.dry_run {
        check.report_disabled().await.or_else(|failure| pass.fail("Public links", failure))?;
    }
    for point in source.points.iter().filter(|point| denies_reading(point)) {
        let reported = check.report_omission(point).await;
        reported.or_else(|failure| pass.fail(pass.path(&point.item), failure))?;
    }
    Ok(())
}

fn report_split_grants(pass: &Pass, source: &Source) {
    let now = pass.engine.world.wall();
    for point in &source.points {
        for (principal, terms) in point.grants.iter().filter(|(_, terms)| terms.is_live(now)) {
            if let Principal::Group(group) = *principal
                && point.splits(terms.permissions, &source.members[group])
            {
                let detail = format!(
                    "The grant to {} becomes one for each member who has access at the source, so \
                     that a public link above still shows the item. Later members do not get it.",
                    source.groups[group].source_id
                );
                pass.report(Changed, pass.path(&point.item), detail);
            }
        }
    }
}

fn denies_reading(point: &Point) -> bool {
    let mut denials = point.entries.iter().filter(|(key, _)| key.1 != Slot::Allow);
    denials.any(|(_, terms)| terms.permissions.contains(Permission::Read))
}

struct Check<'a> {
    pass: &'a Pass,
    source: &'a Source,
    /// The manifest's links, by their items.
    links: &'a BTreeMap<String, Vec<Link>>,
    /// The server's links, for the items that were asked about.
    stored: BTreeMap<String, Vec<Stored>>,
}

impl Check<'_> {
    /// Returns the server's form of a link. Only the list for one item has the tokens.
    async fn stored(&mut self, link: &Link) -> Result<Option<&Stored>, Failure> {
        if !self.stored.contains_key(&link.item) {
            let Some(placed) = self.pass.journal.item(&link.item)? else { return Ok(None) };
            let query = LinksQuery { resource_id: Some(placed.id), ..LinksQuery::default() };
            let listed = unless_gone(self.pass.engine.client.links(&query).await)?;
            self.stored.insert(link.item.clone(), listed.unwrap_or_default());
        }
        Ok(self.stored.get(&link.item).into_iter().flatten().find(|it| it.token == link.token))
    }

    fn report(&self, link: &Link, item: &str, text: &str) {
        let detail =
            format!("The public link {} to {} {text}", link.id, self.pass.path(&link.item));
        let (path, user) = (self.pass.path(item), Some(link.creator.clone()));
        self.pass.findings.add(Finding { kind: AccessLost, path, user, detail });
    }

    async fn report_disabled(&mut self) -> Result<(), Failure> {
        let query = LinksQuery { status: Some(LinkStatus::Disabled), ..LinksQuery::default() };
        let disabled = self.pass.engine.client.links(&query).await?;
        let items: BTreeSet<String> = disabled.into_iter().map(|it| it.resource_id).collect();
        let links = self.links;
        for link in links.values().flatten() {
            if self.pass.journal.item(&link.item)?.is_some_and(|it| items.contains(&it.id))
                && let Some(stored) = self.stored(link).await?
                && stored.status == LinkStatus::Disabled
            {
                let reason = stored.status_reason.clone().unwrap_or_default();
                let remedy = if reason.contains("creator") { CREATOR_REMEDY } else { "" };
                self.report(link, &link.item, &format!("does not work here. {reason}{remedy}"));
            }
        }
        Ok(())
    }

    /// Reports the links above an item that denies reading. A dry run goes by the plan alone.
    async fn report_omission(&mut self, point: &Point) -> Result<(), Failure> {
        let (links, is_dry) = (self.links, self.pass.options.dry_run);
        let above = ancestry(self.pass, &point.item)?;
        let above = above.iter().skip(1).filter_map(|item| links.get(item)).flatten();
        let showing: Vec<&Link> = above.filter(|link| self.was_shown(link, point)).collect();
        if showing.is_empty() || !(is_dry || self.is_restricted(point).await?) {
            return Ok(());
        }
        for link in showing {
            if is_dry || self.stored(link).await?.is_some_and(|it| it.status != LinkStatus::Revoked)
            {
                let text = "leaves out this item, because a link ends at an item that some user \
                            may not read. Create a separate link to the item, or remove the \
                            entries that deny reading it.";
                self.report(link, &point.item, text);
            }
        }
        Ok(())
    }

    /// At the source too, a link shows only what its creator may read and share.
    fn was_shown(&self, link: &Link, point: &Point) -> bool {
        let creator = self.source.users.iter().position(|user| user.source_id == link.creator);
        let held = creator.map(|at| of_user(&point.access, at)).unwrap_or_default();
        link.kind != LinkKind::Upload
            && held.contains(Permission::Read)
            && held.contains(Permission::Share)
    }

    /// Returns whether the item still denies reading on the server.
    async fn is_restricted(&self, point: &Point) -> Result<bool, Failure> {
        let Some(placed) = self.pass.journal.item(&point.item)? else { return Ok(false) };
        let acl = self.pass.engine.client.acl(resource_type(&placed), &placed.id).await;
        Ok(unless_gone(acl)?.into_iter().flat_map(|acl| acl.entries).any(|entry| {
            entry.inherited_from.is_none()
                && entry.ace_type == AceType::Deny
                && entry.permissions.contains(&PermissionName::Read)
        }))
    }
}

fn unless_gone<T>(result: Result<T, CallError>) -> Result<Option<T>, Failure> {
    match result {
        Err(error) if is_gone(&error) => Ok(None),
        other => Ok(Some(other?)),
    }
}
