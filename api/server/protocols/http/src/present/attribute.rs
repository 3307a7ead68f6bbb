//! Converts attributes between rows and JSON.

use api_ops::meta::table::attribute as stored;
use api_types::v1::attribute::{AttributePatch, AttributeValue, Attributes};

/// Returns stored attributes as JSON.
pub fn attributes(row: stored::Attributes) -> Attributes {
    Attributes(row.0.into_iter().map(|(key, stored)| (key, value(stored))).collect())
}

/// Returns a stored patch as JSON.
pub fn patch(row: stored::AttributePatch) -> AttributePatch {
    AttributePatch(row.0.into_iter().map(|(key, stored)| (key, stored.map(value))).collect())
}

fn value(row: stored::AttributeValue) -> AttributeValue {
    match row {
        stored::AttributeValue::Text(text) => AttributeValue::Text(text),
        stored::AttributeValue::Number(number) => AttributeValue::Number(number),
        stored::AttributeValue::Boolean(boolean) => AttributeValue::Boolean(boolean),
        stored::AttributeValue::List(list) => AttributeValue::List(list),
    }
}

/// Returns a JSON value as it is stored.
pub fn stored_value(value: AttributeValue) -> stored::AttributeValue {
    match value {
        AttributeValue::Text(text) => stored::AttributeValue::Text(text),
        AttributeValue::Number(number) => stored::AttributeValue::Number(number),
        AttributeValue::Boolean(boolean) => stored::AttributeValue::Boolean(boolean),
        AttributeValue::List(list) => stored::AttributeValue::List(list),
    }
}

/// Returns a JSON patch as a command has it. No patch changes nothing.
pub fn stored_patch(patch: Option<AttributePatch>) -> stored::AttributePatch {
    let changes = patch.unwrap_or_default().0.into_iter();
    stored::AttributePatch(changes.map(|(key, value)| (key, value.map(stored_value))).collect())
}
