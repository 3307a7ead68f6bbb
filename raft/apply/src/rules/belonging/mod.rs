//! Tracks *belongings*: things that keep acting with a user's authority, such as API keys, webhooks
//! and passwords set for others. Their *sponsors* are the users who set them up or may know their
//! secret. Off-boarding a user (the leaver) ends, pauses or hands over all that the user sponsors.

#[cfg(test)]
pub(crate) mod model;
pub(super) mod source;
#[cfg(test)]
mod tests;

use node_base::plant::{self, Bug};
use node_base::{TenantId, UserId, feature};
use raft_meta::query::belonging::{self as query, BelongingView};
use raft_meta::query::link::LinkState;
use raft_meta::query::offboarding;
use raft_meta::query::source::{credential_of, is_disabled_by_offboarding, is_enabled};
use raft_schema::caller::Caller;
use raft_schema::command::{BelongingRule, Command};
use raft_schema::outcome::{CommandOutput, Invalid, Refusal};
use raft_schema::table::audit::Category;
use raft_schema::table::belonging::{
    Belonging, BelongingSummary, ClusterSponsors, Disposition, PartnerAction, PartnerActions,
    SettledBelongings, Sponsors, is_mark, offboarding_mark,
};
use raft_schema::table::cluster::JoinTokens;
use raft_schema::table::credential::{CredentialKind, Credentials};
use raft_schema::table::offboarding::Offboardings;
use raft_schema::table::people::{AdminRole, Users};
use raft_schema::table::share::Invitations;
use raft_schema::tables::TableError;
use raft_schema::{field, table};

use super::audit::{self, Draft};
use super::job::restore::stop;
use super::{
    Abort, Txn, account_code, connector, credential, identity, link, share, vectorization, webhook,
};

/// The belongings of one transfer, and those that an off-boarding lists.
const LISTED_MAX: usize = 1_000;
/// The id that names all belongings of a kind, and how many a transfer takes that way.
const ALL: &str = "*";
const KEPT_MAX: usize = 10_000;
/// The passwords that one command ends. Each costs a scan of the built-in issuer's grants.
const PASSWORDS_MAX: usize = 20;

/// Records the caller as a sponsor of the belongings that a command has created or changed.
pub(super) fn record(
    txn: &mut Txn<'_>,
    command: &Command,
    output: &CommandOutput,
) -> Result<(), Abort> {
    let rule = command.spec().belonging;
    let Caller::User(caller) = txn.caller else { return Ok(()) };
    if matches!(rule, BelongingRule::Nothing) || txn.level()? < feature::BELONGINGS {
        return Ok(());
    }
    let (tenant, belongings) = affected_by(txn, caller.tenant, rule, output)?;
    belongings.into_iter().try_for_each(|belonging| sponsor(txn, tenant, belonging))
}

/// Returns whether a command only renames, which makes its caller no sponsor. Call it beforehand.
pub(super) fn only_renames(txn: &Txn<'_>, command: &Command) -> Result<bool, TableError> {
    let only_renames = match command {
        Command::Webhook(command) => webhook::only_renames(txn, command)?,
        Command::Connector(command) => connector::only_renames(txn, command)?,
        _ => false,
    };
    Ok(only_renames && txn.level()? >= feature::PAUSED_BELONGINGS)
}

/// Returns the caller, and then everyone else who may know the caller's credential.
fn caller_sponsors(txn: &Txn<'_>) -> Result<Vec<UserId>, TableError> {
    let Caller::User(caller) = txn.caller else { return Ok(Vec::new()) };
    let credential = if txn.level()? >= feature::PAUSED_BELONGINGS {
        credential_of(caller)
    } else {
        caller.credential().map(|id| Belonging::Credential(caller.user, id))
    };
    let inherited = credential.map(|it| query::sponsors(txn.reader(), caller.tenant, it));
    Ok([vec![caller.user], inherited.transpose()?.unwrap_or_default()].concat())
}

/// Makes a belonging depend on the caller, and on the sponsors of the caller's credential.
pub(super) fn sponsor(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    belonging: Belonging,
) -> Result<(), Abort> {
    let new = caller_sponsors(txn)?;
    add_sponsors(txn, tenant, belonging, &new)
}

/// The same for a belonging whose own row names the caller.
pub(super) fn inherit(txn: &mut Txn<'_>, belonging: Belonging) -> Result<(), Abort> {
    if txn.level()? < feature::PAUSED_BELONGINGS {
        return Ok(());
    }
    let ((tenant, user), mut new) = (txn.author()?, caller_sponsors(txn)?);
    new.retain(|it| *it != user);
    add_sponsors(txn, tenant, belonging, &new)
}

pub(super) fn add_sponsors(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    belonging: Belonging,
    new: &[UserId],
) -> Result<(), Abort> {
    if new.is_empty() || txn.level()? < belonging.level() {
        return Ok(());
    }
    let mut sponsors = query::sponsors(txn.reader(), tenant, belonging)?;
    let keeps_mark = is_disabled_by_offboarding(txn.reader(), tenant, belonging)?;
    sponsors.retain(|it| !new.contains(it) && (keeps_mark || !is_mark(*it)));
    sponsors.extend(new);
    if query::describe(txn.reader(), txn.now, tenant, belonging)?.is_none() {
        sponsors.clear();
    }
    Ok(store(txn, tenant, belonging, &sponsors)?)
}

fn affected_by(
    txn: &Txn<'_>,
    own: TenantId,
    rule: BelongingRule,
    output: &CommandOutput,
) -> Result<(TenantId, Vec<Belonging>), TableError> {
    let belongings = match (rule, output) {
        (BelongingRule::Nothing, _) => Vec::new(),
        (BelongingRule::Changed(belonging), _) => vec![belonging],
        (BelongingRule::IdentityProvider(tenant), _) => {
            return Ok((tenant, vec![Belonging::IdentityProvider]));
        }
        (BelongingRule::Created, CommandOutput::Webhook(id)) => vec![Belonging::Webhook(*id)],
        (BelongingRule::Created, CommandOutput::Connector(id)) => vec![Belonging::Connector(*id)],
        (BelongingRule::Created, CommandOutput::Provider(id)) => {
            vec![Belonging::EmbeddingProvider(*id)]
        }
        (BelongingRule::Created, CommandOutput::RetentionPolicy(id)) => {
            vec![Belonging::RetentionPolicy(*id)]
        }
        (BelongingRule::ApiKey(account), CommandOutput::Credential(id)) => {
            vec![Belonging::Credential(account, *id)]
        }
        (
            BelongingRule::NewUser(tenant, has_password, has_role),
            CommandOutput::User { user, .. },
        ) => {
            let password = has_password.then_some(Belonging::Password(*user));
            let account = has_role.then_some(Belonging::Account(*user));
            return Ok((tenant, password.into_iter().chain(account).collect()));
        }
        (BelongingRule::ServiceAccount(sets_identity), CommandOutput::User { user, .. }) => {
            let rows = table::all::<Credentials>(txn.reader(), &(own, *user))?.into_iter();
            let identity = rows
                .filter(|(_, row)| sets_identity && matches!(row.kind, CredentialKind::External(_)))
                .map(|(key, _)| Belonging::Credential(*user, key.2));
            identity.chain([Belonging::ServiceAccount(*user)]).collect()
        }
        _ => return Err(TableError::Invariant("a command's output does not name what it leaves")),
    };
    Ok((own, belongings))
}

fn store(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    belonging: Belonging,
    sponsors: &Vec<UserId>,
) -> Result<(), TableError> {
    if !belonging.is_of_cluster() {
        return match sponsors.is_empty() {
            true => table::delete::<Sponsors>(txn.tables, &(tenant, belonging)),
            false => table::put::<Sponsors>(txn.tables, &(tenant, belonging), sponsors),
        };
    }
    table::put::<ClusterSponsors>(txn.tables, &(belonging,), sponsors)?;
    // Join tokens expire and are used up without a user's command.
    for (key, sponsors) in table::all::<ClusterSponsors>(txn.reader(), &())? {
        if sponsors.is_empty() || query::describe(txn.reader(), txn.now, tenant, key.0)?.is_none() {
            table::delete::<ClusterSponsors>(txn.tables, &key)?;
        }
    }
    Ok(())
}

pub(super) fn forget(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    belonging: Belonging,
) -> Result<(), TableError> {
    if table::has::<Sponsors>(txn.reader(), &(tenant, belonging))? {
        table::delete::<Sponsors>(txn.tables, &(tenant, belonging))?;
    }
    Ok(())
}

pub(super) fn forget_account(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    user: UserId,
) -> Result<(), TableError> {
    [
        Belonging::Password(user),
        Belonging::Account(user),
        Belonging::ServiceAccount(user),
        Belonging::SetupLink(user),
        Belonging::GuestAccess(user),
    ]
    .into_iter()
    .try_for_each(|belonging| forget(txn, tenant, belonging))
}

/// Hands chosen belongings to the successor, so that an off-boarding leaves them working.
pub(super) fn transfer(
    txn: &mut Txn<'_>,
    (leaver, successor): (UserId, UserId),
    chosen: &[(String, String)],
) -> Result<CommandOutput, Abort> {
    let viewer = txn.viewer()?;
    offboarding::authorize(txn.reader(), &viewer, (leaver, successor)).map_err(stop)?;
    if chosen.len() > LISTED_MAX {
        let too_many = Invalid::TooMany { max: LISTED_MAX as u64 };
        return Err(Refusal::invalid("belongings", too_many).into());
    }
    let views = query::of_sponsor(txn.reader(), &viewer, leaver)?;
    let mut kept = Vec::new();
    for (kind, id) in chosen {
        let mut of_kind = views.iter().filter(|view| view.summary.kind == *kind);
        if id == ALL && txn.level()? >= feature::PAUSED_BELONGINGS {
            kept.extend(of_kind.filter(|view| view.is_transferable).take(KEPT_MAX + 1));
        } else if let Some(view) =
            of_kind.find(|view| view.summary.id == *id).filter(|view| view.is_transferable)
        {
            kept.push(view);
        } else {
            let rule = format!("has no transferable {kind:.40} {id:.40}; see the preview");
            return Err(field::rule("belongings", &rule).into());
        }
        if kept.len() > KEPT_MAX {
            let rule =
                format!("are more than {KEPT_MAX}; suspend the user, and adopt them by kind");
            return Err(field::rule("belongings", &rule).into());
        }
    }
    for view in kept {
        hand_over(txn, view, (viewer.tenant(), leaver), successor)?;
        let summary =
            BelongingSummary { disposition: Disposition::HandOver, ..view.summary.clone() };
        audit_disposition(txn, (viewer.tenant(), leaver), view.tenant, &summary)?;
    }
    Ok(CommandOutput::Done)
}

/// In another tenant, the caller takes the place of a successor whose role does not reach it.
fn hand_over(
    txn: &mut Txn<'_>,
    view: &BelongingView,
    (own_tenant, leaver): (TenantId, UserId),
    mut successor: UserId,
) -> Result<(), Abort> {
    if view.tenant != own_tenant && txn.level()? >= feature::PAUSED_BELONGINGS {
        let row = table::get::<Users>(txn.reader(), &(own_tenant, successor))?;
        if row.and_then(|it| it.admin_role) < Some(AdminRole::PartnerAdmin) {
            successor = txn.author()?.1;
        }
    }
    replace_sponsor(txn, view, leaver, successor)
}

fn replace_sponsor(
    txn: &mut Txn<'_>,
    view: &BelongingView,
    leaver: UserId,
    successor: UserId,
) -> Result<(), Abort> {
    if let Belonging::Guest(guest) = view.belonging {
        return super::guest::set_sponsor(txn, (view.tenant, guest), successor);
    }
    if let Belonging::SetupLink(user) = view.belonging {
        account_code::replace_issuer(txn, (view.tenant, user), leaver, successor)?;
    }
    // The user whom a belonging itself names is not among its sponsors.
    let mut named = view.belonging.account();
    let mut sponsors = query::sponsors(txn.reader(), view.tenant, view.belonging)?;
    if let Belonging::Invitation(share, id) = view.belonging {
        let key = (view.tenant, share, id);
        let Some(mut row) = table::get::<Invitations>(txn.reader(), &key)? else { return Ok(()) };
        if row.invited_by == leaver {
            row.invited_by = successor;
            table::put::<Invitations>(txn.tables, &key, &row)?;
        }
        named = Some(row.invited_by);
    }
    sponsors.retain(|sponsor| ![leaver, successor].contains(sponsor));
    sponsors.extend((named != Some(successor)).then_some(successor));
    if query::describe(txn.reader(), txn.now, view.tenant, view.belonging)?.is_none() {
        sponsors.clear();
    }
    Ok(store(txn, view.tenant, view.belonging, &sponsors)?)
}

/// Lists the leaver's devices, and what has no sponsor. Call this before their sessions end.
pub(super) fn begin(
    txn: &mut Txn<'_>,
    leaver: (TenantId, UserId),
    was_administrator: bool,
) -> Result<(), Abort> {
    if txn.level()? < feature::BELONGINGS {
        return Ok(());
    }
    source::require_own_password(txn, leaver.1)?;
    let viewer = txn.viewer()?;
    let mut views = query::devices(txn.reader(), txn.now, leaver)?;
    if was_administrator {
        views.extend(query::without_sponsor(txn.reader(), &viewer)?);
    }
    Ok(list(txn, leaver, views)?)
}

fn list(
    txn: &mut Txn<'_>,
    leaver: (TenantId, UserId),
    views: Vec<BelongingView>,
) -> Result<(), TableError> {
    let mut listed = table::get::<SettledBelongings>(txn.reader(), &leaver)?.unwrap_or_default();
    for BelongingView { summary, .. } in views {
        if listed.len() < LISTED_MAX && !listed.contains(&summary) {
            listed.push(summary);
        }
    }
    table::put::<SettledBelongings>(txn.tables, &leaver, &listed)
}

/// Ends, pauses or hands over a leaver's belongings. Returns whether none is left.
pub(super) fn settle(
    txn: &mut Txn<'_>,
    leaver: (TenantId, UserId),
    successor: UserId,
) -> Result<bool, Abort> {
    if txn.level()? < feature::BELONGINGS {
        return Ok(true);
    }
    let mut views = query::of_sponsor(txn.reader(), &txn.viewer()?, leaver.1)?;
    // What gives the most access goes first.
    views.sort_by_key(|view| match view.belonging {
        Belonging::Invitation(..)
        | Belonging::Account(_)
        | Belonging::Guest(_)
        | Belonging::Link(_) => 2,
        Belonging::Password(_) => 1,
        _ => 0,
    });
    let (count, mut passwords) = (views.len(), 0);
    views.retain(|view| {
        let is_password = matches!(view.belonging, Belonging::Password(_));
        passwords += usize::from(is_password);
        !is_password || passwords <= PASSWORDS_MAX
    });
    views.truncate(LISTED_MAX);
    let revokes_links =
        table::get::<Offboardings>(txn.reader(), &leaver)?.is_some_and(|it| it.revokes_links);
    // Embedding providers share one switch.
    let enabled = views.iter().map(|it| is_enabled(txn.reader(), it.tenant, it.belonging));
    let enabled: Vec<bool> = enabled.collect::<Result<_, _>>()?;
    for (view, was_enabled) in views.iter_mut().zip(enabled) {
        if revokes_links && matches!(view.belonging, Belonging::Link(_)) {
            view.summary.disposition = Disposition::End;
        }
        let is_stopped = view.summary.disposition == Disposition::Pause
            && txn.level()? >= feature::PAUSED_BELONGINGS
            && was_enabled;
        // Another tenant's settings stay as they are.
        let stays_paused =
            view.tenant != leaver.0 && view.summary.disposition == Disposition::Pause;
        if view.summary.disposition != Disposition::HandOver && !stays_paused {
            disable(txn, view.tenant, view.belonging)?;
        }
        hand_over(txn, view, leaver, successor)?;
        if is_stopped && stays_paused {
            source::keep_paused(txn, view, leaver.0)?;
        } else if is_stopped {
            add_sponsors(txn, view.tenant, view.belonging, &[offboarding_mark()])?;
        }
        audit_disposition(txn, leaver, view.tenant, &view.summary)?;
    }
    let is_done = views.len() == count;
    list(txn, leaver, views)?;
    Ok(is_done)
}

fn disable(txn: &mut Txn<'_>, tenant: TenantId, belonging: Belonging) -> Result<(), Abort> {
    if let Some(user) = belonging.account()
        && txn.level()? >= feature::PAUSED_BELONGINGS
        && txn.author()?.0 != tenant
        && table::has::<table::people::Tenants>(txn.reader(), &(tenant,))?
    {
        table::put::<PartnerActions>(txn.tables, &(tenant, user), &PartnerAction::Ended)?;
    }
    match belonging {
        Belonging::Invitation(share, id) => share::invitation::remove(txn, (tenant, share, id)),
        Belonging::Password(user) => {
            identity::remove_password(txn, (tenant, user))?;
            identity::end_grants(txn, tenant, user)?;
            let draft =
                Draft::warning(Category::Security, "user.password_removed", user, Vec::new());
            audit::record(txn, tenant, draft)
        }
        Belonging::Credential(..) if plant::on(Bug::LeaverKeepsKeys) => Ok(()),
        Belonging::Credential(account, id) => {
            match table::get::<Credentials>(txn.reader(), &(tenant, account, id))? {
                Some(row) => credential::remove(txn, (tenant, account, id), row),
                None => Ok(()),
            }
        }
        Belonging::JoinToken(secret) => Ok(table::delete::<JoinTokens>(txn.tables, &(secret,))?),
        Belonging::Webhook(id) => webhook::pause(txn, (tenant, id)),
        Belonging::Connector(id) => connector::set_paused(txn, id, true),
        Belonging::EmbeddingProvider(_) => vectorization::set_enabled(txn, tenant, false),
        Belonging::SetupLink(user) => Ok(account_code::revoke_passed_on(txn, (tenant, user))?),
        Belonging::Link(id) => LinkState::read(txn.reader(), txn.now, (tenant, id))?
            .map_or(Ok(()), |state| link::revoke(txn, state)),
        Belonging::Device(_)
        | Belonging::Account(_)
        | Belonging::GuestAccess(_)
        | Belonging::TenantDeletion
        | Belonging::RetentionPolicy(_)
        | Belonging::CorsOrigins
        | Belonging::Guest(_)
        | Belonging::ServiceAccount(_)
        | Belonging::IdentityProvider
        | Belonging::DirectorySync
        | Belonging::MailServer
        | Belonging::BackupSchedule => Ok(()),
    }
}

fn payload(summary: &BelongingSummary) -> Vec<(&'static str, String)> {
    vec![
        ("kind", summary.kind.clone()),
        ("belonging_id", summary.id.clone()),
        ("name", summary.name.clone()),
        ("disposition", summary.disposition.name().to_owned()),
    ]
}

fn audit_disposition(
    txn: &mut Txn<'_>,
    (own_tenant, leaver): (TenantId, UserId),
    tenant: TenantId,
    summary: &BelongingSummary,
) -> Result<(), Abort> {
    let draft =
        || Draft::info(Category::Admin, "offboarding.belonging_settled", leaver, payload(summary));
    if tenant != own_tenant && txn.level()? >= feature::PAUSED_BELONGINGS {
        audit::record(txn, tenant, draft())?;
    }
    audit::record(txn, own_tenant, draft())
}
