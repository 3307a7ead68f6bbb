//! Typed attributes of files and folders.

use std::collections::BTreeMap;
use std::fmt;

use serde::de::{self, DeserializeSeed, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use utoipa::openapi::schema::{ArrayBuilder, ObjectBuilder, OneOfBuilder, Schema, Type};
use utoipa::openapi::{Ref, RefOr};
use utoipa::{IntoParams, PartialSchema, ToSchema};

/// The largest magnitude of a number: 2^53. Above it, an `f64` cannot hold every integer.
const NUMBER_MAX: f64 = 9_007_199_254_740_992.0;

/// A string, a number, a boolean or a list of strings.
#[derive(Debug, Clone, PartialEq)]
pub enum AttributeValue {
    Text(String),
    /// Written without a fraction if it is an integer.
    Number(f64),
    Boolean(bool),
    List(Vec<String>),
}

/// JSON has no NaN, so equality is reflexive for every value that was sent or received.
impl Eq for AttributeValue {}

/// Values by key. An item has at most 32 keys of 64 characters, strings of 512 characters, lists
/// of 64 strings, and 16 KiB in all. `tags` is a list.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, ToSchema)]
pub struct Attributes(pub BTreeMap<String, AttributeValue>);

impl Attributes {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

/// Changes by key. A value replaces the key's value, and null removes the key. Other keys stay.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
pub struct AttributePatch(pub BTreeMap<String, Option<AttributeValue>>);

impl AttributePatch {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

/// The attributes of a file or folder.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct ItemAttributes {
    pub attributes: Attributes,
}

/// A request to change the attributes of a file or folder.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct UpdateAttributes {
    pub attributes: AttributePatch,
}

/// The attributes of an upload whose body is the content.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct AttributesQuery {
    /// A JSON object of attributes, which are merged in the commit of the content.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub attributes: Option<String>,
}

impl PartialSchema for AttributeValue {
    fn schema() -> RefOr<Schema> {
        let of_type = |kind: Type| ObjectBuilder::new().schema_type(kind);
        let schema = OneOfBuilder::new()
            .item(of_type(Type::String))
            .item(of_type(Type::Number))
            .item(of_type(Type::Boolean))
            .item(ArrayBuilder::new().items(of_type(Type::String)))
            .description(Some("A string, a number within ±2^53, a boolean or a list of strings."));
        RefOr::T(Schema::OneOf(schema.build()))
    }
}

impl ToSchema for AttributeValue {}

/// The derive macro cannot describe a map whose values may be null.
impl PartialSchema for AttributePatch {
    fn schema() -> RefOr<Schema> {
        let value = OneOfBuilder::new()
            .item(ObjectBuilder::new().schema_type(Type::Null))
            .item(Ref::from_schema_name(AttributeValue::name()));
        let schema = ObjectBuilder::new()
            .additional_properties(Some(Schema::OneOf(value.build())))
            .description(Some("Changes by key. Null removes a key, and other keys stay."));
        RefOr::T(Schema::Object(schema.build()))
    }
}

impl ToSchema for AttributePatch {
    fn schemas(schemas: &mut Vec<(String, RefOr<Schema>)>) {
        schemas.push((AttributeValue::name().into_owned(), AttributeValue::schema()));
    }
}

impl Serialize for AttributeValue {
    #[allow(clippy::cast_possible_truncation, reason = "the number is an integer in range")]
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Text(text) => serializer.serialize_str(text),
            // JSON would write null, which removes the key.
            Self::Number(number) if !number.is_finite() => {
                Err(serde::ser::Error::custom("an attribute's number must be finite"))
            }
            Self::Number(number) if number.fract() == 0.0 && number.abs() <= NUMBER_MAX => {
                serializer.serialize_i64(*number as i64)
            }
            Self::Number(number) => serializer.serialize_f64(*number),
            Self::Boolean(boolean) => serializer.serialize_bool(*boolean),
            Self::List(list) => list.serialize(serializer),
        }
    }
}

/// Reads a value or null. Its errors name the key, if there is one.
#[derive(Clone, Copy)]
struct ValueVisitor<'a> {
    key: Option<&'a str>,
}

impl ValueVisitor<'_> {
    fn error<E: de::Error>(self, rule: &str) -> E {
        match self.key {
            Some(key) => E::custom(format_args!("the attribute \"{key:.64}\" {rule}")),
            None => E::custom(format_args!("an attribute's value {rule}")),
        }
    }

    fn wrong_type<E: de::Error>(self) -> E {
        self.error("must be a string, a number, a boolean or a list of strings")
    }

    fn out_of_range<E: de::Error>(self) -> E {
        self.error("must be between -9007199254740992 and 9007199254740992; use a string instead")
    }
}

impl<'de> DeserializeSeed<'de> for ValueVisitor<'_> {
    type Value = Option<AttributeValue>;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Self::Value, D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for ValueVisitor<'_> {
    type Value = Option<AttributeValue>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a string, a number, a boolean or a list of strings")
    }

    fn visit_unit<E: de::Error>(self) -> Result<Self::Value, E> {
        Ok(None)
    }

    fn visit_bool<E: de::Error>(self, boolean: bool) -> Result<Self::Value, E> {
        Ok(Some(AttributeValue::Boolean(boolean)))
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Self::Value, E> {
        Ok(Some(AttributeValue::Text(text.to_owned())))
    }

    fn visit_u64<E: de::Error>(self, number: u64) -> Result<Self::Value, E> {
        self.visit_i64(i64::try_from(number).unwrap_or(i64::MAX))
    }

    #[allow(clippy::cast_precision_loss, reason = "the number has at most 53 bits")]
    fn visit_i64<E: de::Error>(self, number: i64) -> Result<Self::Value, E> {
        if number.unsigned_abs() > 1 << 53 {
            return Err(self.out_of_range());
        }
        self.visit_f64(number as f64)
    }

    fn visit_f64<E: de::Error>(self, number: f64) -> Result<Self::Value, E> {
        if !(-NUMBER_MAX..=NUMBER_MAX).contains(&number) {
            return Err(self.out_of_range());
        }
        // The addition turns -0 into 0.
        Ok(Some(AttributeValue::Number(number + 0.0)))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<Self::Value, A::Error> {
        let mut list = Vec::new();
        while let Some(text) = elements.next_element::<String>().map_err(|_| self.wrong_type())? {
            list.push(text);
        }
        Ok(Some(AttributeValue::List(list)))
    }

    fn visit_map<A: MapAccess<'de>>(self, _: A) -> Result<Self::Value, A::Error> {
        Err(self.wrong_type())
    }
}

struct PatchVisitor;

impl<'de> Visitor<'de> for PatchVisitor {
    type Value = AttributePatch;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an object of attributes")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Self::Value, A::Error> {
        let mut patch = BTreeMap::new();
        while let Some(key) = entries.next_key::<String>()? {
            let value = entries.next_value_seed(ValueVisitor { key: Some(&key) })?;
            patch.insert(key, value);
        }
        Ok(AttributePatch(patch))
    }
}

impl<'de> Deserialize<'de> for AttributeValue {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let visitor = ValueVisitor { key: None };
        deserializer.deserialize_any(visitor)?.ok_or_else(|| visitor.wrong_type())
    }
}

impl<'de> Deserialize<'de> for AttributePatch {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(PatchVisitor)
    }
}

impl<'de> Deserialize<'de> for Attributes {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut attributes = BTreeMap::new();
        for (key, value) in AttributePatch::deserialize(deserializer)?.0 {
            let Some(value) = value else {
                return Err(ValueVisitor { key: Some(&key) }.wrong_type());
            };
            attributes.insert(key, value);
        }
        Ok(Self(attributes))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::{ProptestConfig, proptest};
    use proptest::test_runner::RngSeed;

    use super::AttributePatch;

    fn rewritten(json: &str) -> String {
        match serde_json::from_str::<AttributePatch>(json) {
            Ok(patch) => serde_json::to_string(&patch).unwrap(),
            Err(error) => error.to_string(),
        }
    }

    #[test]
    fn a_value_keeps_its_type_or_is_refused_with_its_key() {
        let (wrong_type, too_large) = ("\"k\" must be a string, a", "\"k\" must be between");
        for (value, expected) in [
            (r#""1""#, r#":"1"}"#),
            ("2.0", ":2}"),
            ("-0.0", ":0}"),
            ("0.1", ":0.1}"),
            ("-9007199254740992", ":-9007199254740992}"),
            ("false", ":false}"),
            ("null", ":null}"),
            (r#"["a"]"#, r#":["a"]}"#),
            ("9007199254740993", too_large),
            ("18446744073709551615", too_large),
            ("1e300", too_large),
            ("[1]", wrong_type),
            ("[[]]", wrong_type),
            ("{}", wrong_type),
        ] {
            let found = rewritten(&format!(r#"{{"k":{value}}}"#));
            assert!(found.contains(expected), "{value}: {found}");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig {
            rng_seed: RngSeed::Fixed(74),
            ..ProptestConfig::default()
        })]

        #[test]
        fn an_integer_is_written_as_it_was_read(number in -(1i64 << 53)..=(1i64 << 53)) {
            let json = format!(r#"{{"k":{number}}}"#);
            assert_eq!(rewritten(&json), json);
        }
    }
}
