//! The REST routes that transfer, list, sync and search files.
//!
//! This package is optimised, which makes each handler several times as slow to compile. A route
//! belongs here only if clients call it at a high rate, or if its handler processes content.
//!
//! Never here: routes that run rarely, Raft, the chunk store, rules about files or permissions.

#![cfg_attr(
    not(feature = "openapi"),
    allow(unused_imports, dead_code, reason = "only the descriptions of routes name some types")
)]

pub mod audit_export;
pub mod external;
pub mod present;
pub mod state;
pub mod v1;
