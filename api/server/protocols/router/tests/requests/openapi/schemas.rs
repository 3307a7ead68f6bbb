//! Rewrites schemas into the forms that client generators understand, and adds shared descriptions
//! and examples.

use serde_json::{Map, Value, json};

/// Descriptions of fields and parameters that mean the same everywhere: a name, then the text.
const DESCRIPTIONS: &str = include_str!("descriptions.txt");
/// An example for each of these schemas.
const EXAMPLES: &str = include_str!("examples.json");
const PREFIX: &str = "#/components/schemas/";

type Schemas = Map<String, Value>;

pub(super) fn reference(name: &str) -> Value {
    json!({ "$ref": format!("{PREFIX}{name}") })
}

pub(super) fn referenced_name(schema: &Value) -> Option<&str> {
    schema["$ref"].as_str()?.strip_prefix(PREFIX)
}

pub(super) fn shared_description(name: &str) -> Option<&'static str> {
    DESCRIPTIONS.lines().find_map(|line| Some(line.strip_prefix(name)?.strip_prefix(' ')?.trim()))
}

pub(super) fn complete(schemas: &mut Schemas) {
    let names: Vec<String> = schemas.keys().cloned().collect();
    for name in &names {
        name_variants(schemas, name);
    }
    for name in &names {
        distribute_over_variants(schemas, name);
    }
    schemas.values_mut().for_each(describe_properties);
    // Generators name a class after the title, and use the name `File` for binary bodies.
    schemas["File"]["title"] = "FileMetadata".into();
    let examples: Schemas = serde_json::from_str(EXAMPLES).expect("the examples are JSON");
    for (name, example) in examples {
        let schema = schemas.get_mut(&name).expect("every example has a schema");
        schema["examples"] = json!([example]);
    }
}

/// Returns the name and value of the property that identifies a variant of a tagged enum.
fn tag(variant: &Value) -> Option<(String, String)> {
    let own = variant["allOf"].as_array().and_then(|parts| parts.last()).unwrap_or(variant);
    own["properties"].as_object()?.iter().find_map(|(name, property)| {
        let [value] = property["enum"].as_array()?.as_slice() else { return None };
        Some((name.clone(), value.as_str()?.to_owned()))
    })
}

/// The variant `file` of `Item` is named `FileItem`.
fn variant_name(tag: &str, parent: &str) -> String {
    let words = tag.split(['_', '.', '-']).filter_map(|word| word.split_at_checked(1));
    let mut name = String::new();
    for (first, rest) in words {
        name.extend([first.to_uppercase(), rest.to_lowercase()]);
    }
    name + parent
}

/// Makes `parent` a union of named schemas, one for each value of the tag `property`.
fn insert_union(schemas: &mut Schemas, parent: &str, property: &str, all: Vec<(String, Value)>) {
    let (mut references, mut mapping) = (Vec::new(), Map::new());
    for (tag, mut variant) in all {
        let name = variant_name(&tag, parent);
        if variant.get("description").is_none() {
            variant["description"] = format!("`{parent}` with the `{property}` `{tag}`.").into();
        }
        references.push(reference(&name));
        mapping.insert(tag, format!("{PREFIX}{name}").into());
        assert!(schemas.insert(name, variant).is_none(), "a variant of {parent} has a used name");
    }
    let description = schemas[parent].get("description").cloned().unwrap_or_else(|| "".into());
    let discriminator = json!({ "propertyName": property, "mapping": mapping });
    let union =
        json!({ "description": description, "oneOf": references, "discriminator": discriminator });
    schemas.insert(parent.to_owned(), union);
}

/// Generators drop a union whose variants are anonymous.
fn name_variants(schemas: &mut Schemas, parent: &str) {
    let Some(variants) = schemas[parent]["oneOf"].as_array().cloned() else { return };
    let Some(tags) = variants.iter().map(tag).collect::<Option<Vec<_>>>() else { return };
    let Some((property, _)) = tags.first().cloned() else { return };
    let tagged = tags.into_iter().map(|(_, value)| value).zip(variants).collect();
    insert_union(schemas, parent, &property, tagged);
}

/// Generators cannot add fields to a union, so the fields are added to each of its variants.
fn distribute_over_variants(schemas: &mut Schemas, parent: &str) {
    let Some([base, fields]) = schemas[parent]["allOf"].as_array().map(Vec::as_slice) else {
        return;
    };
    let Some(union) = referenced_name(base).and_then(|name| schemas.get(name)) else { return };
    let Some(mapping) = union["discriminator"]["mapping"].as_object() else { return };
    let property = union["discriminator"]["propertyName"].as_str().unwrap_or_default().to_owned();
    let extend = |target: &Value| json!({ "allOf": [{ "$ref": target }, fields] });
    let variants = mapping.iter().map(|(tag, target)| (tag.clone(), extend(target))).collect();
    insert_union(schemas, parent, &property, variants);
}

fn describe_properties(schema: &mut Value) {
    for part in schema.get_mut("allOf").and_then(Value::as_array_mut).into_iter().flatten() {
        describe_properties(part);
    }
    let properties = schema.get_mut("properties").and_then(Value::as_object_mut);
    for (name, property) in properties.into_iter().flatten() {
        // The description of an optional reference is on its first alternative.
        let is_described = [&*property, &property["oneOf"][0], &property["oneOf"][1]]
            .iter()
            .any(|schema| schema.get("description").is_some());
        if let Some(text) = shared_description(name).filter(|_| !is_described) {
            property["description"] = text.into();
        }
    }
}
