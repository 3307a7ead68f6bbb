//! `scaidrive import`.

use api_import::file_server::{self, FileServer};
use api_import::findings::{Finding, FindingKind};
use api_import::{Options, Summary, nextcloud};

use crate::cli::commands::links::read_password;
use crate::cli::commands::{Cli, import_sources};
use crate::cli::import_args::{FileServerArguments, ImportCommand, PassArguments, RunArguments};
use crate::cli::output::size;
use crate::cli::session;
use crate::cli::table::Table;
use crate::failure::Failure;

pub(crate) async fn run(cli: &Cli, command: ImportCommand) -> Result<(), Failure> {
    match command {
        ImportCommand::Exporter => cli.output.bytes(nextcloud::exporter().as_bytes()).map(drop),
        ImportCommand::Directory(arguments) => {
            Box::pin(import_sources::directory(cli, arguments)).await
        }
        ImportCommand::Rclone(arguments) => Box::pin(import_sources::rclone(cli, arguments)).await,
        ImportCommand::Run(arguments) => Box::pin(run_pass(cli, arguments)).await,
        ImportCommand::FileServer(arguments) => Box::pin(run_file_server(cli, arguments)).await,
        ImportCommand::List => Box::pin(list(cli)).await,
        ImportCommand::Forget { source } => Box::pin(forget(cli, &source)).await,
    }
}

fn options(cli: &Cli, arguments: PassArguments) -> Result<Options, Failure> {
    let PassArguments { dry_run, report, allow_deletions, again } = arguments;
    let server = session::servers(&cli.global)?.into_iter().next().unwrap_or_default();
    Ok(Options { report, dry_run, allow_deletions, again, server, ..Options::default() })
}

async fn run_pass(cli: &Cli, arguments: RunArguments) -> Result<(), Failure> {
    let RunArguments { manifest, pass, journal, data_dir, welcome } = arguments;
    let engine = cli.engine(cli.client()?);
    let options = Options { manifest, journal, data_dir, welcome, ..options(cli, pass)? };
    let on_notice = |notice: &str| cli.output.message(&format!("note: {notice}"));
    let summary = api_import::run(&engine, options, &on_notice).await;
    engine.progress.finish_and_clear();
    let summary = summary?;
    let (sent, seconds) = (size(summary.transfer.sent_bytes), summary.transfer.seconds);
    show(cli, &summary, (!summary.dry_run).then(|| format!("Sent {sent} in {seconds:.1} s.")))
}

async fn run_file_server(cli: &Cli, arguments: FileServerArguments) -> Result<(), Failure> {
    let FileServerArguments { address, user, share, homes, accounts, pass, .. } = arguments;
    let password = arguments.password_stdin.then(read_password).transpose()?;
    let (excluded, included, is_last) = (arguments.exclude, arguments.include, arguments.last);
    let wanted =
        FileServer { address, user, password, share, homes, excluded, included, accounts, is_last };
    let (engine, on_notice) = (cli.engine(cli.client()?), |text: &str| cli.output.message(text));
    let summary = file_server::run(&engine, options(cli, pass)?, wanted, &on_notice).await;
    engine.progress.finish_and_clear();
    let summary = summary?;
    let has_ended = is_last && summary.exit.is_none();
    show(cli, &summary, has_ended.then(|| "The connection has ended.".to_owned()))
}

async fn list(cli: &Cli) -> Result<(), Failure> {
    let journals = cli.client()?.import_journals().await?;
    if cli.output.json {
        return journals.iter().try_for_each(|journal| cli.output.document(journal));
    }
    let mut table = Table::new(&["SOURCE", "LAST PASS", "ID"]);
    for journal in &journals {
        table.row(&[&journal.name, &cli.output.time(journal.used_at), &journal.id]);
    }
    cli.output.table(&table, "Nothing has been imported.")
}

async fn forget(cli: &Cli, source: &str) -> Result<(), Failure> {
    let client = cli.client()?;
    let mut journals = client.import_journals().await?;
    journals.retain(|journal| journal.id == source || journal.name == source);
    let failure = match &journals[..] {
        [journal] => {
            client.delete_import_journal(&journal.id).await?;
            let line = format!("forgot the import from {}; its files stay", journal.name);
            return cli.output.show(journal, || vec![line]);
        }
        [] => Failure::not_found(format!("no import is from '{source}'")),
        _ => Failure::usage(format!("several imports are from '{source}'; give the id of one")),
    };
    Err(failure.hint("see scaidrive import list"))
}

fn show(cli: &Cli, summary: &Summary, remark: Option<String>) -> Result<(), Failure> {
    for finding in summary.first_findings.iter().filter(|it| it.kind != FindingKind::Note) {
        cli.output.message(&finding_line(finding));
    }
    cli.output.show(summary, || summary_lines(summary, remark))?;
    let Some(exit) = summary.exit else { return Ok(()) };
    let serious = summary.findings.iter().filter(|(kind, _)| kind.needs_attention());
    let text = match serious.map(|(_, count)| count).sum::<u64>() {
        1 => "1 finding needs attention".to_owned(),
        count => format!("{count} findings need attention"),
    };
    Err(Failure::new(exit, text).hint(format!("see the report in {}", summary.report)))
}

fn finding_line(Finding { kind, path, user, detail }: &Finding) -> String {
    let user = user.as_ref().map(|user| format!(" ({user})")).unwrap_or_default();
    format!("{}: {path}{user}: {detail}", kind.name().replace('_', " ")).replace('\n', " ")
}

fn summary_lines(summary: &Summary, remark: Option<String>) -> Vec<String> {
    let row = |name: &str, value: String| format!("  {:<14} {value}", name.replace('_', " "));
    let heading = match summary.dry_run {
        true => "This was a dry run, which changed nothing. A real one would import:",
        false => "Imported in this pass:",
    };
    let mut lines = vec![heading.to_owned()];
    for (name, count) in summary.counts.iter().filter(|it| *it.1 > 0 || *it.0 == "files") {
        lines.push(match *name {
            "bytes" => row("size", size(*count)),
            name => row(name, count.to_string()),
        });
    }
    if !summary.findings.is_empty() {
        lines.push("Findings:".to_owned());
    }
    lines.extend(summary.findings.iter().map(|(kind, count)| row(kind.name(), count.to_string())));
    lines.extend(remark);
    lines.push(format!("Report: {}", summary.report));
    lines
}
