//! An LDAP sync holds back mass removals for review. This decides whether a confirmation without a
//! list id covers them: it must not cover a list that replaced the one the administrator saw.

use node_base::{Sha256, TenantId, feature};
use raft_meta::query::directory_sync;
use raft_schema::table;
use raft_schema::table::directory_sync::{ListKind, RemovalReview, RemovalReviews};
use raft_schema::tables::TableError;

use crate::rules::{Abort, Txn};

fn held(txn: &Txn<'_>, tenant: TenantId) -> Result<Option<Sha256>, TableError> {
    Ok(directory_sync::list(txn.reader(), tenant, ListKind::Removals)?.map(|list| list.id))
}

/// Returns the list of held removals, if the caller can mean no other.
pub(super) fn implied_list(txn: &Txn<'_>) -> Result<Option<Sha256>, Abort> {
    let (tenant, user) = txn.author()?;
    let review = table::get::<RemovalReviews>(txn.reader(), &(tenant,))?.unwrap_or_default();
    let is_meant = |id: &Sha256| review.first == Some(*id) || review.requested == Some((user, *id));
    Ok(held(txn, tenant)?.filter(is_meant))
}

/// With `is_request_waiting`, the sync that ended is not the requested one.
pub(super) fn note_end(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    is_request_waiting: bool,
) -> Result<(), TableError> {
    let held = held(txn, tenant)?;
    update(txn, tenant, |review| {
        review.first = review.first.or(held);
        if !is_request_waiting && review.requester.is_some() {
            review.requested = review.requester.take().zip(held);
        }
    })
}

pub(super) fn clear(txn: &mut Txn<'_>, tenant: TenantId) -> Result<(), TableError> {
    update(txn, tenant, |review| *review = RemovalReview::default())
}

pub(super) fn update(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    change: impl FnOnce(&mut RemovalReview),
) -> Result<(), TableError> {
    if txn.level()? < feature::DIRECTORY_REVIEWS {
        return Ok(());
    }
    let mut review = table::get::<RemovalReviews>(txn.reader(), &(tenant,))?.unwrap_or_default();
    change(&mut review);
    if review == RemovalReview::default() {
        return table::delete::<RemovalReviews>(txn.tables, &(tenant,));
    }
    table::put::<RemovalReviews>(txn.tables, &(tenant,), &review)
}
