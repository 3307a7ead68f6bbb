//! Authenticates requests, and serves sign-in, browser sessions and SCIM.
//!
//! Never here: file operations, the REST routes.

pub mod auth;
pub mod basic;
pub mod caller;
pub mod config;
pub mod issuer;
pub mod linking;
pub mod mcp;
mod narrowed;
pub mod oidc;
pub mod scim;
mod sealed_text;
pub mod session;
pub mod sign_in_audit;
pub mod state;
pub mod token;
