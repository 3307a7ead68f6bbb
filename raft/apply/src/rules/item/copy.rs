//! Copies files and folders by adding references to their current content, so no data moves. The
//! caller owns the copies and is charged for them. Old versions, ACLs and trash are not copied,
//! and neither is what the caller cannot read.

use std::collections::BTreeMap;

use node_base::plant::{self, Bug};
use node_base::{FileId, FolderId, Name, Permission, feature};
use raft_meta::access::FilterCache;
use raft_meta::query::children;
use raft_schema::chain::{Chain, parent_of, policy};
use raft_schema::command::ParentRef;
use raft_schema::outcome::{ItemView, Refusal};
use raft_schema::table;
use raft_schema::table::antivirus::ScanSubject;
use raft_schema::table::change::ChangeKind;
use raft_schema::table::item::{
    Body, Content, Item, ItemId, ItemState, Parent, Version, Versions, folder_of,
};
use raft_schema::tables::TableError;

use super::commit::{file_body, signed};
use super::hooks;
use super::relocate::{Transfer, collect};
use super::subtree::{Descendants, too_many};
use super::tree::{
    check_path, destination_of, feed_draft, id_string, leaf, list, list_new, load_live, new_item,
    parse_name, record, require_free, save,
};
use crate::rules::quota::{self, Delta};
use crate::rules::{Abort, Txn, antivirus, content, feed};

/// The most chunk references that one command adds.
const CHUNKS_MAX: usize = 100_000;

/// Makes the checks of a copy: READ on the item, CREATE on the target.
pub(crate) fn plan(
    txn: &mut Txn<'_>,
    id: ItemId,
    to: ParentRef,
    text: Option<&str>,
    descendants: Descendants,
) -> Result<Transfer, Abort> {
    let source = load_live(txn, id, Permission::Read)?;
    super::require_revision(txn, &source)?;
    crate::rules::save::draft::require_not_held(txn, &source)?;
    let target = destination_of(txn, to)?;
    if txn.level()? < feature::PARTIAL_COPIES {
        descendants.require(txn, &source, Permission::Read)?;
    }
    let name = parse_name(text.unwrap_or(leaf(&source)?.1.name.as_str()), &target)?;
    require_free(txn, &target, &name, None)?;
    check_path(txn, &target, &name, Some(id))?;
    Ok(Transfer { source, target, name, keeps_imported_acl: false })
}

pub(crate) fn item(
    txn: &mut Txn<'_>,
    id: ItemId,
    to: ParentRef,
    text: Option<&str>,
) -> Result<ItemView, Abort> {
    at_version(txn, (id, None), to, text)
}

/// Like [`item`]. With a version's number, a file's copy has that version's content.
pub(crate) fn at_version(
    txn: &mut Txn<'_>,
    (id, number): (ItemId, Option<u32>),
    to: ParentRef,
    text: Option<&str>,
) -> Result<ItemView, Abort> {
    let transfer = plan(txn, id, to, text, Descendants::Check)?;
    let (tenant, _) = txn.author()?;
    let (_, mut source) = leaf(&transfer.source)?;
    if let (ItemId::File(file), Some(number)) = (id, number) {
        let version = table::get::<Versions>(txn.reader(), &(tenant, file, number))?;
        source.body = Body::File(file_body(&version.ok_or(Refusal::PreconditionFailed)?, number));
    }
    let below = collect(txn.reader(), tenant, id, &source)?;
    let mut copier = Copier::new(&transfer.target);
    let parent = parent_of(&transfer.target);
    let (copy, row) = copier.copy(txn, id, &source, parent, transfer.name.clone())?;
    let mut folders = BTreeMap::from([(id, copy)]);
    let viewer = txn.viewer()?;
    let mut filters = FilterCache::new(&viewer);
    for (id, source) in below {
        // The descendants of an item that is left out have no parent here.
        let parent = source.parent.and_then(|parent| folders.get(&ItemId::Folder(parent)));
        if let Some(parent) = parent.copied()
            && is_copied(txn, &mut filters, id, &source)?
        {
            folders.insert(id, copier.descendant(txn, id, &source, folder_of(parent))?);
        }
    }
    for held in &copier.contents {
        content::add_ref(txn, tenant, transfer.target.share_id, held)?;
    }
    finish(txn, id, (copy, &row), copier.sum)?;
    super::view(txn, copy)
}

/// Returns whether the copy of a folder includes one of its descendants.
pub(crate) fn is_copied(
    txn: &Txn<'_>,
    filters: &mut FilterCache<'_>,
    id: ItemId,
    item: &Item,
) -> Result<bool, TableError> {
    if item.state != ItemState::Live || txn.level()? < feature::PARTIAL_COPIES {
        return Ok(item.state == ItemState::Live);
    }
    let Some(folder) = filters.folder(txn.reader(), item.share, item.parent)? else {
        return Ok(false);
    };
    Ok(folder.mask(txn.reader(), id, item)?.contains(Permission::Read))
}

/// Creates the top folder of a copy whose descendants exist already and add up to `sum`.
pub(crate) fn attach(
    txn: &mut Txn<'_>,
    transfer: &Transfer,
    copy: FolderId,
    sum: Delta,
) -> Result<(), Abort> {
    let (tenant, _) = txn.author()?;
    let (source, _) = leaf(&transfer.source)?;
    let copy = ItemId::Folder(copy);
    let mut row = new_item(txn, &transfer.target, transfer.name.clone(), Body::Folder)?;
    save(txn, tenant, copy, &mut row)?;
    list(txn, tenant, copy, &row, policy(&transfer.target))?;
    hooks::on_copy(txn, tenant, source, copy)?;
    finish(txn, source, (copy, &row), Delta { folders: sum.folders + 1, ..sum })
}

/// Charges the quotas, and records the copy in the change feed and the audit log.
fn finish(
    txn: &mut Txn<'_>,
    source: ItemId,
    (copy, row): (ItemId, &Item),
    sum: Delta,
) -> Result<(), Abort> {
    let (tenant, user) = txn.author()?;
    quota::charge(txn, tenant, row.share, user, sum)?;
    let mut draft = feed_draft(copy, row, ChangeKind::Created);
    draft.subtree = matches!(copy, ItemId::Folder(_));
    feed::append(txn, tenant, row.share, draft)?;
    let action = match copy {
        ItemId::Folder(_) => "folder.copied",
        ItemId::File(_) => "file.copied",
    };
    record(txn, tenant, action, copy, vec![("source", id_string(source))])
}

pub(crate) struct Copier<'a> {
    folder: &'a Chain,
    /// What the copies count against quotas.
    pub(crate) sum: Delta,
    /// The copies' contents. The caller takes the references to them.
    pub(crate) contents: Vec<Content>,
    chunks: usize,
}

impl<'a> Copier<'a> {
    pub(crate) fn new(target: &'a Chain) -> Self {
        Self { folder: target, sum: Delta::default(), contents: Vec::new(), chunks: 0 }
    }

    /// Copies one item into the copy of its parent, and returns the new id.
    pub(crate) fn descendant(
        &mut self,
        txn: &mut Txn<'_>,
        id: ItemId,
        source: &Item,
        parent: Parent,
    ) -> Result<ItemId, Abort> {
        let name = Name::new(source.name.as_str(), policy(self.folder))
            .map_err(|error| Refusal::invalid("name", error))?;
        Ok(self.copy(txn, id, source, parent, name)?.0)
    }

    fn copy(
        &mut self,
        txn: &mut Txn<'_>,
        id: ItemId,
        source: &Item,
        parent: Parent,
        name: Name,
    ) -> Result<(ItemId, Item), Abort> {
        let (tenant, _) = txn.author()?;
        let (copy, body) = match (id, &source.body) {
            (ItemId::File(id), Body::File(file)) => {
                let (copy, version) = self.copy_version(txn, id, file.version)?;
                (ItemId::File(copy), Body::File(file_body(&version, 1)))
            }
            (ItemId::Folder(_), _) => {
                let copy: FolderId = txn.new_id();
                self.sum.folders += 1;
                (ItemId::Folder(copy), Body::Folder)
            }
            (ItemId::File(_), Body::Folder) => {
                return Err(TableError::Invariant("a file's row is a folder's").into());
            }
        };
        let mut item = Item { parent, ..new_item(txn, self.folder, name, body)? };
        let place = (tenant, item.share, parent);
        let taken = children::find(txn.reader(), place, &item.name, &self.folder.share, None)?;
        if taken.is_some() {
            return Err(Refusal::NameConflict { item: None }.into());
        }
        save(txn, tenant, copy, &mut item)?;
        list_new(txn, tenant, copy, &item, policy(self.folder))?;
        hooks::on_copy(txn, tenant, id, copy)?;
        Ok((copy, item))
    }

    fn copy_version(
        &mut self,
        txn: &mut Txn<'_>,
        id: FileId,
        number: u32,
    ) -> Result<(FileId, Version), Abort> {
        let (tenant, user) = txn.author()?;
        let row = table::get::<Versions>(txn.reader(), &(tenant, id, number))?;
        let row = row.ok_or(TableError::Invariant("a current version is missing"))?;
        self.chunks += match &row.content {
            Content::Inline(chunks) => chunks.len(),
            Content::Paged(_) => 1,
        };
        if self.chunks > CHUNKS_MAX {
            return Err(too_many("copy").into());
        }
        self.contents.push(row.content.clone());
        self.sum.files += 1;
        self.sum.bytes = self.sum.bytes.saturating_add(signed(row.size));
        let copy: FileId = txn.new_id();
        let version = Version { id: txn.new_id(), created_by: user, created_at: txn.now, ..row };
        super::version::put(txn, (tenant, copy, 1), &version)?;
        if antivirus::queue::is_foreign(txn, id, number)? {
            antivirus::queue::mark_foreign(txn, copy, 1)?;
        }
        if plant::on(Bug::ForgetCopyScan) {
            antivirus::queue::remove(txn, (tenant, ScanSubject::Version(copy, 1)))?;
        }
        Ok((copy, version))
    }
}
