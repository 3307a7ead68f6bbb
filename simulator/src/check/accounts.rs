//! Checks the counts that the account workloads recorded against their allowed ranges: for example,
//! a one-time code is accepted once, and an off-boarded user is never served.

use super::Violation;
use crate::history::AccountCount;

const GUARANTEE: &str = "only its holder signs in to an account, it reaches only what it was given \
                       and only until the end date, and a successor gets its files";
const STATED_IN: &str = "deploy/manual/admin/authentication.md";

pub(crate) fn check(counts: &[AccountCount]) -> Vec<Violation> {
    let violation = |AccountCount { user, what, found, allowed }: &AccountCount| Violation {
        guarantee: GUARANTEE,
        stated_in: STATED_IN,
        what: format!("for {user}, {found} {what}; allowed: {allowed:?}"),
        trace_keys: vec![user.to_string()],
    };
    counts.iter().filter(|count| !count.allowed.contains(&count.found)).map(violation).collect()
}

#[cfg(test)]
mod tests {
    use super::{AccountCount, check};

    #[test]
    fn too_few_and_too_many_are_found() {
        let count = |found| AccountCount { user: 1.into(), what: "claims", found, allowed: 1..=1 };
        assert_eq!([0, 1, 2].map(|found| check(&[count(found)]).len()), [1, 0, 1]);
    }
}
