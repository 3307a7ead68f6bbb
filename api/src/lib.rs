//! The REST routes, and the router that joins them with the other protocols.
//!
//! [`router::router`] is everything that the public listener serves; the simulator calls it without
//! a socket. [`socket::router`] serves the node's own command line, and [`metrics::router`] serves
//! Prometheus.
//!
//! A handler takes, asks and answers: the shapes are those of `api-types`, the asking is
//! `api-ops`'s, and [`present`] turns rows into shapes. A route is its specification: handler,
//! path, parameters and documentation are registered together, and `deploy/openapi.json` is what
//! comes of that.
//!
//! Never here: Raft, the chunk store, a transport of the cluster; rules about files, names, quotas
//! or permissions.

mod access_export;
mod admin;
mod audit_export;
mod ediscovery;
mod external;
#[cfg(test)]
mod fixture;
mod link_page;
pub mod metrics;
pub mod openapi;
pub mod present;
pub mod router;
pub mod socket;
pub mod state;
#[cfg(test)]
mod tests;
mod unsubscribe_page;
pub mod v1;
mod web;

pub use router::{router, router_with_app};
pub use state::{ApiState, Parts};
pub use web::WebApp;
