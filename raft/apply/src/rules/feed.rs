//! Appends to and trims the change log that sync clients follow. Each change is one row in its
//! share's log, numbered without gaps, and one entry in the tenant-wide index.
//!
//! Rows are the same for all users. [`raft_meta::query::feed`] filters them by permission on read.

use std::ops::ControlFlow;

use node_base::plant::{self, Bug};
use node_base::{GroupId, Name, ShareId, TenantId, UserId, VersionId, feature, limits};
use raft_schema::caller::Caller;
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::change::{
    AccessFactor, Arrivals, Change, ChangeAssistants, ChangeKind, Changes, Feed, GroupLogStarts,
    GroupLogs, PreviousAcl, ShareFeeds, TenantChanges, TenantFeeds, VisibilityChanges,
};
use raft_schema::table::item::{Body, ItemId, Items, Parent};
use raft_schema::tables::{Reader, TableError};

use super::{Abort, Txn};

/// The most entries of a user's group log.
const GROUP_LOG_MAX: usize = 256;

/// A change without its number, time and author.
pub(crate) struct Draft {
    pub(crate) target: Target,
    pub(crate) kind: ChangeKind,
    pub(crate) parent: Parent,
    pub(crate) name: Option<Name>,
    pub(crate) old: Option<(Parent, Name)>,
    pub(crate) version: Option<VersionId>,
    pub(crate) size: Option<u64>,
    pub(crate) subtree: bool,
    pub(crate) before: Option<PreviousAcl>,
}

/// The changed item must be written first.
pub(crate) fn append(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    share: ShareId,
    draft: Draft,
) -> Result<(), Abort> {
    let number = match draft.version {
        Some(_) => version_number(txn.reader(), tenant, draft.target)?,
        None => None,
    };
    let (by, device) = match txn.caller {
        Caller::User(user) if user.is_importing => (None, raft_meta::query::import::device()),
        Caller::User(user) => (Some(user.user), txn.device.cloned()),
        Caller::Link(visitor) => (Some(visitor.creator), None),
        Caller::Node(_) | Caller::System(_) => (None, None),
    };
    let change = Change {
        id: txn.new_id(),
        target: draft.target,
        kind: draft.kind,
        by,
        device,
        at: txn.now,
        parent: draft.parent,
        name: draft.name,
        old: draft.old,
        version: draft.version,
        number,
        size: draft.size,
        subtree: draft.subtree,
        before: draft.before,
    };
    let mut feed = table::get::<ShareFeeds>(txn.reader(), &(tenant, share))?.unwrap_or_default();
    feed.last += 1;
    table::put::<ShareFeeds>(txn.tables, &(tenant, share), &feed)?;
    table::put::<Changes>(txn.tables, &(tenant, share, feed.last), &change)?;
    if let Some(name) = super::tool_call::assistant_name(txn)? {
        table::put::<ChangeAssistants>(txn.tables, &(tenant, share, feed.last), &name)?;
    }
    // WebDAV does not show attributes, so its clients have nothing to look for.
    if change.kind != ChangeKind::Attributes {
        super::dav::stamp_ancestors(txn, tenant, &change)?;
    }
    super::history::after_change(txn, (tenant, share), &change)?;
    if let Some(aspect) = visibility_aspect(&change) {
        let key = (tenant, share, change.target);
        let mut latest = table::get::<VisibilityChanges>(txn.reader(), &key)?.unwrap_or_default();
        latest.note(aspect, feed.last);
        table::put::<VisibilityChanges>(txn.tables, &key, &latest)?;
    }
    let mut all = table::get::<TenantFeeds>(txn.reader(), &(tenant,))?.unwrap_or_default();
    if change.kind != ChangeKind::Permissions || !plant::on(Bug::ReuseTenantPosition) {
        all.last += 1;
    }
    table::put::<TenantFeeds>(txn.tables, &(tenant,), &all)?;
    table::put::<TenantChanges>(txn.tables, &(tenant, all.last), &(share, feed.last))?;
    if change.names_group()
        && txn.level()? >= feature::GROUP_LOGS
        && !plant::on(Bug::ForgetGroupLogStart)
        && !table::has::<GroupLogStarts>(txn.reader(), &(tenant,))?
    {
        table::put::<GroupLogStarts>(txn.tables, &(tenant,), &all.last)?;
    }
    Ok(())
}

/// Records that a user joins or leaves a group, if an earlier change may name that group.
pub(crate) fn log_group_change(
    txn: &mut Txn<'_>,
    key: (TenantId, UserId),
    group: GroupId,
) -> Result<(), TableError> {
    if !table::has::<GroupLogStarts>(txn.reader(), &(key.0,))? || plant::on(Bug::ForgetGroupChange)
    {
        return Ok(());
    }
    let feed = table::get::<TenantFeeds>(txn.reader(), &(key.0,))?.unwrap_or_default();
    let mut log = table::get::<GroupLogs>(txn.reader(), &key)?.unwrap_or_default();
    log.entries.retain(|(position, _)| *position > feed.forgotten);
    if log.entries.len() >= GROUP_LOG_MAX {
        log.forgotten = log.entries.remove(0).0;
    }
    log.entries.push((feed.last, group));
    table::put::<GroupLogs>(txn.tables, &key, &log)
}

/// Records that these items moved in from another share with this share's newest change.
pub(crate) fn record_arrivals(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    share: ShareId,
    items: impl Iterator<Item = ItemId>,
) -> Result<(), Abort> {
    let feed = table::get::<ShareFeeds>(txn.reader(), &(tenant, share))?.unwrap_or_default();
    for id in items {
        table::put::<Arrivals>(txn.tables, &(tenant, id), &feed.last)?;
    }
    Ok(())
}

fn version_number(
    tables: &dyn Reader,
    tenant: TenantId,
    target: Target,
) -> Result<Option<u32>, TableError> {
    let Target::Item(item) = target else { return Ok(None) };
    let row = table::get::<Items>(tables, &(tenant, item))?;
    Ok(row.and_then(|row| match row.body {
        Body::File(file) => Some(file.version),
        Body::Folder => None,
    }))
}

/// Returns how a change may alter which users can see its target and the target's descendants.
fn visibility_aspect(change: &Change) -> Option<AccessFactor> {
    match (change.kind, &change.before) {
        (ChangeKind::Permissions, Some(before)) => Some(before.factor()),
        (ChangeKind::Permissions, None) => Some(AccessFactor::Acl),
        (ChangeKind::Moved | ChangeKind::Restored, _) => Some(AccessFactor::Location),
        (
            ChangeKind::Created
            | ChangeKind::Updated
            | ChangeKind::Renamed
            | ChangeKind::Deleted
            | ChangeKind::Attributes,
            _,
        ) => None,
    }
}

/// Deletes changes that exceed both the retention period and the minimum count.
pub(crate) fn trim_share(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    share: ShareId,
    limit: u32,
) -> Result<u32, Abort> {
    let Some(mut feed) = table::get::<ShareFeeds>(txn.reader(), &(tenant, share))? else {
        return Ok(0);
    };
    let start = feed.forgotten;
    while may_trim(&feed, start, limit) {
        let key = (tenant, share, feed.forgotten + 1);
        match table::get::<Changes>(txn.reader(), &key)? {
            Some(change) if is_kept(txn, &change) => break,
            _ => delete_change(txn, &key)?,
        }
        feed.forgotten += 1;
    }
    if feed.forgotten > start {
        table::put::<ShareFeeds>(txn.tables, &(tenant, share), &feed)?;
    }
    Ok(count(feed.forgotten - start))
}

/// Trims the tenant-wide index. The final change of a purged share is deleted with its entry.
pub(crate) fn trim_tenant(txn: &mut Txn<'_>, tenant: TenantId, limit: u32) -> Result<u32, Abort> {
    let Some(mut feed) = table::get::<TenantFeeds>(txn.reader(), &(tenant,))? else {
        return Ok(0);
    };
    let start = feed.forgotten;
    while may_trim(&feed, start, limit) {
        let key = (tenant, feed.forgotten + 1);
        if let Some((share, number)) = table::get::<TenantChanges>(txn.reader(), &key)? {
            let named = (tenant, share, number);
            let change = table::get::<Changes>(txn.reader(), &named)?;
            if change.is_some_and(|change| is_kept(txn, &change)) {
                break;
            }
            if !table::has::<ShareFeeds>(txn.reader(), &(tenant, share))? {
                delete_change(txn, &named)?;
            }
        }
        table::delete::<TenantChanges>(txn.tables, &key)?;
        feed.forgotten += 1;
    }
    if feed.forgotten > start {
        table::put::<TenantFeeds>(txn.tables, &(tenant,), &feed)?;
    }
    Ok(count(feed.forgotten - start))
}

/// Trims up to `limit` rows over all tenants and shares, and returns their number.
pub(crate) fn trim(txn: &mut Txn<'_>, limit: u32) -> Result<u32, Abort> {
    let mut tenants = Vec::new();
    table::scan::<TenantFeeds>(txn.reader(), &(), &mut |(tenant,), _| {
        tenants.push(tenant);
        ControlFlow::Continue(())
    })?;
    let mut worked = 0;
    for tenant in tenants {
        worked += trim_tenant(txn, tenant, limit.saturating_sub(worked))?;
    }
    let left = limit.saturating_sub(worked);
    let swept = super::item::sweep(txn, super::item::Sweep::Feed, left, |txn, share, left| {
        trim_share(txn, share.0, share.1, left)
    })?;
    Ok(worked + swept)
}

fn delete_change(txn: &mut Txn<'_>, key: &(TenantId, ShareId, u64)) -> Result<(), TableError> {
    if table::has::<ChangeAssistants>(txn.reader(), key)? {
        table::delete::<ChangeAssistants>(txn.tables, key)?;
    }
    table::delete::<Changes>(txn.tables, key)
}

fn may_trim(feed: &Feed, start: u64, limit: u32) -> bool {
    feed.last - feed.forgotten > limits::CHANGES_KEPT_MIN
        && feed.forgotten - start < u64::from(limit)
}

fn is_kept(txn: &Txn<'_>, change: &Change) -> bool {
    txn.now.since(change.at) <= limits::CHANGES_KEPT
}

fn count(rows: u64) -> u32 {
    u32::try_from(rows).unwrap_or(u32::MAX)
}
