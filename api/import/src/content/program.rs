//! Runs the user's `rclone`, with the user's own configuration.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::io::{self, BufRead, BufReader, Read};
use std::path::Path;
use std::process::{Child, Stdio};

use api_sync_engine::{Exit, Failure};
use serde::Deserialize;

use crate::disk;

/// The longest line of a listing or a log.
const LINE_BYTES_MAX: u64 = 1 << 20;
/// The most items whose messages are kept from one run.
const MESSAGES_MAX: usize = 10_000;
const MESSAGE_CHARS_MAX: usize = 300;

/// rclone's settings, as variables. A release that lacks one ignores it, and would refuse its flag.
pub(crate) type Settings = &'static [(&'static str, &'static str)];
/// A shortcut shows its target with the access of the importing account.
pub(crate) const FILES_ONLY: Settings = &[("RCLONE_DRIVE_SKIP_SHORTCUTS", "true")];
/// Also lists what cannot be downloaded. Box's bookmarks are only in the debug log.
pub(crate) const EVERYTHING: Settings = &[
    ("RCLONE_DRIVE_SKIP_SHORTCUTS", "false"),
    ("RCLONE_DRIVE_SKIP_DANGLING_SHORTCUTS", "false"),
    ("RCLONE_DRIVE_SKIP_GDOCS", "false"),
    ("RCLONE_DRIVE_SHOW_ALL_GDOCS", "true"),
    ("RCLONE_ONEDRIVE_EXPOSE_ONENOTE_FILES", "true"),
    ("RCLONE_DROPBOX_SKIP_EXPORTS", "false"),
    ("RCLONE_DROPBOX_SHOW_ALL_EXPORTS", "true"),
    ("RCLONE_LOG_LEVEL", "DEBUG"),
];

/// A configured remote with a path, such as `dropbox:Projects`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RemoteName(String);

impl RemoteName {
    /// Refuses connection strings. They can hold secrets, which would end up in the manifest and
    /// the report, and commands, which a manifest must not run.
    pub(crate) fn parse(text: &str) -> Result<Self, Failure> {
        let is_plain = |it: char| it.is_alphanumeric() || "_-.+@ ".contains(it);
        let is_name = |name: &str| name.chars().all(is_plain) && !name.starts_with('-');
        match text.split_once(':') {
            Some((name, path)) if !name.is_empty() && is_name(name) => {
                let trimmed = path.trim_end_matches('/');
                let path = if trimmed.is_empty() && !path.is_empty() { "/" } else { trimmed };
                Ok(Self(format!("{name}:{path}")))
            }
            _ => Err(Failure::usage("an rclone remote is written NAME: or NAME:PATH")
                .hint("create it with rclone config, and see the names with rclone listremotes")),
        }
    }

    pub(crate) fn as_str(&self) -> &str {
        &self.0
    }

    pub(crate) fn join(&self, path: &str) -> String {
        let is_root = self.0.split_once(':').is_some_and(|(_, it)| matches!(it, "" | "/"));
        format!("{}{}{path}", self.0, if is_root || path.is_empty() { "" } else { "/" })
    }
}

/// How a run ended, and what it logged.
#[derive(Debug, Default)]
pub(crate) struct Outcome {
    pub(crate) is_success: bool,
    /// The last error. A run that succeeds at a later attempt has one too.
    pub(crate) error: Option<String>,
    /// The last warning or error about each file or folder.
    pub(crate) items: BTreeMap<String, String>,
    /// The debug messages about items that a listing leaves out. They have no paths.
    pub(crate) ignored: BTreeSet<String>,
}

impl Outcome {
    pub(crate) fn reason(&self) -> String {
        format!("rclone failed: {}", self.error.as_deref().unwrap_or("it gave no reason"))
    }

    fn read(&mut self, log: impl Read) -> Result<(), Failure> {
        read_lines(log, &mut |line| {
            self.add(line);
            Ok(())
        })
    }

    fn add(&mut self, line: &[u8]) {
        #[derive(Deserialize)]
        struct Logged {
            level: String,
            msg: String,
            #[serde(default)]
            object: String,
            #[serde(default, rename = "objectType")]
            object_type: String,
        }
        let shorten = |text: &str| text.trim().chars().take(MESSAGE_CHARS_MAX).collect::<String>();
        let Ok(logged) = serde_json::from_slice::<Logged>(line) else {
            // Older releases log a fatal error as text, after the date and the time.
            let text = String::from_utf8_lossy(line);
            if let Some(start) = text.find("Failed to ").or_else(|| text.find("Error: ")) {
                self.error = Some(shorten(&text[start..]));
            }
            return;
        };
        match logged.level.as_str() {
            // Releases before 1.65 cannot list a Google form.
            "debug" if logged.msg.starts_with("Ignoring unknown document type") => {}
            "debug" | "info" => {
                let is_item = |rest: &&str| rest.contains("\" - unknown type \"");
                let ignored = logged.msg.strip_prefix("Ignoring ").filter(is_item);
                let has_room = self.ignored.len() < MESSAGES_MAX;
                return self.ignored.extend(ignored.filter(|_| has_room).map(shorten));
            }
            "notice" | "warning" if !logged.msg.starts_with("Failed to ") => {}
            _ => self.error = Some(shorten(&logged.msg)),
        }
        let is_item = !logged.object.is_empty() && !logged.object_type.ends_with(".Fs");
        if is_item && self.items.len() < MESSAGES_MAX {
            self.items.insert(logged.object, shorten(&logged.msg));
        }
    }
}

#[expect(clippy::disallowed_types, reason = "the user's rclone is no part of a node")]
fn start(
    (options, settings): (&[&OsStr], Settings),
    places: &[&OsStr],
    (output, log): (Stdio, Stdio),
) -> Result<Child, Failure> {
    let mut command = std::process::Command::new("rclone");
    command.args(options).args(["--use-json-log", "--ask-password=false", "--"]).args(places);
    // These would take the log away, or mix other text into the output.
    for name in ["LOG_FILE", "SYSLOG", "PROGRESS", "VERBOSE", "QUIET"] {
        command.env_remove(format!("RCLONE_{name}"));
    }
    // An object with `Content-Encoding: gzip` is to arrive as a browser would save it.
    for name in ["RCLONE_S3_DECOMPRESS", "RCLONE_GCS_DECOMPRESS"] {
        command.env(name, "true");
    }
    command.envs(settings.iter().copied());
    command.env_remove("SCAIDRIVE_TOKEN").stdin(Stdio::null()).stdout(output).stderr(log);
    command.spawn().map_err(|error| not_started(&error))
}

/// Waits for a child whose pipe has been read, and returns whether it succeeded.
fn finish(mut child: Child, read: Result<(), Failure>) -> Result<bool, Failure> {
    if read.is_err() {
        // It may have ended already.
        drop(child.kill());
    }
    let status = child.wait().map_err(|error| not_started(&error))?;
    read.map(|()| status.success())
}

/// Runs rclone, and passes each line of its output to `on_line`. Its log goes to the file `log`,
/// because a second pipe would need a second thread.
pub(crate) fn list(
    options: (&[&OsStr], Settings),
    places: &[&OsStr],
    log: &Path,
    on_line: &mut dyn FnMut(&[u8]) -> Result<(), Failure>,
) -> Result<Outcome, Failure> {
    let log_failure = |error: io::Error| Failure::file("writing", log, &error);
    let streams = (Stdio::piped(), disk::create(log).map_err(log_failure)?.into());
    let mut child = start(options, places, streams)?;
    let read = child.stdout.take().map_or(Ok(()), |output| read_lines(output, on_line));
    let mut outcome = Outcome { is_success: finish(child, read)?, ..Outcome::default() };
    outcome.read(disk::open(log).map_err(log_failure)?)?;
    Ok(outcome)
}

/// Runs a command that downloads. It logs its progress often, so that the broken pipe ends it soon
/// after this process is killed.
pub(super) fn copy(options: &[&OsStr], from: &str, to: &Path) -> Result<Outcome, Failure> {
    let progress = ["--stats=100ms", "--stats-log-level=NOTICE"].map(OsStr::new);
    let (options, places) = ([options, &progress].concat(), [from.as_ref(), to.as_os_str()]);
    let mut child = start((&options, FILES_ONLY), &places, (Stdio::null(), Stdio::piped()))?;
    let mut outcome = Outcome::default();
    let read = child.stderr.take().map_or(Ok(()), |log| outcome.read(log));
    Ok(Outcome { is_success: finish(child, read)?, ..outcome })
}

pub(super) fn require() -> Result<(), Failure> {
    let child = start((&["version".as_ref()], &[]), &[], (Stdio::null(), Stdio::null()))?;
    finish(child, Ok(())).map(drop)
}

fn not_started(error: &io::Error) -> Failure {
    Failure::new(Exit::Failed, format!("cannot run rclone: {error}"))
        .hint("install rclone, and put it on the PATH")
}

fn read_lines(
    from: impl Read,
    on_line: &mut dyn FnMut(&[u8]) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let (mut reader, mut line) = (BufReader::new(from), Vec::new());
    loop {
        line.clear();
        // A longer line arrives in pieces, which are not valid JSON.
        match reader.by_ref().take(LINE_BYTES_MAX).read_until(b'\n', &mut line) {
            Ok(0) => return Ok(()),
            Ok(_) => on_line(&line)?,
            Err(error) => {
                return Err(Failure::new(Exit::Failed, format!("reading from rclone: {error}")));
            }
        }
    }
}
