//! Speaking to people and programs.

use std::io::{self, IsTerminal, Write};

use api_sync_core::Step;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use serde::Serialize;

use crate::failure::{Exit, Failure};
use crate::transfer::engine::Figures;

/// Messages of one kind in one run.
const TOLD_MAX: usize = 20;

/// Where words go: data to standard output, messages to standard error.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Output {
    pub(crate) json: bool,
}

impl Output {
    /// Bytes of data; whether anybody takes more. Whoever closed standard output has seen enough.
    pub(crate) fn bytes(self, bytes: &[u8]) -> Result<bool, Failure> {
        let mut output = io::stdout().lock();
        match output.write_all(bytes).and_then(|()| output.flush()) {
            Ok(()) => Ok(true),
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(false),
            Err(error) => {
                Err(Failure::new(Exit::Failed, format!("writing to standard output: {error}")))
            }
        }
    }

    /// A line of data.
    pub(crate) fn line(self, line: &str) -> Result<(), Failure> {
        let line = if io::stdout().is_terminal() { harmless(line) } else { line.to_owned() };
        self.bytes((line + "\n").as_bytes()).map(drop)
    }

    /// One JSON document on one line.
    pub(crate) fn document(self, value: &impl Serialize) -> Result<(), Failure> {
        let json = serde_json::to_string(value)
            .map_err(|error| Failure::new(Exit::Failed, format!("writing JSON: {error}")))?;
        self.line(&json)
    }

    /// A document for programs, or else lines for people.
    pub(crate) fn show(
        self,
        value: &impl Serialize,
        lines: impl FnOnce() -> Vec<String>,
    ) -> Result<(), Failure> {
        if self.json {
            return self.document(value);
        }
        lines().iter().try_for_each(|line| self.line(line))
    }

    /// A message.
    pub(crate) fn message(self, message: &str) {
        // Nobody hears it if standard error is closed.
        let _ = writeln!(io::stderr().lock(), "{}", harmless(message));
    }

    /// The first few of many messages; nobody reads thousands.
    pub(crate) fn some_of(self, lines: impl ExactSizeIterator<Item = String>) {
        let more = lines.len().saturating_sub(TOLD_MAX);
        for line in lines.take(TOLD_MAX) {
            self.message(&line);
        }
        if more > 0 {
            self.message(&format!("and {more} more"));
        }
    }

    /// What went wrong, and what to do about it.
    pub(crate) fn failure(self, failure: &Failure) {
        self.message(&format!("error: {}", failure.line()));
        if let Some(hint) = &failure.hint {
            self.message(&format!("hint: {hint}"));
        }
    }

    /// A bar with rate and time left, on a terminal.
    pub(crate) fn bar(self) -> ProgressBar {
        if self.json || !io::stderr().is_terminal() {
            return ProgressBar::hidden();
        }
        let bar = ProgressBar::with_draw_target(Some(0), ProgressDrawTarget::stderr_with_hz(8));
        let template = "{bar:30} {bytes}/{total_bytes} {binary_bytes_per_sec}, {eta} left";
        match ProgressStyle::with_template(template) {
            Ok(style) => bar.with_style(style),
            Err(_) => bar,
        }
    }

    /// A step of a run, for people who watch.
    pub(crate) fn step(self, step: &Step) {
        if let (false, Some(line)) = (self.json, told_step(step)) {
            // A run does not end because nobody reads any more.
            let _ = self.line(&line);
        }
    }

    /// The figures of a run.
    pub(crate) fn figures(self, figures: &Figures) -> Result<(), Failure> {
        self.show(figures, || vec![told(figures)])
    }
}

/// What a terminal may be sent: names are other people's, and some shares let them hold anything.
fn harmless(text: &str) -> String {
    let shown = |c: char| if c.is_control() && c != '\n' { char::REPLACEMENT_CHARACTER } else { c };
    text.chars().map(shown).collect()
}

fn told(figures: &Figures) -> String {
    let Figures { files, bytes, sent_bytes, received_bytes, chunks_sent, chunks_known, .. } =
        *figures;
    let mut line = format!(
        "{files} {}, {}; {} sent, {} received; {chunks_sent} chunks sent, {chunks_known} already \
         there",
        if files == 1 { "file" } else { "files" },
        size(bytes),
        size(sent_bytes),
        size(received_bytes),
    );
    if figures.conflicts > 0 {
        let noun = if figures.conflicts == 1 { "conflict" } else { "conflicts" };
        let count = figures.conflicts;
        line.push_str(&format!("; {count} {noun}, yours kept as `NAME (conflict of …)`"));
    }
    line.push_str(&format!("; {:.2} s", figures.seconds));
    line
}

/// Nothing for what changes neither side.
fn told_step(step: &Step) -> Option<String> {
    Some(match step {
        Step::Upload { path, stamp, .. } => format!("sent: {path}, {}", size(stamp.size)),
        Step::Download { path, size: bytes, .. } => format!("fetched: {path}, {}", size(*bytes)),
        Step::MoveLocal { from, to } => format!("moved here: {from} to {to}"),
        Step::MoveRemote { from, to, .. } => format!("moved there: {from} to {to}"),
        Step::KeepBeside { from, to } => format!("kept beside: {from} as {to}"),
        Step::DeleteLocalFile { path, .. } | Step::DeleteLocalFolder { path } => {
            format!("deleted here: {path}")
        }
        Step::DeleteRemote { path, .. } => format!("deleted there: {path}"),
        Step::MakeLocalFolder { path, .. } => format!("made here: {path}/"),
        Step::MakeRemoteFolder { path } => format!("made there: {path}/"),
        Step::MarkLocal { path, executable } | Step::MarkRemote { path, executable, .. } => {
            let bit = if *executable { "executable" } else { "not executable" };
            format!("marked: {path} is {bit}")
        }
        Step::Adopt { .. } | Step::Forget { .. } => return None,
    })
}

/// Bytes for people.
pub(crate) fn size(bytes: u64) -> String {
    let units = [("GB", 1_000_000_000), ("MB", 1_000_000), ("kB", 1_000)];
    match units.iter().find(|(_, unit)| bytes >= *unit) {
        Some((name, unit)) => format!("{:.1} {name}", bytes as f64 / *unit as f64),
        None => format!("{bytes} B"),
    }
}
