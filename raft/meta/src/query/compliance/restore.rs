//! Plans a point-in-time restore, for its job and for a preview.
//!
//! The share's change feed, read backwards, gives the earlier state of every item that has changed.
//! All other items follow their folders and need no work, unless a folder has been in another
//! share: it is then compared with the [copy](super::returned) that it left.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use node_base::{
    Duration, FileId, JobId, Name, Permission, ShareId, TenantId, Timestamp, feature, limits,
};
use raft_schema::chain::{Chain, parent_of};
use raft_schema::field;
use raft_schema::outcome::{ItemView, Refusal, ResourceKind};
use raft_schema::table::acl::{Target, Trustee};
use raft_schema::table::change::{Arrivals, Changes, ShareFeeds};
use raft_schema::table::compliance::{
    ItemTarget, PastState, Restore, RestoreCounts, RestorePhase, RestoreRoot, Restores,
};
use raft_schema::table::item::{
    Body, Item, ItemId, ItemState, Items, Parent, Version, Versions, folder_of,
};
use raft_schema::table::job::Job;
use raft_schema::table::people::Tenants;
use raft_schema::table::second_stage::{
    AccessHolder, AccessLosses, ItemAccessLosses, JobAccessLosses, MovedCopies,
};
use raft_schema::table::{self, level};
use raft_schema::tables::{Reader, TableError};

use super::history::{FeedReader, History};
use super::returned::Departures;
use crate::access::{self, ExposureCheck, FilterCache, Viewer};
use crate::query::page::Page;
use crate::query::{self, Denied, second_stage};

/// Changes that a preview reads, and items that it lists. The job has no limit.
const PREVIEW_CHANGES_MAX: usize = 250_000;
const SAMPLE_MAX: usize = 100;

/// What a restore would do.
#[derive(Debug, Clone, PartialEq)]
pub struct RestorePreview {
    pub earliest: Timestamp,
    pub counts: RestoreCounts,
    /// `false` if there are more changes than a preview reads.
    pub is_complete: bool,
    pub sample: Vec<PlannedChange>,
}

#[derive(Debug, Clone, PartialEq)]
pub struct PlannedChange {
    /// The item as it is now.
    pub view: ItemView,
    /// Its name afterwards, or `None` if it goes to the trash.
    pub name: Option<Name>,
    pub counts: RestoreCounts,
}

/// Returns a folder or share that the viewer may restore, with its chain of ancestors. That takes
/// the right to manage the entire share, because items move back to wherever they were.
pub fn authorize(tables: &dyn Reader, viewer: &Viewer, target: Target) -> Result<Chain, Denied> {
    let missing = || Refusal::NotFound(access::resource_kind(target));
    let chain = Chain::of_target(tables, viewer.tenant(), target)?.ok_or_else(missing)?;
    let verdict = viewer.verdict(tables, &chain)?;
    if verdict.mask().is_empty() || matches!(target, Target::Item(ItemId::File(_))) {
        return Err(missing().into());
    }
    let root = Chain { items: Vec::new(), ..chain.clone() };
    if !viewer.verdict(tables, &root)?.uncapped().contains(Permission::ManagePermissions) {
        return Err(Refusal::PermissionDenied.into());
    }
    if chain.is_trashed() {
        return Err(Refusal::Trashed.into());
    }
    viewer.note_verdict(target, verdict, Permission::Read);
    Ok(chain)
}

pub fn root_of(chain: &Chain) -> RestoreRoot {
    RestoreRoot { share: chain.share_id, folder: parent_of(chain) }
}

/// Returns the earliest time to which the chain's target can be restored.
pub fn earliest(
    tables: &dyn Reader,
    viewer: &Viewer,
    chain: &Chain,
) -> Result<Timestamp, TableError> {
    let (tenant, share) = (viewer.tenant(), chain.share_id);
    let row = table::get::<Tenants>(tables, &(tenant,))?;
    let (all, own) = (row.map(|row| row.settings).unwrap_or_default(), &chain.share.settings);
    let trash = own.trash_retention_days.unwrap_or(u32::MAX).min(all.trash_retention_days);
    let versions = own.version_retention_days.unwrap_or(u32::MAX).min(all.version_retention_days);
    let kept = Duration::from_secs(u64::from(trash.max(versions)) * 24 * 3_600).as_millis();
    let kept = i64::try_from(kept).unwrap_or(i64::MAX);
    let mut earliest = Timestamp::from_millis(viewer.now().millis().saturating_sub(kept))
        .max(chain.item().map_or(chain.share.created_at, |item| item.created_at));
    let feed = table::get::<ShareFeeds>(tables, &(tenant, share))?.unwrap_or_default();
    let arrival = match chain.items.first() {
        Some((id, _)) => table::get::<Arrivals>(tables, &(tenant, *id))?,
        None => None,
    };
    for number in arrival.into_iter().chain((feed.forgotten > 0).then_some(feed.forgotten + 1)) {
        if let Some(change) = table::get::<Changes>(tables, &(tenant, share, number))? {
            earliest = earliest.max(change.at);
        }
    }
    Ok(earliest)
}

/// Rejects a time outside the kept history, and returns where that history starts.
pub fn check_time(
    tables: &dyn Reader,
    viewer: &Viewer,
    chain: &Chain,
    at: Timestamp,
) -> Result<Timestamp, Denied> {
    let (earliest, now) = (earliest(tables, viewer, chain)?, viewer.now());
    let rule = if at < earliest {
        format!(
            "is older than the kept history, which goes back to {earliest}; choose a later time"
        )
    } else if at > now {
        format!("is in the future; the server's time is {now}")
    } else {
        return Ok(earliest);
    };
    Err(field::rule("at", &rule).into())
}

/// Where an item was at the point in time.
#[derive(Debug, Clone, Copy)]
struct Placement {
    /// Below the restore's root, or the root itself.
    is_inside: bool,
    is_visible: bool,
}

/// What a restore does to one item.
#[derive(Debug, Default)]
pub struct Decision {
    pub target: Option<ItemTarget>,
    pub counts: RestoreCounts,
    /// The retained copy whose place the item takes, because it has returned to the share.
    pub copy: Option<ItemId>,
}

pub struct Planner<'a> {
    tables: &'a dyn Reader,
    tenant: TenantId,
    root: RestoreRoot,
    at: Timestamp,
    history: History<'a>,
    folders: BTreeMap<Parent, Placement>,
    departures: Option<Departures>,
    /// The results of [`Self::kept_folder`].
    kept_folders: BTreeMap<Parent, Parent>,
}

impl<'a> Planner<'a> {
    pub fn new(
        tables: &'a dyn Reader,
        (tenant, root): (TenantId, RestoreRoot),
        at: Timestamp,
        history: History<'a>,
        departures: Option<Departures>,
    ) -> Self {
        let mut folders =
            BTreeMap::from([(None, Placement { is_inside: false, is_visible: true })]);
        folders.insert(root.folder, Placement { is_inside: true, is_visible: true });
        Self {
            tables,
            tenant,
            root,
            at,
            history,
            folders,
            departures,
            kept_folders: BTreeMap::new(),
        }
    }

    fn past(&self, id: ItemId) -> Result<PastState, TableError> {
        let past = (self.history)(id)?.unwrap_or_default();
        match self.departures {
            Some(departures) => departures.complete(self.tables, id, past),
            None => Ok(past),
        }
    }

    fn copy_of(&self, id: Option<ItemId>) -> Result<Option<ItemId>, TableError> {
        self.departures.zip(id).map_or(Ok(None), |(all, id)| all.copy_of(self.tables, id))
    }

    fn original_of(&self, id: Option<ItemId>) -> Result<Option<ItemId>, TableError> {
        self.departures.zip(id).map_or(Ok(None), |(all, id)| all.original_of(self.tables, id))
    }

    /// Returns the returned original of a folder, or else the folder itself.
    fn kept_folder(&mut self, folder: Parent) -> Result<Parent, TableError> {
        if let Some(known) = self.kept_folders.get(&folder) {
            return Ok(*known);
        }
        let kept = self.original_of(folder.map(ItemId::Folder))?.map_or(folder, folder_of);
        self.kept_folders.insert(folder, kept);
        Ok(kept)
    }

    /// Returns whether an item is live, and not in a copy that stays retained.
    fn follows_folder(&mut self, item: &Item) -> Result<bool, TableError> {
        Ok(item.state == ItemState::Live && self.kept_folder(item.parent)? == item.parent)
    }

    fn placement(&mut self, folder: Parent) -> Result<Placement, TableError> {
        let (mut way, mut next) = (Vec::new(), folder);
        let mut placement = loop {
            let unknown = Placement { is_inside: false, is_visible: false };
            let id = match (self.folders.get(&next), next) {
                (Some(known), _) => break *known,
                // A folder that was in another share for a while can appear to contain itself.
                (None, Some(id)) if way.len() <= 2 * limits::DEPTH_MAX => ItemId::Folder(id),
                (None, _) => break unknown,
            };
            let past = self.past(id)?;
            let row = table::get::<Items>(self.tables, &(self.tenant, id))?;
            let is_foreign = |row: &Item| row.parent.is_none() && row.share != self.root.share;
            if past.location.is_none()
                && row.as_ref().is_some_and(is_foreign)
                && level::active(self.tables)? >= feature::RESTORE_CHECKS
            {
                break unknown;
            }
            let is_live =
                row.as_ref().is_none_or(|row| !matches!(row.state, ItemState::Trashed(_)));
            let parent = past.location.map(|(parent, _)| parent).or(row.map(|row| row.parent));
            let Some(parent) = parent else { break unknown };
            way.push((next, past.was_live.unwrap_or(is_live)));
            next = parent;
        };
        for (folder, was_live) in way.into_iter().rev() {
            placement.is_visible &= was_live;
            self.folders.insert(folder, placement);
        }
        Ok(placement)
    }

    /// Decides about an item that has changed or left a copy. The result includes what no change
    /// names: a copy whose folder has returned without it, and what a folder has gained elsewhere.
    pub fn decide(&mut self, id: ItemId) -> Result<Vec<(ItemId, Decision)>, TableError> {
        let (tables, tenant, share) = (self.tables, self.tenant, self.root.share);
        let (mut decisions, mut related) = (vec![(id, self.decide_one(id)?)], Vec::new());
        if self.departures.is_none() {
            return Ok(decisions);
        }
        for (_, copy) in table::all::<MovedCopies>(tables, &(tenant, share, id))? {
            if let Some(row) = table::get::<Items>(tables, &(tenant, copy))?
                && !self.follows_folder(&row)?
            {
                related.push(copy);
            }
        }
        if folder_of(id).is_some() && self.copy_of(Some(id))?.is_some() {
            related.extend(query::tree::contents(
                tables,
                tenant,
                share,
                folder_of(id),
                usize::MAX,
            )?);
        }
        for other in related {
            if second_stage::latest_copy(tables, (tenant, share), other)?.is_none()
                && (self.history)(other)?.is_none()
            {
                decisions.push((other, self.decide_one(other)?));
            }
        }
        Ok(decisions)
    }

    /// A version that was trimmed before the copy was made may be back in the original by now.
    fn old_version(&self, source: FileId, file: FileId) -> Result<Option<Version>, TableError> {
        let find = |file| version_at(self.tables, (self.tenant, self.root.share), file, self.at);
        match find(source)? {
            None if source != file => find(file),
            found => Ok(found),
        }
    }

    fn decide_one(&mut self, id: ItemId) -> Result<Decision, TableError> {
        let mut decision = Decision::default();
        if self.original_of(Some(id))?.is_some() {
            return Ok(decision);
        }
        let copy = self.copy_of(Some(id))?;
        let source = copy.unwrap_or(id);
        let past = self.past(source)?;
        let root = self.root.folder.map(ItemId::Folder);
        let Some(mut location) = past.location.filter(|_| Some(id) != root) else {
            return Ok(decision);
        };
        let chain = second_stage::chain(self.tables, self.tenant, id)?;
        let chain = chain.filter(|chain| chain.share_id == self.root.share);
        let item = chain.as_ref().and_then(Chain::item);
        let is_live = item.is_none_or(|item| item.state == ItemState::Live);
        let then = self.placement(location.0)?;
        let was_visible = then.is_visible && past.was_live.unwrap_or(is_live || copy.is_some());
        let (Some(chain), Some(item)) = (&chain, item) else {
            decision.counts.unavailable = u64::from(was_visible && then.is_inside);
            return Ok(decision);
        };
        let is_live = self.follows_folder(item)?;
        location.0 = self.kept_folder(location.0)?;
        if !was_visible {
            // An item in a folder that goes to the trash goes with that folder.
            let folder = self.copy_of(item.parent.map(ItemId::Folder))?;
            let folder = self.placement(folder.map_or(item.parent, folder_of))?;
            if is_live && folder.is_inside && folder.is_visible {
                decision.counts.trashed = 1;
                decision.target = Some(ItemTarget { location: None, version: None });
            }
            return Ok(decision);
        }
        let has_moved_in = is_live
            && item.parent != location.0
            && chain.items.iter().any(|(above, _)| Some(*above) == root);
        if !then.is_inside && !has_moved_in {
            return Ok(decision);
        }
        let mut version = None;
        decision.copy = copy;
        if let (ItemId::File(file), ItemId::File(source)) = (id, source)
            && (past.is_updated || copy.is_some())
            && then.is_inside
        {
            match self.old_version(source, file)? {
                None => decision.counts.unavailable = 1,
                Some(old) if is_current(self.tables, (self.tenant, file), item, &old)? => {}
                Some(old) => (decision.counts.reverted, version) = (1, Some(old.id)),
            }
        }
        if matches!(id, ItemId::Folder(_)) && past.is_updated && then.is_inside {
            decision.counts.unavailable =
                u64::from(level::active(self.tables)? >= feature::RESTORE_CHECKS);
        }
        let is_moved = (item.parent, &item.name) != (location.0, &location.1);
        decision.counts.undeleted = u64::from(!is_live);
        decision.counts.moved = u64::from(is_live && is_moved);
        if !is_live || is_moved || version.is_some() {
            decision.target = Some(ItemTarget { location: Some(location), version });
        }
        Ok(decision)
    }
}

/// Returns the version that was current at `at`, unless it has been destroyed.
fn version_at(
    tables: &dyn Reader,
    share: (TenantId, ShareId),
    file: FileId,
    at: Timestamp,
) -> Result<Option<Version>, TableError> {
    let was_current =
        |it: &Version| it.created_at <= at && it.superseded_at.is_none_or(|end| at < end);
    let mut found = None;
    table::scan_back::<Versions>(tables, &(share.0, file), &mut |_, version| {
        if was_current(&version) {
            found = Some(version);
            return ControlFlow::Break(());
        }
        ControlFlow::Continue(())
    })?;
    if found.is_some() {
        return Ok(found);
    }
    Ok(second_stage::find_version(tables, share, file, was_current)?.map(|(_, version)| version))
}

/// Whether the file has this version's content already, as it does after an earlier restore.
fn is_current(
    tables: &dyn Reader,
    (tenant, id): (TenantId, FileId),
    item: &Item,
    version: &Version,
) -> Result<bool, TableError> {
    let Body::File(file) = &item.body else { return Ok(false) };
    let current = table::get::<Versions>(tables, &(tenant, id, file.version))?;
    Ok(current.is_some_and(|current| current.content == version.content))
}

/// Returns what a restore of `target` to `at` would do.
///
/// # Errors
/// If the viewer may not restore the target, or the time is outside the kept history.
pub fn preview(
    tables: &dyn Reader,
    viewer: &Viewer,
    target: Target,
    at: Timestamp,
) -> Result<RestorePreview, Denied> {
    let (tenant, chain) = (viewer.tenant(), authorize(tables, viewer, target)?);
    let earliest = check_time(tables, viewer, &chain, at)?;
    let (pasts, is_complete) = read_history(tables, (tenant, chain.share_id), at)?;
    let history =
        |id: ItemId| -> Result<Option<PastState>, TableError> { Ok(pasts.get(&id).cloned()) };
    let departures = Departures::since(tables, (tenant, chain.share_id), at)?;
    let moved =
        departures.map_or(Ok(Vec::new()), |it| it.originals(tables, None, PREVIEW_CHANGES_MAX))?;
    let is_complete = is_complete && moved.len() < PREVIEW_CHANGES_MAX;
    let mut planner = Planner::new(tables, (tenant, root_of(&chain)), at, &history, departures);
    let (mut counts, mut sample) = (RestoreCounts::default(), Vec::new());
    let mut decisions = BTreeMap::new();
    for id in pasts.keys().copied().chain(moved).collect::<BTreeSet<_>>() {
        decisions.extend(planner.decide(id)?);
    }
    if level::active(tables)? >= feature::RESTORE_CHECKS {
        skip_exposing_moves(tables, viewer, &mut decisions)?;
    }
    let mut memo = FilterCache::new(viewer);
    let is_admin = access::administers_share(tables, viewer, &chain)?;
    let mut may_read = |id| -> Result<bool, TableError> {
        Ok(match memo.mask(tables, id)? {
            Some(mask) => mask.contains(Permission::Read),
            None => {
                is_admin
                    && second_stage::chain_as_trashed(tables, viewer, id)?.is_some_and(|it| it.1)
            }
        })
    };
    for (id, decision) in decisions {
        // Hidden items are never named. The share's admins can take access, so they get a count.
        if decision.target.is_some() && !may_read(id)? {
            counts.skipped += u64::from(is_admin);
            continue;
        }
        counts.include(decision.counts);
        if let Some(planned) = decision.target.filter(|_| sample.len() < SAMPLE_MAX)
            && let Some((chain, _)) = second_stage::chain_as_trashed(tables, viewer, id)?
        {
            let verdict = viewer.verdict(tables, &chain)?;
            if verdict.is_override(Permission::Read) {
                viewer.note_below(target);
            }
            let view = query::item::view(tables, viewer, &chain)?;
            let name = planned.location.map(|(_, name)| name);
            sample.push(PlannedChange { view, name, counts: decision.counts });
        }
    }
    Ok(RestorePreview { earliest, counts, is_complete, sample })
}

/// Returns the earlier state of the changed items, and whether all changes were read.
fn read_history(
    tables: &dyn Reader,
    (tenant, share): (TenantId, ShareId),
    at: Timestamp,
) -> Result<(BTreeMap<ItemId, PastState>, bool), Denied> {
    let feed = table::get::<ShareFeeds>(tables, &(tenant, share))?.unwrap_or_default();
    let mut pasts = BTreeMap::<ItemId, PastState>::new();
    let mut phase = RestorePhase::Read(feed.last);
    for _ in 0..PREVIEW_CHANGES_MAX {
        let history: History<'_> = &|id| Ok(pasts.get(&id).cloned());
        let (next, rewound) = FeedReader { tables, tenant, share, at, history }.step(phase)?;
        pasts.extend(rewound);
        phase = next;
        if phase == RestorePhase::Plan(None) {
            return Ok((pasts, true));
        }
    }
    Ok((pasts, false))
}

/// Predicts the moves that the job skips because they add readers, and the new folders that it
/// keeps for those items. The job itself checks each move when it is due.
fn skip_exposing_moves(
    tables: &dyn Reader,
    viewer: &Viewer,
    decisions: &mut BTreeMap<ItemId, Decision>,
) -> Result<(), TableError> {
    let (mut check, mut skipped) = (ExposureCheck::new(viewer.tenant(), viewer.now()), Vec::new());
    let is_discarded = |id: &ItemId| decisions.get(id).is_some_and(|it| it.counts.trashed > 0);
    for (id, decision) in &*decisions {
        if let Some(ItemTarget { location: Some((parent, _)), .. }) = decision.target
            && let Some(chain) = Chain::of(tables, viewer.tenant(), *id)?
            && check.exposes(tables, &chain, parent)?
        {
            skipped.push(*id);
            if !chain.is_trashed() {
                skipped.extend(chain.items.iter().map(|(id, _)| *id).filter(is_discarded));
            }
        }
    }
    let counts = RestoreCounts { skipped: 1, ..RestoreCounts::default() };
    decisions
        .extend(skipped.into_iter().map(|id| (id, Decision { counts, ..Decision::default() })));
    Ok(())
}

/// Returns a restore that the viewer started or administers, with its job.
///
/// # Errors
/// `NotFound` for every other id.
pub fn get(tables: &dyn Reader, viewer: &Viewer, id: JobId) -> Result<(Restore, Job), Denied> {
    let job = query::job::get(tables, viewer, id)?;
    Ok((table::get::<Restores>(tables, &(id,))?.ok_or(Refusal::NotFound(ResourceKind::Job))?, job))
}

/// Access to one item that a restore did not bring back.
#[derive(Debug, Clone, PartialEq)]
pub struct LossView {
    /// Only the id if the item is deleted, or the viewer may not read it.
    pub view: ItemView,
    pub holder: AccessHolder,
    /// The name of the user or group.
    pub name: Option<String>,
}

/// Returns the access that a restore did not bring back.
///
/// # Errors
/// `NotFound` unless the viewer sees the restore and administers its share.
pub fn losses_of_job(
    tables: &dyn Reader,
    viewer: &Viewer,
    id: JobId,
) -> Result<Page<LossView>, Denied> {
    match Chain::root(tables, viewer.tenant(), get(tables, viewer, id)?.0.root.share)? {
        Some(chain) if access::administers_share(tables, viewer, &chain)? => {
            with_views(tables, viewer, table::get::<JobAccessLosses>(tables, &(id,))?)
        }
        _ => Err(Refusal::NotFound(ResourceKind::Job).into()),
    }
}

/// Returns the access that an item's latest restore from the trash did not bring back.
///
/// # Errors
/// `NotFound` unless the viewer administers the item's share.
pub fn losses_of_item(
    tables: &dyn Reader,
    viewer: &Viewer,
    id: ItemId,
) -> Result<Page<LossView>, Denied> {
    let tenant = viewer.tenant();
    match Chain::of(tables, tenant, id)? {
        Some(chain) if access::administers_share(tables, viewer, &chain)? => {
            let row = table::get::<ItemAccessLosses>(tables, &(tenant, id))?;
            // The admins of a share that it has moved to since have no claim to the list.
            with_views(tables, viewer, row.filter(|row| row.0 == chain.share_id).map(|row| row.1))
        }
        _ => Err(Refusal::NotFound(access::resource_kind(Target::Item(id))).into()),
    }
}

fn with_views(
    tables: &dyn Reader,
    viewer: &Viewer,
    losses: Option<AccessLosses>,
) -> Result<Page<LossView>, Denied> {
    let (AccessLosses { listed, total }, mut items) = (losses.unwrap_or_default(), Vec::new());
    let name_of = |id: String| query::names::name(tables, viewer, &id);
    for (id, holder) in listed {
        let view = match query::item::get(tables, viewer, id) {
            Err(Denied::Refused(_)) => ItemView::id_only(id, false),
            found => found?,
        };
        let name = match holder {
            AccessHolder::Trustee(Trustee::User(id)) => name_of(id.to_string())?,
            AccessHolder::Trustee(Trustee::Group(id)) => name_of(id.to_string())?,
            _ => None,
        };
        items.push(LossView { view, holder, name });
    }
    Ok(Page { items, total })
}
