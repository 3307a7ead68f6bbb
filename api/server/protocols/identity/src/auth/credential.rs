//! Authenticates API keys, app passwords, and the external identities of service accounts.
//!
//! The cache here only saves a lookup. Every query and command checks the credential again, in the
//! snapshot that it runs on.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use api_http::error::ApiError;
use api_ops::Ops;
use api_ops::meta::command::credential::RecordCredentialUse;
use api_ops::meta::query::credential::{self, ResolvedCredential};
use api_ops::meta::query::people;
use api_ops::meta::{Reader, Refusal, TableError, UserCaller};
use node_base::{Duration, Sha256};

/// The resolution of `last_used_at`. It bounds the writes that a credential causes.
const USE_RECORDED_EVERY: Duration = Duration::from_secs(15 * 60);
const CACHED_MAX: usize = 10_000;

/// A valid credential, and the value of [`Ops::auth_epoch`] before it was read.
type Cache = BTreeMap<Sha256, (ResolvedCredential, u64)>;

pub(super) struct CredentialCache {
    ops: Ops,
    cache: Mutex<Cache>,
}

pub(super) fn caller_of(credential: &ResolvedCredential) -> UserCaller {
    let (tenant, user, id) = credential.key;
    let (scopes, service_account) = (credential.scopes, Some(id.to_string()));
    UserCaller { service_account, limit: credential.limit, ..UserCaller::new(tenant, user, scopes) }
}

fn admit(
    tables: &dyn Reader,
    digest: Sha256,
) -> Result<Result<ResolvedCredential, Refusal>, TableError> {
    let Some(found) = credential::by_digest(tables, digest)? else {
        return Ok(Err(Refusal::CredentialEnded));
    };
    Ok(people::admit(tables, &caller_of(&found))?.map(|()| found))
}

impl CredentialCache {
    pub(super) fn new(ops: Ops) -> Self {
        Self { ops, cache: Mutex::default() }
    }

    fn lock(&self) -> MutexGuard<'_, Cache> {
        self.cache.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the credential with this digest if it is valid and its owner is active.
    pub(super) async fn resolve(&self, digest: Sha256) -> Result<ResolvedCredential, ApiError> {
        let auth_epoch = self.ops.auth_epoch();
        let cached = self.lock().get(&digest).filter(|(_, at)| *at == auth_epoch).cloned();
        let found = match cached {
            Some((found, _)) => found,
            None => match self.ops.read_local(move |tables| admit(tables, digest)).await? {
                Ok(found) => found,
                // This node may not have applied the credential's creation yet.
                Err(_) => self.ops.read_linearizable(move |tables| admit(tables, digest)).await??,
            },
        };
        if found.expires_at.is_some_and(|at| at <= self.ops.world.wall()) {
            return Err(Refusal::CredentialEnded.into());
        }
        self.note_use(digest, found.clone(), auth_epoch);
        Ok(found)
    }

    fn note_use(&self, digest: Sha256, mut found: ResolvedCredential, auth_epoch: u64) {
        let (now, key) = (self.ops.world.wall(), found.key);
        let mut cache = self.lock();
        let noted = cache.get(&digest).and_then(|(cached, _)| cached.last_used_at);
        let last = found.last_used_at.max(noted);
        let is_due = last.is_none_or(|at| now.since(at) >= USE_RECORDED_EVERY);
        found.last_used_at = if is_due { Some(now) } else { last };
        if cache.len() >= CACHED_MAX && !cache.contains_key(&digest) {
            cache.pop_first();
        }
        cache.insert(digest, (found, auth_epoch));
        drop(cache);
        if is_due {
            let ops = self.ops.clone();
            self.ops.world.spawn(async move {
                if let Err(error) = ops.propose_as_node(RecordCredentialUse { key }).await {
                    tracing::debug!(%error, "cannot record the use of a credential");
                }
            });
        }
    }
}
