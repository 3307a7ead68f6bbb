//! The list of all tables, and the check that a stored row decodes.

use super::{
    Table, acl, audit, change, chunk, cluster, conflict, decode, derived, device, identity, item,
    job, listing, people, quota, share, upload, vectorization,
};
use crate::tables::TableError;

/// The tables of every module.
const MODULES: &[&[TableInfo]] = &[
    acl::TABLES,
    audit::TABLES,
    super::budget::TABLES,
    change::TABLES,
    chunk::TABLES,
    cluster::TABLES,
    super::compliance::TABLES,
    conflict::TABLES,
    super::connector::TABLES,
    super::credential::TABLES,
    super::dav::TABLES,
    derived::TABLES,
    device::TABLES,
    identity::TABLES,
    item::TABLES,
    super::link::TABLES,
    listing::TABLES,
    super::lock::TABLES,
    job::TABLES,
    super::mail::TABLES,
    people::TABLES,
    super::provisioning::TABLES,
    quota::TABLES,
    super::save::TABLES,
    share::TABLES,
    upload::TABLES,
    vectorization::TABLES,
    super::webhook::TABLES,
    super::content_rule::TABLES,
];

/// Whether a kind belonged to a table that was removed.
const fn is_retired(kind: u8) -> bool {
    // Feed consumers. No release wrote rows of these kinds.
    matches!(kind, 230..=234)
}

/// The tables by kind. A kind that is retired or used twice fails the build.
static BY_KIND: [Option<TableInfo>; 256] = {
    let mut by_kind = [None; 256];
    let mut module = 0;
    while module < MODULES.len() {
        let mut at = 0;
        while at < MODULES[module].len() {
            let table = MODULES[module][at];
            assert!(!is_retired(table.kind), "a table has a retired kind");
            assert!(by_kind[table.kind as usize].is_none(), "two tables have the same kind");
            by_kind[table.kind as usize] = Some(table);
            at += 1;
        }
        module += 1;
    }
    by_kind
};

/// A table's definition without its types.
#[derive(Debug, Clone, Copy)]
pub struct TableInfo {
    pub kind: u8,
    pub name: &'static str,
    decode: fn(&[u8], &[u8]) -> Result<(), TableError>,
}

impl TableInfo {
    pub(super) const fn of<T: Table>() -> Self {
        let decode = |key: &[u8], value: &[u8]| decode::<T>(key, value).map(drop);
        Self { kind: T::KIND, name: T::NAME, decode }
    }
}

/// Returns all tables, ordered by kind.
pub fn definitions() -> impl Iterator<Item = &'static TableInfo> {
    BY_KIND.iter().flatten()
}

/// Decodes a row and returns the name of its table.
///
/// # Errors
/// If the row does not decode or belongs to no known table.
pub fn check(key: &[u8], value: &[u8]) -> Result<&'static str, TableError> {
    let table = key.first().and_then(|kind| BY_KIND[usize::from(*kind)].as_ref());
    let table = table.ok_or(TableError::Invariant("a row belongs to no known table"))?;
    (table.decode)(key, value)?;
    Ok(table.name)
}

#[cfg(test)]
mod tests {
    use super::check;
    use crate::fixture::Fixture;

    #[test]
    fn every_row_of_a_cluster_is_of_a_table() {
        let fixture = Fixture::new();
        for (key, value) in fixture.tables.rows() {
            check(key, value).expect("it was written by this version");
            assert!(check(key, &value[1..]).is_err() || value.len() == 1, "{key:?}");
            assert!(check(&key[..key.len() - 1], value).is_err() || key.len() == 1, "{key:?}");
        }
        assert!(check(&[0], &[1]).is_err() && check(&[], &[]).is_err());
    }
}
