//! Takes what a restore to a point in time needs out of the second stage.

use node_base::{FileId, JobId, Permission, ShareId, VersionId};
use raft_meta::query::compliance::returned::Departures;
use raft_meta::query::{self, recovery};
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::item::{ItemId, ItemState, Versions, folder_of};

use super::restore::{open, to_trash};
use super::{load, lost_access, split, version};
use crate::rules::item::place::save;
use crate::rules::{Step, Stop};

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
        step: &mut Step<'_>,
        id: ItemId,
        wanted: Option<VersionId>,
    ) -> Result<bool, Stop> {
        let (tenant, _) = step.who()?;
        loop {
            let chain = recovery::chain(step.reader(), tenant, id)?;
            let Some(chain) = chain.filter(|it| it.share_id == self.share) else { return Ok(true) };
            let top = chain.items.iter().rfind(|(_, item)| item.state == ItemState::Purging);
            let Some(&(top, _)) = top else { break };
            let Some(opened) = open(step, top, Permission::Write)? else { return Ok(true) };
            if self.budget == 0 {
                return Ok(false);
            }
            if !self.move_to_original(step, &chain)? {
                if !to_trash(step, &opened, self.departures, &mut self.budget)? {
                    return Ok(false);
                }
                let losses = lost_access::take(step, (tenant, top))?;
                lost_access::add_to_job(step, self.job, losses)?;
            }
            self.budget = self.budget.saturating_sub(1);
        }
        if let (ItemId::File(file), Some(wanted)) = (id, wanted) {
            self.bring_back_version(step, file, wanted)?;
        }
        Ok(true)
    }

    /// Finds the nearest copy of a returned folder in a chain, and moves the chain's part below it
    /// into that folder, still retained. Returns false if there is no such copy.
    fn move_to_original(&self, step: &mut Step<'_>, chain: &Chain) -> Result<bool, Stop> {
        let (Some(departures), (tenant, _)) = (self.departures, step.who()?) else {
            return Ok(false);
        };
        for (id, item) in &chain.items {
            if let Some(folder) = item.parent.map(ItemId::Folder)
                && let Some(original) = departures.original_of(step.reader(), folder)?
            {
                split::detach(step, (tenant, *id))?;
                let mut item = load(step, (tenant, *id))?;
                item.parent = folder_of(original);
                save(step, tenant, *id, &mut item)?;
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn bring_back_version(
        &self,
        step: &mut Step<'_>,
        file: FileId,
        wanted: VersionId,
    ) -> Result<(), Stop> {
        let (tables, (tenant, _)) = (step.reader(), step.who()?);
        let held =
            recovery::find_version(tables, (tenant, self.share), file, |it| it.id == wanted)?;
        let copy = self.departures.map_or(Ok(None), |it| it.copy_of(tables, ItemId::File(file)))?;
        if (held.is_none() && copy.is_none())
            || query::version::number_of(tables, &step.viewer()?, file, wanted)?.is_some()
        {
            return Ok(());
        }
        if let Some(id @ ItemId::File(copy)) = copy.filter(|_| held.is_none()) {
            // The version was removed while the file was in another share.
            let versions = table::all::<Versions>(tables, &(tenant, copy))?;
            let (top, retention) = split::top_of(step, (tenant, id))?;
            if let Some((key, mut row)) = versions.into_iter().find(|(_, row)| row.id == wanted)
                && open(step, top, Permission::Write)?.is_some()
            {
                row.superseded_at = row.superseded_at.or(Some(retention.removal.at));
                version::undelete(step, file, key.2, &row)?;
            }
        } else if let Some((holder, _)) = held
            && open(step, ItemId::File(holder), Permission::Write)?.is_some()
        {
            version::put_back(step, holder, file)?;
        }
        Ok(())
    }
}
