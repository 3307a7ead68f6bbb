//! Seeds that no earlier run has tried. A failure prints the seed that repeats it.

use super::{simulator, text};

#[test]
fn fresh_sync_seeds_pass() {
    let output = simulator(&["swarm", "--sync", "--seeds", "10"]);
    assert!(output.status.success(), "{}\n{}", text(&output.stdout), text(&output.stderr));
}
