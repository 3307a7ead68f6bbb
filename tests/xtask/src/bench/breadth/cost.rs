//! Measures the CPU time that a piece of work costs a server and its clients.

use std::fmt;
use std::process::Command;
use std::time::{Duration, Instant};

use crate::bench::process::{ended_children_seconds, family_seconds};
use crate::failure::Failure;
use crate::project::output;

/// A server is idle when it uses less than a tenth of a core for this long.
const IDLE_WINDOW: Duration = Duration::from_millis(200);
const IDLE_TIMEOUT: Duration = Duration::from_secs(120);

/// In CPU seconds.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Cost {
    pub(super) server: f64,
    pub(super) client: f64,
}

impl Cost {
    pub(super) const UNKNOWN: Self = Self { server: f64::NAN, client: f64::NAN };

    pub(super) fn total(self) -> f64 {
        self.server + self.client
    }
}

impl fmt::Display for Cost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&format!("{:.2}+{:.2}", self.server, self.client))
    }
}

/// Runs `work`. The server's share lasts until it is idle again, and includes its child processes.
/// The client's share is that of the programs which `work` runs, without this one.
pub(super) fn measure<T>(
    server: Option<u32>,
    work: impl FnOnce() -> Result<T, Failure>,
) -> Result<(T, Cost), Failure> {
    let server_seconds = || server.map_or(Ok(0.0), seconds_when_idle);
    let before = Cost { server: server_seconds()?, client: ended_children_seconds()? };
    let result = work()?;
    let client = ended_children_seconds()? - before.client;
    Ok((result, Cost { server: server_seconds()? - before.server, client }))
}

/// Runs a program that needs no server, and returns its output.
pub(super) fn of_program(command: &mut Command) -> Result<(String, Cost), Failure> {
    measure(None, || output(command))
}

fn seconds_when_idle(server: u32) -> Result<f64, Failure> {
    let (start, mut seconds) = (Instant::now(), family_seconds(server)?);
    while start.elapsed() < IDLE_TIMEOUT {
        std::thread::sleep(IDLE_WINDOW);
        let before = std::mem::replace(&mut seconds, family_seconds(server)?);
        if seconds - before < IDLE_WINDOW.as_secs_f64() / 10.0 {
            return Ok(seconds);
        }
    }
    let got = format!("still busy after {} s", IDLE_TIMEOUT.as_secs());
    Err(Failure::Output { from: "the server".to_owned(), wanted: "an end of its work", got })
}
