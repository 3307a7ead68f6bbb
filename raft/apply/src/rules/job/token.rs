//! Ties a background copy, move or delete to the token that started it, so that revocation stops
//! it.

use node_base::{JobId, feature};
use raft_meta::query;
use raft_schema::caller::UserCaller;
use raft_schema::outcome::Refusal;
use raft_schema::table;
use raft_schema::table::job::{JobLimit, JobLimits, JobToken, JobTokens};
use raft_schema::tables::TableError;

use crate::rules::{Abort, Txn};

pub(super) fn bind(txn: &mut Txn<'_>, id: JobId, caller: &UserCaller) -> Result<(), Abort> {
    if caller.is_narrowed() {
        let row = JobLimit { limit: caller.limit, delegation: caller.delegation };
        table::put::<JobLimits>(txn.tables, &(id,), &row)?;
    }
    if txn.level()? < feature::TOKEN_BINDINGS {
        return Ok(());
    }
    let UserCaller { tenant, user, password_epoch, .. } = *caller;
    let mut ids: Vec<_> = caller.token_ids().collect();
    if let Some(token) = caller.token {
        ids.push(query::session::of_token(txn.reader(), (tenant, user, token))?);
    }
    let row = JobToken { user, ids, password_epoch, is_revoked: false };
    Ok(table::put::<JobTokens>(txn.tables, &(id,), &row)?)
}

/// Gives a job's stored caller the limits of its token, which have a row of their own.
pub(super) fn restore_limits(
    txn: &Txn<'_>,
    id: JobId,
    caller: &mut UserCaller,
) -> Result<(), TableError> {
    if let Some(row) = table::get::<JobLimits>(txn.reader(), &(id,))? {
        (caller.limit, caller.delegation) = (row.limit, row.delegation);
    }
    Ok(())
}

/// Ties a job to the token of the job that has started it.
pub(super) fn inherit(txn: &mut Txn<'_>, parent: JobId, child: JobId) -> Result<(), TableError> {
    let row = table::get::<JobTokens>(txn.reader(), &(parent,))?;
    row.map_or(Ok(()), |row| table::put::<JobTokens>(txn.tables, &(child,), &row))
}

/// Checks that the job may still act as its caller.
pub(super) fn admit(txn: &Txn<'_>, id: JobId, caller: &UserCaller) -> Result<(), Abort> {
    query::people::admit(txn.reader(), caller)??;
    let token = table::get::<JobTokens>(txn.reader(), &(id,))?;
    if token.as_ref().is_some_and(|it| it.is_revoked) {
        return Err(Refusal::SignedOut.into());
    }
    if token.is_some() || caller.is_narrowed() {
        // The job ends with the password, credential or delegation that its token came from.
        let password_epoch = token.and_then(|it| it.password_epoch);
        let caller = UserCaller { password_epoch, ..caller.clone() };
        query::people::admit_actor(txn.reader(), txn.now, &caller.into())??;
    }
    Ok(())
}
