//! Messages of 1 MiB between two nodes on loopback, and the same by bare quinn with the same
//! settings: `cargo run --release -p node-os --example transfer`.
//!
//! Prints how many a second, as JSON; `cargo xtask bench --only quic` reads it. Both ends have
//! threads of their own, as two processes would, and the best of some rounds counts.
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    clippy::print_stdout,
    reason = "it measures the outside, from outside"
)]

mod bare;
#[path = "../../src/quic/congestion.rs"]
mod congestion;
mod ours;
/// The very settings of the transport.
#[path = "../../src/quic/settings.rs"]
#[allow(dead_code, reason = "what guards a port against strangers is not needed here")]
mod settings;
/// How many datagrams are taken at once is a setting too.
#[path = "../../src/quic/socket.rs"]
mod socket;

use std::net::SocketAddr;
use std::time::Instant;

use futures_util::future::join_all;
use tokio::runtime::Runtime;

/// That of a node: the library allocates for each datagram that comes.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Bytes of a message.
const MESSAGE: usize = 1 << 20;
/// Messages under way at one time.
const AT_ONCE: usize = 8;
const ROUNDS: usize = 8;

/// Which way the bytes go.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Way {
    Write,
    Read,
}

/// The threads of the two ends.
struct Ends {
    asks: Runtime,
    answers: Runtime,
}

fn anywhere() -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], 0))
}

/// How many of `messages` exchanges are done in a second, each started when one before has ended.
async fn rate<F: Future<Output = ()> + Send + 'static>(
    messages: usize,
    exchange: impl Fn() -> F + Clone + Send + 'static,
) -> f64 {
    let start = Instant::now();
    let workers = (0..AT_ONCE).map(|worker| {
        let exchange = exchange.clone();
        tokio::spawn(async move {
            for _ in (worker..messages).step_by(AT_ONCE) {
                exchange().await;
            }
        })
    });
    for ended in join_all(workers).await {
        ended.expect("every message arrives");
    }
    messages as f64 / start.elapsed().as_secs_f64()
}

fn main() {
    let messages = std::env::args().nth(1).map_or(Ok(250), |text| text.parse());
    let messages = messages.expect("the argument is a number of messages");
    let runtime = |name| node_os::runtime(name).expect("the machine has threads");
    let ends = Ends { asks: runtime("asks"), answers: runtime("answers") };
    let (ours, bare) = (ours::Pair::connect(&ends), bare::Pair::connect(&ends));
    let mut told = Vec::new();
    for (name, way) in [("write", Way::Write), ("read", Way::Read)] {
        let (mut best_of_ours, mut best_of_quinn) = (0.0_f64, 0.0_f64);
        for _ in 0..ROUNDS {
            best_of_quinn = best_of_quinn.max(bare.rate(&ends, way, messages));
            best_of_ours = best_of_ours.max(ours.rate(&ends, way, messages));
        }
        told.push(format!(
            "\"{name}\": {{\"ours\": {best_of_ours:.1}, \"quinn\": {best_of_quinn:.1}}}"
        ));
    }
    println!("{{{}}}", told.join(", "));
}
