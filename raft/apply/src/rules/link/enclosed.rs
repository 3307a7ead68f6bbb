//! Disables the links that a restriction encloses: those on an item that is restricted or moves
//! into a restricted folder, and those below it. A user keeps one by enabling it again.
//! The same holds for the links of a file that returns from the trash without being asked for.

use std::collections::{BTreeMap, BTreeSet};

use node_base::{LinkId, TenantId, UserId, feature, save_names};
use raft_meta::query::link as query;
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::item::{Children, Item, ItemId, TrashedChildren};
use raft_schema::table::link::{Link, LinkKind, Links, LinksByTarget};
use raft_schema::table::notice::NoticeKind;

use crate::rules::item::relocate::Transfer;
use crate::rules::permission::restrict;
use crate::rules::{Abort, Txn, audit, notice};

/// The links that one restriction names in the inbox of one user.
const NOTICES_MAX: usize = 50;

/// Returns the caller's tenant, unless there is nothing to do. An import also adds temporary
/// denials, so only the importer knows which of them are restrictions.
fn affected_tenant(txn: &Txn<'_>) -> Result<Option<TenantId>, Abort> {
    let Ok(caller) = txn.user() else { return Ok(None) };
    let applies = !caller.is_importing
        && txn.level()? >= feature::ENCLOSED_LINKS
        && !table::some::<LinksByTarget>(txn.reader(), &(caller.tenant,), 1)?.is_empty();
    Ok(applies.then_some(caller.tenant))
}

/// Returns whether a restriction of this item could disable a link.
pub(crate) fn has_links(txn: &Txn<'_>, chain: &Chain) -> Result<bool, Abort> {
    let Some(tenant) = affected_tenant(txn)? else { return Ok(false) };
    let (tables, target) = (txn.reader(), chain.target());
    // A connector imports an ACL for each new folder, so those must not read all links.
    if let Target::Item(ItemId::Folder(folder)) = target {
        let key = (tenant, chain.share_id, Some(folder));
        if table::some::<Children>(tables, &key, 1)?.is_empty()
            && table::some::<TrashedChildren>(tables, &key, 1)?.is_empty()
        {
            return Ok(!table::some::<LinksByTarget>(tables, &(tenant, target), 1)?.is_empty());
        }
    }
    Ok(!query::within(tables, tenant, target)?.is_empty())
}

/// Disables the links on an item that has got a restriction. With `covers_contents`, also those
/// below it.
pub(crate) fn on_restriction(
    txn: &mut Txn<'_>,
    target: Target,
    covers_contents: bool,
) -> Result<(), Abort> {
    disable_all(txn, target, covers_contents, "restriction")
}

/// Disables the links on a file that sync has restored.
pub(crate) fn on_return(txn: &mut Txn<'_>, target: Target) -> Result<(), Abort> {
    disable_all(txn, target, false, "deletion")
}

fn disable_all(
    txn: &mut Txn<'_>,
    target: Target,
    covers_contents: bool,
    cause: &str,
) -> Result<(), Abort> {
    let (Some(tenant), Target::Item(_)) = (affected_tenant(txn)?, target) else { return Ok(()) };
    let mut notices = BTreeMap::new();
    for id in query::within(txn.reader(), tenant, target)? {
        // A drop zone shows nothing. A link that is only paused or used up could open again.
        if let Some(link) = table::get::<Links>(txn.reader(), &(tenant, id))?
            && (covers_contents || link.root == target)
            && link.kind != LinkKind::Upload
            && link.revoked_at.is_none()
            && !link.settings.disabled
            && link.settings.expires_at.is_none_or(|end| txn.now < end)
        {
            disable(txn, (tenant, id), link, cause, &mut notices)?;
        }
    }
    Ok(())
}

/// Disables the links on and below an item that enters a restricted folder.
pub(crate) fn on_move(txn: &mut Txn<'_>, transfer: &Transfer) -> Result<(), Abort> {
    if !transfer.target.items.iter().any(|(_, folder)| folder.has_own_acl())
        || affected_tenant(txn)?.is_none()
        || returns_from_save(transfer)
    {
        return Ok(());
    }
    // A document that a program sets aside in its temporary folder comes back.
    let mut folder = transfer.target.clone();
    while is_file(&transfer.source) && has_temporary_folder(&folder.items) {
        folder = folder.parent();
    }
    if restrict::is_entered(txn, &folder, &transfer.source)? {
        on_restriction(txn, transfer.source.target(), true)?;
    }
    Ok(())
}

fn is_file(chain: &Chain) -> bool {
    matches!(chain.target(), Target::Item(ItemId::File(_)))
}

fn has_temporary_folder(folders: &[(ItemId, Item)]) -> bool {
    folders.iter().any(|(_, folder)| save_names::is_temporary_folder(folder.name.as_str()))
}

/// Returns whether the move brings back a document that was set aside during a save.
fn returns_from_save(Transfer { source, target, name, .. }: &Transfer) -> bool {
    let Some(((ItemId::File(_), file), folders)) = source.items.split_first() else { return false };
    source.share_id == target.share_id
        && (has_temporary_folder(folders)
            || file.name != *name && save_names::is_backup_of(file.name.as_str(), name.as_str()))
}

/// `notices` counts what each user has been sent by this restriction.
fn disable(
    txn: &mut Txn<'_>,
    key: (TenantId, LinkId),
    mut link: Link,
    cause: &str,
    notices: &mut BTreeMap<UserId, usize>,
) -> Result<(), Abort> {
    let old = link.settings.clone();
    link.settings.disabled = true;
    table::put::<Links>(txn.tables, &key, &link)?;
    let payload = vec![("fields", "disabled".to_owned()), ("cause", cause.to_owned())];
    let payload = audit::with_changes(txn, payload, Some(&old), Some(&link.settings))?;
    super::record(txn, "link.updated", key, link.root, payload)?;
    // A move through WebDAV or sync has no dialog that could name the link.
    for user in BTreeSet::from([link.creator, txn.author()?.1]) {
        let sent = notices.entry(user).or_default();
        *sent += 1;
        if *sent <= NOTICES_MAX {
            let kind = NoticeKind::LinkDisabled { link: key.1 };
            notice::send_from_system(txn, (key.0, user), link.root, kind)?;
        }
    }
    Ok(())
}
