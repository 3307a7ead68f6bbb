//! The queue for pruning name histories.

use node_base::TenantId;

use super::books::{Books, Subject};
use crate::table;
use crate::table::save::{NameHistories, NameHistoriesDue};
use crate::tables::{Reader, TableError};

pub(super) fn rows(
    tables: &dyn Reader,
    tenant: TenantId,
    books: &mut Books,
) -> Result<(), TableError> {
    for ((_, folder, name), row) in table::all::<NameHistories>(tables, &(tenant,))? {
        books.counted(Subject::NameHistoryDue(Box::new((row.due, folder, name))), 1);
    }
    for ((at, owner, folder, name), ()) in table::all::<NameHistoriesDue>(tables, &())? {
        if owner == tenant {
            books.stored(Subject::NameHistoryDue(Box::new((Some(at), folder, name))), 1);
        }
    }
    Ok(())
}
