//! The files that fill the cluster, and the user who works beside every step.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use crate::failure::Failure;

use super::super::super::data::Bytes;
use super::super::super::files::{self, text};
use super::super::super::http::Connection;
use super::super::load;

const BATCH_FILES: u64 = 1_000;
/// Enough for a node to parse one batch while it applies another.
const CONNECTIONS: usize = 3;
/// How often a batch is sent before the upload fails.
const ATTEMPTS: u32 = 5;
const SAMPLES: u64 = 200;
/// The other user's pause after each round of requests.
const PAUSE: Duration = Duration::from_millis(200);
/// A write that a killed leader did not confirm gets 503. Later errors are not part of a failover.
const FAILOVER_MAX: Duration = Duration::from_secs(10);
/// A step prints this many of the other user's errors.
const PRINTED_ERRORS_MAX: u64 = 5;

/// All files share these words, which keeps the search index small beside the metadata.
const TEXT: &str = "The delivery arrived on time and complete. We checked it, stored it, and sent \
                    the invoice back.\n";

/// Returns a path and 130 bytes of text that no other file has. A folder has a hundred files.
fn file(owner: &str, number: u64) -> (String, String) {
    let path = format!("{}/{}/{number:07}.txt", number / 10_000, number / 100 % 100);
    let content = format!("Report {number:07} of the {owner} team. {TEXT}");
    (path, content)
}

/// A user and their personal share.
#[derive(Clone)]
pub(super) struct Account {
    /// Part of every file's content.
    name: &'static str,
    pub(super) token: String,
    share: String,
}

impl Account {
    pub(super) fn open(name: &'static str, url: &str, token: String) -> Result<Self, Failure> {
        let shares = Connection::open(url, &token)?.get("/api/v1/shares")?;
        Ok(Self { name, share: text(&shares, "/shares/0/id")?, token })
    }

    /// Uploads `count` files, with the connections spread over `urls`.
    pub(super) fn fill(&self, urls: &[String], count: u64) -> Result<(), Failure> {
        let connect = |url| Connection::open(url, &self.token);
        let connections = urls.iter().cycle().take(CONNECTIONS).map(|url| connect(url));
        let mut connections = connections.collect::<Result<Vec<_>, _>>()?;
        let sent = AtomicU64::new(0);
        let batches = count.div_ceil(BATCH_FILES);
        let upload = |connection: &mut Connection, batch: u64| {
            let numbers = batch * BATCH_FILES..count.min((batch + 1) * BATCH_FILES);
            self.upload(connection, numbers.collect())?;
            let sent = sent.fetch_add(1, Ordering::Relaxed) + 1;
            if sent.is_multiple_of(500) && sent < batches {
                println!("  {} files are uploaded", sent * BATCH_FILES);
            }
            Ok(())
        };
        load::rate(&mut connections, batches, upload).map(drop)
    }

    /// After an error, sends the files again that the server does not have.
    fn upload(&self, connection: &mut Connection, mut numbers: Vec<u64>) -> Result<(), Failure> {
        let mut attempt = 1;
        while !numbers.is_empty() {
            let batch: Vec<_> = numbers.iter().map(|number| file(self.name, *number)).collect();
            match files::create(connection, &self.share, &batch) {
                Err(failure) if attempt < ATTEMPTS => println!("  a batch is repeated: {failure}"),
                result => return result,
            }
            attempt += 1;
            std::thread::sleep(Duration::from_secs(1));
            *connection = Connection::open(connection.host(), &self.token)?;
            numbers.retain(|number| self.look_up(connection, *number).is_err());
        }
        Ok(())
    }

    /// Returns a file's id.
    fn look_up(&self, connection: &mut Connection, number: u64) -> Result<String, Failure> {
        let (path, _) = file(self.name, number);
        text(&connection.get(&format!("/api/v1/shares/{}/items?path=/{path}", self.share))?, "/id")
    }

    fn compare(&self, connection: &mut Connection, number: u64, id: &str) -> Result<(), Failure> {
        let from = format!("/api/v1/files/{id}/content");
        let body = connection.exchange("GET", &from, "")?.body;
        if body == file(self.name, number).1.as_bytes() {
            return Ok(());
        }
        let got = String::from_utf8_lossy(&body).into_owned();
        Err(Failure::Output { from, wanted: "the uploaded content", got })
    }

    /// Succeeds once the node at `url` has the metadata of a file.
    pub(super) fn find(&self, url: &str, number: u64) -> Result<(), Failure> {
        self.look_up(&mut Connection::open(url, &self.token)?, number).map(drop)
    }

    /// Downloads and compares files from the first to the last of `count`.
    pub(super) fn compare_samples(&self, url: &str, count: u64) -> Result<(), Failure> {
        let mut connection = Connection::open(url, &self.token)?;
        (0..SAMPLES).map(|sample| sample * (count - 1) / (SAMPLES - 1)).try_for_each(|number| {
            let id = self.look_up(&mut connection, number)?;
            self.compare(&mut connection, number, &id)
        })
    }
}

/// The other user's requests during one step.
#[derive(Clone, Copy, Default, Debug)]
pub(super) struct Requests {
    pub(super) count: u64,
    pub(super) failures: u64,
    pub(super) slowest: Duration,
    /// The kind of the slowest request, and when in the step it began.
    pub(super) slowest_was: (&'static str, Duration),
    /// After a node was killed: the time until a round succeeded. `slowest` omits that time.
    pub(super) failover: Option<Duration>,
    /// The requests that failed in that time, which `failures` omits.
    pub(super) failover_failures: u64,
    is_failing_over: bool,
}

impl Requests {
    fn record(&mut self, kind: &'static str, at: Duration, took: Duration) {
        self.count += 1;
        if !self.is_failing_over && took > self.slowest {
            (self.slowest, self.slowest_was) = (took, (kind, at));
        }
    }

    /// `at` is the time since the step began.
    fn end_round(&mut self, at: Duration, is_ok: bool) {
        if self.is_failing_over && !is_ok && at < FAILOVER_MAX {
            self.failover_failures += 1;
            return;
        }
        self.failures += u64::from(!is_ok);
        if std::mem::take(&mut self.is_failing_over) {
            self.failover = Some(at);
        }
    }
}

/// In each round, saves a file, and looks up and downloads an earlier one. No request is retried.
pub(super) struct OtherUser {
    account: Account,
    pub(super) url: String,
    attempted: u64,
    saved: Vec<u64>,
    random: Bytes,
}

impl OtherUser {
    pub(super) fn new(account: Account, url: String) -> Self {
        Self { account, url, attempted: 0, saved: Vec::new(), random: Bytes::seeded(1) }
    }

    /// Works for at least one round, and to the end of the failover if a node was just killed.
    pub(super) fn work_until(&mut self, is_done: &AtomicBool, is_failing_over: bool) -> Requests {
        let mut requests = Requests { is_failing_over, ..Requests::default() };
        let (mut connection, start) = (None, Instant::now());
        loop {
            let mut record =
                |kind, sent: Instant| requests.record(kind, sent - start, sent.elapsed());
            let result = self.work_once(&mut connection, &mut record);
            requests.end_round(start.elapsed(), result.is_ok());
            if let Err(failure) = result {
                if requests.failures + requests.failover_failures <= PRINTED_ERRORS_MAX {
                    println!("  the other user, after {:.1?}: {failure}", start.elapsed());
                }
                connection = None;
            }
            std::thread::park_timeout(PAUSE);
            if is_done.load(Ordering::Relaxed) && !requests.is_failing_over {
                return requests;
            }
        }
    }

    fn work_once(
        &mut self,
        connection: &mut Option<Connection>,
        record: &mut impl FnMut(&'static str, Instant),
    ) -> Result<(), Failure> {
        let Self { account, url, attempted, saved, random } = self;
        let connection = match connection {
            Some(open) => open,
            None => {
                let opened = timed("connect", record, || Connection::open(url, &account.token));
                connection.insert(opened?)
            }
        };
        *attempted += 1;
        let new = [file(account.name, *attempted)];
        timed("save", record, || files::create(connection, &account.share, &new))?;
        saved.push(*attempted);
        let number = saved[(random.next() % saved.len() as u64) as usize];
        let id = timed("lookup", record, || account.look_up(connection, number))?;
        timed("download", record, || account.compare(connection, number, &id))
    }
}

fn timed<T>(
    kind: &'static str,
    record: &mut impl FnMut(&'static str, Instant),
    request: impl FnOnce() -> T,
) -> T {
    let sent = Instant::now();
    let result = request();
    record(kind, sent);
    result
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn each_file_has_its_own_content_of_130_bytes() {
        let numbers = (0..1_000).chain(4_999_000..5_000_000);
        let files = numbers.flat_map(|number| ["owner", "other"].map(|name| file(name, number).1));
        let contents: BTreeSet<String> = files.collect();
        assert_eq!(contents.len(), 4_000);
        assert!(contents.iter().all(|content| content.len() == 130));
    }

    /// Each round is one request after a kill: its seconds, and whether it succeeds.
    fn after_kill(rounds: &[(u64, bool)]) -> Requests {
        let mut requests = Requests { is_failing_over: true, ..Requests::default() };
        let mut at = Duration::ZERO;
        for &(seconds, is_ok) in rounds {
            requests.record("save", at, Duration::from_secs(seconds));
            at += Duration::from_secs(seconds);
            requests.end_round(at, is_ok);
        }
        requests
    }

    #[test]
    fn a_failover_ends_with_the_first_round_that_succeeds() {
        let requests = after_kill(&[(1, false), (4, true), (3, true), (2, false)]);
        assert_eq!((requests.failover_failures, requests.failures, requests.count), (1, 1, 4));
        assert_eq!(requests.failover, Some(Duration::from_secs(5)));
        assert_eq!(requests.slowest, Duration::from_secs(3));
    }

    #[test]
    fn errors_count_once_a_failover_has_taken_too_long() {
        let requests = after_kill(&[(9, false), (1, false), (1, false)]);
        assert_eq!((requests.failover_failures, requests.failures), (1, 2));
    }
}
