//! What an office editor needs to know about a file.

use node_base::{FileId, Name, Permission, Timestamp, UserId, VersionId};
use raft_schema::command::ParentRef;
use raft_schema::outcome::{Refusal, ResourceKind};
use raft_schema::table;
use raft_schema::table::item::{Body, Item, ItemId, Versions};
use raft_schema::table::lock::{EditorBase, EditorBases, FileLock};
use raft_schema::tables::{Reader, TableError};

use super::denied::{self, Denied};
use super::lock::{self, ShareLocks};
use super::{children, directory, guest};
use crate::access::Viewer;

/// A file, with what the viewer may do to it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EditorFile {
    pub name: Name,
    pub place: ParentRef,
    pub owner: UserId,
    pub size: u64,
    pub version: VersionId,
    /// When the current version was written. A rename does not change it.
    pub written_at: Timestamp,
    /// `None` if no editor is known to have read the file.
    pub editor_base: Option<EditorBase>,
    /// The viewer's display name.
    pub user_name: String,
    pub can_write: bool,
    pub can_create_sibling: bool,
    pub editor_lock: Option<FileLock>,
    /// Whether a lock that is not an editor's keeps the viewer from editing.
    pub is_locked_elsewhere: bool,
}

impl EditorFile {
    /// Returns whether the current version is newer than the editor session that holds the lock.
    pub fn is_written_under_editor_lock(&self) -> bool {
        self.editor_lock.as_ref().is_some_and(|lock| lock.created_at < self.written_at)
    }
}

/// Returns a file that is not in the trash. Requires READ.
///
/// # Errors
/// If the file is absent, in the trash or not readable.
pub fn file(tables: &dyn Reader, viewer: &Viewer, id: FileId) -> Result<EditorFile, Denied> {
    let tenant = viewer.tenant();
    let chain = denied::live(tables, viewer, ItemId::File(id))?;
    let Some(item @ Item { body: Body::File(file), .. }) = chain.item() else {
        return Err(Refusal::NotFound(ResourceKind::File).into());
    };
    let version = table::get::<Versions>(tables, &(tenant, id, file.version))?;
    let version = version.ok_or(TableError::Invariant("a current version is not there"))?;
    let covering = match ShareLocks::open(tables, tenant, chain.share_id, viewer.now())? {
        Some(locks) => locks.covering(&chain)?,
        None => Vec::new(),
    };
    let (mut editors, others): (Vec<FileLock>, Vec<FileLock>) =
        covering.into_iter().partition(|lock| lock.editor_id().is_some());
    let user = directory::user(tables, tenant, viewer.user())?;
    Ok(EditorFile {
        name: item.name.clone(),
        place: ParentRef { share: item.share, parent: item.parent },
        owner: item.owner,
        size: file.size,
        version: file.version_id,
        written_at: version.created_at,
        editor_base: table::get::<EditorBases>(tables, &(tenant, ItemId::File(id)))?,
        // The editor shows it to everyone who has the document open.
        user_name: user.map(|user| guest::without_address(user.display_name)).unwrap_or_default(),
        can_write: viewer.mask(tables, &chain)?.contains(Permission::Write),
        can_create_sibling: viewer.mask(tables, &chain.parent())?.contains(Permission::Create),
        editor_lock: editors.pop(),
        is_locked_elsewhere: others.iter().any(FileLock::needs_token)
            || lock::blocking(viewer, &others).is_some(),
    })
}

/// Returns what has this name in the file's folder. Requires CREATE on the folder, which reveals
/// the names that are taken anyway.
///
/// # Errors
/// If the permission is missing, or the share does not allow the name.
pub fn sibling(
    tables: &dyn Reader,
    viewer: &Viewer,
    id: FileId,
    name: &str,
) -> Result<Option<ItemId>, Denied> {
    let chain = denied::live(tables, viewer, ItemId::File(id))?;
    if !viewer.mask(tables, &chain.parent())?.contains(Permission::Create) {
        return Err(Refusal::PermissionDenied.into());
    }
    let name = Name::new(name, chain.share.settings.name_policy)
        .map_err(|error| Refusal::invalid("name", error))?;
    let place = (viewer.tenant(), chain.share_id, chain.item().and_then(|item| item.parent));
    Ok(children::find(tables, place, &name, &chain.share, None)?)
}
