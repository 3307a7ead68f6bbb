//! Grants, memberships and rules, in an order in which no user ever has a permission that neither
//! the last pass nor this one gives.
//!
//! 1. Each ACL becomes the strictest of its old and new form. That only takes access away.
//! 2. Groups change as far as that takes access away. Content arrives and moves. Temporary deny
//!    entries cover what the ACLs cannot yet.
//! 3. Groups change as far as that gives access, and each ACL gets its new form.

mod acl;
mod bonds;
pub(crate) mod compare;
mod enclosed_links;
mod guards;
mod links;
mod places;
mod plan;
mod resharing;
mod source;
mod write;

use std::collections::{BTreeMap, BTreeSet};

use api_sync_engine::{Exit, Failure};
use node_base::limits::ACL_ENTRIES_MAX;

use crate::findings::FindingKind::{AccessLost, Failed, LeftBehind};
use crate::people::{groups, shares};
use crate::{Pass, tree};
use acl::{Acl, Slot, Terms};
use guards::Guards;
use plan::Principal;
use source::Source;
use write::{Sweep, TABLE, Written};

pub(crate) use compare::compare;
pub(crate) use places::exposed;
pub(crate) use write::replace_account;

/// The items that have or need entries.
struct Items<'a> {
    pass: &'a Pass,
    source: Source,
    /// Each item, with the position of its share's point unless it has left the manifest.
    shares: BTreeMap<String, Option<usize>>,
    /// The shares in which an earlier pass has given access.
    open: BTreeSet<Option<usize>>,
    /// The principals with a grant that holds throughout this pass.
    giving: BTreeSet<String>,
}

impl<'a> Items<'a> {
    fn load(pass: &'a Pass) -> Result<Self, Failure> {
        let source = Source::load(pass)?;
        let points = source.points.iter().map(|point| (point.item.clone(), Some(point.share)));
        let (open, giving) = (BTreeSet::new(), BTreeSet::new());
        let mut items = Self { pass, shares: points.collect(), source, open, giving };
        for entry in pass.journal.scan::<Written>(TABLE, "") {
            let (item, row) = entry?;
            let share = items.include(item.clone())?;
            let planned = items.planned(&item, &row.base.iter().cloned().collect());
            for principal in row.allowed() {
                items.open.insert(share);
                if planned.contains_key(&(principal.clone(), Slot::Allow)) {
                    items.giving.insert(principal.clone());
                }
            }
        }
        Ok(items)
    }

    fn include(&mut self, item: String) -> Result<Option<usize>, Failure> {
        let nearest = self.source.nearest(&source::ancestry(self.pass, &item)?);
        let share = nearest.map(|at| self.source.points[at].share);
        self.shares.insert(item, share);
        Ok(share)
    }

    fn sweep<'s>(&'s self, wanted: &'s dyn Fn(&str, &Acl) -> Acl, is_final: bool) -> Sweep<'s> {
        let mut points = self.source.points.iter();
        let makes_admins = points.all(|point| point.target.is_none() && point.rules.is_empty());
        Sweep { pass: self.pass, wanted, is_final, makes_admins }
    }

    fn share_of(&self, item: &str) -> Option<usize> {
        self.shares.get(item).copied().flatten()
    }

    /// Returns the entries that an item has at the end of the pass. One that has left the manifest
    /// may live on in ScaiDrive or its trash, so it keeps its restrictions.
    fn planned(&self, item: &str, base: &Acl) -> Acl {
        if let Some(at) = self.source.positions.get(item) {
            return self.source.resolve(&self.source.points[*at].entries);
        }
        let has_left = self.share_of(item).is_none();
        let is_unreadable = self.source.unreadable.contains(item);
        let mut kept = base.clone();
        kept.retain(|key, _| match key.1 {
            Slot::Allow => has_left && is_unreadable,
            Slot::Deny | Slot::LateDeny => has_left,
            Slot::Hold => false,
        });
        kept
    }

    /// Takes away what the manifest no longer gives. Returns the shares in which that failed.
    async fn tighten(&mut self, guards: &Guards) -> Result<BTreeSet<Option<usize>>, Failure> {
        for item in guards.items() {
            self.include(item.clone())?;
        }
        let wanted = |item: &str, base: &Acl| {
            guards.add_to(item, acl::strictest(base, &self.planned(item, base)))
        };
        let items: Vec<&str> = self.shares.keys().map(String::as_str).collect();
        let failed = self.sweep(&wanted, false).run(&items).await?;
        let mut shares: BTreeSet<_> = failed.iter().map(|item| self.share_of(item)).collect();
        for point in &self.source.points {
            for (principal, slot) in point.entries.keys() {
                if let Principal::Group(group) = principal
                    && *slot != Slot::Allow
                    && groups::is_missing(self.pass, &self.source.groups[*group].source_id)?
                {
                    shares.insert(Some(point.share));
                }
            }
        }
        Ok(shares)
    }

    /// Returns the shares that an item has failed to move in, into or out of. New access there
    /// could reach it, although the source has put it elsewhere.
    fn with_unmoved_items(&mut self) -> Result<BTreeSet<Option<usize>>, Failure> {
        let (mut shares, mut present) = (BTreeSet::new(), BTreeSet::new());
        for item in tree::unmoved_items(self.pass)? {
            present.extend(self.pass.journal.item(&item)?.map(|placed| placed.share_id));
            shares.insert(self.include(item)?);
        }
        for point in self.source.points.iter().filter(|point| point.parent.is_none()) {
            if self.pass.journal.item(&point.item)?.is_some_and(|it| present.contains(&it.id)) {
                shares.insert(Some(point.share));
            }
        }
        Ok(shares)
    }

    /// Like [`Self::tighten`], but stops the pass if content would arrive in an open share that
    /// lacks a restriction.
    async fn secure(&mut self, guards: &Guards) -> Result<(), Failure> {
        let failed = self.tighten(guards).await?;
        let Some(share) = failed.intersection(&self.open).flatten().next() else { return Ok(()) };
        Err(stop(&format!(
            "a restriction in {} could not be written, so the pass stops before new files arrive \
             there; correct what the report lists, and repeat it",
            self.pass.path(&self.source.points[*share].item)
        )))
    }
}

fn stop(message: &str) -> Failure {
    Failure::new(Exit::Failed, message.to_owned())
}

/// Applies revocations and new restrictions, before any content arrives.
pub(crate) async fn narrow(pass: &Pass) -> Result<(), Failure> {
    if !pass.is_complete || pass.options.dry_run {
        return Ok(());
    }
    let mut items = Items::load(pass)?;
    Box::pin(resharing::narrow(pass, &items.source)).await?;
    Box::pin(enclosed_links::disable(pass, &items.source)).await?;
    let mut changes = groups::member_changes(pass)?;
    if !items.open.is_empty() {
        let mut guards = Guards::for_new_items(pass, &items.source)?;
        guards.cover_moves(pass, &items.source).await?;
        guards.cover_members(changes.iter().filter(|change| items.giving.contains(&change.id)));
        items.secure(&guards).await?;
    }
    // Joining a group with grants, or leaving one without, could open an item that moves away.
    for change in &mut changes {
        match items.giving.contains(&change.id) {
            true => change.joining.clear(),
            false => change.leaving.clear(),
        }
    }
    if !groups::apply(pass, changes).await? && !items.open.is_empty() {
        return Err(stop("the members of a group could not be changed; see the report"));
    }
    Ok(())
}

/// Restricts the folders that have just been created, and reopens the folders around them.
pub(crate) async fn protect(pass: &Pass) -> Result<(), Failure> {
    if !pass.is_complete || pass.options.dry_run {
        return Ok(());
    }
    let mut items = Items::load(pass)?;
    if items.open.is_empty() {
        return Ok(());
    }
    let mut guards = Guards::for_new_items(pass, &items.source)?;
    guards.cover_members(groups::member_changes(pass)?.iter().filter(|it| !it.joining.is_empty()));
    items.secure(&guards).await?;
    let wanted = |item: &str, base: &Acl| {
        let mut lasting = base.clone();
        lasting.retain(|key, _| key.1 != Slot::Hold);
        guards.add_to(item, lasting)
    };
    let all: Vec<&str> = items.shares.keys().map(String::as_str).collect();
    items.sweep(&wanted, false).run(&all).await.map(drop)
}

/// Gives the access that the manifest states. A share in which a restriction is missing gets none.
pub(crate) async fn import(pass: &Pass) -> Result<(), Failure> {
    if !pass.options.dry_run {
        shares::set_quotas(pass).await?;
    }
    if !pass.is_complete {
        return Ok(());
    }
    let mut items = Items::load(pass)?;
    describe(pass, &items.source)?;
    Box::pin(bonds::import(pass, &items.source)).await?;
    if pass.options.dry_run {
        return Box::pin(resharing::import(pass, &items.source, &BTreeSet::new())).await;
    }
    let mut guards = Guards::default();
    let mut strays = Box::pin(guards.cover_strays(pass, &items.source)).await?;
    let mut closed = items.tighten(&guards).await?;
    strays.retain(|(item, _)| closed.contains(&items.share_of(item)));
    closed.extend(strays.into_iter().map(|(_, share)| Some(share)));
    closed.extend(items.with_unmoved_items()?);
    for share in closed.iter().flatten() {
        let detail = "This pass gives no access in this share, because a restriction or a move in \
                      it has failed. Correct that, and repeat the pass.";
        pass.report(Failed, pass.path(&items.source.points[*share].item), detail);
    }
    let changes = groups::member_changes(pass)?;
    let must_wait = !changes.is_empty() && !closed.is_disjoint(&items.open);
    if must_wait || !groups::apply(pass, changes).await? {
        let detail = "This pass gives no access, because the members of groups could not be \
                      changed safely. Correct the other failures, and repeat the pass.";
        pass.report(Failed, "", detail);
        return Ok(());
    }
    let ready = items.shares.iter().filter(|(_, share)| !closed.contains(*share));
    let ready: Vec<&str> = ready.map(|(item, _)| item.as_str()).collect();
    let wanted = |item: &str, base: &Acl| guards.add_to(item, items.planned(item, base));
    let failed = items.sweep(&wanted, true).run(&ready).await?;
    closed.extend(failed.iter().map(|item| items.share_of(item)));
    Box::pin(resharing::import(pass, &items.source, &closed)).await
}

/// Reports what the plan cannot carry and, in a dry run, counts what it would write.
fn describe(pass: &Pass, source: &Source) -> Result<(), Failure> {
    for (item, missing) in &source.unknown {
        let detail = format!("A grant or rule is left out, because the manifest lacks {missing}.");
        pass.report(LeftBehind, pass.path(item), detail);
    }
    let now = pass.engine.world.wall();
    for point in &source.points {
        if !point.closed.is_empty() {
            let detail = format!(
                "A rule denies this to a user or group that the manifest lacks, so it is denied to \
                 all but the owner, here and below: {}.",
                compare::words(point.closed)
            );
            pass.report(AccessLost, pass.path(&point.item), detail);
        }
        let is_shortened = |(principal, terms): &(Principal, Terms)| {
            let entry = point.entries.get(&(*principal, Slot::Allow));
            terms.is_live(now)
                && entry.is_some_and(|it| acl::earlier(it.end, terms.end) != terms.end)
        };
        if point.grants.iter().any(is_shortened) {
            let detail = "A user or group has grants here with different end dates. They become \
                          one grant, with the earliest end.";
            pass.report(LeftBehind, pass.path(&point.item), detail);
        }
        let is_entry = |slot: Slot| point.parent.is_some() || slot != Slot::Allow;
        let count = point.entries.keys().filter(|key| is_entry(key.1)).count();
        if count > ACL_ENTRIES_MAX {
            let detail = format!(
                "The item needs {count} ACL entries, and the limit is {ACL_ENTRIES_MAX}. Use \
                 groups for its rules at the source."
            );
            pass.report(Failed, pass.path(&point.item), detail);
        }
        if pass.options.dry_run {
            let row = pass.journal.get::<Written>(TABLE, &point.item)?.unwrap_or_default();
            let base: Acl = row.base.into_iter().collect();
            let resolved = source.resolve(&point.entries);
            for (name, is_grant) in [("grants", true), ("rules", false)] {
                let is_counted = |slot: Slot| (slot == Slot::Allow) == is_grant;
                let all = point.entries.keys().filter(|key| is_counted(key.1)).count();
                let same = resolved.iter().filter(|(key, terms)| base.get(*key) == Some(*terms));
                pass.count(name, (all - same.filter(|(key, _)| is_counted(key.1)).count()) as u64);
            }
        }
    }
    Ok(())
}
