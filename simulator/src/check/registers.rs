//! Checks P8 for single values, such as a user's name or a share's settings.
//!
//! Each value is treated as a register. A read must return the latest completed write or a
//! concurrent one, and never a value that was overwritten before the read began.

use std::collections::BTreeMap;

use super::Violation;
use crate::history::register::RegisterAccess;
use crate::history::{History, NEVER};

const GUARANTEE: &str = "P8 Linearizability";
const STATED_IN: &str = "ARCHITECTURE.md, P8";

pub(crate) fn check(history: &History) -> Vec<Violation> {
    let mut registers: BTreeMap<&str, Vec<&RegisterAccess>> = BTreeMap::new();
    for access in &history.accesses {
        registers.entry(&access.register).or_default().push(access);
    }
    registers.values().flat_map(|accesses| check_register(accesses)).collect()
}

fn check_register(accesses: &[&RegisterAccess]) -> Vec<Violation> {
    let writes: Vec<&RegisterAccess> = accesses.iter().filter(|it| !it.is_read).copied().collect();
    let reads = accesses.iter().filter(|it| it.is_read);
    reads
        .filter_map(|read| {
            // The initial value is unknown.
            let known = writes.iter().any(|write| write.ended < read.began);
            let explains = |write: &&RegisterAccess| {
                write.value == read.value && may_be_visible(write, read, &writes)
            };
            (known && !writes.iter().any(explains)).then(|| violation(read, &writes))
        })
        .collect()
}

/// A write is visible unless another one began after it and ended before the read.
fn may_be_visible(
    write: &RegisterAccess,
    read: &RegisterAccess,
    writes: &[&RegisterAccess],
) -> bool {
    let replaces = |other: &&RegisterAccess| other.began > write.ended && other.ended < read.began;
    write.began < read.ended && !(write.ended != NEVER && writes.iter().any(replaces))
}

fn violation(read: &RegisterAccess, writes: &[&RegisterAccess]) -> Violation {
    let lines: String = writes.iter().map(|write| format!("\n  {}", write.describe())).collect();
    let path = read.register.split(' ').next().unwrap_or_default();
    let id = path.rsplit('/').next().unwrap_or_default();
    Violation {
        guarantee: GUARANTEE,
        stated_in: STATED_IN,
        what: format!("{}, but the writes were:{lines}", read.describe()),
        trace_keys: vec![id.to_owned()],
    }
}

#[cfg(test)]
mod tests {
    use node_base::NodeId;
    use serde_json::json;

    use super::check;
    use crate::history::register::RegisterAccess;
    use crate::history::{History, NEVER};

    fn access(value: u64, is_read: bool, began: u64, ended: u64) -> RegisterAccess {
        let register = "/admin/users/usr_1 name".to_owned();
        RegisterAccess { register, value: json!(value), is_read, began, ended, node: NodeId(1) }
    }

    fn violations(accesses: &[RegisterAccess]) -> usize {
        check(&History { accesses: accesses.to_vec(), ..History::default() }).len()
    }

    #[test]
    fn a_read_may_return_the_latest_or_a_concurrent_write() {
        let writes = [access(1, false, 1, 2), access(2, false, 5, 8)];
        for (value, began, ended) in [(1, 3, 4), (1, 6, 7), (2, 6, 7), (2, 9, 10), (9, 0, 1)] {
            let read = access(value, true, began, ended);
            assert_eq!(
                violations(&[writes[0].clone(), writes[1].clone(), read]),
                0,
                "{value} {began}"
            );
        }
        let indeterminate = access(3, false, 5, NEVER);
        for value in [1, 3] {
            let read = access(value, true, 20, 21);
            assert_eq!(violations(&[writes[0].clone(), indeterminate.clone(), read]), 0, "{value}");
        }
    }

    #[test]
    fn a_stale_or_invented_value_is_found() {
        let writes = [access(1, false, 1, 2), access(2, false, 5, 8)];
        for (value, began, ended) in [(1, 9, 10), (3, 9, 10), (2, 3, 4)] {
            let read = access(value, true, began, ended);
            assert_eq!(
                violations(&[writes[0].clone(), writes[1].clone(), read]),
                1,
                "{value} {began}"
            );
        }
    }
}
