//! `scaidrived guest`: manages guests, who are external users with access only to what was shared
//! with them. A guest's sponsor is the user who is responsible for it.

use api_types::v1::guests::{Guest, GuestList, PatchGuest};
use clap::{Args, Subcommand};
use hyper::Method;
use serde_json::{Value, json};

use crate::directory::TenantFlag;
use crate::failure::{Exit, Failure};
use crate::output::{json_name, print_json, print_line, print_rows};
use crate::socket::{AdminClient, WHOLE_LIST};

#[derive(Debug, Args)]
pub(crate) struct GuestArgs {
    /// The guest's e-mail address or id
    email: String,
    #[command(flatten)]
    within: TenantFlag,
    #[command(flatten)]
    admin: AdminClient,
}

#[derive(Debug, Subcommand)]
pub(crate) enum GuestCommand {
    /// List the guests of one tenant
    #[command(after_help = "Example:\n  scaidrived guest list --tenant blue")]
    List {
        #[command(flatten)]
        within: TenantFlag,
        #[command(flatten)]
        admin: AdminClient,
    },
    /// Give a guest another sponsor
    #[command(after_help = "Example:\n  scaidrived guest sponsor eve@example.net bob@example.com")]
    Sponsor {
        #[command(flatten)]
        guest: GuestArgs,
        /// The new sponsor's e-mail address or id
        sponsor: String,
    },
    /// Make a guest a full user with the same id and grants
    #[command(after_help = "Example:\n  scaidrived guest convert eve@example.net")]
    Convert(GuestArgs),
    /// Remove a guest and its access, and keep its files
    #[command(after_help = "Example:\n  scaidrived guest remove eve@example.net")]
    Remove(GuestArgs),
}

pub(crate) fn run(command: &GuestCommand) -> Result<(), Failure> {
    match command {
        GuestCommand::List { within, admin } => list(within, admin),
        GuestCommand::Sponsor { guest, sponsor } => {
            let (admin, id) = guest.find()?;
            let sponsor_id = admin.find_user(guest.within.tenant.as_deref(), sponsor)?.1.id;
            let patch = PatchGuest { sponsor_id };
            admin.send::<Value>(Method::PATCH, &format!("/admin/guests/{id}"), &patch)?;
            report(&admin, &id, &format!("{sponsor} now sponsors {}.", guest.email))
        }
        GuestCommand::Convert(guest) => {
            let (admin, id) = guest.find()?;
            admin.send::<Value>(Method::POST, &format!("/admin/guests/{id}/convert"), &())?;
            let done = format!(
                "{} is now a user, and was signed out. Without an identity provider, set a \
                 password with `scaidrived user passwd`.",
                guest.email
            );
            report(&admin, &id, &done)
        }
        GuestCommand::Remove(guest) => {
            let (admin, id) = guest.find()?;
            admin.send::<()>(Method::DELETE, &format!("/admin/guests/{id}"), &())?;
            report(&admin, &id, &format!("Removed the guest {}.", guest.email))
        }
    }
}

fn list(within: &TenantFlag, admin: &AdminClient) -> Result<(), Failure> {
    let admin = admin.in_tenant(within.tenant.as_deref())?;
    let GuestList { guests, .. } = admin.get(&format!("/admin/guests?{WHOLE_LIST}"))?;
    if admin.json {
        return print_json(&guests);
    }
    let row = |guest: &Guest| {
        vec![
            guest.id.clone(),
            guest.email.clone(),
            json_name(&guest.status),
            guest.sponsor_email.clone().unwrap_or_else(|| "(deleted)".to_owned()),
            guest.grant_count.to_string(),
            guest.expires_at.map(|at| at.0.to_string()).unwrap_or_default(),
        ]
    };
    let headings = ["ID", "E-MAIL", "STATUS", "SPONSOR", "GRANTS", "EXPIRES"];
    print_rows(&headings, &guests.iter().map(row).collect::<Vec<_>>())
}

impl GuestArgs {
    /// Returns a client for the guest's tenant, and the guest's id.
    fn find(&self) -> Result<(AdminClient, String), Failure> {
        let (admin, user) = self.admin.find_user(self.within.tenant.as_deref(), &self.email)?;
        if !user.is_guest {
            let message = format!("{} is not a guest. See `scaidrived guest list`.", self.email);
            return Err(Failure::new(Exit::NotFound, message));
        }
        Ok((admin, user.id))
    }
}

fn report(admin: &AdminClient, id: &str, done: &str) -> Result<(), Failure> {
    if admin.json { print_json(&json!({ "id": id })) } else { print_line(done) }
}
