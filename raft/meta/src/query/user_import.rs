//! Plans what one row of a bulk import of users changes. The dry run and the import share this
//! plan.

use node_base::{TenantId, Timestamp, limits};
use raft_schema::command::account::{
    AccountChange, ImportRow, NewLink, ROW_GROUPS_MAX, RowChange, RowOutcome, WelcomeOutcome,
};
use raft_schema::field::{self, folded};
use raft_schema::outcome::{Invalid, Refusal};
use raft_schema::table;
use raft_schema::table::account_code::{AccountKey, CodeKind};
use raft_schema::table::identity::Passwords;
use raft_schema::table::people::{AdminRole, GroupMembers, GroupsByName, User, UserGroups};
use raft_schema::tables::{Reader, TableError};

use super::{Denied, account_code, people, sign_in};

/// Who imports, and when.
#[derive(Debug, Clone, Copy)]
pub struct Importer {
    pub tenant: TenantId,
    /// The importer changes no account with a higher role.
    pub role: AdminRole,
    pub now: Timestamp,
}

/// Returns what a row would change, or why it is refused. The caller checks the importer's role.
pub fn plan(
    tables: &dyn Reader,
    importer: Importer,
    row: &ImportRow,
) -> Result<RowOutcome, TableError> {
    match plan_row(tables, importer, row) {
        Ok(change) => Ok(Ok(change)),
        Err(Denied::Refused(refusal)) => Ok(Err(refusal)),
        Err(Denied::Failed(error)) => Err(error),
    }
}

fn plan_row(tables: &dyn Reader, importer: Importer, row: &ImportRow) -> Result<RowChange, Denied> {
    let (tenant, too_many) = (importer.tenant, |max: usize| Invalid::TooMany { max: max as u64 });
    if row.groups.len() > ROW_GROUPS_MAX {
        return Err(Refusal::invalid("groups", too_many(ROW_GROUPS_MAX)).into());
    }
    let mut change = match &row.email {
        Some(email) => plan_account(tables, importer, email, row)?,
        None => RowChange::default(),
    };
    for name in &row.groups {
        field::display_name("groups", name)?;
        let group = table::get::<GroupsByName>(tables, &(tenant, folded(name)))?;
        if group.is_none() {
            change.groups_created.push(name.clone());
        }
        let is_member = match group.zip(change.user) {
            Some((group, user)) => table::has::<GroupMembers>(tables, &(tenant, group, user))?,
            None => false,
        };
        if row.email.is_some() && !is_member {
            change.groups_joined.push(name.clone());
        }
    }
    if let Some(user) = change.user.filter(|_| !change.groups_joined.is_empty()) {
        let joined = table::all::<UserGroups>(tables, &(tenant, user))?.len();
        if joined + change.groups_joined.len() > limits::USER_GROUPS_MAX {
            return Err(Refusal::invalid("groups", too_many(limits::USER_GROUPS_MAX)).into());
        }
    }
    Ok(change)
}

fn plan_account(
    tables: &dyn Reader,
    importer: Importer,
    email: &str,
    row: &ImportRow,
) -> Result<RowChange, Denied> {
    field::email("email", email)?;
    field::display_name("name", row.name.as_deref().unwrap_or(email))?;
    let found = people::user_by_email(tables, importer.tenant, email)?;
    let user = found.as_ref().map(|(user, _)| *user);
    let (account, needs_link) = match found {
        Some((user, old)) if !old.is_guest() => {
            let key = (importer.tenant, user);
            let is_higher = old.admin_role > Some(importer.role);
            let is_kept = is_higher || account_code::is_managed(tables, key, &old)?;
            if old.is_service_account {
                return Err(field::rule("email", "belongs to a service account").into());
            }
            if let Some(name) = &row.name
                && people::is_other_than_leaver(tables, &old, name)?
            {
                let rule = "belongs to a suspended user with another name; for a new person, \
                            off-board and delete that user; for the same person, activate them";
                return Err(field::rule("email", rule).into());
            }
            let name = !is_kept && row.name.as_ref().is_some_and(|new| *new != old.display_name);
            let role = row.is_administrator && old.admin_role.is_none();
            let account = match name || role {
                true => AccountChange::Updated { name, role },
                false => AccountChange::Unchanged,
            };
            let is_mailed = matches!(row.welcome, Some(NewLink::Mail { .. }));
            let has_mail = is_mailed && !role && has_welcome(tables, importer.now, key, &old)?;
            (account, !is_kept && !has_mail && awaits_password(tables, key, &old)?)
        }
        guest => {
            let policy = sign_in::policy(tables, importer.tenant)?;
            let account = guest.map_or(AccountChange::Created, |_| AccountChange::Converted);
            (account, row.is_administrator || !policy.requires_single_sign_on)
        }
    };
    let welcome = match row.welcome.is_some() && needs_link {
        true => WelcomeOutcome::Issued,
        false => WelcomeOutcome::NotNeeded,
    };
    Ok(RowChange { user, account, welcome, ..RowChange::default() })
}

pub(super) fn awaits_password(
    tables: &dyn Reader,
    key: AccountKey,
    row: &User,
) -> Result<bool, TableError> {
    Ok(row.last_login_at.is_none()
        && !table::has::<Passwords>(tables, &key)?
        && account_code::built_in_account(tables, key)?.is_ok())
}

fn has_welcome(
    tables: &dyn Reader,
    now: Timestamp,
    key: AccountKey,
    row: &User,
) -> Result<bool, TableError> {
    let codes = account_code::live_codes(tables, now, key, row)?;
    Ok(codes.iter().any(|code| code.kind == CodeKind::Welcome))
}
