//! `scaidrive import`, against a real node.

mod access;

mod sources;

mod bad_input;
mod extras;
mod kills;
mod limits;
mod nextcloud;
mod passes;
mod strays;
mod support;
