//! Reads the journal from the server, and sends a pass's changes there.

use std::collections::VecDeque;
use std::fmt::Display;

use api_client::{Call, CallError};
use api_sync_engine::transfer::engine::Engine;
use api_sync_engine::{Exit, Failure};
use api_types::v1::import::{JournalAction, JournalParts, JournalPartsQuery, WriteJournal};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use node_base::Duration;
use tokio::sync::Mutex;

use super::Journal;
use super::changes::{Changes, PART_BYTES, Reader};

/// The server lets another computer take over after a minute of silence.
const RENEWAL: Duration = Duration::from_secs(20);
/// A log with fewer parts is not worth replacing.
const PARTS_KEPT: u64 = 64;

/// A pass's right to write the journal of one source.
#[derive(Clone)]
pub(crate) struct Lease {
    pub(crate) engine: Engine,
    id: String,
    writer: String,
}

pub(crate) fn journal_id(source: &str) -> String {
    node_base::sha256(source.as_bytes()).to_string()
}

fn explain(error: CallError) -> Failure {
    if error.is_unknown_route() {
        return Failure::new(Exit::Failed, "this server is too old to keep an import's journal")
            .hint("upgrade it, or use the client of its release");
    }
    let is_taken = error.status() == Some(422) && error.to_string().contains("another computer");
    let failure = Failure::from(error);
    // The pass must end, like one that has lost the server.
    Failure { exit: if is_taken { Exit::Unavailable } else { failure.exit }, ..failure }
}

fn unreadable(cause: impl Display) -> Failure {
    Failure::new(Exit::Failed, format!("cannot read the journal on the server: {cause}"))
}

impl Lease {
    pub(crate) fn new(engine: &Engine, source: &str, writer: String) -> Self {
        Self { engine: engine.clone(), id: journal_id(source), writer }
    }

    async fn send(&self, action: JournalAction, mut step: WriteJournal) -> Result<(), Failure> {
        (step.action, step.writer) = (action, self.writer.clone());
        let call = Call::post(&["admin", "import", "journals", &self.id]).json(&step)?;
        // Each step can be repeated.
        self.engine.client.tell(call.unkeyed()).await.map_err(explain)
    }

    pub(crate) async fn claim(&self, name: &str) -> Result<(), Failure> {
        let mut step = WriteJournal::default();
        name.clone_into(&mut step.name);
        self.send(JournalAction::Claim, step).await
    }

    pub(crate) async fn release(&self) -> Result<(), Failure> {
        self.send(JournalAction::Release, WriteJournal::default()).await
    }

    /// Returns only if the server refuses a renewal. The pass's own requests report an outage.
    pub(crate) async fn keep(&self) -> Failure {
        loop {
            self.engine.world.sleep(RENEWAL).await;
            match self.send(JournalAction::Renew, WriteJournal::default()).await {
                Err(failure) if failure.status == Some(422) => return failure,
                _ => {}
            }
        }
    }

    async fn parts(&self, from: Option<u64>) -> Result<JournalParts, Failure> {
        let mut query = JournalPartsQuery::default();
        query.from = from;
        let call = Call::get(&["admin", "import", "journals", &self.id, "parts"]).query(&query);
        self.engine.client.ask(call).await.map_err(explain)
    }
}

/// The journal on the server, as a pass extends it.
pub(crate) struct ServerCopy {
    lease: Lease,
    log: Mutex<Log>,
}

#[derive(Default)]
struct Log {
    first: u64,
    /// The number of the next part.
    next: u64,
    /// The size of its rows, with those that were replaced since.
    bytes: u64,
    /// A request that fails or is cancelled leaves its part here, for the next commit.
    unsent: VecDeque<WriteJournal>,
}

impl Log {
    /// With `replaces_all`, the last of these parts completes a change.
    fn queue(&mut self, parts: Vec<Vec<u8>>, replaces_all: Option<bool>) {
        let count = parts.len();
        for (at, data) in parts.into_iter().enumerate() {
            let mut step = WriteJournal::default();
            (step.number, step.data) = (self.next, STANDARD.encode(data));
            step.is_last = replaces_all.is_some() && at + 1 == count;
            step.replaces_all = step.is_last && replaces_all == Some(true);
            self.unsent.push_back(step);
            self.next += 1;
        }
    }

    async fn send(&mut self, lease: &Lease) -> Result<(), Failure> {
        while let Some(step) = self.unsent.front() {
            lease.send(JournalAction::Append, step.clone()).await?;
            self.unsent.pop_front();
        }
        Ok(())
    }
}

impl ServerCopy {
    pub(crate) fn new(lease: Lease) -> Self {
        Self { lease, log: Mutex::default() }
    }

    /// Replaces the local rows with the server's. Returns `false`, and leaves them, if it has none.
    pub(crate) async fn load(&self, journal: &Journal) -> Result<bool, Failure> {
        let (mut page, mut reader) = (self.lease.parts(None).await?, Reader::default());
        let (first, end, mut next) = (page.first, page.end, page.first);
        if first < end {
            journal.clear()?;
        }
        while next < end {
            if page.first != first || page.parts.is_empty() {
                return Err(unreadable("another pass has just replaced it; try again"));
            }
            for part in page.parts.iter().take(usize::try_from(end - next).unwrap_or(usize::MAX)) {
                reader.push(&STANDARD.decode(part).map_err(unreadable)?).map_err(unreadable)?;
                while let Some(row) = reader.row() {
                    journal.write(row)?;
                }
                next += 1;
            }
            if next < end {
                page = self.lease.parts(Some(next)).await?;
            }
        }
        if !reader.is_at_end() {
            return Err(unreadable("it ends within a row"));
        }
        *self.log.lock().await = Log { first, next, bytes: reader.bytes, ..Log::default() };
        Ok(first < end)
    }

    /// Has the journal collect its writes from now on, for [`Self::commit`].
    pub(crate) fn follow(journal: &Journal) {
        *journal.changes() = Some(Changes::default());
    }

    /// Returns when the server has all writes so far.
    pub(crate) async fn commit(&self, journal: &Journal) -> Result<(), Failure> {
        let mut log = self.log.lock().await;
        let Some(changes) = journal.changes().as_mut().map(std::mem::take) else { return Ok(()) };
        log.bytes += changes.bytes;
        log.queue(changes.finish().map_err(|error| journal.failure(error))?, Some(false));
        log.send(&self.lease).await
    }

    /// Replaces the server's log with the present rows. Nothing may write meanwhile.
    pub(crate) async fn replace(&self, journal: &Journal) -> Result<(), Failure> {
        let (mut log, mut changes) = (self.log.lock().await, Changes::default());
        let (first, mut after) = (log.next, Vec::new());
        while let Some(last) = journal.copy_page(&after, &mut changes)? {
            log.queue(std::mem::take(&mut changes.parts), None);
            log.send(&self.lease).await?;
            after = last;
        }
        (log.first, log.bytes) = (first, changes.bytes);
        log.queue(changes.finish().map_err(|error| journal.failure(error))?, Some(true));
        log.send(&self.lease).await
    }

    /// Replaces the log if most of it is outdated, or it has many small parts.
    pub(crate) async fn compact(&self, journal: &Journal) -> Result<(), Failure> {
        let log = self.log.lock().await;
        let (parts, bytes) = (log.next - log.first, log.bytes);
        drop(log);
        if parts <= PARTS_KEPT {
            return Ok(());
        }
        let live =
            journal.with_rows(|rows| redb::ReadableTableMetadata::stats(rows))?.stored_bytes();
        let needed = live / PART_BYTES as u64;
        if bytes > 3 * live || parts > PARTS_KEPT + 8 * needed {
            self.replace(journal).await
        } else {
            Ok(())
        }
    }
}
