//! The conversions from rows to JSON that errors and all protocols need.

pub mod attribute;
pub mod conflict;
pub mod item;

pub use conflict::conflict;
pub use item::item;
