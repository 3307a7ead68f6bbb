//! Separates failures that one text causes from outages of the provider.
//!
//! The error does not say which it is: llama.cpp responds to a long text with status 500, and a
//! text can also hang a server or crash it. So a failed request is compared with test texts. While
//! those succeed, the request is divided until its parts succeed or the bad text is found.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant, SystemTime};

use api_search_types::{EmbedError, Embeddings, Purpose};
use futures_util::future::BoxFuture;

use crate::hosted::{RequestOptions, is_refusal, sha256_hex};

/// A text that every model accepts.
pub(crate) const PROBE_TEXT: &str = "connection test";
/// A shorter text is not refused for its length.
const DIVISIBLE_BYTES_MIN: usize = 128;
/// How often a text must fail again, between test texts that succeed, before it is rejected.
const CONFIRMATIONS: u32 = 4;
/// The failed requests that are remembered.
const SUSPECTS_MAX: usize = 1_024;
/// After a failure, each text gets this long, plus a multiple of the time of a test text.
const TEXT_TIMEOUT_MIN: Duration = Duration::from_secs(15);
const TEXT_TIMEOUT_FACTOR: u32 = 20;

/// Sends one request, and returns a valid vector for each text.
pub(crate) type Sender<'a> =
    dyn Fn(&[&str], RequestOptions) -> BoxFuture<'a, Result<Embeddings, EmbedError>> + Sync + 'a;

/// A request that has failed.
#[derive(Clone)]
struct Suspect {
    error: EmbedError,
    confirmations: u32,
}

/// Failed requests by the digest of their texts. They outlast a call, so that the search for a text
/// that crashes the provider continues after each restart.
#[derive(Default)]
pub(crate) struct Suspects(Mutex<BTreeMap<String, Suspect>>);

impl Suspects {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, Suspect>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn insert(&self, digest: String, suspect: Suspect) {
        let mut suspects = self.lock();
        if suspects.len() >= SUSPECTS_MAX {
            suspects.clear();
        }
        suspects.insert(digest, suspect);
    }
}

enum Verdict {
    Embedded(Embeddings),
    /// The request fails although the provider works.
    Failed(EmbedError),
}

/// The requests for one batch.
pub(crate) struct Isolation<'a> {
    send: &'a Sender<'a>,
    suspects: &'a Suspects,
    purpose: Purpose,
    /// The longest time that a successful test text took.
    probe_time: Option<Duration>,
}

impl<'a> Isolation<'a> {
    pub(crate) fn new(send: &'a Sender<'a>, suspects: &'a Suspects, purpose: Purpose) -> Self {
        Self { send, suspects, purpose, probe_time: None }
    }

    /// Returns a vector for each text, which may not be normalised.
    pub(crate) async fn embed(mut self, batch: &[&str]) -> Result<Embeddings, EmbedError> {
        let mut all = Embeddings::default();
        let mut pending = vec![batch];
        while let Some(texts) = pending.pop() {
            if let [text] = texts {
                let result = self.embed_text(text).await;
                if batch.len() == 1 && result.as_ref().is_err_and(EmbedError::is_input_error) {
                    // The caller has found the text. A corrected provider may accept it later.
                    self.suspects.lock().clear();
                }
                all.append(result?);
            } else if let Verdict::Embedded(part) = self.attempt(texts).await? {
                all.append(part);
            } else {
                let (first, second) = texts.split_at(texts.len().div_ceil(2));
                pending.extend([second, first]);
            }
        }
        Ok(all)
    }

    /// Tokens are only estimated, so dense text can exceed the limit of a server that does not
    /// truncate. Halves a failing text until it is accepted, and averages the vectors by length.
    async fn embed_text(&mut self, text: &str) -> Result<Embeddings, EmbedError> {
        let mut pending = vec![text];
        let (mut sum, mut tokens) = (Vec::new(), 0_u64);
        while let Some(piece) = pending.pop() {
            match self.attempt(&[piece]).await? {
                Verdict::Embedded(part) if piece.len() == text.len() => return Ok(part),
                Verdict::Embedded(part) => {
                    let (vector, weight) = (part.vectors.concat(), piece.len() as f32);
                    sum.resize(vector.len(), 0.0);
                    sum.iter_mut().zip(vector).for_each(|(total, value)| *total += weight * value);
                    tokens = tokens.saturating_add(part.tokens);
                }
                Verdict::Failed(_) if piece.len() >= DIVISIBLE_BYTES_MIN => {
                    let (first, second) =
                        piece.split_at(piece.floor_char_boundary(piece.len() / 2));
                    let halves = [second.trim(), first.trim()];
                    pending.extend(halves.into_iter().filter(|half| !half.is_empty()));
                }
                Verdict::Failed(error) => return Err(rejection(error)),
            }
        }
        Ok(Embeddings { vectors: vec![sum], tokens })
    }

    /// Sends texts until they succeed or are known to cause the failure. An error is an outage.
    async fn attempt(&mut self, texts: &[&str]) -> Result<Verdict, EmbedError> {
        let digest = sha256_hex(texts.join("\0").as_bytes());
        loop {
            let suspect = self.suspects.lock().get(&digest).cloned();
            let mut confirmations = 0;
            if let Some(suspect) = suspect {
                if self.confirm(texts, &suspect).await? {
                    return Ok(Verdict::Failed(suspect.error));
                }
                confirmations = suspect.confirmations + 1;
            }
            let mut options = RequestOptions::default();
            // The last chance of a text has the full timeout and all retries.
            if let Some(time) = self.probe_time.filter(|_| confirmations < CONFIRMATIONS) {
                let each = TEXT_TIMEOUT_MIN + time * TEXT_TIMEOUT_FACTOR;
                options.timeout = options.timeout.min(each.mul_f64(texts.len() as f64));
                options.retries_failures = false;
            }
            match (self.send)(texts, options).await {
                Ok(embeddings) => {
                    self.suspects.lock().remove(&digest);
                    return Ok(Verdict::Embedded(embeddings));
                }
                Err(error) if self.may_depend_on_text(&error, texts.len()) => {
                    self.suspects.insert(digest.clone(), Suspect { error, confirmations });
                }
                Err(error) => return Err(error),
            }
        }
    }

    fn may_depend_on_text(&self, error: &EmbedError, text_count: usize) -> bool {
        match error {
            // A rate limit or low credit can admit a test text and refuse a valid, longer one.
            EmbedError::Status { status: 402 | 429, .. } => text_count > 1 && is_refusal(error),
            // A user waits for a query, and it holds up nothing else.
            _ => self.purpose == Purpose::Document || is_refusal(error),
        }
    }

    /// Checks that the provider works, and returns whether the request has failed often enough.
    /// Dividing loses little and needs little evidence, but a rejection is permanent.
    async fn confirm(&mut self, texts: &[&str], suspect: &Suspect) -> Result<bool, EmbedError> {
        let is_refused = is_refusal(&suspect.error);
        let bytes = match texts {
            [text] if text.len() < DIVISIBLE_BYTES_MIN => text.len(),
            _ => {
                if !is_refused || self.probe_time.is_none() {
                    self.probe(0).await?;
                }
                return Ok(is_refused || texts.len() > 1 || suspect.confirmations > 0);
            }
        };
        self.probe(bytes).await?;
        // The count varies, so that a provider that fails every nth request fails a test text too.
        for _ in 0..=suspect.confirmations {
            // No suspect has run since the last success, so the provider fails on its own.
            self.probe(bytes).await.inspect_err(|_| self.suspects.lock().clear())?;
        }
        let confirmations_min = if self.purpose == Purpose::Query { 0 } else { CONFIRMATIONS };
        Ok(suspect.confirmations >= confirmations_min)
    }

    /// Embeds a test text of at least this length. It is unique, so that no cache responds to it.
    #[expect(clippy::disallowed_methods, reason = "providers are not used in the simulator")]
    async fn probe(&mut self, bytes_min: usize) -> Result<(), EmbedError> {
        let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
        let mut text = format!("{PROBE_TEXT} {}", now.subsec_nanos());
        while text.len() < bytes_min {
            text.push_str(" a");
        }
        let options = RequestOptions { retries_failures: false, ..RequestOptions::default() };
        let started = Instant::now();
        (self.send)(&[text.as_str()], options).await?;
        self.probe_time = self.probe_time.max(Some(started.elapsed()));
        Ok(())
    }
}

fn rejection(error: EmbedError) -> EmbedError {
    EmbedError::InputRejected(match error {
        EmbedError::Timeout => return EmbedError::InputTimedOut,
        EmbedError::Status { status, message } => format!("{message} (status {status})"),
        EmbedError::NoModel(cause) => cause,
        EmbedError::Unreachable(_) => "the connection fails whenever it is sent".to_owned(),
        _ => "the response has no valid vector".to_owned(),
    })
}
