//! `scaidrived user link`: asks the running node to link existing accounts to an external identity
//! provider, so that their users can sign in there. A *partner* is a reseller that manages tenants.

use api_types::v1::account_links::{AccountLink, LinkAccount, LinkAccounts, LinkedAccounts};
use clap::Args;
use hyper::Method;

use crate::failure::Failure;
use crate::output::{print_json, print_line};
use crate::socket::AdminClient;

#[derive(Debug, Args)]
pub(crate) struct LinkArgs {
    /// The user's e-mail address or id
    #[arg(required_unless_present = "all", conflicts_with_all = ["all", "relink", "dry_run"])]
    email: Option<String>,
    /// The provider's issuer [default: the tenant's only provider]
    #[arg(long, value_name = "URL")]
    issuer: Option<String>,
    /// The user's id at the provider [default: that of the next sign-in with the user's address]
    #[arg(long, conflicts_with = "all")]
    subject: Option<String>,
    /// Cancel the user's pending link
    #[arg(long, conflicts_with_all = ["all", "issuer", "subject"])]
    cancel: bool,
    #[command(flatten)]
    bulk: BulkArgs,
}

#[derive(Debug, Args)]
struct BulkArgs {
    /// Link all users of the tenant, except partner and super administrators
    #[arg(long)]
    all: bool,
    /// With --all, include users who are linked to this provider already
    #[arg(long)]
    relink: bool,
    /// With --all, only count the users
    #[arg(long)]
    dry_run: bool,
}

pub(crate) fn link(
    args: &LinkArgs,
    tenant: Option<&str>,
    admin: &AdminClient,
) -> Result<(), Failure> {
    let Some(email) = &args.email else { return link_all(args, tenant, admin) };
    let (admin, user) = admin.find_user(tenant, email)?;
    let path = format!("/admin/users/{}/link", user.id);
    let link: AccountLink = if args.cancel {
        admin.send::<()>(Method::DELETE, &format!("{path}/pending"), &())?;
        admin.get(&path)?
    } else {
        let request = LinkAccount { issuer: args.issuer.clone(), subject: args.subject.clone() };
        admin.send(Method::PUT, &path, &request)?
    };
    if admin.json {
        return print_json(&link);
    }
    print_line(&match (link.pending_issuer, link.issuer.zip(link.subject)) {
        (Some(issuer), _) => {
            format!("{email} will be linked at the next sign-in at {issuer}, within 14 days.")
        }
        (None, Some((issuer, subject))) => format!("{email} is linked to {subject} at {issuer}."),
        (None, None) => format!("{email} is not linked."),
    })
}

fn link_all(args: &LinkArgs, tenant: Option<&str>, admin: &AdminClient) -> Result<(), Failure> {
    let BulkArgs { relink, dry_run, .. } = args.bulk;
    let link = LinkAccounts { issuer: args.issuer.clone(), relink, dry_run };
    let result: LinkedAccounts =
        admin.in_tenant(tenant)?.send(Method::POST, "/admin/account-links", &link)?;
    if admin.json {
        return print_json(&result);
    }
    let LinkedAccounts { issuer, pending, already_linked, skipped } = result;
    let verb = if dry_run { "Would" } else { "Will" };
    print_line(&format!("{verb} be linked at the next sign-in at {issuer}: {pending}"))?;
    print_line("A pending link expires after 14 days.")?;
    print_line(&format!("Already linked: {already_linked}"))?;
    print_line(&format!("Skipped partner and super administrators: {skipped}"))
}
