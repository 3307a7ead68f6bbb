//! The server's tree, as known from listings and the change feed.

pub(crate) mod authors;
pub(crate) mod confirmations;
pub mod device;
pub mod feed;
pub(crate) mod history;
pub mod items;
pub(crate) mod restrictions;
