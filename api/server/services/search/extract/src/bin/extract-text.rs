//! Prints the text that search extracts from a file: `extract-text FILE`. It is a tool for
//! developers, and the worker process of this package's tests.

use std::error::Error;
use std::io::Write;
use std::process::ExitCode;

use api_search_extract::{Extractor, Format, Limits, WORKER_COMMAND, run_worker};

/// The server's allocator, because it affects how the memory limit behaves.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    let result = match std::env::args().nth(1).as_deref() {
        Some(WORKER_COMMAND) => run_worker().map_err(Into::into),
        Some(path) => print_text(path),
        None => Err("usage: extract-text FILE".into()),
    };
    let Err(error) = result else { return ExitCode::SUCCESS };
    let _ = writeln!(std::io::stderr(), "{error}");
    ExitCode::FAILURE
}

#[expect(clippy::disallowed_methods, reason = "a developer's tool has no World")]
fn print_text(path: &str) -> Result<(), Box<dyn Error>> {
    let name = path.rsplit('/').next().unwrap_or(path);
    let format = Format::of(name, None).ok_or("the file's extension is not supported")?;
    let extractor = Extractor::of_this_program(Limits::default());
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let document = runtime.block_on(extractor.extract(format, std::fs::read(path)?))?;
    if let Some(reason) = &document.skipped {
        writeln!(std::io::stderr(), "a part was skipped: {reason}")?;
    }
    Ok(writeln!(std::io::stdout(), "{}", document.text)?)
}
