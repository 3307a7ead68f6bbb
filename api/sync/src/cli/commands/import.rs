//! `scaidrive import`.

use api_sync_import::findings::{Finding, FindingKind};
use api_sync_import::{Options, Summary, nextcloud};

use crate::cli::commands::{Cli, import_sources};
use crate::cli::import_args::{ImportCommand, RunArguments};
use crate::cli::output::size;
use crate::cli::session;
use crate::failure::Failure;

pub(crate) async fn run(cli: &Cli, command: ImportCommand) -> Result<(), Failure> {
    match command {
        ImportCommand::Exporter => cli.output.bytes(nextcloud::exporter().as_bytes()).map(drop),
        ImportCommand::Directory(arguments) => {
            Box::pin(import_sources::directory(cli, arguments)).await
        }
        ImportCommand::Rclone(arguments) => Box::pin(import_sources::rclone(cli, arguments)).await,
        ImportCommand::Run(arguments) => Box::pin(run_pass(cli, arguments)).await,
    }
}

async fn run_pass(cli: &Cli, arguments: RunArguments) -> Result<(), Failure> {
    let RunArguments { manifest, dry_run, report, journal, data_dir, welcome, allow_deletions } =
        arguments;
    let engine = cli.engine(cli.client()?);
    let server = session::servers(&cli.global)?.into_iter().next().unwrap_or_default();
    let options =
        Options { manifest, journal, report, data_dir, dry_run, welcome, allow_deletions, server };
    let on_notice = |notice: &str| cli.output.message(&format!("note: {notice}"));
    let summary = api_sync_import::run(&engine, options, &on_notice).await;
    engine.progress.finish_and_clear();
    let summary = summary?;
    for finding in summary.first_findings.iter().filter(|it| it.kind != FindingKind::Note) {
        cli.output.message(&finding_line(finding));
    }
    cli.output.show(&summary, || summary_lines(&summary))?;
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

fn summary_lines(summary: &Summary) -> Vec<String> {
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
    if !summary.dry_run {
        let (sent, seconds) = (size(summary.transfer.sent_bytes), summary.transfer.seconds);
        lines.push(format!("Sent {sent} in {seconds:.1} s."));
        lines.push(format!("Journal: {}", summary.journal));
    }
    lines.push(format!("Report: {}", summary.report));
    lines
}
