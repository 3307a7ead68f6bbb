//! Keeps the journal of an import, so that any computer can continue it.
//!
//! A change can take several parts, and counts only with its last. One writer at a time extends a
//! journal, because two passes at once would import the same items twice.

use node_base::{Duration, Sha256, TenantId, limits};
use raft_meta::query::import::journal_tenant;
use raft_schema::command::import::{JOURNAL_PART_BYTES_MAX, JournalStep};
use raft_schema::outcome::Refusal;
use raft_schema::table::audit::Category;
use raft_schema::table::import::{ImportJournal, ImportJournalParts, ImportJournals};
use raft_schema::tables::TableError;
use raft_schema::{field, table};

use crate::rules::audit::{self, Draft};
use crate::rules::{Abort, Txn};

/// A writer that has been silent for this long can be replaced.
const LEASE: Duration = Duration::from_secs(60);
const JOURNALS_MAX: usize = 10_000;
/// The parts of one log. A pass adds about one for each link and comment.
const PARTS_MAX: u64 = 2_000_000;
/// The parts that one command deletes.
const DELETED_MAX: usize = 2_000;
const WRITER_BYTES_MAX: usize = 64;

type Key = (TenantId, Sha256);

pub(super) fn write(
    txn: &mut Txn<'_>,
    id: Sha256,
    writer: &str,
    step: &JournalStep,
) -> Result<(), Abort> {
    let key = (journal_tenant(&txn.viewer()?)?, id);
    field::line("writer", writer, WRITER_BYTES_MAX)?;
    let mut row = table::get::<ImportJournals>(txn.reader(), &key)?;
    if let JournalStep::Claim { name } = step {
        row = Some(claim(txn, key, row, (name, writer))?);
    }
    let Some(mut row) = row.filter(|row| row.writer.as_deref() == Some(writer)) else {
        let rule = "has lost the journal: another computer has continued or deleted this import";
        let is_repeated = *step == JournalStep::Release;
        return if is_repeated { Ok(()) } else { Err(field::rule("writer", rule).into()) };
    };
    match step {
        JournalStep::Claim { .. } | JournalStep::Renew => {}
        JournalStep::Release => row.writer = None,
        JournalStep::Append { number, data, is_last, replaces_all } => {
            let was_empty = row.first == row.end;
            if append(txn, key, &mut row, (*number, data))? && *is_last {
                row.first = if *replaces_all { row.end } else { row.first };
                row.end = row.next;
                if was_empty {
                    record(txn, key, "import.journal_created", &row)?;
                }
            }
        }
    }
    row.written_at = txn.now;
    // A pass that has recorded nothing leaves nothing.
    if row.writer.is_none() && row.first == row.end {
        return remove(txn, key, &row).map(drop);
    }
    delete_parts(txn, key, row.first)?;
    Ok(table::put::<ImportJournals>(txn.tables, &key, &row)?)
}

/// A time in the future is from before a reset of the clock.
fn is_in_use(txn: &Txn<'_>, row: &ImportJournal) -> bool {
    row.writer.is_some() && row.written_at <= txn.now && txn.now.since(row.written_at) < LEASE
}

fn in_use(name: &str) -> Refusal {
    let rule = "must wait: another computer runs this import, or has stopped it within a minute";
    field::rule(name, rule)
}

fn claim(
    txn: &Txn<'_>,
    key: Key,
    old: Option<ImportJournal>,
    (name, writer): (&str, &str),
) -> Result<ImportJournal, Abort> {
    field::line("name", name, limits::PATH_MAX)?;
    let old = match old {
        Some(old) if old.writer.as_deref() != Some(writer) && is_in_use(txn, &old) => {
            return Err(in_use("writer").into());
        }
        Some(old) => old,
        None => {
            let others = table::some::<ImportJournals>(txn.reader(), &(key.0,), JOURNALS_MAX)?;
            if others.len() == JOURNALS_MAX {
                let rule = format!("would exceed {JOURNALS_MAX} imports; forget finished ones");
                return Err(field::rule("id", &rule).into());
            }
            ImportJournal::default()
        }
    };
    let (name, writer) = (name.to_owned(), Some(writer.to_owned()));
    Ok(ImportJournal { name, writer, next: old.end, ..old })
}

/// Returns `false` if the part is there already.
fn append(
    txn: &mut Txn<'_>,
    (tenant, id): Key,
    row: &mut ImportJournal,
    (number, data): (u64, &Vec<u8>),
) -> Result<bool, Abort> {
    field::within("data", data.len() as u64, 1, JOURNAL_PART_BYTES_MAX as u64)?;
    let key = (tenant, id, number);
    if number < row.next
        && table::get::<ImportJournalParts>(txn.reader(), &key)?.as_ref() == Some(data)
    {
        return Ok(false);
    }
    if number != row.next {
        return Err(field::rule("number", &format!("must be {}", row.next)).into());
    }
    if row.next - row.first >= PARTS_MAX {
        return Err(field::rule("number", "exceeds the size of a journal").into());
    }
    table::put::<ImportJournalParts>(txn.tables, &key, data)?;
    row.next += 1;
    Ok(true)
}

/// Deletes some of the parts before this number, and returns how many.
fn delete_parts(txn: &mut Txn<'_>, key: Key, before: u64) -> Result<usize, TableError> {
    let oldest = table::some::<ImportJournalParts>(txn.reader(), &key, 1)?;
    let Some(&(.., oldest)) = oldest.first() else { return Ok(0) };
    let mut deleted = 0;
    for number in (oldest..before).take(DELETED_MAX) {
        let part = (key.0, key.1, number);
        if !table::has::<ImportJournalParts>(txn.reader(), &part)? {
            break;
        }
        table::delete::<ImportJournalParts>(txn.tables, &part)?;
        deleted += 1;
    }
    Ok(deleted)
}

/// Empties a journal, and deletes it unless parts remain. Returns whether they do.
fn remove(txn: &mut Txn<'_>, key: Key, row: &ImportJournal) -> Result<bool, Abort> {
    delete_parts(txn, key, u64::MAX)?;
    if table::some::<ImportJournalParts>(txn.reader(), &key, 1)?.is_empty() {
        table::delete::<ImportJournals>(txn.tables, &key)?;
        return Ok(false);
    }
    let empty = ImportJournal { first: row.end, next: row.end, writer: None, ..row.clone() };
    table::put::<ImportJournals>(txn.tables, &key, &empty)?;
    Ok(true)
}

pub(super) fn delete(txn: &mut Txn<'_>, id: Sha256) -> Result<u32, Abort> {
    let key = (journal_tenant(&txn.viewer()?)?, id);
    let Some(row) = table::get::<ImportJournals>(txn.reader(), &key)? else { return Ok(0) };
    if is_in_use(txn, &row) {
        return Err(in_use("id").into());
    }
    if row.first < row.end {
        record(txn, key, "import.journal_deleted", &row)?;
    }
    Ok(remove(txn, key, &row)?.into())
}

fn record(
    txn: &mut Txn<'_>,
    (tenant, id): Key,
    action: &'static str,
    row: &ImportJournal,
) -> Result<(), Abort> {
    let payload = vec![("name", row.name.clone()), ("journal_id", id.to_string())];
    audit::record(txn, tenant, Draft::info(Category::Admin, action, tenant, payload))
}
