//! Decides whether a user may see a notification (a *notice*) now, and resolves its ids to names.

use node_base::{Permission, Timestamp, UserId, feature};
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::change::ChangeKind;
use raft_schema::table::item::ItemId;
use raft_schema::table::link::Sender;
use raft_schema::table::notice::{NOTICE_LIFETIME, Notice, NoticeKind};
use raft_schema::table::people::{AdminRole, UserStatus, Users};
use raft_schema::tables::{Reader, TableError};

use super::{name_of, readable_chain};
use crate::access::{Viewer, id_text};
use crate::query::activity::followed;
use crate::query::connector::kept_back;
use crate::query::dav::shared_folder::own_name;
use crate::query::{Denied, comment, grant, guest, sync};

/// A notice without anything that its reader may not see.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NoticeView {
    pub number: u64,
    pub at: Timestamp,
    pub is_read: bool,
    pub target: Target,
    pub kind: NoticeKind,
    /// The target's name, if the reader may READ it. Administrators also get an infected file's.
    pub name: Option<String>,
    /// The author's name.
    pub author: Option<String>,
    /// The author's message, or the start of the comment.
    pub text: Option<String>,
    /// Whether the reader can change what was shared, or the author asks to.
    pub can_edit: bool,
    pub changes: Vec<ChangeView>,
    /// What the web app opens for the notice.
    pub web_path: String,
}

/// An item in a periodic summary of changes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChangeView {
    pub target: Target,
    pub kind: ChangeKind,
    pub name: String,
    pub author: Option<String>,
    /// The visitor who sent the item. There is no author then.
    pub sender: Option<Sender>,
    /// Whether the item is still in the share, and not in the trash.
    pub is_available: bool,
}

/// Returns the path at which the web app opens a target, wherever it is moved.
pub fn web_path(target: Target) -> String {
    match target {
        Target::Share(share) => format!("/files/{share}"),
        Target::Item(_) => open_path(target),
    }
}

fn open_path(target: Target) -> String {
    let kind = match target {
        Target::Share(_) => "share",
        Target::Item(ItemId::Folder(_)) => "folder",
        Target::Item(ItemId::File(_)) => "file",
    };
    format!("/open/{kind}/{}", id_text(target))
}

fn shown_name(tables: &dyn Reader, viewer: &Viewer, chain: &Chain) -> Result<String, TableError> {
    Ok(own_name(tables, viewer, chain)?.unwrap_or_else(|| name_of(chain)))
}

/// Returns `None` for a notice that is hidden. `viewer` must not bypass ACLs as an administrator.
pub(super) fn of(
    tables: &dyn Reader,
    viewer: &Viewer,
    number: u64,
    notice: &Notice,
    changes_max: usize,
) -> Result<Option<NoticeView>, TableError> {
    if notice.author == Some(viewer.user()) || notice.at.after(NOTICE_LIFETIME) <= viewer.now() {
        return Ok(None);
    }
    match notice.kind {
        NoticeKind::KeptBack { .. } => of_kept_back(tables, viewer, number, notice, changes_max),
        NoticeKind::Conflict { .. } => of_conflict(tables, viewer, number, notice),
        NoticeKind::HandedOver { .. } => of_handover(tables, viewer, number, notice),
        _ => of_target(tables, viewer, number, notice, changes_max),
    }
}

/// The view of a notice that depends on the reader's access to its target.
fn of_target(
    tables: &dyn Reader,
    viewer: &Viewer,
    number: u64,
    notice: &Notice,
    changes_max: usize,
) -> Result<Option<NoticeView>, TableError> {
    let (tenant, target) = (viewer.tenant(), notice.target);
    let author = notice.author.map(|user| table::get::<Users>(tables, &(tenant, user)));
    let author = author.transpose()?.flatten();
    if author.as_ref().is_some_and(|user| user.status == UserStatus::Deleted) {
        return Ok(None);
    }
    let chain = Chain::of_target(tables, tenant, target)?;
    let mask = chain.as_ref().map(|it| viewer.mask(tables, it)).transpose()?.unwrap_or_default();
    let is_infection = matches!(notice.kind, NoticeKind::Infected { .. });
    if is_infection && chain.is_none() {
        return Ok(None);
    }
    // Administrators see the same name in their list of infected files.
    let lists_infections = is_infection && administers(tables, viewer)?;
    let is_readable = mask.contains(Permission::Read)
        || lists_infections
        || (matches!(notice.kind, NoticeKind::AccessRequested { .. })
            && answers_any_request(tables, viewer)?);
    let chain = chain.filter(|_| is_readable);
    let mut view = NoticeView {
        name: chain.as_ref().map(|it| shown_name(tables, viewer, it)).transpose()?,
        author: notice.author.zip(author).map(|(id, row)| match notice.kind {
            // The mail about a grant has the sharer's address too.
            NoticeKind::Shared { .. } => row.display_name,
            _ => guest::shown_name(viewer, id, row),
        }),
        ..bare_view(number, notice)
    };
    let is_shown = match (&notice.kind, chain) {
        // The reader usually has no access, and learns only the answer.
        (NoticeKind::AccessDeclined | NoticeKind::Declined { .. }, _) => {
            view.author = None;
            true
        }
        // The uploader may have no access, as in an upload-only folder.
        (NoticeKind::Infected { .. }, _) => {
            if lists_infections {
                "/admin/antivirus".clone_into(&mut view.web_path);
            }
            true
        }
        (NoticeKind::Changed { share, changes, .. }, Some(chain)) if *share == chain.share_id => {
            view.changes = changed_items(tables, viewer, &chain, changes, changes_max)?;
            if chain.is_trashed() {
                "/trash".clone_into(&mut view.web_path);
            }
            !view.changes.is_empty()
        }
        (_, Some(chain)) if !chain.is_trashed() => {
            view.can_edit = mask.contains(Permission::Write);
            add_details(tables, viewer, &chain, notice, &mut view)?
        }
        _ => false,
    };
    Ok(is_shown.then_some(view))
}

/// A view without any names.
fn bare_view(number: u64, notice: &Notice) -> NoticeView {
    NoticeView {
        number,
        at: notice.at,
        is_read: false,
        target: notice.target,
        kind: notice.kind.clone(),
        name: None,
        author: None,
        text: None,
        can_edit: false,
        changes: Vec::new(),
        web_path: web_path(notice.target),
    }
}

/// Returns the name of another user, if the viewer may know it.
fn colleague_name(
    tables: &dyn Reader,
    viewer: &Viewer,
    user: UserId,
) -> Result<Option<String>, TableError> {
    if user == viewer.user() || !guest::may_see_name(tables, viewer, user)? {
        return Ok(None);
    }
    let row = table::get::<Users>(tables, &(viewer.tenant(), user))?;
    Ok(row.map(|row| guest::shown_name(viewer, user, row)))
}

/// The notice is shown to each user who may see the conflict, also after it is resolved.
fn of_conflict(
    tables: &dyn Reader,
    viewer: &Viewer,
    number: u64,
    notice: &Notice,
) -> Result<Option<NoticeView>, TableError> {
    let NoticeKind::Conflict { conflict, other, has_more } = notice.kind else { return Ok(None) };
    let row = match sync::conflict(tables, viewer, conflict) {
        Ok(row) => row,
        Err(Denied::Refused(_)) => return Ok(None),
        Err(Denied::Failed(error)) => return Err(error),
    };
    let name = match Chain::of(tables, viewer.tenant(), row.item)? {
        Some(chain) => shown_name(tables, viewer, &chain)?,
        None => row.item_name.as_str().to_owned(),
    };
    Ok(Some(NoticeView {
        name: Some(name),
        author: colleague_name(tables, viewer, other)?,
        web_path: if has_more { "/conflicts".to_owned() } else { format!("/conflicts/{conflict}") },
        ..bare_view(number, notice)
    }))
}

/// Lists the shares that the successor can still read.
fn of_handover(
    tables: &dyn Reader,
    viewer: &Viewer,
    number: u64,
    notice: &Notice,
) -> Result<Option<NoticeView>, TableError> {
    let NoticeKind::HandedOver { leaver, shares, .. } = &notice.kind else { return Ok(None) };
    let mut view = bare_view(number, notice);
    view.author = colleague_name(tables, viewer, *leaver)?;
    view.name = readable_chain(tables, viewer, notice.target)?.as_ref().map(name_of);
    for target in shares.iter().copied().map(Target::Share) {
        let Some(root) = readable_chain(tables, viewer, target)? else { continue };
        view.changes.push(ChangeView {
            target,
            kind: ChangeKind::Updated,
            name: name_of(&root),
            author: None,
            sender: None,
            is_available: root.share.trashed.is_none(),
        });
    }
    Ok(Some(view))
}

/// Reads the stored role, because the viewer of a notice has none.
pub(super) fn administers(tables: &dyn Reader, viewer: &Viewer) -> Result<bool, TableError> {
    let key = (viewer.tenant(), viewer.user());
    let role = table::get_part::<Users, _>(tables, &key, |user| user.admin_role)?.flatten();
    Ok(role >= Some(AdminRole::TenantAdmin) && !viewer.actor().is_narrowed())
}

/// Administrators get the requests for access that no one else can answer.
fn answers_any_request(tables: &dyn Reader, viewer: &Viewer) -> Result<bool, TableError> {
    if table::level::active(tables)? < feature::REQUEST_APPROVERS || viewer.actor().is_narrowed() {
        return Ok(false);
    }
    let user = table::get::<Users>(tables, &(viewer.tenant(), viewer.user()))?;
    Ok(user.is_some_and(|user| grant::approvers::overrides_acls(&user)))
}

/// The first item that is still kept back becomes the target, and the others are listed.
fn of_kept_back(
    tables: &dyn Reader,
    viewer: &Viewer,
    number: u64,
    notice: &Notice,
    changes_max: usize,
) -> Result<Option<NoticeView>, TableError> {
    let NoticeKind::KeptBack { connector, reason, items, has_more } = &notice.kind else {
        return Ok(None);
    };
    let (tenant, mut has_more, mut waiting) = (viewer.tenant(), *has_more, Vec::new());
    for &item in items {
        let row = kept_back::find(tables, (tenant, *connector), item)?;
        if row.is_some_and(|row| row.reason == *reason)
            && let Some(chain) = Chain::of(tables, tenant, item)?
            && !chain.is_trashed()
            && viewer.mask(tables, &chain)?.contains(Permission::Read)
        {
            if waiting.len() > changes_max {
                has_more = true;
                break;
            }
            waiting.push(ChangeView {
                target: Target::Item(item),
                kind: ChangeKind::Updated,
                name: shown_name(tables, viewer, &chain)?,
                author: None,
                sender: None,
                is_available: true,
            });
        }
    }
    let mut waiting = waiting.into_iter();
    let (connector, reason) = (*connector, *reason);
    Ok(waiting.next().map(|first| NoticeView {
        number,
        at: notice.at,
        is_read: false,
        target: first.target,
        kind: NoticeKind::KeptBack { connector, reason, items: Vec::new(), has_more },
        name: Some(first.name),
        author: None,
        text: None,
        can_edit: false,
        changes: waiting.collect(),
        web_path: web_path(first.target),
    }))
}

/// Completes the view of a notice from a user. Returns whether the notice still applies.
fn add_details(
    tables: &dyn Reader,
    viewer: &Viewer,
    chain: &Chain,
    notice: &Notice,
    view: &mut NoticeView,
) -> Result<bool, TableError> {
    match (&notice.kind, notice.target) {
        (NoticeKind::Shared { message, expires_at, .. }, _) => {
            view.text.clone_from(message);
            if let NoticeKind::Shared { permissions, .. } = &mut view.kind
                && table::sharing::LimitedRole::of(*permissions).is_some()
            {
                // The notice must not state a limit that another grant lifts.
                let held = grant::limited::effective(tables, viewer, chain)?;
                *permissions = held & node_base::Role::Contributor.permissions();
            }
            Ok(expires_at.is_none_or(|end| viewer.now() < end))
        }
        (NoticeKind::AccessRequested { permissions, message }, target) => {
            view.text.clone_from(message);
            view.can_edit = permissions.contains(Permission::Write);
            view.web_path = format!("{}?share=1", open_path(target));
            let Some(requester) = notice.author else { return Ok(false) };
            Ok(grant::is_requested(tables, viewer.now(), viewer.tenant(), target, requester)?
                && (grant::may_grant(tables, viewer, chain)?
                    || answers_any_request(tables, viewer)?))
        }
        (
            NoticeKind::Mentioned { comment: id }
            | NoticeKind::Replied { comment: id }
            | NoticeKind::Commented { comment: id },
            Target::Item(ItemId::File(file)),
        ) => {
            view.can_edit = false;
            view.text = comment::excerpt(tables, viewer, file, *id)?;
            view.web_path = comment::web_path(file, *id);
            Ok(view.text.is_some())
        }
        (NoticeKind::Undone { answer }, _) => {
            (view.can_edit, view.text) = (false, Some(answer.clone()));
            Ok(true)
        }
        (NoticeKind::LinkDisabled { link }, target) => {
            view.can_edit = false;
            view.web_path = format!("{}?share=1", open_path(target));
            let link = table::get::<table::link::Links>(tables, &(viewer.tenant(), *link))?;
            Ok(link.is_some_and(|link| link.settings.disabled && link.revoked_at.is_none()))
        }
        (NoticeKind::Undelivered { .. } | NoticeKind::UncheckedFiles, target) => {
            view.can_edit = false;
            view.web_path = format!("{}?share=1", open_path(target));
            Ok(true)
        }
        _ => Ok(false),
    }
}

fn changed_items(
    tables: &dyn Reader,
    viewer: &Viewer,
    subject: &Chain,
    numbers: &[u64],
    limit: usize,
) -> Result<Vec<ChangeView>, TableError> {
    let mut items = Vec::new();
    for event in followed::events(tables, viewer, subject, numbers, limit)? {
        let author = match event.by {
            Some(user) if event.sender.is_none() && guest::may_see_name(tables, viewer, user)? => {
                let row = table::get::<Users>(tables, &(viewer.tenant(), user))?;
                row.map(|row| guest::shown_name(viewer, user, row))
            }
            _ => None,
        };
        let (target, kind, is_available) = (event.target, event.kind, event.is_available);
        let (name, sender) = (event.name, event.sender);
        items.push(ChangeView { target, kind, name, author, sender, is_available });
    }
    Ok(items)
}
