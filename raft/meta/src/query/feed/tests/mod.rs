//! A client that follows the feed from any cursor ends up with exactly what its user may READ.

mod cross_share;
mod groups;
mod past;
mod random;
mod scenarios;
