//! Imports people, files and sharing from another system, through the public API.
//!
//! A manifest describes the source. One pass makes ScaiDrive match it, and a journal records what
//! that pass wrote, so that a later one can tell changes at the source from work in ScaiDrive.
//!
//! Never here: server code, a write to the source, output to a terminal.

mod access;
mod aliases;
pub mod content;
mod disk;
pub mod export;
mod extras;
pub mod file_server;
pub mod findings;
mod intake;
pub mod journal;
pub mod manifest;
pub mod nextcloud;
mod pass;
mod people;
mod report;
mod run;
mod session;
mod tree;

pub use crate::pass::{Listed, Options, Pass, Records};
pub use crate::run::run;
pub use crate::session::Summary;
