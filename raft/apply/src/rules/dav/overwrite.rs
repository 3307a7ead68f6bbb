//! Saving through a temporary file: its content becomes a version of the document.
//!
//! [`run`] serves clusters and logs of feature level 2. From level 3 on, `apply::save` decides.

use std::ops::ControlFlow;

use node_base::{FileId, Permission, TenantId};
use raft_schema::chain::Chain;
use raft_schema::command::ParentRef;
use raft_schema::outcome::{ItemView, Refusal};
use raft_schema::table;
use raft_schema::table::item::{ItemId, Versions};
use raft_schema::tables::{Reader, TableError};

use crate::rules::item::commit::{self, Prepared};
use crate::rules::item::place::{bottom, live};
use crate::rules::item::subtree::Descendants;
use crate::rules::item::{self, copy, purge, relocate, trash};
use crate::rules::permission::{self, Like};
use crate::rules::{Step, Stop, authorize, content};

pub(super) fn run(
    step: &mut Step<'_>,
    (source, target): (FileId, FileId),
    keep_source: bool,
    move_back: Option<&(ParentRef, String)>,
) -> Result<ItemView, Stop> {
    if source == target {
        return Err(Refusal::Cycle.into());
    }
    let (tenant, _) = step.who()?;
    let (from, to) = (ItemId::File(source), ItemId::File(target));
    let source_chain = live(step, from, Permission::Read)?;
    let target_chain = live(step, to, Permission::Write)?;
    authorize::require_revision(step, bottom(&source_chain)?.1.revision)?;
    // The precondition is about the source. The steps below would compare it with the target too.
    step.if_revision = None;
    let number = commit::file_of(&source_chain)?.version;
    let prepared = content_of(step, &source_chain, &target_chain)?;
    let share = move_back.map_or(target_chain.share_id, |(folder, _)| folder.share);
    if share != target_chain.share_id {
        return Err(content::rule("move_back", "must be in the same share").into());
    }
    content::hold(step, tenant, share, &prepared.content)?;
    super::copy_properties(step, tenant, from, to)?;
    if !keep_source {
        // Before the new version is charged, so that the content counts against quotas only once.
        remove_source(step, tenant, source, number)?;
    }
    if let Some((folder, name)) = move_back {
        let (_, backup) = bottom(&target_chain)?;
        relocate::item(step, to, *folder, Some(name))?;
        let backup_folder = ParentRef { share, parent: backup.parent };
        let copy = copy::item(step, to, backup_folder, Some(backup.name.as_str()))?;
        if backup.has_own_entries || !backup.inherits {
            permission::liken(step, copy.id, &target_chain, Like::Itself)?;
        }
    }
    let target_chain = live(step, to, Permission::Write)?;
    commit::replace(step, &target_chain, prepared)?;
    item::view(step, to)
}

/// Returns the current content of `source` as a version for `target`. The caller has to hold it.
pub(crate) fn content_of(
    step: &Step<'_>,
    source: &Chain,
    target: &Chain,
) -> Result<Prepared, Stop> {
    let key = (step.who()?.0, commit::file_item(source)?.0, commit::file_of(source)?.version);
    let version = table::get::<Versions>(step.reader(), &key)?;
    let version = version.ok_or(TableError::Invariant("a current version is not there"))?;
    Ok(Prepared {
        content: version.content,
        size: version.size,
        checksum: version.checksum,
        // The name of a temporary file says nothing about its type.
        mime_type: None,
        client_modified_at: version.client_modified_at,
        executable: commit::file_of(target)?.executable,
    })
}

/// Purges the source if that loses nothing and is allowed, and moves it to the trash otherwise.
fn remove_source(
    step: &mut Step<'_>,
    tenant: TenantId,
    file: FileId,
    current: u32,
) -> Result<(), Stop> {
    let id = ItemId::File(file);
    if !has_history(step.reader(), tenant, file, current)?
        && step.attempt(|step| purge::item(step, id, Descendants::Check))?.is_ok()
    {
        return Ok(());
    }
    trash::delete(step, id)
}

/// Empty versions do not count: Windows and macOS create a file before they write to it.
pub(crate) fn has_history(
    tables: &dyn Reader,
    tenant: TenantId,
    file: FileId,
    current: u32,
) -> Result<bool, TableError> {
    let mut found = false;
    table::scan::<Versions>(tables, &(tenant, file), &mut |(_, _, number), version| {
        found = number != current && version.size > 0;
        if found { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    })?;
    Ok(found)
}
