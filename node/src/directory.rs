//! Commands that manage users, access tokens, tenants and partners (resellers that manage tenants).
//! Each sends a request to the running node.

use api_types::v1::admin::{Tenant, User, UserList};
use api_types::v1::partners::{CreatePartner, CreateTenant, Partner, PartnerList};
use api_types::v1::users::AdminRole;
use clap::{Args, Subcommand};
use hyper::Method;
use node_assembly::socket::{
    AddUserRequest, NewPassword, NewRole, RoleChange, Rotation, TokenRequest, endpoints,
};
use serde::Serialize;

use crate::account_link::{self, LinkArgs};
use crate::accounts::{self, UserImportArgs, WelcomeArgs};
use crate::brand::{self, BrandArgs, BrandLevel};
use crate::failure::{Exit, Failure};
use crate::input::{duration, variant_parser};
use crate::output::{is_terminal, json_name, note, print_json, print_line, print_rows, printable};
use crate::socket::{AdminClient, WHOLE_LIST};

const ROLES: [&str; 3] = ["tenant_admin", "partner_admin", "super_admin"];

#[derive(Debug, Args)]
pub(crate) struct TenantFlag {
    /// The tenant, by name or id [default: the cluster's first tenant]
    #[arg(long, value_name = "TENANT")]
    pub(crate) tenant: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct TokenArgs {
    /// The user's e-mail address or id
    #[arg(long, value_name = "EMAIL")]
    user: String,
    #[command(flatten)]
    within: TenantFlag,
    /// Space-separated scopes [default: all that the user's role allows]
    #[arg(long, value_name = "SCOPES")]
    scope: Option<String>,
    /// Lifetime of the token, from 1s to 30d
    #[arg(long, value_name = "DURATION", default_value = "1h", value_parser = duration)]
    ttl: u64,
    /// Create the user if it does not exist
    #[arg(long)]
    create: bool,
    #[command(flatten)]
    admin: AdminClient,
}

#[derive(Debug, Args)]
pub(crate) struct RotateKeysArgs {
    /// Also revoke every token signed with an older key; use this when a key may have leaked
    #[arg(long)]
    withdraw: bool,
    #[command(flatten)]
    admin: AdminClient,
}

#[derive(Debug, Subcommand)]
pub(crate) enum UserCommand {
    /// Create a user and print a generated password
    #[command(after_help = "Example:\n  scaidrived user add bob@example.com --name 'Bob Brown'")]
    Add {
        /// The user's e-mail address
        email: String,
        /// Display name [default: the e-mail address]
        #[arg(long)]
        name: Option<String>,
        /// Administrator role [default: none]
        #[arg(long, value_parser = variant_parser::<AdminRole>(&ROLES))]
        role: Option<AdminRole>,
        /// Read the password from standard input instead of generating one
        #[arg(long)]
        password_stdin: bool,
        /// Let the user choose a password: mail a link, or print it without a mail server
        #[arg(long, conflicts_with = "password_stdin")]
        welcome: bool,
        #[command(flatten)]
        within: TenantFlag,
        #[command(flatten)]
        admin: AdminClient,
    },
    /// Create and update users and groups from a CSV or .xlsx file
    #[command(after_help = "Example:\n  scaidrived user import users.csv --dry-run")]
    Import(UserImportArgs),
    /// Send a link with which a user chooses a password
    #[command(after_help = "Example:\n  scaidrived user welcome bob@example.com")]
    Welcome(WelcomeArgs),
    /// List the users of one tenant
    #[command(after_help = "Example:\n  scaidrived user list --tenant blue")]
    List {
        #[command(flatten)]
        within: TenantFlag,
        #[command(flatten)]
        admin: AdminClient,
    },
    /// Set or remove a user's administrator role
    #[command(after_help = "Example:\n  scaidrived user role bob@example.com tenant_admin")]
    Role {
        /// The user's e-mail address or id
        email: String,
        /// The new role; omit it to remove the current one
        #[arg(value_parser = variant_parser::<AdminRole>(&ROLES))]
        role: Option<AdminRole>,
        #[command(flatten)]
        within: TenantFlag,
        #[command(flatten)]
        admin: AdminClient,
    },
    /// Link existing accounts to an identity provider
    #[command(after_help = "Example:\n  scaidrived user link --all")]
    Link {
        #[command(flatten)]
        args: LinkArgs,
        #[command(flatten)]
        within: TenantFlag,
        #[command(flatten)]
        admin: AdminClient,
    },
    /// Reset a user's password and print the new one
    #[command(after_help = "Example:\n  scaidrived user passwd bob@example.com")]
    Passwd {
        /// The user's e-mail address or id
        email: String,
        /// Read the password from standard input instead of generating one
        #[arg(long)]
        password_stdin: bool,
        #[command(flatten)]
        within: TenantFlag,
        #[command(flatten)]
        admin: AdminClient,
    },
    /// Remove a user's authenticator app and recovery codes
    #[command(after_help = "Example:\n  scaidrived user reset-second-factor bob@example.com")]
    ResetSecondFactor {
        /// The user's e-mail address or id
        email: String,
        #[command(flatten)]
        within: TenantFlag,
        #[command(flatten)]
        admin: AdminClient,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum TenantCommand {
    /// Create a tenant
    #[command(after_help = "Example:\n  scaidrived tenant add blue --partner acme")]
    Add {
        /// The tenant's name
        name: String,
        /// The partner that manages it, by name or id [default: the cluster's first partner]
        #[arg(long, value_name = "PARTNER")]
        partner: Option<String>,
        #[command(flatten)]
        admin: AdminClient,
    },
    /// Show or change a tenant's name, logo and colour
    #[command(after_help = "Example:\n  scaidrived tenant brand --name Birch --color 0b6e4f")]
    Brand(BrandArgs),
    /// List tenants and their partners
    #[command(after_help = "Example:\n  scaidrived tenant list")]
    List {
        #[command(flatten)]
        admin: AdminClient,
    },
    #[command(flatten)]
    Transfer(Box<crate::transfer::TransferCommand>),
    #[command(flatten)]
    Deletion(crate::tenant_deletion::DeletionCommand),
}

#[derive(Debug, Subcommand)]
pub(crate) enum PartnerCommand {
    /// Create a partner
    #[command(after_help = "Example:\n  scaidrived partner add acme")]
    Add {
        /// The partner's name
        name: String,
        #[command(flatten)]
        admin: AdminClient,
    },
    /// Show or change the name, logo and colour that a partner presets for its tenants
    #[command(after_help = "Example:\n  scaidrived partner brand acme --color 0b6e4f")]
    Brand(BrandArgs),
    /// List partners
    #[command(after_help = "Example:\n  scaidrived partner list")]
    List {
        #[command(flatten)]
        admin: AdminClient,
    },
}

pub(crate) fn token(args: &TokenArgs) -> Result<(), Failure> {
    let request = TokenRequest {
        user: args.user.clone(),
        tenant: args.within.tenant.clone(),
        scope: args.scope.clone(),
        ttl_seconds: Some(args.ttl),
        create: args.create,
    };
    let token = args.admin.call(endpoints::CREATE_TOKEN, &request)?;
    if args.admin.json { print_json(&token) } else { print_line(&token.access_token) }
}

pub(crate) fn rotate_keys(args: &RotateKeysArgs) -> Result<(), Failure> {
    let key =
        args.admin.call(endpoints::ROTATE_SIGNING_KEY, &Rotation { withdraw: args.withdraw })?;
    let old = if args.withdraw { "are revoked" } else { "stay valid until they expire" };
    let done = format!("Created a new signing key. Existing tokens {old}.");
    report(&args.admin, &key, &done, &[("Key id", Some(&key.id))])
}

pub(crate) fn user(command: &UserCommand) -> Result<(), Failure> {
    match command {
        UserCommand::Import(args) => accounts::import(args),
        UserCommand::Welcome(args) => accounts::welcome(args),
        UserCommand::Add { email, name, role, password_stdin, welcome, within, admin } => {
            let request = AddUserRequest {
                tenant: within.tenant.clone(),
                email: email.clone(),
                name: name.clone(),
                admin_role: *role,
                password: password(*password_stdin)?,
            };
            if *welcome {
                return accounts::invite(&request, admin);
            }
            let user = admin.call(endpoints::ADD_USER, &request)?;
            let fields = [("Id", Some(&user.id)), ("Password", user.password.as_ref())];
            report(admin, &user, &format!("Created the user {}.", email.trim()), &fields)
        }
        UserCommand::List { within, admin } => list_users(within, admin),
        UserCommand::Link { args, within, admin } => {
            account_link::link(args, within.tenant.as_deref(), admin)
        }
        UserCommand::Role { email, role, within, admin } => {
            let request =
                NewRole { tenant: within.tenant.clone(), user: email.clone(), admin_role: *role };
            set_role(&request, admin)
        }
        UserCommand::ResetSecondFactor { email, within, admin } => {
            let (admin, user) = admin.find_user(within.tenant.as_deref(), email)?;
            let path = format!("/admin/users/{}/second-factor", user.id);
            admin.send::<()>(Method::DELETE, &path, &())?;
            let done = format!("Reset the two-step verification of {}.", user.email);
            report(&admin, &user, &done, &[])
        }
        UserCommand::Passwd { email, password_stdin, within, admin } => {
            let password = password(*password_stdin)?;
            let request =
                NewPassword { tenant: within.tenant.clone(), user: email.clone(), password };
            let set = admin.call(endpoints::SET_PASSWORD, &request)?;
            let done = format!("Changed the password of {}.", email.trim());
            report(admin, &set, &done, &[("Password", set.password.as_ref())])
        }
    }
}

fn set_role(request: &NewRole, admin: &AdminClient) -> Result<(), Failure> {
    let change = admin.call(endpoints::SET_ROLE, request)?;
    let RoleChange { user, paused } = &change;
    let role = request.admin_role.as_ref().map(json_name);
    let done = if role.is_some() { "Set the role." } else { "Removed the role." };
    let fields = [("Id", Some(&user.id)), ("E-mail", Some(&user.email)), ("Role", role.as_ref())];
    report(admin, &change, done, &fields)?;
    if !admin.json && !paused.is_empty() {
        note("These depended on the role, and are now paused:");
        for label in paused {
            note(&format!("  {}", printable(label)));
        }
        note(
            "To resume them, an administrator adopts them under Off-boarding in the console, or \
             with `scaidrive belongings adopt`. A partner administrator can do that for a \
             customer's tenant.",
        );
    }
    Ok(())
}

fn list_users(within: &TenantFlag, admin: &AdminClient) -> Result<(), Failure> {
    let admin = admin.in_tenant(within.tenant.as_deref())?;
    let UserList { users, .. } = admin.get(&format!("/admin/users?{WHOLE_LIST}"))?;
    if admin.json {
        return print_json(&users);
    }
    let row = |user: &User| {
        let role = if user.is_guest { "guest".to_owned() } else { json_name(&user.admin_role) };
        vec![user.id.clone(), user.email.clone().unwrap_or_default(), json_name(&user.status), role]
    };
    print_rows(&["ID", "E-MAIL", "STATUS", "ROLE"], &users.iter().map(row).collect::<Vec<_>>())?;
    if within.tenant.is_none() {
        let tenants = admin.call(endpoints::LIST_TENANTS, &())?;
        if tenants.len() > 1 {
            let all = tenants.len();
            note(&format!("Listed only the first of {all} tenants. Use --tenant for another."));
        }
    }
    Ok(())
}

pub(crate) fn tenant(command: &TenantCommand) -> Result<(), Failure> {
    match command {
        TenantCommand::Add { name, partner, admin } => {
            let path =
                format!("/admin/partners/{}/tenants", admin.find_partner(partner.as_deref())?);
            let request = CreateTenant { name: name.clone(), display_name: None };
            let created: Tenant = admin.send(Method::POST, &path, &request)?;
            let done = format!("Created the tenant {name}.");
            report(admin, &created, &done, &[("Id", Some(&created.id))])
        }
        TenantCommand::Deletion(command) => crate::tenant_deletion::run(command),
        TenantCommand::Transfer(command) => crate::transfer::run(command),
        TenantCommand::Brand(args) => brand::run(BrandLevel::Tenant, args),
        TenantCommand::List { admin } => {
            let tenants = admin.call(endpoints::LIST_TENANTS, &())?;
            if admin.json {
                return print_json(&tenants);
            }
            let PartnerList { partners, .. } =
                admin.get(&format!("/admin/partners?{WHOLE_LIST}"))?;
            let rows = tenants.into_iter().map(|tenant| {
                let partner = partners.iter().find(|partner| partner.id == tenant.partner_id);
                let partner = partner.map_or(tenant.partner_id, |partner| partner.name.clone());
                vec![tenant.id, tenant.name, json_name(&tenant.status), partner]
            });
            print_rows(&["ID", "NAME", "STATUS", "PARTNER"], &rows.collect::<Vec<_>>())
        }
    }
}

pub(crate) fn partner(command: &PartnerCommand) -> Result<(), Failure> {
    match command {
        PartnerCommand::Add { name, admin } => {
            let request = CreatePartner { name: name.clone(), display_name: None };
            let created: Partner = admin.send(Method::POST, "/admin/partners", &request)?;
            let done = format!("Created the partner {name}.");
            report(admin, &created, &done, &[("Id", Some(&created.id))])
        }
        PartnerCommand::Brand(args) => brand::run(BrandLevel::Partner, args),
        PartnerCommand::List { admin } => {
            let PartnerList { partners, .. } =
                admin.get(&format!("/admin/partners?{WHOLE_LIST}"))?;
            if admin.json {
                return print_json(&partners);
            }
            let rows =
                partners.into_iter().map(|row| vec![row.id, row.name, json_name(&row.status)]);
            print_rows(&["ID", "NAME", "STATUS"], &rows.collect::<Vec<_>>())
        }
    }
}

/// Reads the password from the first line of standard input, if that was requested.
fn password(from_stdin: bool) -> Result<Option<String>, Failure> {
    if !from_stdin {
        return Ok(None);
    }
    let mut line = String::new();
    std::io::stdin()
        .read_line(&mut line)
        .map_err(|error| Failure::because("cannot read the password", &error))?;
    let password = line.trim_start_matches('\u{feff}').trim_end_matches(['\r', '\n']);
    if password.is_empty() {
        return Err(Failure::new(Exit::Usage, "the password on standard input is empty"));
    }
    Ok(Some(password.to_owned()))
}

/// Reports a change. Scripts read the bare values from a pipe, so there the sentence and the labels
/// go to standard error.
fn report(
    admin: &AdminClient,
    response: &impl Serialize,
    done: &str,
    fields: &[(&str, Option<&String>)],
) -> Result<(), Failure> {
    if admin.json {
        return print_json(response);
    }
    let mut fields = fields.iter().filter_map(|(label, value)| Some((*label, (*value)?.as_str())));
    if is_terminal() {
        print_line(done)?;
        return fields.try_for_each(|(label, value)| print_line(&format!("  {label:10}{value}")));
    }
    let (labels, values): (Vec<&str>, Vec<&str>) = fields.unzip();
    let legend = format!("{done} Output: {}.", labels.join(", ").to_lowercase());
    note(if labels.is_empty() { done } else { &legend });
    print_line(&values.join("  "))
}
