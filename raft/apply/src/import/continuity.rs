//! Keeps change-feed cursors and refresh tokens valid when a suspended tenant moves to this
//! cluster. An active tenant's clients may have seen more than the export has, so their cursors
//! expire, which makes them merge.

use node_base::TenantId;
use raft_schema::table;
use raft_schema::table::change::{ShareFeeds, TenantFeeds};
use raft_schema::table::connector::ConnectorStates;
use raft_schema::table::identity::{GrantKind, Grants};
use raft_schema::table::range::RowCursor;
use raft_schema::table::restore::MergingConnectors;
use raft_schema::table::share::Shares;
use raft_schema::table::transfer::{ExportCounts, FeedOrigin, ShareFeedOrigins, TenantFeedOrigins};
use raft_schema::tables::{TableError, Writer};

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

/// Records where each feed ends. Call it before the import invalidates the feeds' cursors.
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

/// An active tenant's connectors may have run since the export, so their records are outdated.
pub(super) fn mark_merging_connectors(tables: &mut dyn Writer) -> Result<(), TableError> {
    for (key, mut state) in table::all::<ConnectorStates>(tables, &())? {
        state.held_deletions = 0;
        table::put::<ConnectorStates>(tables, &key, &state)?;
        table::put::<MergingConnectors>(tables, &key, &())?;
    }
    Ok(())
}
