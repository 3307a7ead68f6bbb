//! The command line: arguments, commands and output.

pub(crate) mod args;
pub(crate) mod commands;
pub(crate) mod output;
pub(crate) mod place;
pub(crate) mod session;
pub(crate) mod sync_args;
