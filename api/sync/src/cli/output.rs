//! Prints data to standard output, as text or JSON, and messages to standard error.

use std::io::{self, IsTerminal, Write};

use api_types::Time;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use serde::Serialize;
use time::macros::format_description;
use time::{OffsetDateTime, UtcOffset};

use crate::cli::table::Table;
use crate::failure::{Exit, Failure, with_plain_paths};
use crate::transfer::engine::TransferStats;
use crate::transfer::progress::ProgressDisplay;

/// Messages of one kind in one run.
const MESSAGES_MAX: usize = 20;

#[derive(Debug, Clone, Copy)]
pub(crate) struct Output {
    pub(crate) json: bool,
}

impl Output {
    /// Returns `false` if the reader has closed standard output, which is not an error.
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

    pub(crate) fn line(self, line: &str) -> Result<(), Failure> {
        let line = if self.is_terminal() { sanitize(line) } else { line.to_owned() };
        self.bytes((line + "\n").as_bytes()).map(drop)
    }

    /// One JSON document on one line.
    pub(crate) fn document(self, value: &impl Serialize) -> Result<(), Failure> {
        let json = serde_json::to_string(value)
            .map_err(|error| Failure::new(Exit::Failed, format!("writing JSON: {error}")))?;
        self.line(&json)
    }

    /// Prints `value` with `--json`, and `lines` otherwise.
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

    /// Whether a person reads standard output. Piped output keeps a stable form for scripts.
    pub(crate) fn is_terminal(self) -> bool {
        io::stdout().is_terminal()
    }

    pub(crate) fn terminal_line(self, line: &str) -> Result<(), Failure> {
        if self.is_terminal() { self.line(line) } else { Ok(()) }
    }

    /// A terminal gets aligned columns with headings, or the line `empty`. A pipe gets the rows
    /// alone, separated by tabs.
    pub(crate) fn table(self, table: &Table, empty: &str) -> Result<(), Failure> {
        if table.is_empty() {
            return self.terminal_line(empty);
        }
        let lines = if self.is_terminal() { table.aligned() } else { table.tab_separated() };
        lines.iter().try_for_each(|line| self.line(line))
    }

    /// Local time on a terminal, RFC 3339 in UTC otherwise.
    pub(crate) fn time(self, time: Time) -> String {
        let local = self.is_terminal().then(|| local_time(time)).flatten();
        local.unwrap_or_else(|| time.0.to_string())
    }

    /// The word for "created". Scripts may match the one that piped output has.
    pub(crate) fn created(self) -> &'static str {
        if self.is_terminal() { "created" } else { "made" }
    }

    pub(crate) fn message(self, message: &str) {
        // A closed standard error cannot be reported anywhere.
        let _ = writeln!(io::stderr().lock(), "{}", with_plain_paths(sanitize(message)));
    }

    /// Asks whether to continue. Without a terminal, the answer is yes.
    pub(crate) fn confirm(self) -> bool {
        if self.json || !io::stdin().is_terminal() || !io::stderr().is_terminal() {
            return true;
        }
        self.message("Continue? [y/N]");
        let reply = io::stdin().lines().next().and_then(Result::ok).unwrap_or_default();
        matches!(reply.trim().to_lowercase().as_str(), "y" | "yes")
    }

    /// Prints the first few messages, and the number of the others.
    pub(crate) fn first_messages(self, lines: impl ExactSizeIterator<Item = String>) {
        let more = lines.len().saturating_sub(MESSAGES_MAX);
        for line in lines.take(MESSAGES_MAX) {
            self.message(&line);
        }
        if more > 0 {
            self.message(&format!("and {more} more"));
        }
    }

    pub(crate) fn failure(self, failure: &Failure) {
        self.message(&format!("error: {}", failure.line()));
        if let Some(hint) = &failure.hint {
            self.message(&format!("hint: {hint}"));
        }
    }

    /// A bar with rate and time left, on a terminal.
    pub(crate) fn bar(self) -> ProgressBar {
        self.styled_bar(
            "{bar:30} {binary_bytes}/{binary_total_bytes} {binary_bytes_per_sec}, {eta} left",
        )
    }

    /// The same for a number of files and folders.
    pub(crate) fn item_bar(self) -> ProgressBar {
        self.styled_bar("{bar:30} {human_pos}/{human_len} items, {eta} left")
    }

    fn styled_bar(self, template: &str) -> ProgressBar {
        if self.json || !io::stderr().is_terminal() {
            return ProgressBar::hidden();
        }
        let bar = ProgressBar::with_draw_target(Some(0), ProgressDrawTarget::stderr_with_hz(8));
        match ProgressStyle::with_template(template) {
            Ok(style) => bar.with_style(style),
            Err(_) => bar,
        }
    }

    pub(crate) fn figures(self, figures: &TransferStats) -> Result<(), Failure> {
        self.show(figures, || vec![summary(figures)])
    }
}

/// Replaces control characters, with which another user's file name could control the terminal.
pub(crate) fn sanitize(text: &str) -> String {
    let shown = |c: char| if c.is_control() && c != '\n' { char::REPLACEMENT_CHARACTER } else { c };
    text.chars().map(shown).collect()
}

fn summary(figures: &TransferStats) -> String {
    let TransferStats {
        files, bytes, sent_bytes, received_bytes, chunks_sent, chunks_known, ..
    } = *figures;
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
        line.push_str(&format!("; {} {noun}", figures.conflicts));
    }
    line.push_str(&format!("; {:.2} s", figures.seconds));
    line
}

fn local_time(time: Time) -> Option<String> {
    let utc = OffsetDateTime::from_unix_timestamp(time.0.millis().div_euclid(1_000)).ok()?;
    let local = utc.checked_to_offset(UtcOffset::local_offset_at(utc).ok()?)?;
    local.format(format_description!("[year]-[month]-[day] [hour]:[minute]:[second]")).ok()
}

/// A size in binary units. Piped output keeps the decimal units that scripts may parse.
pub(crate) fn size(bytes: u64) -> String {
    if io::stdout().is_terminal() {
        return bytesize::ByteSize(bytes).to_string();
    }
    let units =
        [("TB", 1_000_000_000_000), ("GB", 1_000_000_000), ("MB", 1_000_000), ("kB", 1_000)];
    match units.iter().find(|(_, unit)| bytes >= *unit) {
        Some((name, unit)) => format!("{:.1} {name}", bytes as f64 / *unit as f64),
        None => format!("{bytes} B"),
    }
}

pub(crate) struct TransferBar(pub(crate) ProgressBar);

impl ProgressDisplay for TransferBar {
    fn add(&self, done: u64, planned: u64) {
        if planned > 0 {
            self.0.inc_length(planned);
        }
        self.0.inc(done);
    }

    fn suspend(&self, print: &dyn Fn()) {
        self.0.suspend(print);
    }

    fn clear(&self) {
        self.0.finish_and_clear();
    }
}
