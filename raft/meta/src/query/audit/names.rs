//! The queue for pruning name histories.

use node_base::TenantId;
use raft_schema::table::range::RowCursor;
use raft_schema::table::save::{NameHistories, NameHistoriesDue};
use raft_schema::tables::{Reader, TableError};

use super::books::{Books, Subject};

pub(super) fn rows(
    tables: &dyn Reader,
    tenant: TenantId,
    books: &mut Books,
) -> Result<(), TableError> {
    let mut histories = RowCursor::<NameHistories>::new(&(tenant,));
    while let Some(((_, folder, name), row)) = histories.next(tables)? {
        books.counted(Subject::NameHistoryDue(Box::new((row.due, folder, name))), 1);
    }
    let mut queue = RowCursor::<NameHistoriesDue>::new(&());
    while let Some(((at, owner, folder, name), ())) = queue.next(tables)? {
        if owner == tenant {
            books.stored(Subject::NameHistoryDue(Box::new((Some(at), folder, name))), 1);
        }
    }
    Ok(())
}
