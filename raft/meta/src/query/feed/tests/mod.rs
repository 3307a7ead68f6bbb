//! A client that follows the changes from any cursor has in the end what its user may READ.

mod random;
mod stories;
mod travels;
