//! One command of a run, and what its result depends on.

use std::path::PathBuf;
use std::process::Command;

use super::output::Format;

/// The values are those of `nice`.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Priority {
    Normal = 0,
    /// For tests with real timeouts. A node's search workers lower their own priority to 19, and
    /// busy tests at normal priority would starve them.
    Foreground = 14,
    /// For work whose result does not depend on real time.
    Background = 19,
}

/// Selects project files by their path below the root.
pub(super) type FileFilter = Box<dyn Fn(&str) -> bool + Send>;

pub(super) struct Inputs {
    pub(super) executables: Vec<PathBuf>,
    pub(super) files: FileFilter,
}

pub(super) struct Suite {
    pub(super) name: String,
    pub(super) command: Command,
    pub(super) priority: Priority,
    pub(super) format: Format,
    /// A suite without these always runs.
    pub(super) inputs: Option<Inputs>,
}

impl Suite {
    pub(super) fn new(name: &str, command: Command, priority: Priority) -> Self {
        Self { name: name.to_owned(), command, priority, format: Format::Text, inputs: None }
    }

    pub(super) fn with_format(self, format: Format) -> Self {
        Self { format, ..self }
    }

    pub(super) fn with_inputs(
        self,
        executables: Vec<PathBuf>,
        files: impl Fn(&str) -> bool + Send + 'static,
    ) -> Self {
        Self { inputs: Some(Inputs { executables, files: Box::new(files) }), ..self }
    }
}
