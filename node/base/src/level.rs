//! Feature levels: what nodes of different versions may say to one another.
//!
//! Nodes are upgraded one after the other, while people work. What a version brings that older ones
//! cannot read or would judge otherwise (a command, a row, a message, a rule of apply) has a
//! *level*. Each node says up to which level it knows; the cluster's own level is the lowest of
//! those, is agreed like everything else, and never falls. Nothing of a level is written before the
//! cluster has reached it, so that the order of an upgrade does not matter.
//!
//! What a new level takes: a higher [`LEVELS`]`.newest`, a line in its comment, and a look at the
//! agreed level (`raft_meta::query::level`) before the new thing is written. A command says its own
//! level (`raft_meta::Command::level`), and is refused by itself until then.

use serde::{Deserialize, Serialize};

/// The level of a cluster that has not agreed on any, and of a node that says none.
pub const FIRST_LEVEL: u32 = 1;

/// The levels of this version.
///
/// | level | what it adds |
/// |---|---|
/// | 1 | everything in release 0.1.0 |
/// | 2 | link and system actors, jobs, listing indexes |
/// | 3 | saves, stable share paths, credential limits, detailed audit events, encryption |
/// | 4 | recorded damage of content and backups, repairs, corrections of clock and address |
/// | 5 | everything after release 0.4.0 |
pub const LEVELS: Levels = Levels { oldest: FIRST_LEVEL, newest: 5 };

const _: () = assert!(LEVELS.oldest <= LEVELS.newest && LEVELS.oldest >= FIRST_LEVEL);

/// The levels at which a version can take part. What lies in tables and logs it can read whatever
/// level it was written at, up to the newest.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Levels {
    pub oldest: u32,
    pub newest: u32,
}

impl Levels {
    /// Whether a node that knows these can be of a cluster at this level.
    ///
    /// # Errors
    /// Why not, and what helps.
    pub const fn check(self, level: u32) -> Result<(), Misfit> {
        if self.newest < level {
            Err(Misfit::TooOld { level, newest: self.newest })
        } else if self.oldest > level {
            Err(Misfit::TooNew { level, oldest: self.oldest })
        } else {
            Ok(())
        }
    }
}

/// Why a version cannot take part in a cluster.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, thiserror::Error)]
pub enum Misfit {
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

/// What runs on a node: the product's version, and the levels that it knows.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Release {
    pub version: String,
    pub levels: Levels,
}

#[cfg(test)]
mod tests {
    use super::{Levels, Misfit};

    #[test]
    fn a_version_fits_where_it_knows_the_level_and_is_told_what_helps_elsewhere() {
        let levels = Levels { oldest: 2, newest: 3 };
        let told = |level| levels.check(level).map_err(|misfit| misfit.to_string());
        assert_eq!((told(2), told(3)), (Ok(()), Ok(())));
        assert_eq!(levels.check(4), Err(Misfit::TooOld { level: 4, newest: 3 }));
        assert_eq!(
            [told(4), told(1)],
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
