//! Reads for WebDAV and Nextcloud clients, which see all shares of a user as one tree.

mod badges;
mod entry;
mod mount;
mod number;
mod removal;
pub mod shared_folder;
mod token_tree;
mod tree;

use node_base::{Permission, ShareId, Timestamp};

use crate::query;

pub use badges::{Badges, badges};
pub use entry::{
    Entry, EntryCursor, EntryKind, EntryPage, Location, SharedMount, children, locate,
};
pub use mount::mount_names;
pub use mount::{Layout, fold as fold_mount_name};
pub use number::{id_bits, item_number, link_number, numbered_targets, own_link_ids};
pub use removal::{REMOVAL_PAUSE_MAX, emptied_items, since_refused_deletion};
pub use shared_folder::{SHARED_FOLDER_NAME, SharedItemView, shared_page};
pub use tree::{SearchScope, TreeEntry, entries, has_portable_names, walk};

use raft_schema::chain::Chain;
use raft_schema::outcome::{QuotaUsage, Refusal, ResourceKind};
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::dav::{MultipartUpload, MultipartUploads, UploadParts};
use raft_schema::table::item::{ChunkRef, ItemId};
use raft_schema::table::people::{Tenants, Users};
use raft_schema::table::quota::QuotaTarget;
use raft_schema::tables::{Reader, TableError};

use crate::access::Viewer;
use crate::query::Denied;

/// The space that a user has in one share.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Space {
    pub used_bytes: u64,
    /// What the quotas of the share and the user leave. Those of groups, tenants and resellers are
    /// not included, because they reveal what others use. `None` is unlimited.
    pub free_bytes: Option<u64>,
}

/// Returns the space in a share whose root the viewer may read, and `None` for other shares and
/// for guests.
pub fn space(
    tables: &dyn Reader,
    viewer: &Viewer,
    share: ShareId,
) -> Result<Option<Space>, TableError> {
    let tenant = viewer.tenant();
    let Some(root) = Chain::root(tables, tenant, share)? else { return Ok(None) };
    if viewer.is_guest() || !viewer.mask(tables, &root)?.contains(Permission::Read) {
        return Ok(None);
    }
    let mut free_bytes: Option<u64> = None;
    let own = QuotaTarget::Share(tenant, share);
    for target in [own, QuotaTarget::User(tenant, viewer.user())] {
        if let Some(quota) = query::quota::effective(tables, target)?.filter(|it| !it.exempt) {
            let used = query::usage::usage_of(tables, target)?.used_bytes;
            let free = quota.ceiling(viewer.now()).saturating_sub(used);
            free_bytes = Some(free_bytes.map_or(free, |other| other.min(free)));
        }
    }
    Ok(Some(Space { used_bytes: query::usage::usage_of(tables, own)?.used_bytes, free_bytes }))
}

/// Checks that `bytes` more would fit, so that a client need not send them in vain. Without a
/// target, only the viewer's and the tenant's limits apply. The commit makes the binding check.
///
/// # Errors
/// `FileTooLarge` or `QuotaExceeded`.
pub fn check_space(
    tables: &dyn Reader,
    viewer: &Viewer,
    target: Option<Target>,
    bytes: u64,
) -> Result<(), Denied> {
    let (tenant, user) = (viewer.tenant(), viewer.user());
    let settings = table::get::<Tenants>(tables, &(tenant,))?;
    let limit =
        settings.ok_or(Refusal::NotFound(ResourceKind::Tenant))?.settings.max_file_size_bytes;
    if bytes > limit && target.is_some() {
        return Err(Refusal::FileTooLarge { limit }.into());
    }
    let chain = target.map(|target| Chain::of_target(tables, tenant, target)).transpose()?;
    let levels = match chain.flatten() {
        Some(chain) => {
            let file = chain.items.first().filter(|(id, _)| matches!(id, ItemId::File(_)));
            let owner = file.map_or(user, |(_, item)| item.owner);
            query::usage::targets(tables, tenant, chain.share_id, owner)?
        }
        None => vec![QuotaTarget::User(tenant, user), QuotaTarget::Tenant(tenant)],
    };
    for level in levels {
        let quota = query::quota::effective(tables, level)?.filter(|quota| !quota.exempt);
        let Some(quota) = quota else { continue };
        let used_bytes = query::usage::usage_of(tables, level)?.used_bytes;
        if bytes > 0 && used_bytes.saturating_add(bytes) > quota.ceiling(viewer.now()) {
            let filled = QuotaUsage { used_bytes, limit_bytes: quota.limit_bytes };
            return Err(query::usage::exceeded(tables, viewer, level, filled)?.into());
        }
    }
    Ok(())
}

/// The viewer's own account.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Account {
    /// The e-mail address, or the user's id if there is none or it has special characters.
    pub id: String,
    pub email: String,
    pub display_name: String,
    /// In the personal share.
    pub space: Option<Space>,
}

pub fn account(tables: &dyn Reader, viewer: &Viewer) -> Result<Account, Denied> {
    let user = table::get::<Users>(tables, &(viewer.tenant(), viewer.user()))?;
    let user = user.ok_or(Refusal::NotFound(ResourceKind::User))?;
    let space = user.personal_share.map(|share| space(tables, viewer, share)).transpose()?;
    let display_name = if user.display_name.is_empty() { user.name } else { user.display_name };
    // The Android app uses the id as a regular expression, which must match its own text.
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"@._-".contains(&byte);
    let is_usable = !user.email.is_empty() && user.email.bytes().all(is_plain);
    let id = if is_usable { user.email.clone() } else { viewer.user().to_string() };
    Ok(Account { id, email: user.email, display_name, space: space.flatten() })
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartInfo {
    pub name: String,
    pub size: u64,
    pub received_at: Timestamp,
    pub chunks: Vec<ChunkRef>,
}

/// Returns the viewer's unexpired multipart upload of this name.
pub fn multipart_upload(
    tables: &dyn Reader,
    viewer: &Viewer,
    name: &str,
) -> Result<MultipartUpload, Denied> {
    let user = viewer.actor().as_user().ok_or(Refusal::NotFound(ResourceKind::Upload))?;
    let key = (user.tenant, user.user, user.stored_name(&name.replace('\0', "\u{1}")));
    let upload = table::get::<MultipartUploads>(tables, &key)?;
    let upload = upload.filter(|upload| viewer.now() < upload.expires_at());
    Ok(upload.ok_or(Refusal::NotFound(ResourceKind::Upload))?)
}

/// Checks that an upload would fit the viewer's and the tenant's quotas with a part of this size.
///
/// # Errors
/// `QuotaExceeded`, or `NotFound` for the upload.
pub fn check_part(
    tables: &dyn Reader,
    viewer: &Viewer,
    (name, part): (&str, &str),
    bytes: u64,
) -> Result<(), Denied> {
    let upload = multipart_upload(tables, viewer, name)?;
    let key = (viewer.tenant(), upload.id, part.replace('\0', "\u{1}"));
    let replaced = table::get::<UploadParts>(tables, &key)?.map_or(0, |part| part.size());
    check_space(tables, viewer, None, upload.bytes.saturating_sub(replaced).saturating_add(bytes))
}

/// Returns an upload's parts in the order of assembly: by the number that their names start with.
pub fn parts(tables: &dyn Reader, viewer: &Viewer, name: &str) -> Result<Vec<PartInfo>, Denied> {
    let upload = multipart_upload(tables, viewer, name)?;
    let rows = table::all::<UploadParts>(tables, &(viewer.tenant(), upload.id))?;
    let info = rows.into_iter().map(|((.., name), part)| PartInfo {
        name,
        size: part.size(),
        received_at: part.received_at,
        chunks: part.chunks,
    });
    let mut parts: Vec<PartInfo> = info.collect();
    parts.sort_by_cached_key(|part| {
        let digits = part.name.split(|c: char| !c.is_ascii_digit()).next();
        digits.and_then(|digits| digits.parse::<u128>().ok())
    });
    Ok(parts)
}
