//! A visitor proves a password and an e-mail address, and gets a session.
//!
//! Apply counts failures for the whole cluster, and refuses a throttled client whether or not its
//! password is right. A node checks one password at a time and records the result before the next,
//! so parallel guesses cost at most one hash per node beyond the limit.

use std::collections::BTreeMap;

use node_base::{Duration, LinkId, Sha256, TenantId, Timestamp};
use node_world::Instant;
use raft_meta::Refusal;
use raft_meta::command::link::{IssueCode, RecordAttempt, RedeemCode, SessionId, VisitOutcome};
use raft_meta::query::link;
use raft_meta::query::link_input::normalize_email;
use raft_meta::table::link::{Access, Action, LinkRefusal};

use super::session::{SESSION_LIFETIME, Session, code_digest};
use super::visit::{Challenge, LinkClient, Visit, visitor_call};
use super::{LinkOps, lock, password};
use crate::error::OpError;
use crate::links::LinkRuntime;

/// How long a node refuses a throttled client without reading the link again.
const THROTTLE_CACHED: Duration = Duration::from_secs(1);
const THROTTLE_CACHE_MAX: usize = 10_000;

/// Recently throttled clients, by the digest of the link's key and their network.
pub(super) type ThrottleCache = BTreeMap<(Sha256, String), Throttle>;

#[derive(Debug, Clone, Copy)]
pub(super) struct Throttle {
    link: (TenantId, LinkId),
    until: Timestamp,
    seen_at: Instant,
}

/// What a visitor offers. The steps can come in one request or in several.
#[derive(Clone, Default)]
pub struct Credentials {
    pub password: Option<String>,
    pub email: Option<String>,
    pub code: Option<String>,
}

/// A session with what the visitor has proved so far.
#[derive(Debug, Clone)]
pub struct SignIn {
    pub token: String,
    pub next: Option<Challenge>,
}

impl LinkOps<'_> {
    /// Checks a visitor's credentials. An address without a code gets a code by mail.
    ///
    /// # Errors
    /// As [`LinkOps::visit_link`], for a wrong credential, and `Throttled` after too many.
    pub async fn sign_in_to_link(
        self,
        key: &str,
        client: &LinkClient,
        credentials: Credentials,
    ) -> Result<SignIn, OpError> {
        let cache_key = (node_base::sha256(key.as_bytes()), client.network());
        if let Some(Throttle { link: (tenant, link), until, .. }) =
            self.known_throttle(&cache_key).await?
        {
            let access = client.access(self.ops.world.wall(), Action::Authenticate, "throttled");
            self.log_link_access(tenant, link, access);
            return Err(Refusal::Throttled { until }.into());
        }
        let visit = self.visit_link(key, client, Action::Authenticate, None).await?;
        // A task of its own: hanging up must not leave a hash uncounted.
        let task = self.ops.world.spawn(Box::pin(visit.sign_in(cache_key, credentials)));
        task.await.map_err(|_| OpError::unavailable())?
    }

    /// Returns the throttle of a client that this node has refused before, if it still applies.
    /// Reads only the local replica: a flood must not queue up for a cluster that has no leader.
    async fn known_throttle(self, key: &(Sha256, String)) -> Result<Option<Throttle>, OpError> {
        let Some(cached) = lock(&self.ops.state::<LinkRuntime>().throttled).get(key).copied()
        else {
            return Ok(None);
        };
        if self.ops.world.now().since(cached.seen_at) < THROTTLE_CACHED {
            return Ok(Some(cached));
        }
        self.read_throttle(key, cached.link, self.ops.world.wall()).await
    }

    /// Reads a client's throttle from the local replica, and updates the cache.
    async fn read_throttle(
        self,
        key: &(Sha256, String),
        link: (TenantId, LinkId),
        now: Timestamp,
    ) -> Result<Option<Throttle>, OpError> {
        let client = key.1.clone();
        let until = self.ops.read_local(move |tables| {
            Ok(link::attempts(tables, now, link)?.throttled_until(&client))
        });
        let throttle =
            until.await?.map(|until| Throttle { link, until, seen_at: self.ops.world.now() });
        let mut cache = lock(&self.ops.state::<LinkRuntime>().throttled);
        if cache.len() >= THROTTLE_CACHE_MAX {
            cache.clear();
        }
        match throttle {
            Some(throttle) => cache.insert(key.clone(), throttle),
            None => cache.remove(key),
        };
        Ok(throttle)
    }
}

impl Visit {
    /// Returns the token of a session that has proved nothing, unless the visitor has a session.
    pub fn start_session(&self) -> Option<String> {
        self.session.is_none().then(|| self.new_session().sign(&self.state.link.secrets))
    }

    fn new_session(&self) -> Session {
        let number = u64::from_le_bytes(self.ops.links().random_bytes());
        let id = SessionId { expires_at: self.now.after(SESSION_LIFETIME), number };
        Session { id, has_password: false, email: None }
    }

    async fn sign_in(
        mut self,
        cache_key: (Sha256, String),
        credentials: Credentials,
    ) -> Result<SignIn, OpError> {
        let mut session = self.session.clone().unwrap_or_else(|| self.new_session());
        let settings = &self.state.link.settings;
        let mut is_logged = false;
        match (settings.password.clone(), credentials.password) {
            (Some(hash), Some(password)) => {
                self.check_password(&cache_key, &password, hash).await?;
                (session.has_password, is_logged) = (true, true);
            }
            (Some(_), None) if !session.has_password => {
                return Err(self.refuse(LinkRefusal::PasswordRequired));
            }
            _ => {}
        }
        let mut sent_code = None;
        if let Some(email) = credentials.email.filter(|_| settings.needs_email()) {
            let email = self.logged(normalize_email("email", &email).map_err(OpError::from))?;
            self.require_unthrottled(&cache_key).await?;
            self.call = visitor_call(&self.state, &self.client, Some(email.clone()));
            if !self.state.link.settings.allows_email(&email) {
                self.record_attempt(Some(LinkRefusal::EmailNotAllowed)).await?;
            }
            match credentials.code {
                Some(code) => {
                    self.redeem_code(&email, &code).await?;
                    session.email = Some(email);
                }
                None => {
                    self.send_code(&email).await?;
                    sent_code = Some(Challenge::Code);
                }
            }
            is_logged = true;
        }
        let token = session.sign(&self.state.link.secrets);
        self.session = Some(session);
        if !is_logged {
            self.log(Access::OK);
        }
        Ok(SignIn { token, next: sent_code.or(self.challenge()) })
    }

    /// Refuses a throttled client without a commit.
    async fn require_unthrottled(&self, cache_key: &(Sha256, String)) -> Result<(), OpError> {
        let link = (self.state.tenant, self.state.id);
        match self.ops.links().read_throttle(cache_key, link, self.now).await? {
            Some(Throttle { until, .. }) => self.logged(Err(Refusal::Throttled { until }.into())),
            None => Ok(()),
        }
    }

    async fn check_password(
        &self,
        cache_key: &(Sha256, String),
        password: &str,
        hash: String,
    ) -> Result<(), OpError> {
        self.require_unthrottled(cache_key).await?;
        let _turn = self.logged(password::visitor_turn(&self.ops).await)?;
        // Other attempts were counted while this one waited.
        self.ops.read_linearizable(|_| Ok(())).await?;
        self.require_unthrottled(cache_key).await?;
        let is_right = password.len() <= password::PASSWORD_MAX
            && password::verify(&self.ops, password, hash).await;
        self.record_attempt((!is_right).then_some(LinkRefusal::WrongPassword)).await
    }

    /// Commits the result of a check, and returns a failure as the error.
    async fn record_attempt(&self, failure: Option<LinkRefusal>) -> Result<(), OpError> {
        let command = RecordAttempt { client: self.client.network(), failure };
        self.logged(self.ops.propose(&self.call, command).await)?;
        failure.map_or(Ok(()), |failure| Err(Refusal::Link(failure).into()))
    }

    async fn send_code(&self, email: &str) -> Result<(), OpError> {
        let (link, now) = ((self.state.tenant, self.state.id), self.now);
        let (client, address) = (self.client.network(), email.to_owned());
        let until = self.ops.read_local(move |tables| {
            Ok(link::attempts(tables, now, link)?.next_code_at(&client, &address))
        });
        if let Some(until) = until.await? {
            return self.logged(Err(Refusal::Throttled { until }.into()));
        }
        let code = format!("{:06}", self.ops.world.random() % 1_000_000);
        let digest = code_digest(&self.state.link.secrets, email, &code);
        let command = IssueCode { client: self.client.network(), code, digest };
        self.logged(self.ops.propose(&self.call, command).await)
    }

    async fn redeem_code(&self, email: &str, code: &str) -> Result<(), OpError> {
        let code: String = code.split_whitespace().collect();
        let digest = code_digest(&self.state.link.secrets, email, &code);
        let command = RedeemCode { client: self.client.network(), digest };
        match self.logged(self.ops.propose(&self.call, command).await)? {
            VisitOutcome::WrongCode => Err(Refusal::Link(LinkRefusal::WrongCode).into()),
            VisitOutcome::Allowed => Ok(()),
        }
    }
}
