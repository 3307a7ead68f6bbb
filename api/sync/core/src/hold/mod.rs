//! Decides which steps wait.

pub(crate) mod losses;
