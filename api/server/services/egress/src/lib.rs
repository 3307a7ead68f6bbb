//! An HTTP client for addresses that tenants supply, limited by the egress policy.
//!
//! A tenant's administrator must not be able to reach the operator's own network through a node.
//! [`EgressPolicy`] decides which addresses are allowed, and [`EgressClient`] applies it to the
//! address of every connection.
//!
//! Never here: rules about tenants or files.

mod client;
mod identity;
mod policy;
#[cfg(test)]
mod tests;
mod tls;

pub use client::{EgressClient, EgressError, RemainingBody, Request, Response};
pub use identity::ClientIdentity;
pub use policy::{EgressPolicy, Network};
pub use reqwest::{Method, StatusCode, header};
pub use tls::TrustedRoots;
pub use url::Url;
