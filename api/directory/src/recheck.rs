//! Finds out whether Active Directory has accepted a user's previous password.
//!
//! A domain controller accepts it for an hour after a change (Microsoft KB 906305), and a bind does
//! not say which of the two matched. Nor does the time of the sign-in, since most users sign in
//! with their new password during that hour. The node therefore keeps a password from that hour in
//! memory, and binds again afterwards. Only a refusal of that password ends any access.

use std::collections::BTreeSet;
use std::sync::{Mutex, MutexGuard, PoisonError};

use api_ops::OpError;
use api_ops::meta::command::directory_sync::{PasswordStamp, RevokePreviousPassword};
use api_ops::meta::query::directory_sign_in::SKEW_MAX;
use api_ops::meta::query::directory_sync::{self, DirectoryView};
use api_ops::meta::query::level;
use api_ops::meta::table::account_code::AccountKey;
use api_ops::meta::table::directory_sync::DirectoryKind;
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
const RETRY_PERIOD: Duration = Duration::from_secs(7 * 24 * 3_600);
const RETRY_PAUSE_FIRST: Duration = Duration::from_secs(5);
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(5 * 60);
/// A waiting task reads the wall clock this often, because that clock can jump.
const CLOCK_POLL: Duration = Duration::from_secs(5);

/// A user, their stored `phc` at the sign-in, and the digest of the password.
type RecheckKey = (AccountKey, String, Sha256);

/// This node's unfinished rechecks. A directory accepts at most two passwords per change, which
/// limits their number.
#[derive(Default)]
pub(crate) struct WaitingRechecks(Mutex<BTreeSet<RecheckKey>>);

impl WaitingRechecks {
    fn lock(&self) -> MutexGuard<'_, BTreeSet<RecheckKey>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

struct Recheck {
    key: RecheckKey,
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
    /// If the directory's settings cannot be read.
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
        if settings.kind != DirectoryKind::ActiveDirectory
            || self.ops.read_local(level::active).await? < feature::PASSWORD_RECHECKS
        {
            return Ok(());
        }
        let key = (user, phc.to_owned(), sha256(password.as_bytes()));
        if self.rechecks.lock().insert(key.clone()) {
            let recheck = Recheck {
                key,
                guid: guid.to_vec(),
                password: password.to_owned(),
                stamp,
                url: settings.url,
                ca_certificate: settings.ca_certificate,
                at: end.after(MARGIN),
            };
            drop(world.spawn(Box::pin(self.clone().run_recheck(recheck))));
        }
        Ok(())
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
