//! Applies a path-based move or copy, such as WebDAV's. If it completes a save through a temporary
//! file, the content becomes a version of the document, which keeps its id and ACL. Otherwise it
//! replaces the destination. A *vacancy* is a name that a document has just left during a save.

use node_base::{Name, Permission, save_names};
use raft_meta::query::tree::holder;
use raft_schema::chain::Chain;
use raft_schema::command::save::NameTransfer;
use raft_schema::outcome::{ItemView, Refusal};
use raft_schema::table::item::ItemId;
use raft_schema::table::save::{Fact, SAVE_WINDOW, Vacancy};

use super::{chain_of, document, draft, folder_chain, scratch, successor, tenant};
use crate::rules::dav::{copy_properties, overwrite};
use crate::rules::item::subtree::Descendants;
use crate::rules::item::tree::{id_string, leaf, load_live, parse_name, record};
use crate::rules::item::{self, commit, copy, purge, relocate, trash};
use crate::rules::permission::restrict::{self, Age};
use crate::rules::{Abort, Txn, antivirus, audit, authorize, content};

struct ResolvedTransfer<'a> {
    command: &'a NameTransfer,
    source: Chain,
    /// The source's revision before this command.
    revision: u64,
    folder: Chain,
    name: Name,
}

pub(super) fn run(txn: &mut Txn<'_>, command: &NameTransfer) -> Result<ItemView, Abort> {
    let source = load_live(txn, command.item, Permission::Read)?;
    let (_, row) = leaf(&source)?;
    authorize::require_revision(txn, row.revision)?;
    // The steps below would compare the precondition with other items too.
    txn.if_revision = None;
    let folder = folder_chain(txn, command.to)?;
    let name = parse_name(&command.name, &folder)?;
    let occupant = holder(txn.reader(), tenant(txn)?, &folder, &name, Some(command.item))?;
    if command.replaces.is_some() && command.replaces != occupant {
        return Err(Refusal::PreconditionFailed.into());
    }
    let is_file = matches!(command.item, ItemId::File(_));
    let was_private = command.is_move && draft::end_privacy(txn, &source, occupant.is_some())?;
    let source = if was_private { chain_of(txn, command.item)? } else { source };
    let sets_aside = is_file
        && command.is_move
        && source.share_id == folder.share_id
        && !document::is_temporary_folder(&source.parent())
        && document::is_set_aside(&folder, &name, row.name.as_str());
    let transfer = ResolvedTransfer { command, source, revision: row.revision, folder, name };
    if sets_aside && transfer.needs_backup_copy(txn)? {
        let backup = run(txn, &NameTransfer { is_move: false, ..command.clone() })?;
        document::set_aside_in_place(txn, &transfer.source)?;
        return Ok(backup);
    }
    if is_file
        && !sets_aside
        && let Some((document, vacancy)) = transfer.saved_document(txn)?
    {
        transfer.save(txn, document, vacancy.as_ref())?;
        return item::view(txn, document);
    }
    let id = transfer.replace(txn)?;
    if let (ItemId::File(file), true) = (id, was_private) {
        draft::protect(txn, file, Age::Existing)?;
    }
    if sets_aside {
        document::vacate(txn, (id, &row), None)?;
    }
    item::view(txn, id)
}

impl ResolvedTransfer<'_> {
    /// Returns whether an editor sets a document aside in a way that needs DELETE: into a temporary
    /// folder, or over its earlier backup. A copy and a rename do the same within the role.
    fn needs_backup_copy(&self, txn: &Txn<'_>) -> Result<bool, Abort> {
        match self.command.replaces {
            None => Ok(document::is_temporary_folder(&self.folder)
                && scratch::must_stay(txn, &self.source)?),
            Some(ItemId::Folder(_)) => Ok(false),
            Some(file @ ItemId::File(_)) => {
                let (backup, (_, row)) = (chain_of(txn, file)?, leaf(&self.source)?);
                Ok(self.source.parent().target() == self.folder.target()
                    && save_names::is_derived_from(self.name.as_str(), row.name.as_str())
                    && scratch::must_stay(txn, &backup)?
                    && !restrict::is_more_restricted(txn, &self.source, &backup)?)
            }
        }
    }

    /// Returns the document that the source is the next version of.
    fn saved_document(&self, txn: &Txn<'_>) -> Result<Option<(ItemId, Option<Vacancy>)>, Abort> {
        let (document, vacancy) = match self.command.replaces {
            Some(file @ ItemId::File(_)) => (file, None),
            Some(ItemId::Folder(_)) => return Ok(None),
            None => match document::vacancy(txn, &self.folder, &self.name)? {
                Some(vacancy) if self.fills(txn, &vacancy)? => (vacancy.document, Some(vacancy)),
                _ => return Ok(None),
            },
        };
        // As a version, restricted content would reach the document's readers and links.
        let is_other_document = self.command.is_move
            && restrict::is_more_restricted(txn, &self.source, &chain_of(txn, document)?)?;
        Ok((!is_other_document).then_some((document, vacancy)))
    }

    /// Returns whether the source is new content for a vacancy, and not another document that
    /// takes the name, as when two files swap theirs.
    fn fills(&self, txn: &Txn<'_>, vacancy: &Vacancy) -> Result<bool, Abort> {
        if self.command.item == vacancy.document {
            return Ok(!self.command.is_move);
        }
        let is_beside = self.source.parent().target() == self.folder.target()
            || document::is_temporary_folder(&self.source.parent());
        let was_ready =
            vacancy.deletion.as_ref().is_none_or(|it| is_beside && self.revision < it.index);
        Ok(was_ready && (self.is_temporary()? || self.is_fresh(txn)?))
    }

    fn is_temporary(&self) -> Result<bool, Abort> {
        let (_, row) = leaf(&self.source)?;
        Ok(save_names::is_temporary(row.name.as_str())
            || save_names::is_derived_from(row.name.as_str(), self.name.as_str())
            || document::is_temporary_folder(&self.source.parent()))
    }

    /// Returns whether the caller has just created the source, and it has no earlier content.
    fn is_fresh(&self, txn: &Txn<'_>) -> Result<bool, Abort> {
        let (tenant, user) = txn.author()?;
        let (file, row) = commit::file_item(&self.source)?;
        let current = commit::file_of(&self.source)?.version;
        Ok(row.created_by == user
            && txn.now.since(row.created_at) <= SAVE_WINDOW
            && !overwrite::has_history(txn.reader(), tenant, file, current)?)
    }

    /// Returns whether the source only reserves its name. davfs2 moves such a file over the
    /// document and uploads the content seconds later. The document must not be empty meanwhile.
    fn is_placeholder(&self, txn: &Txn<'_>) -> Result<bool, Abort> {
        let file = commit::file_of(&self.source)?;
        let is_unwritten = (file.size, file.version, file.client_modified_at) == (0, 1, None);
        Ok(self.command.is_move && is_unwritten && self.is_fresh(txn)?)
    }

    /// Makes the source's content the document's next version.
    fn save(
        &self,
        txn: &mut Txn<'_>,
        document: ItemId,
        vacancy: Option<&Vacancy>,
    ) -> Result<(), Abort> {
        let (tenant, source) = (tenant(txn)?, self.command.item);
        if self.command.is_move
            && self.source.share_id != self.folder.share_id
            && !self.is_fresh(txn)?
        {
            relocate::require_may_leave_share(txn, &self.source)?;
        }
        draft::require_not_held(txn, &self.source)?;
        let (file, body) = (commit::file_item(&self.source)?.0, commit::file_of(&self.source)?);
        let is_foreign = antivirus::queue::is_foreign(txn, file, body.version)?;
        let prepared = overwrite::content_of(txn, &self.source, &chain_of(txn, document)?)?;
        content::add_ref(txn, tenant, self.folder.share_id, &prepared.content)?;
        copy_properties(txn, tenant, source, document)?;
        // Before anything is charged, so that the content counts against quotas only once.
        let is_trashed = self.command.is_move && !self.purge_or_trash(txn)?;
        if let Some(vacancy) = vacancy {
            document::bring_back(txn, vacancy, (&self.folder, &self.name))?;
        }
        let chain = load_live(txn, document, Permission::Write)?;
        if !self.is_placeholder(txn)? {
            commit::replace(txn, &chain, prepared)?;
            if is_foreign {
                let saved = commit::stored_file(txn, commit::file_item(&chain)?.0, false)?;
                antivirus::queue::mark_foreign(txn, saved.file, saved.number)?;
            }
        }
        if is_trashed {
            successor::restrict_to(txn, source, Some(document), Age::Trashed)?;
        }
        let payload = vec![
            ("source", id_string(source)),
            ("source_path", audit::path(txn.reader(), tenant, &leaf(&self.source)?.1)?),
            ("source_share_id", self.source.share_id.to_string()),
        ];
        let action = if self.command.is_move { "file.replaced" } else { "file.copied" };
        record(txn, tenant, action, document, payload)
    }

    /// Removes the source, and returns whether it was purged. Only a program's own temporary file
    /// is, unless a legal hold or a retention policy protects it.
    fn purge_or_trash(&self, txn: &mut Txn<'_>) -> Result<bool, Abort> {
        let id = self.command.item;
        let purge = |txn: &mut Txn<'_>| match self.source.share_id == self.folder.share_id {
            true => purge::without_content(txn, id),
            false => purge::item(txn, id, Descendants::Check),
        };
        if self.is_temporary()? && self.is_fresh(txn)? && txn.attempt(purge)?.is_ok() {
            return Ok(true);
        }
        scratch::delete_draft(txn, id).map(|()| false)
    }

    /// Puts the source, or a copy of it, at the name. What was there goes to the trash.
    fn replace(&self, txn: &mut Txn<'_>) -> Result<ItemId, Abort> {
        let NameTransfer { item, to, replaces, is_move, .. } = *self.command;
        if let Some(replaced) = replaces {
            trash::delete(txn, replaced)?;
        }
        if !is_move {
            let copy = copy::item(txn, item, to, Some(self.name.as_str()))?.id;
            successor::inherit(txn, copy, (&self.folder, &self.name), Age::New)?;
            if document::is_set_aside(&self.folder, &self.name, leaf(&self.source)?.1.name.as_str())
            {
                successor::restrict_to(txn, copy, Some(item), Age::New)?;
            }
            return Ok(copy);
        }
        document::move_to(txn, item, &self.folder, &self.name)?;
        successor::inherit_after_move(txn, &self.source)?;
        if replaces.is_some() {
            successor::restrict_for(txn, item, replaces, (Age::Existing, Fact::Path))?;
            // It must not lose what the folder that it comes from denied.
            let moved = chain_of(txn, item)?;
            if moved.parent().target() != self.source.parent().target() {
                restrict::carry_over(txn, &self.source, &moved, (Age::Existing, Fact::Content))?;
            }
        }
        Ok(item)
    }
}
