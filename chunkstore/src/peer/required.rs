//! Calls a node that a client's write or read may be unable to do without.
//!
//! A starved node lets connections and handshakes time out, and can take very long for one request.
//! So a call is repeated until the node is known to be gone, or has replied to nothing for
//! [`SILENCE_MAX`]. Shard requests are safe to repeat.

use bytes::Bytes;
use node_base::Duration;
use node_world::{Class, NetError, Peer};

use super::SUSPECT_TIMEOUT;
use crate::store::{Inner, lock};

const SILENCE_MAX: Duration = Duration::from_secs(45);
/// The longest wait for a node that replies to other requests.
const WAIT_MAX: Duration = Duration::from_secs(180);
const ATTEMPTS_MAX: u32 = 8;

impl Inner {
    pub(super) async fn call_required(
        &self,
        peer: Peer,
        message: Vec<Bytes>,
    ) -> Result<Bytes, NetError> {
        let (started, mut limit, mut attempts) = (self.world.now(), SILENCE_MAX, 0);
        loop {
            let (net, sent_at) = (self.world.net(), self.world.now());
            let call =
                net.call_in_pieces(peer.clone(), Class::ShardForeground, message.clone(), limit);
            let error = match call.await {
                Ok(reply) => {
                    self.record_transfer(sent_at);
                    return Ok(reply);
                }
                Err(error) => error,
            };
            let now = self.world.now();
            let replied_at = lock(&self.peers.replied_at).get(&peer.node).copied();
            let is_alive = replied_at.is_some_and(|at| at > sent_at && now.since(at) < SILENCE_MAX);
            limit = if is_alive { WAIT_MAX } else { SILENCE_MAX };
            limit = limit.saturating_sub(now.since(started));
            attempts += 1;
            if attempts == ATTEMPTS_MAX
                || limit.is_zero()
                || !may_be_slow(&error, now.since(sent_at))
            {
                return Err(error);
            }
        }
    }
}

/// Whether a node that runs can cause this error after this time. The address of a process that has
/// ended refuses a connection at once.
fn may_be_slow(error: &NetError, took: Duration) -> bool {
    match error {
        NetError::Elapsed | NetError::Broken(_) => true,
        NetError::Unreachable(_) => took >= SUSPECT_TIMEOUT,
        NetError::TooLarge { .. } | NetError::Refused(_) | NetError::Removed => false,
    }
}

#[cfg(test)]
mod tests {
    use node_base::Duration;
    use node_world::NetError;

    use super::may_be_slow;

    #[test]
    fn a_handshake_that_timed_out_is_repeated_and_a_refused_one_is_not() {
        let error = NetError::Unreachable(String::new());
        assert!(may_be_slow(&error, Duration::from_secs(10)));
        assert!(!may_be_slow(&error, Duration::from_millis(1)));
    }
}
