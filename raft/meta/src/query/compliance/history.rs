//! Reads change feeds backwards, to find the state of each changed item at a point in time.
//!
//! The share's own feed is enough unless an item has left the share and returned. The reader then
//! starts over on the tenant's feed, which includes what happened in the other shares.

use node_base::{ShareId, TenantId, Timestamp, feature};
use raft_schema::field;
use raft_schema::table::acl::Target;
use raft_schema::table::change::{
    Arrivals, Change, ChangeKind, Changes, ShareFeeds, TenantChanges, TenantFeeds,
};
use raft_schema::table::compliance::{PastState, RestorePhase};
use raft_schema::table::item::{ItemId, Items};
use raft_schema::table::second_stage::{CopyOrigins, MovedCopies};
use raft_schema::table::{self, level};
use raft_schema::tables::{Reader, TableError};

use crate::query::{Denied, second_stage};

/// Looks up what the changes that were read so far say about an item.
pub(crate) type History<'a> = &'a dyn Fn(ItemId) -> Result<Option<PastState>, TableError>;

/// The phase that follows a change, and the item's state before that change.
type Rewound = (RestorePhase, Option<(ItemId, PastState)>);

const END: Rewound = (RestorePhase::Plan(None), None);

pub struct FeedReader<'a> {
    pub tables: &'a dyn Reader,
    pub tenant: TenantId,
    pub share: ShareId,
    pub at: Timestamp,
    pub history: History<'a>,
}

impl FeedReader<'_> {
    /// Takes back one change. The phase after the last one is `Plan`.
    pub fn step(&self, phase: RestorePhase) -> Result<Rewound, Denied> {
        match phase {
            RestorePhase::Read(number) => self.step_in_share(number),
            RestorePhase::ReadTenant { entry, share_entry, has_gap } => {
                self.step_in_tenant(entry, share_entry, has_gap)
            }
            _ => Ok(END),
        }
    }

    fn step_in_share(&self, number: u64) -> Result<Rewound, Denied> {
        let Self { tables, tenant, share, .. } = *self;
        let Some(change) = self.own_change(number)? else { return Ok(END) };
        if self.has_returned(&change, number)? && level::active(tables)? >= feature::RESTORE_CHECKS
        {
            let entry = table::get::<TenantFeeds>(tables, &(tenant,))?.unwrap_or_default().last;
            let own = table::get::<ShareFeeds>(tables, &(tenant, share))?.unwrap_or_default();
            let phase = RestorePhase::ReadTenant { entry, share_entry: own.last, has_gap: false };
            return Ok((phase, None));
        }
        let next = if number > 1 { RestorePhase::Read(number - 1) } else { END.0 };
        Ok((next, self.rewind(&change)?))
    }

    fn step_in_tenant(&self, entry: u64, own: u64, has_gap: bool) -> Result<Rewound, Denied> {
        let Self { tables, tenant, .. } = *self;
        let next = |share_entry, has_gap| RestorePhase::ReadTenant {
            entry: entry.saturating_sub(1),
            share_entry,
            has_gap,
        };
        let listed = table::get::<TenantChanges>(tables, &(tenant, entry))?;
        if let Some((other, number)) = listed.filter(|(share, _)| *share != self.share) {
            return Ok(match table::get::<Changes>(tables, &(tenant, other, number))? {
                Some(change) if change.at <= self.at => END,
                Some(change) => (next(own, has_gap), self.rewind_foreign(&change)?),
                None => (next(own, true), None),
            });
        }
        // The share's feed can reach further back than the tenant's.
        let has_gap = has_gap || listed.is_none();
        let Some(change) = self.own_change(own)? else { return Ok(END) };
        let mut rewound = self.rewind(&change)?;
        if let Some((_, past)) = &mut rewound {
            past.is_updated |= has_gap && self.has_returned(&change, own)?;
        }
        Ok((next(own - 1, has_gap), rewound))
    }

    /// Returns a change of the share, unless it is from before the point in time.
    fn own_change(&self, number: u64) -> Result<Option<Change>, Denied> {
        match table::get::<Changes>(self.tables, &(self.tenant, self.share, number))? {
            None if number > 0 => {
                Err(field::rule("at", "is older than the kept history; choose a later time").into())
            }
            Some(change) if change.at > self.at => self.with_copies(change, number).map(Some),
            _ => Ok(None),
        }
    }

    /// Replaces the items that a change names with the copies that they left behind, for recovery,
    /// when they moved out of the share.
    fn with_copies(&self, mut change: Change, number: u64) -> Result<Change, Denied> {
        let share = (self.tenant, self.share);
        if table::some::<MovedCopies>(self.tables, &share, 1)?.is_empty() {
            return Ok(change);
        }
        let successor = |id, number| second_stage::successor(self.tables, share, id, number);
        let mut parents_at = number;
        if let Target::Item(id) = &mut change.target {
            // A part of a copy can be restored alone, although no change has deleted it.
            if change.kind == ChangeKind::Restored
                && let Some(departure) = self.departure(*id)?
            {
                (change.kind, parents_at) = (ChangeKind::Moved, departure);
            }
            *id = successor(*id, number)?;
        }
        for parent in change.old.iter_mut().map(|old| &mut old.0).chain([&mut change.parent]) {
            if let Some(folder) = *parent {
                *parent = table::item::folder_of(successor(ItemId::Folder(folder), parents_at)?);
            }
        }
        Ok(change)
    }

    /// Returns the number of the change that left a copy, if that was after the point in time.
    fn departure(&self, copy: ItemId) -> Result<Option<u64>, TableError> {
        let origin = table::get::<CopyOrigins>(self.tables, &(self.tenant, copy))?;
        let Some((share, _, number)) = origin else { return Ok(None) };
        let change = table::get::<Changes>(self.tables, &(self.tenant, share, number))?;
        Ok(change.filter(|change| share == self.share && change.at > self.at).map(|_| number))
    }

    /// Returns whether a change removed an item that later arrived from another share.
    fn has_returned(&self, change: &Change, number: u64) -> Result<bool, TableError> {
        let (ChangeKind::Deleted, Target::Item(id)) = (change.kind, change.target) else {
            return Ok(false);
        };
        let arrival = table::get::<Arrivals>(self.tables, &(self.tenant, id))?;
        Ok(arrival > Some(number) && self.is_in_share(id)?)
    }

    fn is_in_share(&self, id: ItemId) -> Result<bool, TableError> {
        let item = table::get::<Items>(self.tables, &(self.tenant, id))?;
        Ok(item.is_some_and(|item| item.share == self.share))
    }

    fn rewind(&self, change: &Change) -> Result<Option<(ItemId, PastState)>, TableError> {
        let Target::Item(id) = change.target else { return Ok(None) };
        let mut past = (self.history)(id)?.unwrap_or_default();
        match change.kind {
            ChangeKind::Permissions => return Ok(Some((id, past))),
            ChangeKind::Created | ChangeKind::Restored => past.was_live = Some(false),
            ChangeKind::Deleted => past.was_live = Some(true),
            ChangeKind::Updated => past.is_updated = true,
            ChangeKind::Moved | ChangeKind::Renamed | ChangeKind::Attributes => {}
        }
        let location = change.name.clone().map(|name| (change.parent, name));
        past.location = change.old.clone().or(location);
        Ok(Some((id, past)))
    }

    /// Takes back a change in another share, if its item or folder is in this share now.
    fn rewind_foreign(&self, change: &Change) -> Result<Option<(ItemId, PastState)>, TableError> {
        let rewound = self.rewind(change)?.filter(|_| change.kind != ChangeKind::Permissions);
        let Some((id, mut past)) = rewound else { return Ok(None) };
        let parent = past.location.as_ref().and_then(|(parent, _)| *parent);
        // A location names no share, so an item in another share's root counts as absent.
        let is_new = matches!(change.kind, ChangeKind::Created | ChangeKind::Restored);
        past.was_live = Some(parent.is_some() && !is_new);
        let folders = [parent, change.parent].into_iter().flatten().map(ItemId::Folder);
        for related in folders.chain([id]) {
            if self.is_in_share(related)? || (self.history)(related)?.is_some() {
                return Ok(Some((id, past)));
            }
        }
        Ok(None)
    }
}
