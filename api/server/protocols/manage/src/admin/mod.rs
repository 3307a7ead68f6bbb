//! Administration that the REST routes and the private socket share, in terms of their JSON types.
//!
//! A function that takes an [`Authority`](api_ops::Authority) enforces it. A REST handler must
//! authorize its caller before it uses any other.

pub(crate) mod accounts;
pub(crate) mod backup_restores;
pub(crate) mod backup_schedule;
pub(crate) mod brand;
pub(crate) mod cluster;
pub(crate) mod cluster_layout;
pub(crate) mod deletion;
pub mod health;
pub(crate) mod lost_files;
pub(crate) mod resume;
pub(crate) mod status;
mod time_left;
pub(crate) mod transfers;
