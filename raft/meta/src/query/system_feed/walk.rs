//! A paged, unfiltered walk over a tenant or a subtree, parents before their children.

use node_base::{ShareId, TenantId};
use serde::{Deserialize, Serialize};

use super::PAGE_MAX;
use super::record::{Record, Records};
use crate::table;
use crate::table::acl::Target;
use crate::table::item::{Children, ItemId, Parent};
use crate::table::share::Shares;
use crate::tables::{Reader, TableError};

/// Children read at a time. The rest of a batch is read again after a descent into a folder.
const BATCH: usize = 32;

/// The state of a walk. It holds one name per level, is valid on every node and at any later time,
/// and can be stored in a job's checkpoint.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Walk {
    tenant: TenantId,
    /// The folders that the walk is in, outermost first.
    open: Vec<OpenFolder>,
    shares: NextShare,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct OpenFolder {
    share: ShareId,
    folder: Parent,
    /// The key of the last child visited; empty before the first.
    last: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
enum NextShare {
    First,
    After(ShareId),
    None,
}

impl Walk {
    pub(super) fn of_tenant(tenant: TenantId) -> Self {
        Self { tenant, open: Vec::new(), shares: NextShare::First }
    }

    /// A walk over the descendants of a share or folder.
    pub fn below(tenant: TenantId, top: &Record) -> Self {
        Self { tenant, open: OpenFolder::of(top).into_iter().collect(), shares: NextShare::None }
    }

    pub fn is_done(&self) -> bool {
        self.open.is_empty() && self.shares == NextShare::None
    }

    /// Visits up to `limit` (at most [`PAGE_MAX`]) shares and items, and returns those that are not
    /// in the trash. A page may be empty before the walk [is done](Self::is_done).
    ///
    /// # Errors
    /// Only if the metadata store fails.
    pub fn page(&mut self, tables: &dyn Reader, limit: usize) -> Result<Vec<Record>, TableError> {
        let mut records = Records::new(tables, self.tenant);
        let (mut page, mut budget) = (Vec::new(), limit.clamp(1, PAGE_MAX));
        while budget > 0 && !self.is_done() {
            for (key, target) in self.next_batch(tables, budget.min(BATCH))? {
                budget -= 1;
                if let Some(parent) = self.open.last_mut() {
                    parent.last = key;
                }
                let Some(record) = records.get(target)? else { continue };
                let folder = OpenFolder::of(&record);
                page.push(record);
                if let Some(folder) = folder {
                    self.open.push(folder);
                    break;
                }
            }
        }
        Ok(page)
    }

    /// Returns the next children of the innermost folder, and leaves it if there are none. Outside
    /// of all folders, returns the next share.
    fn next_batch(
        &mut self,
        tables: &dyn Reader,
        size: usize,
    ) -> Result<Vec<(String, Target)>, TableError> {
        let Some(OpenFolder { share, folder, last }) = self.open.last() else {
            let share = self.next_share(tables)?;
            return Ok(share.map(|id| (String::new(), Target::Share(id))).into_iter().collect());
        };
        let prefix = (self.tenant, *share, *folder);
        let start = (self.tenant, *share, *folder, last.clone());
        let rows = table::range::read::<Children>(tables, &prefix, Some(&start), false, size + 1)?;
        let rows = rows.into_iter().filter(|(key, _)| *key != start).take(size);
        let batch: Vec<_> =
            rows.map(|((.., key), child)| (key, Target::Item(child.item))).collect();
        if batch.is_empty() {
            self.open.pop();
        }
        Ok(batch)
    }

    fn next_share(&mut self, tables: &dyn Reader) -> Result<Option<ShareId>, TableError> {
        let last = match self.shares {
            NextShare::None => return Ok(None),
            NextShare::First => None,
            NextShare::After(share) => Some((self.tenant, share)),
        };
        let rows = table::range::read::<Shares>(tables, &(self.tenant,), last.as_ref(), false, 2)?;
        let next = rows.into_iter().map(|(key, _)| key).find(|key| Some(*key) != last);
        self.shares = next.map_or(NextShare::None, |(_, share)| NextShare::After(share));
        Ok(next.map(|(_, share)| share))
    }
}

impl OpenFolder {
    fn of(record: &Record) -> Option<Self> {
        let (share, folder) = match record {
            Record::Share { id, .. } => (*id, None),
            Record::Item { id: ItemId::Folder(id), item, .. } => (item.share, Some(*id)),
            Record::Item { id: ItemId::File(_), .. } => return None,
        };
        Some(Self { share, folder, last: String::new() })
    }
}
