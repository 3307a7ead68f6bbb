//! `scaidrive antivirus`.

use api_client::Client;
use api_types::v1::antivirus::{
    AntivirusPolicy, AntivirusSummary, InfectedFile, NotScannedCause, ScanState, ScanStatus,
    UnscannedFiles,
};
use clap::{Args, Subcommand, ValueEnum};
use serde_json::json;

use crate::cli::commands::Cli;
use crate::cli::commands::webhooks::variant_name;
use crate::cli::table::Table;
use crate::failure::{Exit, Failure};
use crate::place::Place;

#[derive(Debug, Subcommand)]
pub(crate) enum AntivirusCommand {
    /// Show the verdict on a file or, to administrators, the state of scanning
    #[command(after_help = "\
Examples:
  scaidrive antivirus status Team:/setup.exe
  scaidrive antivirus status")]
    Status {
        /// A file that you can read
        #[arg(value_name = "SHARE:/PATH")]
        place: Option<String>,
    },
    /// List infected and released versions (administrators)
    #[command(after_help = "Example:\n  scaidrive antivirus list")]
    List {
        /// List the versions that the scanner could not check instead
        #[arg(long)]
        not_scanned: bool,
    },
    /// Deliver a file that was reported wrongly or not scanned, and equal content (administrators)
    #[command(after_help = "Example:\n  scaidrive antivirus release Team:/setup.exe")]
    Release {
        #[command(flatten)]
        target: Target,
        /// Withhold it again
        #[arg(long)]
        undo: bool,
    },
    /// Permanently delete an infected version (administrators)
    #[command(after_help = "\
Example:
  scaidrive antivirus delete Team:/setup.exe

If it is the current version, the newest earlier one that is not infected takes its place. \
Without such a version, or in the trash, the entire file is deleted.")]
    Delete {
        #[command(flatten)]
        target: Target,
        /// Do not ask for confirmation
        #[arg(long, short)]
        yes: bool,
    },
    /// Show or set whether files that are not scanned are delivered (administrators)
    #[command(after_help = "Example:\n  scaidrive antivirus policy refuse")]
    Policy {
        /// The new policy
        #[arg(value_enum)]
        policy: Option<PolicyArgument>,
    },
}

#[derive(Debug, Args)]
pub(crate) struct Target {
    /// SHARE:/PATH or id, from `scaidrive antivirus list`
    #[arg(value_name = "FILE")]
    file: String,
    /// The version, if the list has several of this file
    #[arg(long, value_name = "N")]
    version: Option<u32>,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum PolicyArgument {
    Allow,
    Refuse,
}

pub(crate) async fn run(cli: &Cli, command: AntivirusCommand) -> Result<(), Failure> {
    let client = cli.client()?;
    match command {
        AntivirusCommand::Status { place: None } => {
            let summary = client.antivirus().await?;
            cli.output.show(&summary, || describe_summary(&summary))
        }
        AntivirusCommand::Status { place: Some(place) } => {
            Box::pin(show_file(cli, &client, &place)).await
        }
        AntivirusCommand::List { not_scanned } => list(cli, &client, not_scanned).await,
        AntivirusCommand::Release { target, undo } => release(cli, &client, &target, undo).await,
        AntivirusCommand::Delete { target, yes } => delete(cli, &client, &target, yes).await,
        AntivirusCommand::Policy { policy } => {
            let wanted = policy.map(|policy| match policy {
                PolicyArgument::Allow => UnscannedFiles::Allow,
                PolicyArgument::Refuse => UnscannedFiles::Refuse,
            });
            let policy = match wanted {
                Some(wanted) => client.set_antivirus_policy(wanted).await?,
                None => AntivirusPolicy::new(client.antivirus().await?.unscanned_files),
            };
            cli.output.show(&policy, || vec![describe_policy(policy.unscanned_files)])
        }
    }
}

fn describe_policy(policy: UnscannedFiles) -> String {
    format!("files that are not scanned: {}", variant_name(policy))
}

fn describe_summary(summary: &AntivirusSummary) -> Vec<String> {
    let state = match summary {
        AntivirusSummary { is_enabled: false, .. } => "off",
        AntivirusSummary { is_scanner_down: true, .. } => "on, but the scanner is down",
        AntivirusSummary { signatures_outdated: true, .. } => "on, with outdated signatures",
        _ => "on",
    };
    vec![
        format!("scanning: {state}"),
        describe_policy(summary.unscanned_files),
        format!("infected versions: {}", summary.infected_versions),
        format!("released versions: {}", summary.released_versions),
        format!("versions that are not scanned: {}", summary.not_scanned_versions),
        format!("waiting versions: {}", summary.waiting_versions),
    ]
}

async fn show_file(cli: &Cli, client: &Client, text: &str) -> Result<(), Failure> {
    let file = Place::read(client, text).await?.find_file(client).await?;
    let state = client.scan_states(&[file.id]).await?.pop();
    cli.output.show(&state, || vec![describe_state(state.as_ref())])
}

fn describe_state(state: Option<&ScanState>) -> String {
    let Some(state) = state else { return "no verdict: scanning is off".to_owned() };
    let signature = state.signature.as_deref().unwrap_or_default();
    let text = match (state.status, state.cause) {
        (ScanStatus::Clean, _) => "clean".to_owned(),
        (ScanStatus::Infected, _) => format!("infected: {signature}"),
        (ScanStatus::Released, _) => format!("released: {signature}"),
        (ScanStatus::Pending, _) => "not scanned yet".to_owned(),
        (_, Some(NotScannedCause::TooLarge)) => "not scanned: too large".to_owned(),
        (_, Some(NotScannedCause::Encrypted)) => "not scanned: encrypted".to_owned(),
        (_, Some(NotScannedCause::Failed)) => "not scanned: the scan failed".to_owned(),
        (_, Some(NotScannedCause::Unsupported)) => "not scanned: unsupported archive".to_owned(),
        (ScanStatus::NotScanned, _) => "not scanned".to_owned(),
        _ => "unknown".to_owned(),
    };
    if state.is_withheld { format!("{text} (withheld)") } else { text }
}

fn place_of(file: &InfectedFile) -> String {
    format!("{}:{}", file.share_name, file.path)
}

async fn list(cli: &Cli, client: &Client, not_scanned: bool) -> Result<(), Failure> {
    let (files, status, detail, empty) = if not_scanned {
        (
            client.unscanned_files().await?,
            "not scanned",
            "CAUSE",
            "The scanner could check every file.",
        )
    } else {
        (client.infected_files().await?, "infected", "SIGNATURE", "No infected files.")
    };
    if cli.output.json {
        return files.iter().try_for_each(|file| cli.output.document(file));
    }
    let headings = ["FILE", "VERSION", "STATUS", detail, "UPLOADER", "FOUND", "ID"];
    let mut table = Table::new(&headings);
    for file in &files {
        let version = match file {
            InfectedFile { is_trashed: true, .. } => format!("{} (trash)", file.version),
            InfectedFile { is_current: false, .. } => format!("{} (old)", file.version),
            _ => file.version.to_string(),
        };
        let status = if file.is_released { "released" } else { status };
        let detail = file.cause.map_or_else(|| file.signature.clone(), variant_name);
        let uploader = file.uploader_name.as_deref().unwrap_or(&file.uploaded_by);
        let found = cli.output.time(file.found_at);
        let place = place_of(file);
        table.row(&[&place, &version, status, &detail, uploader, &found, &file.file_id]);
    }
    cli.output.table(&table, empty)
}

/// Selects the one version that the arguments name. The list also has files in the trash, which a
/// lookup by path would miss.
fn select(mut files: Vec<InfectedFile>, target: &Target) -> Result<InfectedFile, Failure> {
    let text = &target.file;
    files.retain(|file| {
        let by_share_id = format!("{}:{}", file.share_id, file.path);
        [&file.file_id, &place_of(file), &by_share_id].contains(&text)
            && target.version.is_none_or(|version| version == file.version)
    });
    let Some(file) = files.pop() else {
        let version = target.version.map(|number| format!("version {number} of "));
        let message = format!("{}{text} is not listed as infected", version.unwrap_or_default());
        return Err(Failure::not_found(message).hint("see the list: scaidrive antivirus list"));
    };
    if files.iter().any(|other| other.file_id != file.file_id) {
        return Err(Failure::usage(format!("several infected files have the path {text}"))
            .hint("use an id from: scaidrive antivirus list"));
    }
    if !files.is_empty() {
        let numbers = files.iter().chain([&file]).map(|file| file.version.to_string());
        return Err(Failure::usage(format!("several versions of {text} are listed"))
            .hint(format!("add --version with one of: {}", Vec::from_iter(numbers).join(", "))));
    }
    Ok(file)
}

fn describe_version(file: &InfectedFile) -> String {
    format!("version {} of {}", file.version, place_of(file))
}

async fn release(cli: &Cli, client: &Client, target: &Target, undo: bool) -> Result<(), Failure> {
    let listed = [client.infected_files().await?, client.unscanned_files().await?].concat();
    let mut file = select(listed, target)?;
    let verb = if undo {
        client.withhold_released_file(&file.file_id, file.version).await?;
        "withheld"
    } else {
        client.release_infected_file(&file.file_id, file.version).await?;
        "released"
    };
    file.is_released = !undo;
    let line = format!("{verb} {}, and all equal content", describe_version(&file));
    cli.output.show(&file, || vec![line])
}

async fn delete(cli: &Cli, client: &Client, target: &Target, yes: bool) -> Result<(), Failure> {
    let file = select(client.infected_files().await?, target)?;
    let version = describe_version(&file);
    if file.is_released {
        return Err(Failure::usage(format!("{version} is released"))
            .hint("first withhold it again: scaidrive antivirus release FILE --undo"));
    }
    if !yes && cli.output.is_terminal() && !cli.output.json {
        let rest = match file {
            InfectedFile { is_trashed: true, .. } => ", and the rest of the file",
            InfectedFile { is_current: true, .. } => {
                ", and the file unless an earlier version can replace it"
            }
            _ => "",
        };
        cli.output.message(&format!("this permanently deletes {version}{rest}"));
        if !cli.output.confirm() {
            return Err(Failure::new(Exit::Failed, format!("cancelled; {version} is unchanged")));
        }
    }
    client.delete_infected_file(&file.file_id, file.version).await?;
    let deleted = json!({"file_id": file.file_id, "version": file.version, "deleted": true});
    cli.output.show(&deleted, || vec![format!("deleted {version}")])
}

#[cfg(test)]
mod tests {
    use api_types::v1::antivirus::{InfectedFile, ScanState};
    use serde_json::json;

    use super::{Target, describe_state, select};
    use crate::failure::Exit;

    fn check(file: &str, version: Option<u32>, expected: Result<(&str, u32), Exit>) {
        let rows = [("f1", "/a", 2), ("f2", "/b", 1), ("f2", "/b", 3), ("f3", "/c", 1)];
        let files = rows.into_iter().chain([("f4", "/c", 1)]).map(|(id, path, version)| {
            let mut file = InfectedFile::default();
            (file.file_id, file.path, file.version) = (id.into(), path.into(), version);
            (file.share_id, file.share_name) = ("s1".into(), "Team".into());
            file
        });
        let found = select(files.collect(), &Target { file: file.to_owned(), version });
        let found = found.as_ref().map(|file| (file.file_id.as_str(), file.version));
        assert_eq!(found.map_err(|failure| failure.exit), expected, "{file} {version:?}");
    }

    #[test]
    fn an_argument_selects_exactly_one_infected_version() {
        for name in ["Team:/a", "s1:/a", "f1"] {
            check(name, None, Ok(("f1", 2)));
        }
        check("Team:/a", Some(1), Err(Exit::NotFound));
        check("Team:/", None, Err(Exit::NotFound));
        check("Team:/b", None, Err(Exit::Usage));
        check("Team:/b", Some(1), Ok(("f2", 1)));
        check("Team:/c", Some(1), Err(Exit::Usage));
        check("f4", None, Ok(("f4", 1)));
    }

    #[test]
    fn only_a_clean_verdict_is_shown_as_clean() {
        for (status, cause, expected) in [
            ("clean", None, "clean"),
            ("pending", None, "not scanned yet"),
            ("not_scanned", Some("too_large"), "not scanned: too large"),
            ("not_scanned", Some("later"), "not scanned"),
            ("later", None, "unknown"),
        ] {
            let state = json!({
                "file_id": "f1", "version": 1, "status": status, "cause": cause,
                "is_withheld": false,
            });
            let state: ScanState = serde_json::from_value(state).unwrap();
            assert_eq!(describe_state(Some(&state)), expected);
        }
    }
}
