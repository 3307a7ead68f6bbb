//! The real outside: the machine's clock, entropy, files, sockets and threads, and gRPC and QUIC to
//! other nodes.
//!
//! Binaries build a [`RealWorld`] and hand the [`World`](node_world::World) in it to whatever runs.
//! A node's parts touch the machine through it alone. Binaries have a few calls of their own, each
//! marked with its reason.
//!
//! Never here: users, files of a share, chunks, any rule.

mod arrivals;
mod cause;
mod clock;
mod disk;
mod fetch;
mod grpc;
mod listen;
mod net;
mod quic;
mod runtime;
mod sought;
mod task;
mod tls;
pub mod uncached;
mod world;

pub use listen::{Bound, ListenError, Listener, bind, is_taken, listen, pause};
pub use runtime::runtime;
pub use sought::{Sought, sought};
pub use world::RealWorld;
