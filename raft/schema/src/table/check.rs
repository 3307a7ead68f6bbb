//! The registry of all metadata tables by *kind*, the number that starts a table's keys, and the
//! check that a stored row decodes. A duplicate or reused kind fails the build.

use super::{
    Kind, TableInfo, acl, audit, change, chunk, cluster, conflict, derived, device, identity, item,
    job, kind_of, listing, people, quota, share, upload, vectorization,
};
use crate::tables::TableError;

const MODULES: &[&[TableInfo]] = &[
    super::account_code::TABLES,
    super::account_link::TABLES,
    acl::TABLES,
    super::antivirus::TABLES,
    super::attribute::TABLES,
    audit::TABLES,
    super::backup::TABLES,
    super::brand::TABLES,
    super::budget::TABLES,
    super::bulk::TABLES,
    super::certificate::TABLES,
    change::TABLES,
    chunk::TABLES,
    super::clock::TABLES,
    cluster::TABLES,
    super::comment::TABLES,
    super::compliance::TABLES,
    conflict::TABLES,
    super::connector::TABLES,
    super::conversion::TABLES,
    super::cors::TABLES,
    super::credential::TABLES,
    super::dav::TABLES,
    super::deletion::TABLES,
    derived::TABLES,
    device::TABLES,
    super::directory_sync::TABLES,
    super::guest::TABLES,
    super::history::TABLES,
    identity::TABLES,
    super::import::TABLES,
    item::TABLES,
    super::link::TABLES,
    listing::TABLES,
    super::lock::TABLES,
    job::TABLES,
    super::keys::TABLES,
    super::mail::TABLES,
    super::notice::TABLES,
    super::offboarding::TABLES,
    super::offline::TABLES,
    super::partial_restore::TABLES,
    people::TABLES,
    super::provisioning::TABLES,
    quota::TABLES,
    super::second_stage::TABLES,
    super::restore::TABLES,
    super::save::TABLES,
    super::second_factor::TABLES,
    super::session::TABLES,
    super::belonging::TABLES,
    share::TABLES,
    super::sharing::TABLES,
    super::sign_in::TABLES,
    super::token::TABLES,
    super::transfer::TABLES,
    upload::TABLES,
    vectorization::TABLES,
    super::webhook::TABLES,
    super::content_rule::TABLES,
];

/// Whether a kind belonged to a table that was removed.
const fn is_retired(kind: Kind) -> bool {
    // Feed consumers. No release wrote rows of these kinds.
    matches!(kind, 230..=234)
}

const TABLE_COUNT: usize = {
    let (mut count, mut module) = (0, 0);
    while module < MODULES.len() {
        count += MODULES[module].len();
        module += 1;
    }
    count
};

static BY_KIND: [TableInfo; TABLE_COUNT] = {
    let mut sorted = [MODULES[0][0]; TABLE_COUNT];
    let (mut count, mut module) = (0, 0);
    while module < MODULES.len() {
        let mut at = 0;
        while at < MODULES[module].len() {
            let table = MODULES[module][at];
            assert!(!is_retired(table.kind), "a table has a retired kind");
            let mut slot = count;
            while slot > 0 && sorted[slot - 1].kind >= table.kind {
                assert!(sorted[slot - 1].kind != table.kind, "two tables have the same kind");
                sorted[slot] = sorted[slot - 1];
                slot -= 1;
            }
            sorted[slot] = table;
            count += 1;
            at += 1;
        }
        module += 1;
    }
    sorted
};

/// Returns all tables, ordered by kind.
pub fn definitions() -> impl Iterator<Item = &'static TableInfo> {
    BY_KIND.iter()
}

pub fn definition(kind: Kind) -> Option<&'static TableInfo> {
    BY_KIND.get(BY_KIND.binary_search_by_key(&kind, |table| table.kind).ok()?)
}

/// Returns the name of a row's table. Fails if that is unknown, or the row does not decode.
pub fn check(key: &[u8], value: &[u8]) -> Result<&'static str, TableError> {
    let table = kind_of(key).and_then(definition);
    let table = table.ok_or(TableError::Invariant("a row belongs to no known table"))?;
    let checked = (table.check_key)(key).and_then(|()| (table.check_row)(value));
    checked.map_err(|source| TableError::Row { table: table.name, source })?;
    Ok(table.name)
}
