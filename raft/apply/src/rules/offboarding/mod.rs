//! Off-boarding: one commit ends a user's access, and a job hands their data to a successor.

pub(super) mod handover;
pub(super) mod merge;
#[cfg(test)]
mod tests;

use node_base::{JobId, TenantId, UserId};
use raft_meta::query;
use raft_schema::caller::Scope;
use raft_schema::chain::Chain;
use raft_schema::command::job::OFFBOARDING_JOB;
use raft_schema::outcome::Refusal;
use raft_schema::table::audit::Category;
use raft_schema::table::belonging::SettledBelongings;
use raft_schema::table::job::ActiveJobs;
use raft_schema::table::offboarding::{
    HandoverCounts, MergedUsers, Offboarding, Offboardings, Phase,
};
use raft_schema::table::people::{Principal, User, UserStatus, Users};
use raft_schema::table::second_factor::SecondFactors;
use raft_schema::{field, table};

use super::audit::{self, Draft};
use super::job::restore::stop;
use super::people::user;
use super::{Abort, Txn, belonging, identity, job, session, share, sync};

/// Rows of devices that the first commit deletes. The job deletes the rest.
const DEVICE_ROWS_MAX: usize = 1_000;

pub(super) fn start(
    txn: &mut Txn<'_>,
    (leaver, successor): (UserId, UserId),
    revokes_links: bool,
) -> Result<JobId, Abort> {
    let (viewer, caller) = (txn.viewer()?, txn.user()?.clone());
    let old = query::offboarding::authorize(txn.reader(), &viewer, (leaver, successor));
    let (old, tenant) = (old.map_err(stop)?, caller.tenant);
    // A credential that cannot reach files must not give them away.
    if !caller.scopes.contains(Scope::FilesWrite) {
        return Err(Refusal::ScopeMissing(Scope::FilesWrite).into());
    }
    let key = (tenant, leaver);
    require_idle(txn, key)?;
    let was_administrator = query::offboarding::may_have_administered(&old);
    belonging::begin(txn, key, was_administrator)?;
    query::offboarding::require_own_key(txn.reader(), &viewer, leaver).map_err(stop)?;
    let mut new = old.clone();
    if old.status != UserStatus::Deleted {
        (new.status, new.admin_role, new.revision) = (UserStatus::Suspended, None, txn.index);
        belonging::source::put_user(txn, key, &new)?;
        // Activating the account must revive nothing that the user could sign in with.
        identity::remove_password(txn, key)?;
        table::delete::<SecondFactors>(txn.tables, &key)?;
        session::end_all(txn, key, |_| true)?;
    }
    identity::end_grants(txn, tenant, leaver)?;
    sync::forget_user(txn, key, DEVICE_ROWS_MAX)?;

    let checkpoint = leaver.to_bytes().to_vec();
    let job = job::create(txn, OFFBOARDING_JOB, Some(tenant), Some(caller.user), checkpoint)?;
    let row = Offboarding {
        caller,
        successor,
        revokes_links,
        started_at: txn.now,
        job,
        phase: Phase::Devices,
        counts: HandoverCounts::default(),
        skipped: Vec::new(),
    };
    table::put::<Offboardings>(txn.tables, &key, &row)?;
    table::delete::<MergedUsers>(txn.tables, &key)?;
    let payload = vec![
        ("successor_id", successor.to_string()),
        ("job_id", job.to_string()),
        ("revoke_links", revokes_links.to_string()),
    ];
    let payload = audit::with_changes(txn, payload, Some(&old), Some(&new))?;
    let draft = Draft::warning(Category::Admin, "offboarding.started", leaver, payload);
    audit::record(txn, tenant, draft)?;
    belonging::settle(txn, key, successor)?;
    Ok(job)
}

fn require_idle(txn: &Txn<'_>, key: (TenantId, UserId)) -> Result<(), Abort> {
    match table::get::<Offboardings>(txn.reader(), &key)? {
        Some(row) if table::has::<ActiveJobs>(txn.reader(), &(row.job,))? => {
            let rule = format!("is being off-boarded; wait for {} or cancel it", row.job);
            Err(field::rule("user_id", &rule).into())
        }
        _ => Ok(()),
    }
}

/// Lets an off-boarded user be activated, with a new personal share if the old one was handed over.
pub(super) fn reinstate(txn: &mut Txn<'_>, id: UserId) -> Result<(), Abort> {
    // For all other users, the activation itself checks the caller.
    if let Ok((tenant, _)) = txn.author()
        && !query::offboarding::is_offboarded(txn.reader(), tenant, id)?
    {
        return Ok(());
    }
    let (tenant, row) = user::load_for_admin(txn, id)?;
    if !query::offboarding::is_offboarded(txn.reader(), tenant, id)? {
        return Ok(());
    }
    require_idle(txn, (tenant, id))?;
    table::delete::<SettledBelongings>(txn.tables, &(tenant, id))?;
    table::delete::<MergedUsers>(txn.tables, &(tenant, id))?;
    table::delete::<Offboardings>(txn.tables, &(tenant, id))?;
    if row.is_guest() {
        return Ok(());
    }
    let personal = row.personal_share.map(|share| Chain::root(txn.reader(), tenant, share));
    if personal.transpose()?.flatten().is_none_or(|root| root.share.owner != Principal::User(id)) {
        let personal_share = Some(share::create_personal(txn, tenant, id, &row.display_name)?);
        table::put::<Users>(txn.tables, &(tenant, id), &User { personal_share, ..row })?;
    }
    Ok(())
}
