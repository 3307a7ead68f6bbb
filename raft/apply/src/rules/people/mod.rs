//! Dispatches the commands on users, groups, tenants and partners (resellers that manage tenants).
//! Administration needs both the token's scope and a stored role: a token alone is not enough.

pub(crate) mod account_link;
mod directory_event;
pub(crate) mod directory_sync;
pub(crate) mod group;
mod group_shares;
mod language;
pub(crate) mod provisioning;
pub(crate) mod tenant;
mod tenant_setup;
#[cfg(test)]
mod tests;
pub(crate) mod user;

use raft_schema::command::DirectoryCommand;
use raft_schema::outcome::CommandOutput;

use super::{Abort, Txn};
use crate::rules::authorize;

pub(crate) fn run(txn: &mut Txn<'_>, command: &DirectoryCommand) -> Result<CommandOutput, Abort> {
    refuse_provisioner(txn, command)?;
    match command {
        DirectoryCommand::CreatePartner { name, display_name } => {
            tenant::create_partner(txn, name, display_name)
        }
        DirectoryCommand::UpdatePartner { partner, display_name, account_status } => {
            tenant::update_partner(txn, *partner, display_name.as_deref(), *account_status)
        }
        DirectoryCommand::CreateTenant { partner, name, display_name } => {
            tenant::create_tenant(txn, *partner, &tenant::NewTenant { name, display_name })
        }
        DirectoryCommand::UpdateTenant { tenant, display_name, account_status, settings } => {
            let display_name = display_name.as_deref();
            tenant::update_tenant(txn, *tenant, display_name, *account_status, settings.as_ref())
        }
        DirectoryCommand::CreateUser { user: new } => user::create(txn, new),
        DirectoryCommand::Provision { tenant, issuer, subject, email, name } => {
            let claims = user::Claims { issuer, subject, email, name };
            user::provision(txn, *tenant, &claims)
        }
        DirectoryCommand::UpdateUser { user, display_name, email, admin_role } => {
            user::update(txn, *user, display_name.as_deref(), email.as_deref(), *admin_role)
        }
        DirectoryCommand::SetSuspended { user, suspended } => {
            if !suspended {
                super::offboarding::reinstate(txn, *user)?;
            }
            user::set_suspended(txn, *user, *suspended)
        }
        DirectoryCommand::ResetPassword { user, phc } => user::reset_password(txn, *user, phc),
        DirectoryCommand::CreateAdministrator { tenant, email, display_name, phc } => {
            tenant_setup::create_first(txn, *tenant, (email, display_name), phc.as_deref())
        }
        DirectoryCommand::AppointAdministrator { tenant, email, display_name, phc, methods } => {
            tenant_setup::appoint(txn, (*tenant, methods), (email, display_name), phc.as_deref())
        }
        DirectoryCommand::CreateTenantKey { tenant, new, methods } => {
            tenant_setup::create_key(txn, (*tenant, methods), new)
        }
        DirectoryCommand::SignIn { tenant, claims } => account_link::sign_in(txn, *tenant, claims),
        DirectoryCommand::LinkAccount { user, issuer, subject, role_max } => {
            account_link::link(txn, *user, issuer, subject.as_deref(), *role_max)
        }
        DirectoryCommand::LinkAccounts { users, issuer, relink } => {
            account_link::link_many(txn, users, issuer, *relink)
        }
        DirectoryCommand::CancelPendingLink { user } => account_link::cancel(txn, *user),
        DirectoryCommand::DeleteUser { user } => user::delete(txn, *user),
        DirectoryCommand::CreateGroup { name, description } => {
            group::create(txn, name, description)
        }
        DirectoryCommand::UpdateGroup { group, name, description } => {
            group::update(txn, *group, name.as_deref(), description.as_deref())
        }
        DirectoryCommand::DeleteGroup { group } => group::delete(txn, *group),
        DirectoryCommand::AddToGroup { group, user } => group::add(txn, *group, *user),
        DirectoryCommand::RemoveFromGroup { group, user } => group::remove(txn, *group, *user),
        DirectoryCommand::TransferBelongings { user, successor, belongings } => {
            super::belonging::transfer(txn, (*user, *successor), belongings)
        }
        DirectoryCommand::DecideBelongings { belongings, adopts } => {
            super::belonging::source::decide(txn, belongings, *adopts)
        }
        DirectoryCommand::SetLanguage { chosen, browser } => language::set(txn, [chosen, browser]),
        DirectoryCommand::SetTimeZone { offsets } => language::set_time_zone(txn, offsets),
        DirectoryCommand::SetFavorite { target, favorite } => {
            user::set_favorite(txn, *target, *favorite)
        }
    }
}

/// SCIM shares the code of these commands, but its scope does not allow them.
fn refuse_provisioner(txn: &Txn<'_>, command: &DirectoryCommand) -> Result<(), Abort> {
    if matches!(
        command,
        DirectoryCommand::CreateUser { .. }
            | DirectoryCommand::UpdateUser { .. }
            | DirectoryCommand::SetSuspended { .. }
            | DirectoryCommand::LinkAccounts { .. }
    ) && txn.user().is_ok()
    {
        authorize::require_admin(txn)?;
    }
    Ok(())
}
