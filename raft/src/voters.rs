//! Who votes, and who is enough of them.

use std::collections::BTreeSet;
use std::fmt;

use node_base::NodeId;

use crate::types::Members;

/// The nodes that vote: one set, or two while they change. Most of each set have to agree (joint
/// consensus; Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm", section
/// 6), so a cluster on its way from one voter to seven cannot do without the first.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Voters(Vec<BTreeSet<NodeId>>);

impl Voters {
    pub(crate) fn of(members: &Members) -> Self {
        let sets = members.get_joint_config().iter();
        Self(sets.map(|set| set.iter().copied().map(NodeId).collect()).collect())
    }

    /// The older first; none on a node that is no member yet.
    pub fn sets(&self) -> &[BTreeSet<NodeId>] {
        &self.0
    }

    /// Everyone who has a say, in order.
    pub fn all(&self) -> Vec<NodeId> {
        self.0.iter().flatten().copied().collect::<BTreeSet<_>>().into_iter().collect()
    }

    pub fn contains(&self, node: NodeId) -> bool {
        self.0.iter().any(|set| set.contains(&node))
    }

    /// Whether those who voted before still have a say.
    pub const fn is_changing(&self) -> bool {
        self.0.len() > 1
    }

    /// Whether the nodes that are there can agree without the others.
    pub fn is_quorum(&self, is_there: impl Fn(NodeId) -> bool) -> bool {
        let most = |set: &BTreeSet<NodeId>| {
            set.iter().filter(|node| is_there(**node)).count() * 2 > set.len()
        };
        !self.0.is_empty() && self.0.iter().all(most)
    }
}

/// `1, 2, 3`; while they change, `1 before, and 1, 2, 3 next: a majority of each is needed`.
impl fmt::Display for Voters {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = |set: &BTreeSet<NodeId>| {
            set.iter().map(NodeId::to_string).collect::<Vec<_>>().join(", ")
        };
        let sets: Vec<String> = self.0.iter().map(names).collect();
        f.write_str(&sets.join(" before, and "))?;
        f.write_str(if self.is_changing() { " next: a majority of each is needed" } else { "" })
    }
}

#[cfg(test)]
mod tests {
    use node_base::NodeId;

    use super::Voters;

    fn voters(sets: &[&[u64]]) -> Voters {
        Voters(sets.iter().map(|set| set.iter().copied().map(NodeId).collect()).collect())
    }

    #[test]
    fn most_of_each_set_are_a_quorum_and_most_of_all_need_not_be() {
        let is_quorum =
            |sets: &[&[u64]], there: &[u64]| voters(sets).is_quorum(|node| there.contains(&node.0));
        assert!(is_quorum(&[&[1, 2, 3]], &[2, 3]));
        assert!(!is_quorum(&[&[1, 2, 3]], &[3, 4, 5]));
        assert!(!is_quorum(&[&[1, 2]], &[1]));
        assert!(!is_quorum(&[&[1], &[1, 2, 3, 4, 5]], &[2, 3, 4, 5]));
        assert!(is_quorum(&[&[1, 2, 3], &[1, 2, 4]], &[1, 2]));
        assert!(!is_quorum(&[], &[1]));
    }

    #[test]
    fn a_change_is_told() {
        assert_eq!(voters(&[&[1, 2, 3]]).to_string(), "1, 2, 3");
        assert_eq!(
            voters(&[&[1], &[1, 2, 3]]).to_string(),
            "1 before, and 1, 2, 3 next: a majority of each is needed"
        );
    }
}
