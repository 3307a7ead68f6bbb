//! Lists a user's belongings, and what happens to each when the user leaves (is *off-boarded*). A
//! *belonging* is lasting access, such as a key or a webhook, and its *sponsors* are the users who
//! set it up.

mod describe;

use std::ops::ControlFlow;

use node_base::{TenantId, Timestamp, UserId, feature};
use raft_schema::table::belonging::{
    Belonging, BelongingSummary, ClusterSponsors, Disposition, Sponsors,
};
use raft_schema::table::cluster::{JoinToken, JoinTokens};
use raft_schema::table::connector::Connectors;
use raft_schema::table::credential::{Credentials, ServiceAccounts};
use raft_schema::table::people::{AdminRole, Tenants};
use raft_schema::table::share::Invitations;
use raft_schema::table::vectorization::Providers;
use raft_schema::table::webhook::Webhooks;
use raft_schema::table::{self, level};
use raft_schema::tables::{Reader, TableError};

use self::describe::open_join_token;
pub(super) use self::describe::outside_name;
pub use self::describe::{describe, name_link};
use super::{Denied, people, session};
use crate::access::Viewer;

/// A belonging with the tenant that it is in.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BelongingView {
    pub tenant: TenantId,
    pub belonging: Belonging,
    pub summary: BelongingSummary,
    /// Whether the viewer may hand it to a successor beforehand.
    pub is_transferable: bool,
}

/// Returns the users who created or changed a belonging.
pub fn sponsors(
    tables: &dyn Reader,
    tenant: TenantId,
    belonging: Belonging,
) -> Result<Vec<UserId>, TableError> {
    let row = if belonging.is_of_cluster() {
        table::get::<ClusterSponsors>(tables, &(belonging,))?
    } else {
        table::get::<Sponsors>(tables, &(tenant, belonging))?
    };
    Ok(row.unwrap_or_default())
}

/// Returns what a user has set up, in any tenant. Their own devices are not included.
pub fn of_sponsor(
    tables: &dyn Reader,
    viewer: &Viewer,
    user: UserId,
) -> Result<Vec<BelongingView>, TableError> {
    let (own, mut found) = (viewer.tenant(), Vec::new());
    for ((belonging,), sponsors) in table::all::<ClusterSponsors>(tables, &())? {
        found.extend(sponsors.contains(&user).then_some((own, belonging)));
    }
    let has_chains = level::active(tables)? >= feature::PAUSED_BELONGINGS;
    table::scan::<Sponsors>(tables, &(), &mut |key, sponsors| {
        // An imported tenant's rows may name anyone, also for kinds that never have such a row.
        let is_shared = match key.1 {
            Belonging::Password(_) | Belonging::Account(_) | Belonging::IdentityProvider => true,
            Belonging::Device(_) | Belonging::Guest(_) => false,
            _ => has_chains,
        };
        let is_possible = !key.1.is_of_cluster() && (key.0 == own || is_shared);
        found.extend((is_possible && sponsors.contains(&user)).then_some(key));
        ControlFlow::Continue(())
    })?;
    table::scan::<Invitations>(tables, &(own,), &mut |(_, share, id), row| {
        found.extend((row.invited_by == user).then_some((own, Belonging::Invitation(share, id))));
        ControlFlow::Continue(())
    })?;
    table::scan::<table::guest::Guests>(tables, &(own,), &mut |(_, id), row| {
        found.extend((row.sponsor == user).then_some((own, Belonging::Guest(id))));
        ControlFlow::Continue(())
    })?;
    let mut views = Vec::new();
    for (tenant, belonging) in found {
        let Some(mut summary) = describe(tables, viewer.now(), tenant, belonging)? else {
            continue;
        };
        let role = match belonging.is_of_cluster() {
            true => AdminRole::SuperAdmin,
            false if tenant == own => AdminRole::TenantAdmin,
            false => AdminRole::PartnerAdmin,
        };
        let is_transferable = viewer.admin_role() >= Some(role);
        if has_chains && tenant != own {
            let Some(row) = table::get::<Tenants>(tables, &(tenant,))? else { continue };
            summary.name = outside_name(belonging, &summary, &row.name);
        }
        if !is_transferable && tenant != own {
            // Handing it over would resume it.
            if matches!(belonging, Belonging::Link(_)) {
                summary.disposition = Disposition::Pause;
            }
            "in another tenant".clone_into(&mut summary.name);
        }
        views.push(BelongingView { tenant, belonging, summary, is_transferable });
    }
    Ok(views)
}

/// Returns the devices on which a user is signed in.
pub fn devices(
    tables: &dyn Reader,
    now: Timestamp,
    (tenant, user): (TenantId, UserId),
) -> Result<Vec<BelongingView>, TableError> {
    let sessions = session::of_user(tables, now, (tenant, user))?.into_iter();
    let views = sessions.filter(|(_, row)| row.ended_at.is_none()).map(|(id, row)| {
        let (kind, name, disposition) = ("device".to_owned(), row.name(), Disposition::End);
        let summary = BelongingSummary { kind, id: id.to_string(), name, disposition };
        BelongingView { tenant, belonging: Belonging::Device(id), summary, is_transferable: false }
    });
    Ok(views.collect())
}

/// Returns the keys and integrations that have no sponsor: they predate the recording of sponsors,
/// or come from the server's command line.
pub fn without_sponsor(
    tables: &dyn Reader,
    viewer: &Viewer,
) -> Result<Vec<BelongingView>, TableError> {
    let with_cluster = viewer.admin_role() == Some(AdminRole::SuperAdmin);
    unrecorded(tables, viewer.now(), viewer.tenant(), with_cluster)
}

pub(super) fn unrecorded(
    tables: &dyn Reader,
    now: Timestamp,
    tenant: TenantId,
    with_cluster: bool,
) -> Result<Vec<BelongingView>, TableError> {
    let all = usize::MAX;
    let mut found = vec![Belonging::IdentityProvider, Belonging::DirectorySync];
    for account in table::some::<ServiceAccounts>(tables, &(tenant,), all)? {
        let keys = table::some::<Credentials>(tables, &account, all)?.into_iter();
        found.extend(keys.map(|(_, account, id)| Belonging::Credential(account, id)));
    }
    let webhooks = table::some::<Webhooks>(tables, &(tenant,), all)?.into_iter();
    let connectors = table::some::<Connectors>(tables, &(tenant,), all)?.into_iter();
    let providers = table::some::<Providers>(tables, &(tenant,), all)?.into_iter();
    found.extend(webhooks.map(|(_, id)| Belonging::Webhook(id)));
    found.extend(connectors.map(|(_, id)| Belonging::Connector(id)));
    found.extend(providers.map(|(_, id)| Belonging::EmbeddingProvider(id)));
    if with_cluster {
        let tokens = table::some::<JoinTokens>(tables, &(), all)?.into_iter();
        found.extend(tokens.map(|(secret,)| Belonging::JoinToken(secret)));
        found.extend([Belonging::BackupSchedule, Belonging::MailServer]);
    }
    let mut views = Vec::new();
    for belonging in found {
        if sponsors(tables, tenant, belonging)?.is_empty()
            && let Some(summary) = describe(tables, now, tenant, belonging)?
        {
            let summary = BelongingSummary { disposition: Disposition::Review, ..summary };
            views.push(BelongingView { tenant, belonging, summary, is_transferable: false });
        }
    }
    Ok(views)
}

/// Returns all that an off-boarding names. `was_administrator` adds what has no sponsor.
pub(crate) fn of_leaver(
    tables: &dyn Reader,
    viewer: &Viewer,
    leaver: UserId,
    was_administrator: bool,
) -> Result<Vec<BelongingView>, TableError> {
    let mut views = devices(tables, viewer.now(), (viewer.tenant(), leaver))?;
    if level::active(tables)? >= feature::BELONGINGS {
        views.extend(of_sponsor(tables, viewer, leaver)?);
    }
    if was_administrator {
        views.extend(without_sponsor(tables, viewer)?);
    }
    Ok(views)
}

/// A join token that can still admit a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OpenJoinToken {
    pub id: String,
    pub row: JoinToken,
    /// The address of the administrator who created it.
    pub created_by: Option<String>,
}

/// Returns the open join tokens, without a permission check.
pub fn join_tokens(tables: &dyn Reader, now: Timestamp) -> Result<Vec<OpenJoinToken>, TableError> {
    let tenants = super::directory::tenants(tables)?;
    let mut tokens = Vec::new();
    for (secret,) in table::some::<JoinTokens>(tables, &(), usize::MAX)? {
        let Some(row) = open_join_token(tables, now, secret)? else { continue };
        let mut created_by = None;
        let sponsors = table::get::<ClusterSponsors>(tables, &(Belonging::JoinToken(secret),))?;
        if let Some(user) = sponsors.unwrap_or_default().pop() {
            for (tenant, _) in &tenants {
                created_by = created_by.or(people::user(tables, *tenant, user)?.map(|it| it.email));
            }
        }
        tokens.push(OpenJoinToken { id: JoinToken::id(secret), row, created_by });
    }
    tokens.sort_by_key(|token| token.row.expires_at);
    Ok(tokens)
}

/// Returns what a user's latest off-boarding did with their belongings. Requires an administrator.
pub fn settled(
    tables: &dyn Reader,
    viewer: &Viewer,
    user: UserId,
) -> Result<Vec<BelongingSummary>, Denied> {
    super::credential::require_admin(viewer)?;
    let row = table::get::<table::belonging::SettledBelongings>(tables, &(viewer.tenant(), user))?;
    Ok(row.unwrap_or_default())
}
