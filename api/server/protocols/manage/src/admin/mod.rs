//! The reports and longer procedures behind the administrative routes, in terms of JSON types.
//!
//! A function that takes an [`Authority`](api_ops::Authority) enforces it. A REST handler must
//! authorize its caller before it uses any other.

pub(crate) mod accounts;
pub(crate) mod backup_restores;
pub(crate) mod cluster;
pub(crate) mod cluster_layout;
pub mod health;
pub(crate) mod lost_files;
pub(crate) mod status;
mod time_left;
