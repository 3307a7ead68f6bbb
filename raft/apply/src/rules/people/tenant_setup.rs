//! Lets a partner (a reseller) give its new or locked-out tenant an administrator or an API key.
//! Either can read the tenant's files, so both are refused while the tenant manages itself.

use node_base::{TenantId, feature};
use raft_meta::query::lockout::{self, Obstacle};
use raft_meta::query::people;
use raft_schema::command::NewUser;
use raft_schema::command::credential::NewCredential;
use raft_schema::command::people::SignInMethods;
use raft_schema::outcome::{CommandOutput, Refusal, ResourceKind};
use raft_schema::table::audit::Category;
use raft_schema::table::belonging::{Belonging, PartnerAction, PartnerActions};
use raft_schema::table::people::{AdminRole, ProvisioningSource, Tenants, UserStatus, Users};
use raft_schema::{field, table};

use super::user;
use crate::rules::audit::{self, Draft};
use crate::rules::{Abort, Txn, authorize, credential, identity};

const ADMINISTERED: &str =
    "cannot be added: the tenant already has an administrator, who can add others";
const WITHDRAWN: &str = "cannot be added: the tenant's password, key or set-up link has expired, \
    or its issuer has left; activate the issuer, resume what is paused with `scaidrive belongings \
    adopt` or POST /admin/belongings/adopt, or ask a super administrator to recover the tenant";
/// Old logs are replayed with this text.
const WITHDRAWN_BEFORE_HINT: &str = "cannot be added: the tenant's password, key or set-up link \
    has expired, or its issuer has left; activate the issuer, or ask a super administrator to \
    recover the tenant";

fn require_partner_of(txn: &Txn<'_>, tenant: TenantId) -> Result<(), Abort> {
    let own = txn.viewer()?.tenant();
    let partner_of = |tenant| table::get::<Tenants>(txn.reader(), &(tenant,));
    let own = partner_of(own)?.map(|row| row.partner);
    let partner = partner_of(tenant)?.map(|row| row.partner);
    authorize::require_partner_admin(txn, own)?;
    if partner.is_none() || authorize::require_partner_admin(txn, partner).is_err() {
        return Err(Refusal::NotFound(ResourceKind::Tenant).into());
    }
    Ok(())
}

/// Refuses a tenant that manages itself, and otherwise records the access in its audit log.
fn enter(
    txn: &mut Txn<'_>,
    (tenant, methods): (TenantId, &SignInMethods),
    (field, value): (&'static str, &str),
) -> Result<(), Abort> {
    let viewer = txn.viewer()?;
    if let Some(obstacle) = lockout::obstacle(txn.reader(), txn.now, &viewer, (tenant, methods))? {
        let rule = match obstacle {
            Obstacle::Administrator => ADMINISTERED.to_owned(),
            Obstacle::Withdrawn if txn.level()? < feature::ADOPTION_HINT => {
                WITHDRAWN_BEFORE_HINT.to_owned()
            }
            Obstacle::Withdrawn => WITHDRAWN.to_owned(),
            Obstacle::Key(key) => format!(
                "cannot be added: the key {key} administers the tenant; add an administrator with \
                 that key, or on a node with `scaidrived user add`"
            ),
        };
        return Err(field::rule(field, &rule).into());
    }
    for (key, action) in table::all::<PartnerActions>(txn.reader(), &(tenant,))? {
        if action == PartnerAction::Ended {
            table::delete::<PartnerActions>(txn.tables, &key)?;
        }
    }
    // The tenant cannot look up a user of another tenant.
    let caller = user::load(txn, viewer.tenant(), viewer.user())?;
    for log in [tenant, viewer.tenant()] {
        let payload = vec![(field, value.to_owned()), ("issuer_email", caller.email.clone())];
        let draft = Draft::warning(Category::Security, "tenant.access_issued", tenant, payload);
        audit::record(txn, log, draft)?;
    }
    Ok(())
}

/// Records the caller as the issuer of the account in a command's output.
fn record_issuer(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    answer: CommandOutput,
) -> Result<CommandOutput, Abort> {
    if let CommandOutput::User { user, .. } = &answer {
        let action = PartnerAction::IssuedBy(txn.author()?.1);
        table::put::<PartnerActions>(txn.tables, &(tenant, *user), &action)?;
    }
    Ok(answer)
}

/// The rule below feature level 5, at which any active administrator keeps the partner out.
pub(super) fn create_first(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    names: (&str, &str),
    phc: Option<&str>,
) -> Result<CommandOutput, Abort> {
    require_partner_of(txn, tenant)?;
    let users = table::all::<Users>(txn.reader(), &(tenant,))?;
    if users.iter().any(|(_, row)| row.admin_role.is_some() && row.status == UserStatus::Active) {
        return Err(field::rule("email", ADMINISTERED).into());
    }
    insert(txn, tenant, names, phc)
}

fn insert(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    (email, name): (&str, &str),
    phc: Option<&str>,
) -> Result<CommandOutput, Abort> {
    let new = NewUser {
        tenant,
        email: email.to_owned(),
        name: name.to_owned(),
        display_name: name.to_owned(),
        admin_role: Some(AdminRole::TenantAdmin),
        source: ProvisioningSource::Admin,
        is_service_account: false,
        subject: None,
        password: phc.map(str::to_owned),
    };
    user::insert(txn, &new)
}

/// Creates an administrator, or sets the password of the one who has the address.
pub(super) fn appoint(
    txn: &mut Txn<'_>,
    (tenant, methods): (TenantId, &SignInMethods),
    (email, name): (&str, &str),
    phc: Option<&str>,
) -> Result<CommandOutput, Abort> {
    require_partner_of(txn, tenant)?;
    field::email("email", email)?;
    let existing = people::user_by_email(txn.reader(), tenant, email)?.filter(|(_, row)| {
        row.admin_role == Some(AdminRole::TenantAdmin)
            && row.status == UserStatus::Active
            && !row.is_service_account
    });
    // Without a password, a repeated request has nothing to change.
    if let Some((user, row)) = &existing
        && phc.is_none()
        && row.is_awaited()
        && lockout::is_issued_by(
            txn.reader(),
            (tenant, Belonging::Account(*user)),
            txn.author()?.1,
        )?
    {
        return Ok(CommandOutput::User { user: *user, created: false });
    }
    enter(txn, (tenant, methods), ("email", email))?;
    let Some(((user, _), phc)) = existing.zip(phc) else {
        let answer = insert(txn, tenant, (email, name), phc)?;
        return record_issuer(txn, tenant, answer);
    };
    credential::revoke_app_passwords(txn, tenant, user)?;
    identity::set_password(txn, tenant, user, phc)?;
    record_issuer(txn, tenant, CommandOutput::User { user, created: false })
}

pub(super) fn create_key(
    txn: &mut Txn<'_>,
    (tenant, methods): (TenantId, &SignInMethods),
    new: &NewCredential,
) -> Result<CommandOutput, Abort> {
    require_partner_of(txn, tenant)?;
    field::display_name("name", &new.name)?;
    enter(txn, (tenant, methods), ("name", &new.name))?;
    let answer = credential::replace_tenant_key(txn, tenant, new)?;
    record_issuer(txn, tenant, answer)
}

#[cfg(test)]
mod tests {
    use raft_schema::command::TypedCommand;
    use raft_schema::command::account::{CreateLink, NewLink};
    use raft_schema::command::people::{AppointAdministrator, CreateTenant, SignInMethods};
    use raft_schema::field;
    use raft_schema::outcome::CommandOutput;
    use raft_schema::table::account_code::LINK_LIFETIME;
    use raft_schema::table::people::AdminRole;

    use super::{ADMINISTERED, WITHDRAWN};
    use crate::fixture::Fixture;

    /// P12.
    #[test]
    fn a_partner_cannot_wait_for_a_setup_link_to_expire() {
        let mut fixture = Fixture::new();
        let reseller = fixture.user("reseller", Some(AdminRole::PartnerAdmin));
        let operator = fixture.user("operator", Some(AdminRole::SuperAdmin));
        let (partner, name) = (fixture.partner, "blue".to_owned());
        let create = CreateTenant { partner, name: name.clone(), display_name: name };
        let created = fixture.run_node(create.into_command());
        let Ok(CommandOutput::Tenant(tenant)) = created else { panic!("{created:?}") };
        let home = std::mem::replace(&mut fixture.tenant, tenant);
        let user = fixture.user("boss", Some(AdminRole::TenantAdmin));
        fixture.allow_password(user);
        fixture.tenant = home;
        let link = NewLink::PassOn { digest: node_base::sha256(b"link") };
        fixture.run_node(CreateLink { user, link }.into_command()).unwrap();

        let methods = SignInMethods { has_built_in_issuer: true, issuers: Vec::new() };
        let [email, display_name] = ["new@blue.example", "New"].map(String::from);
        let appoint = AppointAdministrator { tenant, email, display_name, phc: None, methods };
        let appoint = appoint.into_command();
        for rule in [ADMINISTERED, WITHDRAWN] {
            assert_eq!(fixture.run(reseller, appoint.clone()), Err(field::rule("email", rule)));
            fixture.pass(LINK_LIFETIME);
        }
        fixture.run(operator, appoint).unwrap();
    }
}
