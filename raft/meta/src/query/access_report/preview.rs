//! Who would gain or lose access: the changes are applied to a copy, and both states are evaluated.
//! The *reader* is the user who requests the preview.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use node_base::{LinkId, Permission, PermissionSet, ShareId};
use raft_schema::actor::Actor;
use raft_schema::chain::Chain;
use raft_schema::command::{Command, ParentRef};
use raft_schema::outcome::{Invalid, Refusal, ResourceKind};
use raft_schema::state_machine::{StateMachine, TrialMove};
use raft_schema::table;
use raft_schema::table::acl::{Acls, Target};
use raft_schema::table::item::{ItemId, Items, Parent};
use raft_schema::table::people::{UserStatus, Users};
use raft_schema::table::range::RowCursor;
use raft_schema::tables::{Reader, TableError};
use raft_schema::transaction::{RowCache, Transaction};

use super::classes::Classes;
use super::dry_run::DryRun;
use super::meter::Meter;
use super::subtree::{self, Subtree, links_on};
use super::{Access, Evaluation, LinkSubject, Subject, UserSubject, is_file, is_usable, targets};
use crate::access::{self, ExposureCheck, FolderFilter, Viewer};
use crate::query::Denied;
use crate::query::link::{self, LinkControl, LinkState};

/// The rows that one preview reads. It then ends as incomplete.
const READS_MAX: u64 = 3_000_000;
const CACHED_ROWS: usize = 2_048;

#[derive(Debug, Clone, PartialEq)]
pub enum Change {
    /// A command that changes the permissions of `target`, and thereby of what is below it.
    Permissions { target: Target, command: Box<Command> },
    /// Without `folder`, the item goes to the root of `share`.
    Move { item: ItemId, share: Option<ShareId>, folder: Parent, name: Option<String> },
}

/// How a user's or link's access differs after the changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Delta {
    /// On at least one of the changed items.
    pub gained: PermissionSet,
    pub lost: PermissionSet,
    /// On at least one item below them, or on an item that another user adds there.
    pub gained_below: PermissionSet,
    pub lost_below: PermissionSet,
}

impl Delta {
    pub(super) fn note(&mut self, before: PermissionSet, after: PermissionSet, is_below: bool) {
        let (gained, lost) = match is_below {
            true => (&mut self.gained_below, &mut self.lost_below),
            false => (&mut self.gained, &mut self.lost),
        };
        *gained = *gained | (after & !before);
        *lost = *lost | (before & !after);
    }

    fn gains(self) -> bool {
        !(self.gained | self.gained_below).is_empty()
    }

    fn loses(self) -> bool {
        !(self.lost | self.lost_below).is_empty()
    }
}

/// How much the reader of a preview may learn about others.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Disclosure {
    /// Nothing: the reader is a guest.
    #[default]
    Own,
    /// Only whether others gain or lose: the reader may not see every ACL involved.
    Summary,
    Full,
}

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Preview {
    pub disclosure: Disclosure,
    /// The reader's own change.
    pub own: Delta,
    pub others_gain: bool,
    pub others_lose: bool,
    /// With full disclosure: links, then guests, then the other users by name.
    pub others: Vec<(Subject, Delta)>,
    /// The open links that a restriction would disable.
    pub ended_link_count: u64,
    /// Those of them that the reader may know, each with whether the reader can enable it again.
    pub ended_links: Vec<(LinkSubject, bool)>,
    /// The positions of the moves that would be refused, and are left out.
    pub refused: Vec<usize>,
    /// False if the work limit was reached: more may change than is listed.
    pub is_complete: bool,
    /// A subtree was too large to find its items' owners, so that some changes below hold only for
    /// users who own an item there.
    pub assumes_ownership: bool,
}

/// Returns whose access the changes would alter if the reader made them now. Stores nothing.
///
/// # Errors
/// The refusal of a change, as if it had been proposed. Of several moves, only if all are refused.
pub fn preview(
    machine: &StateMachine,
    tables: &dyn Reader,
    reader: &Viewer,
    changes: &[Change],
) -> Result<Preview, Denied> {
    preview_within(machine, tables, reader, changes, (READS_MAX, subtree::WALK_MAX))
}

pub(super) fn preview_within(
    machine: &StateMachine,
    tables: &dyn Reader,
    reader: &Viewer,
    changes: &[Change],
    (reads_max, walk_max): (u64, usize),
) -> Result<Preview, Denied> {
    let meter = Meter::new(reads_max);
    let stored = meter.over(tables);
    let cached = Transaction::new(tables, RowCache::new(CACHED_ROWS));
    let before = meter.over(&cached);
    let mut plan = Plan {
        before: &before,
        reader,
        walk_max,
        dry_run: DryRun::new(machine, &stored, reader, CACHED_ROWS)?,
        trees: Vec::new(),
        sees_acls: true,
        has_noted_override: false,
    };
    let mut preview = Preview::default();
    if !reader.is_guest() {
        preview.disclosure = Disclosure::Summary;
    }
    let mut compute = || -> Result<(), Denied> {
        preview.refused = plan.apply_all(changes)?;
        if plan.sees_acls && !reader.is_guest() {
            preview.disclosure = Disclosure::Full;
        }
        let after = meter.over(plan.dry_run.tables());
        let comparison = Comparison::new(&before, &after, reader, &plan.trees)?;
        Ok(comparison.fill(&stored, &mut preview)?)
    };
    preview.is_complete = match compute() {
        Ok(()) => true,
        Err(Denied::Failed(_)) if meter.is_exhausted() => false,
        Err(denied) => return Err(denied),
    };
    preview.others.sort_by_cached_key(|(subject, _)| match subject {
        Subject::Link(_) => (0, String::new()),
        Subject::User(user) => (if user.is_guest { 1 } else { 2 }, user.name.to_lowercase()),
    });
    Ok(preview)
}

/// A changed item or share as it is before the changes, and what is below it.
struct Tree {
    chain: Chain,
    subtree: Subtree,
    is_only_moved: bool,
}

/// Applies the changes, and collects the trees that they touch.
struct Plan<'a> {
    before: &'a dyn Reader,
    reader: &'a Viewer,
    walk_max: usize,
    dry_run: DryRun<'a>,
    trees: Vec<Tree>,
    /// Whether the reader may see the ACL of every changed item and destination.
    sees_acls: bool,
    /// An administrator's bypass of the ACLs is audited once, not for each of many moved items.
    has_noted_override: bool,
}

impl Plan<'_> {
    /// Returns the positions of the refused moves.
    fn apply_all(&mut self, changes: &[Change]) -> Result<Vec<usize>, Denied> {
        let mut refused = Vec::new();
        for (position, change) in changes.iter().enumerate() {
            match change {
                Change::Permissions { target, command } => {
                    self.dry_run.apply(Command::clone(command))??;
                    let chain = self.chain(*target)?;
                    self.note_acl(&chain)?;
                    let tree = self.tree(chain, false)?;
                    self.add(tree);
                }
                Change::Move { item, share, folder, name } => {
                    match self.apply_move(*item, (*share, *folder), name.as_deref()) {
                        Err(Denied::Refused(_)) if refused.len() + 1 < changes.len() => {
                            refused.push(position);
                        }
                        result => result?,
                    }
                }
            }
        }
        Ok(refused)
    }

    fn apply_move(
        &mut self,
        item: ItemId,
        (share, parent): (Option<ShareId>, Parent),
        name: Option<&str>,
    ) -> Result<(), Denied> {
        let destination = match (share, parent) {
            (_, Some(folder)) => Target::Item(ItemId::Folder(folder)),
            (Some(share), None) => Target::Share(share),
            (None, None) => {
                let rule = Invalid::Rule("a target folder or share is required".to_owned());
                return Err(Refusal::invalid("target_folder_id", rule).into());
            }
        };
        let (source, destination) = (self.chain(Target::Item(item))?, self.chain(destination)?);
        for chain in [&source, &destination] {
            if self.reader.mask(self.before, chain)?.is_empty() {
                return Err(Refusal::NotFound(access::resource_kind(chain.target())).into());
            }
        }
        let tree = self.tree(source, true)?;
        let to = ParentRef { share: share.unwrap_or(destination.share_id), parent };
        let spots = tree.subtree.spots.iter().skip(1).map(|spot| spot.target);
        let (checks_descendants, below) = (tree.subtree.is_walked, spots.collect());
        self.dry_run.relocate(TrialMove { item, to, name, checks_descendants, below })??;
        self.note_acl(&tree.chain)?;
        self.note_acl(&destination)?;
        self.add(tree);
        Ok(())
    }

    fn chain(&self, target: Target) -> Result<Chain, Denied> {
        let chain = Chain::of_target(self.before, self.reader.tenant(), target)?;
        Ok(chain.ok_or(Refusal::NotFound(access::resource_kind(target)))?)
    }

    fn tree(&self, chain: Chain, is_only_moved: bool) -> Result<Tree, TableError> {
        let subtree = Subtree::of(self.before, self.reader.tenant(), &chain, self.walk_max)?;
        Ok(Tree { chain, subtree, is_only_moved })
    }

    fn add(&mut self, tree: Tree) {
        match self.trees.iter_mut().find(|known| known.chain.target() == tree.chain.target()) {
            Some(known) => known.is_only_moved &= tree.is_only_moved,
            None => self.trees.push(tree),
        }
    }

    fn note_acl(&mut self, chain: &Chain) -> Result<(), TableError> {
        let verdict = self.reader.verdict(self.before, chain)?;
        self.sees_acls &= verdict.mask().contains(Permission::ManagePermissions);
        if !self.has_noted_override && verdict.is_override(Permission::ManagePermissions) {
            self.reader.note_verdict(chain.target(), verdict, Permission::ManagePermissions);
            self.has_noted_override = true;
        }
        Ok(())
    }
}

/// Compares the state before the changes with the one after them.
struct Comparison<'a> {
    before: &'a dyn Reader,
    after: &'a dyn Reader,
    reader: &'a Viewer,
    /// Each with whether the changes rewrote an ACL below its top.
    trees: Vec<(&'a Tree, bool)>,
    classes: Classes,
    links: BTreeSet<LinkId>,
    /// False if items only move between folders that have the same ACLs above them.
    affects_users: bool,
}

impl<'a> Comparison<'a> {
    fn new(
        before: &'a dyn Reader,
        after: &'a dyn Reader,
        reader: &'a Viewer,
        trees: &'a [Tree],
    ) -> Result<Self, Denied> {
        let tenant = reader.tenant();
        let (mut classes, mut classes_after) = (Classes::new(tenant), Classes::new(tenant));
        let (mut kept, mut links, mut affects_users) = (Vec::new(), BTreeSet::new(), false);
        let (mut linkable, mut plain_files) = (BTreeSet::new(), BTreeSet::new());
        for tree in trees {
            let (old, top) = (&tree.chain, tree.chain.target());
            let new = Chain::of_target(after, tenant, top)?;
            let new = new.ok_or(Refusal::NotFound(ResourceKind::Path))?;
            // Files of one owner that only inherit, and take the same way, fare the same.
            if let Some(file) = old.item().filter(|it| is_file(top) && !it.has_own_acl())
                && tree.is_only_moved
                && links_on(before, tenant, top)?.is_empty()
                && !plain_files.insert((old.parent().target(), new.parent().target(), file.owner))
            {
                continue;
            }
            affects_users |= !tree.is_only_moved || !ExposureCheck::has_same_acls(old, &new);
            classes.add_chain(before, old)?;
            classes_after.add_chain(after, &new)?;
            linkable.extend(targets(old).chain(targets(&new)));
            links.extend(tree.subtree.links.iter().copied());
            let mut is_rewritten = false;
            for spot in &tree.subtree.spots {
                classes.add_owners(spot.owners_below.iter().copied().chain(spot.owner));
                classes.add_list(before, spot.target)?;
                classes.add_list(after, spot.target)?;
                is_rewritten |= spot.target != top
                    && acl(before, reader, spot.target)? != acl(after, reader, spot.target)?;
            }
            kept.push((tree, is_rewritten));
        }
        classes.merge(classes_after);
        for target in linkable {
            links.extend(links_on(before, tenant, target)?);
        }
        Ok(Self { before, after, reader, trees: kept, classes, links, affects_users })
    }

    /// `stored` is the state before the changes, without a cache that the users would flood.
    fn fill(&self, stored: &dyn Reader, preview: &mut Preview) -> Result<(), TableError> {
        let (tenant, now) = (self.reader.tenant(), self.reader.now());
        let reader = Viewer::of_user(stored, now, tenant, self.reader.user())?;
        preview.own = self.delta(&reader, [true; 2], preview)?;
        if preview.disclosure == Disclosure::Own {
            return Ok(());
        }
        for id in &self.links {
            self.add_link(*id, preview)?;
        }
        let (mut users, mut known) = (RowCursor::<Users>::new(&(tenant,)), BTreeMap::new());
        while self.affects_users
            && let Some((key, row)) = users.next(stored)?
        {
            if row.status == UserStatus::Deleted || key.1 == reader.user() {
                continue;
            }
            let user = Viewer::of_user(stored, now, tenant, key.1)?;
            let delta = match known.entry(self.classes.of(&user)) {
                Entry::Occupied(known) => *known.get(),
                Entry::Vacant(new) => *new.insert(self.delta(&user, [true; 2], preview)?),
            };
            if note_other(preview, delta) {
                preview.others.push((Subject::User(UserSubject::of(stored, key, row)?), delta));
            }
        }
        Ok(())
    }

    fn add_link(&self, id: LinkId, preview: &mut Preview) -> Result<(), TableError> {
        let (key, now) = ((self.reader.tenant(), id), self.reader.now());
        let old = LinkState::read(self.before, now, key)?;
        let new = LinkState::read(self.after, now, key)?;
        let works = [&old, &new].map(|it| it.as_ref().is_some_and(LinkState::is_open));
        let Some(state) = old.filter(|_| works.contains(&true)) else { return Ok(()) };
        if let Some(new) = new.filter(|new| new.link.settings.disabled) {
            self.add_ended_link(&state, &new, preview)?;
        }
        let visitor = Viewer::of_actor(self.before, now, Actor::Link(state.visitor()))?;
        let delta = self.delta(&visitor, works, preview)?;
        if let Some(root) = state.chain.as_ref().filter(|_| note_other(preview, delta)) {
            let link = LinkSubject::of(self.before, self.reader, &state, root)?;
            preview.others.push((Subject::Link(link), delta));
        }
        Ok(())
    }

    fn add_ended_link(
        &self,
        old: &LinkState,
        new: &LinkState,
        preview: &mut Preview,
    ) -> Result<(), TableError> {
        preview.ended_link_count += 1;
        let manages = link::manages(self.after, self.reader, new)?;
        let is_known = manages || preview.disclosure == Disclosure::Full;
        let Some(root) = old.chain.as_ref().filter(|_| is_known) else { return Ok(()) };
        // Asking for an administrator's control would be audited as an override.
        let can_keep = manages
            && (self.reader.bypasses_acls()
                || LinkControl::new(self.after, self.reader).is_full(new)?);
        preview.ended_links.push((LinkSubject::of(self.before, self.reader, old, root)?, can_keep));
        Ok(())
    }

    /// `works` says whether the viewer has any access before and after: a link can stop working.
    fn delta(
        &self,
        viewer: &Viewer,
        works: [bool; 2],
        preview: &mut Preview,
    ) -> Result<Delta, TableError> {
        let mut sides = [self.before, self.after].map(|tables| Evaluation::new(tables, viewer));
        let (mut delta, mut assumed) = (Delta::default(), Delta::default());
        for (tree, is_rewritten) in &self.trees {
            if !is_usable(viewer, tree.chain.target()) {
                continue;
            }
            // What a link leaves out also depends on the other readers of its folder.
            let is_linked_below = viewer
                .root()
                .is_some_and(|root| tree.subtree.spots.iter().skip(1).any(|it| it.target == root));
            for (position, spot) in tree.subtree.spots.iter().enumerate() {
                let ((old, old_filter), (new, new_filter)) =
                    (sides[0].at(spot.target)?, sides[1].at(spot.target)?);
                let old = if works[0] { old } else { Access::default() };
                let new = if works[1] { new } else { Access::default() };
                delta.note(old.itself, new.itself, position > 0);
                delta.note(old.contents, new.contents, true);
                if !tree.subtree.is_walked {
                    assumed.note(old.own_contents, new.own_contents, true);
                } else if spot.owners_below.contains(&viewer.user()) {
                    delta.note(old.own_contents, new.own_contents, true);
                }
                if position == 0
                    && !is_rewritten
                    && !is_linked_below
                    && works[0] == works[1]
                    && fingerprint(self.before, old_filter)? == fingerprint(self.after, new_filter)?
                {
                    break;
                }
            }
        }
        let certain = delta;
        delta.gained_below = delta.gained_below | assumed.gained_below;
        delta.lost_below = delta.lost_below | assumed.lost_below;
        preview.assumes_ownership |= delta != certain;
        Ok(delta)
    }
}

/// Notes the change of another user or a link, and returns whether to list it.
fn note_other(preview: &mut Preview, delta: Delta) -> bool {
    preview.others_gain |= delta.gains();
    preview.others_lose |= delta.loses();
    preview.disclosure == Disclosure::Full && delta != Delta::default()
}

fn fingerprint(
    tables: &dyn Reader,
    filter: Option<FolderFilter<'_>>,
) -> Result<Option<[u8; 32]>, TableError> {
    filter.map(|filter| filter.fingerprint(tables)).transpose()
}

/// An item's entries, and whether it inherits.
type Acl = (Option<Vec<table::acl::Entry>>, Option<bool>);

fn acl(tables: &dyn Reader, reader: &Viewer, target: Target) -> Result<Acl, TableError> {
    let tenant = reader.tenant();
    let inherits = match target {
        Target::Item(id) => table::get_part::<Items, _>(tables, &(tenant, id), |it| it.inherits)?,
        Target::Share(_) => None,
    };
    Ok((table::get::<Acls>(tables, &(tenant, target))?, inherits))
}
