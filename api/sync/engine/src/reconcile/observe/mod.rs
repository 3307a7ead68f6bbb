//! Reads the three trees, one slice at a time.

pub(crate) mod compare;
pub(crate) mod folders;
pub(crate) mod round;
pub(crate) mod slice;
