//! Reads the attributes of files and folders.

use node_base::TenantId;

use crate::table;
use crate::table::attribute::{Attributes, ItemAttributes};
use crate::table::item::ItemId;
use crate::tables::{Reader, TableError};

/// Returns an item's attributes, which may be empty. The caller checks permissions.
pub fn of(tables: &dyn Reader, tenant: TenantId, item: ItemId) -> Result<Attributes, TableError> {
    Ok(table::get::<ItemAttributes>(tables, &(tenant, item))?.unwrap_or_default())
}
