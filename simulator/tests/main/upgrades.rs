//! Clusters that start at an old feature level work there, and are upgraded under load.

use node_base::{LEVELS, SERVING_LEVEL};

use super::{simulator, text};

/// Returns the writes acknowledged at `level`, or `None` if the level did not rise under load.
fn writes_before_rise(level: u32, from: u64) -> Option<u64> {
    let command = format!("swarm --from {from} --seeds 1 --nodes 3 --level {level}");
    let output = simulator(&Vec::from_iter(command.split(' ')));
    assert!(output.status.success(), "{}", text(&output.stderr));
    let summary = text(&output.stdout);
    let prefix = format!("started at level {level}: 1 seeds, 1 rose under load, ");
    summary.lines().find_map(|line| line.strip_prefix(&prefix))?.split(' ').next()?.parse().ok()
}

#[test]
fn writes_are_acknowledged_at_each_old_level_and_the_level_rises() {
    for level in SERVING_LEVEL..LEVELS.newest {
        // A seed's faults may keep a node down, and so the level low, until the clients stop.
        let writes = [1, 1_000, 2_000].into_iter().find_map(|from| writes_before_rise(level, from));
        assert!(writes > Some(0), "level {level}: {writes:?}");
    }
}
