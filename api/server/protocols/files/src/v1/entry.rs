//! Parses the body of `/sync/apply` so that a malformed change does not fail the others.
//!
//! Only invalid JSON fails the entire request. To bound memory, an entry keeps only the known
//! fields, and the contents of nested arrays and objects are discarded.

use std::fmt;

use api_http::error::ApiError;
use api_http::extract;
use api_types::v1::conflicts::Strategy;
use api_types::v1::sync::ApplyChange;
use node_base::limits;
use serde::de::{Deserialize, Deserializer, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Value};

#[derive(serde::Deserialize)]
pub(super) struct Batch {
    pub(super) device_id: String,
    pub(super) share_id: String,
    #[serde(default)]
    pub(super) conflict_resolution: Option<Strategy>,
    pub(super) changes: Entries,
}

/// The entries up to the batch limit, and the number that were sent.
pub(super) struct Entries {
    pub(super) kept: Vec<Entry>,
    pub(super) total: usize,
}

impl<'de> Deserialize<'de> for Entries {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_seq(EntriesVisitor)
    }
}

struct EntriesVisitor;

impl<'de> Visitor<'de> for EntriesVisitor {
    type Value = Entries;

    fn expecting(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.write_str("an array of changes")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Entries, A::Error> {
        let mut entries = Entries { kept: Vec::new(), total: 0 };
        while entries.total < limits::BATCH_ITEMS_MAX {
            let Some(entry) = list.next_element()? else { return Ok(entries) };
            entries.kept.push(entry);
            entries.total += 1;
        }
        while list.next_element::<IgnoredAny>()?.is_some() {
            entries.total += 1;
        }
        Ok(entries)
    }
}

/// An entry that has not been validated.
pub(super) struct Entry {
    value: Value,
    duplicate_field: Option<String>,
}

impl Entry {
    /// Returns the client's label for the entry, or an empty string if it is invalid.
    pub(super) fn client_ref(&self) -> String {
        let label = self.value.get("client_ref").and_then(Value::as_str);
        label.filter(|label| extract::client_ref(label).is_ok()).unwrap_or_default().to_owned()
    }

    pub(super) fn change(self) -> Result<ApplyChange, ApiError> {
        if let Some(field) = self.duplicate_field {
            return Err(ApiError::invalid("body", &[&field], "appears more than once"));
        }
        extract::from_value(self.value)
    }
}

impl<'de> Deserialize<'de> for Entry {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(EntryVisitor)
    }
}

/// The fields of [`ApplyChange`].
const FIELDS: [&str; 11] = [
    "client_ref",
    "resource_type",
    "resource_id",
    "change_type",
    "parent_id",
    "parent_ref",
    "name",
    "base_version_id",
    "upload_session_id",
    "client_modified_at",
    "executable",
];

/// Implements the visitor methods for everything but objects. `$into` wraps the value.
macro_rules! visit_non_objects {
    ($into:expr) => {
        fn expecting(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
            to.write_str("JSON")
        }

        fn visit_unit<E>(self) -> Result<Self::Value, E> {
            Ok($into(Value::Null))
        }

        fn visit_bool<E>(self, value: bool) -> Result<Self::Value, E> {
            Ok($into(value.into()))
        }

        fn visit_u64<E>(self, value: u64) -> Result<Self::Value, E> {
            Ok($into(value.into()))
        }

        fn visit_i64<E>(self, value: i64) -> Result<Self::Value, E> {
            Ok($into(value.into()))
        }

        fn visit_f64<E>(self, value: f64) -> Result<Self::Value, E> {
            Ok($into(value.into()))
        }

        fn visit_str<E>(self, value: &str) -> Result<Self::Value, E> {
            Ok($into(value.into()))
        }

        fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Self::Value, A::Error> {
            while list.next_element::<IgnoredAny>()?.is_some() {}
            Ok($into(Value::Array(Vec::new())))
        }
    };
}

struct EntryVisitor;

impl<'de> Visitor<'de> for EntryVisitor {
    type Value = Entry;

    visit_non_objects!(|value| Entry { value, duplicate_field: None });

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Entry, A::Error> {
        let (mut fields, mut duplicate_field) = (Map::new(), None);
        while let Some(name) = map.next_key::<String>()? {
            if !FIELDS.contains(&name.as_str()) {
                map.next_value::<IgnoredAny>()?;
                continue;
            }
            let Field(value) = map.next_value()?;
            if fields.insert(name.clone(), value).is_some() {
                duplicate_field = Some(name);
            }
        }
        Ok(Entry { value: Value::Object(fields), duplicate_field })
    }
}

/// A field's value, with arrays and objects emptied.
struct Field(Value);

impl<'de> Deserialize<'de> for Field {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(FieldVisitor)
    }
}

struct FieldVisitor;

impl<'de> Visitor<'de> for FieldVisitor {
    type Value = Field;

    visit_non_objects!(Field);

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Field, A::Error> {
        while map.next_entry::<IgnoredAny, IgnoredAny>()?.is_some() {}
        Ok(Field(Value::Object(Map::new())))
    }
}

#[cfg(test)]
mod tests {
    use api_types::v1::ItemType;
    use api_types::v1::sync::{ApplyChange, ApplyType};

    use super::FIELDS;

    #[test]
    fn the_fields_are_those_of_a_change() {
        let text = || Some(String::new());
        let change = ApplyChange {
            client_ref: String::new(),
            resource_type: ItemType::File,
            resource_id: text(),
            change_type: ApplyType::Created,
            parent_id: text(),
            parent_ref: text(),
            name: text(),
            base_version_id: text(),
            upload_session_id: text(),
            client_modified_at: Some(api_types::Time(node_base::Timestamp::from_millis(0))),
            executable: Some(true),
        };
        let json = serde_json::to_value(change).expect("plain data");
        let mut names: Vec<&String> = json.as_object().expect("an object").keys().collect();
        let mut fields = FIELDS.to_vec();
        names.sort();
        fields.sort_unstable();
        assert_eq!(names, fields);
    }
}
