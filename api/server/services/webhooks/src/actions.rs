//! The actions that audit events can have.

use api_ops::meta::table::webhook::matches_action;

/// One on each line. Tidy's `actions` generates the list from the code that records events.
const ACTIONS: &str = include_str!("actions.txt");

/// Returns whether a pattern of a webhook selects an action that exists.
pub fn selects_action(pattern: &str) -> bool {
    ACTIONS.lines().any(|action| matches_action(pattern, action))
}
