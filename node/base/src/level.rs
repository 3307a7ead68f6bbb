//! Feature levels, which let nodes of different versions share a cluster during a rolling upgrade.
//!
//! Every command, row, message or state-machine rule that older versions would misread has a level.
//! Each node reports the highest level that it supports. The cluster's active level is the minimum
//! of those, is committed through Raft, and never decreases. Nothing is written before its level is
//! active, so nodes can be upgraded in any order.
//!
//! After a release, raise `newest` in [`LEVELS`]. Declare each change in [`crate::feature`], and
//! check the active level before writing the new format. A command declares its level, and is
//! rejected until then.

use serde::{Deserialize, Serialize};

/// The default for a cluster that has committed no level, and for a node that reports none.
pub const FIRST_LEVEL: u32 = 1;

/// The level of release 1.0.0, and the lowest at which a node serves. A node raises older data to
/// it first, so only `apply` and Raft itself ever run below it.
pub const SERVING_LEVEL: u32 = 6;

/// The levels of this version. [`crate::feature`] lists what each one adds.
pub const LEVELS: Levels = Levels { oldest: FIRST_LEVEL, newest: 7 };

const _: () = assert!(LEVELS.oldest <= LEVELS.newest && LEVELS.oldest >= FIRST_LEVEL);

/// The active levels at which a version can be a cluster member. It can read stored metadata and
/// Raft logs of every level up to `newest`, even those below `oldest`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Levels {
    pub oldest: u32,
    pub newest: u32,
}

impl Levels {
    /// # Errors
    /// If a cluster at `level` is too old or too new for this version.
    pub const fn check(self, level: u32) -> Result<(), IncompatibleVersion> {
        if self.newest < level {
            Err(IncompatibleVersion::TooOld { level, newest: self.newest })
        } else if self.oldest > level {
            Err(IncompatibleVersion::TooNew { level, oldest: self.oldest })
        } else {
            Ok(())
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, thiserror::Error)]
pub enum IncompatibleVersion {
    #[error(
        "the data is at feature level {level}, but this version of ScaiDrive supports only up to \
         level {newest}; install a newer version"
    )]
    TooOld { level: u32, newest: u32 },
    #[error(
        "the data is at feature level {level}, but this version of ScaiDrive needs at least level \
         {oldest}; first upgrade all nodes to a version that supports both"
    )]
    TooNew { level: u32, oldest: u32 },
}

/// The software that a node runs.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Release {
    pub version: String,
    pub levels: Levels,
}

#[cfg(test)]
mod tests {
    use super::{IncompatibleVersion, Levels};

    #[test]
    fn an_unsupported_level_is_rejected_with_the_remedy() {
        let levels = Levels { oldest: 2, newest: 3 };
        let check = |level| levels.check(level).map_err(|error| error.to_string());
        assert_eq!((check(2), check(3)), (Ok(()), Ok(())));
        assert_eq!(levels.check(4), Err(IncompatibleVersion::TooOld { level: 4, newest: 3 }));
        assert_eq!(
            [check(4), check(1)],
            [
                Err("the data is at feature level 4, but this version of ScaiDrive supports only \
                     up to level 3; install a newer version"
                    .to_owned()),
                Err(
                    "the data is at feature level 1, but this version of ScaiDrive needs at least \
                     level 2; first upgrade all nodes to a version that supports both"
                        .to_owned()
                ),
            ]
        );
    }
}
