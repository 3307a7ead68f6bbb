//! A node whose log has gone back.
//!
//! A virtual machine that is put back to an older state, or a copy of a data directory that is
//! started in its place, lacks entries that the node had acknowledged. Its votes and its part in
//! majorities count no more, and a leader's core (openraft 0.9.25) would end over it. So a leader
//! keeps in mind what each node acknowledged to it. Who lacks some of that is told so, ends, and
//! says what to do.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use node_base::NodeId;

use crate::group::Group;
use crate::types::{LogId, Vote};
use crate::wire::ConsensusReply;

const OLDER: &str = "its data directory is an older copy that lacks entries this node \
                     acknowledged; remove the node, then join it again with an empty directory";

/// A leadership, and the last entry that was acknowledged to it.
type Latest = (Vote, Option<LogId>);

/// Up to where each node has acknowledged the log, to the latest leadership that it did so to.
#[derive(Clone, Default)]
pub(crate) struct Acknowledged(Arc<Mutex<BTreeMap<NodeId, Latest>>>);

impl Acknowledged {
    pub(crate) fn note(&self, node: NodeId, leadership: Vote, upto: Option<LogId>) {
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let latest = known.entry(node).or_insert((leadership, upto));
        if (leadership, upto) > *latest {
            *latest = (leadership, upto);
        }
    }

    /// Whether any node has acknowledged that entry to this leadership.
    pub(crate) fn any_has(&self, leadership: Vote, entry: Option<LogId>) -> bool {
        let known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        entry.is_some() && known.values().any(|(vote, upto)| *vote == leadership && *upto >= entry)
    }

    /// Whether it has acknowledged that entry to this leadership.
    pub(crate) fn has(&self, node: NodeId, leadership: Vote, entry: Option<LogId>) -> bool {
        let known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let latest = known.get(&node).filter(|(vote, _)| *vote == leadership);
        entry.is_some() && latest.is_some_and(|(_, upto)| *upto >= entry)
    }
}

impl Group {
    /// Ends this node where it lacks an entry that it has acknowledged to whoever leads now.
    pub(crate) fn vouch_for(&self, leadership: Vote, entry: LogId) -> ConsensusReply {
        let end = self.log.end();
        match end.vote.filter(|vote| *vote > leadership) {
            Some(vote) => ConsensusReply::HigherVote(vote.into()),
            None if end.last >= Some(entry) => ConsensusReply::Appended,
            None => {
                self.broken.send_replace(Some(OLDER.to_owned()));
                ConsensusReply::Conflict
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use node_base::NodeId;
    use openraft::CommittedLeaderId;

    use super::Acknowledged;
    use crate::types::{LogId, Vote};

    #[test]
    fn what_was_acknowledged_to_an_earlier_leadership_may_be_replaced() {
        let known = Acknowledged::default();
        let (node, first, second) =
            (NodeId(2), Vote::new_committed(1, 1), Vote::new_committed(3, 1));
        let entry = |term, index| Some(LogId::new(CommittedLeaderId::new(term, 1), index));
        known.note(node, first, entry(1, 8));
        known.note(node, first, entry(1, 5));
        let has = |leadership, entry| known.has(node, leadership, entry);
        assert!(has(first, entry(1, 8)) && !has(first, entry(1, 9)) && !has(first, None));
        known.note(node, second, entry(1, 4));
        known.note(node, first, entry(1, 9));
        assert!(has(second, entry(1, 4)) && !has(second, entry(1, 5)) && !has(first, entry(1, 4)));
        assert!(!known.has(NodeId(3), second, entry(1, 4)));
        assert!(known.any_has(second, entry(1, 4)) && !known.any_has(second, entry(1, 5)));
        assert!(!known.any_has(first, entry(1, 4)) && !known.any_has(second, None));
    }
}
