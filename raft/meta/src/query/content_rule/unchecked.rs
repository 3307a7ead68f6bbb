//! Files that the content rules could not check: who may confirm them, and which are confirmed.

use node_base::{Duration, FileId, Permission, TenantId, Timestamp, UserId, VersionId, feature};
use raft_schema::actor::Actor;
use raft_schema::chain::{Chain, parent_of};
use raft_schema::outcome::Refusal;
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::content_rule::ConfirmedVersions;
use raft_schema::table::guest::{GuestRefusal, Guests};
use raft_schema::table::item::{Children, ItemId};
use raft_schema::table::notice::{DIRECT, NoticeKind, Notices};
use raft_schema::table::people::Principal;
use raft_schema::table::range::RowCursor;
use raft_schema::tables::{Reader, TableError};

use crate::access::{self, Viewer};
use crate::query::version::{self, NumberedVersion, VersionSelector};
use crate::query::{Denied, link};

/// The items that one search for unchecked files visits, and the files that one command confirms.
pub const FILES_MAX: usize = 10_000;
/// A sharer is notified of one folder or file at most once in this time.
const REPORT_INTERVAL: Duration = Duration::from_secs(24 * 3_600);

/// Returns whether a version needs no further confirmation. None does while it cannot be given.
pub fn is_confirmed(
    tables: &dyn Reader,
    (tenant, file): (TenantId, FileId),
    version: VersionId,
) -> Result<bool, TableError> {
    Ok(table::level::active(tables)? < feature::UNCHECKED_CONTENT
        || table::get::<ConfirmedVersions>(tables, &(tenant, ItemId::File(file)))? == Some(version))
}

/// Returns whether the viewer can read the chain's target and give it to outsiders. An
/// administrator's override does not apply.
pub fn may_confirm(
    tables: &dyn Reader,
    viewer: &Viewer,
    chain: &Chain,
) -> Result<bool, TableError> {
    let held = viewer.verdict(tables, chain)?.listed;
    Ok(!viewer.is_guest()
        && held.contains(Permission::Read)
        && (held.contains(Permission::Share)
            || held.contains(Permission::ManagePermissions)
            || link::may_link_as_owner(tables, viewer, chain)?))
}

fn visible(tables: &dyn Reader, viewer: &Viewer, target: Target) -> Result<Chain, Denied> {
    let missing = || Refusal::NotFound(access::resource_kind(target));
    let chain = Chain::of_target(tables, viewer.tenant(), target)?.ok_or_else(missing)?;
    if viewer.mask(tables, &chain)?.is_empty() {
        return Err(missing().into());
    }
    if viewer.is_guest() {
        return Err(Refusal::Guest(GuestRefusal::NotAllowed).into());
    }
    if chain.is_trashed() { Err(Refusal::Trashed.into()) } else { Ok(chain) }
}

/// Returns a target at which the viewer wants to confirm files.
///
/// # Errors
/// Unless the viewer can read it and give it to outsiders.
pub fn shareable(tables: &dyn Reader, viewer: &Viewer, target: Target) -> Result<Chain, Denied> {
    let chain = visible(tables, viewer, target)?;
    match may_confirm(tables, viewer, &chain)? {
        true => Ok(chain),
        false => Err(Refusal::PermissionDenied.into()),
    }
}

/// The current version of a file that the viewer could confirm.
#[derive(Debug, Clone)]
pub struct SharedFile {
    pub id: FileId,
    /// From the searched folder down, or the name of the searched file.
    pub path: String,
    pub numbered: NumberedVersion,
}

/// Returns the unconfirmed files that the viewer could confirm at or below a target, and whether
/// those are all. Without an enabled rule, there are none.
///
/// # Errors
/// For a guest, and unless the viewer has a permission on the target.
pub fn shared_files(
    tables: &dyn Reader,
    viewer: &Viewer,
    target: Target,
) -> Result<(Vec<SharedFile>, bool), Denied> {
    let (tenant, top) = (viewer.tenant(), visible(tables, viewer, target)?);
    let (mut found, mut visited) = (Vec::new(), 0);
    if super::enabled(tables, tenant)?.is_empty() {
        return Ok((found, true));
    }
    let depth = top.items.len();
    let mut open = vec![target];
    while let Some(at) = open.pop() {
        let Some(chain) = Chain::of_target(tables, tenant, at)? else { continue };
        if !may_confirm(tables, viewer, &chain)? {
            continue;
        }
        if let Target::Item(ItemId::File(id)) = at {
            let numbered = version::get(tables, viewer, id, VersionSelector::Current)?;
            if !is_confirmed(tables, (tenant, id), numbered.version.id)? {
                let below = &chain.items[..(chain.items.len() - depth).max(1)];
                let names = Vec::from_iter(below.iter().rev().map(|(_, item)| item.name.as_str()));
                found.push(SharedFile { id, path: names.join("/"), numbered });
            }
            continue;
        }
        let mut children = RowCursor::<Children>::new(&(tenant, chain.share_id, parent_of(&chain)));
        while visited <= FILES_MAX
            && let Some((_, child)) = children.next(tables)?
        {
            visited += 1;
            open.extend((visited <= FILES_MAX).then_some(Target::Item(child.item)));
        }
    }
    found.sort_by(|one, other| one.path.cmp(&other.path));
    Ok((found, visited <= FILES_MAX))
}

/// Returns who can confirm a file that an outsider was refused, and the target to show them. That
/// is a link's creator, or else a guest's sponsor, the file's owner or the share's owner.
pub fn sharer_to_tell(
    tables: &dyn Reader,
    outsider: &Viewer,
    file: FileId,
) -> Result<Option<(UserId, Target)>, TableError> {
    let (tenant, now) = (outsider.tenant(), outsider.now());
    if let Actor::Link(visitor) = outsider.actor() {
        return Ok(Some((visitor.creator, visitor.root)));
    }
    let Some(chain) = Chain::of(tables, tenant, ItemId::File(file))? else { return Ok(None) };
    let sponsor = table::get::<Guests>(tables, &(tenant, outsider.user()))?.map(|it| it.sponsor);
    let share_owner = match chain.share.owner {
        Principal::User(user) => Some(user),
        Principal::Group(_) => None,
    };
    let folder = chain.parent();
    let has_folder = outsider.mask(tables, &folder)?.contains(Permission::Read);
    for user in [sponsor, chain.item().map(|item| item.owner), share_owner].into_iter().flatten() {
        let sharer = Viewer::of_user(tables, now, tenant, user)?;
        if may_confirm(tables, &sharer, &chain)? {
            let is_folder = has_folder && may_confirm(tables, &sharer, &folder)?;
            return Ok(Some((user, if is_folder { folder.target() } else { chain.target() })));
        }
    }
    Ok(None)
}

/// Returns whether a sharer has recently been notified of the unchecked files of a target.
pub fn is_reported(
    tables: &dyn Reader,
    now: Timestamp,
    (tenant, sharer): (TenantId, UserId),
    target: Target,
) -> Result<bool, TableError> {
    let notices = table::all::<Notices>(tables, &(tenant, Principal::User(sharer), DIRECT))?;
    Ok(notices.iter().any(|(_, notice)| {
        notice.kind == NoticeKind::UncheckedFiles
            && notice.target == target
            && now.since(notice.at) < REPORT_INTERVAL
    }))
}
