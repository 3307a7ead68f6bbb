//! Rules for the attributes of files and folders.

use node_base::TenantId;

use super::Step;
use crate::table;
use crate::table::attribute::ItemAttributes;
use crate::table::item::ItemId;
use crate::tables::TableError;

/// Gives `to` the attributes of `from`, if that has any.
pub(crate) fn copy_attributes(
    step: &mut Step<'_>,
    tenant: TenantId,
    from: ItemId,
    to: ItemId,
) -> Result<(), TableError> {
    match table::get::<ItemAttributes>(step.reader(), &(tenant, from))? {
        Some(row) => table::put::<ItemAttributes>(step.tables, &(tenant, to), &row),
        None => Ok(()),
    }
}
