//! Moves an item in a private layer over a snapshot, for a preview of access.

use std::collections::BTreeSet;

use raft_meta::query::page::Reply;
use raft_schema::chain::Chain;
use raft_schema::state_machine::{TrialEntry, TrialMove};
use raft_schema::table::acl::Target;
use raft_schema::tables::Writer;

use crate::rules::item::relocate::{self, Moving, Transfer};
use crate::rules::item::subtree::Descendants;
use crate::rules::{Step, Stop};

pub(crate) fn try_move(
    tables: &mut dyn Writer,
    entry: TrialEntry<'_>,
    trial: TrialMove<'_>,
) -> Reply<()> {
    let TrialEntry { index, at: now, seed, caller } = entry;
    let TrialMove { item, to, name, checks_descendants, below } = trial;
    let mut step = Step {
        tables,
        index,
        now,
        caller,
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

fn move_across(step: &mut Step<'_>, transfer: &Transfer, below: Vec<Target>) -> Result<(), Stop> {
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
