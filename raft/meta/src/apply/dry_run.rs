//! Applies a user's commands to a private layer over a snapshot, to see what they would do.

use std::collections::BTreeSet;

use node_base::{IdSeed, Timestamp};

use super::item::relocate::{self, Moving, Transfer};
use super::item::subtree::Descendants;
use super::{Step, Stop};
use crate::access::Viewer;
use crate::actor::Actor;
use crate::caller::{Caller, Proposal, UserCaller};
use crate::chain::Chain;
use crate::command::{Command, ParentRef};
use crate::outcome::Refusal;
use crate::query::page::Reply;
use crate::table::acl::Target;
use crate::table::item::ItemId;
use crate::tables::Reader;
use crate::transaction::{RowCache, Transaction};

/// Above the index of any real log entry.
const FIRST_INDEX: u64 = 1 << 46;

/// The state after some commands. Dropping it discards their writes.
pub(crate) struct DryRun<'a> {
    tables: Transaction<'a>,
    caller: Caller,
    now: Timestamp,
    index: u64,
}

impl<'a> DryRun<'a> {
    pub(crate) fn new(
        snapshot: &'a dyn Reader,
        viewer: &Viewer,
        cached_rows: usize,
    ) -> Result<Self, Refusal> {
        let Actor::User(user) = viewer.actor() else { return Err(Refusal::WrongCaller) };
        // The query has admitted the token, and these fields would need a higher feature level.
        let user = UserCaller { password_epoch: None, token: None, ..user.clone() };
        Ok(Self {
            tables: Transaction::new(snapshot, RowCache::new(cached_rows)),
            caller: Caller::User(user),
            now: viewer.now(),
            index: FIRST_INDEX,
        })
    }

    pub(crate) fn tables(&self) -> &dyn Reader {
        &self.tables
    }

    fn next_seed(&mut self) -> IdSeed {
        self.index += 1;
        IdSeed::new(self.now, u128::from(self.index) << 32)
    }

    pub(crate) fn apply(&mut self, command: Command) -> Reply<()> {
        let (at, seed, caller) = (self.now, self.next_seed(), self.caller.clone());
        let proposal = Proposal { at, seed, caller, remember: None, if_revision: None, command };
        Ok(super::apply(&mut self.tables, self.index, &proposal)?.map(drop))
    }

    /// Moves an item with the steps that a command or job takes. To another share, only the items
    /// in `below` and the folders above them follow, and no content does, so that a tree of any
    /// size can be tried. Without `checks_descendants`, permissions on them are not required.
    pub(crate) fn relocate(
        &mut self,
        (item, to, name): (ItemId, ParentRef, Option<&str>),
        checks_descendants: bool,
        below: impl Iterator<Item = Target>,
    ) -> Reply<()> {
        let seed = self.next_seed();
        let mut step = Step {
            tables: &mut self.tables,
            index: self.index,
            now: self.now,
            caller: &self.caller,
            if_revision: None,
            device: None,
            is_tool_call: false,
            seed,
            ids_given: 0,
        };
        let descendants = if checks_descendants { Descendants::Check } else { Descendants::Skip };
        step.attempt(|step| {
            let transfer = relocate::plan(step, item, to, name, descendants)?;
            if transfer.source.share_id == transfer.target.share_id {
                relocate::execute(step, &transfer).map(drop)
            } else {
                move_across(step, &transfer, below)
            }
        })
    }
}

fn move_across(
    step: &mut Step<'_>,
    transfer: &Transfer,
    below: impl Iterator<Item = Target>,
) -> Result<(), Stop> {
    let (tenant, _) = step.who()?;
    let (mut descendants, mut seen) = (Vec::new(), BTreeSet::new());
    for target in below {
        let Some(chain) = Chain::of_target(step.reader(), tenant, target)? else { continue };
        let from_root = chain.items.into_iter().rev();
        let from_top =
            from_root.skip_while(|(id, _)| Target::Item(*id) != transfer.source.target());
        descendants.extend(from_top.skip(1).filter(|(id, _)| seen.insert(*id)));
    }
    let mut moving = Moving::new(tenant, transfer);
    moving.top(step)?;
    descendants.iter().try_for_each(|(id, item)| moving.descendant(step, *id, item))
}
