//! Typed tables over the replicated key-value store.
//!
//! ```text
//! key    kind (1 or 3) │ parts of the key, each of fixed width, or text ended by a NUL
//! value  the row, in its table's [`Format`]
//! ```
//!
//! A *kind* is a table's number, and is never reused. Parts are big-endian, so keys sort in their
//! natural order and a prefix is a range. Most keys start with the tenant, which would allow moving
//! a tenant to another Raft group. Maintenance queues start with a log index or a time instead.

pub mod account_code;
pub mod account_link;
pub mod acl;
pub mod antivirus;
pub mod attribute;
pub mod audit;
pub mod backup;
pub mod belonging;
pub mod brand;
pub mod budget;
pub mod bulk;
pub mod certificate;
pub mod change;
mod check;
pub mod chunk;
pub mod clock;
pub mod cluster;
pub mod comment;
pub mod compliance;
pub mod conflict;
pub mod connector;
pub mod content_rule;
pub mod conversion;
pub mod cors;
pub mod credential;
pub mod dav;
pub mod deletion;
pub mod derived;
pub mod device;
pub mod directory_sync;
pub mod expiry;
pub mod guest;
pub mod history;
pub mod hooks;
pub mod identity;
pub mod import;
pub mod item;
pub mod job;
pub mod keys;
pub mod level;
pub mod link;
pub mod listing;
pub mod lock;
pub mod mail;
pub mod notice;
pub mod offboarding;
pub mod offline;
pub mod owner;
pub mod partial_restore;
pub mod people;
pub mod provisioning;
pub mod quota;
pub mod range;
pub mod restore;
pub mod save;
pub mod second_factor;
pub mod second_stage;
pub mod session;
pub mod share;
pub mod sharing;
pub mod sign_in;
pub mod token;
pub mod transfer;
pub mod upload;
pub mod vectorization;
pub mod webhook;

mod declaration;
mod key;
mod kind;
mod parent;
mod raw;

use std::borrow::Cow;
use std::ops::ControlFlow;

pub use check::{check, definition, definitions};
pub use declaration::TableInfo;
pub(crate) use declaration::{ArchiveRule, tables};
pub use key::{Key, KeyReader, Part};
pub use kind::{Kind, kind_of, split_kind};
pub use parent::{delete_children, orphans};
use raw::Range;
pub use raw::successor;

use crate::format::{Format, FormatError};
use crate::tables::{Reader, TableError, Writer};

pub trait Table {
    /// The number that its keys start with.
    const KIND: Kind;
    /// Its name in messages and in `scaidrived check`.
    const NAME: &'static str;
    type Key: Key;
    type Row: Clone + Send + 'static;
    /// The versions of its rows.
    type Format: Format<Value = Self::Row>;
}

pub fn key_bytes<T: Table>(parts: &impl Key) -> Vec<u8> {
    encode_key(T::KIND, parts)
}

// The functions below are generic over a key or a format, which many tables share.

fn encode_key(kind: Kind, parts: &impl Key) -> Vec<u8> {
    let mut bytes = kind::start_key(kind);
    parts.write(&mut bytes);
    bytes
}

fn decode_key<K: Key>(key: &[u8]) -> Result<K, FormatError> {
    if let Some((_, parts)) = split_kind(key) {
        let mut reader = KeyReader::new(parts);
        if let Some(key) = K::read(&mut reader)
            && reader.is_done()
        {
            return Ok(key);
        }
    }
    Err(postcard::Error::DeserializeBadEncoding.into())
}

fn get_row<F: Format>(
    tables: &dyn Reader,
    table: &'static str,
    key: Vec<u8>,
) -> Result<Option<F::Value>, TableError> {
    let mut found = None;
    visit_row::<F>(tables, table, key, &mut |row| found = Some(row.into_owned()))?;
    Ok(found)
}

fn visit_row<F: Format>(
    tables: &dyn Reader,
    table: &'static str,
    key: Vec<u8>,
    visit: &mut dyn FnMut(Cow<'_, F::Value>),
) -> Result<(), TableError> {
    raw::get(tables, table, key, &mut |value, decoded| {
        if let Some(row) = decoded.as_ref().and_then(|it| it.as_ref()?.downcast_ref()) {
            visit(Cow::Borrowed(row));
            return Ok(());
        }
        let row = F::decode(value)?;
        match decoded {
            Some(decoded) => {
                visit(Cow::Borrowed(&row));
                *decoded = Some(Box::new(row));
            }
            None => visit(Cow::Owned(row)),
        }
        Ok(())
    })
}

fn first_keys<K: Key>(
    tables: &dyn Reader,
    table: &'static str,
    prefix: Vec<u8>,
    limit: usize,
) -> Result<Vec<K>, TableError> {
    let mut keys = Vec::new();
    raw::scan(tables, table, Range::of(prefix), &mut |key, _| {
        if keys.len() >= limit {
            return Ok(ControlFlow::Break(()));
        }
        keys.push(decode_key(key)?);
        Ok(ControlFlow::Continue(()))
    })?;
    Ok(keys)
}

pub fn get<T: Table>(tables: &dyn Reader, key: &T::Key) -> Result<Option<T::Row>, TableError> {
    get_row::<T::Format>(tables, T::NAME, encode_key(T::KIND, key))
}

/// Returns a part of the row under `key`, without copying the rest out of the cache.
pub fn get_part<T: Table, P>(
    tables: &dyn Reader,
    key: &T::Key,
    part: fn(&T::Row) -> P,
) -> Result<Option<P>, TableError> {
    let (key, mut found) = (encode_key(T::KIND, key), None);
    visit_row::<T::Format>(tables, T::NAME, key, &mut |row| found = Some(part(&row)))?;
    Ok(found)
}

pub fn has<T: Table>(tables: &dyn Reader, key: &T::Key) -> Result<bool, TableError> {
    raw::has(tables, encode_key(T::KIND, key))
}

pub fn put<T: Table>(
    tables: &mut dyn Writer,
    key: &T::Key,
    row: &T::Row,
) -> Result<(), TableError> {
    raw::put(tables, T::NAME, encode_key(T::KIND, key), T::Format::encode(row))
}

/// Hashes a row that has no revision counter, for `ETag` and `If-Match`.
pub fn etag<T: Table>(row: &T::Row) -> Result<u64, TableError> {
    raw::etag(T::KIND, T::NAME, T::Format::encode(row))
}

pub fn delete<T: Table>(tables: &mut dyn Writer, key: &T::Key) -> Result<(), TableError> {
    raw::delete(tables, encode_key(T::KIND, key))
}

pub type RowVisitor<'a, T> =
    &'a mut dyn FnMut(<T as Table>::Key, <T as Table>::Row) -> ControlFlow<()>;

fn visit<T: Table>(
    tables: &dyn Reader,
    range: Range,
    on_row: RowVisitor<'_, T>,
) -> Result<(), TableError> {
    raw::scan(tables, T::NAME, range, &mut |key, value| {
        Ok(on_row(decode_key(key)?, T::Format::decode(value)?))
    })
}

fn collect<T: Table>(
    tables: &dyn Reader,
    range: Range,
    limit: usize,
) -> Result<Rows<T>, TableError> {
    let mut rows = Vec::new();
    visit::<T>(tables, range, &mut |key, row| {
        if rows.len() >= limit {
            return ControlFlow::Break(());
        }
        rows.push((key, row));
        ControlFlow::Continue(())
    })?;
    Ok(rows)
}

/// Visits the rows whose keys start with `prefix`, in order.
pub fn scan<T: Table>(
    tables: &dyn Reader,
    prefix: &impl Key,
    on_row: RowVisitor<'_, T>,
) -> Result<(), TableError> {
    visit::<T>(tables, Range::of(encode_key(T::KIND, prefix)), on_row)
}

/// Visits the rows whose keys start with `prefix`, in reverse order.
pub fn scan_back<T: Table>(
    tables: &dyn Reader,
    prefix: &impl Key,
    on_row: RowVisitor<'_, T>,
) -> Result<(), TableError> {
    let prefix = encode_key(T::KIND, prefix);
    visit::<T>(tables, Range { prefix, start: None, descending: true }, on_row)
}

/// Like [`scan`], starting at `from` (inclusive).
pub fn scan_from<T: Table>(
    tables: &dyn Reader,
    prefix: &impl Key,
    from: &impl Key,
    on_row: RowVisitor<'_, T>,
) -> Result<(), TableError> {
    let (prefix, start) = (encode_key(T::KIND, prefix), Some(encode_key(T::KIND, from)));
    visit::<T>(tables, Range { prefix, start, descending: false }, on_row)
}

pub type KeyedRow<T> = (<T as Table>::Key, <T as Table>::Row);

/// Returns `None` if the key belongs to another table.
pub fn decode<T: Table>(key: &[u8], value: &[u8]) -> Result<Option<KeyedRow<T>>, TableError> {
    if kind_of(key) != Some(T::KIND) {
        return Ok(None);
    }
    match (decode_key(key), T::Format::decode(value)) {
        (Ok(key), Ok(row)) => Ok(Some((key, row))),
        (Err(source), _) | (_, Err(source)) => Err(TableError::Row { table: T::NAME, source }),
    }
}

pub type Rows<T> = Vec<KeyedRow<T>>;

/// Returns all rows with this prefix. Use it only where their number is bounded.
pub fn all<T: Table>(tables: &dyn Reader, prefix: &impl Key) -> Result<Rows<T>, TableError> {
    collect::<T>(tables, Range::of(encode_key(T::KIND, prefix)), usize::MAX)
}

/// Returns the first `limit` keys with this prefix.
pub fn some<T: Table>(
    tables: &dyn Reader,
    prefix: &impl Key,
    limit: usize,
) -> Result<Vec<T::Key>, TableError> {
    first_keys(tables, T::NAME, encode_key(T::KIND, prefix), limit)
}

pub fn clear<T: Table>(tables: &mut dyn Writer) -> Result<(), TableError> {
    let mut keys = Vec::new();
    scan::<T>(tables, &(), &mut |key, _| {
        keys.push(key);
        ControlFlow::Continue(())
    })?;
    keys.iter().try_for_each(|key| delete::<T>(tables, key))
}
