//! The node's write lease, which protects uncommitted chunks from garbage collection.
//!
//! Each stored copy of a chunk has a unique generation: the lease's id and a counter. An upload
//! holds a [`Ticket`] until its commit has a result. The node periodically opens a new lease, and
//! closes the old one only after its last ticket is dropped. Copies of a closed lease that were
//! never committed are then orphans, and are deleted.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use node_base::plant::{self, Bug};
use node_base::{Generation, UserId};
use tokio::sync::watch;

#[derive(Debug)]
struct OpenLease {
    writer: u64,
    issued: AtomicU64,
}

/// The lease that new requests write under.
#[derive(Debug)]
pub struct Lease(watch::Sender<Arc<OpenLease>>);

/// The right to write under one lease, for one request.
#[derive(Debug, Clone)]
pub struct Ticket(Arc<OpenLease>, Option<UserId>);

impl Lease {
    /// `writer` is the id that the state machine assigned to the lease.
    pub fn new(writer: u64) -> Self {
        Self(watch::Sender::new(Arc::new(OpenLease { writer, issued: AtomicU64::new(0) })))
    }

    pub fn writer(&self) -> u64 {
        self.0.borrow().writer
    }

    pub fn ticket(&self) -> Ticket {
        Ticket(Arc::clone(&self.0.borrow()), None)
    }

    /// A ticket whose writes count towards this user's share of a busy node.
    pub(crate) fn ticket_for(&self, user: UserId) -> Ticket {
        Ticket(Arc::clone(&self.0.borrow()), Some(user))
    }

    /// Switches to a new lease. The old one may be closed once it is [idle](RetiredLease::is_idle).
    pub fn replace(&self, writer: u64) -> RetiredLease {
        RetiredLease(self.0.send_replace(Arc::new(OpenLease { writer, issued: AtomicU64::new(0) })))
    }
}

/// A lease that no new request writes under.
#[derive(Debug)]
pub struct RetiredLease(Arc<OpenLease>);

impl RetiredLease {
    pub fn writer(&self) -> u64 {
        self.0.writer
    }

    /// Whether its last ticket is gone.
    pub fn is_idle(&self) -> bool {
        Arc::strong_count(&self.0) == 1
    }
}

impl Ticket {
    pub(crate) fn user(&self) -> Option<UserId> {
        self.1
    }

    /// Returns an unused generation, or `None` if the lease has no more.
    pub fn next(&self) -> Option<Generation> {
        let step = u64::from(!plant::on(Bug::ReuseGeneration));
        Generation::new(self.0.writer, self.0.issued.fetch_add(step, Ordering::Relaxed))
    }
}

#[cfg(test)]
mod tests {
    use super::Lease;

    #[test]
    fn a_retired_lease_is_idle_when_its_last_ticket_is_gone() {
        let lease = Lease::new(7);
        let ticket = lease.ticket();
        let (first, second) = (ticket.next(), ticket.next());
        assert!(first < second && first.is_some());
        let retired = lease.replace(9);
        assert!(!retired.is_idle());
        assert_eq!(lease.ticket().next().map(|generation| generation.writer()), Some(9));
        drop(ticket);
        assert!(retired.is_idle());
        assert_eq!((retired.writer(), lease.writer()), (7, 9));
    }
}
