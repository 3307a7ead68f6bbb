//! Reads the trash of many shares as one list, most recent first, and only as far as it is asked.

use std::collections::{BTreeMap, BinaryHeap};

use node_base::{Permission, ShareId, Timestamp, feature};
use raft_schema::chain::Chain;
use raft_schema::field;
use raft_schema::outcome::{Refusal, ResourceKind};
use raft_schema::table::acl::Target;
use raft_schema::table::item::{ItemId, Trash, TrashByAge};
use raft_schema::table::second_stage::RetainedByAge;
use raft_schema::table::{self, range};
use raft_schema::tables::{Reader, TableError};

use crate::access::{self, FilterCache, Viewer};
use crate::query::feed::{ReaderAccess, Visibility};
use crate::query::shared_item::{self, is_granted};
use crate::query::{Denied, second_stage, share};

/// The keys that one read of an index returns double up to this, since most shares add few rows to
/// a page.
const BATCH_MAX: usize = 512;

type Position = (Timestamp, ItemId);

/// An item that the viewer sees in the trash.
pub(super) struct Listed {
    pub(super) id: ItemId,
    pub(super) share: ShareId,
    pub(super) may_purge: bool,
    at: Timestamp,
}

impl Listed {
    pub(super) fn cursor(&self) -> String {
        format!("{}.{}", self.at.millis(), access::id_text(Target::Item(self.id)))
    }
}

fn parse_cursor(text: &str) -> Option<Position> {
    let (millis, id) = text.split_once('.')?;
    let id = id.parse().map(ItemId::File).or_else(|_| id.parse().map(ItemId::Folder));
    Some((Timestamp::from_millis(millis.parse().ok()?), id.ok()?))
}

/// One stage of one share's trash.
struct Source {
    share: ShareId,
    is_retained: bool,
    /// The keys that were read and are not in the heap yet, oldest first.
    read: Vec<Position>,
    /// The last key that was read, or else the cursor.
    after: Option<Position>,
    batch: usize,
}

/// What decides which of a share's items the viewer sees.
struct ShareAccess {
    root: Chain,
    is_admin: bool,
    /// The share is listed only for the items that were shared with the viewer.
    is_foreign: bool,
}

pub(super) struct ByAge<'a> {
    tables: &'a dyn Reader,
    viewer: &'a Viewer,
    /// The viewer has named the shares, so an administrator's override counts.
    is_named: bool,
    sources: Vec<Source>,
    /// The next key of each source.
    heap: BinaryHeap<(Position, usize)>,
    access: BTreeMap<ShareId, Option<ShareAccess>>,
    filters: FilterCache<'a>,
}

/// Returns the root of a share in which the viewer can read something.
pub(super) fn visible_root(
    tables: &dyn Reader,
    viewer: &Viewer,
    share: ShareId,
) -> Result<Chain, Denied> {
    let not_found = || Refusal::NotFound(ResourceKind::Share);
    let root = Chain::root(tables, viewer.tenant(), share)?.ok_or_else(not_found)?;
    if ReaderAccess::new(tables, viewer).root(&root)?.visibility == Visibility::Nothing {
        return Err(not_found().into());
    }
    Ok(root)
}

pub(super) fn sees_second_stage(
    tables: &dyn Reader,
    viewer: &Viewer,
    root: &Chain,
) -> Result<bool, TableError> {
    Ok(access::administers_share(tables, viewer, root)?
        && table::level::active(tables)? >= feature::SECOND_STAGE)
}

impl<'a> ByAge<'a> {
    /// Without `shares`, it covers the viewer's own and those that items were shared from.
    pub(super) fn new(
        tables: &'a dyn Reader,
        viewer: &'a Viewer,
        shares: Option<&[ShareId]>,
        cursor: Option<&str>,
    ) -> Result<Self, Denied> {
        let malformed = || field::rule("cursor", "is not a cursor of this list");
        let after = cursor.map(|text| parse_cursor(text).ok_or_else(malformed)).transpose()?;
        let ids = match shares {
            Some(shares) => {
                shares.iter().try_for_each(|id| visible_root(tables, viewer, *id).map(drop))?;
                shares.iter().copied().collect()
            }
            None => {
                let mut ids = share::candidate_shares(tables, viewer)?;
                ids.extend(shared_item::named_shares(tables, viewer)?);
                ids
            }
        };
        let sources = ids.into_iter().flat_map(|share| {
            [false, true].map(|is_retained| Source {
                share,
                is_retained,
                read: Vec::new(),
                after,
                batch: 2,
            })
        });
        let mut scan = Self {
            tables,
            viewer,
            is_named: shares.is_some(),
            sources: sources.collect(),
            heap: BinaryHeap::new(),
            access: BTreeMap::new(),
            filters: FilterCache::new(viewer),
        };
        (0..scan.sources.len()).try_for_each(|index| scan.advance(index))?;
        Ok(scan)
    }

    pub(super) fn next(&mut self) -> Result<Option<Listed>, TableError> {
        while let Some(((at, id), index)) = self.heap.pop() {
            let (share, is_retained) = (self.sources[index].share, self.sources[index].is_retained);
            if !self.access.contains_key(&share) {
                let access = self.access_to(share)?;
                self.access.insert(share, access);
            }
            // A source that the viewer may not see is not advanced.
            if self.access[&share].as_ref().is_none_or(|access| is_retained && !access.is_admin) {
                continue;
            }
            self.advance(index)?;
            let may_purge = if is_retained { Some(true) } else { self.may_purge(share, id)? };
            if let Some(may_purge) = may_purge {
                return Ok(Some(Listed { id, share, may_purge, at }));
            }
        }
        Ok(None)
    }

    fn access_to(&self, share: ShareId) -> Result<Option<ShareAccess>, TableError> {
        let root = Chain::root(self.tables, self.viewer.tenant(), share)?;
        let Some(root) = root.filter(|root| self.is_named || !root.is_trashed()) else {
            return Ok(None);
        };
        let is_foreign = !self.is_named && !is_granted(self.viewer.verdict(self.tables, &root)?);
        let is_admin = !is_foreign && sees_second_stage(self.tables, self.viewer, &root)?;
        Ok(Some(ShareAccess { root, is_admin, is_foreign }))
    }

    /// Returns `None` if the viewer does not see the item at all.
    fn may_purge(&mut self, share: ShareId, id: ItemId) -> Result<Option<bool>, TableError> {
        let (tables, viewer) = (self.tables, self.viewer);
        let (Some(access), Some(verdict)) =
            (&self.access[&share], self.filters.verdict(tables, id)?)
        else {
            return Ok(None);
        };
        if access.is_foreign {
            return Ok(is_granted(verdict).then_some(false));
        }
        if verdict.mask().contains(Permission::Read) {
            return Ok(Some(verdict.mask().contains(Permission::Delete)));
        }
        let deletion = table::get::<Trash>(tables, &(viewer.tenant(), share, id))?;
        let Some(deletion) = deletion.filter(|_| access.is_admin) else { return Ok(None) };
        Ok(second_stage::is_undoable(tables, viewer, &access.root, deletion.by)?.then_some(false))
    }

    /// Puts a source's next key into the heap.
    fn advance(&mut self, index: usize) -> Result<(), TableError> {
        let source = &mut self.sources[index];
        if source.read.is_empty() {
            let prefix = (self.viewer.tenant(), source.share);
            let start = source.after.map(|(at, id)| (prefix.0, prefix.1, at, id));
            let (start, limit) = (start.as_ref(), source.batch);
            let rows = match source.is_retained {
                true => range::read::<RetainedByAge>(self.tables, &prefix, start, true, limit)?,
                false => range::read::<TrashByAge>(self.tables, &prefix, start, true, limit)?,
            };
            let keys = rows.into_iter().rev().map(|((.., at, id), ())| (at, id));
            source.read = keys.filter(|key| Some(*key) != source.after).collect();
            source.after = source.read.first().copied().or(source.after);
            source.batch = (source.batch * 2).min(BATCH_MAX);
        }
        self.heap.extend(source.read.pop().map(|key| (key, index)));
        Ok(())
    }
}
