//! Recovers the items and versions that a point-in-time restore (a *rewind*) needs from the
//! second-stage trash. That *retains* purged items, and copies of those moved to another share
//! (*departures*). An original that has since returned is used instead of its copy.

use node_base::{FileId, JobId, Permission, ShareId, VersionId};
use raft_meta::query::compliance::returned::Departures;
use raft_meta::query::{self, second_stage};
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::item::{ItemId, ItemState, Versions, folder_of};

use super::restore::{open, to_trash};
use super::{load, lost_access, split, version};
use crate::rules::item::tree::save;
use crate::rules::{Abort, Txn};

pub(crate) struct Rewind {
    pub(crate) job: JobId,
    pub(crate) share: ShareId,
    pub(crate) departures: Option<Departures>,
    /// The number of items that this command may still bring back.
    pub(crate) budget: usize,
}

impl Rewind {
    /// Brings back the retained subtrees that contain an item, and the wanted version. Returns
    /// false if the budget has run out before.
    pub(crate) fn bring_back(
        &mut self,
        txn: &mut Txn<'_>,
        id: ItemId,
        wanted: Option<VersionId>,
    ) -> Result<bool, Abort> {
        let (tenant, _) = txn.author()?;
        loop {
            let chain = second_stage::chain(txn.reader(), tenant, id)?;
            let Some(chain) = chain.filter(|it| it.share_id == self.share) else { return Ok(true) };
            let top = chain.items.iter().rfind(|(_, item)| item.state == ItemState::Purging);
            let Some(&(top, _)) = top else { break };
            let Some(opened) = open(txn, top, Permission::Write)? else { return Ok(true) };
            if self.budget == 0 {
                return Ok(false);
            }
            if !self.move_to_original(txn, &chain)? {
                if !to_trash(txn, &opened, self.departures, &mut self.budget)? {
                    return Ok(false);
                }
                let losses = lost_access::take(txn, (tenant, top))?;
                lost_access::add_to_job(txn, self.job, losses)?;
            }
            self.budget = self.budget.saturating_sub(1);
        }
        if let (ItemId::File(file), Some(wanted)) = (id, wanted) {
            self.bring_back_version(txn, file, wanted)?;
        }
        Ok(true)
    }

    /// Finds the nearest copy of a returned folder on an item's path, and moves the part below it
    /// into that folder, still retained. Returns false if there is no such copy.
    fn move_to_original(&self, txn: &mut Txn<'_>, chain: &Chain) -> Result<bool, Abort> {
        let (Some(departures), (tenant, _)) = (self.departures, txn.author()?) else {
            return Ok(false);
        };
        for (id, item) in &chain.items {
            if let Some(folder) = item.parent.map(ItemId::Folder)
                && let Some(original) = departures.original_of(txn.reader(), folder)?
            {
                split::detach(txn, (tenant, *id))?;
                let mut item = load(txn, (tenant, *id))?;
                item.parent = folder_of(original);
                save(txn, tenant, *id, &mut item)?;
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn bring_back_version(
        &self,
        txn: &mut Txn<'_>,
        file: FileId,
        wanted: VersionId,
    ) -> Result<(), Abort> {
        let (tables, (tenant, _)) = (txn.reader(), txn.author()?);
        let held =
            second_stage::find_version(tables, (tenant, self.share), file, |it| it.id == wanted)?;
        let copy = self.departures.map_or(Ok(None), |it| it.copy_of(tables, ItemId::File(file)))?;
        if (held.is_none() && copy.is_none())
            || query::version::number_of(tables, &txn.viewer()?, file, wanted)?.is_some()
        {
            return Ok(());
        }
        if let Some(id @ ItemId::File(copy)) = copy.filter(|_| held.is_none()) {
            // The version was removed while the file was in another share.
            let versions = table::all::<Versions>(tables, &(tenant, copy))?;
            let (top, retention) = split::top_of(txn, (tenant, id))?;
            if let Some((key, mut row)) = versions.into_iter().find(|(_, row)| row.id == wanted)
                && open(txn, top, Permission::Write)?.is_some()
            {
                row.superseded_at = row.superseded_at.or(Some(retention.removal.at));
                version::undelete(txn, file, key.2, &row)?;
            }
        } else if let Some((holder, _)) = held
            && open(txn, ItemId::File(holder), Permission::Write)?.is_some()
        {
            version::put_back(txn, holder, file)?;
        }
        Ok(())
    }
}
