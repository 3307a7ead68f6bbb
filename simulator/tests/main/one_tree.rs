//! C7: a script has the same result in one share and in several.

use super::{simulator, text};

#[test]
fn a_swarm_counts_its_comparisons() {
    let output = simulator(&["swarm", "--sync", "--from", "3", "--seeds", "2"]);
    assert!(output.status.success(), "{}", text(&output.stderr));
    assert!(text(&output.stdout).contains("\n1 seeds compared one share with several"));
}

#[test]
fn the_comparison_finds_a_drag_that_copies() {
    let output = simulator(&["plant", "copy-across-folders"]);
    let report = text(&output.stdout) + &text(&output.stderr);
    assert!(output.status.success() && report.contains("C7 One tree"), "{report}");
}
