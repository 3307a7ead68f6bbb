//! Evaluates inherited ACLs once per folder, and reuses the result for all its children.
//!
//! A listing then reads only the ACLs that children have of their own, and gets the same result as
//! a check of each item. The viewer is the caller; its *reach* is the subtree to which its link or
//! token is limited. A *chain* is an item with its ancestors.

use std::collections::BTreeMap;
use std::sync::Arc;

use node_base::plant::{self, Bug};
use node_base::{FolderId, Permission, PermissionSet, ShareId, limits};
use raft_schema::actor::Actor;
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::{self, Entry, Target};
use raft_schema::table::change::{PreviousAcl, VisibilityChanges};
use raft_schema::table::item::{Child, Item, ItemId, ItemState, Items, Parent};
use raft_schema::table::link::OwnFileLinkShares;
use raft_schema::table::share::{Share, Shares};
use raft_schema::tables::{Reader, TableError};

use super::decide::{Decision, Level, decide, decide_membership};
use super::link_boundary::LinkBoundary;
use super::{ShareAccess, TOKEN_PERMISSIONS, Verdict, Viewer};

/// Reads ACLs. For the change feed, `before` replaces one of them with its earlier state.
pub(super) struct AclReader<'a> {
    pub(super) tables: &'a dyn Reader,
    pub(super) viewer: &'a Viewer,
    pub(super) before: Option<(Target, &'a PreviousAcl)>,
}

impl<'a> AclReader<'a> {
    pub(super) fn now(tables: &'a dyn Reader, viewer: &'a Viewer) -> Self {
        Self { tables, viewer, before: None }
    }

    pub(super) fn before_of(&self, target: Target) -> Option<&'a PreviousAcl> {
        self.before.filter(|(changed, _)| *changed == target).map(|(_, before)| before)
    }

    pub(super) fn of_share(&self, share: ShareId) -> Result<Vec<Entry>, TableError> {
        let target = Target::Share(share);
        match self.before_of(target) {
            Some(before) => {
                let own = before.entries.iter().filter(|entry| entry.membership.is_none());
                Ok(own.map(without_end).collect())
            }
            None => self.stored(target),
        }
    }

    /// Returns an item's own entries, and whether it inherits.
    pub(super) fn of_item(
        &self,
        id: ItemId,
        item: &Item,
    ) -> Result<(Vec<Entry>, bool), TableError> {
        let target = Target::Item(id);
        match self.before_of(target) {
            Some(before) => Ok((before.entries.iter().map(without_end).collect(), before.inherits)),
            None if item.has_own_entries => Ok((self.stored(target)?, item.inherits)),
            None => Ok((Vec::new(), item.inherits)),
        }
    }

    fn owns(&self, id: ItemId, item: &Item) -> bool {
        let before = self.before_of(Target::Item(id)).and_then(|before| before.owner);
        before.unwrap_or(item.owner) == self.viewer.user()
    }

    fn stored(&self, target: Target) -> Result<Vec<Entry>, TableError> {
        let key = (self.viewer.tenant(), target);
        let mut entries = table::get::<acl::Acls>(self.tables, &key)?.unwrap_or_default();
        entries.retain(|entry| entry.is_live(self.viewer.now));
        Ok(entries)
    }
}

/// An entry from before a change counts even if it has ended since: a client may still hold what it
/// revealed.
fn without_end(entry: &Entry) -> Entry {
    Entry { grant: None, ..*entry }
}

/// What the children of a folder, or of a share's root, inherit.
#[derive(Debug, Clone)]
struct Inherited {
    access: Arc<ShareAccess>,
    /// For a child that another user owns, and for one that the viewer owns.
    decisions: [Decision; 2],
    /// False above the root of a link or of a token's limit, and past a link's boundary.
    in_reach: bool,
    /// Only within the reach of a link.
    boundary: Option<LinkBoundary>,
    contributors_can_share: bool,
    is_trashed: bool,
}

impl Inherited {
    fn from_root(
        acls: &AclReader<'_>,
        share_id: ShareId,
        share: &Share,
    ) -> Result<Self, TableError> {
        let access = Arc::new(ShareAccess::of(acls, share_id, share)?);
        let entries = acls.of_share(share_id)?;
        let membership = decide_membership(&access);
        let decisions = [false, true].map(|is_owner| {
            let level = Level::Above { is_owner };
            decide(&entries, acls.viewer, &access, level).then(membership)
        });
        let in_reach = acls.viewer.reaches(Target::Share(share_id));
        let contributors_can_share = share.contributors_can_share;
        let boundary = LinkBoundary::start(acls, Target::Share(share_id), decisions)?;
        Ok(Self {
            access,
            decisions,
            in_reach,
            boundary,
            contributors_can_share,
            is_trashed: false,
        })
    }

    fn descend(&self, acls: &AclReader<'_>, id: ItemId, item: &Item) -> Result<Self, TableError> {
        let (entries, inherits) = acls.of_item(id, item)?;
        let decisions = [false, true].map(|is_owner| {
            let level = Level::Above { is_owner };
            let own = decide(&entries, acls.viewer, &self.access, level);
            if inherits { own.then(self.decisions[usize::from(is_owner)]) } else { own }
        });
        let boundary = match &self.boundary {
            Some(above) => above.descend(acls, &entries, inherits)?,
            None => LinkBoundary::start(acls, Target::Item(id), decisions)?,
        };
        let ends_link = self.boundary.is_some() && boundary.is_none();
        Ok(Self {
            access: Arc::clone(&self.access),
            decisions,
            in_reach: self.reaches(acls, id) && !ends_link && !acls.viewer.is_cut_off(id, item),
            boundary,
            contributors_can_share: self.contributors_can_share,
            is_trashed: self.is_trashed || item.state != ItemState::Live,
        })
    }

    fn reaches(&self, acls: &AclReader<'_>, child: ItemId) -> bool {
        if plant::on(Bug::MovedItemStaysInReach) && acls.viewer.root_item().is_some() {
            let key = (acls.viewer.tenant(), self.access.share, Target::Item(child));
            let changes = table::get::<VisibilityChanges>(acls.tables, &key);
            if matches!(changes, Ok(Some(it)) if it.location > 0) {
                return true;
            }
        }
        self.in_reach || acls.viewer.reaches(Target::Item(child))
    }

    fn verdict(
        &self,
        acls: &AclReader<'_>,
        id: ItemId,
        item: &Item,
    ) -> Result<Verdict, TableError> {
        if acls.viewer.hides_old_trash
            && (self.is_trashed || item.state != ItemState::Live)
            && acls.before.is_none()
            && !super::history::shows_trashed(acls.tables, acls.viewer, id)?
        {
            return Ok(finish(acls.viewer, &self.access, Decision::default(), false, false));
        }
        let (entries, inherits) = acls.of_item(id, item)?;
        let is_owner = acls.owns(id, item);
        let own = decide(&entries, acls.viewer, &self.access, Level::Own);
        let inherited = self.decisions[usize::from(is_owner)];
        let decision = if inherits { own.then(inherited) } else { own };
        let can_share = self.contributors_can_share
            || is_owner && decision.honours_ownership() && self.is_own_file_link(acls, id)?;
        let decision = with_sharing(decision, can_share);
        let in_reach = self.reaches(acls, id)
            && !self.ends_link(acls, &entries, inherits)?
            && !acls.viewer.is_cut_off(id, item);
        Ok(finish(acls.viewer, &self.access, decision, is_owner, in_reach))
    }

    /// Returns whether the viewer visits a link that leaves out a child with this ACL.
    fn ends_link(
        &self,
        acls: &AclReader<'_>,
        entries: &[Entry],
        inherits: bool,
    ) -> Result<bool, TableError> {
        self.boundary.as_ref().map_or(Ok(false), |it| it.hides(acls, entries, inherits))
    }

    /// Returns whether the viewer visits a member's link to this very file, in a share that allows
    /// its members to link to their own files.
    fn is_own_file_link(&self, acls: &AclReader<'_>, id: ItemId) -> Result<bool, TableError> {
        let is_linked = acls.viewer.link().is_some_and(|link| link.root == Target::Item(id));
        let share = (acls.viewer.tenant(), self.access.share);
        Ok(is_linked
            && matches!(id, ItemId::File(_))
            && self.access.is_member()
            && table::has::<OwnFileLinkShares>(acls.tables, &share)?)
    }
}

/// Adds SHARE for a contributor if the share's setting says so, unless it is denied or withheld.
fn with_sharing(mut decision: Decision, contributors_can_share: bool) -> Decision {
    if contributors_can_share
        && decision.allowed.contains(Permission::Read)
        && decision.allowed.contains(Permission::Write)
        && decision.is_undecided(Permission::Share.into())
    {
        decision.allowed = decision.allowed | Permission::Share.into();
    }
    decision
}

/// Applies the rules beyond ACLs: ownership, the kind of actor and the token's limits.
fn finish(
    viewer: &Viewer,
    access: &ShareAccess,
    decision: Decision,
    is_owner: bool,
    in_reach: bool,
) -> Verdict {
    let manages =
        access.manages || (is_owner && access.is_member() && decision.honours_ownership());
    let implied = if manages { Permission::ManagePermissions.into() } else { PermissionSet::NONE };
    let allowed = decision.allowed | implied;
    let listed = match viewer.actor() {
        Actor::Connector(_) => PermissionSet::ALL,
        Actor::User(_) if !in_reach => PermissionSet::NONE,
        Actor::User(user) if user.is_narrowed() => allowed & TOKEN_PERMISSIONS,
        Actor::User(_) => allowed,
        Actor::Link(_) if in_reach && allowed.contains(Permission::Share) => allowed,
        Actor::Link(_) => PermissionSet::NONE,
        // Listed, so that a service's reads are not audited as an administrator's override.
        Actor::System(_) => PermissionSet::READ,
    };
    Verdict { listed, bypasses_acls: viewer.bypasses_acls(), cap: viewer.cap() }
}

pub(super) fn verdict(acls: &AclReader<'_>, chain: &Chain) -> Result<Verdict, TableError> {
    let Some(((id, item), above)) = chain.items.split_first() else {
        let access = ShareAccess::of(acls, chain.share_id, &chain.share)?;
        let own = decide(&acls.of_share(chain.share_id)?, acls.viewer, &access, Level::Own);
        let decision = own.then(decide_membership(&access));
        let decision = with_sharing(decision, chain.share.contributors_can_share);
        return Ok(finish(
            acls.viewer,
            &access,
            decision,
            false,
            acls.viewer.reaches(chain.target()),
        ));
    };
    inherit_from(acls, chain, above)?.verdict(acls, *id, item)
}

/// Returns whether no owner limit keeps the viewer from having an owner's rights on the target.
pub(super) fn honours_ownership(acls: &AclReader<'_>, chain: &Chain) -> Result<bool, TableError> {
    let Some(((id, item), above)) = chain.items.split_first() else { return Ok(true) };
    let inherited = inherit_from(acls, chain, above)?;
    let (entries, inherits) = acls.of_item(*id, item)?;
    let own = decide(&entries, acls.viewer, &inherited.access, Level::Own);
    let [_, as_owner] = inherited.decisions;
    Ok(if inherits { own.then(as_owner) } else { own }.honours_ownership())
}

fn inherit_from(
    acls: &AclReader<'_>,
    chain: &Chain,
    folders: &[(ItemId, Item)],
) -> Result<Inherited, TableError> {
    let root = Inherited::from_root(acls, chain.share_id, &chain.share)?;
    folders.iter().rev().try_fold(root, |inherited, (id, item)| inherited.descend(acls, *id, item))
}

/// A viewer's permissions on the children of one folder.
#[derive(Debug, Clone)]
pub struct FolderFilter<'v> {
    viewer: &'v Viewer,
    inherited: Inherited,
}

impl<'v> FolderFilter<'v> {
    pub fn of(tables: &dyn Reader, viewer: &'v Viewer, folder: &Chain) -> Result<Self, TableError> {
        let acls = AclReader::now(tables, viewer);
        Ok(Self { viewer, inherited: inherit_from(&acls, folder, &folder.items)? })
    }

    pub fn of_root(
        tables: &dyn Reader,
        viewer: &'v Viewer,
        chain: &Chain,
    ) -> Result<Self, TableError> {
        let acls = AclReader::now(tables, viewer);
        Ok(Self { viewer, inherited: inherit_from(&acls, chain, &[])? })
    }

    /// Returns the filter for a subfolder.
    pub fn descend(
        &self,
        tables: &dyn Reader,
        folder: FolderId,
        row: &Item,
    ) -> Result<Self, TableError> {
        let acls = AclReader::now(tables, self.viewer);
        let inherited = self.inherited.descend(&acls, ItemId::Folder(folder), row)?;
        Ok(Self { viewer: self.viewer, inherited })
    }

    /// Returns the permissions on children that only inherit: those of other owners, and the
    /// viewer's own.
    pub fn inherited_masks(&self) -> [PermissionSet; 2] {
        let in_reach = self.inherited.in_reach
            && self.inherited.boundary.as_ref().is_none_or(|it| !it.hides_inheriting);
        [false, true].map(|is_owner| {
            let decision = self.inherited.decisions[usize::from(is_owner)];
            let decision = with_sharing(decision, self.inherited.contributors_can_share);
            finish(self.viewer, &self.inherited.access, decision, is_owner, in_reach).mask()
        })
    }

    /// Returns whether children that only inherit may still be hidden, by a used-up link.
    pub(crate) fn has_cutoff(&self) -> bool {
        self.viewer.has_cutoff()
    }

    /// Returns a digest of everything that decides what the viewer may READ below the folder,
    /// except for the ACLs and owners of the items there.
    pub fn fingerprint(&self, tables: &dyn Reader) -> Result<[u8; 32], TableError> {
        let Self {
            viewer,
            inherited:
                Inherited {
                    access,
                    decisions,
                    in_reach,
                    boundary,
                    contributors_can_share,
                    is_trashed: _,
                },
        } = self;
        let ShareAccess { share, memberships, is_public, manages, is_guest, withheld } = &**access;
        let acls = AclReader::now(tables, viewer);
        let boundary = boundary.as_ref().map(|it| it.fingerprint(&acls)).transpose()?;
        let reach = (viewer.root(), viewer.link().is_some(), boundary, viewer.cutoff);
        let inputs = (
            (viewer.user(), &viewer.groups, viewer.bypasses_acls(), viewer.cap(), reach),
            (
                share,
                memberships,
                is_public,
                manages,
                is_guest,
                withheld,
                decisions.map(Decision::bits),
                in_reach,
                contributors_can_share,
            ),
        );
        let bytes = postcard::to_extend(&inputs, Vec::new())
            .map_err(|_| TableError::Invariant("a viewer's permissions cannot be encoded"))?;
        Ok(blake3::hash(&bytes).into())
    }

    /// Returns whether the viewer may READ the children that have this ACL of their own: those of
    /// other owners, and its own. The folder must be within the viewer's reach.
    pub(crate) fn may_read_with(
        &self,
        tables: &dyn Reader,
        entries: &[Entry],
        inherits: bool,
    ) -> Result<[bool; 2], TableError> {
        let Inherited { access, decisions, in_reach, contributors_can_share, .. } = &self.inherited;
        let live: Vec<Entry> =
            entries.iter().filter(|entry| entry.is_live(self.viewer.now)).cloned().collect();
        if self.inherited.ends_link(&AclReader::now(tables, self.viewer), &live, inherits)? {
            return Ok([false; 2]);
        }
        let own = decide(&live, self.viewer, access, Level::Own);
        Ok([false, true].map(|is_owner| {
            let decision = if inherits { own.then(decisions[usize::from(is_owner)]) } else { own };
            let decision = with_sharing(decision, *contributors_can_share);
            let verdict = finish(self.viewer, access, decision, is_owner, *in_reach);
            verdict.mask().contains(Permission::Read)
        }))
    }

    /// Returns the viewer's permissions on a child.
    pub fn mask(
        &self,
        tables: &dyn Reader,
        id: ItemId,
        item: &Item,
    ) -> Result<PermissionSet, TableError> {
        Ok(self.verdict(tables, id, item)?.mask())
    }

    pub fn verdict(
        &self,
        tables: &dyn Reader,
        id: ItemId,
        item: &Item,
    ) -> Result<Verdict, TableError> {
        self.inherited.verdict(&AclReader::now(tables, self.viewer), id, item)
    }

    /// Reads the child's rows only if they can affect the result.
    pub fn may_read(&self, tables: &dyn Reader, child: &Child) -> Result<bool, TableError> {
        if !self.viewer.cap().contains(Permission::Read) {
            return Ok(false);
        }
        if self.viewer.bypasses_acls() {
            return Ok(true);
        }
        if self.viewer.link().is_some() || !self.inherited.in_reach {
            let item = table::get::<Items>(tables, &(self.viewer.tenant(), child.item))?;
            let Some(item) = item else { return Ok(false) };
            return Ok(self.mask(tables, child.item, &item)?.contains(Permission::Read));
        }
        let acls = AclReader::now(tables, self.viewer);
        let own = if child.own_permissions {
            let entries = acls.stored(Target::Item(child.item))?;
            decide(&entries, self.viewer, &self.inherited.access, Level::Own)
        } else {
            Decision::default()
        };
        let reads = |decision: Decision| decision.allowed.contains(Permission::Read);
        let [if_not_owner, if_owner] =
            self.inherited.decisions.map(|inherited| reads(own.then(inherited)));
        let inheriting = if_not_owner == if_owner && !child.own_permissions;
        if inheriting || !own.is_undecided(PermissionSet::READ) {
            return Ok(if_not_owner);
        }
        let key = (self.viewer.tenant(), child.item);
        let Some(item) = table::get::<Items>(tables, &key)? else { return Ok(false) };
        let owned = if acls.owns(child.item, &item) { if_owner } else { if_not_owner };
        Ok(if item.inherits { owned } else { reads(own) })
    }
}

/// Caches a filter per folder, for queries that visit items in no particular order, such as the
/// change feed and search. It is valid for one read view.
#[derive(Debug)]
pub struct FilterCache<'v> {
    viewer: &'v Viewer,
    folders: BTreeMap<(ShareId, Parent), Option<FolderFilter<'v>>>,
}

impl<'v> FilterCache<'v> {
    pub fn new(viewer: &'v Viewer) -> Self {
        Self { viewer, folders: BTreeMap::new() }
    }

    /// Returns `None` if the folder or share no longer exists.
    pub fn folder(
        &mut self,
        tables: &dyn Reader,
        share: ShareId,
        parent: Parent,
    ) -> Result<Option<&FolderFilter<'v>>, TableError> {
        let tenant = self.viewer.tenant();
        let mut below: Vec<(FolderId, Item)> = Vec::new();
        let mut at = parent;
        while let Some(folder) = at.filter(|_| !self.folders.contains_key(&(share, at))) {
            let row = table::get::<Items>(tables, &(tenant, ItemId::Folder(folder)))?;
            let live = |row: &Item| row.share == share && row.state != ItemState::Purging;
            let Some(row) = row.filter(live) else {
                self.folders.insert((share, at), None);
                break;
            };
            if below.len() > limits::DEPTH_MAX && below.iter().any(|(below, _)| *below == folder) {
                return Err(TableError::Invariant("a folder lies in itself"));
            }
            at = row.parent;
            below.push((folder, row));
        }
        let mut filter = self.cached_or_root(tables, share, at)?;
        for (folder, row) in below.into_iter().rev() {
            filter = match filter {
                Some(above) => Some(above.descend(tables, folder, &row)?),
                None => None,
            };
            self.folders.insert((share, Some(folder)), filter.clone());
        }
        Ok(self.folders.get(&(share, parent)).and_then(Option::as_ref))
    }

    fn cached_or_root(
        &mut self,
        tables: &dyn Reader,
        share: ShareId,
        at: Parent,
    ) -> Result<Option<FolderFilter<'v>>, TableError> {
        if let Some(cached) = self.folders.get(&(share, at)) {
            return Ok(cached.clone());
        }
        let row = table::get::<Shares>(tables, &(self.viewer.tenant(), share))?;
        let filter = match row.filter(|row| !row.purging) {
            Some(row) => {
                let acls = AclReader::now(tables, self.viewer);
                let inherited = Inherited::from_root(&acls, share, &row)?;
                Some(FolderFilter { viewer: self.viewer, inherited })
            }
            None => None,
        };
        self.folders.insert((share, at), filter.clone());
        Ok(filter)
    }

    /// Returns `None` if the item no longer exists.
    pub fn mask(
        &mut self,
        tables: &dyn Reader,
        id: ItemId,
    ) -> Result<Option<PermissionSet>, TableError> {
        Ok(self.verdict(tables, id)?.map(Verdict::mask))
    }

    pub fn verdict(
        &mut self,
        tables: &dyn Reader,
        id: ItemId,
    ) -> Result<Option<Verdict>, TableError> {
        let row = table::get::<Items>(tables, &(self.viewer.tenant(), id))?;
        let Some(item) = row.filter(|row| row.state != ItemState::Purging) else {
            return Ok(None);
        };
        match self.folder(tables, item.share, item.parent)? {
            Some(folder) => folder.verdict(tables, id, &item).map(Some),
            None => Ok(None),
        }
    }
}
