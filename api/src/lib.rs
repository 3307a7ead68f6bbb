//! Speaks HTTP: turns requests into operations, and what came of them into answers.
//!
//! [`router::router`] is the whole surface: the API under `/api/v1`, the built-in issuer under
//! `/oidc`, and the files of the web app. [`serve::serve`] puts it on a socket; the
//! simulator calls it without one. [`socket::router`] is what the node's own command line talks to,
//! and [`metrics::router`] what a Prometheus reads.
//!
//! A handler takes, asks and answers: the shapes are those of `api-types`, the asking is
//! `api-ops`'s, and [`present`] turns rows into shapes. A route is its specification: handler,
//! path, parameters and documentation are registered together, and `deploy/openapi.json` is what
//! comes of that.
//!
//! Never here: Raft, the chunk store, a transport of the cluster; rules about files, names, quotas
//! or permissions.

pub mod answer;
mod archive;
mod audit_export;
pub mod auth;
mod compression;
mod cors;
mod dav;
mod decompress;
mod ediscovery;
pub mod error;
mod external;
pub mod extract;
#[cfg(test)]
mod fixture;
mod form;
pub mod issuer;
mod json;
pub mod layer;
mod limits;
mod link_page;
pub mod metrics;
pub mod openapi;
mod page;
pub mod present;
mod preview;
pub mod proxy;
pub mod repeat;
pub mod router;
mod scim;
pub mod serve;
mod session;
mod sign_in_audit;
pub mod socket;
pub mod state;
#[cfg(test)]
mod tests;
pub mod v1;
mod web;
pub mod wopi;

pub use auth::{Authenticator, IdentitySettings, IssuerSettings, IssuerSettingsError};
pub use cors::CorsOrigins;
pub use error::ApiError;
pub use issuer::OwnIssuer;
pub use metrics::Metrics;
pub use router::{router, router_with_app};
pub use serve::{ServeSettings, serve};
pub use state::{ApiState, Parts};
pub use web::WebApp;
