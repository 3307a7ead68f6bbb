//! Builds a request for each route of `exempt.txt`, from the OpenAPI document and `outsiders.txt`.

use serde_json::{Map, Value, json};

use super::scene::Stage;
use super::table::{Row, Table, lines};

const ROUTE_KINDS: [&str; 4] = ["open", "users", "directory", "closed"];
/// The type and the id of what lies outside the grant, and of what lies inside.
const OUTSIDE: [(&str, &str); 3] =
    [("share", "{share}"), ("folder", "{ancestor}"), ("file", "{sibling}")];
const INSIDE: [(&str, &str); 2] = [("folder", "{folder}"), ("file", "{file}")];

pub(super) struct Probe {
    pub(super) row: Row,
    /// Who may get a success: see `outsiders.txt`.
    pub(super) kind: String,
    /// Whether it reads something within the grant.
    pub(super) is_inside: bool,
    /// Whether a rejection of its form would leave the route's own checks untested.
    pub(super) needs_valid_input: bool,
}

/// Fills in one request's parameters.
struct Filler<'a> {
    document: &'a Value,
    table: &'a Table,
    target: (&'a str, &'a str),
}

impl Filler<'_> {
    /// Returns the value that the table gives to parameters and fields of this name.
    fn given(&self, name: &str) -> Option<String> {
        let mut rows = self.table.cases.iter();
        let row =
            rows.find(|row| row.kind == "value" && row.method.split(',').any(|it| it == name));
        row.map(|row| row.url.replace("TYPE", self.target.0).replace("TARGET", self.target.1))
    }

    /// A parameter such as `{id}` is also looked up by the segment before it, as `shares/`.
    fn path(&self, path: &str) -> String {
        let mut segments: Vec<String> = Vec::new();
        let mut before = "";
        for segment in path.split('/') {
            let name = segment.strip_prefix('{').map(|name| name.trim_matches(['{', '}']));
            let value = name.map(|name| {
                let value = self.given(&format!("{before}/")).or_else(|| self.given(name));
                value.unwrap_or_else(|| "{share}".to_owned())
            });
            segments.push(value.unwrap_or_else(|| segment.to_owned()));
            before = segment;
        }
        segments.join("/")
    }

    /// Returns a value with the fields that a schema requires.
    fn value(&self, name: &str, schema: &Value) -> Value {
        if let Some(reference) = schema["$ref"].as_str() {
            return self.value(name, self.document.pointer(&reference[1..]).expect("a schema"));
        }
        if let Some(first) = ["oneOf", "allOf"].iter().find_map(|key| schema[key].get(0)) {
            return self.value(name, first);
        }
        let kind = schema["type"].as_str().or(schema["type"][0].as_str());
        match (kind, self.given(name)) {
            (Some("object"), _) => {
                let required = schema["required"].as_array().into_iter().flatten();
                let fields = required.filter_map(Value::as_str).map(|field| {
                    (field.to_owned(), self.value(field, &schema["properties"][field]))
                });
                Value::Object(fields.collect::<Map<_, _>>())
            }
            (Some("array"), _) => json!([self.value(name, &schema["items"])]),
            (Some("boolean"), _) => json!(true),
            (Some("integer" | "number"), _) => json!(1),
            (_, Some(given)) => json!(given),
            (_, None) => schema["enum"].get(0).cloned().unwrap_or_else(|| json!("a")),
        }
    }

    fn query(&self, operation: &Value) -> String {
        let mut pairs = Vec::new();
        for parameter in operation["parameters"].as_array().into_iter().flatten() {
            let name = parameter["name"].as_str().unwrap_or_default();
            let is_wanted = parameter["required"] == true || self.given(name).is_some();
            if parameter["in"] == "query" && is_wanted {
                let value = self.value(name, &parameter["schema"]);
                let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
                pairs.push(format!("{name}={text}"));
            }
        }
        if pairs.is_empty() { String::new() } else { format!("?{}", pairs.join("&")) }
    }

    fn request(&self, (line, method, route): (usize, &str, &str), listed: Option<&Row>) -> Row {
        let operation = &self.document["paths"][format!("/api/v1/{route}")][method.to_lowercase()];
        let fill =
            |text: String| text.replace("TYPE", self.target.0).replace("TARGET", self.target.1);
        let given = |key: &str| listed.filter(|row| row.has(key)).map(|row| fill(row.one(key)));
        let request = given("request").unwrap_or_else(|| match route.split_once(':') {
            _ if operation.is_object() => {
                format!("{method} {}{}", self.path(route), self.query(operation))
            }
            Some((_, path)) if path.starts_with('/') && !path.contains('{') => {
                format!("{} {path}", method.replace("ANY", "GET"))
            }
            _ => panic!("`{method} {route}` needs a request in outsiders.txt"),
        });
        let (verb, url) = request.split_once(' ').expect("a method and a URL");
        let schema = &operation["requestBody"]["content"]["application/json"]["schema"];
        let generated = schema.is_object().then(|| self.value("", schema).to_string());
        let body = given("body").filter(|_| method != "GET").or(generated);
        let attributes = [("body", body), ("header", given("header"))].into_iter();
        let attributes = attributes.filter_map(|(key, text)| Some((key.to_owned(), text?)));
        Row::new(("exempt.txt", line), (&verb.replace("METHOD", method), url), attributes.collect())
    }
}

/// Returns whether the API's own table opens a route to users, and not only to administrators or
/// without a sign-in.
fn is_for_users(who: &[(usize, String)], method: &str, route: &str) -> bool {
    who.iter().any(|(_, line)| {
        let words: Vec<&str> = line.split(' ').collect();
        matches!(words[..], ["user", methods, path]
            if path.strip_prefix("/api/v1/") == Some(route) && methods.contains(method))
    })
}

pub(super) fn probes(stage: &Stage, table: &Table) -> Vec<Probe> {
    let document = stage.admin("GET", "openapi.json", Value::Null);
    let (who, mut probes) =
        (lines("../../../api/server/protocols/router/tests/requests/who.txt"), Vec::<Probe>::new());
    for (line, text) in lines("exempt.txt") {
        let (methods, route) = text.split_once(' ').expect("methods and a route");
        for method in methods.split(',') {
            let listed = table.cases.iter().find(|row| {
                ROUTE_KINDS.contains(&row.kind.as_str())
                    && row.url == route
                    && row.method.split(',').any(|it| it == method)
            });
            let inside = INSIDE.into_iter().filter(|_| method == "GET");
            let first = probes.len();
            for target in OUTSIDE.into_iter().chain(inside) {
                let filler = Filler { document: &document, table, target };
                let row = filler.request((line, method, route), listed);
                let is_same = |probe: &Probe| {
                    (&probe.row.url, probe.row.one("body")) == (&row.url, row.one("body"))
                };
                if !probes[first..].iter().any(is_same) {
                    probes.push(Probe {
                        row,
                        kind: listed.map_or("closed", |row| row.kind.as_str()).to_owned(),
                        is_inside: INSIDE.contains(&target),
                        needs_valid_input: is_for_users(&who, method, route)
                            && !listed.is_some_and(|row| row.has("except")),
                    });
                }
            }
        }
    }
    probes
}
