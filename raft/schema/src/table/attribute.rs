//! Typed attributes of files and folders. Needs feature level 4.

use std::collections::BTreeMap;

use node_base::{ConflictId, FileId, TenantId, Timestamp, UserId};
use serde::{Deserialize, Serialize};

use super::item::{ItemId, Items};
use super::tables;
use crate::outcome::{Invalid, Refusal};

/// The most attributes of one item.
pub const KEYS_MAX: usize = 32;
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
/// The keys for the question that an upload-only link asks, and for the visitor's answer.
pub const QUESTION_KEY: &str = "request_question";
pub const ANSWER_KEY: &str = "request_answer";

tables! {
    /// An item without attributes has no row. A restore brings them in an action of their own.
    ItemAttributes(800, "item_attributes"): (TenantId, ItemId) => Attributes,
        owner Tenant, tenant_archive Exported,
        on_item copy Run(Attributes), move Nothing, restore BuiltIn, where deleted_with Items[0, 1];
    /// What was replaced while a file was under a legal hold, numbered in that order.
    KeptAttributes(892, "kept_attributes"): (TenantId, FileId, u64) => ReplacedAttributes,
        owner Tenant, tenant_archive Exported, expires Swept(Retention),
        on_item copy Nothing, move Nothing, restore Nothing,
        where child_of Items[0, 1];
    /// The next row of [`KeptAttributes`] that expiry examines. Without one, it is the first.
    KeptAttributeSweeps(893, "kept_attribute_sweeps"): () => (TenantId, FileId, u64),
        owner Row(|(), row| row.0), tenant_archive Omitted;
}

/// A file's attributes before a change, or those that came with the losing side of a conflict.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplacedAttributes {
    pub attributes: Attributes,
    pub conflict: Option<ConflictId>,
    pub replaced_at: Timestamp,
    pub replaced_by: UserId,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Attributes(pub BTreeMap<String, AttributeValue>);

impl Attributes {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the size that counts against [`BYTES_MAX`].
    pub fn bytes(&self) -> usize {
        self.0.iter().map(|(key, value)| key.len() + value.bytes()).sum()
    }

    /// Returns the attributes with the patch merged in.
    ///
    /// # Errors
    /// If the patch or the result breaks a rule or a limit.
    pub fn patched(&self, patch: &AttributePatch) -> Result<Self, Refusal> {
        // Enough to replace every key in one request.
        let max = 2 * KEYS_MAX;
        if patch.0.len() > max {
            let rule = format!("can set at most {KEYS_MAX} keys, and name at most {max}");
            return Err(Refusal::invalid("attributes", Invalid::Rule(rule)));
        }
        let mut merged = self.clone();
        for (key, value) in &patch.0 {
            check_key(key)?;
            match value {
                Some(value) => merged.0.insert(key.clone(), value.clone()),
                None => merged.0.remove(key),
            };
        }
        merged.check().map(|()| merged)
    }

    pub fn check(&self) -> Result<(), Refusal> {
        for (key, value) in &self.0 {
            check_key(key)?;
            value.check(key)?;
        }
        let (keys, bytes) = (self.0.len(), self.bytes());
        let rule = if keys > KEYS_MAX {
            format!("an item can have at most {KEYS_MAX} keys, and this one would have {keys}")
        } else if bytes > BYTES_MAX {
            format!("an item can have at most {BYTES_MAX} bytes, and this one would have {bytes}")
        } else {
            return Ok(());
        };
        Err(Refusal::invalid("attributes", Invalid::Rule(rule)))
    }
}

/// Changes by key. `None` removes the key.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct AttributePatch(pub BTreeMap<String, Option<AttributeValue>>);

impl AttributePatch {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the values that the patch sets.
    pub fn into_values(self) -> Attributes {
        Attributes(self.0.into_iter().filter_map(|(key, value)| Some((key, value?))).collect())
    }

    /// Checks the rules that do not depend on the item, and returns the patch's size in bytes.
    ///
    /// # Errors
    /// If no item could take the patch.
    pub fn check(&self) -> Result<usize, Refusal> {
        let removed = self.0.iter().filter(|(_, value)| value.is_none());
        let removed_bytes: usize = removed.map(|(key, _)| key.len()).sum();
        Ok(Attributes::default().patched(self)?.bytes() + removed_bytes)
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

impl AttributeValue {
    fn bytes(&self) -> usize {
        match self {
            Self::Text(text) => text.len(),
            Self::Number(_) | Self::Boolean(_) => 8,
            Self::List(list) => list.iter().map(String::len).sum(),
        }
    }

    fn check(&self, key: &str) -> Result<(), Refusal> {
        let is_long = |text: &String| text.chars().count() > TEXT_CHARS_MAX;
        let rule = match self {
            Self::List(list) if list.len() > LIST_MAX => {
                format!("can have at most {LIST_MAX} strings")
            }
            Self::List(list) if list.iter().any(is_long) => {
                format!("each string can have at most {TEXT_CHARS_MAX} characters")
            }
            Self::List(_) => return Ok(()),
            _ if key == TAGS_KEY => "must be a list of strings".to_owned(),
            Self::Text(text) if is_long(text) => {
                format!("can have at most {TEXT_CHARS_MAX} characters")
            }
            Self::Number(number) if !(-NUMBER_MAX..=NUMBER_MAX).contains(number) => {
                format!("must be between -{NUMBER_MAX} and {NUMBER_MAX}")
            }
            Self::Text(_) | Self::Number(_) | Self::Boolean(_) => return Ok(()),
        };
        Err(invalid(key, rule))
    }
}

fn check_key(key: &str) -> Result<(), Refusal> {
    if !(1..=KEY_CHARS_MAX).contains(&key.chars().count()) {
        return Err(invalid(key, format!("a key must have 1 to {KEY_CHARS_MAX} characters")));
    }
    if key.contains(char::is_control) {
        return Err(invalid(key, "a key cannot contain control characters".to_owned()));
    }
    Ok(())
}

fn invalid(key: &str, rule: String) -> Refusal {
    let shown = key.chars().filter(|it| !it.is_control()).take(KEY_CHARS_MAX).collect();
    Refusal::Invalid { field: vec!["attributes".to_owned(), shown], reason: Invalid::Rule(rule) }
}
