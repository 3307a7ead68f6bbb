//! Clusters that start at an old feature level work there, and are upgraded under load.

use node_base::LEVELS;

use super::{simulator, text};

#[test]
fn writes_are_acknowledged_at_each_old_level_and_the_level_rises() {
    for level in LEVELS.oldest..LEVELS.newest {
        let command = format!("swarm --from 1 --seeds 1 --nodes 3 --level {level}");
        let output = simulator(&Vec::from_iter(command.split(' ')));
        assert!(output.status.success(), "{}", text(&output.stderr));
        let summary = text(&output.stdout);
        let prefix = format!("started at level {level}: 1 seeds, 1 rose under load, ");
        let rest = summary.lines().find_map(|line| line.strip_prefix(&prefix));
        let writes = rest.and_then(|rest| rest.split(' ').next()?.parse::<u64>().ok());
        assert!(writes > Some(0), "{summary}");
    }
}
