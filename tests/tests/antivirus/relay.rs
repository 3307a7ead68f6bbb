//! A TCP relay in front of `clamd` that holds chosen files in the middle of their scan.

use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;

/// A stream stops at this text, until the relay opens or `clamd` closes the connection.
pub(super) const HOLD: &str = "HOLD-THIS-SCAN";

#[derive(Default)]
struct State {
    is_open: AtomicBool,
    is_dropped: AtomicBool,
    held: AtomicUsize,
}

pub(super) struct Relay {
    pub(super) address: String,
    state: Arc<State>,
}

impl Relay {
    pub(super) fn start(clamd: String) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let address = listener.local_addr().expect("it is bound").to_string();
        let state = Arc::new(State::default());
        let relay = Self { address, state: Arc::clone(&state) };
        thread::spawn(move || {
            let is_running = |_: &TcpStream| !state.is_dropped.load(Ordering::Relaxed);
            for node in listener.incoming().flatten().take_while(is_running) {
                let (state, clamd) = (Arc::clone(&state), clamd.clone());
                thread::spawn(move || forward(&node, &TcpStream::connect(clamd)?, &state));
            }
        });
        relay
    }

    /// Returns how many streams it has held so far.
    pub(super) fn held(&self) -> usize {
        self.state.held.load(Ordering::Relaxed)
    }

    /// Lets all streams pass, also those that are held now.
    pub(super) fn open(&self) {
        self.state.is_open.store(true, Ordering::Relaxed);
    }
}

impl Drop for Relay {
    fn drop(&mut self) {
        self.open();
        self.state.is_dropped.store(true, Ordering::Relaxed);
        // Wakes the listener.
        let _ = TcpStream::connect(&self.address);
    }
}

fn forward(mut node: &TcpStream, mut clamd: &TcpStream, state: &State) -> io::Result<()> {
    let has_ended = AtomicBool::new(false);
    let is_free = || state.is_open.load(Ordering::Relaxed) || has_ended.load(Ordering::Relaxed);
    clamd.set_nodelay(true)?;
    thread::scope(|scope| {
        let (mut replies, mut back, has_ended) = (clamd, node, &has_ended);
        scope.spawn(move || {
            let _ = io::copy(&mut replies, &mut back);
            has_ended.store(true, Ordering::Relaxed);
            let _ = back.shutdown(Shutdown::Both);
        });
        let mut buffer = vec![0; 1 << 16];
        while let Ok(length @ 1..) = node.read(&mut buffer) {
            let bytes = &buffer[..length];
            let found = bytes.windows(HOLD.len()).position(|part| part == HOLD.as_bytes());
            let (before, rest) = bytes.split_at(found.unwrap_or(length));
            let sent = clamd.write_all(before);
            if found.is_some() && !is_free() {
                state.held.fetch_add(1, Ordering::Relaxed);
                while !is_free() {
                    thread::sleep(std::time::Duration::from_millis(20));
                }
            }
            if sent.and_then(|()| clamd.write_all(rest)).is_err() {
                break;
            }
        }
        clamd.shutdown(Shutdown::Both)
    })
}
