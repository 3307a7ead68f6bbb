//! The comments on a file, for a user who may read it. A guest's *history* leaves out the threads
//! from before it was given access.

pub mod audience;
pub mod records;
pub mod typed_names;

use std::collections::BTreeMap;

use node_base::{CommentId, FileId, Permission, TenantId, UserId, feature};
use raft_schema::actor::Actor;
use raft_schema::caller::Scope;
use raft_schema::chain::Chain;
pub use raft_schema::command::comment::{CommentView, NamedUser};
use raft_schema::outcome::{Refusal, ResourceKind};
use raft_schema::table;
use raft_schema::table::comment::{Comment, CommentTexts, CommentedFiles, Comments};
use raft_schema::table::item::ItemId;
use raft_schema::table::people::Users;
use raft_schema::tables::{Reader, TableError};

use super::denied::{self, Denied};
use super::guest;
use crate::access::{Viewer, history};

const EXCERPT_CHARS_MAX: usize = 200;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CommentPage {
    /// With their texts. A deleted comment's text is empty.
    pub comments: Vec<(CommentView, String)>,
    pub total: u64,
    pub revision: u64,
    pub may_comment: bool,
    pub offset: u64,
    /// The first comment of the thread in the middle of which the page begins.
    pub thread_start: Option<(CommentView, String)>,
    pub open_threads: u64,
    /// Apart from that of [`ThreadSelection::keep`].
    pub resolved_threads: u64,
}

/// The threads to list, and the comment to find among them.
#[derive(Debug, Clone, Copy, Default)]
pub struct ThreadSelection {
    pub hides_resolved: bool,
    /// This comment's thread is never hidden.
    pub keep: Option<CommentId>,
    /// If this comment exists, its page replaces the offset.
    pub around: Option<CommentId>,
}

/// Returns the address of a comment in the web app, below its base path.
pub fn web_path(file: FileId, comment: CommentId) -> String {
    format!("/open/file/{file}?comment={comment}")
}

/// Returns a file whose comments the viewer may read. A link shows only the file.
fn open(tables: &dyn Reader, viewer: &Viewer, file: FileId) -> Result<Chain, Denied> {
    if !matches!(viewer.actor(), Actor::User(_)) {
        return Err(Refusal::NotFound(ResourceKind::File).into());
    }
    denied::live(tables, viewer, ItemId::File(file))
}

fn may_write(viewer: &Viewer) -> bool {
    viewer.actor().scopes().contains(Scope::FilesWrite)
}

/// Returns whether the viewer may delete the comments of others.
pub fn may_moderate(
    tables: &dyn Reader,
    viewer: &Viewer,
    file: &Chain,
) -> Result<bool, TableError> {
    Ok(viewer.mask(tables, file)?.contains(Permission::ManagePermissions))
}

pub fn view(
    tables: &dyn Reader,
    viewer: &Viewer,
    (id, row): (CommentId, &Comment),
    may_moderate: bool,
) -> Result<CommentView, TableError> {
    // Logs below this level have the full names in their stored outcomes.
    let hides_addresses = table::level::active(tables)? >= feature::HIDDEN_GUEST_ADDRESSES;
    let named = |id: UserId| -> Result<NamedUser, TableError> {
        let name = table::get::<Users>(tables, &(viewer.tenant(), id))?.map(|user| {
            if hides_addresses { guest::shown_name(viewer, id, user) } else { user.display_name }
        });
        Ok(NamedUser { id, name: name.unwrap_or_default() })
    };
    let may_edit = !row.is_deleted && row.author == viewer.user() && may_write(viewer);
    Ok(CommentView {
        id,
        thread: row.thread,
        author: (!row.is_deleted).then(|| named(row.author)).transpose()?,
        created_at: row.created_at,
        edited_at: (row.edits > 0 && !row.is_deleted).then_some(row.written_at),
        mentions: row.mentions.iter().map(|user| named(*user)).collect::<Result<_, _>>()?,
        resolved: row.resolved.map(|(at, by)| named(by).map(|by| (at, by))).transpose()?,
        may_edit,
        may_delete: may_edit || (may_moderate && !row.is_deleted),
    })
}

/// Returns the comments of the threads that began within the viewer's history, in order.
fn in_history(
    tables: &dyn Reader,
    viewer: &Viewer,
    (file, chain): (FileId, &Chain),
) -> Result<Vec<(CommentId, Comment)>, TableError> {
    let (start, mut is_shown) = (history::start(tables, viewer, chain)?, false);
    let mut rows = in_order(tables, (viewer.tenant(), file))?;
    rows.retain(|(_, row)| {
        if row.thread.is_none() {
            is_shown = start.shows(row.created_at, Some(row.author));
        }
        is_shown
    });
    Ok(rows)
}

/// Returns a file's comments: the oldest thread first, and each reply after its thread's start.
fn in_order(
    tables: &dyn Reader,
    file: (TenantId, FileId),
) -> Result<Vec<(CommentId, Comment)>, TableError> {
    let rows = table::all::<Comments>(tables, &file)?;
    let numbers: BTreeMap<CommentId, u64> =
        rows.iter().map(|(key, row)| (key.2, row.number)).collect();
    let mut threaded: Vec<_> = rows
        .into_iter()
        .filter_map(|(key, row)| Some((*numbers.get(&row.thread.unwrap_or(key.2))?, key.2, row)))
        .collect();
    threaded.sort_by_key(|(thread, _, row)| (*thread, row.number));
    Ok(threaded.into_iter().map(|(_, id, row)| (id, row)).collect())
}

/// Returns a number that changes whenever the file's comments do.
///
/// # Errors
/// Refused if the viewer may not read the file, or it is in the trash.
pub fn revision(tables: &dyn Reader, viewer: &Viewer, file: FileId) -> Result<u64, Denied> {
    open(tables, viewer, file)?;
    Ok(table::get::<CommentedFiles>(tables, &(viewer.tenant(), file))?.unwrap_or_default().revision)
}

/// Returns a page of a file's comments, thread by thread. Fails as [`revision`] does.
pub fn page(
    tables: &dyn Reader,
    viewer: &Viewer,
    file: FileId,
    range: (u64, u32),
) -> Result<CommentPage, Denied> {
    select_page(tables, viewer, file, range, ThreadSelection::default())
}

/// Returns a page of the selected threads. It reads only the texts that it returns. Fails as
/// [`revision`] does.
pub fn select_page(
    tables: &dyn Reader,
    viewer: &Viewer,
    file: FileId,
    (mut offset, limit): (u64, u32),
    selection: ThreadSelection,
) -> Result<CommentPage, Denied> {
    let (tenant, chain) = (viewer.tenant(), open(tables, viewer, file)?);
    let moderates = may_moderate(tables, viewer, &chain)?;
    let rows = in_history(tables, viewer, (file, &chain))?;
    let mut listed: Vec<&(CommentId, Comment)> = Vec::new();
    let (mut open_threads, mut resolved_threads, mut position) = (0_u64, 0_u64, None::<usize>);
    for thread in rows.chunk_by(|_, next| next.1.thread.is_some()) {
        let is_open = thread[0].1.resolved.is_none();
        let is_kept = thread.iter().any(|(id, row)| Some(*id) == selection.keep && !row.is_deleted);
        open_threads += u64::from(is_open);
        resolved_threads += u64::from(!is_open && !is_kept);
        for entry in thread {
            if Some(entry.0) == selection.around {
                position = Some(listed.len());
            }
            if is_open || is_kept || !selection.hides_resolved {
                listed.push(entry);
            }
        }
    }
    if let Some(position) = position {
        // A hidden comment may lie behind the last listed one.
        let position = position.min(listed.len().saturating_sub(1)) as u64;
        offset = position - position % u64::from(limit.max(1));
    }
    let load = |(id, row): &(CommentId, Comment)| -> Result<(CommentView, String), TableError> {
        let text = table::get::<CommentTexts>(tables, &(tenant, file, *id))?;
        Ok((view(tables, viewer, (*id, row), moderates)?, text.unwrap_or_default()))
    };
    let shown = listed.iter().copied().skip(offset as usize).take(limit as usize);
    let continued = listed.get(offset as usize).and_then(|entry| entry.1.thread);
    let summary = table::get::<CommentedFiles>(tables, &(tenant, file))?.unwrap_or_default();
    Ok(CommentPage {
        comments: shown.map(load).collect::<Result<_, TableError>>()?,
        total: listed.len() as u64,
        revision: summary.revision,
        may_comment: may_write(viewer),
        offset,
        thread_start: rows.iter().find(|entry| Some(entry.0) == continued).map(load).transpose()?,
        open_threads,
        resolved_threads,
    })
}

/// Returns whether a comment's thread began within the viewer's history.
pub fn is_in_history(
    tables: &dyn Reader,
    viewer: &Viewer,
    (file, chain): (FileId, &Chain),
    comment: CommentId,
) -> Result<bool, TableError> {
    if !viewer.is_guest() {
        return Ok(true);
    }
    let load = |id| table::get::<Comments>(tables, &(viewer.tenant(), file, id));
    let first = load(load(comment)?.and_then(|row| row.thread).unwrap_or(comment))?;
    let start = history::start(tables, viewer, chain)?;
    Ok(first.is_some_and(|row| start.shows(row.created_at, Some(row.author))))
}

/// Returns the start of a comment as one line, unless it is deleted or the viewer may not read it.
pub fn excerpt(
    tables: &dyn Reader,
    viewer: &Viewer,
    file: FileId,
    comment: CommentId,
) -> Result<Option<String>, TableError> {
    match open(tables, viewer, file) {
        Ok(chain) if is_in_history(tables, viewer, (file, &chain), comment)? => {}
        Ok(_) | Err(Denied::Refused(_)) => return Ok(None),
        Err(Denied::Failed(error)) => return Err(error),
    }
    let text = table::get::<CommentTexts>(tables, &(viewer.tenant(), file, comment))?;
    Ok(text.map(|text| {
        let line = text.split_whitespace().collect::<Vec<_>>().join(" ");
        match line.chars().count() > EXCERPT_CHARS_MAX {
            true => line.chars().take(EXCERPT_CHARS_MAX - 1).chain(['…']).collect(),
            false => line,
        }
    }))
}
