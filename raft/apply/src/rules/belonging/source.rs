//! Pauses the *belongings* of inactive users, and lets an administrator adopt or end them.
//!
//! A belonging, such as an API key or webhook, acts with the authority of the users who set it up:
//! its *sources*, or sponsors. One that can pause works only while all of them are active.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use node_base::{TenantId, UserId, feature};
use raft_meta::query::belonging::{BelongingView, sponsors};
use raft_meta::query::source::{self as query, SourceState, Undecided};
use raft_meta::query::transfer;
use raft_schema::caller::{Caller, Scope};
use raft_schema::outcome::{CommandOutput, Invalid, Refusal};
use raft_schema::table::audit::Category;
use raft_schema::table::belonging::{
    Belonging, ClusterSponsors, Disposition, InactiveSources, Sponsors, former_staff,
};
use raft_schema::table::directory_sync::DirectoryStates;
use raft_schema::table::mail::MailContent;
use raft_schema::table::people::{AdminRole, Tenant, Tenants, User, UserStatus, Users};
use raft_schema::tables::TableError;
use raft_schema::{field, table};

use super::{ALL, LISTED_MAX, PASSWORDS_MAX, disable, payload, replace_sponsor, sponsor};
use crate::rules::audit::{self, Draft};
use crate::rules::{Abort, Txn, authorize, connector, mail, vectorization, webhook};

/// Stores a user whose status or role may have changed, which pauses or resumes their belongings.
pub(in crate::rules) fn put_user(
    txn: &mut Txn<'_>,
    key: (TenantId, UserId),
    new: &User,
) -> Result<(), Abort> {
    let old = table::get::<Users>(txn.reader(), &key)?;
    table::put::<Users>(txn.tables, &key, new)?;
    let Some(old) = old else { return Ok(()) };
    if txn.level()? < feature::PAUSED_BELONGINGS
        || (old.status, old.admin_role) == (new.status, new.admin_role)
    {
        return Ok(());
    }
    if old.admin_role != new.admin_role && new.status != UserStatus::Deleted {
        crate::rules::people::group::announce_role_change(txn, key)?;
    }
    let has_left = query::has_left(new);
    if has_left {
        require_own_password(txn, key.1)?;
    }
    set_inactive(txn, key, has_left.then_some(&new.email))?;
    let is_demoted = old.admin_role.is_some() && new.admin_role.is_none();
    if !has_left && is_demoted {
        end_role(txn, key, &new.email)?;
    }
    // An off-boarding suspends and demotes at once. Its preview has shown what it pauses.
    let is_offboarded = is_demoted && new.status == UserStatus::Suspended;
    if !query::has_left(&old) && (has_left || is_demoted) && !is_offboarded {
        announce_pause(txn, key, &new.email)?;
    }
    // Only administrators set anything up in other tenants, and only a higher role reaches them.
    let partner = Some(AdminRole::PartnerAdmin);
    if old.admin_role >= partner && new.admin_role < partner || has_left && old.admin_role.is_some()
    {
        for tenant in other_tenants(txn, key)? {
            let was_active = !table::has::<InactiveSources>(txn.reader(), &(tenant, key.1))?;
            set_inactive(txn, (tenant, key.1), Some(&new.email))?;
            if was_active && !is_offboarded {
                announce_pause(txn, (tenant, key.1), &new.email)?;
            }
        }
    } else if !has_left
        && new.admin_role >= partner
        && !transfer::is_suspended(txn.reader(), key.0)?
    {
        resume_everywhere(txn, key.1)?;
    }
    Ok(())
}

fn announce_pause(
    txn: &mut Txn<'_>,
    (tenant, user): (TenantId, UserId),
    address: &str,
) -> Result<(), TableError> {
    if txn.level()? < feature::PAUSE_MAIL {
        return Ok(());
    }
    let rows = table::all::<Sponsors>(txn.reader(), &(tenant,))?;
    if rows.iter().any(|(key, sponsors)| key.1.is_unattended() && sponsors.contains(&user)) {
        let content = MailContent::IntegrationsPaused { source: address.to_owned() };
        mail::notify_administrators(txn, tenant, &content)?;
    }
    Ok(())
}

fn resume_everywhere(txn: &mut Txn<'_>, user: UserId) -> Result<(), TableError> {
    let tenants = table::some::<Tenants>(txn.reader(), &(), usize::MAX)?;
    tenants.into_iter().try_for_each(|(tenant,)| set_inactive(txn, (tenant, user), None))
}

/// Pauses or resumes what the users of some tenants sponsor in others. Call this after a change of
/// those tenants' status, or of that of their partner (the reseller that manages them).
pub(in crate::rules) fn on_tenant_status_change(
    txn: &mut Txn<'_>,
    covers: impl Fn(TenantId, &Tenant) -> bool,
) -> Result<(), TableError> {
    if txn.level()? < feature::PAUSED_BELONGINGS {
        return Ok(());
    }
    let mut suspended = BTreeMap::new();
    let tenants = table::all::<Tenants>(txn.reader(), &())?;
    for ((own_tenant,), _) in tenants.into_iter().filter(|((id,), row)| covers(*id, row)) {
        let is_suspended = transfer::is_suspended(txn.reader(), own_tenant)?;
        for ((_, user), row) in table::all::<Users>(txn.reader(), &(own_tenant,))? {
            let is_staff = row.admin_role >= Some(AdminRole::PartnerAdmin);
            if is_suspended {
                suspended.insert(user, (own_tenant, is_staff, row.email));
            } else if is_staff && !query::has_left(&row) {
                resume_everywhere(txn, user)?;
            }
        }
    }
    let mut inactive = BTreeMap::new();
    table::scan::<Sponsors>(txn.reader(), &(), &mut |(tenant, _), users| {
        let found = users.into_iter().filter_map(|user| Some((user, suspended.get(&user)?)));
        let found: Vec<_> = found.filter(|(_, (own_tenant, ..))| *own_tenant != tenant).collect();
        for (user, (own_tenant, is_staff, address)) in &found {
            // Only a partner's staff are resumed, so others are recorded only in their absence.
            if *is_staff || !found.iter().any(|(_, other)| other.0 == *own_tenant && other.1) {
                inactive.insert((tenant, *user), address.clone());
            }
        }
        ControlFlow::Continue(())
    })?;
    for (key, address) in inactive {
        if table::has::<Tenants>(txn.reader(), &(key.0,))? {
            set_inactive(txn, key, Some(&address))?;
        }
    }
    Ok(())
}

/// Ends the join tokens of a tenant's users before its purge, after which nothing would pause them.
pub(in crate::rules) fn end_join_tokens(txn: &mut Txn<'_>, tenant: TenantId) -> Result<(), Abort> {
    if txn.level()? < feature::PAUSED_BELONGINGS {
        return Ok(());
    }
    for ((belonging,), users) in table::all::<ClusterSponsors>(txn.reader(), &())? {
        for user in users {
            if belonging.can_pause() && table::has::<Users>(txn.reader(), &(tenant, user))? {
                disable(txn, tenant, belonging)?;
                break;
            }
        }
    }
    Ok(())
}

/// Keeps another tenant's belonging paused after its sponsor's off-boarding, until it is adopted.
pub(super) fn keep_paused(
    txn: &mut Txn<'_>,
    view: &BelongingView,
    own_tenant: TenantId,
) -> Result<(), Abort> {
    set_inactive(txn, (view.tenant, former_staff(own_tenant)), Some(&String::new()))?;
    super::add_sponsors(txn, view.tenant, view.belonging, &[former_staff(own_tenant)])
}

/// Pauses what a user set up as an administrator. The user stays active, so the lost role becomes
/// an inactive source with an id of its own.
fn end_role(
    txn: &mut Txn<'_>,
    (tenant, user): (TenantId, UserId),
    address: &String,
) -> Result<(), Abort> {
    require_own_password(txn, user)?;
    let mut rows = table::all::<Sponsors>(txn.reader(), &(tenant,))?;
    rows.retain(|(key, sponsors)| key.1.can_pause() && sponsors.contains(&user));
    if rows.is_empty() {
        return Ok(());
    }
    let role: UserId = txn.new_id();
    for (key, mut sponsors) in rows {
        sponsors.push(role);
        table::put::<Sponsors>(txn.tables, &key, &sponsors)?;
    }
    Ok(set_inactive(txn, (tenant, role), Some(address))?)
}

fn set_inactive(
    txn: &mut Txn<'_>,
    key: (TenantId, UserId),
    address: Option<&String>,
) -> Result<(), TableError> {
    match address {
        Some(address) => table::put::<InactiveSources>(txn.tables, &key, address),
        None if table::has::<InactiveSources>(txn.reader(), &key)? => {
            table::delete::<InactiveSources>(txn.tables, &key)
        }
        None => Ok(()),
    }
}

/// Returns the other tenants in which something depends on a user.
fn other_tenants(
    txn: &Txn<'_>,
    (own, user): (TenantId, UserId),
) -> Result<Vec<TenantId>, TableError> {
    let (mut named, mut tenants) = (BTreeSet::new(), Vec::new());
    table::scan::<Sponsors>(txn.reader(), &(), &mut |(tenant, _), sponsors| {
        named.extend((tenant != own && sponsors.contains(&user)).then_some(tenant));
        ControlFlow::Continue(())
    })?;
    for tenant in named {
        // One that is being purged must get no new row.
        tenants.extend(table::has::<Tenants>(txn.reader(), &(tenant,))?.then_some(tenant));
    }
    Ok(tenants)
}

/// Keeps administrators from locking themselves out together with a departing user.
pub(super) fn require_own_password(txn: &Txn<'_>, leaver: UserId) -> Result<(), Abort> {
    if let Caller::User(caller) = txn.caller
        && caller.password_epoch.is_some()
        && sponsors(txn.reader(), caller.tenant, Belonging::Password(caller.user))?
            .contains(&leaver)
    {
        let rule = match txn.level()? >= feature::PAUSED_BELONGINGS {
            true => raft_meta::query::offboarding::OWN_PASSWORD_RULE,
            false => "set your password, which would end with them; change your password first",
        };
        return Err(field::rule("user_id", rule).into());
    }
    Ok(())
}

/// Refuses a sign-in with a password that an inactive user has set.
pub(in crate::rules) fn require_usable_password(
    txn: &Txn<'_>,
    (tenant, user): (TenantId, UserId),
) -> Result<(), Abort> {
    if query::is_paused(txn.reader(), tenant, Belonging::Password(user))? {
        return Err(Refusal::SourceInactive.into());
    }
    Ok(())
}

pub(in crate::rules) fn decide(
    txn: &mut Txn<'_>,
    chosen: &[(String, String)],
    adopts: bool,
) -> Result<CommandOutput, Abort> {
    authorize::require_admin(txn)?;
    let ((own, caller), mut count) = (txn.author()?, 0);
    for Undecided { tenant, belonging, mut summary, .. } in select(txn, chosen, adopts)? {
        let is_disabled = query::is_disabled_by_offboarding(txn.reader(), tenant, belonging)?;
        summary.disposition = if adopts { Disposition::HandOver } else { Disposition::End };
        let view = BelongingView { tenant, belonging, summary, is_transferable: true };
        for user in query::sources(txn.reader(), tenant, belonging)? {
            if query::state(txn.reader(), tenant, user)? != SourceState::Active {
                replace_sponsor(txn, &view, user, caller)?;
            }
        }
        if tenant == own && matches!(belonging, Belonging::Invitation(..)) {
            super::inherit(txn, belonging)?;
        } else if belonging.account() != Some(caller) {
            sponsor(txn, tenant, belonging)?;
        }
        match belonging {
            _ if !adopts => disable(txn, tenant, belonging)?,
            _ if !is_disabled => {}
            Belonging::DirectorySync => schedule_directory(txn, tenant)?,
            Belonging::Webhook(id) => webhook::enable(txn, (tenant, id))?,
            Belonging::Connector(id) => connector::set_paused(txn, id, false)?,
            _ => vectorization::set_enabled(txn, tenant, true)?,
        }
        let action = if adopts { "belonging.adopted" } else { "belonging.ended" };
        for log in BTreeSet::from([own, tenant]) {
            let payload = payload(&view.summary);
            let draft = Draft::warning(Category::Security, action, &view.summary.id, payload);
            audit::record(txn, log, draft)?;
        }
        count += 1;
    }
    Ok(CommandOutput::Processed(count))
}

fn select(
    txn: &Txn<'_>,
    chosen: &[(String, String)],
    adopts: bool,
) -> Result<Vec<Undecided>, Abort> {
    if chosen.len() > LISTED_MAX {
        return Err(
            Refusal::invalid("belongings", Invalid::TooMany { max: LISTED_MAX as u64 }).into()
        );
    }
    let mut open = BTreeSet::from_iter(chosen.iter().cloned());
    let (mut named, mut by_kind) = (Vec::new(), Vec::new());
    let mut undecided = query::undecided(txn.reader(), txn.now, txn.author()?.0)?;
    undecided.extend(query::paused_for_customers(txn.reader(), &txn.viewer()?)?);
    for it in undecided {
        let kind = &it.summary.kind;
        if open.remove(&(kind.clone(), it.summary.id.clone())) {
            check_decision(txn, &it, adopts)??;
            named.push(it);
        } else if open.contains(&(kind.clone(), ALL.to_owned()))
            && check_decision(txn, &it, adopts)?.is_ok()
        {
            by_kind.push(it);
        }
    }
    if let Some((kind, id)) = open.into_iter().find(|it| it.1 != ALL) {
        let rule = format!("no {kind:.40} {id:.40} awaits a decision; load the list again");
        return Err(field::rule("belongings", &rule).into());
    }
    let mut passwords = 0..if adopts { LISTED_MAX } else { PASSWORDS_MAX };
    let mut fits = |it: &Undecided| {
        !matches!(it.belonging, Belonging::Password(_)) || passwords.next().is_some()
    };
    if !named.iter().all(&mut fits) {
        let rule = format!("can name {PASSWORDS_MAX} passwords to end; the id * ends all");
        return Err(field::rule("belongings", &rule).into());
    }
    Ok(named.into_iter().chain(by_kind.into_iter().filter(fits)).take(LISTED_MAX).collect())
}

fn check_decision(
    txn: &Txn<'_>,
    Undecided { tenant, belonging, summary, .. }: &Undecided,
    adopts: bool,
) -> Result<Result<(), Refusal>, Abort> {
    let viewer = txn.viewer()?;
    let owner = belonging.account().map(|user| table::get::<Users>(txn.reader(), &(*tenant, user)));
    Ok(if owner.transpose()?.flatten().and_then(|it| it.admin_role) > viewer.admin_role() {
        Err(Refusal::RoleMissing)
    } else if !adopts && *tenant != viewer.tenant() {
        let rule = "only its own tenant can end this; adopt it, or off-board its source";
        Err(field::rule("belongings", rule))
    } else if !adopts && !belonging.can_pause() {
        let rule = format!(
            "{} is not ended here; change it in its own settings, or adopt it",
            summary.kind
        );
        Err(field::rule("belongings", &rule))
    } else if belonging.account() == Some(viewer.user())
        && summary.disposition == Disposition::Review
    {
        Err(field::rule("belongings", "a service account cannot decide about its own keys"))
    } else if belonging.is_of_cluster() {
        viewer.require_role(Scope::AdminAll, AdminRole::SuperAdmin)
    } else {
        Ok(())
    })
}

fn schedule_directory(txn: &mut Txn<'_>, tenant: TenantId) -> Result<(), TableError> {
    let mut state = table::get::<DirectoryStates>(txn.reader(), &(tenant,))?.unwrap_or_default();
    state.next_at = Some(txn.now);
    table::put::<DirectoryStates>(txn.tables, &(tenant,), &state)
}
