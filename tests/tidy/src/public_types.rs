//! The API's requests accept no unknown enum value.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::finding::{Finding, assert_none, assert_places};
use crate::tree::{self, TextFile};

const SOURCES: [&str; 2] = ["api/types/src/", "api/client/src/"];

/// A `pub struct` or `pub enum`.
struct Definition<'a> {
    place: String,
    name: &'a str,
    attributes: String,
    /// From the name to the end.
    body: String,
}

fn first_word(text: &str) -> &str {
    text.split(|it: char| !it.is_alphanumeric() && it != '_').next().unwrap_or_default()
}

fn definitions(file: &TextFile) -> Vec<Definition<'_>> {
    let lines: Vec<&str> = file.text.lines().collect();
    let definition = |index: usize| {
        let (indent, declaration) = lines[index].split_once("pub ")?;
        let (kind, rest) = declaration.split_once(' ')?;
        // A macro's types are named where it is called.
        if !matches!(kind, "struct" | "enum") || !indent.trim().is_empty() || rest.starts_with('$')
        {
            return None;
        }
        let end = format!("{indent}}}");
        let above = lines[..index].iter().rev().take_while(|it| !it.is_empty() && **it != end);
        let below = lines[index + 1..].iter().take_while(|it| rest.ends_with('{') && **it != end);
        Some(Definition {
            place: format!("{}:{}", file.path, index + 1),
            name: first_word(rest),
            attributes: above.copied().filter(|it| !it.trim().starts_with("//")).collect(),
            body: Vec::from_iter(std::iter::once(rest).chain(below.copied())).join("\n"),
        })
    };
    (0..lines.len()).filter_map(definition).collect()
}

/// Adds the names of the schemas that `part` of an OpenAPI document refers to, at any depth.
fn collect_schemas(document: &Value, part: &Value, names: &mut BTreeSet<String>) {
    for name in part.to_string().split("#/components/schemas/").skip(1).map(first_word) {
        if names.insert(name.to_owned()) {
            collect_schemas(document, &document["components"]["schemas"][name], names);
        }
    }
}

fn check_requests(types: &[Definition<'_>], document: &Value) -> Vec<Finding> {
    let mut requests = BTreeSet::new();
    for path in document["paths"].as_object().expect("paths").values() {
        for operation in path.as_object().expect("operations").values() {
            collect_schemas(document, &operation["requestBody"], &mut requests);
        }
    }
    let is_request = |found: &Definition<'_>| {
        let schema = found.attributes.split("(as = ").nth(1).map_or(found.name, first_word);
        requests.contains(schema) || found.attributes.contains("IntoParams")
    };
    let lenient = types.iter().filter(|it| it.body.contains("crate::unknown::") && is_request(it));
    let rule = "a request accepts unknown enum values";
    lenient.map(|it| Finding::new(&it.place, rule, "give the response its own type")).collect()
}

fn public_types() -> Vec<Definition<'static>> {
    let is_source = |file: &&TextFile| SOURCES.iter().any(|it| file.path.starts_with(it));
    tree::files().iter().filter(is_source).flat_map(definitions).collect()
}

#[test]
fn requests_are_strict() {
    let document = serde_json::from_str(&tree::file("deploy/openapi.json").text).expect("JSON");
    assert_none(check_requests(&public_types(), &document));
}

#[test]
fn a_lenient_part_of_a_request_is_found() {
    let body = "{\n    #[serde(deserialize_with = \"crate::unknown::none\")]\n}\n";
    let file = TextFile::planted("a.rs", &format!("pub struct Part {body}pub struct Reply {body}"));
    let document = serde_json::json!({
        "paths": { "/": { "post": { "requestBody": "#/components/schemas/Request" } } },
        "components": { "schemas": { "Request": "#/components/schemas/Part" } },
    });
    assert_places(&check_requests(&definitions(&file), &document), &["a.rs:1"]);
}
