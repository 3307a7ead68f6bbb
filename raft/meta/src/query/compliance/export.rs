//! Lists the files, versions and attributes under a legal hold, for an eDiscovery export.

use node_base::limits::DEPTH_MAX;
use node_base::{ConflictId, ExportId, FileId, LegalHoldId, TenantId, Timestamp, UserId};
use raft_schema::caller::Scope;
use raft_schema::chain::Chain;
use raft_schema::field;
use raft_schema::outcome::{Refusal, ResourceKind};
use raft_schema::table::attribute::{Attributes, ItemAttributes, KeptAttributes};
use raft_schema::table::compliance::{Export, Exports, LegalHold, RuleId, Subject};
use raft_schema::table::conflict::{Conflict, ConflictAttributes, Conflicts, ItemConflicts};
use raft_schema::table::item::{Item, ItemId, ItemState, Items, Version, Versions};
use raft_schema::table::second_stage::RetainedItems;
use raft_schema::table::{self, Rows, range};
use raft_schema::tables::{Reader, TableError};

use super::coverage::{Coverage, Rules};
use super::{administered_tenant, files_after, path, subject_name};
use crate::access::Viewer;
use crate::query::Denied;
use crate::query::comment::records;

/// Files that one query examines.
const PAGE_FILES: usize = 250;
/// Earlier sets of attributes in one page.
const PAGE_ATTRIBUTES: usize = 250;

/// A file under a legal hold.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HeldFile {
    pub id: FileId,
    pub share_name: String,
    pub path: String,
    pub name: String,
    /// The owner's e-mail address.
    pub owner: String,
    pub is_trashed: bool,
    /// Oldest first, followed by the contents of unresolved conflicts.
    pub versions: Vec<HeldVersion>,
    /// Whether it has ever had a comment.
    pub is_commented: bool,
    /// Whether [`held_attributes`] may return anything.
    pub has_attributes: bool,
}

/// The current or earlier attributes of a held file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HeldAttributes {
    pub attributes: Attributes,
    /// The conflict with whose content they were sent. The file never had them.
    pub conflict: Option<ConflictId>,
    /// When they were replaced, and the e-mail address of the user who did it.
    pub replaced: Option<(Timestamp, String)>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HeldVersion {
    /// 0 for the content of a conflict.
    pub number: u32,
    /// The unresolved conflict that has this content.
    pub conflict: Option<ConflictId>,
    pub row: Version,
    /// The author's e-mail address.
    pub author: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HeldFiles {
    pub files: Vec<HeldFile>,
    /// The position from which to continue, or `None` at the end.
    pub next: Option<FileId>,
}

/// Lists the tenant's exports, oldest first. Requires an administrator.
pub fn list(tables: &dyn Reader, viewer: &Viewer) -> Result<Rows<Exports>, Denied> {
    Ok(table::all::<Exports>(tables, &(administered_tenant(viewer)?,))?)
}

/// Returns an export. Requires an administrator of its tenant.
pub fn get(tables: &dyn Reader, viewer: &Viewer, id: ExportId) -> Result<Export, Denied> {
    let row = table::get::<Exports>(tables, &(administered_tenant(viewer)?, id))?;
    Ok(row.ok_or(Refusal::NotFound(ResourceKind::Export))?)
}

/// A released hold guarantees nothing, so an export of it could be silently incomplete.
pub fn require_active(hold: &LegalHold) -> Result<(), Refusal> {
    match hold.released {
        Some(_) => {
            Err(field::rule("hold_id", "the legal hold has been released; create a new one"))
        }
        None => Ok(()),
    }
}

fn require_exportable(
    tables: &dyn Reader,
    viewer: &Viewer,
    hold: LegalHoldId,
) -> Result<(), Denied> {
    require_active(&super::hold(tables, viewer, hold)?.row)?;
    if !viewer.actor().scopes().contains(Scope::FilesRead) {
        return Err(Refusal::ScopeMissing(Scope::FilesRead).into());
    }
    Ok(())
}

/// Returns the next files under a hold, with the versions and conflicts created until `until`.
///
/// # Errors
/// If the viewer is not an administrator with `files:read`, or the hold is unknown or released.
pub fn held_files(
    tables: &dyn Reader,
    viewer: &Viewer,
    (hold, until): (LegalHoldId, Timestamp),
    after: Option<FileId>,
) -> Result<HeldFiles, Denied> {
    require_exportable(tables, viewer, hold)?;
    let tenant = viewer.tenant();
    let email = |user: UserId| {
        subject_name(tables, tenant, Subject::User(user)).map(Option::unwrap_or_default)
    };
    let (mut coverage, mut files) = (Coverage::new(tenant), Vec::new());
    let page = files_after(tables, tenant, after, PAGE_FILES)?;
    let (uploads, next) = held_uploads(tables, &mut coverage, (hold, until), (after, page.next))?;
    for (id, item) in page.files.into_iter().filter(|(id, _)| next.is_none_or(|end| *id <= end)) {
        let rules = coverage.of_file(tables, id, &item)?;
        if !has_hold(&rules, hold) || item.created_at > until {
            continue;
        }
        let Some(chain) = locate(tables, tenant, id, &item)? else { continue };
        let mut versions = Vec::new();
        for ((_, _, number), row) in table::all::<Versions>(tables, &(tenant, id))? {
            if row.created_at <= until {
                let author = email(row.created_by)?;
                versions.push(HeldVersion { number, conflict: None, author, row });
            }
        }
        let key = (tenant, ItemId::File(id));
        for ((_, _, conflict), ()) in table::all::<ItemConflicts>(tables, &key)? {
            let Some(found) = table::get::<Conflicts>(tables, &(tenant, conflict))? else {
                continue;
            };
            require_unchanged(&found, until)?;
            if let Some(row) = found.content.filter(|row| row.created_at <= until) {
                let author = email(row.created_by)?;
                versions.push(HeldVersion { number: 0, conflict: Some(conflict), author, row });
            }
        }
        let has_attributes = versions.iter().any(|version| version.conflict.is_some())
            || table::has::<ItemAttributes>(tables, &key)?
            || !table::some::<KeptAttributes>(tables, &(tenant, id), 1)?.is_empty();
        files.push(HeldFile {
            id,
            path: path(&chain),
            is_trashed: chain.is_trashed()
                || chain.items.iter().any(|(_, item)| item.state == ItemState::Purging),
            share_name: chain.share.name,
            name: item.name.as_str().to_owned(),
            owner: email(item.owner)?,
            versions,
            is_commented: records::is_commented(tables, (tenant, id))?,
            has_attributes,
        });
    }
    files.extend(uploads);
    files.sort_by_key(|file| file.id);
    Ok(HeldFiles { files, next })
}

fn has_hold(rules: &Rules, hold: LegalHoldId) -> bool {
    rules.keys().any(|rule| matches!(rule, RuleId::Hold(of, _) if *of == hold))
}

/// Returns the held uploads that are in conflicts and belong to no held file, and the end of the
/// page. Each appears as a file with the bits of its conflict's id, so one cursor serves both.
fn held_uploads(
    tables: &dyn Reader,
    coverage: &mut Coverage,
    (hold, until): (LegalHoldId, Timestamp),
    (after, mut end): (Option<FileId>, Option<FileId>),
) -> Result<(Vec<HeldFile>, Option<FileId>), Denied> {
    let tenant = coverage.tenant;
    let as_file = |id: ConflictId| FileId::from_bytes(id.to_bytes());
    let start = after.map(|id| (tenant, ConflictId::from_bytes(id.to_bytes())));
    let rows = range::read::<Conflicts>(tables, &(tenant,), start.as_ref(), false, PAGE_FILES)?;
    let last = rows.get(PAGE_FILES - 1).map(|(key, _)| as_file(key.1));
    end = end.into_iter().chain(last).min();
    let mut found = Vec::new();
    for ((_, conflict), row) in rows {
        let id = as_file(conflict);
        if Some(id) == after
            || end.is_some_and(|end| id > end)
            || !has_hold(&coverage.of_upload(tables, &row)?, hold)
        {
            continue;
        }
        let item = table::get::<Items>(tables, &(tenant, row.item))?;
        if let (ItemId::File(file), Some(item)) = (row.item, &item)
            && has_hold(&coverage.of_file(tables, file, item)?, hold)
            && locate(tables, tenant, file, item)?.is_some()
        {
            continue;
        }
        require_unchanged(&row, until)?;
        let Some(version) = row.content.filter(|it| it.created_at <= until) else { continue };
        let folder = match Chain::of(tables, tenant, row.item)? {
            Some(chain) => Some(chain.parent()),
            None => Chain::root(tables, tenant, row.share)?,
        };
        let Some(folder) = folder else { continue };
        let name = row.name.unwrap_or(row.item_name).as_str().to_owned();
        let author = subject_name(tables, tenant, Subject::User(version.created_by))?;
        let author = author.unwrap_or_default();
        found.push(HeldFile {
            id,
            path: format!("{}/{name}", path(&folder).trim_end_matches('/')),
            is_trashed: folder.is_trashed(),
            share_name: folder.share.name,
            name,
            owner: author.clone(),
            versions: vec![HeldVersion {
                number: 0,
                conflict: Some(conflict),
                author,
                row: version,
            }],
            is_commented: false,
            has_attributes: table::has::<ConflictAttributes>(tables, &(tenant, conflict))?,
        });
    }
    Ok((found, end))
}

/// Returns a file with the folders above it. Unlike [`Chain::of`], it also finds a file in the
/// second stage of the trash, whose folders may be gone.
fn locate(
    tables: &dyn Reader,
    tenant: TenantId,
    file: FileId,
    item: &Item,
) -> Result<Option<Chain>, TableError> {
    if let Some(chain) = Chain::of(tables, tenant, ItemId::File(file))? {
        return Ok(Some(chain));
    }
    let mut items = vec![(ItemId::File(file), item.clone())];
    while items.len() <= DEPTH_MAX
        && let Some(id) = items.last().and_then(|(_, item)| item.parent).map(ItemId::Folder)
        && let Some(folder) = table::get::<Items>(tables, &(tenant, id))?
    {
        items.push((id, folder));
    }
    match items.iter().find(|(_, item)| item.state == ItemState::Purging) {
        Some((top, _)) if table::has::<RetainedItems>(tables, &(tenant, *top))? => {
            Ok(Chain::root(tables, tenant, item.share)?.map(|root| Chain { items, ..root }))
        }
        _ => Ok(None),
    }
}

/// Refuses to continue an export if a conflict that belongs in it has been resolved. Its content is
/// then a version that is newer than the export.
fn require_unchanged(conflict: &Conflict, until: Timestamp) -> Result<(), Refusal> {
    if conflict.created_at <= until && conflict.resolved.is_some_and(|it| it.at > until) {
        let rule = "a conflict of a held file was resolved since this export was created; create \
                    a new export";
        return Err(field::rule("id", rule));
    }
    Ok(())
}

/// Returns a page of a held file's attributes as they were known at `until`, oldest first, and the
/// `start` of the next page. The first page starts at 0. Fails as [`held_files`] does.
pub fn held_attributes(
    tables: &dyn Reader,
    viewer: &Viewer,
    (hold, until): (LegalHoldId, Timestamp),
    (file, start): (FileId, u64),
) -> Result<(Vec<HeldAttributes>, Option<u64>), Denied> {
    require_exportable(tables, viewer, hold)?;
    let tenant = viewer.tenant();
    let (key, first) = ((tenant, ItemId::File(file)), (tenant, file, start));
    let (limit, mut found) = (PAGE_ATTRIBUTES + 1, Vec::new());
    let rows = range::read::<KeptAttributes>(tables, &(tenant, file), Some(&first), false, limit)?;
    let mut current = table::get::<ItemAttributes>(tables, &key)?.unwrap_or_default();
    for (index, ((_, _, number), row)) in rows.into_iter().enumerate() {
        if index == PAGE_ATTRIBUTES {
            return Ok((found, Some(number)));
        }
        if row.replaced_at <= until {
            let user = subject_name(tables, tenant, Subject::User(row.replaced_by))?;
            let (attributes, conflict) = (row.attributes, row.conflict);
            let replaced = Some((row.replaced_at, user.unwrap_or_default()));
            found.push(HeldAttributes { attributes, conflict, replaced });
        } else if row.conflict.is_none() {
            current = row.attributes;
            break;
        }
    }
    if start > 0 || !found.is_empty() || !current.is_empty() {
        found.push(HeldAttributes { attributes: current, conflict: None, replaced: None });
    }
    let conflicts = table::some::<ItemConflicts>(tables, &key, usize::MAX)?.into_iter();
    // An upload without a file is exported under the id of its conflict.
    for id in conflicts.map(|key| key.2).chain([ConflictId::from_bytes(file.to_bytes())]) {
        if let Some(patch) = table::get::<ConflictAttributes>(tables, &(tenant, id))?
            && let Some(conflict) = table::get::<Conflicts>(tables, &(tenant, id))?
            && conflict.created_at <= until
        {
            let attributes = patch.into_values();
            found.push(HeldAttributes { attributes, conflict: Some(id), replaced: None });
        }
    }
    Ok((found, None))
}
