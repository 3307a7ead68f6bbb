//! The searches that wait for the index, each with the keys that it still lacks.
//!
//! A key is done when it is no longer pending. A file that keeps changing is always pending, so a
//! key is also done when a commit holds a name and a text that were read after the wait began.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use api_search::SearchError;
use api_search_index::Key;
use node_base::{TenantId, UserId};
use roaring::RoaringBitmap;
use tokio::sync::{Notify, oneshot};

use crate::resources::lock;

/// The searches that may wait at once on a node, and for one user.
const WAITERS_MAX: usize = 512;
const WAITERS_PER_USER_MAX: usize = 128;

/// Orders the start of a wait and the start of a piece of indexing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub(crate) struct Tick(u64);

/// What one search waits for.
#[derive(Default)]
pub(crate) struct Lacking {
    pub(crate) keywords: RoaringBitmap,
    pub(crate) vectors: RoaringBitmap,
    /// The file that the search names. It is awaited even if it is stalled.
    pub(crate) file: Option<Key>,
    /// Nothing is known of `vectors` until the embedding task has seen the tenant's plan.
    pub(crate) needs_plan: bool,
}

/// The keys of a tenant that are not indexed yet.
#[derive(Clone, Copy)]
pub(crate) struct Progress<'a> {
    pub(crate) keywords: &'a RoaringBitmap,
    pub(crate) vectors: &'a RoaringBitmap,
    /// Those whose extraction keeps failing.
    pub(crate) stalled: &'a RoaringBitmap,
}

impl Lacking {
    fn count(&self) -> u64 {
        self.keywords.union_len(&self.vectors)
    }

    fn update(&mut self, progress: Progress<'_>) {
        let mut skipped = progress.stalled.clone();
        if let Some(file) = self.file {
            skipped.remove(file);
        }
        self.keywords = (&self.keywords & progress.keywords) - &skipped;
        if !self.needs_plan {
            let pending = (&self.vectors & progress.keywords) | (&self.vectors & progress.vectors);
            self.vectors = pending - skipped;
        }
    }
}

struct Waiter {
    tenant: TenantId,
    user: UserId,
    lacking: Lacking,
    /// The keys whose latest written name, and text, were read after the wait began.
    fresh: [RoaringBitmap; 2],
    done: oneshot::Sender<()>,
}

/// A part of an item in the keyword index.
#[derive(Clone, Copy)]
pub(crate) enum Part {
    Name,
    Text,
}

#[derive(Default)]
struct State {
    waiters: BTreeMap<Tick, Waiter>,
    next: Tick,
    is_closed: bool,
}

impl State {
    fn of(&mut self, tenant: TenantId) -> impl Iterator<Item = (&Tick, &mut Waiter)> {
        self.waiters.iter_mut().filter(move |(_, waiter)| waiter.tenant == tenant)
    }

    fn release_finished(&mut self) {
        for (_, waiter) in self.waiters.extract_if(.., |_, waiter| waiter.lacking.count() == 0) {
            let _ = waiter.done.send(());
        }
    }
}

/// Its lock is taken after that of a tenant's state, never before.
#[derive(Default)]
pub(crate) struct Waiters {
    state: Mutex<State>,
    /// Wakes the lane that indexes and commits awaited items.
    pub(crate) keyword_work: Notify,
    /// Wakes a lane that extracts awaited files.
    pub(crate) slow_work: Notify,
}

/// A wait. Dropping it ends the wait.
pub(crate) struct Ticket {
    waiters: Arc<Waiters>,
    id: Tick,
    /// Fails if the index is closed first.
    pub(crate) done: oneshot::Receiver<()>,
}

impl Ticket {
    /// Returns how many items are not indexed yet.
    pub(crate) fn lacking(&self) -> u64 {
        lock(&self.waiters.state).waiters.get(&self.id).map_or(0, |it| it.lacking.count())
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        lock(&self.waiters.state).waiters.remove(&self.id);
    }
}

/// The error of a wait on an index that has stopped.
pub(crate) fn stopped() -> SearchError {
    SearchError::Unavailable("indexing has stopped".to_owned())
}

impl Waiters {
    /// Begins a wait, unless nothing is lacking. The caller holds the lock of the tenant's state.
    pub(crate) fn register(
        self: &Arc<Self>,
        (tenant, user): (TenantId, UserId),
        mut lacking: Lacking,
        progress: Progress<'_>,
    ) -> Result<Option<Ticket>, SearchError> {
        lacking.update(progress);
        if lacking.count() == 0 {
            return Ok(None);
        }
        let mut state = lock(&self.state);
        if state.is_closed {
            return Err(stopped());
        }
        if state.of(tenant).filter(|(_, it)| it.user == user).count() >= WAITERS_PER_USER_MAX {
            return Err(SearchError::UserWaits { limit: WAITERS_PER_USER_MAX });
        }
        if state.waiters.len() >= WAITERS_MAX {
            return Err(SearchError::NodeWaits { limit: WAITERS_MAX });
        }
        let (id, (sender, done)) = (state.next, oneshot::channel());
        state.next = Tick(id.0 + 1);
        let fresh = Default::default();
        state.waiters.insert(id, Waiter { tenant, user, lacking, fresh, done: sender });
        self.keyword_work.notify_one();
        self.slow_work.notify_one();
        Ok(Some(Ticket { waiters: Arc::clone(self), id, done }))
    }

    /// Returns a tick that is above that of every wait so far. Take it before reading metadata.
    pub(crate) fn tick(&self) -> Tick {
        lock(&self.state).next
    }

    /// Returns the tenants in which a search waits, each once.
    pub(crate) fn tenants(&self) -> Vec<TenantId> {
        let mut tenants: Vec<_> = lock(&self.state).waiters.values().map(|it| it.tenant).collect();
        tenants.sort_unstable();
        tenants.dedup();
        tenants
    }

    /// Returns up to `count` awaited keys among `candidates`. Searches that lack few come first.
    pub(crate) fn awaited(
        &self,
        tenant: TenantId,
        candidates: &RoaringBitmap,
        count: usize,
    ) -> RoaringBitmap {
        let mut state = lock(&self.state);
        let mut lacking: Vec<&Lacking> = state.of(tenant).map(|(_, it)| &it.lacking).collect();
        lacking.sort_by_cached_key(|it| it.count());
        let mut keys = RoaringBitmap::new();
        for it in lacking {
            let found = ((&it.keywords & candidates) | (&it.vectors & candidates)) - &keys;
            let room = count.saturating_sub(keys.len() as usize);
            keys.extend(found.iter().take(room));
        }
        keys
    }

    /// Notes that a part of these items was written from metadata that was read at `read_at`.
    /// Runs on the writer thread.
    pub(crate) fn wrote(&self, tenant: TenantId, part: Part, keys: &RoaringBitmap, read_at: Tick) {
        for (id, waiter) in lock(&self.state).of(tenant) {
            let fresh = &mut waiter.fresh[part as usize];
            if *id < read_at {
                *fresh |= keys & &waiter.lacking.keywords;
            } else {
                *fresh -= keys;
            }
            self.keyword_work.notify_one();
            self.slow_work.notify_one();
        }
    }

    /// Returns whether a commit would bring a search forward. `written` has the uncommitted keys.
    pub(crate) fn needs_commit(&self, tenant: TenantId, written: &RoaringBitmap) -> bool {
        lock(&self.state).of(tenant).any(|(_, waiter)| {
            let Waiter { lacking, fresh: [names, texts], .. } = &*waiter;
            !names.is_disjoint(texts)
                || !lacking.keywords.is_disjoint(written)
                || !lacking.vectors.is_disjoint(written)
        })
    }

    /// Notes that everything written so far is committed. Runs on the writer thread.
    pub(crate) fn committed(&self) {
        let mut state = lock(&self.state);
        for waiter in state.waiters.values_mut() {
            let done = &waiter.fresh[0] & &waiter.fresh[1];
            waiter.lacking.keywords -= &done;
            waiter.fresh.iter_mut().for_each(|keys| *keys -= &done);
            // The commit may have queued a key again.
            self.keyword_work.notify_one();
        }
        state.release_finished();
    }

    /// Ends the waits that lack nothing more. `planned_at` is given by the embedding task: when it
    /// read the plan that it follows. The caller holds the lock of the tenant's state.
    pub(crate) fn update(
        &self,
        tenant: TenantId,
        progress: Progress<'_>,
        planned_at: Option<Tick>,
    ) {
        let mut state = lock(&self.state);
        for (id, waiter) in state.of(tenant) {
            waiter.lacking.needs_plan &= planned_at.is_none_or(|at| at <= *id);
            waiter.lacking.update(progress);
        }
        state.release_finished();
    }

    /// Fails all waits, now and from now on.
    pub(crate) fn close(&self) {
        let mut state = lock(&self.state);
        state.is_closed = true;
        state.waiters.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::{
        Arc, Lacking, Part, Progress, RoaringBitmap, SearchError, TenantId, Ticket, UserId,
        WAITERS_MAX, WAITERS_PER_USER_MAX, Waiters,
    };

    fn tenant() -> TenantId {
        TenantId::from(1)
    }

    fn keys(keys: &[u32]) -> RoaringBitmap {
        keys.iter().collect()
    }

    /// Waits for the keywords of pending keys, the first of which is named as a file.
    fn wait(waiters: &Arc<Waiters>, user: u128, pending: &[u32]) -> Result<Ticket, SearchError> {
        let (file, pending, none) = (pending.first().copied(), keys(pending), keys(&[]));
        let lacking = Lacking { keywords: pending.clone(), file, ..Lacking::default() };
        let progress = Progress { keywords: &pending, vectors: &none, stalled: &none };
        Ok(waiters.register((tenant(), UserId::from(user)), lacking, progress)?.unwrap())
    }

    #[test]
    fn a_file_that_stays_pending_is_done_by_a_commit_of_what_was_read_after_the_wait_began() {
        let waiters = Arc::<Waiters>::default();
        let before = waiters.tick();
        let mut ticket = wait(&waiters, 1, &[7]).unwrap();
        let after = waiters.tick();
        // The writes before each commit, and whether the wait is over.
        let steps = [
            (vec![(Part::Name, before), (Part::Text, before)], false),
            (vec![(Part::Text, after)], false),
            (vec![(Part::Text, before), (Part::Name, after)], false),
            (vec![(Part::Text, after)], true),
        ];
        for (writes, is_done) in steps {
            for (part, tick) in writes {
                waiters.wrote(tenant(), part, &keys(&[7]), tick);
            }
            assert!(ticket.done.try_recv().is_err());
            assert_eq!(waiters.needs_commit(tenant(), &keys(&[])), is_done);
            waiters.committed();
            assert_eq!(ticket.done.try_recv().is_ok(), is_done);
        }
    }

    #[test]
    fn a_stalled_file_holds_up_only_the_search_that_names_it() {
        let waiters = Arc::<Waiters>::default();
        let tickets = [[1, 2], [2, 1]].map(|pending| wait(&waiters, 1, &pending).unwrap());
        let (stalled, none) = (keys(&[2]), keys(&[]));
        let progress = Progress { keywords: &stalled, vectors: &none, stalled: &stalled };
        waiters.update(tenant(), progress, None);
        assert_eq!(tickets.map(|ticket| ticket.lacking()), [0, 1]);
    }

    #[test]
    fn a_small_wait_goes_before_a_large_one() {
        let waiters = Arc::<Waiters>::default();
        let _tickets = [&[1, 2, 3][..], &[9]].map(|pending| wait(&waiters, 1, pending).unwrap());
        assert_eq!(waiters.awaited(tenant(), &keys(&[2, 3, 8, 9]), 2), keys(&[2, 9]));
    }

    #[test]
    fn waits_are_limited_and_end_with_the_index() {
        let waiters = Arc::<Waiters>::default();
        let users = (0..WAITERS_MAX).map(|count| (count / WAITERS_PER_USER_MAX) as u128);
        let mut tickets: Vec<_> = users.map(|user| wait(&waiters, user, &[1]).unwrap()).collect();
        assert!(matches!(wait(&waiters, 0, &[1]), Err(SearchError::UserWaits { .. })));
        assert!(matches!(wait(&waiters, 99, &[1]), Err(SearchError::NodeWaits { .. })));
        tickets.pop();
        let last = wait(&waiters, 99, &[1]).unwrap();
        waiters.close();
        assert_eq!(last.lacking(), 0);
        assert!(matches!(wait(&waiters, 99, &[1]), Err(SearchError::Unavailable(_))));
    }
}
