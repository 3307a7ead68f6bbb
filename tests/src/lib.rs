//! The harness of the black-box tests, which use real processes and sockets.
//!
//! [`Server`] is a running `scaidrived` with a data directory of its own; [`Client`] is `scaidrive`
//! signed in to it. The test programs are `tests/tests/main.rs` and `tests/tests/sync`.
//!
//! Never here: any package of the server.

#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    clippy::print_stderr,
    reason = "black-box tests handle the machine's files, clocks and processes themselves"
)]

mod api;
mod bench;
mod clamd;
mod client;
mod device;
mod figure;
mod link;
pub mod openapi;
mod ports;
mod proxy;
mod recording;
pub mod retrieval;
mod server;
pub mod smtp;
pub mod tree;

pub use api::{Api, Sent, root_children};
pub use bench::{Bench, Member, TIMEOUT, wait};
pub use clamd::{Clamd, wait_until_scanned};
pub use client::{Client, Ran, Running};
pub use device::{Device, SyncNode, wait_until_resolved};
pub use figure::{is_benchmark, report_figure};
pub use ports::free_port;
pub use proxy::{Hold, Proxy};
pub use recording::{Recording, sign_in};
pub use server::{Server, Start, binaries, binary};
