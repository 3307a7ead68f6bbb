//! The rules of this project, as tests.
//!
//! Each module has a check that lists violations, a test that runs it on the project, and tests
//! that inject a violation. Run them with `cargo xtask test tests-tidy`. STYLE.md lists the rules.
//!
//! Never here: product code; tools other than cargo.
#![cfg(test)]
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "a tool that reads the project's own files and asks cargo about it"
)]

mod actions;
mod arrows;
mod body_limits;
mod cycles;
mod desktop_text;
mod features;
mod fences;
mod finding;
mod gate;
mod handlers;
mod heads;
mod install;
mod levels;
mod links;
mod lints;
mod manifests;
mod markdown;
mod metadata;
mod promises;
mod public_types;
mod shape;
mod source;
mod supply;
mod translations;
mod tree;
mod vocabulary;
mod words;
