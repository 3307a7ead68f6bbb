//! The rows that the rules for saves, share paths and passwords keep.

use node_base::TenantId;

use super::books::{Books, Subject};
use crate::table;
use crate::table::dav::MountNames;
use crate::table::identity::PasswordEpochs;
use crate::table::item::Items;
use crate::table::people::{LeftUsers, UserStatus, Users};
use crate::table::save::{NameHistories, NameHistoriesDue, RestrictionOrigins};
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
    for (key, _) in table::all::<RestrictionOrigins>(tables, &(tenant,))? {
        if !table::has::<Items>(tables, &key)? {
            books.stored(Subject::RestrictionOrigin(key.1), 1);
        }
    }
    let mut users = table::some::<MountNames>(tables, &(tenant,), usize::MAX)?;
    users.extend(table::some::<PasswordEpochs>(tables, &(tenant,), usize::MAX)?);
    for key in users {
        let user = table::get::<Users>(tables, &key)?;
        if user.is_none_or(|user| user.status == UserStatus::Deleted)
            && !table::has::<LeftUsers>(tables, &key)?
        {
            books.stored(Subject::UserRow(key.1), 1);
        }
    }
    Ok(())
}
