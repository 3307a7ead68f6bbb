//! The router that joins the REST routes with the other protocols and the web app.
//!
//! [`router::router`] is everything that the public listener serves; the simulator calls it without
//! a socket. Generic code is optimised as the package that instantiates it, so the layers that
//! every request passes are added here and not in `api-manage`.
//!
//! Never here: REST handlers, Raft, the chunk store, cluster transports.

pub mod router;
mod web;

pub use api_manage::state::{ApiState, Parts};
pub use api_manage::{metrics, present, socket};
pub use router::{router, router_with_app};
pub use web::WebApp;
