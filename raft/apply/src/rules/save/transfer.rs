//! A move or copy to a name: a step of a save, or one item that replaces another.

use node_base::{Name, Permission, save_names};
use raft_meta::query::tree::holder;
use raft_schema::chain::Chain;
use raft_schema::command::save::NameTransfer;
use raft_schema::outcome::{ItemView, Refusal};
use raft_schema::table::item::ItemId;
use raft_schema::table::save::{SAVE_WINDOW, Vacancy};

use super::{chain_of, document, folder_chain, successor, tenant};
use crate::rules::dav::{copy_properties, overwrite};
use crate::rules::item::place::{bottom, live, name as named, record, text};
use crate::rules::item::subtree::Descendants;
use crate::rules::item::{self, commit, copy, purge, relocate, trash};
use crate::rules::permission::restrict::{self, Age};
use crate::rules::{Step, Stop, audit, authorize, content};

/// A transfer with its source and destination looked up.
struct ResolvedTransfer<'a> {
    command: &'a NameTransfer,
    source: Chain,
    folder: Chain,
    name: Name,
}

pub(super) fn run(step: &mut Step<'_>, command: &NameTransfer) -> Result<ItemView, Stop> {
    let source = live(step, command.item, Permission::Read)?;
    let (_, row) = bottom(&source)?;
    authorize::require_revision(step, row.revision)?;
    // The steps below would compare the precondition with other items too.
    step.if_revision = None;
    let folder = folder_chain(step, command.to)?;
    let name = named(&command.name, &folder)?;
    let occupant = holder(step.reader(), tenant(step)?, &folder, &name, Some(command.item))?;
    if command.replaces.is_some() && command.replaces != occupant {
        return Err(Refusal::PreconditionFailed.into());
    }
    let is_file = matches!(command.item, ItemId::File(_));
    let sets_aside = is_file
        && command.is_move
        && source.share_id == folder.share_id
        && !document::is_temporary_folder(&source.parent())
        && document::is_set_aside(&folder, &name, row.name.as_str());
    let transfer = ResolvedTransfer { command, source, folder, name };
    if is_file
        && !sets_aside
        && let Some((document, vacancy)) = transfer.saved_document(step)?
    {
        transfer.save(step, document, vacancy.as_ref())?;
        return item::view(step, document);
    }
    let id = transfer.replace(step)?;
    if sets_aside {
        document::vacate(step, (id, &row), None)?;
    }
    item::view(step, id)
}

impl ResolvedTransfer<'_> {
    /// Returns the document that the source is the next version of.
    fn saved_document(&self, step: &Step<'_>) -> Result<Option<(ItemId, Option<Vacancy>)>, Stop> {
        let (document, vacancy) = match self.command.replaces {
            Some(file @ ItemId::File(_)) => (file, None),
            Some(ItemId::Folder(_)) => return Ok(None),
            None => match document::vacancy(step, &self.folder, &self.name)? {
                Some(vacancy) if self.fills(step, &vacancy)? => (vacancy.document, Some(vacancy)),
                _ => return Ok(None),
            },
        };
        // As a version, restricted content would reach the document's readers and links.
        let is_other_document = self.command.is_move
            && restrict::is_more_restricted(step, &self.source, &chain_of(step, document)?)?;
        Ok((!is_other_document).then_some((document, vacancy)))
    }

    /// Returns whether the source is new content for a vacancy, and not another document that
    /// takes the name, as when two files swap theirs.
    fn fills(&self, step: &Step<'_>, vacancy: &Vacancy) -> Result<bool, Stop> {
        let (id, row) = bottom(&self.source)?;
        if id == vacancy.document {
            return Ok(!self.command.is_move);
        }
        let is_beside = self.source.parent().target() == self.folder.target()
            || document::is_temporary_folder(&self.source.parent());
        let was_ready =
            vacancy.deletion.as_ref().is_none_or(|it| is_beside && row.revision < it.index);
        Ok(was_ready && (self.is_temporary()? || self.is_fresh(step)?))
    }

    fn is_temporary(&self) -> Result<bool, Stop> {
        let (_, row) = bottom(&self.source)?;
        Ok(save_names::is_temporary(row.name.as_str())
            || save_names::is_derived_from(row.name.as_str(), self.name.as_str())
            || document::is_temporary_folder(&self.source.parent()))
    }

    /// Returns whether the caller has just created the source, and it has no earlier content.
    fn is_fresh(&self, step: &Step<'_>) -> Result<bool, Stop> {
        let (tenant, user) = step.who()?;
        let (file, row) = commit::file_item(&self.source)?;
        let current = commit::file_of(&self.source)?.version;
        Ok(row.created_by == user
            && step.now.since(row.created_at) <= SAVE_WINDOW
            && !overwrite::has_history(step.reader(), tenant, file, current)?)
    }

    /// Returns whether the source only reserves its name. davfs2 moves such a file over the
    /// document and uploads the content seconds later. The document must not be empty meanwhile.
    fn is_placeholder(&self, step: &Step<'_>) -> Result<bool, Stop> {
        let file = commit::file_of(&self.source)?;
        let is_unwritten = (file.size, file.version, file.client_modified_at) == (0, 1, None);
        Ok(self.command.is_move && is_unwritten && self.is_fresh(step)?)
    }

    /// Makes the source's content the document's next version.
    fn save(
        &self,
        step: &mut Step<'_>,
        document: ItemId,
        vacancy: Option<&Vacancy>,
    ) -> Result<(), Stop> {
        let (tenant, source) = (tenant(step)?, self.command.item);
        if self.command.is_move
            && self.source.share_id != self.folder.share_id
            && !self.is_fresh(step)?
        {
            relocate::require_may_leave_share(step, &self.source)?;
        }
        let prepared = overwrite::content_of(step, &self.source, &chain_of(step, document)?)?;
        content::hold(step, tenant, self.folder.share_id, &prepared.content)?;
        copy_properties(step, tenant, source, document)?;
        // Before anything is charged, so that the content counts against quotas only once.
        let is_trashed = self.command.is_move && !self.purge_or_trash(step)?;
        if let Some(vacancy) = vacancy {
            document::bring_back(step, vacancy, (&self.folder, &self.name))?;
        }
        let chain = live(step, document, Permission::Write)?;
        if !self.is_placeholder(step)? {
            commit::replace(step, &chain, prepared)?;
        }
        if is_trashed {
            successor::succeed(step, source, Some(document), Age::Trashed)?;
        }
        let payload = vec![
            ("source", text(source)),
            ("source_path", audit::path(step.reader(), tenant, &bottom(&self.source)?.1)?),
            ("source_share_id", self.source.share_id.to_string()),
        ];
        let action = if self.command.is_move { "file.replaced" } else { "file.copied" };
        record(step, tenant, action, document, payload)
    }

    /// Removes the source, and returns whether it was purged. Only a program's own temporary file
    /// is, unless a hold or a retention policy protects it.
    fn purge_or_trash(&self, step: &mut Step<'_>) -> Result<bool, Stop> {
        let id = self.command.item;
        let purge = |step: &mut Step<'_>| match self.source.share_id == self.folder.share_id {
            true => purge::temporary_file(step, id),
            false => purge::item(step, id, Descendants::Check),
        };
        if self.is_temporary()? && self.is_fresh(step)? && step.attempt(purge)?.is_ok() {
            return Ok(true);
        }
        trash::delete(step, id).map(|()| false)
    }

    /// Puts the source, or a copy of it, at the name. What was there goes to the trash.
    fn replace(&self, step: &mut Step<'_>) -> Result<ItemId, Stop> {
        let NameTransfer { item, to, replaces, is_move, .. } = *self.command;
        if let Some(replaced) = replaces {
            trash::delete(step, replaced)?;
        }
        if !is_move {
            let copy = copy::item(step, item, to, Some(self.name.as_str()))?.id;
            successor::inherit(step, copy, (&self.folder, &self.name), Age::New)?;
            if document::is_set_aside(
                &self.folder,
                &self.name,
                bottom(&self.source)?.1.name.as_str(),
            ) {
                successor::succeed(step, copy, Some(item), Age::New)?;
            }
            return Ok(copy);
        }
        document::move_to(step, item, &self.folder, &self.name)?;
        successor::inherit_after_move(step, &self.source)?;
        if replaces.is_some() {
            successor::succeed(step, item, replaces, Age::Existing)?;
            // It must not lose what the folder that it comes from denied.
            let moved = chain_of(step, item)?;
            if moved.parent().target() != self.source.parent().target() {
                restrict::carry_over(step, &self.source, &moved, Age::Existing)?;
            }
        }
        Ok(item)
    }
}
