//! Ends the access that a directory's earlier password has given, once the password has changed.

use node_base::{TenantId, UserId};
use raft_meta::query::directory_sign_in;
use raft_schema::command::directory_sync::PasswordStamp;
use raft_schema::table;
use raft_schema::table::audit::Category;
use raft_schema::table::directory_sync::{PendingRecheck, PendingRechecks};
use raft_schema::table::identity::{DIRECTORY_PHC, Password, Passwords};
use raft_schema::table::people::Users;

use crate::rules::audit::{self, Draft};
use crate::rules::identity::store_password;
use crate::rules::people::user;
use crate::rules::{Abort, Txn, credential};

/// A change ends the sessions, the app passwords and a disabled local password. Any change may be a
/// reset after a theft: a directory marks a reset at most until the user chooses a password.
/// Returns whether the password has changed.
pub(super) fn note_password_stamp(
    txn: &mut Txn<'_>,
    key: (TenantId, UserId),
    old_phc: &str,
    stamp: Option<PasswordStamp>,
) -> Result<bool, Abort> {
    let phc = directory_sign_in::stamped_phc(old_phc, stamp);
    let Some(row) = directory_sign_in::usable_password(txn.reader(), key)? else {
        return Ok(false);
    };
    let stored = if row.is_in_directory() { row.phc.as_str() } else { DIRECTORY_PHC };
    if stored != old_phc || phc == old_phc || !directory_sign_in::applies_to(txn.reader(), key)? {
        return Ok(false);
    }
    let is_first = old_phc == DIRECTORY_PHC;
    let is_changed = if is_first {
        directory_sign_in::enabled_at(txn.reader(), key.0)?
            .is_some_and(|time| directory_sign_in::is_changed_since(stamp, time))
    } else {
        // A first stamp may only have become readable. The row has the time of the first sign-in.
        old_phc != directory_sign_in::stamped_phc(DIRECTORY_PHC, None)
            || directory_sign_in::is_changed_since(stamp, row.changed_at)
    };
    if is_changed {
        credential::revoke_app_passwords(txn, key.0, key.1)?;
    }
    // A new row would count as a use of the directory's password, which outlasts a promotion.
    if !table::has::<Passwords>(txn.reader(), &key)? {
        return Ok(is_changed);
    }
    if row.is_in_directory() && (is_first || !is_changed) {
        let row = Password { phc, changed_at: txn.now, ..row };
        table::put::<Passwords>(txn.tables, &key, &row)?;
    } else if is_changed {
        store_password(txn, key, &phc)?;
    }
    Ok(is_changed)
}

/// Ends all that a directory's previous password may have given. Sessions and app passwords create
/// each other, so those of the current password end too.
pub(super) fn revoke_previous_password(
    txn: &mut Txn<'_>,
    key: (TenantId, UserId),
    phc: &str,
    action: &'static str,
) -> Result<(), Abort> {
    // Replacing or removing the directory's password has ended its sessions already.
    let row = table::get::<Passwords>(txn.reader(), &key)?.filter(Password::is_in_directory);
    // What the user has obtained since a later sign-out must stay.
    let is_signed_out = row.as_ref().is_some_and(|row| row.phc != phc);
    if is_signed_out || !table::has::<Users>(txn.reader(), &key)? {
        return Ok(());
    }
    audit::record(txn, key.0, Draft::warning(Category::Security, action, key.1, Vec::new()))?;
    credential::revoke_app_passwords(txn, key.0, key.1)?;
    if row.is_some() {
        let phc = directory_sign_in::rechecked_phc(phc, txn.index);
        store_password(txn, key, &phc)?;
    }
    Ok(())
}

pub(super) fn begin_recheck(
    txn: &mut Txn<'_>,
    (tenant, user): (TenantId, UserId),
    id: u64,
    pending: &PendingRecheck,
) -> Result<(), Abort> {
    user::load(txn, tenant, user)?;
    Ok(table::put::<PendingRechecks>(txn.tables, &(tenant, user, id), pending)?)
}

pub(super) fn end_recheck(
    txn: &mut Txn<'_>,
    user: (TenantId, UserId),
    id: u64,
    has_run: bool,
) -> Result<(), Abort> {
    let key = (user.0, user.1, id);
    let Some(pending) = table::get::<PendingRechecks>(txn.reader(), &key)? else { return Ok(()) };
    table::delete::<PendingRechecks>(txn.tables, &key)?;
    if has_run {
        return Ok(());
    }
    revoke_previous_password(txn, user, &pending.phc, "user.password_not_rechecked")
}
