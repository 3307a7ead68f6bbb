//! Renames a file or folder, or sets a file's modification time and executable bit. This creates no
//! version, and an update that changes nothing writes nothing.

use node_base::{Name, Permission, TenantId, Timestamp};
use raft_schema::chain::{Chain, policy};
use raft_schema::outcome::{Invalid, ItemView, Refusal};
use raft_schema::table::change::ChangeKind;
use raft_schema::table::conflict::FileMetadata;
use raft_schema::table::item::{Body, Item, ItemId};

use super::tree::{
    check_path, feed_draft, leaf, list, load_live, parse_name, record_change, require_free, save,
    touch, unlist,
};
use super::{trash, version};
use crate::rules::{Abort, Txn, feed, lock};

#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Update<'a> {
    pub(crate) name: Option<&'a str>,
    pub(crate) client_modified_at: Option<Option<Timestamp>>,
    pub(crate) executable: Option<bool>,
    /// Restore the item from the trash first.
    pub(crate) restore: bool,
}

impl From<FileMetadata> for Update<'_> {
    fn from(FileMetadata { client_modified_at, executable }: FileMetadata) -> Self {
        Self { client_modified_at: client_modified_at.map(Some), executable, ..Self::default() }
    }
}

pub(crate) fn update(txn: &mut Txn<'_>, id: ItemId, update: Update<'_>) -> Result<ItemView, Abort> {
    if update.restore {
        trash::restore(txn, id)?;
    }
    let chain = load_live(txn, id, Permission::Write)?;
    if !update.restore {
        super::require_revision(txn, &chain)?;
    }
    let (tenant, _) = txn.author()?;
    let (_, mut item) = leaf(&chain)?;
    let old = item.clone();
    if update.client_modified_at.is_some() || update.executable.is_some() {
        set_file_stat(txn, tenant, id, &mut item, update)?;
    }
    if let Some(text) = update.name {
        item.name = parse_name(text, &chain)?;
    }
    if item == old {
        return super::view(txn, id);
    }
    let kind = if item.name == old.name { ChangeKind::Updated } else { ChangeKind::Renamed };
    if kind == ChangeKind::Renamed {
        rename(txn, &chain, &old, &mut item)?;
    }
    save(txn, tenant, id, &mut item)?;
    let mut draft = feed_draft(id, &item, kind);
    draft.old = (kind == ChangeKind::Renamed).then(|| (old.parent, old.name.clone()));
    feed::append(txn, tenant, item.share, draft)?;
    let action = match (kind, id) {
        (ChangeKind::Renamed, ItemId::Folder(_)) => "folder.renamed",
        (ChangeKind::Renamed, ItemId::File(_)) => "file.renamed",
        _ => "file.changed",
    };
    record_change(txn, action, &chain, Vec::new())?;
    super::view(txn, id)
}

fn rename(txn: &mut Txn<'_>, chain: &Chain, old: &Item, item: &mut Item) -> Result<(), Abort> {
    let (tenant, _) = txn.author()?;
    let (id, _) = leaf(chain)?;
    let folder = chain.parent();
    crate::rules::authorize::require_not_token_root(txn, chain)?;
    crate::rules::permission::mirrored::check_rename(txn, chain, &item.name)?;
    lock::require_unlocked(txn, chain, Permission::Delete)?;
    lock::release_urls(txn, chain.share_id, id)?;
    require_free(txn, &folder, &item.name, Some(id))?;
    check_path_growth(txn, &folder, &old.name, &item.name, id)?;
    touch(txn, item)?;
    crate::rules::save::history::note_leaving(txn, tenant, id, old)?;
    unlist(txn, tenant, id, old)?;
    Ok(list(txn, tenant, id, item, policy(&folder))?)
}

fn check_path_growth(
    txn: &mut Txn<'_>,
    folder: &Chain,
    old: &Name,
    new: &Name,
    id: ItemId,
) -> Result<(), Abort> {
    if new.as_str().len() <= old.as_str().len() {
        return Ok(());
    }
    check_path(txn, folder, new, Some(id))
}

fn set_file_stat(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    id: ItemId,
    item: &mut Item,
    update: Update<'_>,
) -> Result<(), Abort> {
    let (ItemId::File(id), Body::File(file)) = (id, &mut item.body) else {
        let rule = Invalid::Rule("can only be set on a file".to_owned());
        return Err(Refusal::invalid("client_modified_at", rule).into());
    };
    file.client_modified_at = update.client_modified_at.unwrap_or(file.client_modified_at);
    file.executable = update.executable.unwrap_or(file.executable);
    Ok(version::copy_stat(txn, (tenant, id), file)?)
}
