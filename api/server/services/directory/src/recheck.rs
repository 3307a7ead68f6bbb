//! Finds out whether Active Directory has accepted a user's previous password.
//!
//! A domain controller accepts it for an hour after a change (Microsoft KB 906305), and a bind does
//! not say which of the two matched. Nor does the time of the sign-in, since most users sign in
//! with their new password during that hour. The node therefore keeps a password from that hour in
//! memory, and binds again afterwards. A refusal of that password ends the user's access.
//!
//! Only the fact that a check is pending is replicated: a password must not reach the log or a
//! backup. If the node loses the password, or the check misses its deadline, the access ends too.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use api_ops::OpError;
use api_ops::loops::LoopMonitor;
use api_ops::meta::command::directory_sync::{
    BeginRecheck, EndRecheck, PasswordStamp, RevokePreviousPassword,
};
use api_ops::meta::query::directory_sign_in::{SKEW_MAX, pending_rechecks};
use api_ops::meta::query::directory_sync::{self, DirectoryView};
use api_ops::meta::query::level;
use api_ops::meta::table::account_code::AccountKey;
use api_ops::meta::table::directory_sync::{DirectoryKind, PendingRecheck};
use node_base::{Duration, Sha256, Timestamp, backoff, feature, sha256};

use crate::error::ReadError;
use crate::ldap::{Entry, Session};
use crate::{DirectorySync, schema};

/// The default of `OldPasswordAllowedPeriod`, and of Samba's `old password allowed period`.
const OLD_PASSWORD_PERIOD: Duration = Duration::from_secs(60 * 60);
/// Lets a sign-in at the very end of the period finish first.
const MARGIN: Duration = Duration::from_secs(60);
/// The period is over after this long, even if the wall clock was set back.
const WAIT_MAX: Duration = Duration::from_secs(2 * 3_600);
/// How long a recheck is repeated while the directory gives no verdict.
const RETRY_PERIOD: Duration = Duration::from_secs(3_600);
const RETRY_PAUSE_FIRST: Duration = Duration::from_secs(5);
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(5 * 60);
/// A waiting task reads the wall clock this often, because that clock can jump.
const CLOCK_POLL: Duration = Duration::from_secs(5);

/// A user, their stored `phc` at the sign-in, and the digest of the password.
type RecheckKey = (AccountKey, String, Sha256);

/// This node's unfinished rechecks, with their ids. A directory accepts at most two passwords per
/// change, which limits their number.
#[derive(Default)]
pub(crate) struct WaitingRechecks(Mutex<BTreeMap<RecheckKey, u64>>);

impl WaitingRechecks {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<RecheckKey, u64>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

struct Recheck {
    key: RecheckKey,
    id: u64,
    guid: Vec<u8>,
    password: String,
    stamp: PasswordStamp,
    /// The URL of the server that accepted the password. No other server may get it.
    url: String,
    ca_certificate: Option<String>,
    at: Timestamp,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RecheckVerdict {
    Current,
    Previous,
    /// The password has changed again, which ends the user's access by itself.
    Superseded,
    /// The directory is not available, or the account is locked, disabled or restricted.
    Unknown,
}

/// Returns when the previous password stops working, or `None` if it has already.
pub(crate) fn period_end(stamp: PasswordStamp, now: Timestamp) -> Option<Timestamp> {
    // The stamp of a reset has no time.
    let start = if stamp.is_reset { now } else { stamp.changed_at.min(now) };
    Some(start.after(OLD_PASSWORD_PERIOD + SKEW_MAX)).filter(|end| now < *end)
}

/// Binds again with a password that the entry accepted while it had this stamp.
pub(crate) async fn bind_again(
    session: &mut Session,
    entry: &Entry,
    password: &str,
    stamp: PasswordStamp,
) -> Result<RecheckVerdict, ReadError> {
    if schema::password_stamp(entry).is_some_and(|newest| newest != stamp) {
        return Ok(RecheckVerdict::Superseded);
    }
    match session.bind_user(&entry.dn, password).await?.0 {
        Ok(()) | Err(ReadError::PasswordExpired(_)) => Ok(RecheckVerdict::Current),
        Err(ReadError::PasswordRejected(_)) => Ok(RecheckVerdict::Previous),
        Err(ReadError::AccountRestricted(_)) => Ok(RecheckVerdict::Unknown),
        Err(error) => Err(error),
    }
}

impl DirectorySync {
    /// Schedules a second check of an accepted password, if it may be the user's previous one.
    /// `phc` is what the user's row holds for this stamp.
    ///
    /// # Errors
    /// If the check cannot be recorded. The sign-in must then fail.
    pub async fn schedule_recheck(
        &self,
        (user, phc): (AccountKey, &str),
        guid: &[u8],
        password: &str,
        stamp: PasswordStamp,
    ) -> Result<(), OpError> {
        let world = &self.ops.world;
        let Some(end) = period_end(stamp, world.wall()) else { return Ok(()) };
        let view = self.ops.read_local(move |tables| directory_sync::find(tables, user.0)).await?;
        let Some(settings) = view.row.map(|row| row.settings) else { return Ok(()) };
        let level = self.ops.read_local(level::active).await?;
        if settings.kind != DirectoryKind::ActiveDirectory {
            return Ok(());
        }
        let key = (user, phc.to_owned(), sha256(password.as_bytes()));
        let at = end.after(MARGIN);
        let new_id = world.random() as u64;
        let id = *self.rechecks.lock().entry(key.clone()).or_insert(new_id);
        if id == new_id {
            let recheck = Recheck {
                key,
                id,
                guid: guid.to_vec(),
                password: password.to_owned(),
                stamp,
                url: settings.url,
                ca_certificate: settings.ca_certificate,
                at,
            };
            drop(world.spawn(Box::pin(self.clone().run_recheck(recheck))));
        }
        if level < feature::REPLICATED_RECHECKS {
            return Ok(());
        }
        // Every sign-in proposes it, because the first one's proposal may have failed.
        let deadline = at.after(RETRY_PERIOD);
        let pending = PendingRecheck { phc: phc.to_owned(), node: self.ops.node, deadline };
        self.ops.propose_as_node(BeginRecheck { user, id, pending }).await
    }

    /// Ends the access of users whose pending check cannot run, until the node stops.
    pub async fn watch_rechecks(self) {
        let monitor = LoopMonitor::new(&self.ops, "password-rechecks");
        while self.ops.world.within(CLOCK_POLL, self.ops.stopping()).await.is_err() {
            monitor.report(Box::pin(self.end_failed_rechecks()).await);
        }
    }

    async fn end_failed_rechecks(&self) -> Result<(), OpError> {
        let mut result = Ok(());
        for ((tenant, user, id), pending) in self.ops.read_local(pending_rechecks).await? {
            let now = self.ops.world.wall();
            let is_lost = pending.node == self.ops.node
                && !self.rechecks.lock().values().any(|held| *held == id);
            // A deadline that is too far away was set by a wrong clock.
            let is_late =
                pending.deadline <= now || pending.deadline.since(now) > WAIT_MAX + RETRY_PERIOD;
            if is_lost || is_late {
                let end = EndRecheck { user: (tenant, user), id, has_run: false };
                result = result.and(self.ops.propose_as_node(end).await);
            }
        }
        result
    }

    async fn run_recheck(self, recheck: Recheck) {
        let world = &self.ops.world;
        let wait = async {
            while world.wall() < recheck.at {
                world.sleep(CLOCK_POLL).await;
            }
        };
        let _ = world.within(WAIT_MAX, wait).await;
        let attempts = async {
            let mut pause = RETRY_PAUSE_FIRST;
            loop {
                match Box::pin(self.try_recheck(&recheck)).await {
                    Ok(RecheckVerdict::Unknown) | Err(_) => world.sleep(pause).await,
                    Ok(verdict) => return verdict,
                }
                pause = backoff::next(pause, RETRY_PAUSE_MAX);
            }
        };
        let (tenant, user) = recheck.key.0;
        if let Ok(verdict) = world.within(RETRY_PERIOD, attempts).await {
            tracing::info!(%tenant, %user, ?verdict, "checked a user's directory password again");
        } else {
            tracing::warn!(%tenant, %user, "cannot check a user's directory password again");
        }
        self.rechecks.lock().remove(&recheck.key);
    }

    async fn try_recheck(&self, recheck: &Recheck) -> Result<RecheckVerdict, OpError> {
        let (user, phc, _) = recheck.key.clone();
        let view = self.ops.read_local(move |tables| directory_sync::find(tables, user.0)).await?;
        let check = Box::pin(self.ask_again(&view, recheck));
        let verdict = self.try_check(user.0, check).await.unwrap_or(RecheckVerdict::Unknown);
        if verdict == RecheckVerdict::Previous {
            self.ops.propose_as_node(RevokePreviousPassword { user, phc }).await?;
        }
        if verdict != RecheckVerdict::Unknown
            && self.ops.read_local(level::active).await? >= feature::REPLICATED_RECHECKS
        {
            self.ops.propose_as_node(EndRecheck { user, id: recheck.id, has_run: true }).await?;
        }
        Ok(verdict)
    }

    async fn ask_again(
        &self,
        view: &DirectoryView,
        recheck: &Recheck,
    ) -> Result<RecheckVerdict, ReadError> {
        let is_same_server = view.row.as_ref().is_some_and(|row| {
            row.settings.url == recheck.url && row.settings.ca_certificate == recheck.ca_certificate
        });
        if !is_same_server {
            return Ok(RecheckVerdict::Unknown);
        }
        let (tenant, _) = recheck.key.0;
        let Some(mut found) = self.open_entry(tenant, view, &recheck.guid).await? else {
            return Ok(RecheckVerdict::Unknown);
        };
        bind_again(&mut found.session, &found.entry, &recheck.password, recheck.stamp).await
    }
}
