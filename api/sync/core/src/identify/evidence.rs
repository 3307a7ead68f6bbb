//! The one comparison of a local entry with a synced item. A similar name is no evidence.

use node_base::name_forms::is_form_of;

use crate::tree::{Base, Local, Stamp, split};

/// The precisions of the file systems' times, in nanoseconds.
const TIME_STEPS: [i64; 5] = [100, 1_000_000, 10_000_000, SECOND, 2 * SECOND];
const SECOND: i64 = 1_000_000_000;

/// What a local entry has in common with a synced item, strongest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Evidence {
    /// The inode number and the birth time.
    Inode,
    /// The inode number, the size and the modification time.
    Unchanged,
    /// The inode number, and the name or an exact form of it.
    Name,
    /// The size and the modification time, which a move to another file system keeps.
    Stamp,
    /// Only the inode number, which a file system without birth times may have reused.
    Number,
}

impl Evidence {
    /// Returns whether it shows that the entry is the item's own inode.
    pub fn is_same_inode(self) -> bool {
        self <= Self::Name
    }
}

/// Answers whether the local entry `now` is the synced item `was`. Each comes with its path.
pub fn evidence((from, was): (&str, &Base), (to, now): (&str, &Local)) -> Option<Evidence> {
    let (old, new) = (split(from).1, split(to).1);
    let stamps = match (was, now) {
        (Base::File(was), Local::File(now)) => Some((was.stamp, now.stamp)),
        (Base::Folder { .. }, Local::Folder(_)) => None,
        (_, _) => return None,
    };
    if !was.inode().may_be(now.inode()) {
        return stamps.is_some_and(|it| has_stamp(it, old == new)).then_some(Evidence::Stamp);
    }
    Some(if was.inode().born != 0 && now.inode().born != 0 {
        Evidence::Inode
    } else if stamps.is_some_and(|(was, now)| looks_unchanged(was, now)) {
        Evidence::Unchanged
    } else if old == new || is_form_of(new, old) || is_form_of(old, new) {
        Evidence::Name
    } else {
        Evidence::Number
    })
}

/// A base stamp is one nanosecond late when the file's content has to be compared again.
pub(crate) fn looks_unchanged(was: Stamp, now: Stamp) -> bool {
    was.size == now.size && matches!(was.modified.checked_sub(now.modified), Some(0 | 1))
}

/// Many unrelated files share a whole second, as from one archive. So a coarse time needs the name.
fn has_stamp((was, now): (Stamp, Stamp), has_name: bool) -> bool {
    let is_rounded = |step: &i64| {
        now.modified % step == 0 && was.modified.abs_diff(now.modified) < step.unsigned_abs()
    };
    let is_exact = looks_unchanged(was, now) && (has_name || now.modified % SECOND != 0);
    now.size > 0
        && was.size == now.size
        && (is_exact || has_name && TIME_STEPS.iter().any(is_rounded))
}

#[cfg(test)]
mod tests {
    use super::{Evidence, SECOND, evidence};
    use crate::tree::{Base, BaseFile, Inode, Local, LocalFile, Stamp};

    #[test]
    fn only_inodes_and_stamps_are_evidence() {
        const TIME: i64 = 9 * SECOND + 123;
        let stamp = |(number, born, size, modified)| Stamp {
            size,
            modified,
            inode: Inode { number, born },
        };
        for (was, path, now, expected) in [
            ((1, 5, 3, TIME), "x", (1, 5, 4, 0), Some(Evidence::Inode)),
            ((1, 5, 3, TIME), "b/pay.txt", (1, 6, 4, 0), None),
            ((1, 0, 3, TIME), "x", (1, 0, 3, TIME), Some(Evidence::Unchanged)),
            ((1, 0, 3, TIME), "b/pay.txt", (1, 0, 4, 0), Some(Evidence::Name)),
            ((1, 0, 3, TIME), "a/pay.txt~", (1, 0, 4, 0), Some(Evidence::Name)),
            ((1, 0, 3, TIME), "a/pay-2.txt", (1, 0, 4, 0), Some(Evidence::Number)),
            ((1, 5, 3, TIME), "x", (2, 6, 3, TIME), Some(Evidence::Stamp)),
            ((1, 5, 3, TIME), "b/pay.txt", (2, 6, 3, 8 * SECOND), Some(Evidence::Stamp)),
            ((1, 5, 3, TIME), "b/pay.txt", (2, 6, 3, TIME + 7), None),
            ((1, 5, 3, SECOND), "x", (2, 6, 3, SECOND), None),
            ((1, 5, 0, TIME), "b/pay.txt", (2, 6, 0, TIME), None),
        ] {
            let (id, version_id, executable) = (String::new(), String::new(), false);
            let base = Base::File(BaseFile { id, version_id, stamp: stamp(was), executable });
            let (stamp, same_as_base, same_as_remote) = (stamp(now), None, None);
            let local = Local::File(LocalFile { stamp, executable, same_as_base, same_as_remote });
            assert_eq!(evidence(("a/pay.txt", &base), (path, &local)), expected, "{path} {now:?}");
        }
    }
}
