//! How far a long command is, for somebody at a terminal.

use std::io::{IsTerminal, Write};

use node_base::Duration;
use node_world::{Instant, World};

use crate::output::size;

/// Nothing is shown before, and no more often than.
const QUIET: Duration = Duration::from_secs(1);
const EVERY: Duration = Duration::from_millis(200);

/// The interval between lines for a log.
const LOG_EVERY: Duration = Duration::from_secs(10);

/// One line on standard error that is written over; nothing where that is no terminal.
pub(crate) struct Progress {
    world: World,
    what: &'static str,
    all: u64,
    say: fn(u64) -> String,
    started: Instant,
    shown: Option<Instant>,
    is_seen: bool,
    logged: Instant,
}

impl Progress {
    /// Of so many bytes.
    pub(crate) fn new(world: &World, what: &'static str, all: u64) -> Self {
        let is_seen = std::io::stderr().is_terminal();
        let started = world.now();
        Self {
            world: world.clone(),
            what,
            all,
            say: size,
            started,
            shown: None,
            is_seen,
            logged: started,
        }
    }

    /// Of so many things.
    pub(crate) fn counting(world: &World, what: &'static str, all: u64) -> Self {
        let mut progress = Self::new(world, what, all);
        progress.say = |count| count.to_string();
        progress
    }

    /// Returns the time since the start, if the line is due for an update.
    fn tick(&mut self) -> Option<Duration> {
        let now = self.world.now();
        let passed = now.since(self.started);
        let is_due = self.shown.is_none_or(|at| now.since(at) >= EVERY) && passed >= QUIET;
        if !self.is_seen || !is_due {
            return None;
        }
        self.shown = Some(now);
        Some(passed)
    }

    /// Shows how much is done when the total is unknown.
    pub(crate) fn show_so_far(&mut self, done: u64) {
        if self.tick().is_some() {
            self.write(&format!("\r\x1b[K{} {}", self.what, (self.say)(done)));
        }
    }

    /// Says that so much is done.
    pub(crate) fn show(&mut self, done: u64) {
        if let Some(passed) = self.tick() {
            self.write(&format!("\r\x1b[K{}", self.line(done, passed)));
        }
    }

    fn line(&self, done: u64, passed: Duration) -> String {
        let millis = u64::try_from(passed.as_millis()).unwrap_or(u64::MAX).max(1);
        let rate = done.saturating_mul(1_000) / millis;
        // While nothing moves nobody knows.
        let left = u128::from(self.all.saturating_sub(done)) * u128::from(millis) / 1_000;
        let left = left.checked_div(done.into());
        let left = left.map(|seconds| format!(", {seconds} s left")).unwrap_or_default();
        let (done, all, rate) = ((self.say)(done), (self.say)(self.all), (self.say)(rate));
        format!("{} {done} of {all}, {rate}/s{left}", self.what)
    }

    /// Says that so much is done, where it turns out only on the way how much there is.
    pub(crate) fn show_of(&mut self, done: u64, all: u64) {
        self.all = all;
        self.show(done);
    }

    /// Says that so much is left, of the most that ever was. Also prints without a terminal.
    pub(crate) fn show_left(&mut self, left: u64) {
        let all = self.all.max(left);
        self.show_of(all - left, all);
        let now = self.world.now();
        if !self.is_seen && all > 0 && now.since(self.logged) >= LOG_EVERY {
            self.logged = now;
            self.write(&format!("{}\n", self.line(all - left, now.since(self.started))));
        }
    }

    /// Says something on a line that stays, also where there is no terminal.
    pub(crate) fn remark(&mut self, text: &str) {
        self.end();
        self.write(&format!("{text}\n"));
    }

    /// Clears the line.
    pub(crate) fn end(&mut self) {
        if self.shown.take().is_some() {
            self.write("\r\x1b[K");
        }
    }

    fn write(&self, text: &str) {
        // Nobody is there to hear that the terminal went away.
        let mut out = std::io::stderr().lock();
        let _ = out.write_all(text.as_bytes()).and_then(|()| out.flush());
    }
}

/// What is said next, an error too, has a line of its own.
impl Drop for Progress {
    fn drop(&mut self) {
        self.end();
    }
}
