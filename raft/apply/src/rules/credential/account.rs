//! Manages service accounts: users for programs, without a password or a personal share.

use node_base::{GroupId, TenantId, UserId, feature};
use raft_schema::caller::{Scope, Scopes};
use raft_schema::command::credential::NewCredential;
use raft_schema::outcome::{CommandOutput, Invalid, Refusal, ResourceKind};
use raft_schema::table::audit::Category;
use raft_schema::table::belonging::Belonging;
use raft_schema::table::credential::{
    CredentialKind, Credentials, CredentialsByDigest, ExternalIdentity, ServiceAccount,
    ServiceAccounts,
};
use raft_schema::table::people::{
    AdminRole, Groups, ProvisioningSource, User, UserStatus, Users, UsersByEmail,
};
use raft_schema::tables::TableError;
use raft_schema::{field, table};

use super::{insert, remove, scope_list};
use crate::rules::audit::{self, Draft};
use crate::rules::people::user;
use crate::rules::{Abort, Txn, authorize, belonging};

const ACCOUNTS_MAX: usize = 1_000;
/// The characters of a name that appear in the account's address.
const SLUG_MAX: usize = 40;

pub(super) fn create(
    txn: &mut Txn<'_>,
    name: &str,
    scopes: Scopes,
    external: Option<&ExternalIdentity>,
    acts_for: Option<GroupId>,
) -> Result<CommandOutput, Abort> {
    authorize::require_admin(txn)?;
    let (tenant, _) = txn.author()?;
    let user = add(txn, (tenant, name), scopes, external, acts_for)?;
    Ok(CommandOutput::User { user, created: true })
}

/// Creates an administrative key, and a service account of the same name unless it exists. Revokes
/// the account's earlier keys of that name. The caller checks permissions.
pub(in crate::rules) fn replace_tenant_key(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    new: &NewCredential,
) -> Result<CommandOutput, Abort> {
    let default = Scopes::parse("files:read files:write tenant:admin");
    let scopes = new.scopes.or(default).expect("the default names known scopes");
    if role_for(txn, scopes)?.is_none() {
        return Err(field::rule("scopes", "must include tenant:admin").into());
    }
    let existing = find_by_name(txn, tenant, None, &new.name)?;
    let user = match &existing {
        Some((user, row, account))
            if row.status == UserStatus::Active
                && row.admin_role == Some(AdminRole::TenantAdmin)
                && account.scopes.includes(scopes) =>
        {
            *user
        }
        Some(_) => return Err(Refusal::AlreadyExists.into()),
        None => add(txn, (tenant, &new.name), scopes, None, None)?,
    };
    for (key, row) in table::all::<Credentials>(txn.reader(), &(tenant, user))? {
        let is_namesake = field::folded(&row.name) == field::folded(&new.name);
        if is_namesake && row.kind == CredentialKind::ApiKey {
            remove(txn, key, row)?;
        }
    }
    let id = insert(txn, (tenant, user), CredentialKind::ApiKey, new, None)?;
    belonging::sponsor(txn, tenant, Belonging::ServiceAccount(user))?;
    belonging::sponsor(txn, tenant, Belonging::Credential(user, id))?;
    Ok(CommandOutput::User { user, created: existing.is_none() })
}

fn add(
    txn: &mut Txn<'_>,
    (tenant, name): (TenantId, &str),
    scopes: Scopes,
    external: Option<&ExternalIdentity>,
    acts_for: Option<GroupId>,
) -> Result<UserId, Abort> {
    let accounts = table::some::<ServiceAccounts>(txn.reader(), &(tenant,), ACCOUNTS_MAX)?;
    if accounts.len() >= ACCOUNTS_MAX {
        return Err(Refusal::invalid("name", Invalid::TooMany { max: ACCOUNTS_MAX as u64 }).into());
    }
    check_name(txn, tenant, None, name)?;
    check_group(txn, tenant, acts_for)?;
    let row = User {
        email: free_address(txn, tenant, name)?,
        name: name.to_owned(),
        display_name: name.to_owned(),
        avatar_url: None,
        status: UserStatus::Active,
        admin_role: role_for(txn, scopes)?,
        // A token with the same address could claim a user whose source is `Admin`.
        source: ProvisioningSource::BuiltIn,
        is_service_account: true,
        created_at: txn.now,
        last_login_at: None,
        personal_share: None,
        revision: txn.index,
    };
    let id = user::add(txn, tenant, row, None)?;
    table::put::<ServiceAccounts>(txn.tables, &(tenant, id), &ServiceAccount { scopes, acts_for })?;
    link(txn, (tenant, id), external)?;
    let mut payload = vec![("name", name.to_owned()), ("scopes", scope_list(scopes))];
    payload.extend(acts_for.map(|group| ("acts_for_group_id", group.to_string())));
    let draft = Draft::info(Category::Admin, "service_account.created", id, payload);
    audit::record(txn, tenant, draft)?;
    Ok(id)
}

/// Returns a service account that the caller administers.
pub(super) fn load(txn: &Txn<'_>, id: UserId) -> Result<(TenantId, User, ServiceAccount), Abort> {
    authorize::require_admin(txn)?;
    let (tenant, _) = txn.author()?;
    let account = table::get::<ServiceAccounts>(txn.reader(), &(tenant, id))?;
    let account = account.ok_or(Refusal::NotFound(ResourceKind::ServiceAccount))?;
    let (_, row) = user::load_for_admin(txn, id)?;
    Ok((tenant, row, account))
}

#[expect(clippy::option_option, reason = "a field is left alone, cleared or set")]
pub(super) fn update(
    txn: &mut Txn<'_>,
    id: UserId,
    name: Option<&str>,
    scopes: Option<Scopes>,
    external: Option<Option<&ExternalIdentity>>,
    acts_for: Option<Option<GroupId>>,
) -> Result<CommandOutput, Abort> {
    let (tenant, mut row, account) = load(txn, id)?;
    authorize::require_revision(txn, row.revision)?;
    let (old, mut payload) = (row.clone(), Vec::new());
    if let Some(name) = name {
        // The address stays, because clients send it as their user name.
        check_name(txn, tenant, Some(id), name)?;
        (row.name, row.display_name) = (name.to_owned(), name.to_owned());
        payload.push(("name", name.to_owned()));
    }
    if let Some(scopes) = scopes {
        row.admin_role = role_for(txn, scopes)?;
        if row.admin_role != old.admin_role && txn.level()? >= feature::PAUSED_BELONGINGS {
            crate::rules::people::group::announce_role_change(txn, (tenant, id))?;
        }
        payload.push(("scopes", scope_list(scopes)));
    }
    if let Some(group) = acts_for {
        check_group(txn, tenant, group)?;
        let text = |group: Option<GroupId>| group.map(|id| id.to_string()).unwrap_or_default();
        payload.push(("acts_for_group_id", text(group)));
        payload.push(("old_acts_for_group_id", text(account.acts_for)));
    }
    if scopes.is_some() || acts_for.is_some() {
        let changed = ServiceAccount {
            scopes: scopes.unwrap_or(account.scopes),
            acts_for: acts_for.unwrap_or(account.acts_for),
        };
        table::put::<ServiceAccounts>(txn.tables, &(tenant, id), &changed)?;
    }
    if let Some(external) = external {
        link(txn, (tenant, id), external)?;
    }
    row.revision = txn.index;
    table::put::<Users>(txn.tables, &(tenant, id), &row)?;
    let payload = audit::with_changes(txn, payload, Some(&old), Some(&row))?;
    let old_scopes = scopes.map(|_| ("old_scopes", scope_list(account.scopes)));
    let payload = audit::with_details(txn, payload, old_scopes)?;
    let draft = Draft::info(Category::Admin, "service_account.updated", id, payload);
    audit::record(txn, tenant, draft)?;
    Ok(CommandOutput::User { user: id, created: false })
}

/// Administrative calls need the stored role as well as the scope.
fn role_for(txn: &Txn<'_>, scopes: Scopes) -> Result<Option<AdminRole>, Abort> {
    if scopes.contains(Scope::PartnerAdmin) {
        let rule = match txn.level()? {
            ..feature::PROVISIONING_SCOPE => "can only be files:read, files:write and tenant:admin",
            feature::PROVISIONING_SCOPE..feature::TOKEN_LIMITS => {
                "can only be files:read, files:write, tenant:admin and tenant:provision"
            }
            _ => {
                "can only be files:read, files:write, tenant:admin, tenant:provision and users:act"
            }
        };
        return Err(field::rule("scopes", rule).into());
    }
    Ok(scopes.contains(Scope::TenantAdmin).then_some(AdminRole::TenantAdmin))
}

fn check_group(txn: &Txn<'_>, tenant: TenantId, group: Option<GroupId>) -> Result<(), Abort> {
    if let Some(group) = group
        && !table::has::<Groups>(txn.reader(), &(tenant, group))?
    {
        return Err(field::rule("acts_for_group_id", "is not a group of this tenant").into());
    }
    Ok(())
}

fn check_name(
    txn: &Txn<'_>,
    tenant: TenantId,
    own: Option<UserId>,
    name: &str,
) -> Result<(), Abort> {
    field::display_name("name", name)?;
    match find_by_name(txn, tenant, own, name)? {
        Some(_) => Err(Refusal::AlreadyExists.into()),
        None => Ok(()),
    }
}

/// Returns the service account with a name, other than `own`.
fn find_by_name(
    txn: &Txn<'_>,
    tenant: TenantId,
    own: Option<UserId>,
    name: &str,
) -> Result<Option<(UserId, User, ServiceAccount)>, TableError> {
    let folded = field::folded(name);
    for (key, account) in table::all::<ServiceAccounts>(txn.reader(), &(tenant,))? {
        let other = table::get::<Users>(txn.reader(), &key)?.filter(|_| Some(key.1) != own);
        if let Some(row) = other.filter(|other| field::folded(&other.display_name) == folded) {
            return Ok(Some((key.1, row, account)));
        }
    }
    Ok(None)
}

/// Returns an unused address in a domain that cannot receive mail (RFC 2606).
fn free_address(txn: &Txn<'_>, tenant: TenantId, name: &str) -> Result<String, TableError> {
    let words = name.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    let mut slug = words.collect::<Vec<_>>().join("-").to_ascii_lowercase();
    slug.truncate(SLUG_MAX);
    let slug = if slug.is_empty() { "service" } else { slug.as_str() };
    let mut address = format!("{slug}@service.invalid");
    let mut number = 1_u64;
    while table::has::<UsersByEmail>(txn.reader(), &(tenant, address.clone()))? {
        number += 1;
        address = format!("{slug}-{number}@service.invalid");
    }
    Ok(address)
}

/// Replaces the external identity whose tokens act as the account.
fn link(
    txn: &mut Txn<'_>,
    (tenant, id): (TenantId, UserId),
    external: Option<&ExternalIdentity>,
) -> Result<(), Abort> {
    for (key, row) in table::all::<Credentials>(txn.reader(), &(tenant, id))? {
        match &row.kind {
            CredentialKind::External(old) if Some(old) == external => return Ok(()),
            CredentialKind::External(_) => remove(txn, key, row)?,
            CredentialKind::AppPassword | CredentialKind::ApiKey => {}
        }
    }
    let Some(external) = external else { return Ok(()) };
    user::check_subject((&external.issuer, &external.subject))?;
    let digest = external.digest(tenant);
    if table::has::<CredentialsByDigest>(txn.reader(), &(digest,))? {
        let reason = "already belongs to another service account";
        return Err(field::rule("external_identity", reason).into());
    }
    let name = "identity provider".to_owned();
    let new = NewCredential { name, digest, scopes: None, expires_at: None };
    insert(txn, (tenant, id), CredentialKind::External(external.clone()), &new, None).map(drop)
}
