//! The walk over lists, done once for a folder and used for everything in it.

use std::collections::BTreeMap;
use std::sync::Arc;

use node_base::plant::{self, Bug};
use node_base::{FolderId, Permission, PermissionSet, ShareId, limits};
use raft_schema::actor::Actor;
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::{self, Entry, Target};
use raft_schema::table::change::{ListBefore, Turns};
use raft_schema::table::item::{Child, Item, ItemId, ItemState, Items, Parent};
use raft_schema::table::link::OwnFileLinkShares;
use raft_schema::table::share::{Share, Shares};
use raft_schema::tables::{Reader, TableError};

use super::decide::{Decision, Level, decide, decide_membership};
use super::{Footing, TOKEN_PERMISSIONS, Verdict, Viewer};

/// Where lists are read from: the tables, with one of them as it was before, perhaps.
pub(super) struct Lists<'a> {
    pub(super) tables: &'a dyn Reader,
    pub(super) viewer: &'a Viewer,
    pub(super) before: Option<(Target, &'a ListBefore)>,
}

impl<'a> Lists<'a> {
    pub(super) fn now(tables: &'a dyn Reader, viewer: &'a Viewer) -> Self {
        Self { tables, viewer, before: None }
    }

    pub(super) fn before_of(&self, target: Target) -> Option<&'a ListBefore> {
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

    /// An item's own list, and whether it inherits.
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

    /// Whether the viewer owns an item, or did before the change that is looked at.
    fn owns(&self, id: ItemId, item: &Item) -> bool {
        let before = self.before_of(Target::Item(id)).and_then(|before| before.owner);
        before.unwrap_or(item.owner) == self.viewer.user()
    }

    fn stored(&self, target: Target) -> Result<Vec<Entry>, TableError> {
        let key = (self.viewer.tenant(), target);
        let mut entries = table::get::<acl::Lists>(self.tables, &key)?.unwrap_or_default();
        entries.retain(|entry| entry.is_live(self.viewer.now));
        Ok(entries)
    }
}

/// An entry from before a change counts even if it has ended since: a client may still hold what it
/// revealed.
fn without_end(entry: &Entry) -> Entry {
    Entry { grant: None, ..*entry }
}

/// What a folder, or a share's root, hands down to what lies in it.
#[derive(Debug, Clone)]
struct Handed {
    footing: Arc<Footing>,
    /// To an item that is another's, and to one that is the viewer's.
    decisions: [Decision; 2],
    /// False while the walk is still above the root of a link or of a token's limit.
    in_reach: bool,
    contributors_can_share: bool,
    is_trashed: bool,
}

impl Handed {
    fn from_root(lists: &Lists<'_>, share_id: ShareId, share: &Share) -> Result<Self, TableError> {
        let footing = Arc::new(Footing::of(lists, share_id, share)?);
        let entries = lists.of_share(share_id)?;
        let membership = decide_membership(&footing);
        let decisions = [false, true].map(|is_owner| {
            let level = Level::Above { is_owner };
            decide(&entries, lists.viewer, &footing, level).then(membership)
        });
        let in_reach = lists.viewer.reaches(Target::Share(share_id));
        let contributors_can_share = share.contributors_can_share;
        Ok(Self { footing, decisions, in_reach, contributors_can_share, is_trashed: false })
    }

    fn through(&self, lists: &Lists<'_>, id: ItemId, item: &Item) -> Result<Self, TableError> {
        let (entries, inherits) = lists.of_item(id, item)?;
        let decisions = [false, true].map(|is_owner| {
            let level = Level::Above { is_owner };
            let own = decide(&entries, lists.viewer, &self.footing, level);
            if inherits { own.then(self.decisions[usize::from(is_owner)]) } else { own }
        });
        Ok(Self {
            footing: Arc::clone(&self.footing),
            decisions,
            in_reach: self.reaches(lists, id),
            contributors_can_share: self.contributors_can_share,
            is_trashed: self.is_trashed || item.state != ItemState::Live,
        })
    }

    fn reaches(&self, lists: &Lists<'_>, child: ItemId) -> bool {
        if plant::on(Bug::MovedItemStaysInReach) && lists.viewer.root_item().is_some() {
            let key = (lists.viewer.tenant(), self.footing.share, Target::Item(child));
            if matches!(table::get::<Turns>(lists.tables, &key), Ok(Some(it)) if it.place > 0) {
                return true;
            }
        }
        self.in_reach || lists.viewer.reaches(Target::Item(child))
    }

    fn verdict(&self, lists: &Lists<'_>, id: ItemId, item: &Item) -> Result<Verdict, TableError> {
        if lists.viewer.hides_old_trash
            && (self.is_trashed || item.state != ItemState::Live)
            && lists.before.is_none()
            && !super::history::shows_trashed(lists.tables, lists.viewer, id)?
        {
            return Ok(finish(lists.viewer, &self.footing, Decision::default(), false, false));
        }
        let (entries, inherits) = lists.of_item(id, item)?;
        let is_owner = lists.owns(id, item);
        let own = decide(&entries, lists.viewer, &self.footing, Level::Own);
        let handed = self.decisions[usize::from(is_owner)];
        let decision = if inherits { own.then(handed) } else { own };
        let can_share =
            self.contributors_can_share || is_owner && self.is_own_file_link(lists, id)?;
        let decision = with_sharing(decision, can_share);
        Ok(finish(lists.viewer, &self.footing, decision, is_owner, self.reaches(lists, id)))
    }

    /// Returns whether the viewer visits a member's link to this very file, in a share that allows
    /// its members to link to their own files.
    fn is_own_file_link(&self, lists: &Lists<'_>, id: ItemId) -> Result<bool, TableError> {
        let is_linked = lists.viewer.link().is_some_and(|link| link.root == Target::Item(id));
        let share = (lists.viewer.tenant(), self.footing.share);
        Ok(is_linked
            && matches!(id, ItemId::File(_))
            && self.footing.is_member()
            && table::has::<OwnFileLinkShares>(lists.tables, &share)?)
    }
}

/// Adds SHARE for a contributor if the share's setting says so, unless it is denied or withheld.
fn with_sharing(mut decision: Decision, contributors_can_share: bool) -> Decision {
    if contributors_can_share
        && decision.allowed.contains(Permission::Read)
        && decision.allowed.contains(Permission::Write)
        && decision.is_open(Permission::Share.into())
    {
        decision.allowed = decision.allowed | Permission::Share.into();
    }
    decision
}

/// Adds what stands outside the lists.
fn finish(
    viewer: &Viewer,
    footing: &Footing,
    decision: Decision,
    is_owner: bool,
    in_reach: bool,
) -> Verdict {
    let manages = footing.manages || (is_owner && footing.is_member());
    let beside = if manages { Permission::ManagePermissions.into() } else { PermissionSet::NONE };
    let allowed = decision.allowed | beside;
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
    Verdict { listed, passes_all: viewer.passes_all(), cap: viewer.cap() }
}

/// The verdict on the item at the bottom of a chain, or on the share's root.
pub(super) fn verdict(lists: &Lists<'_>, chain: &Chain) -> Result<Verdict, TableError> {
    let Some(((id, item), above)) = chain.items.split_first() else {
        let footing = Footing::of(lists, chain.share_id, &chain.share)?;
        let own = decide(&lists.of_share(chain.share_id)?, lists.viewer, &footing, Level::Own);
        let decision = own.then(decide_membership(&footing));
        let decision = with_sharing(decision, chain.share.contributors_can_share);
        return Ok(finish(
            lists.viewer,
            &footing,
            decision,
            false,
            lists.viewer.reaches(chain.target()),
        ));
    };
    handed_down(lists, chain, above)?.verdict(lists, *id, item)
}

fn handed_down(
    lists: &Lists<'_>,
    chain: &Chain,
    folders: &[(ItemId, Item)],
) -> Result<Handed, TableError> {
    let root = Handed::from_root(lists, chain.share_id, &chain.share)?;
    folders.iter().rev().try_fold(root, |handed, (id, item)| handed.through(lists, *id, item))
}

/// What a viewer may do with the things in one folder: one walk for the folder, and a look at the
/// list of each thing that has one.
#[derive(Debug, Clone)]
pub struct FolderFilter<'v> {
    viewer: &'v Viewer,
    handed: Handed,
}

impl<'v> FolderFilter<'v> {
    /// For what lies in the folder at the bottom of the chain, or in the share's root.
    pub fn of(tables: &dyn Reader, viewer: &'v Viewer, folder: &Chain) -> Result<Self, TableError> {
        let lists = Lists::now(tables, viewer);
        Ok(Self { viewer, handed: handed_down(&lists, folder, &folder.items)? })
    }

    /// For what lies in the root of the chain's share.
    pub fn of_root(
        tables: &dyn Reader,
        viewer: &'v Viewer,
        chain: &Chain,
    ) -> Result<Self, TableError> {
        let lists = Lists::now(tables, viewer);
        Ok(Self { viewer, handed: handed_down(&lists, chain, &[])? })
    }

    /// For what lies in a folder of this folder: as a walk down a tree goes.
    pub fn descend(
        &self,
        tables: &dyn Reader,
        folder: FolderId,
        row: &Item,
    ) -> Result<Self, TableError> {
        let lists = Lists::now(tables, self.viewer);
        let handed = self.handed.through(&lists, ItemId::Folder(folder), row)?;
        Ok(Self { viewer: self.viewer, handed })
    }

    /// What the viewer may do with things in the folder that have no list of their own: with those
    /// of others, and with its own.
    pub fn hands(&self) -> [PermissionSet; 2] {
        [false, true].map(|is_owner| {
            let decision = self.handed.decisions[usize::from(is_owner)];
            let decision = with_sharing(decision, self.handed.contributors_can_share);
            finish(self.viewer, &self.handed.footing, decision, is_owner, self.handed.in_reach)
                .mask()
        })
    }

    /// Returns a digest of everything that decides what the viewer may READ below the folder,
    /// except for the ACLs and owners of the items there.
    pub fn fingerprint(&self) -> Result<[u8; 32], TableError> {
        let Self {
            viewer,
            handed: Handed { footing, decisions, in_reach, contributors_can_share, is_trashed: _ },
        } = self;
        let Footing { share, memberships, is_public, manages, is_guest, withheld } = &**footing;
        let reach = (viewer.root(), viewer.link().is_some());
        let inputs = (
            (viewer.user(), &viewer.groups, viewer.passes_all(), viewer.cap(), reach),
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
    pub(crate) fn may_read_with(&self, entries: &[Entry], inherits: bool) -> [bool; 2] {
        let Handed { footing, decisions, in_reach, contributors_can_share, .. } = &self.handed;
        let live: Vec<Entry> =
            entries.iter().filter(|entry| entry.is_live(self.viewer.now)).cloned().collect();
        let own = decide(&live, self.viewer, footing, Level::Own);
        [false, true].map(|is_owner| {
            let decision = if inherits { own.then(decisions[usize::from(is_owner)]) } else { own };
            let decision = with_sharing(decision, *contributors_can_share);
            let verdict = finish(self.viewer, footing, decision, is_owner, *in_reach);
            verdict.mask().contains(Permission::Read)
        })
    }

    /// What the viewer may do with an item that lies in the folder.
    pub fn mask(
        &self,
        tables: &dyn Reader,
        id: ItemId,
        item: &Item,
    ) -> Result<PermissionSet, TableError> {
        Ok(self.verdict(tables, id, item)?.mask())
    }

    /// The same, with what it is made of.
    pub fn verdict(
        &self,
        tables: &dyn Reader,
        id: ItemId,
        item: &Item,
    ) -> Result<Verdict, TableError> {
        self.handed.verdict(&Lists::now(tables, self.viewer), id, item)
    }

    /// Whether the viewer may READ a child, looking its rows up only where they can matter.
    pub fn may_read(&self, tables: &dyn Reader, child: &Child) -> Result<bool, TableError> {
        if !self.viewer.cap().contains(Permission::Read) {
            return Ok(false);
        }
        if self.viewer.passes_all() {
            return Ok(true);
        }
        if self.viewer.link().is_some() || !self.handed.in_reach {
            let item = table::get::<Items>(tables, &(self.viewer.tenant(), child.item))?;
            let Some(item) = item else { return Ok(false) };
            return Ok(self.mask(tables, child.item, &item)?.contains(Permission::Read));
        }
        let lists = Lists::now(tables, self.viewer);
        let own = if child.own_permissions {
            let entries = lists.stored(Target::Item(child.item))?;
            decide(&entries, self.viewer, &self.handed.footing, Level::Own)
        } else {
            Decision::default()
        };
        let reads = |decision: Decision| decision.allowed.contains(Permission::Read);
        let [anothers, mine] = self.handed.decisions.map(|handed| reads(own.then(handed)));
        let inheriting = anothers == mine && !child.own_permissions;
        if inheriting || !own.is_open(PermissionSet::READ) {
            return Ok(anothers);
        }
        let key = (self.viewer.tenant(), child.item);
        let Some(item) = table::get::<Items>(tables, &key)? else { return Ok(false) };
        let owned = if lists.owns(child.item, &item) { mine } else { anothers };
        Ok(if item.inherits { owned } else { reads(own) })
    }
}

/// The folders a request has met so far, each walked once: for feeds, search, and whatever else
/// jumps about in a tree. It sees one moment: tables that change under it need a new one.
#[derive(Debug)]
pub struct Memo<'v> {
    viewer: &'v Viewer,
    folders: BTreeMap<(ShareId, Parent), Option<FolderFilter<'v>>>,
}

impl<'v> Memo<'v> {
    pub fn new(viewer: &'v Viewer) -> Self {
        Self { viewer, folders: BTreeMap::new() }
    }

    /// The filter for what lies in a folder, or in the root; nothing when it is gone.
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
        let mut filter = self.known(tables, share, at)?;
        for (folder, row) in below.into_iter().rev() {
            filter = match filter {
                Some(above) => Some(above.descend(tables, folder, &row)?),
                None => None,
            };
            self.folders.insert((share, Some(folder)), filter.clone());
        }
        Ok(self.folders.get(&(share, parent)).and_then(Option::as_ref))
    }

    fn known(
        &mut self,
        tables: &dyn Reader,
        share: ShareId,
        at: Parent,
    ) -> Result<Option<FolderFilter<'v>>, TableError> {
        if let Some(known) = self.folders.get(&(share, at)) {
            return Ok(known.clone());
        }
        let row = table::get::<Shares>(tables, &(self.viewer.tenant(), share))?;
        let filter = match row.filter(|row| !row.purging) {
            Some(row) => {
                let lists = Lists::now(tables, self.viewer);
                let handed = Handed::from_root(&lists, share, &row)?;
                Some(FolderFilter { viewer: self.viewer, handed })
            }
            None => None,
        };
        self.folders.insert((share, at), filter.clone());
        Ok(filter)
    }

    /// What the viewer may do with an item; nothing when it is gone.
    pub fn mask(
        &mut self,
        tables: &dyn Reader,
        id: ItemId,
    ) -> Result<Option<PermissionSet>, TableError> {
        Ok(self.verdict(tables, id)?.map(Verdict::mask))
    }

    /// The same, with what it is made of.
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
