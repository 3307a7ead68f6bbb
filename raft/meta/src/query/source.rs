//! Keeps guarantee P12: a *belonging* (a key, link, webhook or other lasting access) works only
//! while its *sources*, the users who set it up, are all active. Also lists the paused ones for
//! administrators to adopt or end. *Off-boarding* is the handover when a user leaves.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::ops::ControlFlow;

use node_base::plant::{self, Bug};
use node_base::{JobId, TenantId, Timestamp, UserId, feature};
use raft_schema::caller::UserCaller;
use raft_schema::table::belonging::{
    Belonging, BelongingSummary, ClusterSponsors, Disposition, InactiveSources, Sponsors,
    former_staff, is_mark,
};
use raft_schema::table::connector::ConnectorStates;
use raft_schema::table::credential::Credentials;
use raft_schema::table::directory_sync::{Directories, DirectoryStates};
use raft_schema::table::link::Links;
use raft_schema::table::offboarding::{Offboardings, Phase};
use raft_schema::table::people::{Tenants, User, UserStatus, Users};
use raft_schema::table::share::{InvitationState, Invitations};
use raft_schema::table::vectorization::{ProviderKind, Providers};
use raft_schema::table::webhook::Webhooks;
use raft_schema::table::{self, level};
use raft_schema::tables::{Reader, TableError};

use super::belonging::{self, BelongingView, describe, outside_name, sponsors};
use super::people::require_partner_admin;
use super::transfer::is_suspended;
use crate::access::Viewer;

/// A belonging that waits for an administrator to adopt or end it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Undecided {
    pub tenant: TenantId,
    pub belonging: Belonging,
    pub summary: BelongingSummary,
    pub is_paused: bool,
    /// The addresses of its inactive sources, as far as they are known.
    pub sources: Vec<String>,
}

/// Returns the key, app password or password with which a caller signed in.
pub fn credential_of(caller: &UserCaller) -> Option<Belonging> {
    if let Some(delegation) = caller.delegation {
        return Some(Belonging::Credential(delegation.account, delegation.credential));
    }
    let credential = caller.credential().map(|id| Belonging::Credential(caller.user, id));
    credential.or(caller.password_epoch.map(|_| Belonging::Password(caller.user)))
}

/// Returns whether the caller's credential stops working when a user leaves.
pub fn depends_on(
    tables: &dyn Reader,
    caller: &UserCaller,
    user: UserId,
) -> Result<bool, TableError> {
    let Some(credential) = credential_of(caller) else { return Ok(false) };
    Ok(sponsors(tables, caller.tenant, credential)?.contains(&user))
}

/// Returns the users on whom a belonging depends.
pub fn sources(
    tables: &dyn Reader,
    tenant: TenantId,
    belonging: Belonging,
) -> Result<Vec<UserId>, TableError> {
    let mut users = sponsors(tables, tenant, belonging)?;
    if let Belonging::Invitation(share, id) = belonging {
        users.extend(table::get_part::<Invitations, _>(tables, &(tenant, share, id), |it| {
            it.invited_by
        })?);
    }
    Ok(users)
}

/// Returns whether a belonging must not be used. `tenant` is ignored for one of the cluster.
pub fn is_paused(
    tables: &dyn Reader,
    tenant: TenantId,
    belonging: Belonging,
) -> Result<bool, TableError> {
    if !belonging.can_pause() || plant::on(Bug::IgnoreDepartures) {
        return Ok(false);
    }
    // A local model sends nothing to anyone.
    if let Belonging::EmbeddingProvider(id) = belonging
        && table::get::<Providers>(tables, &(tenant, id))?
            .is_none_or(|it| it.kind == ProviderKind::Local)
    {
        return Ok(false);
    }
    for user in sources(tables, tenant, belonging)? {
        let home = if belonging.is_of_cluster() { find_user(tables, tenant, user)? } else { None };
        if let Some((home, _)) = &home
            && level::active(tables)? >= feature::PAUSED_BELONGINGS
            && is_suspended(tables, *home)?
        {
            return Ok(true);
        }
        if table::has::<InactiveSources>(tables, &(home.map_or(tenant, |it| it.0), user))? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Looks for a user in this tenant, and then in all others.
fn find_user(
    tables: &dyn Reader,
    tenant: TenantId,
    user: UserId,
) -> Result<Option<(TenantId, User)>, TableError> {
    if let Some(row) = table::get::<Users>(tables, &(tenant, user))? {
        return Ok(Some((tenant, row)));
    }
    for (other,) in table::some::<Tenants>(tables, &(), usize::MAX)? {
        if let Some(row) = table::get::<Users>(tables, &(other, user))? {
            return Ok(Some((other, row)));
        }
    }
    Ok(None)
}

/// What a tenant knows about a source.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SourceState {
    Active,
    /// Has the user's address.
    Inactive(String),
    /// The user stayed behind when the tenant moved, or their own tenant was deleted.
    Unknown,
}

pub fn state(
    tables: &dyn Reader,
    tenant: TenantId,
    user: UserId,
) -> Result<SourceState, TableError> {
    if let Some(address) = table::get::<InactiveSources>(tables, &(tenant, user))? {
        return Ok(SourceState::Inactive(address));
    }
    Ok(match find_user(tables, tenant, user)? {
        Some((_, row)) if has_left(&row) => SourceState::Inactive(row.email),
        Some((home, row)) if home != tenant && is_suspended(tables, home)? => {
            SourceState::Inactive(row.email)
        }
        Some(_) => SourceState::Active,
        None => SourceState::Unknown,
    })
}

pub fn has_left(user: &User) -> bool {
    matches!(user.status, UserStatus::Suspended | UserStatus::Deleted)
}

/// Returns whether an integration is still as an off-boarding or an import left it.
pub fn is_disabled_by_offboarding(
    tables: &dyn Reader,
    tenant: TenantId,
    belonging: Belonging,
) -> Result<bool, TableError> {
    Ok(sponsors(tables, tenant, belonging)?.iter().copied().any(is_mark)
        && !is_enabled(tables, tenant, belonging)?)
}

/// Returns whether an integration's own setting lets it run.
pub fn is_enabled(
    tables: &dyn Reader,
    tenant: TenantId,
    belonging: Belonging,
) -> Result<bool, TableError> {
    let is_enabled = match belonging {
        Belonging::Webhook(id) => {
            table::get::<Webhooks>(tables, &(tenant, id))?.map(|it| it.is_enabled)
        }
        Belonging::Connector(id) => {
            table::get::<ConnectorStates>(tables, &(tenant, id))?.map(|it| !it.is_paused)
        }
        Belonging::DirectorySync => {
            let state = table::get::<DirectoryStates>(tables, &(tenant,))?.unwrap_or_default();
            table::get::<Directories>(tables, &(tenant,))?
                .map(|it| it.settings.interval_minutes == 0 || state.next_at.is_some())
        }
        Belonging::EmbeddingProvider(_) => {
            table::get::<Tenants>(tables, &(tenant,))?.map(|it| it.settings.vectorization_enabled)
        }
        _ => None,
    };
    Ok(is_enabled.unwrap_or(true))
}

fn has_expired(
    tables: &dyn Reader,
    now: Timestamp,
    tenant: TenantId,
    belonging: Belonging,
) -> Result<bool, TableError> {
    let end = match belonging {
        Belonging::Credential(owner, id) => {
            table::get::<Credentials>(tables, &(tenant, owner, id))?.and_then(|it| it.expires_at)
        }
        Belonging::Invitation(share, id) => {
            table::get::<Invitations>(tables, &(tenant, share, id))?.map(|it| it.expires_at)
        }
        _ => None,
    };
    Ok(end.is_some_and(|end| end <= now))
}

/// Returns whether a belonging matters too much to wait for its source's off-boarding.
fn needs_decision(
    tables: &dyn Reader,
    tenant: TenantId,
    belonging: Belonging,
) -> Result<bool, TableError> {
    let active = |user| {
        table::get::<Users>(tables, &(tenant, user)).map(|row| row.filter(|it| !has_left(it)))
    };
    Ok(match (belonging, belonging.account()) {
        (_, Some(user)) => active(user)?.is_some(),
        (Belonging::Link(id), _) => {
            let creator = table::get_part::<Links, _>(tables, &(tenant, id), |it| it.creator)?;
            creator.map(active).transpose()?.flatten().is_some()
        }
        // The source may have chosen this administrator's password.
        (Belonging::Account(user), _) => active(user)?.is_some_and(|it| it.admin_role.is_some()),
        (
            Belonging::IdentityProvider
            | Belonging::DirectorySync
            | Belonging::MailServer
            | Belonging::BackupSchedule
            | Belonging::TenantDeletion,
            _,
        ) => true,
        (_, _) => belonging.can_pause(),
    })
}

/// An unattended belonging that works now, and that stops if one user is suspended or demoted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RunningIntegration {
    pub belonging: Belonging,
    /// Its kind and name, such as `connector "Files"`.
    pub label: String,
    pub source: UserId,
    pub source_address: String,
}

/// Returns a tenant's running integrations, once for each of their sources. Keys and app passwords
/// come last, because they can be many. Checks no permission.
pub fn running_integrations(
    tables: &dyn Reader,
    now: Timestamp,
    tenant: TenantId,
) -> Result<Vec<RunningIntegration>, TableError> {
    let mut found = Vec::new();
    if level::active(tables)? < feature::PAUSED_BELONGINGS {
        return Ok(found);
    }
    for ((_, belonging), users) in table::all::<Sponsors>(tables, &(tenant,))? {
        if !belonging.is_unattended() {
            continue;
        }
        let Some(label) = label_if_running(tables, now, tenant, belonging)? else { continue };
        for source in users {
            let row = table::get::<Users>(tables, &(tenant, source))?;
            found.extend(row.map(|row| RunningIntegration {
                belonging,
                label: label.clone(),
                source,
                source_address: row.email,
            }));
        }
    }
    found.sort_by_key(|it| it.belonging.account().is_some());
    Ok(found)
}

/// Returns the running integrations and the passwords that depend on a user, in all tenants, each
/// with a label. Checks no permission.
pub fn running_of_source(
    tables: &dyn Reader,
    now: Timestamp,
    (own, user): (TenantId, UserId),
) -> Result<Vec<(TenantId, Belonging, String)>, TableError> {
    let (mut keys, mut found) = (Vec::new(), Vec::new());
    table::scan::<Sponsors>(tables, &(), &mut |key, users| {
        let is_listed = key.1.is_unattended() || matches!(key.1, Belonging::Password(_));
        keys.extend((is_listed && users.contains(&user)).then_some(key));
        ControlFlow::Continue(())
    })?;
    for (tenant, belonging) in keys {
        if let Some(row) = table::get::<Tenants>(tables, &(tenant,))?
            && let Some(label) = label_if_running(tables, now, tenant, belonging)?
        {
            let label =
                if tenant == own { label } else { format!("{label} in tenant {}", row.name) };
            found.push((tenant, belonging, label));
        }
    }
    Ok(found)
}

/// Returns the kind and name of a belonging that works now, and that a departure would pause.
fn label_if_running(
    tables: &dyn Reader,
    now: Timestamp,
    tenant: TenantId,
    belonging: Belonging,
) -> Result<Option<String>, TableError> {
    let is_running = needs_decision(tables, tenant, belonging)?
        && is_enabled(tables, tenant, belonging)?
        && !is_paused(tables, tenant, belonging)?
        && !has_expired(tables, now, tenant, belonging)?;
    let summary = if is_running { describe(tables, now, tenant, belonging)? } else { None };
    // What an off-boarding hands over, such as a local model, never pauses.
    let summary = summary.filter(|it| it.disposition != Disposition::HandOver);
    Ok(summary.map(|it| format!("{} \"{}\"", it.kind, it.name)))
}

/// Returns the belongings of a tenant and of the cluster, with their sources.
fn recorded(
    tables: &dyn Reader,
    tenant: TenantId,
    with_cluster: bool,
) -> Result<Vec<(Belonging, Vec<UserId>)>, TableError> {
    let own =
        table::all::<Sponsors>(tables, &(tenant,))?.into_iter().map(|(key, row)| (key.1, row));
    let mut all = Vec::from_iter(
        own.filter(|it| !it.0.is_of_cluster() && !matches!(it.0, Belonging::Invitation(..))),
    );
    if with_cluster {
        let rows = table::all::<ClusterSponsors>(tables, &())?;
        all.extend(rows.into_iter().map(|(key, row)| (key.0, row)));
    }
    let mut pending = Vec::new();
    table::scan::<Invitations>(tables, &(tenant,), &mut |(_, share, id), row| {
        pending.extend(
            (row.state == InvitationState::Pending).then_some(Belonging::Invitation(share, id)),
        );
        ControlFlow::Continue(())
    })?;
    for invitation in pending {
        all.push((invitation, sources(tables, tenant, invitation)?));
    }
    Ok(all)
}

/// Returns what is paused, and then what works although a source is inactive, unknown or not
/// recorded. Checks no permission. The cluster's belongings are for super administrators.
pub fn undecided(
    tables: &dyn Reader,
    now: Timestamp,
    tenant: TenantId,
) -> Result<Vec<Undecided>, TableError> {
    undecided_in(tables, now, tenant, true)
}

/// Like [`undecided`], but can leave out the cluster's belongings.
pub fn undecided_in(
    tables: &dyn Reader,
    now: Timestamp,
    tenant: TenantId,
    with_cluster: bool,
) -> Result<Vec<Undecided>, TableError> {
    if level::active(tables)? < feature::PAUSED_BELONGINGS {
        return Ok(Vec::new());
    }
    let (mut found, mut states) = (Vec::new(), BTreeMap::new());
    for (belonging, users) in recorded(tables, tenant, with_cluster)? {
        let is_disabled = users.iter().copied().any(is_mark)
            && is_disabled_by_offboarding(tables, tenant, belonging)?;
        let (mut is_open, mut sources) = (is_disabled, Vec::new());
        for user in users.into_iter().filter(|it| !is_mark(*it)) {
            let known = match states.entry(user) {
                Entry::Occupied(entry) => entry.into_mut(),
                Entry::Vacant(entry) => entry.insert(state(tables, tenant, user)?),
            };
            is_open |= *known != SourceState::Active;
            if let SourceState::Inactive(address) = known
                && !address.is_empty()
            {
                sources.push(address.clone());
            }
        }
        if is_open
            && needs_decision(tables, tenant, belonging)?
            && !has_expired(tables, now, tenant, belonging)?
            && let Some(summary) = describe(tables, now, tenant, belonging)?
        {
            let is_paused = is_disabled || is_paused(tables, tenant, belonging)?;
            found.push(Undecided { tenant, belonging, summary, is_paused, sources });
        }
    }
    found.sort_by_key(|it| !it.is_paused);
    for BelongingView { belonging, summary, .. } in
        belonging::unrecorded(tables, now, tenant, false)?
    {
        found.push(Undecided { tenant, belonging, summary, is_paused: false, sources: Vec::new() });
    }
    Ok(found)
}

/// Returns what is paused in the other tenants that the viewer administers, only because staff of
/// their partner (reseller) are inactive. What a tenant has stopped itself is for that tenant to
/// decide.
pub fn paused_for_customers(
    tables: &dyn Reader,
    viewer: &Viewer,
) -> Result<Vec<Undecided>, TableError> {
    let (mut tenants, mut found) = (BTreeMap::new(), Vec::new());
    for ((id,), row) in table::all::<Tenants>(tables, &())? {
        if require_partner_admin(tables, viewer, Some(row.partner))?.is_ok() {
            tenants.insert(id, row.name);
        }
    }
    for (&tenant, name) in tenants.iter().filter(|it| *it.0 != viewer.tenant()) {
        let is_staff = |user| -> Result<bool, TableError> {
            Ok(match find_user(tables, tenant, user)? {
                Some((home, row)) => {
                    home != tenant
                        && tenants.contains_key(&home)
                        && row.admin_role <= viewer.admin_role()
                }
                None => tenants.keys().any(|home| former_staff(*home) == user),
            })
        };
        let mut has_lost_staff = false;
        for (_, user) in table::some::<InactiveSources>(tables, &(tenant,), usize::MAX)? {
            has_lost_staff = has_lost_staff || is_staff(user)?;
        }
        if !has_lost_staff {
            continue;
        }
        for mut item in undecided_in(tables, viewer.now(), tenant, false)? {
            let mut is_listed =
                item.is_paused && !is_disabled_by_offboarding(tables, tenant, item.belonging)?;
            for user in sources(tables, tenant, item.belonging)? {
                is_listed = is_listed
                    && (is_mark(user)
                        || state(tables, tenant, user)? == SourceState::Active
                        || is_staff(user)?);
            }
            if is_listed {
                item.summary.name = outside_name(item.belonging, &item.summary, name);
                found.push(item);
            }
        }
    }
    Ok(found)
}

/// Returns the suspended and deleted people who have not been off-boarded.
pub fn awaiting_offboarding(
    tables: &dyn Reader,
    tenant: TenantId,
) -> Result<Vec<(UserId, User)>, TableError> {
    let (mut left, mut found) = (Vec::new(), Vec::new());
    table::scan::<Users>(tables, &(tenant,), &mut |key, row| {
        if has_left(&row) && !row.is_service_account && !row.is_guest() {
            left.push((key, row));
        }
        ControlFlow::Continue(())
    })?;
    for (key, row) in left {
        // An import leaves an unfinished off-boarding without a job.
        let offboarding = table::get::<Offboardings>(tables, &key)?;
        if offboarding.is_none_or(|it| it.phase != Phase::Done && it.job == JobId::from(0)) {
            found.push((key.1, row));
        }
    }
    Ok(found)
}
