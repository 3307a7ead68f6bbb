//! Records who sets up each belonging, and ends, pauses or hands over those of a leaver.

#[cfg(test)]
mod tests;

use node_base::plant::{self, Bug};
use node_base::{TenantId, UserId};
use raft_meta::query::belonging::{self as query, BelongingView};
use raft_meta::query::offboarding;
use raft_schema::caller::Caller;
use raft_schema::command::{BelongingRule, Command};
use raft_schema::outcome::{Answer, Invalid, Refusal};
use raft_schema::table::audit::Category;
use raft_schema::table::belonging::{
    BELONGINGS_LEVEL, Belonging, BelongingSummary, ClusterSponsors, Disposition, SettledBelongings,
    Sponsors,
};
use raft_schema::table::cluster::JoinTokens;
use raft_schema::table::credential::{CredentialKind, Credentials};
use raft_schema::table::share::{Invitation, Invitations};
use raft_schema::tables::TableError;
use raft_schema::{field, table};

use super::audit::{self, Draft};
use super::job::restore::stop;
use super::{Step, Stop, connector, credential, identity, share, vectorization, webhook};

/// The belongings of one transfer, and those that an off-boarding lists.
const LISTED_MAX: usize = 1_000;
/// The passwords that one command ends. Each costs a scan of the built-in issuer's grants.
const PASSWORDS_MAX: usize = 20;

/// Records the caller as a sponsor of what a command has left behind.
pub(super) fn record(step: &mut Step<'_>, command: &Command, answer: &Answer) -> Result<(), Stop> {
    let rule = command.spec().belonging;
    let Caller::User(caller) = step.caller else { return Ok(()) };
    if matches!(rule, BelongingRule::Nothing) || step.level()? < BELONGINGS_LEVEL {
        return Ok(());
    }
    // What a key sets up also carries the authority of the key's sponsors.
    let key = caller.credential().map(|id| Belonging::Credential(caller.user, id));
    let inherited = key.map(|key| query::sponsors(step.reader(), caller.tenant, key));
    let mut new = vec![caller.user];
    new.extend(inherited.transpose()?.unwrap_or_default());
    let (tenant, belongings) = left_by(step, caller.tenant, rule, answer)?;
    for belonging in belongings {
        let mut sponsors = query::sponsors(step.reader(), tenant, belonging)?;
        sponsors.retain(|sponsor| !new.contains(sponsor));
        sponsors.extend(&new);
        if query::describe(step.reader(), step.now, tenant, belonging)?.is_none() {
            sponsors.clear();
        }
        store(step, tenant, belonging, &sponsors)?;
    }
    Ok(())
}

fn left_by(
    step: &Step<'_>,
    own: TenantId,
    rule: BelongingRule,
    answer: &Answer,
) -> Result<(TenantId, Vec<Belonging>), TableError> {
    let belongings = match (rule, answer) {
        (BelongingRule::Nothing, _) => Vec::new(),
        (BelongingRule::Changed(belonging), _) => vec![belonging],
        (BelongingRule::IdentityProvider(tenant), _) => {
            return Ok((tenant, vec![Belonging::IdentityProvider]));
        }
        (BelongingRule::Created, Answer::Webhook(id)) => vec![Belonging::Webhook(*id)],
        (BelongingRule::Created, Answer::Connector(id)) => vec![Belonging::Connector(*id)],
        (BelongingRule::Created, Answer::Provider(id)) => vec![Belonging::EmbeddingProvider(*id)],
        (BelongingRule::ApiKey(account), Answer::Credential(id)) => {
            vec![Belonging::Credential(account, *id)]
        }
        (BelongingRule::NewUser(tenant, has_password, has_role), Answer::User { user, .. }) => {
            let password = has_password.then_some(Belonging::Password(*user));
            let account = has_role.then_some(Belonging::Account(*user));
            return Ok((tenant, password.into_iter().chain(account).collect()));
        }
        (BelongingRule::ServiceAccount(sets_identity), Answer::User { user, .. }) => {
            let rows = table::all::<Credentials>(step.reader(), &(own, *user))?.into_iter();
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
    step: &mut Step<'_>,
    tenant: TenantId,
    belonging: Belonging,
    sponsors: &Vec<UserId>,
) -> Result<(), TableError> {
    if !belonging.is_of_cluster() {
        return match sponsors.is_empty() {
            true => table::delete::<Sponsors>(step.tables, &(tenant, belonging)),
            false => table::put::<Sponsors>(step.tables, &(tenant, belonging), sponsors),
        };
    }
    table::put::<ClusterSponsors>(step.tables, &(belonging,), sponsors)?;
    // Join tokens expire and are used up without a user's command.
    for (key, sponsors) in table::all::<ClusterSponsors>(step.reader(), &())? {
        if sponsors.is_empty() || query::describe(step.reader(), step.now, tenant, key.0)?.is_none()
        {
            table::delete::<ClusterSponsors>(step.tables, &key)?;
        }
    }
    Ok(())
}

/// Drops the record of a tenant's belonging that has ended.
pub(super) fn forget(
    step: &mut Step<'_>,
    tenant: TenantId,
    belonging: Belonging,
) -> Result<(), TableError> {
    if table::has::<Sponsors>(step.reader(), &(tenant, belonging))? {
        table::delete::<Sponsors>(step.tables, &(tenant, belonging))?;
    }
    Ok(())
}

/// Drops the records of a deleted user or service account.
pub(super) fn forget_account(
    step: &mut Step<'_>,
    tenant: TenantId,
    user: UserId,
) -> Result<(), TableError> {
    [Belonging::Password(user), Belonging::Account(user), Belonging::ServiceAccount(user)]
        .into_iter()
        .try_for_each(|belonging| forget(step, tenant, belonging))
}

/// Hands chosen belongings to the successor, so that an off-boarding leaves them working.
pub(super) fn transfer(
    step: &mut Step<'_>,
    (leaver, successor): (UserId, UserId),
    chosen: &[(String, String)],
) -> Result<Answer, Stop> {
    let viewer = step.viewer()?;
    offboarding::authorize(step.reader(), &viewer, (leaver, successor)).map_err(stop)?;
    if chosen.len() > LISTED_MAX {
        let too_many = Invalid::TooMany { max: LISTED_MAX as u64 };
        return Err(Refusal::invalid("belongings", too_many).into());
    }
    let views = query::of_sponsor(step.reader(), &viewer, leaver)?;
    for (kind, id) in chosen {
        let view = views.iter().find(|view| view.summary.kind == *kind && view.summary.id == *id);
        let Some(view) = view.filter(|view| view.is_transferable) else {
            let rule = format!("has no transferable {kind:.40} {id:.40}; see the preview");
            return Err(field::rule("belongings", &rule).into());
        };
        replace_sponsor(step, view, leaver, Some(successor))?;
        let summary =
            BelongingSummary { disposition: Disposition::HandOver, ..view.summary.clone() };
        note(step, (viewer.tenant(), leaver), &summary)?;
    }
    Ok(Answer::Done)
}

fn replace_sponsor(
    step: &mut Step<'_>,
    view: &BelongingView,
    leaver: UserId,
    successor: Option<UserId>,
) -> Result<(), Stop> {
    if let (Belonging::Guest(guest), Some(successor)) = (view.belonging, successor) {
        return super::guest::set_sponsor(step, (view.tenant, guest), successor);
    }
    if let Belonging::Invitation(share, id) = view.belonging {
        let key = (view.tenant, share, id);
        let row = table::get::<Invitations>(step.reader(), &key)?;
        let Some((row, invited_by)) = row.zip(successor) else { return Ok(()) };
        return Ok(table::put::<Invitations>(
            step.tables,
            &key,
            &Invitation { invited_by, ..row },
        )?);
    }
    let mut sponsors = query::sponsors(step.reader(), view.tenant, view.belonging)?;
    sponsors.retain(|sponsor| *sponsor != leaver && Some(*sponsor) != successor);
    // A user's own password is no one else's belonging.
    sponsors.extend(successor.filter(|user| view.belonging != Belonging::Password(*user)));
    if query::describe(step.reader(), step.now, view.tenant, view.belonging)?.is_none() {
        sponsors.clear();
    }
    Ok(store(step, view.tenant, view.belonging, &sponsors)?)
}

/// Lists the leaver's devices, and what has no sponsor. Call this before their sessions end.
pub(super) fn begin(
    step: &mut Step<'_>,
    leaver: (TenantId, UserId),
    was_administrator: bool,
) -> Result<(), Stop> {
    if step.level()? < BELONGINGS_LEVEL {
        return Ok(());
    }
    let (viewer, caller) = (step.viewer()?, step.user()?);
    let own_password = query::sponsors(step.reader(), leaver.0, Belonging::Password(caller.user))?;
    if caller.password_epoch.is_some() && own_password.contains(&leaver.1) {
        let rule = "set your password, which would end with them; change your password first";
        return Err(field::rule("user_id", rule).into());
    }
    let mut views = query::devices(step.reader(), step.now, leaver)?;
    if was_administrator {
        views.extend(query::without_sponsor(step.reader(), &viewer)?);
    }
    Ok(list(step, leaver, views)?)
}

fn list(
    step: &mut Step<'_>,
    leaver: (TenantId, UserId),
    views: Vec<BelongingView>,
) -> Result<(), TableError> {
    let mut listed = table::get::<SettledBelongings>(step.reader(), &leaver)?.unwrap_or_default();
    for BelongingView { summary, .. } in views {
        if listed.len() < LISTED_MAX && !listed.contains(&summary) {
            listed.push(summary);
        }
    }
    table::put::<SettledBelongings>(step.tables, &leaver, &listed)
}

/// Ends, pauses or hands over a leaver's belongings. Returns whether none is left.
pub(super) fn settle(
    step: &mut Step<'_>,
    leaver: (TenantId, UserId),
    successor: UserId,
) -> Result<bool, Stop> {
    if step.level()? < BELONGINGS_LEVEL {
        return Ok(true);
    }
    let mut views = query::of_sponsor(step.reader(), &step.viewer()?, leaver.1)?;
    // What gives the most access goes first.
    views.sort_by_key(|view| match view.belonging {
        Belonging::Invitation(..) | Belonging::Account(_) | Belonging::Guest(_) => 2,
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
    for view in &views {
        if view.summary.disposition != Disposition::HandOver {
            disable(step, view.tenant, view.belonging)?;
        }
        replace_sponsor(step, view, leaver.1, Some(successor))?;
        note(step, leaver, &view.summary)?;
    }
    let is_done = views.len() == count;
    list(step, leaver, views)?;
    Ok(is_done)
}

/// Ends or pauses a belonging.
fn disable(step: &mut Step<'_>, tenant: TenantId, belonging: Belonging) -> Result<(), Stop> {
    match belonging {
        Belonging::Invitation(share, id) => share::invitation::remove(step, (tenant, share, id)),
        Belonging::Password(user) => {
            identity::remove_password(step, (tenant, user))?;
            identity::end_grants(step, tenant, user)?;
            let draft =
                Draft::warning(Category::Security, "user.password_removed", user, Vec::new());
            audit::record(step, tenant, draft)
        }
        Belonging::Credential(..) if plant::on(Bug::LeaverKeepsKeys) => Ok(()),
        Belonging::Credential(account, id) => {
            match table::get::<Credentials>(step.reader(), &(tenant, account, id))? {
                Some(row) => credential::remove(step, (tenant, account, id), row),
                None => Ok(()),
            }
        }
        Belonging::JoinToken(secret) => Ok(table::delete::<JoinTokens>(step.tables, &(secret,))?),
        Belonging::Webhook(id) => webhook::pause(step, (tenant, id)),
        Belonging::Connector(id) => connector::set_paused(step, id, true),
        Belonging::EmbeddingProvider(_) => vectorization::set_enabled(step, tenant, false),
        Belonging::Device(_)
        | Belonging::Account(_)
        | Belonging::Guest(_)
        | Belonging::ServiceAccount(_)
        | Belonging::IdentityProvider
        | Belonging::DirectorySync
        | Belonging::BackupSchedule => Ok(()),
    }
}

fn note(
    step: &mut Step<'_>,
    (tenant, leaver): (TenantId, UserId),
    summary: &BelongingSummary,
) -> Result<(), Stop> {
    let payload = vec![
        ("kind", summary.kind.clone()),
        ("belonging_id", summary.id.clone()),
        ("name", summary.name.clone()),
        ("disposition", summary.disposition.name().to_owned()),
    ];
    let draft = Draft::info(Category::Admin, "offboarding.belonging_settled", leaver, payload);
    audit::record(step, tenant, draft)
}
