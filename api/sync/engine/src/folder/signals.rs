//! What interrupts a running folder: its owner's requests, and the end of a system sleep.

use std::pin::pin;
use std::sync::Arc;

use node_base::{Duration, Timestamp};
use node_world::{Instant, World};
use tokio::sync::{Notify, mpsc, oneshot};

use crate::failure::Failure;
use crate::folder::actions::Action;
use crate::reconcile::arrivals::siblings;
use crate::state::ledger::Ledger;

/// Beyond this many waiting requests, their senders wait.
const REQUESTS_MAX: usize = 16;
/// How often the clocks are read, during a round and between rounds.
const TICK_BUSY: Duration = Duration::from_millis(500);
const TICK_IDLE: Duration = Duration::from_secs(2);
/// A larger jump of a clock counts as a sleep.
const JUMP_MAX: Duration = Duration::from_secs(20);

pub(super) type Reply = oneshot::Sender<Result<(), Failure>>;

pub(super) enum Signal {
    Stop,
    /// Retry everything now, with new connections.
    Wake,
    /// Close the state, which another folder's round needs.
    Lend,
    Act(Action, Reply),
}

/// The sending side of an [`Inbox`]. Dropping all clones stops the folder.
#[derive(Clone)]
pub struct Controls {
    pub(super) requests: mpsc::Sender<Signal>,
    /// Unlike a request, this lets a running round finish.
    pub(super) wake: Arc<Notify>,
}

pub struct Inbox {
    requests: mpsc::Receiver<Signal>,
    /// That of the open state.
    pub(super) ledger: Option<Ledger>,
    wake: Arc<Notify>,
}

pub fn channel() -> (Controls, Inbox) {
    let ((sender, requests), wake) = (mpsc::channel(REQUESTS_MAX), Arc::<Notify>::default());
    (Controls { requests: sender, wake: Arc::clone(&wake) }, Inbox { requests, wake, ledger: None })
}

impl Inbox {
    /// Waits for a future, unless a signal comes first.
    pub(super) async fn wait<F: Future>(
        &mut self,
        world: &World,
        future: F,
    ) -> Result<F::Output, Signal> {
        self.race(world, Box::pin(future), true, || ()).await
    }

    /// The same for a round, with regular calls of `on_tick`.
    pub(super) async fn work<F: Future>(
        &mut self,
        world: &World,
        round: F,
        on_tick: impl FnMut(),
    ) -> Result<F::Output, Signal> {
        self.race(world, round, false, on_tick).await
    }

    async fn race<F: Future>(
        &mut self,
        world: &World,
        future: F,
        is_idle: bool,
        mut on_tick: impl FnMut(),
    ) -> Result<F::Output, Signal> {
        let (mut future, mut before) = (pin!(future), (world.now(), world.wall()));
        loop {
            if self.ledger.take_if(|it| siblings::is_wanted(it)).is_some() {
                return Err(Signal::Lend);
            }
            tokio::select! {
                biased;
                request = self.requests.recv() => return Err(request.unwrap_or(Signal::Stop)),
                () = self.wake.notified(), if is_idle => return Err(Signal::Wake),
                () = world.sleep(if is_idle { TICK_IDLE } else { TICK_BUSY }) => on_tick(),
                output = &mut future => return Ok(output),
            }

            let now = (world.now(), world.wall());
            if has_slept(std::mem::replace(&mut before, now), now, is_idle) {
                return Err(Signal::Wake);
            }
        }
    }
}

/// Where the monotonic clock stops during sleep, the wall clock runs ahead of it. Elsewhere the
/// tick is late, but a busy round can cause that too.
fn has_slept(before: (Instant, Timestamp), now: (Instant, Timestamp), is_idle: bool) -> bool {
    let elapsed = now.0.since(before.0);
    now.1 > before.1.after(elapsed + JUMP_MAX) || (is_idle && elapsed > JUMP_MAX)
}

#[cfg(test)]
mod tests {
    use super::{Duration, Instant, Timestamp, has_slept};

    #[test]
    fn a_sleep_is_noticed_by_either_clock_and_a_slow_round_is_none() {
        let at = |monotonic, wall: i64| {
            let now = Instant::default().after(Duration::from_secs(monotonic));
            (now, Timestamp::from_millis((10_000 + wall) * 1_000))
        };
        for (monotonic, wall, idle, busy) in [
            (2, 2, false, false),
            (2, 3_600, true, true),
            (3_600, 3_600, true, false),
            (2, -3_600, false, false),
        ] {
            let found = [true, false].map(|it| has_slept(at(0, 0), at(monotonic, wall), it));
            assert_eq!(found, [idle, busy], "{monotonic} s and {wall} s");
        }
    }
}
