//! A directed workload gives up a round when a request is refused. Its planted bugs show that it
//! reaches its checks.

use super::{simulator, text};

/// Each bug, with words from the guarantee that it violates.
const BUGS: [(&str, &str); 11] = [
    ("forget-link-mark", "a link never reveals"),
    ("reuse-dropped-folder", "each file of a batch"),
    ("forget-release", "a kept-back item"),
    ("keep-former-login", "an imported user name"),
    ("forget-version-date", "first version"),
    ("forget-import-override", "an import's overrides"),
    ("ignore-group-bond", "depends on a group"),
    ("reuse-position", "the feed of all shares"),
    ("forget-group-log", "the feed of all shares"),
    ("forget-group-change", "the feed of all shares"),
    ("skip-follower-quorum", "P8 Linearizability"),
];

#[test]
fn each_planted_bug_is_found_by_its_check() {
    for (bug, guarantee) in BUGS {
        let output = simulator(&["plant", bug]);
        let report = text(&output.stdout) + &text(&output.stderr);
        assert!(output.status.success() && report.contains(guarantee), "{bug}: {report}");
    }
}
