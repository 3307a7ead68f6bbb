//! The public API contract, by version: the types of requests, responses and errors.
//!
//! Servers and clients communicate only through these types. Ids are strings here; code that needs
//! a typed id parses it. Field names never change. A response may gain optional fields, so readers
//! ignore unknown fields, and most of its enum fields accept unknown values. The rules are in
//! `deploy/manual/develop/api-compatibility.md`.
//!
//! Never here: axum, anything of the server, a rule about files.

mod defaults;
pub mod patch;
pub mod text;
mod unknown;
pub mod v1;

pub use patch::Patch;
pub use text::{Hash, Time};
