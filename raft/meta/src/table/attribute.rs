//! Typed attributes of files and folders. Needs feature level 4.

use std::collections::BTreeMap;

use node_base::TenantId;
use serde::{Deserialize, Serialize};

use super::item::{ItemId, Items};
use super::tables;
use crate::apply::attribute::copy_attributes;

/// The feature level from which items have attributes.
pub const ATTRIBUTES_LEVEL: u32 = 4;
/// The most attributes of one item.
pub const KEYS_MAX: usize = 32;
/// The most characters in a key.
pub const KEY_CHARS_MAX: usize = 64;
/// The most characters in a string, also in a list.
pub const TEXT_CHARS_MAX: usize = 512;
/// The most strings in a list.
pub const LIST_MAX: usize = 64;
/// The most bytes in the keys and values of one item. A number or a boolean counts as eight.
pub const BYTES_MAX: usize = 16 << 10;
/// The largest magnitude of a number: 2^53. Above it, an `f64` cannot hold every integer.
pub const NUMBER_MAX: f64 = 9_007_199_254_740_992.0;
/// The key whose value must be a list.
pub const TAGS_KEY: &str = "tags";

tables! {
    /// An item without attributes has no row. A restore brings them in an action of their own.
    ItemAttributes(800, "item_attributes"): (TenantId, ItemId) => Attributes,
        owner Tenant, archive Carried, on copy Run(copy_attributes), move Nothing, restore BuiltIn,
        where deleted_with Items[0, 1];
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Attributes(pub BTreeMap<String, AttributeValue>);

impl Attributes {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum AttributeValue {
    Text(String),
    Number(f64),
    Boolean(bool),
    List(Vec<String>),
}

/// Apply refuses NaN, so equality is reflexive for every stored value.
impl Eq for AttributeValue {}
