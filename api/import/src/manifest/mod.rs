//! The manifest: a source system as JSON lines. The manual's reference describes the format.

mod reader;
mod records;
#[cfg(test)]
mod tests;
mod writer;

pub use self::reader::{Line, Reader};
pub use self::records::{
    Access, Comment, ContentSource, End, Favorite, File, Folder, Grant, Group, Header, Link,
    LinkKind, Location, Permission, Record, Rule, Share, ShareKind, Skipped, User, VERSION,
    Version,
};
pub use self::writer::Writer;
