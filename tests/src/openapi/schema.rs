//! Validates JSON against the part of JSON Schema that the OpenAPI document uses.
//!
//! It is stricter than the standard in one way: it reports a field that no schema describes.

use std::borrow::Cow;

use serde_json::{Map, Value};

/// The only pattern of the document.
const SHA256_PATTERN: &str = "^[0-9a-f]{64}$";

/// Returns one line for each way in which `value` differs from `schema`.
pub(super) fn differences(document: &Value, schema: &Value, value: &Value) -> Vec<String> {
    let found = check_value(&document["components"]["schemas"], schema, value);
    found.into_iter().map(|it| format!("body{} {}", it.place, it.problem)).collect()
}

struct Difference {
    /// The path from the checked value, such as `.items[].name`.
    place: String,
    problem: Cow<'static, str>,
    /// Whether the standard accepts the value anyway.
    is_valid: bool,
}

fn check_value(schemas: &Value, schema: &Value, value: &Value) -> Vec<Difference> {
    let mut check = Check::new(schemas, value);
    check.apply(schema);
    check.found.extend(check.undescribed_fields());
    check.found
}

/// The result of applying schemas to one value.
struct Check<'a> {
    schemas: &'a Value,
    value: &'a Value,
    found: Vec<Difference>,
    /// The `properties` of the applied schemas.
    described: Vec<&'a Map<String, Value>>,
    /// Whether an applied schema has a rule for all other fields.
    is_map: bool,
}

impl<'a> Check<'a> {
    fn new(schemas: &'a Value, value: &'a Value) -> Self {
        Self { schemas, value, found: Vec::new(), described: Vec::new(), is_map: false }
    }

    fn fail(&mut self, problem: impl Into<Cow<'static, str>>) {
        let problem = problem.into();
        self.found.push(Difference { place: String::new(), problem, is_valid: false });
    }

    fn require(&mut self, holds: bool, problem: &'static str) {
        if !holds {
            self.fail(problem);
        }
    }

    fn apply(&mut self, schema: &'a Value) {
        let Value::Object(keywords) = schema else {
            return self.require(schema.as_bool() == Some(true), "is not allowed");
        };
        for (keyword, argument) in keywords {
            match keyword.as_str() {
                "description" | "format" | "default" | "example" | "examples" | "title"
                | "discriminator" | "propertyNames" => {}
                "$ref" => self.apply_reference(argument),
                "allOf" => list(argument).iter().for_each(|part| self.apply(part)),
                "oneOf" | "anyOf" => match self.tagged_variant(schema) {
                    Some(variant) => self.apply_reference(variant),
                    None => self.apply_union(list(argument), keyword == "oneOf"),
                },
                "properties" => self.apply_properties(argument),
                "additionalProperties" => self.apply_to_other_fields(schema, argument),
                "items" => list(self.value).iter().for_each(|it| self.descend("", argument, it)),
                _ => self.apply_constraint(keyword, argument),
            }
        }
    }

    fn apply_constraint(&mut self, keyword: &str, argument: &Value) {
        let value = self.value;
        let bound = || argument.as_f64().expect("a bound is a number");
        let length = || value.as_array().map(|items| items.len() as f64);
        match keyword {
            "type" => {
                let mut kinds = std::iter::once(argument).chain(list(argument));
                self.require(kinds.any(|kind| has_type(value, kind)), "has the wrong type");
            }
            "enum" if list(argument).contains(value) => {}
            "enum" => self.fail(format!("has the unlisted value {value}")),
            "required" => {
                let Value::Object(fields) = value else { return };
                for name in list(argument).iter().filter_map(Value::as_str) {
                    if !fields.contains_key(name) {
                        self.fail(format!("lacks `{name}`"));
                    }
                }
            }
            "minimum" => self.require(value.as_f64().is_none_or(|it| it >= bound()), "is too low"),
            "maximum" => self.require(value.as_f64().is_none_or(|it| it <= bound()), "is too high"),
            "minItems" => self.require(length().is_none_or(|it| it >= bound()), "is too short"),
            "maxItems" => self.require(length().is_none_or(|it| it <= bound()), "is too long"),
            "pattern" if argument == SHA256_PATTERN => {
                self.require(value.as_str().is_none_or(is_sha256), "is not a SHA-256 digest");
            }
            "writeOnly" => self.fail("is only for requests"),
            _ => self.fail(format!("has the keyword `{keyword}`, which this check does not know")),
        }
    }

    fn apply_reference(&mut self, reference: &Value) {
        let name = reference.as_str().and_then(|it| it.strip_prefix("#/components/schemas/"));
        match name.and_then(|name| self.schemas.get(name)) {
            Some(schema) => self.apply(schema),
            None => self.fail(format!("refers to the unknown schema {reference}")),
        }
    }

    /// Returns the reference to the variant that the value's tag selects.
    fn tagged_variant(&self, union: &'a Value) -> Option<&'a Value> {
        let discriminator = union.get("discriminator")?;
        let tag = self.value.get(discriminator["propertyName"].as_str()?)?.as_str()?;
        discriminator["mapping"].get(tag)
    }

    /// Continues with the variant that fits best.
    fn apply_union(&mut self, variants: &'a [Value], is_exclusive: bool) {
        let check = |variant| {
            let mut check = Self::new(self.schemas, self.value);
            check.apply(variant);
            check
        };
        let checks: Vec<Self> = variants.iter().map(check).collect();
        let matches = checks.iter().filter(|check| check.is_valid()).count();
        self.require(!is_exclusive || matches < 2, "matches several variants of a oneOf");
        let rank = |check: &Self| (!check.is_valid(), check.found.len());
        if let Some(best) = checks.into_iter().min_by_key(rank) {
            self.found.extend(best.found);
            self.described.extend(best.described);
            self.is_map |= best.is_map;
        }
    }

    fn is_valid(&self) -> bool {
        self.found.iter().all(|difference| difference.is_valid)
    }

    fn apply_properties(&mut self, properties: &'a Value) {
        let (Value::Object(properties), Value::Object(fields)) = (properties, self.value) else {
            return;
        };
        self.described.push(properties);
        for (name, field) in fields {
            if let Some(schema) = properties.get(name) {
                self.descend(name, schema, field);
            }
        }
    }

    fn apply_to_other_fields(&mut self, parent: &Value, schema: &Value) {
        self.is_map = true;
        for (name, field) in self.value.as_object().into_iter().flatten() {
            if parent["properties"].get(name).is_none() {
                self.descend(name, schema, field);
            }
        }
    }

    /// Checks a field, or with an empty name an item of a list.
    fn descend(&mut self, name: &str, schema: &Value, value: &Value) {
        for mut difference in check_value(self.schemas, schema, value) {
            let step = if name.is_empty() { "[]".to_owned() } else { format!(".{name}") };
            difference.place.insert_str(0, &step);
            self.found.push(difference);
        }
    }

    fn undescribed_fields(&self) -> Vec<Difference> {
        let is_described = |name: &String| self.described.iter().any(|it| it.contains_key(name));
        let difference = |name| Difference {
            place: format!(".{name}"),
            problem: "is not described".into(),
            is_valid: true,
        };
        match self.value {
            Value::Object(fields) if !self.is_map && !self.described.is_empty() => {
                fields.keys().filter(|name| !is_described(name)).map(difference).collect()
            }
            _ => Vec::new(),
        }
    }
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn has_type(value: &Value, kind: &Value) -> bool {
    match kind.as_str() {
        Some("string") => value.is_string(),
        Some("integer") => value.is_u64() || value.is_i64(),
        Some("number") => value.is_number(),
        Some("boolean") => value.is_boolean(),
        Some("null") => value.is_null(),
        Some("array") => value.is_array(),
        Some("object") => value.is_object(),
        _ => false,
    }
}

fn is_sha256(text: &str) -> bool {
    text.len() == 64 && text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    #[track_caller]
    fn check(schema: &Value, value: &Value, expected: &[&str]) {
        let named = json!({ "properties": { "name": { "type": "string" } }, "required": ["name"] });
        let document = json!({ "components": { "schemas": { "Named": named } } });
        assert_eq!(super::differences(&document, schema, value), expected, "{schema} {value}");
    }

    #[test]
    fn each_keyword_accepts_one_value_and_rejects_another() {
        let (digest, named) = ("a".repeat(64), json!({ "$ref": "#/components/schemas/Named" }));
        for (schema, good, bad, problem) in [
            (json!({ "type": "integer" }), json!(-1), json!(1.5), "has the wrong type"),
            (json!({ "type": ["string", "null"] }), json!(null), json!(1), "has the wrong type"),
            (json!({ "enum": [1] }), json!(1), json!(2), "has the unlisted value 2"),
            (json!({ "minimum": 0 }), json!(0), json!(-1), "is too low"),
            (json!({ "maximum": 0 }), json!(0), json!(1), "is too high"),
            (json!({ "minItems": 1 }), json!([1]), json!([]), "is too short"),
            (json!({ "maxItems": 1 }), json!([1]), json!([1, 2]), "is too long"),
            (named, json!({ "name": "a" }), json!({}), "lacks `name`"),
            (
                json!({ "pattern": super::SHA256_PATTERN }),
                json!(digest),
                json!(digest.to_uppercase()),
                "is not a SHA-256 digest",
            ),
        ] {
            check(&schema, &good, &[]);
            check(&schema, &bad, &[&format!("body {problem}")]);
        }
        let unknown = "body has the keyword `not`, which this check does not know";
        check(&json!({ "not": {} }), &json!(1), &[unknown]);
    }

    #[test]
    fn every_field_needs_a_description_in_some_part() {
        let named = json!({ "$ref": "#/components/schemas/Named" });
        let list = json!({ "items": { "allOf": [named, { "properties": { "size": {} } }] } });
        check(&list, &json!([{ "name": "a", "size": 1 }]), &[]);
        check(&list, &json!([{ "name": "a", "age": 1 }]), &["body[].age is not described"]);
        check(&list, &json!([{ "name": 1 }]), &["body[].name has the wrong type"]);
        let map = json!({ "additionalProperties": { "type": "string" } });
        check(&map, &json!({ "a": "b" }), &[]);
        check(&map, &json!({ "a": 1 }), &["body.a has the wrong type"]);
    }

    #[test]
    fn a_union_needs_a_variant_and_one_of_needs_exactly_one() {
        let named = json!({ "$ref": "#/components/schemas/Named" });
        let id = json!({ "properties": { "id": {} }, "additionalProperties": false });
        let union = json!({ "oneOf": [named, id] });
        check(&union, &json!({ "id": 1 }), &[]);
        check(&union, &json!({ "name": "a" }), &[]);
        check(&union, &json!({ "name": "a", "id": 1 }), &["body.id is not described"]);
        check(&union, &json!({ "size": 1 }), &["body lacks `name`", "body.size is not described"]);
        let several = "body matches several variants of a oneOf";
        check(&json!({ "oneOf": [named, named] }), &json!({ "name": "a" }), &[several]);
        check(&json!({ "anyOf": [named, named] }), &json!({ "name": "a" }), &[]);
    }
}
