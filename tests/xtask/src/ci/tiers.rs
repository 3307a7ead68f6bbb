//! Decides which Rust tests `tests/run` starts, and which wait for `tests/run --all`.

use std::collections::{BTreeMap, BTreeSet};

/// The file that assigns integration tests to tiers. Unit tests are always in the quick tier.
pub(super) const TIERS_FILE: &str = "tests/tiers.txt";

/// A run includes its own tier and the ones before it.
#[derive(Clone, Copy, PartialEq, PartialOrd, Debug)]
pub(super) enum Tier {
    Quick,
    All,
}

impl Tier {
    /// Tells tests the tier of the run, so that they can leave repetitions to the full one.
    pub(super) const VARIABLE: &str = "SCAIDRIVE_TEST_TIER";

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Quick => "quick",
            Self::All => "all",
        }
    }
}

/// The names of the tests of each suite.
pub(super) type TestsBySuite = BTreeMap<String, Vec<String>>;

struct TierRule<'a> {
    line_number: usize,
    suite: &'a str,
    /// A test's name, or a prefix and `*`.
    pattern: &'a str,
    tier: Tier,
}

impl TierRule<'_> {
    fn matches(&self, suite: &str, test: &str) -> bool {
        let prefix = self.pattern.strip_suffix('*');
        self.suite == suite
            && prefix.map_or(self.pattern == test, |prefix| test.starts_with(prefix))
    }
}

/// Returns the tests that a run of `tier` includes. The last rule that matches a test decides.
///
/// # Errors
/// One line for each test without a rule, and for each rule that decides no test.
pub(super) fn select(text: &str, tests: TestsBySuite, tier: Tier) -> Result<TestsBySuite, String> {
    let rules = parse(text)?;
    let mut unused_lines: BTreeSet<_> = rules.iter().map(|rule| rule.line_number).collect();
    let mut problems = Vec::new();
    let mut selected = tests;
    for (suite, names) in &mut selected {
        names.retain(|test| {
            let Some(rule) = rules.iter().rfind(|rule| rule.matches(suite, test)) else {
                problems.push(format!("{test} is in no tier: add a line under [{suite}]"));
                return false;
            };
            unused_lines.remove(&rule.line_number);
            rule.tier <= tier
        });
    }
    problems.extend(unused_lines.iter().map(|number| format!("line {number} applies to no test")));
    if problems.is_empty() { Ok(selected) } else { Err(problems.join("\n")) }
}

fn parse(text: &str) -> Result<Vec<TierRule<'_>>, String> {
    let mut rules = Vec::new();
    let mut suite = "";
    for (line_number, line) in (1..).zip(text.lines().map(str::trim)) {
        if let Some(name) = line.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
            suite = name;
        } else if !line.is_empty() && !line.starts_with('#') {
            let (tier, pattern) = match line.split_once(' ') {
                Some(("quick", pattern)) => (Tier::Quick, pattern),
                Some(("all", pattern)) => (Tier::All, pattern),
                _ => return Err(format!("line {line_number} is not `quick NAME` or `all NAME`")),
            };
            rules.push(TierRule { line_number, suite, pattern: pattern.trim(), tier });
        }
    }
    Ok(rules)
}

#[cfg(test)]
mod tests {
    use super::{Tier, select};

    fn check(text: &str, tier: Tier, expected: Result<&str, &str>) {
        let names = ["a::one", "a::one_more", "b::two"].map(str::to_owned);
        let selected = select(text, [("s".to_owned(), names.into())].into(), tier);
        let names = selected.map(|suites| suites["s"].join(" "));
        assert_eq!(names.as_deref().map_err(String::as_str), expected, "{text}");
    }

    #[test]
    fn the_last_matching_rule_decides_and_a_full_run_has_every_test() {
        let text = "# A comment\n[s]\nall   a::*\nquick a::one\n\nquick b::*";
        check(text, Tier::Quick, Ok("a::one b::two"));
        check(text, Tier::All, Ok("a::one a::one_more b::two"));
    }

    #[test]
    fn a_test_without_a_tier_and_a_rule_without_a_test_fail_both_tiers() {
        for (text, problem) in [
            ("[s]\nall a::*", "b::two is in no tier: add a line under [s]"),
            ("[s]\nall *\nquick a::renamed", "line 3 applies to no test"),
            ("[s]\nquick a::one\nall *", "line 2 applies to no test"),
            ("[s]\nall *\n[other]\nquick *", "line 4 applies to no test"),
            ("[s]\nslow *", "line 2 is not `quick NAME` or `all NAME`"),
        ] {
            check(text, Tier::Quick, Err(problem));
            check(text, Tier::All, Err(problem));
        }
    }
}
