//! Invalid usage gets an explanation and exit code 2.

use super::{simulator, text};

#[test]
fn invalid_arguments_are_usage_errors() {
    for (arguments, why) in [
        (&["replay", "many"][..], "'many' is not a seed"),
        (&["replay", "0.7"], "seed 0.7 has version 0"),
        (&["swarm", "--from", "x"], "'x' is not a seed"),
        (&["swarm", "--level", "0"], "0 is not in 6..="),
        (&["swarm", "--sync", "--nodes", "2"], "sync seeds have 1 or 3 nodes"),
        (&["scenario", "none"], "there is no scenario 'none'"),
        (&["scenario", "first-power-loss", "none"], "there is no scenario 'none'"),
        (&["scenario", "first-power-loss", "a-node-stands-still", "--trace"], "only one scenario"),
        (&["plant", "none"], "there is no bug 'none'"),
        (&["plant"], "name a bug"),
        (&["determinism"], "required"),
        (&["break"], "unrecognized"),
    ] {
        let output = simulator(arguments);
        assert_eq!(output.status.code(), Some(2), "{arguments:?}");
        assert!(text(&output.stderr).contains(why), "{}", text(&output.stderr));
    }
}

#[test]
fn lists_name_everything() {
    let bugs = simulator(&["plant", "--list"]);
    assert_eq!(text(&bugs.stdout).lines().count(), node_base::plant::Bug::ALL.len());
    assert!(simulator(&["scenario", "--list"]).status.success());
}
