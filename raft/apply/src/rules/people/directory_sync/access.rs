//! Sets two switches of a tenant's LDAP directory: whether it verifies sign-in passwords, and
//! whether it may be on a private network.

use node_base::TenantId;
use raft_meta::query::directory_sign_in;
use raft_schema::field;
use raft_schema::table::audit::Category;
use raft_schema::table::directory_sync::{DirectorySignIns, PrivateDirectories};
use raft_schema::table::{self, Table};

use crate::rules::audit::{self, Draft};
use crate::rules::{Abort, Txn};

pub(super) fn set_sign_in(txn: &mut Txn<'_>, is_enabled: bool) -> Result<(), Abort> {
    if !is_enabled && directory_sign_in::applies_to(txn.reader(), txn.author()?)? {
        let rule = "you sign in through this directory; ask an administrator with a local password";
        return Err(field::rule("directory", rule).into());
    }
    let since = is_enabled.then_some(txn.now);
    set_flag::<DirectorySignIns>(txn, "sign_in", since.as_ref())
}

pub(super) fn set_private(txn: &mut Txn<'_>, is_private: bool) -> Result<(), Abort> {
    set_flag::<PrivateDirectories>(txn, "private_network", is_private.then_some(&()))
}

fn set_flag<T: Table<Key = (TenantId,)>>(
    txn: &mut Txn<'_>,
    name: &'static str,
    row: Option<&T::Row>,
) -> Result<(), Abort> {
    let (tenant, _) = txn.author()?;
    match (table::has::<T>(txn.reader(), &(tenant,))?, row) {
        (false, Some(row)) => table::put::<T>(txn.tables, &(tenant,), row)?,
        (true, None) => table::delete::<T>(txn.tables, &(tenant,))?,
        _ => return Ok(()),
    }
    let payload = vec![(name, row.is_some().to_string())];
    audit::record(
        txn,
        tenant,
        Draft::info(Category::Admin, "directory.configured", tenant, payload),
    )
}
