//! Verifies passwords with Argon2id on blocking threads, and throttles guessing.
//!
//! A wrong password and an unknown address get the same response, after the same hashing work.

use std::sync::Arc;

use api_directory::PasswordVerdict;
use api_ops::meta::command::audit::ClientInfo;
use api_ops::meta::command::directory_sync::{NotePasswordStamp, PasswordStamp};
use api_ops::meta::command::second_factor::AcceptPassword;
use api_ops::meta::query::second_factor::FactorStatus;
use api_ops::meta::table::identity::{DIRECTORY_PHC, Password};
use api_ops::meta::{Reader, Refusal, TableError, query};
use api_ops::{OpError, Ops, common_password};
use argon2::Argon2;
use argon2::password_hash::PasswordHasher;
use argon2::password_hash::phc::PasswordHash;
use futures_util::future::join_all;
use node_base::{Duration, TenantId, Timestamp, UserId, limits};

use super::{OwnIssuer, grant};
use crate::sign_in_audit::{record_contested, record_throttled};

pub const PASSWORD_MAX: usize = 1_024;
pub const PASSWORD_MIN: usize = 8;
/// Tenants in which one address may have a password.
const TENANTS_MAX: usize = 16;

#[derive(Debug, thiserror::Error)]
pub enum SignInError {
    #[error("wrong e-mail or password")]
    Wrong,
    #[error("too many failed attempts; try again in {seconds} seconds")]
    Wait { seconds: u64 },
    #[error("the account is suspended")]
    Suspended,
    #[error("the password is paused until an administrator adopts or resets it")]
    SourceInactive,
    #[error("the tenant requires single sign-on")]
    ProviderRequired,
    #[error("cannot be checked, because your organization's directory is not available")]
    DirectoryUnavailable,
    #[error("is temporary or has expired; change it in your organization's directory")]
    DirectoryPasswordExpired,
    #[error(transparent)]
    Op(#[from] OpError),
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PasswordError {
    #[error("the password must be {PASSWORD_MIN} to {PASSWORD_MAX} bytes long")]
    Length,
    #[error("the password {}", common_password::RULE)]
    Common,
}

/// A password that a client has proved to know.
pub struct KnownPassword {
    pub user: (TenantId, UserId),
    /// Empty for a guest who has none, and has proved a mailed code instead.
    pub phc: String,
}

impl KnownPassword {
    /// Fails if the password has been replaced. Call this after storing a grant and before sending
    /// its secret: a reset while the hash was being checked could not remove that grant.
    pub async fn require_current(&self, ops: &Ops) -> Result<(), OpError> {
        let (tenant, user) = self.user;
        let row =
            ops.read_linearizable(move |tables| query::identity::password(tables, tenant, user));
        let is_current = row.await?.map(|row| row.phc).unwrap_or_default() == self.phc;
        if is_current { Ok(()) } else { Err(Refusal::PasswordChanged.into()) }
    }
}

/// Where a right password leads.
pub(crate) enum PasswordMatch {
    /// With whether a code must follow.
    One(KnownPassword, FactorStatus),
    /// The user must choose among accounts in several tenants. No sign-in is recorded yet.
    Several(Vec<KnownPassword>),
}

struct Candidate {
    tenant: TenantId,
    user: UserId,
    password: Password,
    status: FactorStatus,
    /// The id of the directory entry that has the password.
    entry: Option<Vec<u8>>,
    /// Whether the account is active, and may sign in with a password.
    is_admitted: bool,
}

impl Candidate {
    fn is_throttled(&self, now: Timestamp) -> bool {
        let Password { failures, failed_at, .. } = self.password;
        query::identity::throttled_until(failures, failed_at).is_some_and(|until| now < until)
    }
}

/// The accounts that a typed password may be meant for.
struct Comparison {
    /// In lower case.
    email: String,
    now: Timestamp,
    /// Each with whether its stored hash matches.
    candidates: Vec<(Candidate, bool)>,
}

/// Returns the accounts with this address or user name that have a password, one per tenant.
fn candidates(tables: &dyn Reader, email: &str) -> Result<Vec<Candidate>, TableError> {
    let mut found = Vec::new();
    for (tenant, _) in query::directory::tenants(tables)? {
        let user = query::import::user_by_address_or_login(tables, tenant, email)?;
        // Earlier releases could store a password for a service account.
        let Some((user, _)) = user.filter(|(_, row)| !row.is_service_account) else { continue };
        let password = query::directory_sign_in::usable_password(tables, (tenant, user))?;
        let entry = query::directory_sign_in::entry_id(tables, (tenant, user))?;
        let status = query::second_factor::status(tables, (tenant, user))?;
        let Some(password) = password else { continue };
        let is_admitted = query::people::admit_user(tables, tenant, user)?.is_ok()
            && !query::sign_in::must_use_provider(tables, (tenant, user))?;
        found.push(Candidate { tenant, user, password, status, entry, is_admitted });
        if found.len() == TENANTS_MAX {
            break;
        }
    }
    // A password that signs in to a local account is sent to no directory.
    found.sort_by_key(|candidate| candidate.entry.is_some());
    Ok(found)
}

/// Returns whether a password for this address may be meant for another tenant. A directory can
/// list any address, and must not learn the passwords of other tenants' users that way.
fn is_contested(tables: &dyn Reader, own: TenantId, email: &str) -> Result<bool, TableError> {
    if query::sign_in::of_tenant(tables, own)?.covers(email) {
        return Ok(false);
    }
    for (tenant, _) in query::directory::tenants(tables)? {
        let has_account = match query::import::user_by_address_or_login(tables, tenant, email)? {
            Some((user, row)) => {
                !row.is_guest() || query::identity::password(tables, tenant, user)?.is_some()
            }
            None => false,
        };
        if tenant != own
            && (has_account || query::sign_in::of_tenant(tables, tenant)?.covers(email))
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Records a right password, and returns why it does not sign the user in.
async fn accept(
    ops: &Ops,
    user: (TenantId, UserId),
    status: &FactorStatus,
    client: &ClientInfo,
) -> Result<Option<SignInError>, OpError> {
    if ops.read_local(move |tables| query::sign_in::must_use_provider(tables, user)).await? {
        Ok(Some(SignInError::ProviderRequired))
    } else if status.needs_code() {
        rejection(ops.propose_as_node(AcceptPassword { user }).await)
    } else {
        record_attempt(ops, user, true, client).await
    }
}

/// Records which of a directory's passwords was accepted. A new one ends the older sessions.
async fn note_stamp(
    ops: &Ops,
    user: (TenantId, UserId),
    old: Password,
    stamp: Option<PasswordStamp>,
) -> Result<KnownPassword, OpError> {
    // Accepting the password has removed a local one.
    let old_phc = if old.is_in_directory() { old.phc } else { DIRECTORY_PHC.to_owned() };
    let phc = query::directory_sign_in::stamped_phc(&old_phc, stamp);
    if phc != old_phc {
        ops.propose_as_node(NotePasswordStamp { user, old_phc, stamp }).await?;
    }
    Ok(KnownPassword { user, phc })
}

/// The response does not wait for this, since its timing would reveal that the user exists.
fn record_wrong_password(ops: &Ops, user: (TenantId, UserId), client: &ClientInfo) {
    let (world, ops, client) = (&ops.world, ops.clone(), client.clone());
    drop(world.spawn(async move {
        if let Err(error) = record_attempt(&ops, user, false, &client).await {
            tracing::debug!(%error, "a wrong password is not counted");
        }
    }));
}

/// Returns the seconds until the next attempt is allowed, or `None` if it is allowed now.
fn seconds_to_wait(until: Option<Timestamp>, now: Timestamp) -> Option<u64> {
    let left = until?.since(now);
    // The margin covers the replicated throttle, which starts slightly later.
    (left > Duration::ZERO).then(|| left.as_secs() + 2)
}

/// Commits an attempt. Returns the reason if the state machine rejects it.
async fn record_attempt(
    ops: &Ops,
    user: (TenantId, UserId),
    succeeded: bool,
    client: &ClientInfo,
) -> Result<Option<SignInError>, OpError> {
    rejection(Box::pin(ops.audit().note_sign_in(user, succeeded, client.clone())).await)
}

fn rejection(result: Result<(), OpError>) -> Result<Option<SignInError>, OpError> {
    match result {
        Ok(()) => Ok(None),
        Err(OpError::Refused(Refusal::Suspended)) => Ok(Some(SignInError::Suspended)),
        Err(OpError::Refused(Refusal::SourceInactive)) => Ok(Some(SignInError::SourceInactive)),
        // Reporting either would reveal whether the account exists.
        Err(OpError::Refused(Refusal::Throttled { .. } | Refusal::NotFound(_))) => {
            Ok(Some(SignInError::Wrong))
        }
        Err(error) => Err(error),
    }
}

/// Records throttled attempts once a minute. The response does not wait for it, since its timing
/// would reveal whether the address is a user's.
fn note_throttled(ops: &Ops, email: String, client: &ClientInfo) {
    if !ops.audit().is_first_this_minute(&("throttled address", &email)) {
        return;
    }
    tracing::warn!(ip = client.ip.as_deref(), "throttling sign-ins after too many wrong passwords");
    let (world, ops, client) = (&ops.world, ops.clone(), client.clone());
    drop(world.spawn(async move {
        let found = ops.read_local(move |tables| candidates(tables, &email)).await;
        for candidate in found.unwrap_or_default() {
            record_throttled(&ops, (candidate.tenant, candidate.user), &client);
        }
    }));
}

impl OwnIssuer {
    /// Returns the accounts with this address and password.
    ///
    /// # Errors
    /// [`SignInError::Wrong`] also covers an unknown address, and a correct password that the
    /// cluster-wide throttle blocks.
    pub(crate) async fn sign_in(
        &self,
        ops: &Ops,
        email: &str,
        password: &str,
        client: &ClientInfo,
    ) -> Result<PasswordMatch, SignInError> {
        let comparison = self.compare(ops, email, password, None, client).await?;
        let mut open = Vec::new();
        for (candidate, is_match) in &comparison.candidates {
            let is_usable = candidate.is_admitted && !candidate.is_throttled(comparison.now);
            if *is_match && is_usable && candidate.entry.is_none() {
                let phc = candidate.password.phc.clone();
                open.push(KnownPassword { user: (candidate.tenant, candidate.user), phc });
            }
        }
        if open.len() > 1 {
            return Ok(PasswordMatch::Several(open));
        }
        let (known, status) = self.admit_first(ops, comparison, password, false, client).await?;
        Ok(PasswordMatch::One(known, status))
    }

    /// Signs in to the account that the user has chosen from [`PasswordMatch::Several`].
    pub(crate) async fn accept_choice(
        ops: &Ops,
        user: (TenantId, UserId),
        client: &ClientInfo,
    ) -> Result<FactorStatus, SignInError> {
        let read = ops.read_linearizable(move |tables| query::second_factor::status(tables, user));
        let status = read.await?;
        Box::pin(accept(ops, user, &status, client)).await?.map_or(Ok(status), Err)
    }

    /// Checks the password of a signed-in user. Wrong guesses are throttled like sign-ins.
    pub(super) async fn check_password(
        &self,
        ops: &Ops,
        user: (TenantId, UserId),
        password: &str,
        client: &ClientInfo,
    ) -> Result<(KnownPassword, FactorStatus), SignInError> {
        let row = grant::active_user(ops, user).await?.ok_or(SignInError::Suspended)?;
        let comparison = self.compare(ops, &row.email, password, Some(user), client).await?;
        self.admit_first(ops, comparison, password, true, client).await
    }

    async fn compare(
        &self,
        ops: &Ops,
        email: &str,
        password: &str,
        only: Option<(TenantId, UserId)>,
        client: &ClientInfo,
    ) -> Result<Comparison, SignInError> {
        let email = email.trim().to_lowercase();
        if email.len() > limits::EMAIL_MAX || password.len() > PASSWORD_MAX {
            return Err(SignInError::Wrong);
        }
        let now = ops.world.wall();
        if let Some(seconds) = seconds_to_wait(self.attempts.until(&email, now), now) {
            note_throttled(ops, email, client);
            return Err(SignInError::Wait { seconds });
        }
        let named = email.clone();
        let mut found = ops.read_linearizable(move |tables| candidates(tables, &named)).await?;
        found
            .retain(|candidate| only.is_none_or(|only| only == (candidate.tenant, candidate.user)));
        if found.iter().all(|candidate| candidate.password.is_in_directory()) {
            // Takes as long as a wrong password.
            self.hash(ops, password).await;
        }
        let phcs = found.iter().map(|candidate| candidate.password.phc.clone());
        let now = grant::now(ops).await?;
        let is_match = join_all(phcs.map(|phc| self.matches_hash(ops, password, phc))).await;
        Ok(Comparison { email, now, candidates: found.into_iter().zip(is_match).collect() })
    }

    /// Returns the first account that accepts the password, and records the attempt.
    async fn admit_first(
        &self,
        ops: &Ops,
        Comparison { email, now, candidates }: Comparison,
        password: &str,
        is_signed_in: bool,
        client: &ClientInfo,
    ) -> Result<(KnownPassword, FactorStatus), SignInError> {
        let mut refused = SignInError::Wrong;
        let (mut wrong, mut has_match) = (Vec::new(), false);
        for (candidate, is_match) in candidates {
            let is_throttled = candidate.is_throttled(now);
            let Candidate { tenant, user, password: row, status, entry, .. } = candidate;
            if is_throttled {
                // Treated as a wrong password, so that the response does not reveal the account.
                record_throttled(ops, (tenant, user), client);
                continue;
            }
            let user = (tenant, user);
            let verdict = match &entry {
                Some(entry) => {
                    let typed = (!is_signed_in).then(|| (email.clone(), client));
                    Box::pin(self.ask_directory(ops, user, entry, typed, password)).await?
                }
                None if is_match => PasswordVerdict::Right(None),
                None => PasswordVerdict::Wrong,
            };
            match verdict {
                PasswordVerdict::Right(stamp) => {
                    if let Some(why) = Box::pin(accept(ops, user, &status, client)).await? {
                        (refused, has_match) = (why, true);
                    } else if let Some(entry) = &entry {
                        let known = Box::pin(note_stamp(ops, user, row, stamp)).await?;
                        Box::pin(self.schedule_recheck(&known, entry, password, stamp)).await?;
                        return Ok((known, status));
                    } else {
                        return Ok((KnownPassword { user, phc: row.phc }, status));
                    }
                }
                PasswordVerdict::Wrong => wrong.push(user),
                PasswordVerdict::Expired => refused = SignInError::DirectoryPasswordExpired,
                PasswordVerdict::Unavailable => refused = SignInError::DirectoryUnavailable,
            }
        }
        // A password that is correct in one tenant is not a failed guess in the others.
        for user in wrong.into_iter().filter(|_| !has_match) {
            record_wrong_password(ops, user, client);
        }
        if matches!(refused, SignInError::Wrong) {
            self.attempts.record_failure(&email, ops.world.wall());
        }
        Err(refused)
    }

    async fn schedule_recheck(
        &self,
        known: &KnownPassword,
        entry: &[u8],
        password: &str,
        stamp: Option<PasswordStamp>,
    ) -> Result<(), OpError> {
        let (Some(directory), Some(stamp)) = (&self.directory, stamp) else { return Ok(()) };
        directory.schedule_recheck((known.user, &known.phc), entry, password, stamp).await
    }

    /// `typed` has the address and the client of a user who is not signed in to this tenant yet.
    async fn ask_directory(
        &self,
        ops: &Ops,
        user @ (tenant, _): (TenantId, UserId),
        entry: &[u8],
        typed: Option<(String, &ClientInfo)>,
        password: &str,
    ) -> Result<PasswordVerdict, OpError> {
        let Some(directory) = &self.directory else { return Ok(PasswordVerdict::Unavailable) };
        if let Some((email, client)) = typed
            && ops.read_local(move |tables| is_contested(tables, tenant, &email)).await?
        {
            record_contested(ops, user, client);
            return Ok(PasswordVerdict::Wrong);
        }
        directory.check_password(tenant, entry, password).await
    }

    async fn matches_hash(&self, ops: &Ops, password: &str, phc: String) -> bool {
        let permit = Arc::clone(&self.hashing).acquire_owned().await;
        let password = password.to_owned();
        let is_match = move || {
            // The closure holds the permit, because it keeps running if the client disconnects.
            let _permit = permit;
            api_ops::password_hash::matches(&password, &phc)
        };
        ops.world.blocking(is_match).await
    }

    /// Returns an Argon2id hash in PHC format.
    async fn hash(&self, ops: &Ops, password: &str) -> Option<String> {
        let permit = Arc::clone(&self.hashing).acquire_owned().await;
        let mut salt = [0; 16];
        ops.world.fill_random(&mut salt);
        let password = password.to_owned();
        let hash = move || {
            let _permit = permit;
            let hash = Argon2::default().hash_password_with_salt(password.as_bytes(), &salt);
            hash.ok().map(|hash: PasswordHash| hash.to_string())
        };
        ops.world.blocking(hash).await
    }

    /// Validates and hashes a new password.
    ///
    /// # Errors
    /// If it is too short, too long or too common.
    pub async fn hash_chosen(&self, ops: &Ops, password: &str) -> Result<String, PasswordError> {
        if !(PASSWORD_MIN..=PASSWORD_MAX).contains(&password.len()) {
            return Err(PasswordError::Length);
        }
        if common_password::is_common(password) {
            return Err(PasswordError::Common);
        }
        self.hash(ops, password).await.ok_or(PasswordError::Length)
    }
}

/// Generates a password of 99 random bits, in groups that can be read aloud.
pub fn generate(ops: &Ops) -> String {
    const LETTERS: &[u8; 32] = b"abcdefghjkmnpqrstuvwxyz23456789-";
    let mut bits = ops.world.random();
    let mut text = String::new();
    for at in 0..20 {
        if at > 0 && at % 5 == 0 {
            text.push('-');
        }
        // 31 letters: the hyphen is only between groups.
        text.push(char::from(LETTERS[(bits % 31) as usize]));
        bits /= 31;
    }
    text
}
