//! Copies: new items of the caller's with the contents that are current; no bytes move.

use std::collections::BTreeMap;

use node_base::{FileId, FolderId, Name, Permission};
use raft_meta::query::children;
use raft_schema::chain::{Chain, parent_of, policy};
use raft_schema::command::ParentRef;
use raft_schema::outcome::{ItemView, Refusal};
use raft_schema::table;
use raft_schema::table::change::ChangeKind;
use raft_schema::table::item::{
    Body, Content, Item, ItemId, ItemState, Parent, Version, Versions, folder_of,
};
use raft_schema::tables::TableError;

use super::commit::{bytes, current};
use super::hooks;
use super::place::{
    bottom, change, list, list_new, live, name as named, new_item, record, require_free,
    require_room, save, target, text as id_text,
};
use super::relocate::{Transfer, collect};
use super::subtree::{Descendants, too_many};
use crate::rules::quota::{self, Delta};
use crate::rules::{Step, Stop, content, feed};

/// References that one command takes up.
const CHUNKS_MAX: usize = 100_000;

/// Makes the checks of a copy: READ on the item and its descendants, CREATE on the target.
pub(crate) fn plan(
    step: &mut Step<'_>,
    id: ItemId,
    to: ParentRef,
    text: Option<&str>,
    descendants: Descendants,
) -> Result<Transfer, Stop> {
    let source = live(step, id, Permission::Read)?;
    super::require_revision(step, &source)?;
    let target = target(step, to)?;
    descendants.require(step, &source, Permission::Read)?;
    let name = named(text.unwrap_or(bottom(&source)?.1.name.as_str()), &target)?;
    require_free(step, &target, &name, None)?;
    require_room(step, &target, &name, Some(id))?;
    Ok(Transfer { source, target, name })
}

/// Copies an item and its descendants in one command.
pub(crate) fn item(
    step: &mut Step<'_>,
    id: ItemId,
    to: ParentRef,
    text: Option<&str>,
) -> Result<ItemView, Stop> {
    let transfer = plan(step, id, to, text, Descendants::Check)?;
    let (tenant, _) = step.who()?;
    let (_, source) = bottom(&transfer.source)?;
    let below = collect(step.reader(), tenant, id, &source)?;
    let mut copying = Copying::new(&transfer.target);
    let parent = parent_of(&transfer.target);
    let (copy, row) = copying.copy(step, id, &source, parent, transfer.name.clone())?;
    let mut folders = BTreeMap::from([(id, copy)]);
    for (id, source) in below {
        // Trashed items are not copied, and neither are their descendants.
        let parent = source.parent.and_then(|parent| folders.get(&ItemId::Folder(parent)));
        if let (ItemState::Live, Some(parent)) = (source.state, parent.copied()) {
            folders.insert(id, copying.descendant(step, id, &source, folder_of(parent))?);
        }
    }
    for held in &copying.contents {
        content::hold(step, tenant, transfer.target.share_id, held)?;
    }
    conclude(step, id, (copy, &row), copying.sum)?;
    super::view(step, copy)
}

/// Creates the top folder of a copy whose descendants exist already and add up to `sum`.
pub(crate) fn attach(
    step: &mut Step<'_>,
    transfer: &Transfer,
    copy: FolderId,
    sum: Delta,
) -> Result<(), Stop> {
    let (tenant, _) = step.who()?;
    let (source, _) = bottom(&transfer.source)?;
    let copy = ItemId::Folder(copy);
    let mut row = new_item(step, &transfer.target, transfer.name.clone(), Body::Folder)?;
    save(step, tenant, copy, &mut row)?;
    list(step, tenant, copy, &row, policy(&transfer.target))?;
    hooks::on_copy(step, tenant, source, copy)?;
    conclude(step, source, (copy, &row), Delta { folders: sum.folders + 1, ..sum })
}

/// Charges the quotas, and records the copy in the change feed and the audit log.
fn conclude(
    step: &mut Step<'_>,
    source: ItemId,
    (copy, row): (ItemId, &Item),
    sum: Delta,
) -> Result<(), Stop> {
    let (tenant, user) = step.who()?;
    quota::charge(step, tenant, row.share, user, sum)?;
    let mut draft = change(copy, row, ChangeKind::Created);
    draft.subtree = matches!(copy, ItemId::Folder(_));
    feed::append(step, tenant, row.share, draft)?;
    let action = match copy {
        ItemId::Folder(_) => "folder.copied",
        ItemId::File(_) => "file.copied",
    };
    record(step, tenant, action, copy, vec![("source", id_text(source))])
}

/// Writes the rows of copied items.
pub(crate) struct Copying<'a> {
    folder: &'a Chain,
    /// What the copies count against quotas.
    pub(crate) sum: Delta,
    /// The copies' contents. The caller takes the references to them.
    pub(crate) contents: Vec<Content>,
    chunks: usize,
}

impl<'a> Copying<'a> {
    pub(crate) fn new(target: &'a Chain) -> Self {
        Self { folder: target, sum: Delta::default(), contents: Vec::new(), chunks: 0 }
    }

    /// Copies one item into the copy of its parent, and returns the new id.
    pub(crate) fn descendant(
        &mut self,
        step: &mut Step<'_>,
        id: ItemId,
        source: &Item,
        parent: Parent,
    ) -> Result<ItemId, Stop> {
        let name = Name::new(source.name.as_str(), policy(self.folder))
            .map_err(|error| Refusal::invalid("name", error))?;
        Ok(self.copy(step, id, source, parent, name)?.0)
    }

    fn copy(
        &mut self,
        step: &mut Step<'_>,
        id: ItemId,
        source: &Item,
        parent: Parent,
        name: Name,
    ) -> Result<(ItemId, Item), Stop> {
        let (tenant, _) = step.who()?;
        let (copy, body) = match (id, &source.body) {
            (ItemId::File(id), Body::File(file)) => {
                let (copy, version) = self.copy_version(step, id, file.version)?;
                (ItemId::File(copy), Body::File(current(&version, 1)))
            }
            (ItemId::Folder(_), _) => {
                let copy: FolderId = step.new_id();
                self.sum.folders += 1;
                (ItemId::Folder(copy), Body::Folder)
            }
            (ItemId::File(_), Body::Folder) => {
                return Err(TableError::Invariant("a file's row is a folder's").into());
            }
        };
        let mut item = Item { parent, ..new_item(step, self.folder, name, body)? };
        let place = (tenant, item.share, parent);
        let taken = children::find(step.reader(), place, &item.name, &self.folder.share, None)?;
        if taken.is_some() {
            return Err(Refusal::NameConflict { item: None }.into());
        }
        save(step, tenant, copy, &mut item)?;
        list_new(step, tenant, copy, &item, policy(self.folder))?;
        hooks::on_copy(step, tenant, id, copy)?;
        Ok((copy, item))
    }

    fn copy_version(
        &mut self,
        step: &mut Step<'_>,
        id: FileId,
        number: u32,
    ) -> Result<(FileId, Version), Stop> {
        let (tenant, user) = step.who()?;
        let row = table::get::<Versions>(step.reader(), &(tenant, id, number))?;
        let row = row.ok_or(TableError::Invariant("a current version is not there"))?;
        self.chunks += match &row.content {
            Content::Inline(chunks) => chunks.len(),
            Content::Paged(_) => 1,
        };
        if self.chunks > CHUNKS_MAX {
            return Err(too_many("copy").into());
        }
        self.contents.push(row.content.clone());
        self.sum.files += 1;
        self.sum.bytes = self.sum.bytes.saturating_add(bytes(row.size));
        let copy: FileId = step.new_id();
        let version = Version { id: step.new_id(), created_by: user, created_at: step.now, ..row };
        super::version::put(step, (tenant, copy, 1), &version)?;
        Ok((copy, version))
    }
}
