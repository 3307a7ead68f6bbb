//! `scaidrived user welcome` and `user import`: send a user a link for choosing a password, and
//! create users from a CSV file. The running node does the work.

use std::io::{self, Read};
use std::path::{Path, PathBuf};

use api_types::v1::accounts::{
    ImportEncodingQuery, ImportRowWelcome, ImportedRow, SendWelcome, UserImport, UserImportQuery,
    UserImportReport, Welcome, WelcomeDelivery,
};
use clap::Args;
use hyper::Method;
use node_assembly::socket::{AddUserRequest, endpoints};

use crate::directory::TenantFlag;
use crate::failure::{Exit, Failure};
use crate::input::variant_parser;
use crate::output::{count, json_name, note, print_json, print_line, print_rows, printable};
use crate::socket::{AdminClient, query_string};

/// The node refuses a larger file.
const FILE_BYTES_MAX: u64 = 16 << 20;
const DELIVERIES: [&str; 2] = ["mail", "link"];

#[derive(Debug, Args)]
pub(crate) struct WelcomeArgs {
    /// The user's e-mail address or id
    email: String,
    /// Print the link instead of mailing it [default without a mail server]
    #[arg(long)]
    link: bool,
    #[command(flatten)]
    within: TenantFlag,
    #[command(flatten)]
    admin: AdminClient,
}

#[derive(Debug, Args)]
pub(crate) struct UserImportArgs {
    /// A CSV or .xlsx file with the column email, and optionally name, groups and admin_role; -
    /// reads standard input
    file: PathBuf,
    /// Show what would change, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// The encoding of a file that is not Unicode, such as windows-1252 [default: a guess]
    #[arg(long, value_name = "NAME")]
    encoding: Option<String>,
    /// Mail or print a welcome link for each user who has no way to sign in yet
    #[arg(long, value_parser = variant_parser::<WelcomeDelivery>(&DELIVERIES))]
    welcome: Option<WelcomeDelivery>,
    #[command(flatten)]
    within: TenantFlag,
    #[command(flatten)]
    admin: AdminClient,
}

pub(crate) fn welcome(args: &WelcomeArgs) -> Result<(), Failure> {
    let (admin, user) = args.admin.find_user(args.within.tenant.as_deref(), &args.email)?;
    let request = SendWelcome { delivery: args.link.then_some(WelcomeDelivery::Link) };
    let path = format!("/admin/users/{}/welcome", user.id);
    print_welcome(&admin, args.email.trim(), admin.send(Method::POST, &path, &request)?)
}

/// Creates a user who chooses their own password.
pub(crate) fn invite(request: &AddUserRequest, admin: &AdminClient) -> Result<(), Failure> {
    let welcome = admin.call(endpoints::INVITE_USER, request)?;
    let user = request.email.trim();
    if !admin.json {
        note(&format!("Created the user {user}."));
    }
    print_welcome(admin, user, welcome)
}

fn print_welcome(admin: &AdminClient, user: &str, welcome: Welcome) -> Result<(), Failure> {
    if admin.json {
        return print_json(&welcome);
    }
    let Some(url) = welcome.url else {
        return print_line(&format!(
            "Queued a welcome mail to {user}. Its link is valid for 7 days."
        ));
    };
    note(&format!("Pass this link on to {user}. It sets the password, once, within 7 days."));
    print_line(&url)
}

#[expect(clippy::disallowed_methods, reason = "the file is not on a node's drives")]
fn read(path: &Path) -> io::Result<Vec<u8>> {
    let source: Box<dyn Read> = match path == Path::new("-") {
        true => Box::new(io::stdin()),
        false => Box::new(std::fs::File::open(path)?),
    };
    let mut content = Vec::new();
    if source.take(FILE_BYTES_MAX + 1).read_to_end(&mut content)? as u64 > FILE_BYTES_MAX {
        return Err(io::Error::other("it is larger than 16 MiB; import it in parts"));
    }
    Ok(content)
}

pub(crate) fn import(args: &UserImportArgs) -> Result<(), Failure> {
    let unreadable = |error: io::Error| {
        Failure::because(&format!("cannot read {}", args.file.display()), &error)
    };
    let content = read(&args.file).map_err(unreadable)?;
    let query = UserImportQuery { dry_run: args.dry_run, welcome: args.welcome };
    let mut file = ImportEncodingQuery::default();
    file.encoding.clone_from(&args.encoding);
    let path = format!("/admin/user-imports?{}&{}", query_string(&query)?, query_string(&file)?);
    let admin = args.admin.in_tenant(args.within.tenant.as_deref())?;
    let response: UserImportReport = admin.upload(path.trim_end_matches('&'), content)?;
    let report = &response.import;
    if args.admin.json {
        print_json(&response)?;
    } else {
        let rows: Vec<_> = report.rows.iter().map(cells).collect();
        print_rows(&["LINE", "RESULT", "E-MAIL", "NAME", "DETAILS"], &rows)?;
        summarize(report);
        if let Some(warning) = &response.warning {
            note(warning);
        }
    }
    if report.failed > 0 {
        let failure = Failure::new(Exit::Failed, format!("{} failed", count(report.failed, "row")));
        return Err(failure.hint("correct the listed lines, and import the same file again"));
    }
    if report.deferred > 0 {
        let message =
            format!("{} exceeded the mail limits", count(report.deferred, "welcome message"));
        let failure = Failure::new(Exit::Unavailable, message);
        return Err(failure.hint("import the same file again in an hour to send the rest"));
    }
    Ok(())
}

fn cells(row: &ImportedRow) -> Vec<String> {
    let welcome = row.welcome.map(|welcome| match welcome {
        ImportRowWelcome::Mail => "welcome mail",
        ImportRowWelcome::Link => row.url.as_deref().unwrap_or("welcome link"),
        ImportRowWelcome::Deferred => "welcome mail deferred",
    });
    let groups = (!row.groups.is_empty()).then(|| format!("groups: {}", row.groups.join(" | ")));
    let role = row.makes_administrator.then_some("tenant_admin");
    let details = [row.message.as_deref(), role, groups.as_deref(), welcome];
    vec![
        row.line.to_string(),
        json_name(&row.result),
        row.email.clone().unwrap_or_else(|| "-".to_owned()),
        row.name.clone().unwrap_or_else(|| "-".to_owned()),
        details.into_iter().flatten().collect::<Vec<_>>().join("; "),
    ]
}

fn summarize(report: &UserImport) {
    let UserImport { created, updated, unchanged, skipped, failed, welcomed, .. } = report;
    note(&format!(
        "Rows: {created} created, {updated} updated, {unchanged} unchanged, {skipped} skipped, \
         {failed} failed. Welcome links: {welcomed}."
    ));
    for (label, names) in
        [("New groups", &report.groups_created), ("Ignored columns", &report.ignored_columns)]
    {
        if !names.is_empty() {
            note(&format!("{label}: {}", printable(&names.join(" | "))));
        }
    }
    if report.dry_run {
        note("This was a dry run: nothing was changed.");
    }
}
