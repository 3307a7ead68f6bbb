//! The users whom an author may mention in a comment on a file. Only users who can read the file
//! qualify.

use std::collections::BTreeSet;

use node_base::{FileId, Permission, TenantId, Timestamp, UserId};
use raft_schema::caller::{Scopes, UserCaller};
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::people::{Principal, User, Users};
use raft_schema::table::range::RowCursor;
use raft_schema::tables::{Reader, TableError};

use crate::access::Viewer;
use crate::query::guest::without_address;
use crate::query::{Denied, grant, people, share};

const SUGGESTIONS_MAX: usize = 10;
/// The most matching users whose access one search evaluates.
const EVALUATED_MAX: usize = 5_000;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Suggestion {
    pub id: UserId,
    pub name: String,
    /// `None` if the viewer may not search the tenant's users.
    pub email: Option<String>,
}

/// Returns whether a user can sign in and read the file. An administrator's role does not count.
pub fn is_reader(
    tables: &dyn Reader,
    now: Timestamp,
    (tenant, user): (TenantId, UserId),
    file: &Chain,
) -> Result<bool, TableError> {
    if people::admit(tables, &UserCaller::new(tenant, user, Scopes::ALL))?.is_err() {
        return Ok(false);
    }
    let verdict = Viewer::of_user(tables, now, tenant, user)?.verdict(tables, file)?;
    Ok(verdict.listed.contains(Permission::Read))
}

/// The readers of a file, as far as one author may know them.
pub struct Audience<'a> {
    author: &'a Viewer,
    file: &'a Chain,
    /// The users whom the author sees on the file and in its comments.
    known: BTreeSet<UserId>,
    may_search_users: bool,
}

impl<'a> Audience<'a> {
    pub fn of(
        tables: &dyn Reader,
        author: &'a Viewer,
        (id, file): (FileId, &'a Chain),
    ) -> Result<Self, TableError> {
        let (tenant, mut known) = (author.tenant(), BTreeSet::from([author.user()]));
        known.extend(file.item().into_iter().flat_map(|it| [it.owner, it.modified_by]));
        let targets = file.items.iter().map(|(id, _)| Target::Item(*id));
        for target in targets.chain([Target::Share(file.share_id)]) {
            let grant = grant::of(tables, tenant, target, Principal::User(author.user()))?;
            known.extend(grant.map(|grant| grant.granted_by));
        }
        for (_, row) in super::in_history(tables, author, (id, file))? {
            known.extend((!row.is_deleted).then_some(row.author));
            known.extend(row.resolved.map(|(_, by)| by));
            known.extend(row.mentions);
        }
        let may_search_users = !author.is_guest()
            && (author.administers() || share::is_member_anywhere(tables, author)?);
        Ok(Self { author, file, known, may_search_users })
    }

    /// Returns whether the author may mention a user.
    pub fn includes(&self, tables: &dyn Reader, user: UserId) -> Result<bool, TableError> {
        let (now, tenant) = (self.author.now(), self.author.tenant());
        Ok((self.may_search_users || self.known.contains(&user))
            && is_reader(tables, now, (tenant, user), self.file)?)
    }

    /// Calls `visit` with each user whose name the author may know, whether a reader or not.
    pub(super) fn each_candidate(
        &self,
        tables: &dyn Reader,
        mut visit: impl FnMut(UserId, User),
    ) -> Result<(), TableError> {
        let tenant = self.author.tenant();
        if self.may_search_users {
            let mut users = RowCursor::<Users>::new(&(tenant,));
            while let Some(((_, id), row)) = users.next(tables)? {
                visit(id, row);
            }
            return Ok(());
        }
        for id in &self.known {
            if let Some(row) = table::get::<Users>(tables, &(tenant, *id))? {
                visit(*id, row);
            }
        }
        Ok(())
    }

    fn matches(&self, id: UserId, row: &User, search: &str) -> bool {
        let name = without_address(row.display_name.clone());
        id != self.author.user()
            && !row.is_service_account
            && (people::fold_search(&name).contains(search)
                || (self.may_search_users && people::fold_search(&row.email).contains(search)))
    }

    fn suggest(
        &self,
        tables: &dyn Reader,
        id: UserId,
        row: User,
    ) -> Result<Option<Suggestion>, TableError> {
        let email = self.may_search_users.then_some(row.email);
        // The name becomes part of the comment's text, which guests read too.
        let name = without_address(row.display_name);
        Ok(self.includes(tables, id)?.then_some(Suggestion { id, name, email }))
    }
}

/// Returns users to mention whose name or address contains `search`: first those who appear on the
/// file or in its comments, then other readers.
///
/// # Errors
/// Refused if the viewer may not read the file, or it is in the trash.
pub fn suggestions(
    tables: &dyn Reader,
    viewer: &Viewer,
    file: FileId,
    search: &str,
) -> Result<Vec<Suggestion>, Denied> {
    let chain = super::open(tables, viewer, file)?;
    let audience = Audience::of(tables, viewer, (file, &chain))?;
    let (tenant, search, mut found) = (viewer.tenant(), people::fold_search(search), Vec::new());
    for id in &audience.known {
        if found.len() < SUGGESTIONS_MAX
            && let Some(row) = table::get::<Users>(tables, &(tenant, *id))?
            && audience.matches(*id, &row, &search)
        {
            found.extend(audience.suggest(tables, *id, row)?);
        }
    }
    let (mut users, mut evaluated) = (RowCursor::<Users>::new(&(tenant,)), 0);
    while audience.may_search_users
        && found.len() < SUGGESTIONS_MAX
        && evaluated < EVALUATED_MAX
        && let Some(((_, id), row)) = users.next(tables)?
    {
        if !audience.known.contains(&id) && audience.matches(id, &row, &search) {
            evaluated += 1;
            found.extend(audience.suggest(tables, id, row)?);
        }
    }
    Ok(found)
}
