//! Keeps an office editor's refused save as a conflict.
//!
//! The conflict belongs to the file, so the file's ACL protects it. Locks and the trash do not
//! prevent it, because it changes nothing in the file. If the file is gone, is no longer writable
//! or has no space, the conflict goes to the user's personal share.

use node_base::{ConflictId, FileId, Name, Permission, Sha256, UploadId, UserId};
use raft_meta::query;
use raft_schema::chain::Chain;
use raft_schema::command::ComputedChecksum;
use raft_schema::command::editor::EditorCommand;
use raft_schema::outcome::{CommandOutput, Refusal, ResourceKind};
use raft_schema::table;
use raft_schema::table::antivirus::ScanSubject;
use raft_schema::table::audit::Category;
use raft_schema::table::conflict::{
    Conflict, ConflictKind, Conflicts, FileMetadata, ItemConflicts, ShareConflicts,
};
use raft_schema::table::item::{ItemId, Items};
use raft_schema::table::lock::EditorBases;
use raft_schema::table::upload::UploadState;

use super::audit::{self, Draft};
use super::item::{Prepared, commit};
use super::quota::{self, Delta};
use super::upload::{self, ChecksumClaims};
use super::{Abort, Txn, content, notice};

/// The newest conflicts of a file that are compared with a save, which editors repeat if it fails.
const COMPARED_MAX: usize = 100;
/// How far one kept save may exceed a quota. OnlyOffice saves when no user is left to make space.
const OVERDRAFT_BYTES: u64 = 100 << 20;

pub(super) fn run(txn: &mut Txn<'_>, command: &EditorCommand) -> Result<CommandOutput, Abort> {
    match command {
        EditorCommand::StageEdit { file, size } => {
            let first = locations(txn, *file)?.into_iter().next();
            upload::stage(txn, first.ok_or(Refusal::PermissionDenied)?.share_id, *file, *size)
        }
        EditorCommand::KeepEdit { file, name, upload, sha256 } => {
            let mut kept = Err(Refusal::PermissionDenied);
            for chain in locations(txn, *file)? {
                kept = txn.attempt(|txn| keep(txn, &chain, (*file, name), (*upload, *sha256)))?;
                if kept.is_ok() {
                    break;
                }
            }
            Ok(CommandOutput::Conflict(kept?))
        }
        EditorCommand::SetEditorBase { tenant, file, base } => {
            let key = (*tenant, ItemId::File(*file));
            if table::has::<Items>(txn.reader(), &key)? {
                table::put::<EditorBases>(txn.tables, &key, base)?;
            }
            Ok(CommandOutput::Done)
        }
    }
}

/// Returns the file and the root of the personal share, as far as the caller may write to them.
fn locations(txn: &Txn<'_>, file: FileId) -> Result<Vec<Chain>, Abort> {
    let (tables, viewer, (tenant, user)) = (txn.reader(), txn.viewer()?, txn.author()?);
    let file = Chain::of(tables, tenant, ItemId::File(file))?;
    // The save may contain what other users wrote after the caller lost access.
    if let Some(chain) = &file
        && !viewer.mask(tables, chain)?.contains(Permission::Read)
    {
        return Err(Refusal::NotFound(ResourceKind::File).into());
    }
    let personal = query::people::user(tables, tenant, user)?.and_then(|row| row.personal_share);
    let personal = personal.map(|share| Chain::root(tables, tenant, share)).transpose()?.flatten();
    let mut writable = Vec::new();
    for chain in file.into_iter().chain(personal).filter(|chain| chain.share.trashed.is_none()) {
        if viewer.mask(tables, &chain)?.contains(Permission::Write) {
            writable.push(chain);
        }
    }
    Ok(writable)
}

fn keep(
    txn: &mut Txn<'_>,
    chain: &Chain,
    (file, name): (FileId, &Name),
    (upload, sha256): (UploadId, Sha256),
) -> Result<ConflictId, Abort> {
    let (tenant, user) = txn.author()?;
    let claims =
        ChecksumClaims { computed: Some(ComputedChecksum { sha256, replaced: 0 }), declared: None };
    let prepared = upload::take(txn, upload, claims, chain.share_id)?;
    let item = chain.items.first().map_or_else(|| detached_id(file, user), |(id, _)| *id);
    let conflict = if let Some(earlier) = find_duplicate(txn, item, &prepared)? {
        content::release(txn, tenant, chain.share_id, &prepared.content)?;
        earlier
    } else if chain.item().is_some() {
        let kind =
            if chain.is_trashed() { ConflictKind::EditDelete } else { ConflictKind::Content };
        let mime_type = Some(commit::file_of(chain)?.mime_type.clone());
        commit::conflict(txn, chain, kind, None, Some(Prepared { mime_type, ..prepared }))?.0
    } else {
        keep_detached(txn, chain, (file, name), prepared)?
    };
    upload::finish(txn, upload, UploadState::Conflicted { conflict })?;
    Ok(conflict)
}

/// Returns an id that no item has. A conflict about such an item is shown to its author and the
/// share's managers, and resolving it creates a file in the share's root.
fn detached_id(file: FileId, user: UserId) -> ItemId {
    let digest = node_base::sha256(format!("edit of {file} by {user}").as_bytes()).0;
    let bits = digest.first_chunk().expect("a digest has 32 bytes");
    ItemId::File(u128::from_be_bytes(*bits).into())
}

fn find_duplicate(
    txn: &Txn<'_>,
    item: ItemId,
    prepared: &Prepared,
) -> Result<Option<ConflictId>, Abort> {
    let (tables, (tenant, _)) = (txn.reader(), txn.author()?);
    let newest =
        table::range::read::<ItemConflicts>(tables, &(tenant, item), None, true, COMPARED_MAX)?;
    for ((_, _, id), ()) in newest {
        let content = table::get::<Conflicts>(tables, &(tenant, id))?.and_then(|row| row.content);
        if content.is_some_and(|version| version.checksum == prepared.checksum) {
            return Ok(Some(id));
        }
    }
    Ok(None)
}

fn keep_detached(
    txn: &mut Txn<'_>,
    root: &Chain,
    (file, name): (FileId, &Name),
    prepared: Prepared,
) -> Result<ConflictId, Abort> {
    let ((tenant, user), share) = (txn.author()?, root.share_id);
    let delta = Delta { bytes: commit::signed(prepared.size), ..Delta::default() };
    quota::charge_with_overdraft(txn, (tenant, share), user, delta, OVERDRAFT_BYTES)?;
    let row = Conflict {
        share,
        item: detached_id(file, user),
        item_name: name.clone(),
        kind: ConflictKind::EditDelete,
        device: None,
        user,
        base: None,
        server_version: None,
        name: None,
        content: Some(commit::new_version(txn, user, prepared)),
        stated: FileMetadata::default(),
        created_at: txn.now,
        resolved: None,
    };
    let id: ConflictId = txn.new_id();
    table::put::<Conflicts>(txn.tables, &(tenant, id), &row)?;
    table::put::<ShareConflicts>(txn.tables, &(tenant, share, id), &())?;
    table::put::<ItemConflicts>(txn.tables, &(tenant, row.item, id), &())?;
    if let Some(version) = &row.content {
        super::antivirus::queue::add_new(txn, (tenant, ScanSubject::Conflict(id)), version)?;
    }
    let payload = vec![
        ("conflict", id.to_string()),
        ("name", name.as_str().to_owned()),
        ("kept_in", share.to_string()),
    ];
    let draft = Draft::info(Category::FileModification, "sync.conflict", file, payload);
    audit::record(txn, tenant, draft)?;
    notice::notify_authors(txn, root, (id, &row))?;
    Ok(id)
}
