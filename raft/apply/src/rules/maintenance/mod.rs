//! Dispatches the maintenance commands that nodes propose, such as expiry and garbage collection.
//!
//! Each does bounded work and is safe to repeat or lose. The metadata store alone determines what
//! is due and holds all progress, so any node can continue.

mod checksum;
pub(super) mod chunk_gc;
mod expire;
pub(crate) mod gc_pin;
mod lost;
mod reencode;
mod release;
mod rollback;
mod shares;
#[cfg(test)]
mod tests;
mod users;

use raft_schema::caller::Caller;
use raft_schema::command::MaintenanceCommand;
use raft_schema::outcome::{CommandOutput, Refusal};

use super::{Abort, Txn, cluster, idempotency};

pub(crate) fn run(txn: &mut Txn<'_>, command: &MaintenanceCommand) -> Result<CommandOutput, Abort> {
    if !matches!(txn.caller, Caller::Node(_)) {
        return Err(Refusal::WrongCaller.into());
    }
    let worked = match command {
        MaintenanceCommand::Bootstrap { .. }
        | MaintenanceCommand::StartNode { .. }
        | MaintenanceCommand::RotateLease { .. } => {
            return cluster::run(txn, command);
        }
        MaintenanceCommand::Reencode { tenant, chunks } => {
            return reencode::commit(txn, *tenant, chunks, reencode::Purpose::Reencoding);
        }
        MaintenanceCommand::ReplaceUnreadable { tenant, chunks } => {
            return reencode::commit(txn, *tenant, chunks, reencode::Purpose::Repair);
        }
        MaintenanceCommand::PinChunks { hold, seconds } => {
            return gc_pin::set(txn, *hold, *seconds);
        }
        // Expiry waits after a clock jump. Lapsed backups still release their chunks and slots.
        MaintenanceCommand::Expire { .. }
            if raft_meta::query::clock::is_unconfirmed(txn.reader())? =>
        {
            gc_pin::expire(txn)?
        }
        MaintenanceCommand::Expire { limit } => expire::run(txn, *limit)?,
        MaintenanceCommand::Release { limit } => release::run(txn, *limit)?,
        MaintenanceCommand::CollectChunks { before, limit } => {
            chunk_gc::collect(txn, *before, *limit)?
        }
        MaintenanceCommand::AckDeletions { up_to } => chunk_gc::confirm_deleted(txn, *up_to)?,
        MaintenanceCommand::SetChecksum { tenant, file, number, version, sha256 } => {
            checksum::set(txn, (*tenant, *file, *number), *version, *sha256)?
        }
        MaintenanceCommand::ReportLost { tenant, chunks, are_lost } => {
            lost::mark(txn, *tenant, chunks, *are_lost)?
        }
        MaintenanceCommand::StartContentCheck {} => {
            return Ok(CommandOutput::Lease(lost::start_check(txn)?));
        }
        MaintenanceCommand::FinishContentCheck { check } => lost::finish_check(txn, *check)?,
        MaintenanceCommand::DropLostResults { results } => {
            super::derived::drop_obsolete(txn, results)?
        }
        MaintenanceCommand::RecordStop {} => rollback::record_stop(txn)?,
        MaintenanceCommand::RecordStart { is_first, salt } => {
            rollback::record_start(txn, *is_first, *salt)?
        }
        MaintenanceCommand::RecordRollback { salt } => rollback::record_proof(txn, *salt)?,
        MaintenanceCommand::SaveResponse { tenant, user, key, response } => {
            return Ok(idempotency::store_response(txn, &(*tenant, *user, key.clone()), response)?);
        }
    };
    Ok(CommandOutput::Processed(worked))
}

fn count(rows: usize) -> u32 {
    u32::try_from(rows).unwrap_or(u32::MAX)
}
