//! Finds out whether Active Directory has accepted a user's previous password.
//!
//! A domain controller accepts it for an hour after a change (Microsoft KB 906305), and a bind does
//! not say which of the two matched. The node therefore keeps a password from that hour in memory,
//! and binds again afterwards. A replicated row signs the user out if no node confirms it in time.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::{Mutex, MutexGuard, PoisonError};

use api_ops::OpError;
use api_ops::meta::command::directory_sync::{BeginRecheck, FinishRecheck, PasswordStamp};
use api_ops::meta::query::directory_sign_in::{RECHECK_WAIT_MAX, SKEW_MAX, overdue_rechecks};
use api_ops::meta::query::{self, directory_sync, level};
use api_ops::meta::table::account_code::AccountKey;
use api_ops::meta::table::directory_sync::DirectoryKind;
use node_base::{Duration, Sha256, Timestamp, feature, sha256};

use crate::{DirectorySync, PasswordVerdict};

/// The default of `OldPasswordAllowedPeriod`, and of Samba's `old password allowed period`.
const OLD_PASSWORD_PERIOD: Duration = Duration::from_secs(60 * 60);
/// Lets a sign-in at the very end of the period store its row first.
const MARGIN: Duration = Duration::from_secs(60);
/// How long a recheck is repeated while the directory is not available.
const RETRY_PERIOD: Duration = Duration::from_secs(10 * 60);
const RETRY_PAUSE: Duration = Duration::from_secs(30);
/// A waiting task reads the wall clock this often, because that clock can jump.
const CLOCK_POLL: Duration = Duration::from_secs(5);

/// A user, the time of their last password change, and the digest of a password.
type RecheckKey = (AccountKey, Timestamp, Sha256);

/// The ids of this node's waiting rechecks. A directory accepts at most two passwords per change,
/// which limits their number.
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
    /// Identifies the directory's settings. Another server must not get the password.
    mark: u64,
    at: Timestamp,
}

/// Returns when the previous password stops working, or `None` if it has already.
pub(crate) fn period_end(stamp: PasswordStamp, now: Timestamp) -> Option<Timestamp> {
    // The stamp of a reset has no time.
    let start = if stamp.is_reset { now } else { stamp.changed_at.min(now) };
    Some(start.after(OLD_PASSWORD_PERIOD + SKEW_MAX)).filter(|end| now < *end)
}

impl DirectorySync {
    /// Schedules a second check of an accepted password, if it may be the user's previous one.
    ///
    /// # Errors
    /// If the check cannot be recorded. The sign-in must then fail.
    pub async fn schedule_recheck(
        &self,
        user: AccountKey,
        guid: &[u8],
        password: &str,
        stamp: PasswordStamp,
    ) -> Result<(), OpError> {
        let world = &self.ops.world;
        let Some(end) = period_end(stamp, world.wall()) else { return Ok(()) };
        let view = self.ops.read_local(move |tables| directory_sync::find(tables, user.0)).await?;
        if view.row.as_ref().is_none_or(|row| row.settings.kind != DirectoryKind::ActiveDirectory)
            || self.ops.read_local(level::active).await? < feature::PASSWORD_RECHECKS
        {
            return Ok(());
        }
        let key = (user, stamp.changed_at, sha256(password.as_bytes()));
        let at = end.after(MARGIN);
        let (id, is_new) = match self.rechecks.lock().entry(key) {
            Entry::Occupied(waiting) => (*waiting.get(), false),
            Entry::Vacant(free) => (*free.insert(world.random() as u64), true),
        };
        if is_new {
            let (guid, password) = (guid.to_vec(), password.to_owned());
            let recheck = Recheck { key, id, guid, password, mark: view.mark, at };
            drop(world.spawn(Box::pin(self.clone().run_recheck(recheck))));
        }
        self.ops.propose_as_node(BeginRecheck { user, id, deadline: at.after(RETRY_PERIOD) }).await
    }

    async fn run_recheck(self, recheck: Recheck) {
        let world = &self.ops.world;
        let wait = async {
            while world.wall() < recheck.at {
                world.sleep(CLOCK_POLL).await;
            }
        };
        let is_due = world.within(RECHECK_WAIT_MAX, wait).await.is_ok();
        self.rechecks.lock().remove(&recheck.key);
        let attempts = async {
            while !matches!(Box::pin(self.try_recheck(&recheck)).await, Ok(true)) {
                world.sleep(RETRY_PAUSE).await;
            }
        };
        if !is_due || world.within(RETRY_PERIOD, attempts).await.is_err() {
            let (tenant, user) = recheck.key.0;
            tracing::warn!(%tenant, %user, "cannot check a user's directory password again");
        }
    }

    /// Returns false if the directory is not available.
    async fn try_recheck(&self, recheck: &Recheck) -> Result<bool, OpError> {
        let Recheck { key: (user, ..), id, mark, .. } = *recheck;
        let view = self.ops.read_local(move |tables| directory_sync::find(tables, user.0)).await?;
        let is_confirmed = view.mark == mark
            && match self.check_at(user.0, &view, &recheck.guid, &recheck.password).await {
                PasswordVerdict::Right(_) => true,
                PasswordVerdict::Wrong | PasswordVerdict::Expired => false,
                PasswordVerdict::Unavailable => return Ok(false),
            };
        self.ops.propose_as_node(FinishRecheck { user, id, is_confirmed }).await?;
        Ok(true)
    }

    /// Signs out the users whose password was lost with its node, or could not be checked.
    pub(crate) async fn fail_overdue_rechecks(&self) -> Result<(), OpError> {
        let wall = self.ops.world.wall();
        let overdue = self
            .ops
            .read_local(move |tables| overdue_rechecks(tables, query::log_time(tables)?.max(wall)));
        for (user, id) in overdue.await? {
            self.ops.propose_as_node(FinishRecheck { user, id, is_confirmed: false }).await?;
        }
        Ok(())
    }
}
