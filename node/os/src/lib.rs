//! The real outside: the machine's clock, entropy, files, sockets and threads, and gRPC and QUIC to
//! other nodes.
//!
//! Binaries build a [`RealWorld`] and hand the [`World`](node_world::World) in it to whatever runs.
//! A node's parts touch the machine through it alone. Binaries have a few calls of their own, each
//! marked with its reason.
//!
//! Never here: users, files of a share, chunks, any rule.

#[cfg(unix)]
mod arrivals;
mod cause;
#[cfg(windows)]
mod client_only;
mod clock;
#[cfg(unix)]
mod clock_skew;
#[cfg(unix)]
mod disk;
mod fetch;
#[cfg(unix)]
mod grpc;
mod huge_pages;
mod listen;
#[cfg(unix)]
mod net;
#[cfg(windows)]
mod positional;
#[cfg(unix)]
mod quic;
mod runtime;
#[cfg(unix)]
mod sought;
mod task;
#[cfg(unix)]
mod tls;
pub mod uncached;
mod warm;
#[cfg(unix)]
mod world;

#[cfg(windows)]
pub use client_only::RealWorld;
#[cfg(unix)]
pub use clock_skew::{ClockSkew, PeerClocks};
pub use listen::{Bound, ListenError, Listener, bind, is_taken, listen, pause};
pub use runtime::{idle_blocking_threads, runtime};
#[cfg(unix)]
pub use sought::{Sought, sought};
#[cfg(unix)]
pub use world::RealWorld;
