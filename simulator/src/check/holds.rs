//! Legal holds: no held version is ever lost.
//!
//! Nothing brings a version back, so it is enough to look at the end of a run.

use raft_meta::table::item::ItemId;

use super::Violation;
use super::facts::Facts;
use crate::history::HeldVersion;

const PROMISE: &str = "no version under a legal hold is lost";
const PROMISED_IN: &str = "deploy/manual/admin/legal-holds.md";

pub(super) fn check(held: &[HeldVersion], facts: &Facts) -> Vec<Violation> {
    let is_lost = |held: &&HeldVersion| {
        !facts.file_versions.contains(&(held.file, held.version))
            || facts.standing(ItemId::File(held.file)).is_none()
    };
    let violation = |HeldVersion { file, version }: &HeldVersion| Violation {
        promise: PROMISE,
        promised_in: PROMISED_IN,
        what: format!("{version} of {file} was permanently deleted"),
        touching: vec![file.to_string(), version.to_string()],
    };
    held.iter().filter(is_lost).map(violation).collect()
}

#[cfg(test)]
mod tests {
    use node_base::{FileId, ShareId, VersionId};
    use raft_meta::table::item::ItemId;

    use super::check;
    use crate::check::facts::{Fact, Facts, Standing};
    use crate::history::HeldVersion;

    #[test]
    fn a_pruned_version_and_a_purged_file_are_found() {
        let (file, version) = (FileId::from(1), VersionId::from(2));
        let violations = |state, has_version: bool| {
            let mut facts = Facts::default();
            let (share, name) = (ShareId::from(3), "a".to_owned());
            let fact = Fact { share, parent: None, name, version: None, state };
            facts.items.insert(ItemId::File(file), fact);
            facts.file_versions.extend(has_version.then_some((file, version)));
            check(&[HeldVersion { file, version }], &facts).len()
        };
        assert_eq!(violations(Standing::Trashed, true), 0);
        assert_eq!(violations(Standing::Live, false), 1);
        assert_eq!(violations(Standing::Purging, true), 1);
    }
}
