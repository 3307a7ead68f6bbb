//! Lists the users who wait for a welcome link, or have not used theirs.

use node_base::{Timestamp, UserId};
use raft_schema::caller::Scope;
use raft_schema::table::account_code::CodeKind;
use raft_schema::table::people::{AdminRole, ProvisioningSource};
use raft_schema::tables::Reader;

use super::{Denied, account_code, directory, user_import};
use crate::access::Viewer;

/// What became of a user's newest welcome link.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WelcomeState {
    /// The user never had one, or it has ended.
    NoLink,
    Mailed,
    PassedOn,
    Undelivered,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WaitingUser {
    pub id: UserId,
    pub email: String,
    pub state: WelcomeState,
}

/// Returns the users who have no password and have never signed in, and all whose welcome mail was
/// not delivered, oldest first. A guest needs no password.
///
/// # Errors
/// If the viewer is no administrator.
pub fn list(
    tables: &dyn Reader,
    viewer: &Viewer,
    now: Timestamp,
) -> Result<Vec<WaitingUser>, Denied> {
    viewer.require_role(Scope::TenantAdmin, AdminRole::TenantAdmin)?;
    let (tenant, mut waiting) = (viewer.tenant(), Vec::new());
    for (id, row) in directory::users(tables, tenant)? {
        let codes = account_code::live_codes(tables, now, (tenant, id), &row)?;
        let newest = codes.iter().rev().find_map(|code| match code.kind {
            CodeKind::Digits | CodeKind::Verified => None,
            CodeKind::Welcome => Some(WelcomeState::Mailed),
            CodeKind::FromAdministrator(_) | CodeKind::FromInviter(_) => {
                Some(WelcomeState::PassedOn)
            }
            CodeKind::Undelivered => Some(WelcomeState::Undelivered),
        });
        let state = newest.unwrap_or(WelcomeState::NoLink);
        // An account that the operator has created without a link signs in with a token.
        let uses_token = row.source == ProvisioningSource::BuiltIn && newest.is_none();
        let needs_password = !row.is_guest() && !uses_token;
        if state == WelcomeState::Undelivered
            || (needs_password && user_import::awaits_password(tables, (tenant, id), &row)?)
        {
            waiting.push(WaitingUser { id, email: row.email, state });
        }
    }
    Ok(waiting)
}
