//! `scaidrive put`, `get` and `cat`.

use std::path::PathBuf;

use api_sync_engine::copy;

use crate::cli::commands::Cli;
use crate::failure::Failure;
use crate::local::scan::SkippedItem;
use crate::place::{self, Nearby, Place};
use crate::transfer::engine::Engine;

pub(crate) async fn put(
    cli: &Cli,
    files: &[PathBuf],
    text: &str,
    recursive: bool,
) -> Result<(), Failure> {
    if !place::is_place(text) {
        let (share, path) = text.split_once([':', '/']).unwrap_or((text, ""));
        let example = match share {
            "" | "." | ".." | "~" => "Team:/reports/".to_owned(),
            _ => format!("{share}:/{path}"),
        };
        return Err(Failure::usage(format!("'{text}' is not a path on the server"))
            .hint(format!("write the last argument as SHARE:/PATH, such as {example}")));
    }
    let client = cli.client()?;
    let mut nearby = vec![Nearby::Itself];
    if let [file] = files {
        nearby.extend(file.file_name().and_then(|name| name.to_str()).map(Nearby::Child));
        nearby.extend((!text.ends_with('/')).then_some(Nearby::Parent));
    }
    let target = Place::read_ahead(&client, text, &nearby).await?;
    let engine = cli.engine(client);
    let on_skipped =
        |items: &[SkippedItem]| cli.output.first_messages(items.iter().map(SkippedItem::to_string));
    let problems = copy::put(&engine, files, target, recursive, &on_skipped).await?;
    finish(cli, &engine, problems)
}

pub(crate) async fn get(
    cli: &Cli,
    text: &str,
    target: Option<PathBuf>,
    recursive: bool,
    version: Option<u32>,
) -> Result<(), Failure> {
    let client = cli.client()?;
    let (place, mut ahead) = Place::read_ahead(&client, text, &[Nearby::Itself]).await?;
    let found = ahead.find(&client, &place).await?;
    let engine = cli.engine(client);
    let problems = copy::get(&engine, (&place, found), target, recursive, version).await?;
    finish(cli, &engine, problems)
}

pub(crate) async fn cat(cli: &Cli, text: &str, version: Option<u32>) -> Result<(), Failure> {
    let client = cli.client()?;
    let file = Place::read(&client, text).await?.find_file(&client).await?;
    copy::read_content(&client, &file.id, version, &|bytes| cli.output.bytes(bytes)).await
}

/// Prints what was transferred, even if other items failed.
fn finish(cli: &Cli, engine: &Engine, mut problems: Vec<Failure>) -> Result<(), Failure> {
    engine.progress.finish_and_clear();
    let figures = engine.figures();
    if cli.output.json || figures.files > 0 || problems.is_empty() {
        cli.output.figures(&figures)?;
    }
    if problems.len() < 2 {
        return problems.pop().map_or(Ok(()), Err);
    }
    cli.output.first_messages(problems.iter().map(|problem| format!("error: {}", problem.line())));
    let text = format!("{} items were not transferred", problems.len());
    let first = problems.swap_remove(0);
    let failure = Failure::new(first.exit, text);
    Err(match first.hint {
        Some(hint) => failure.hint(hint),
        None => failure,
    })
}
