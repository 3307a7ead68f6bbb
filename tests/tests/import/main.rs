//! `scaidrive import`, against a real node.

mod access;

mod sources;

mod accounts;
mod bad_input;
mod deletions;
mod extras;
mod forecast;
mod journal;
mod kills;
mod limits;
mod link_changes;
mod misplaced;
mod nextcloud;
mod passes;
mod strays;
mod support;
