//! Lets the clients of a suspended tenant continue in the destination: their cursors stay valid,
//! and so do their refresh tokens.
//!
//! An active tenant's clients may have seen more than a snapshot has. Their cursors expire, which
//! makes them merge.

use node_base::TenantId;

use crate::table::change::{ShareFeeds, TenantFeeds};
use crate::table::identity::{GrantKind, Grants};
use crate::table::range::RowCursor;
use crate::table::share::Shares;
use crate::table::transfer::{ExportCounts, FeedOrigin, ShareFeedOrigins, TenantFeedOrigins};
use crate::table::{self, Table};
use crate::tables::{TableError, Writer};

/// Whether importing a row needs [`CONTINUITY_LEVEL`](table::transfer::CONTINUITY_LEVEL).
pub(crate) fn needs_continuity(key: &[u8]) -> bool {
    let kinds = [Grants::KIND, ExportCounts::KIND, ShareFeedOrigins::KIND, TenantFeedOrigins::KIND];
    table::kind_of(key).is_some_and(|kind| kinds.contains(&kind))
}

/// Whether a row is a refresh token of one of the tenant's users, or the family of one.
pub fn is_sign_in(tenant: TenantId, key: &[u8], value: &[u8]) -> bool {
    table::decode::<Grants>(key, value).ok().flatten().is_some_and(|(_, grant)| {
        matches!(grant.kind, GrantKind::Refresh { .. } | GrantKind::Family)
            && grant.user.is_some_and(|user| user.0 == tenant)
    })
}

/// Drops the tokens whose family the archive lacks. They were revoked, or name another tenant's.
pub(super) fn drop_ended_sign_ins(tables: &mut dyn Writer) -> Result<(), TableError> {
    let mut grants = RowCursor::<Grants>::new(&());
    while let Some((key, grant)) = grants.next(tables)? {
        if let GrantKind::Refresh { family, .. } = grant.kind
            && table::get::<Grants>(tables, &(family,))?.map(|it| it.kind)
                != Some(GrantKind::Family)
        {
            table::delete::<Grants>(tables, &key)?;
        }
    }
    Ok(())
}

/// Records where each feed ends. Call it before the feeds get new incarnations.
pub(super) fn record_origins(tables: &mut dyn Writer, tenant: TenantId) -> Result<(), TableError> {
    let exports = table::get::<ExportCounts>(tables, &(tenant,))?.unwrap_or_default();
    let mut shares = RowCursor::<Shares>::new(&());
    while let Some((key, share)) = shares.next(tables)? {
        let last = table::get::<ShareFeeds>(tables, &key)?.unwrap_or_default().last;
        let origin = FeedOrigin { last, exports };
        table::put::<ShareFeedOrigins>(tables, &(tenant, key.1, share.incarnation), &origin)?;
    }
    let feed = table::get::<TenantFeeds>(tables, &(tenant,))?.unwrap_or_default();
    let origin = FeedOrigin { last: feed.last, exports };
    table::put::<TenantFeedOrigins>(tables, &(tenant, feed.incarnation), &origin)
}
