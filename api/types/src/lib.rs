//! The public API contract, by version: the types of requests, responses and errors.
//!
//! Servers and clients communicate only through these types. Ids are strings here; code that needs
//! a typed id parses it. Field names never change. A response may gain optional fields, so readers
//! ignore unknown fields, but they reject an unknown value of an enum.
//!
//! Never here: axum, anything of the server, a rule about files.

pub mod patch;
pub mod text;
pub mod v1;

pub use patch::Patch;
pub use text::{Hash, Time};
