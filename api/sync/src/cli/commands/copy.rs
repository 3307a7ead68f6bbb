//! `scaidrive put`, `get` and `cat`.

use std::path::PathBuf;

use api_sync_engine::copy;

use crate::cli::commands::Desk;
use crate::failure::Failure;
use crate::local::scan::LeftAlone;
use crate::place::{self, Place};
use crate::transfer::engine::Engine;

pub(crate) async fn put(
    desk: &Desk,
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
    let client = desk.client()?;
    let target = Place::read(&client, text).await?;
    let engine = desk.engine(client);
    let on_skipped =
        |items: &[LeftAlone]| desk.output.some_of(items.iter().map(LeftAlone::to_string));
    let problems = copy::put(&engine, files, target, recursive, &on_skipped).await?;
    finish(desk, &engine, problems)
}

pub(crate) async fn get(
    desk: &Desk,
    text: &str,
    target: Option<PathBuf>,
    recursive: bool,
    version: Option<u32>,
) -> Result<(), Failure> {
    let client = desk.client()?;
    let place = Place::read(&client, text).await?;
    let engine = desk.engine(client);
    let problems = copy::get(&engine, &place, target, recursive, version).await?;
    finish(desk, &engine, problems)
}

pub(crate) async fn cat(desk: &Desk, text: &str, version: Option<u32>) -> Result<(), Failure> {
    let client = desk.client()?;
    let file = Place::read(&client, text).await?.find_file(&client).await?;
    copy::read_content(&client, &file.id, version, &|bytes| desk.output.bytes(bytes)).await
}

/// Prints what was transferred, even if other items failed.
fn finish(desk: &Desk, engine: &Engine, mut problems: Vec<Failure>) -> Result<(), Failure> {
    engine.progress.finish_and_clear();
    let figures = engine.figures();
    if desk.output.json || figures.files > 0 || problems.is_empty() {
        desk.output.figures(&figures)?;
    }
    if problems.len() < 2 {
        return problems.pop().map_or(Ok(()), Err);
    }
    desk.output.some_of(problems.iter().map(|problem| format!("error: {}", problem.line())));
    let text = format!("{} items were not transferred", problems.len());
    let first = problems.swap_remove(0);
    let failure = Failure::new(first.exit, text);
    Err(match first.hint {
        Some(hint) => failure.hint(hint),
        None => failure,
    })
}
