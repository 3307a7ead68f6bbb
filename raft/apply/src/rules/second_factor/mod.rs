//! Two-factor sign-in with TOTP and recovery codes. Each code is accepted once in the cluster, and
//! guesses are throttled for each user.

#[cfg(test)]
mod tests;

use node_base::plant::{self, Bug};
use node_base::{Duration, Sha256, TenantId, UserId, backoff, sha256};
use raft_meta::query::directory_sign_in::usable_password;
use raft_meta::query::identity::throttled_until;
use raft_meta::query::second_factor::{is_required, require_holder};
use raft_schema::command::audit::Origin;
use raft_schema::command::second_factor::{
    CodeAttempt, CodeProof, CodeVerdict, NewFactor, SecondFactorCommand,
};
use raft_schema::outcome::{CommandOutput, Refusal, ResourceKind};
use raft_schema::table::account_code::SecurityChange;
use raft_schema::table::audit::Category;
use raft_schema::table::identity::Passwords;
use raft_schema::table::people::{UserStatus, Users};
use raft_schema::table::second_factor::{
    RECOVERY_CODES, SecondFactor, SecondFactorTenants, SecondFactors,
};
use raft_schema::{field, table};

use super::audit::{self, Draft};
use super::people::user;
use super::{Abort, Txn, identity, mail};
use crate::rules::authorize;

/// The wrong code that starts the first wait. Each further one doubles the wait. Its maximum is far
/// above that for passwords, because a code has only six digits.
const FAILURES_BEFORE_WAIT: u32 = 5;
const WAIT_MIN: Duration = Duration::from_secs(60);
pub(super) const WAIT_MAX: Duration = Duration::from_secs(24 * 3_600);

pub(crate) fn run(
    txn: &mut Txn<'_>,
    command: &SecondFactorCommand,
) -> Result<CommandOutput, Abort> {
    match command {
        SecondFactorCommand::UseCode { attempt, proof } => {
            return use_code(txn, attempt, *proof).map(CommandOutput::Code);
        }
        SecondFactorCommand::AcceptPassword { user } => accept_password(txn, *user)?,
        SecondFactorCommand::Enroll { attempt, new } => enroll(txn, attempt, new)?,
        SecondFactorCommand::ReplaceRecoveryCodes { digests } => replace_codes(txn, digests)?,
        SecondFactorCommand::Disable {} => disable(txn)?,
        SecondFactorCommand::Reset { user } => reset(txn, *user)?,
        SecondFactorCommand::SetPolicy { is_required } => set_policy(txn, *is_required)?,
    }
    Ok(CommandOutput::Done)
}

fn load(txn: &Txn<'_>, key: (TenantId, UserId)) -> Result<SecondFactor, Abort> {
    let row = table::get::<SecondFactors>(txn.reader(), &key)?;
    Ok(row.ok_or_else(|| field::rule("code", "two-step verification is off for this account"))?)
}

fn accept_password(txn: &mut Txn<'_>, key: (TenantId, UserId)) -> Result<(), Abort> {
    let row = usable_password(txn.reader(), key)?;
    let row = row.ok_or(Refusal::NotFound(ResourceKind::User))?;
    if let Some(until) = throttled_until(row.failures, row.failed_at).filter(|at| txn.now < *at) {
        return Err(Refusal::Throttled { until }.into());
    }
    let status = table::get::<Users>(txn.reader(), &key)?.map(|user| user.status);
    if !matches!(status, Some(UserStatus::Active | UserStatus::Pending)) {
        return Err(Refusal::Suspended.into());
    }
    let row = identity::accepted_password(txn, key, row)?;
    Ok(table::put::<Passwords>(txn.tables, &key, &row)?)
}

fn use_code(
    txn: &mut Txn<'_>,
    attempt: &CodeAttempt,
    proof: CodeProof,
) -> Result<CodeVerdict, Abort> {
    let (mut row, id) = (load(txn, attempt.user)?, attempt.user.1);
    let blocked_until = row.blocked_until.filter(|until| txn.now < *until);
    let method = match (proof, blocked_until) {
        // A recovery code cannot be guessed, so it also ends a wait that an attacker has caused.
        (CodeProof::Recovery(digest), _) if row.recovery_codes.contains(&digest) => {
            if !plant::on(Bug::ReuseRecoveryCode) {
                row.recovery_codes.retain(|other| *other != digest);
            }
            let left = vec![("left", row.recovery_codes.len().to_string())];
            let draft = Draft::warning(Category::Security, "user.recovery_code_used", id, left);
            record(txn, attempt, true, draft)?;
            "recovery_code"
        }
        (_, Some(until)) => return Err(Refusal::Throttled { until }.into()),
        (CodeProof::TimeStep { revision, step: at }, None)
            if revision == row.revision && at > row.last_step =>
        {
            row.last_step = at;
            "one_time_code"
        }
        (_, None) => {
            row.failures = row.failures.saturating_add(1);
            let doublings = row.failures.checked_sub(FAILURES_BEFORE_WAIT);
            row.blocked_until =
                doublings.map(|count| txn.now.after(backoff::delay(WAIT_MIN, count, WAIT_MAX)));
            table::put::<SecondFactors>(txn.tables, &attempt.user, &row)?;
            let draft =
                Draft::warning(Category::Authentication, "user.second_factor_failed", id, vec![]);
            record(txn, attempt, false, draft)?;
            return Ok(CodeVerdict::Rejected);
        }
    };
    (row.failures, row.blocked_until) = (0, None);
    table::put::<SecondFactors>(txn.tables, &attempt.user, &row)?;
    if attempt.is_sign_in {
        sign_in(txn, attempt, method)?;
    }
    Ok(CodeVerdict::Accepted)
}

fn sign_in(txn: &mut Txn<'_>, attempt: &CodeAttempt, method: &str) -> Result<(), Abort> {
    let (tenant, id) = attempt.user;
    user::note_sign_in(txn, tenant, id)?;
    super::belonging::source::require_usable_password(txn, (tenant, id))?;
    let payload = vec![("second_factor", method.to_owned())];
    let draft = Draft::info(Category::Authentication, "user.signed_in", id, payload);
    record(txn, attempt, true, draft)
}

fn record(
    txn: &mut Txn<'_>,
    attempt: &CodeAttempt,
    succeeded: bool,
    draft: Draft,
) -> Result<(), Abort> {
    let origin = Origin::of_sign_in(attempt.user.1, succeeded, attempt.client.clone());
    audit::record_for(txn, attempt.user.0, draft, Some(origin))
}

fn checked_codes(digests: &[Sha256]) -> Result<Vec<Sha256>, Refusal> {
    if digests.len() > RECOVERY_CODES {
        return Err(field::rule("recovery_codes", "has too many entries"));
    }
    Ok(digests.to_vec())
}

fn enroll(txn: &mut Txn<'_>, attempt: &CodeAttempt, new: &NewFactor) -> Result<(), Abort> {
    let key = attempt.user;
    let password = table::get::<Passwords>(txn.reader(), &key)?;
    let old = table::get::<SecondFactors>(txn.reader(), &key)?;
    if password.map(|row| sha256(row.phc.as_bytes())) != Some(new.password)
        || old.map(|row| row.revision) != new.replaces
    {
        return Err(Refusal::PreconditionFailed.into());
    }
    let row = SecondFactor {
        secret: new.secret.clone(),
        revision: txn.index,
        enabled_at: txn.now,
        last_step: new.step,
        recovery_codes: checked_codes(&new.recovery_codes)?,
        failures: 0,
        blocked_until: None,
    };
    table::put::<SecondFactors>(txn.tables, &key, &row)?;
    mail::report_security_change(txn, key, SecurityChange::SecondFactorSet)?;
    let draft = Draft::info(Category::Security, "user.second_factor_enabled", key.1, vec![]);
    record(txn, attempt, true, draft)?;
    if attempt.is_sign_in {
        // The tenant's requirement had stopped these sessions, and they must not resume.
        identity::end_grants(txn, key.0, key.1)?;
        sign_in(txn, attempt, "one_time_code")?;
    }
    Ok(())
}

fn replace_codes(txn: &mut Txn<'_>, digests: &[Sha256]) -> Result<(), Abort> {
    require_holder(&txn.viewer()?)?;
    let key = txn.author()?;
    let row = SecondFactor { recovery_codes: checked_codes(digests)?, ..load(txn, key)? };
    table::put::<SecondFactors>(txn.tables, &key, &row)?;
    mail::report_security_change(txn, key, SecurityChange::RecoveryCodes)?;
    let draft = Draft::info(Category::Security, "user.recovery_codes_replaced", key.1, vec![]);
    audit::record(txn, key.0, draft)
}

fn disable(txn: &mut Txn<'_>) -> Result<(), Abort> {
    require_holder(&txn.viewer()?)?;
    let key = txn.author()?;
    load(txn, key)?;
    if is_required(txn.reader(), key.0)? {
        return Err(Refusal::PermissionDenied.into());
    }
    table::delete::<SecondFactors>(txn.tables, &key)?;
    mail::report_security_change(txn, key, SecurityChange::SecondFactorRemoved)?;
    let draft = Draft::warning(Category::Security, "user.second_factor_disabled", key.1, vec![]);
    audit::record(txn, key.0, draft)
}

fn reset(txn: &mut Txn<'_>, id: UserId) -> Result<(), Abort> {
    let (tenant, _) = user::load_for_admin(txn, id)?;
    // A stolen session must not be enough to remove its own second factor.
    if txn.user().is_ok_and(|caller| caller.user == id) {
        let rule = "you cannot reset your own second factor; ask another administrator";
        return Err(field::rule("user_id", rule).into());
    }
    if !table::has::<SecondFactors>(txn.reader(), &(tenant, id))? {
        return Ok(());
    }
    table::delete::<SecondFactors>(txn.tables, &(tenant, id))?;
    identity::end_grants(txn, tenant, id)?;
    mail::report_security_change(txn, (tenant, id), SecurityChange::SecondFactorRemoved)?;
    let draft = Draft::warning(Category::Security, "user.second_factor_reset", id, vec![]);
    audit::record(txn, tenant, draft)
}

fn set_policy(txn: &mut Txn<'_>, required: bool) -> Result<(), Abort> {
    authorize::require_admin(txn)?;
    let (tenant, _) = txn.author()?;
    match (is_required(txn.reader(), tenant)?, required) {
        (false, true) => table::put::<SecondFactorTenants>(txn.tables, &(tenant,), &())?,
        (true, false) => table::delete::<SecondFactorTenants>(txn.tables, &(tenant,))?,
        _ => return Ok(()),
    }
    let payload = vec![("required", required.to_string())];
    let draft = Draft::info(Category::Security, "tenant.second_factor_set", tenant, payload);
    audit::record(txn, tenant, draft)
}
