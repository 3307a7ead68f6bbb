//! `scaidrive import directory` and `scaidrive import rclone`.

use std::path::PathBuf;

use api_import::export::map::FolderMap;
use api_import::export::{self, ExportOptions, ExportSummary, ExportedShare};
use api_types::Time;
use clap::{ArgGroup, Args};

use crate::cli::commands::Cli;
use crate::cli::input::local_path;
use crate::cli::output::size;
use crate::failure::{Failure, file_count};
use crate::native::host;

#[derive(Debug, Args)]
pub(crate) struct DirectoryArguments {
    /// The directory to list; it is not changed
    #[arg(value_parser = local_path())]
    directory: PathBuf,
    #[command(flatten)]
    export: ExportArguments,
}

#[derive(Debug, Args)]
pub(crate) struct RcloneArguments {
    /// A remote of your rclone configuration, as NAME: or NAME:PATH; it is not changed
    remote: String,
    #[command(flatten)]
    export: ExportArguments,
}

#[derive(Debug, Args)]
#[command(group = ArgGroup::new("destination").required(true).multiple(true))]
struct ExportArguments {
    /// A table with the columns folder, owner, share, contributors, readers and managers
    #[arg(long, value_name = "FILE", value_parser = local_path(), group = "destination")]
    #[arg(conflicts_with_all = ["owner", "share"])]
    map: Option<PathBuf>,
    /// Send everything to this user's personal share, or make this user the owner of --share
    #[arg(long, value_name = "EMAIL", group = "destination")]
    owner: Option<String>,
    /// Send everything to a team share with this name
    #[arg(long, value_name = "NAME", group = "destination")]
    share: Option<String>,
    /// The manifest to write
    #[arg(long, value_name = "FILE", value_parser = local_path())]
    output: PathBuf,
    /// Identify the source by this text, so that its path may change between passes
    #[arg(long, value_name = "TEXT")]
    source_id: Option<String>,
    /// Count the files of an emptied or unmounted folder as deleted
    #[arg(long)]
    allow_deletions: bool,
}

pub(crate) async fn directory(cli: &Cli, arguments: DirectoryArguments) -> Result<(), Failure> {
    let DirectoryArguments { directory, export } = arguments;
    run(cli, export, move |options| export::directory(host(), &directory, options)).await
}

pub(crate) async fn rclone(cli: &Cli, arguments: RcloneArguments) -> Result<(), Failure> {
    let RcloneArguments { remote, export } = arguments;
    run(cli, export, move |options| export::rclone(host(), &remote, options)).await
}

async fn run(
    cli: &Cli,
    arguments: ExportArguments,
    export: impl FnOnce(ExportOptions) -> Result<ExportSummary, Failure> + Send + 'static,
) -> Result<(), Failure> {
    let ExportArguments { map, owner, share, output, source_id, allow_deletions } = arguments;
    let map = match map {
        Some(path) => FolderMap::read(host(), &path)?,
        None => FolderMap::whole(owner.as_deref(), share.as_deref())?,
    };
    for heading in &map.ignored_columns {
        cli.output.message(&format!("warning: the map's column '{heading}' is ignored"));
    }
    if let Some(encoding) = map.assumed_encoding {
        cli.output.message(&format!(
            "warning: the map is not Unicode, so its encoding was guessed: {encoding}; if a name \
             is wrong, save the map as UTF-8"
        ));
    }
    let (now, shown) = (Time(cli.world.wall()), output.display().to_string());
    let options = ExportOptions { map, output, source_id, allows_deletions: allow_deletions, now };
    let summary = cli.world.blocking(move || export(options)).await?;
    for message in &summary.messages {
        cli.output.message(&format!("skipped {message}"));
    }
    let more = summary.skipped - summary.messages.len() as u64;
    if more > 0 {
        cli.output.message(&format!("and {more} more, which the import's report will list"));
    }
    cli.output.show(&summary, || {
        let total = format!("wrote {shown}: {}", amount(summary.files, summary.bytes));
        let next = format!("next: scaidrive import run {shown} --dry-run");
        summary.shares.iter().map(describe).chain([total, next]).collect()
    })
}

fn amount(files: u64, bytes: u64) -> String {
    format!("{}, {}", file_count(files), size(bytes))
}

fn describe(share: &ExportedShare) -> String {
    let owner = share.owner.as_deref().unwrap_or_default();
    let mut people = share.members.clone();
    let name = match &share.name {
        Some(name) => {
            people.splice(..0, share.owner.iter().map(|owner| format!("{owner} (owner)")));
            format!("share {name}")
        }
        None => format!("personal share of {owner}"),
    };
    let people = if people.is_empty() { String::new() } else { format!("; {}", people.join(", ")) };
    format!("{} -> {name}: {}{people}", share.folder, amount(share.files, share.bytes))
}
