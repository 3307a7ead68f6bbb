//! Makes a search wait until the index holds a write, and until its text may be delivered.

use std::collections::BTreeSet;
use std::sync::Arc;

use api_ops::meta::Refusal;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::catalog::Filter;
use api_ops::meta::query::feed::{self, CursorReach};
use api_ops::meta::query::{Denied, antivirus, item, vectorization};
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::item::ItemId;
use api_ops::{Call, Consistency, OpError};
use api_search::{Query, SearchError, Wait};
use node_base::{Duration, FileId, TenantId};
use roaring::RoaringBitmap;

use crate::engine::Engine;
use crate::query::{Scope, again};
use crate::tenant::TenantState;
use crate::waiters::{Lacking, Ticket, stopped};

/// How often a waiting search asks whether the vector store has emptied its queue.
const QUEUE_POLL_EVERY: Duration = Duration::from_millis(250);

impl Engine {
    /// Waits as the query asks. OCR can take minutes, so this only returns the number of awaited
    /// files that still need it, or whose virus scan has outlasted the wait. They are counted
    /// before the query runs, so that none is missing from both the count and the results.
    pub(crate) async fn wait(
        self: &Arc<Self>,
        call: &Call,
        query: &Query,
        uses_vectors: bool,
    ) -> Result<u64, SearchError> {
        let Some(wait) = query.wait.clone() else { return Ok(0) };
        let ops = &self.shared.contents.ops;
        let end = ops.world.now().after(wait.limit);
        let files = Box::pin(self.wait_for_index(call, query, wait.clone(), uses_vectors)).await?;
        let unscanned = match files.is_empty() {
            true => Vec::new(),
            false => Box::pin(ops.wait_for_verdicts(call, files, wait.file, end)).await?,
        };
        let filter = query.filter.clone();
        let count =
            move |scope: &Scope<'_>| scope.count_scans(&wait, &filter, &unscanned, uses_vectors);
        Box::pin(self.scoped(&again(call), &query.filter.indexed_part(), count)).await
    }

    /// Returns when the keyword index, and the vectors if they are used, hold what the query waits
    /// for. It holds no snapshot, lock or query slot meanwhile. Returns the awaited files that may
    /// need a virus scan.
    async fn wait_for_index(
        self: &Arc<Self>,
        call: &Call,
        query: &Query,
        wait: Wait,
        uses_vectors: bool,
    ) -> Result<BTreeSet<FileId>, SearchError> {
        // A stale snapshot may lack the write.
        let call = Call { consistency: Consistency::Linearizable, ..call.clone() };
        let (limit, filter) = (wait.limit, query.filter.clone());
        let begin = move |scope: &Scope<'_>| {
            let ticket = scope.begin_wait(&wait, &filter, uses_vectors)?;
            Ok((ticket, scope.files_needing_verdicts(&wait, &filter)?))
        };
        let (ticket, files) = self.scoped(&call, &query.filter.indexed_part(), begin).await?;
        let world = &self.shared.contents.ops.world;
        let started = world.now();
        if let Some(mut ticket) = ticket {
            let outcome = world.within(limit, &mut ticket.done).await;
            let Ok(done) = outcome else {
                return Err(SearchError::IndexBehind { limit, items: ticket.lacking().max(1) });
            };
            done.map_err(|_| stopped())?;
        }
        while uses_vectors && Box::pin(self.has_queued_vectors(call.tenant())).await {
            let remaining = limit.saturating_sub(world.now().since(started));
            if remaining.is_zero() {
                return Err(SearchError::IndexBehind { limit, items: 1 });
            }
            world.sleep(remaining.min(QUEUE_POLL_EVERY)).await;
        }
        Ok(files)
    }

    /// A failure ends the wait, so that hybrid search still falls back on keywords during an
    /// outage, and a key that may not read the queue can still search.
    async fn has_queued_vectors(&self, tenant: TenantId) -> bool {
        let tenant = self.tenant(tenant);
        let ask = move || {
            let state = tenant.state.blocking_read();
            let collections = state.vectors.collections.values();
            let indexes: Vec<_> = collections.map(|it| Arc::clone(&it.index)).collect();
            drop(state);
            indexes.iter().any(|index| {
                index.has_queued_vectors().unwrap_or_else(|error| {
                    tracing::warn!(%error, "a search cannot wait for the vector store's queue");
                    false
                })
            })
        };
        self.shared.contents.ops.world.blocking(ask).await
    }
}

fn search_error(denied: Denied) -> SearchError {
    match denied {
        Denied::Refused(Refusal::Invalid { reason, .. }) => {
            OpError::Refused(Refusal::invalid("wait_for_cursor", reason)).into()
        }
        Denied::Refused(refusal) => OpError::Refused(refusal).into(),
        Denied::Failed(error) => error.into(),
    }
}

impl Scope<'_> {
    fn begin_wait(
        &self,
        wait: &Wait,
        filter: &Filter,
        uses_vectors: bool,
    ) -> Result<Option<Ticket>, SearchError> {
        let file = wait.file.map(|file| self.awaited_file(file)).transpose()?.flatten();
        let reach = wait.cursor.as_ref().map(|it| feed::cursor_reach(self.tables, self.viewer, it));
        let reach = reach.transpose().map_err(search_error)?;
        let plan = vectorization::plan(self.tables, self.tenant.id)?.filter(|_| uses_vectors);
        let state = self.tenant.state.blocking_read();
        let needs_plan = plan.is_some() && plan != state.vectors.plan;
        let mut keys = match reach {
            None => RoaringBitmap::new(),
            Some(reach) if needs_plan => covered(&state, (*self.keys).clone(), reach, filter),
            Some(reach) => {
                let mut pending = &*self.keys & &state.pending;
                if plan.is_some() {
                    pending |= &*self.keys & &state.vectors.pending;
                }
                covered(&state, pending, reach, filter)
            }
        };
        let file = file.and_then(|file| state.catalog.key(file));
        keys.extend(file);
        let vectors = if plan.is_some() { keys.clone() } else { RoaringBitmap::new() };
        let lacking = Lacking { keywords: keys, vectors, file, needs_plan };
        let caller = (self.tenant.id, self.viewer.user());
        let ticket = self.engine.waiters.register(caller, lacking, state.progress())?;
        if ticket.is_some() && plan.is_some() {
            self.engine.wake_vectors(&self.tenant);
        }
        Ok(ticket)
    }

    /// Returns the awaited files in the scope that may be withheld until their virus scan.
    /// The scanner's queue has no positions in the feed, so a cursor covers all of it.
    fn files_needing_verdicts(
        &self,
        wait: &Wait,
        filter: &Filter,
    ) -> Result<BTreeSet<FileId>, SearchError> {
        let mut files = BTreeSet::new();
        if !antivirus::is_enabled(self.tables)? {
            return Ok(files);
        }
        let reach = wait.cursor.as_ref().map(|it| feed::cursor_reach(self.tables, self.viewer, it));
        let reach = reach.transpose().map_err(search_error)?;
        if reach.is_some() {
            files = antivirus::newly_queued(self.tables, self.tenant.id)?;
        }
        let state = self.tenant.state.blocking_read();
        let key_of = |file: &FileId| file_key(&state, *file).filter(|key| self.keys.contains(*key));
        if let Some(reach) = reach {
            let keys = covered(&state, files.iter().filter_map(key_of).collect(), reach, filter);
            files.retain(|file| key_of(file).is_some_and(|key| keys.contains(key)));
        }
        files.extend(wait.file.filter(|file| key_of(file).is_some()));
        Ok(files)
    }

    /// Counts the awaited files in the scope whose text from OCR is not searchable yet, together
    /// with those that are `unscanned` for viruses.
    fn count_scans(
        &self,
        wait: &Wait,
        filter: &Filter,
        unscanned: &[FileId],
        uses_vectors: bool,
    ) -> Result<u64, SearchError> {
        let reach = wait.cursor.as_ref().map(|it| feed::cursor_reach(self.tables, self.viewer, it));
        let reach = reach.transpose().map_err(search_error)?;
        let state = self.tenant.state.blocking_read();
        let mut scans = state.pending_scans(&self.engine.shared.ocr);
        // OCR may have finished since the wait ended.
        scans |= &state.reread & &state.pending;
        if uses_vectors {
            scans |= &state.reread & &state.vectors.pending;
        }
        scans &= &*self.keys;
        let file = wait.file.and_then(|file| file_key(&state, file));
        let file = file.filter(|key| scans.contains(*key));
        let mut keys = reach.map(|reach| covered(&state, scans, reach, filter)).unwrap_or_default();
        keys.extend(file);
        keys.extend(unscanned.iter().filter_map(|file| file_key(&state, *file)));
        Ok(keys.len())
    }

    /// Returns `None` for a file in the trash, which no search finds any more.
    fn awaited_file(&self, file: FileId) -> Result<Option<Target>, SearchError> {
        let id = ItemId::File(file);
        match item::get(self.tables, self.viewer, id) {
            Ok(_) => Ok(Some(Target::Item(id))),
            Err(Denied::Refused(Refusal::Trashed)) => Ok(None),
            Err(Denied::Refused(_)) => {
                Err(OpError::Refused(Refusal::NotFound(ResourceKind::File)).into())
            }
            Err(Denied::Failed(error)) => Err(error.into()),
        }
    }
}

fn file_key(state: &TenantState, file: FileId) -> Option<u32> {
    state.catalog.key(Target::Item(ItemId::File(file)))
}

/// Returns those of `keys` that pass a filter, and whose work began with a change up to a cursor.
fn covered(
    state: &TenantState,
    mut keys: RoaringBitmap,
    reach: CursorReach,
    filter: &Filter,
) -> RoaringBitmap {
    if let Some(share) = reach.share {
        let share = state.catalog.key(Target::Share(share));
        keys &= share.map(|share| state.catalog.descendants(share)).unwrap_or_default();
    }
    let (mut since, mut test) = (state.pending_since.cursor(), state.catalog.entry_test(filter));
    let is_covered = |key: &u32| {
        since(*key).is_none_or(|sequence| sequence <= reach.sequence)
            && test.as_mut().is_none_or(|test| test(*key))
    };
    keys.iter().filter(is_covered).collect()
}
