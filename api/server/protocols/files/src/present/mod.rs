//! Converts rows to the JSON types. The caller has already decided what the user may see.

pub mod audit;
pub mod change;
pub mod job;
pub mod link;
pub mod permission;
pub mod rendition;
pub mod scan;
pub mod search;
pub mod seen;
pub mod sender;

pub use api_http::present::{attribute, conflict, item};
pub use change::change;
