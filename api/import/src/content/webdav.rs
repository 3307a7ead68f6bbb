//! Content that Nextcloud serves over WebDAV, read with each owner's app password.
//!
//! After about a dozen failed sign-ins, Nextcloud locks out every user at that address. So a
//! password is first tried by one request alone, and never again once it is refused.

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use api_sync_engine::host::{OpenFile, OpenMode};
use api_sync_engine::{Failure, Host};
use node_base::Duration;
use node_world::World;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use reqwest::redirect::Policy;
use reqwest::{Client, Response, Url};
use tokio::sync::Semaphore;

use super::{Wanted, credentials, missing, path, staging, unreadable};
use crate::manifest::Location;

const REQUESTS_MAX: usize = 8;
/// The refused passwords after which no further one is tried.
const REFUSALS_MAX: usize = 5;
/// The requests in a row without a response after which the server counts as down.
const OUTAGES_MAX: u32 = 30;
/// The pauses before the second and the third attempt.
const PAUSES: [Duration; 2] = [Duration::from_secs(1), Duration::from_secs(4)];
const CONNECT_MAX: Duration = Duration::from_secs(10);
/// Nextcloud may fetch a large file from its object store before it sends the first byte.
const SILENCE_MAX: Duration = Duration::from_secs(300);
const WRITE_BYTES: usize = 1 << 20;
const ERROR_BYTES_MAX: usize = 16 << 10;
const ESCAPED: &AsciiSet =
    &NON_ALPHANUMERIC.remove(b'/').remove(b'-').remove(b'.').remove(b'_').remove(b'~');

pub(super) struct Webdav {
    world: World,
    host: Host,
    client: Client,
    /// Without a trailing slash.
    url: String,
    passwords: BTreeMap<String, String>,
    requests: Semaphore,
    /// Held by the one request whose password the server has not accepted yet.
    trial: Semaphore,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    accepted: BTreeSet<String>,
    /// For each login that is no longer used, the reason.
    barred: BTreeMap<String, Problem>,
    refusals: usize,
    outages: u32,
    /// Why no request is sent any more.
    halted: Option<Problem>,
}

#[derive(Clone)]
struct Problem {
    reason: String,
    hint: &'static str,
}

impl Problem {
    fn new(reason: impl Into<String>, hint: &'static str) -> Self {
        Self { reason: reason.into(), hint }
    }

    fn of(&self, wanted: &Wanted) -> Attempt {
        Attempt::Final(unreadable(wanted, &self.reason).hint(self.hint))
    }
}

/// A failed attempt.
enum Attempt {
    Final(Failure),
    Transient(Failure),
}

impl From<Failure> for Attempt {
    fn from(failure: Failure) -> Self {
        Self::Final(failure)
    }
}

impl Attempt {
    fn into_failure(self) -> Failure {
        let (Self::Final(failure) | Self::Transient(failure)) = self;
        failure
    }
}

impl Webdav {
    pub(super) fn open(
        world: &World,
        host: &Host,
        url: &str,
        credentials: &Path,
    ) -> Result<Self, Failure> {
        // The message does not repeat the URL, which may hold a password.
        let url = Url::parse(url).ok().filter(is_plain_url).ok_or_else(|| {
            Failure::usage("the manifest's WebDAV URL is invalid")
                .hint("give an http or https URL without a user, a password or a query")
        })?;
        // A redirect, or a proxy that reads plain HTTP, would get the passwords.
        let mut builder = Client::builder().redirect(Policy::none());
        if url.scheme() == "http" {
            builder = builder.no_proxy().tls_certs_only([]);
        }
        // Fails only if the client of ScaiDrive has installed it already.
        drop(rustls::crypto::ring::default_provider().install_default());
        let builder = builder.connect_timeout(CONNECT_MAX).read_timeout(SILENCE_MAX);
        let client = builder.user_agent("scaidrive-import").build().map_err(|error| {
            Failure::usage(format!("cannot connect to {url}: {}", root_cause(&error)))
        })?;
        Ok(Self {
            world: world.clone(),
            host: host.clone(),
            client,
            url: url.as_str().trim_end_matches('/').to_owned(),
            passwords: credentials::read(host, credentials)?,
            requests: Semaphore::new(REQUESTS_MAX),
            trial: Semaphore::new(1),
            state: Mutex::default(),
        })
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Tries the password of the file's owner, unless it is known to work.
    pub(super) async fn check(&self, wanted: &Wanted) -> Result<(), Failure> {
        let (login, _) = locate(wanted)?;
        let _permit = self.requests.acquire_many(REQUESTS_MAX as u32).await;
        if self.state().accepted.contains(login) {
            return Ok(());
        }
        self.get(wanted).await.map(drop).map_err(Attempt::into_failure)
    }

    pub(super) async fn download(&self, wanted: &Wanted, to: &Path) -> Result<(), Failure> {
        let _permit = self.requests.acquire().await;
        let mut pauses = PAUSES.into_iter();
        loop {
            let attempt = match self.get(wanted).await {
                Ok(response) => self.save(wanted, response, to).await,
                Err(attempt) => Err(attempt),
            };
            match (attempt, pauses.next()) {
                (Err(Attempt::Transient(_)), Some(pause)) => self.world.sleep(pause).await,
                (attempt, _) => return attempt.map_err(Attempt::into_failure),
            }
        }
    }

    /// Returns a response with the status 200.
    async fn get(&self, wanted: &Wanted) -> Result<Response, Attempt> {
        let (login, path) = locate(wanted)?;
        let Some(password) = self.passwords.get(login) else {
            let reason = format!("the credentials file has no password for {login}");
            return Err(Problem::new(reason, "add an app password of that user").of(wanted));
        };
        let is_accepted = || self.state().accepted.contains(login);
        let trial = if is_accepted() { None } else { Some(self.trial.acquire().await) };
        let _trial = trial.filter(|_| !is_accepted());
        if let Some(problem) = self.obstacle(login) {
            return Err(problem.of(wanted));
        }
        let url = format!("{}/{}", self.url, utf8_percent_encode(path, ESCAPED));
        let request = self.client.get(url).header("accept-encoding", "identity");
        let response = request.basic_auth(login, Some(password)).send().await;
        let response = response.map_err(|error| self.note_outage(wanted, &error))?;
        let status = response.status().as_u16();
        {
            let mut state = self.state();
            state.outages = 0;
            if matches!(status, 200 | 403 | 404) && !state.barred.contains_key(login) {
                state.accepted.insert(login.to_owned());
            }
        }
        if status == 200 {
            return Ok(response);
        }
        let text = read_error_text(response).await.to_lowercase();
        Err(self.note_refusal(wanted, login, status, &text))
    }

    fn obstacle(&self, login: &str) -> Option<Problem> {
        let state = self.state();
        let is_untried = state.refusals >= REFUSALS_MAX && !state.accepted.contains(login);
        state.barred.get(login).or(state.halted.as_ref()).cloned().or_else(|| {
            let reason = format!(
                "the password of {login} was not tried, because the source has refused \
                 {REFUSALS_MAX} others and would soon lock out all users"
            );
            is_untried.then(|| Problem::new(reason, "correct the credentials file"))
        })
    }

    fn note_outage(&self, wanted: &Wanted, error: &reqwest::Error) -> Attempt {
        let problem = Problem::new(
            format!("cannot reach {}: {}", self.url, root_cause(error)),
            "check that the source is running; give a private CA in SSL_CERT_FILE",
        );
        let mut state = self.state();
        state.outages += 1;
        if state.outages >= OUTAGES_MAX {
            state.halted = Some(problem.clone());
        }
        Attempt::Transient(problem.of(wanted).into_failure())
    }

    /// The server's own text is not repeated, because it could quote the request's password.
    fn note_refusal(&self, wanted: &Wanted, login: &str, status: u16, text: &str) -> Attempt {
        let mut state = self.state();
        let problem = match status {
            401 => {
                state.accepted.remove(login);
                state.refusals += usize::from(!state.barred.contains_key(login));
                let reason = format!("the source refuses the password of {login}");
                let problem =
                    Problem::new(reason, "put a new app password in the credentials file");
                state.barred.entry(login.to_owned()).or_insert(problem)
            }
            503 if text.contains("disableduserexception") || text.contains("account disabled") => {
                let reason = format!("the account {login} is disabled at the source");
                let problem = Problem::new(reason, "enable it for one pass, with occ user:enable");
                state.barred.entry(login.to_owned()).or_insert(problem)
            }
            503 if text.contains("maintenance mode") => state.halted.insert(Problem::new(
                "the source is in maintenance mode, in which it serves no files",
                "end it with occ maintenance:mode --off",
            )),
            429 if !state.accepted.contains(login) => state.halted.insert(Problem::new(
                "the source blocks this machine's address after failed sign-ins",
                "correct the credentials file, and run occ security:bruteforce:reset ADDRESS",
            )),
            300..=399 => &mut Problem::new(
                "the source redirects the request, and passwords are sent only to the given URL",
                "export again with the URL that serves the files",
            ),
            404 => return missing(wanted).into(),
            503 if text.contains("could not open file") => return missing(wanted).into(),
            _ => {
                let failure = unreadable(wanted, format!("the source answers with HTTP {status}"));
                let is_transient = matches!(status, 408 | 423 | 429 | 502..=504);
                return if is_transient { Attempt::Transient(failure) } else { failure.into() };
            }
        };
        problem.of(wanted)
    }

    async fn save(
        &self,
        wanted: &Wanted,
        mut response: Response,
        to: &Path,
    ) -> Result<(), Attempt> {
        // A file may have changed since the export. A proxy's sign-in page has no ETag.
        let declared =
            response.content_length().filter(|_| response.headers().contains_key("etag"));
        let size = declared.unwrap_or(wanted.size);
        let folder = to.parent().unwrap_or(to);
        if size > wanted.size && self.host.files().room(folder).is_some_and(|room| room < size) {
            return Err(staging::no_room(wanted, folder).into());
        }
        let failed = |error: std::io::Error| Failure::file("writing", to, &error);
        let mode = OpenMode::Write { private: true, must_be_new: false };
        let file: Arc<dyn OpenFile> = self.host.files().open(to, mode).map_err(failed)?.into();
        file.set_len(0).map_err(failed)?;
        let wrong_length = || {
            unreadable(wanted, format!("the source did not send the expected {size} bytes"))
                .hint("run occ files:scan at the source, and export again")
        };
        let (mut buffer, mut written) = (Vec::new(), 0);
        loop {
            let piece = response.chunk().await.map_err(|_| Attempt::Transient(wrong_length()))?;
            buffer.extend_from_slice(piece.as_deref().unwrap_or_default());
            let received = written + buffer.len() as u64;
            if received > size || (piece.is_none() && received < size) {
                return Err(wrong_length().into());
            }
            if piece.is_none() || buffer.len() >= WRITE_BYTES {
                let (file, bytes) = (Arc::clone(&file), std::mem::take(&mut buffer));
                self.world
                    .blocking(move || file.write_at(&bytes, written))
                    .await
                    .map_err(failed)?;
                written = received;
            }
            if piece.is_none() {
                return Ok(());
            }
        }
    }
}

fn is_plain_url(url: &Url) -> bool {
    let extras = [url.password(), url.query(), url.fragment()];
    matches!(url.scheme(), "http" | "https")
        && url.username().is_empty()
        && extras.iter().all(Option::is_none)
}

fn locate(wanted: &Wanted) -> Result<(&str, &str), Failure> {
    match &wanted.location {
        Location::Webdav { user, path } => Ok((user, path::checked(wanted, path)?)),
        Location::Path(_) => Err(unreadable(wanted, "its content must have a user and a path")),
    }
}

async fn read_error_text(mut response: Response) -> String {
    let mut body = Vec::new();
    while body.len() < ERROR_BYTES_MAX
        && let Ok(Some(piece)) = response.chunk().await
    {
        body.extend_from_slice(&piece);
    }
    String::from_utf8_lossy(&body).into_owned()
}

fn root_cause(error: &(dyn Error + 'static)) -> String {
    let causes = std::iter::successors(Some(error), |&error| error.source());
    causes.last().unwrap_or(error).to_string()
}
