//! The sync guarantees C1 to C6 with real clients. Ann's client is under test, and Bob is her
//! colleague.

#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    clippy::print_stderr,
    reason = "black-box tests handle the machine's files, clocks and processes themselves"
)]

mod attributes;
mod concurrency;
mod deleted;
mod editors;
mod guard;
mod identity;
mod interruptions;
mod put_get;
mod sharing;
mod team;
