//! Plans and makes the moves between synced folders, with all their states in one hand.
//!
//! Each pass pulls and scans every folder, and has their joint snapshot decided. It transfers and
//! deletes nothing.

mod members;
mod steps;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use api_sync_core::{Attempts, Hold, Reason, Review, Suspects, chain};
use node_base::Duration;

use self::members::Member;
use super::{MOVE_PASSES_MAX, Run, capabilities};
use crate::failure::{self, Exit, Failure};
use crate::reconcile::arrivals::handover::{self, Handover};
use crate::reconcile::arrivals::returns;
use crate::reconcile::arrivals::siblings::{self, Loan, Sibling};
use crate::reconcile::execute::running::RunningTransfers;
use crate::reconcile::observe::round;
use crate::reconcile::pair::LastReview;
use crate::remote::restrictions::Restrictions;
use crate::state::write_access::Recheck;
use crate::state::{Edit, StateError};

/// An item that waits is tried again after half as long as it has waited, within these limits.
const RETRY_MIN: Duration = Duration::from_secs(4);
const RETRY_MAX: Duration = Duration::from_secs(600);

/// What the passes of a joint plan share.
#[derive(Default)]
struct JointPlan {
    /// Those of the first member, as of the latest pass.
    suspects: Suspects,
    attempts: Attempts,
    problems: Vec<Failure>,
}

/// How a joint pass ended.
enum Next {
    Pass,
    /// The ledgers of further folders that are involved.
    Borrow(BTreeSet<String>),
    /// The folder of this ledger cannot be part of the tree.
    Return(String),
    Postpone,
    End(Review),
}

impl Run<'_> {
    /// Makes the possible moves, and remembers what has to wait.
    pub(super) async fn plan_jointly(&mut self) -> Result<(), Failure> {
        let (world, ledger) = (&self.engine.world, self.state.ledger());
        self.state.write(&[self.feed.take_edits(), Edit::notes(&mut self.notes)].concat())?;
        // The loans end before the turn does.
        let (mut turn, mut plan, mut review) = (None, JointPlan::default(), None);
        let (mut loans, mut asked) = (Vec::<Loan>::new(), BTreeSet::from([ledger.name()]));
        'passes: for _ in 0..2 * MOVE_PASSES_MAX {
            let mut names = BTreeSet::new();
            match Box::pin(self.joint_pass(&loans, &asked, &mut plan)).await? {
                Next::Pass => {}
                Next::Borrow(more) => names = more,
                Next::Postpone => break,
                Next::Return(name) => loans.retain(|it| it.state.ledger().name() != name),
                Next::End(result) => {
                    review = Some(result);
                    break;
                }
            }
            for name in names.into_iter().filter(|name| asked.insert(name.clone())) {
                let Ok(Some(sibling)) = Sibling::of(ledger.sibling(&name)) else { continue };
                let pair = self.pair;
                let borrow = async {
                    if turn.is_none() {
                        turn = Some(siblings::take_turn(world, ledger).await?);
                    }
                    sibling.borrow(world, pair).await
                };
                match borrow.await {
                    Ok(loan) => loans.extend(loan),
                    Err(error) => {
                        tracing::debug!(%error, name, "cannot borrow a folder's state");
                        break 'passes;
                    }
                }
            }
        }
        let problems = if review.is_some() { plan.problems } else { Vec::new() };
        let mut review = review.unwrap_or_else(|| Review::postponed(plan.suspects));
        let failed = problems.iter().filter_map(|it| it.path.as_deref().map(str::to_owned));
        review.holds.extend(failed.map(|path| Hold { path, reason: Reason::Failed }));
        review.may_succeed |= !handover::load(self.state)?.is_empty();
        let (now, mut last) = (world.now(), self.pair.memory.review());
        let since = if last.review.suspects == review.suspects { last.since } else { now };
        let is_open = review.holds.iter().any(|it| matches!(it.reason, Reason::Open(_)));
        let pause =
            (now.since(since) / 2).clamp(RETRY_MIN, if is_open { RETRY_MIN } else { RETRY_MAX });
        let retry = review.may_succeed.then(|| now.after(pause));
        *last = LastReview { review: Arc::new(review), problems, since, retry };
        self.notes = self.state.notes(world.wall().millis())?;
        self.restrictions = Restrictions::load(self.state)?;
        Ok(())
    }

    /// `asked` has the ledgers that need not be borrowed again.
    async fn joint_pass(
        &mut self,
        loans: &[Loan],
        asked: &BTreeSet<String>,
        plan: &mut JointPlan,
    ) -> Result<Next, Failure> {
        let (engine, silent) = (self.engine, self.engine.without_listener());
        let now = engine.world.wall().millis();
        let idle = |it: &Loan| RunningTransfers::in_foreground(silent.clone(), &it.state);
        let mut transfers = Vec::from_iter(loans.iter().map(idle));
        let _anchors = Vec::from_iter(loans.iter().map(Loan::anchor));
        let own = (engine, self.pair, self.state, &mut *self.transfers);
        let others = loans.iter().zip(&mut transfers);
        let others = others.map(|(it, transfers)| (&silent, &it.pair, &it.state, transfers));
        let (mut runs, mut members) = (Vec::new(), Vec::new());
        for (engine, pair, state, transfers) in Vec::from_iter([own].into_iter().chain(others)) {
            let capabilities = capabilities(pair, state, false)?.0;
            let run = Run::new(engine, pair, state, transfers, capabilities)?;
            let mut run = Run { is_joint: true, ..run };
            match Box::pin(run.catch_up()).await {
                Ok(false) => runs.push(run),
                Ok(true) => return Ok(Next::Pass),
                Err(failure) => return give_up(failure, runs.len(), state.ledger().name()),
            }
        }
        complete_handovers(&mut runs, now)?;
        for run in runs {
            let name = run.state.ledger().name();
            match Box::pin(run.into_member()).await {
                Ok(member) => members.push(member),
                Err(failure) => return give_up(failure, members.len(), name),
            }
        }
        plan.suspects.clone_from(&members[0].found.nominations.suspects);
        let involved = members.iter().flat_map(|it| &it.found.nominations.suspects).map(|it| &it.0);
        let more = BTreeSet::from_iter(involved.filter(|it| !asked.contains(*it)).cloned());
        if !more.is_empty() {
            return Ok(Next::Borrow(more));
        }
        if let Some(name) = members::overlapping(&members) {
            return Ok(Next::Return(name));
        }
        if !members::is_consistent(&members)? || restore_returned(&mut members, plan).await? {
            return Ok(Next::Pass);
        }
        let review =
            Box::pin(steps::advance(members, (&mut self.questions, &self.readers), plan)).await?;
        Ok(review.map_or(Next::Pass, Next::End))
    }
}

/// Leaves out a borrowed folder whose share is gone. After any other failure, its items wait.
fn give_up(failure: Failure, member: usize, name: String) -> Result<Next, Failure> {
    if member == 0 || failure.exit == Exit::Unavailable || failure.is_disk_full() {
        return Err(failure);
    }
    tracing::debug!(reason = failure.line(), name, "cannot plan with another folder");
    let is_gone = matches!(failure.exit, Exit::NotFound | Exit::NotAllowed)
        || matches!(*failure.cause, failure::Cause::RemoteChanged);
    Ok(if is_gone { Next::Return(name) } else { Next::Postpone })
}

impl<'a> Run<'a> {
    async fn into_member(mut self) -> Result<Member<'a>, Failure> {
        let Self { engine, pair, state, capabilities, .. } = self;
        let window = self.since.map(|since| since..=engine.world.wall().millis());
        let (mut round, comparison) =
            round::first(engine, pair, state, window, capabilities, usize::MAX, false).await?;
        pair.memory.replace_index(Some(comparison.index));
        state.check_anchor()?;
        let seen = self.observe(&mut round, false)?;
        let found = self.inquire(&mut round).await?;
        Ok(Member { run: self, round, found, seen })
    }
}

/// Restores what has come back after its deletion was synced. Returns whether there was any.
async fn restore_returned(
    members: &mut [Member<'_>],
    plan: &mut JointPlan,
) -> Result<bool, Failure> {
    let mut by_source = BTreeMap::<_, Vec<_>>::new();
    for Member { found, round, .. } in &*members {
        for (path, trace) in found.deleted() {
            if !round.trees.base.contains_key(path) && plan.attempts.try_restore(trace.id()) {
                by_source.entry(trace.source.clone()).or_default().push(trace.clone());
            }
        }
    }
    let mut has_restored = false;
    // In a stopped folder, nothing would delete again what has not come back.
    for Member { run, .. } in members.iter_mut().filter(|it| !it.run.pair.memory.is_stopped) {
        if let Some(traces) = by_source.get(&run.state.ledger().name()) {
            has_restored |= returns::restore(run.engine, run.pair, run.state, traces).await?;
        }
    }
    Ok(has_restored)
}

/// Passes on the base entries of the items that have moved.
fn complete_handovers(runs: &mut [Run<'_>], now: i64) -> Result<(), StateError> {
    for from in 0..runs.len() {
        let open = handover::load(runs[from].state)?;
        for to in (0..runs.len()).take_while(|_| !open.is_empty()) {
            let (name, mut moved) = (runs[to].state.ledger().name(), BTreeMap::new());
            // A crash may have come between the two commits.
            let (view, mut passed) = (
                runs[to].state.view()?,
                runs[to].state.ledger().synced(open.iter().map(|it| &*it.id))?,
            );
            passed.retain(|id, row| {
                from != to && matches!(view.base(&row.path), Ok(Some(it)) if it.id() == id)
            });
            for it in open.iter().filter(|it| it.destination == name) {
                if passed.contains_key(&it.id) || it.has_moved(runs[to].state)? {
                    moved.insert(&it.id, it);
                }
            }
            let (mut added, mut removed) = (Vec::new(), Vec::new());
            for it in moved.values() {
                let found = it.edits(runs[from].state, (runs[to].pair, runs[to].state))?;
                let Some((path, edits)) = found else { continue };
                pass_restrictions(runs, [from, to], it, &path)?;
                added.extend(edits.into_iter().filter(|_| !passed.contains_key(&it.id)));
                removed.push(Edit::Forget { path });
            }
            if let Some(mut access) = runs[to].state.write_access()?.filter(|_| !added.is_empty()) {
                moved.keys().for_each(|id| access.add(id, Recheck::Released));
                added.push(Edit::WriteAccess(access));
            }
            if from == to {
                added.append(&mut removed);
            } else if !added.is_empty() {
                for (id, item) in BTreeMap::clone(&runs[from].notes.moved) {
                    runs[to].notes.moved.insert(id, item);
                }
            }
            for (at, edits) in [(to, added), (from, removed)] {
                runs[at].state.write(&[edits, Edit::notes(&mut runs[at].notes)].concat())?;
            }
            let is_open = |it: &Handover| {
                it.destination != name || !moved.contains_key(&it.id) && it.is_pending(now)
            };
            handover::edit(runs[from].state, |open| open.retain(is_open))?;
        }
    }
    Ok(())
}

/// Lets both folders trace the restricted content at a path of the source's base: a backup of it
/// may stay behind, and what the server no longer has may be uploaded as a new item.
fn pass_restrictions(
    runs: &mut [Run<'_>],
    [from, to]: [usize; 2],
    handover: &Handover,
    path: &str,
) -> Result<(), StateError> {
    let (old, new) = (runs[from].state.view()?, runs[to].state.view()?);
    let mut base = BTreeMap::new();
    for at in chain(path) {
        base.extend(old.base(at)?.map(|it| (at.to_owned(), it)));
    }
    if !runs[from].notes.marks.is_empty() {
        base.extend(old.base_subtree(path)?);
    }
    let has_arrived = |id: &str| matches!(new.nodes.get(id), Ok(Some(_)));
    let passed =
        runs[from].notes.hand_over(&base, (path, &handover.id, handover.inode), has_arrived);
    runs[to].notes.receive(&passed);
    Ok(())
}
