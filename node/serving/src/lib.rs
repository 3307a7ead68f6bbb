//! The server's HTTP listeners and its log.
//!
//! Both are generic code that runs for every request. They are instantiated here, because the
//! binary's package is not optimised, and is recompiled after most changes.
//!
//! Never here: routes, commands, generic or `async` public functions.

mod listener;
pub mod log;

pub use listener::Listener;
