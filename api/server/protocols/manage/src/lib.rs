//! The routes that manage files, sharing, accounts and the cluster.
//!
//! These run rarely, so the package is not optimised. Besides REST routes, it has the pages of
//! links, the MCP tools, [`socket::router`] for the node's command line, and [`metrics::router`].
//!
//! A handler parses the request, calls an operation of `api-ops`, and converts the result with
//! [`present`]. Tests are in `../router/tests`, because unit tests would compile this twice.
//!
//! Never here: layers that every request passes, Raft, the chunk store, rules about files or
//! permissions.

#![cfg_attr(
    not(feature = "openapi"),
    allow(unused_imports, dead_code, reason = "only the descriptions of routes name some types")
)]

mod access_export;
mod admin;
mod ediscovery;
pub mod link_page;
pub mod metrics;
pub mod present;
pub mod socket;
pub mod state;
pub mod unsubscribe_page;
pub mod v1;
pub mod web_manifest;

pub use admin::accounts::file as import_file;
