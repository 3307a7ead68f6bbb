#![expect(clippy::disallowed_methods, reason = "the tests read and damage files")]

use std::fs;

use serde_json::{Value, json};
use tempfile::TempDir;

use super::fake::{API_KEY, Exchange, FakeWeaviate};
use super::{WeaviateSettings, WeaviateStore};
use crate::IndexError;
use crate::vector::VectorStore;
use crate::vector::tests::{DIMENSION, Model, RUN, check_store};

fn connect(fake: &FakeWeaviate, dir: &TempDir, api_key: &str) -> WeaviateStore {
    let (url, api_key) = (format!("{}/", fake.url), Some(api_key.to_owned()));
    let settings = WeaviateSettings { url, api_key, prefix: "n1".into() };
    WeaviateStore::new(dir.path(), None, settings).unwrap()
}

/// Returns a schema of the requests that the store makes. After changing it, run the test below
/// against the published schema.
fn used_api() -> Value {
    let [text, integer, number, flag, map] =
        ["string", "integer", "number", "boolean", "object"].map(|name| json!({ "type": name }));
    let list = |items: &Value| json!({ "type": "array", "items": items });
    let object = |properties: Value| json!({ "type": "object", "properties": properties });
    let operation = |request: Value, response: &Value| {
        json!({
            "parameters": [{ "in": "body", "schema": object(request) }],
            "responses": { "200": { "schema": response } },
        })
    };
    let property = object(json!({
        "name": text, "dataType": list(&text), "indexFilterable": flag, "indexSearchable": flag,
    }));
    let class = json!({
        "class": text, "vectorizer": text, "vectorIndexConfig": map, "properties": list(&property),
    });
    let stored = object(json!({
        "class": text, "id": { "format": "uuid" }, "properties": map, "vector": list(&number),
    }));
    let filter = object(json!({
        "path": list(&text),
        "operator": { "enum": ["ContainsAny"] },
        "valueIntArray": list(&integer),
    }));
    let selection = object(json!({ "class": text, "where": filter }));
    let shards = json!({ "parameters": [], "responses": { "200": { "schema": list(&map) } } });
    json!({
        "basePath": "/v1",
        "definitions": { "WhereFilter": filter },
        "paths": {
            "/schema": { "post": operation(class, &map) },
            "/schema/{className}": {
                "get": { "parameters": [], "responses": { "200": { "schema": map }, "404": {} } },
                "delete": { "parameters": [], "responses": { "200": {} } },
            },
            "/schema/{className}/shards": { "get": shards },
            "/batch/objects": {
                "post": operation(json!({ "objects": list(&stored) }), &list(&map)),
                "delete": operation(json!({ "match": selection, "output": text }), &map),
            },
            "/graphql": { "post": operation(json!({ "query": text }), &map) },
        },
    })
}

/// `cargo xtask corpus` runs this with Weaviate's published schema in place of ours.
#[test]
fn requests_and_responses_follow_the_schema() {
    let (fake, dir) = (FakeWeaviate::start(), TempDir::new().unwrap());
    let store = connect(&fake, &dir, API_KEY);
    check_store(&store);
    assert_eq!(store.open("queue", DIMENSION).unwrap().has_queued_vectors(), Ok(false));
    let schema = Swagger(match std::env::var_os("SCAIDRIVE_TEST_WEAVIATE_SCHEMA") {
        Some(path) => serde_json::from_slice(&fs::read(path).expect("the schema file")).unwrap(),
        None => used_api(),
    });
    for exchange in &fake.state.lock().unwrap().exchanges {
        assert_eq!(schema.check(exchange), Ok(()), "{} {}", exchange.method, exchange.path);
    }
    let filter = json!({ "$ref": "#/definitions/WhereFilter" });
    for wrong in [json!({ "operator": "In" }), json!({ "valueInt": [1] }), json!({ "value": 1 })] {
        assert!(schema.validate(&filter, &wrong).is_err(), "{wrong}");
    }
}

#[test]
fn failures_are_reported_and_leak_nothing() {
    let (fake, dir) = (FakeWeaviate::start(), TempDir::new().unwrap());
    let state = || fake.state.lock().unwrap();
    let denied = connect(&fake, &dir, "wrong").open("a", DIMENSION).err().unwrap();
    assert!(denied.to_string().contains("search.weaviate.api_key"), "{denied}");
    let store = connect(&fake, &dir, API_KEY);
    let (mut model, index) = (Model::new(), store.open("a", DIMENSION).unwrap());
    (0..20).for_each(|key| model.put(&*index, key, 2));
    let query = model.vector();

    state().is_down = true;
    assert!(matches!(index.search(&query, 5, &|_| true), Err(IndexError::Unavailable(_))));
    model.remove(&*index, 0);
    assert!(matches!(index.maintain(&RUN), Err(IndexError::Unavailable(_))));
    state().is_down = false;
    state().is_read_only = true;
    let rejected = index.put(50, [1; 32], std::slice::from_ref(&query), b"").unwrap_err();
    assert!(rejected.to_string().contains("read-only"), "{rejected}");
    state().is_read_only = false;
    model.check(&*index);

    state().ignores_filters = true;
    let hits = index.search(&query, 100, &|key| key < 2).unwrap();
    assert_eq!(hits.iter().map(|hit| hit.key).collect::<Vec<_>>(), [1, 1]);
    state().ignores_filters = false;

    // A power failure loses the end of the local log, but not the vectors in Weaviate.
    let path = dir.path().join("a").join(super::LOG_FILE);
    let log = fs::read(&path).unwrap();
    index.put(60, [2; 32], &vec![query.clone(); 20], b"").unwrap();
    drop(index);
    fs::write(&path, log).unwrap();
    let index = store.open("a", DIMENSION).unwrap();
    let hits = index.search(&query, 5, &|_| true).unwrap();
    assert!(hits.len() == 5 && hits.iter().all(|hit| hit.key < 20));
    assert_eq!(index.maintain(&RUN), Ok(true));
    assert_eq!(state().classes["ScaiDrive_n1_a"].len(), 38);

    state().classes.clear();
    assert!(matches!(index.search(&query, 5, &|_| true), Err(IndexError::Corrupt(_))));
    drop(index);
    assert_eq!(store.open("a", DIMENSION).unwrap().stamps(), []);
}

/// A Swagger 2.0 document. Validation covers the keywords that Weaviate's schema uses, and also
/// rejects properties that the schema does not list.
struct Swagger(Value);

impl Swagger {
    fn check(&self, exchange: &Exchange) -> Result<(), String> {
        let path = exchange.path.strip_prefix(self.0["basePath"].as_str().unwrap()).unwrap();
        let path = match path.strip_prefix("/schema/") {
            Some(rest) if rest.ends_with("/shards") => "/schema/{className}/shards",
            Some(_) => "/schema/{className}",
            None => path,
        };
        let operation = &self.0["paths"][path][exchange.method.to_lowercase()];
        let parameters = operation["parameters"].as_array().ok_or("no such operation")?;
        match parameters.iter().find(|parameter| parameter["in"] == "body") {
            Some(body) => self.validate(&body["schema"], &exchange.request)?,
            None if exchange.request.is_null() => {}
            None => return Err("unexpected body".into()),
        }
        let response = operation["responses"].get(exchange.status.to_string());
        self.validate(&response.ok_or("undocumented status")?["schema"], &exchange.response)
    }

    fn resolve<'a>(&'a self, schema: &'a Value) -> &'a Value {
        schema["$ref"].as_str().map_or(schema, |target| self.0.pointer(&target[1..]).unwrap())
    }

    fn validate(&self, schema: &Value, value: &Value) -> Result<(), String> {
        let schema = self.resolve(schema);
        let has_type = match schema["type"].as_str() {
            Some("object") => value.is_object(),
            Some("array") => value.is_array(),
            Some("string") => value.is_string(),
            Some("integer") => value.is_i64(),
            Some("number") => value.is_number(),
            Some("boolean") => value.is_boolean(),
            _ => true,
        };
        let is_uuid = |text: &str| text.split('-').map(str::len).eq([8, 4, 4, 4, 12]);
        if !has_type
            || schema["enum"].as_array().is_some_and(|allowed| !allowed.contains(value))
            || (schema["format"] == "uuid" && !value.as_str().is_some_and(is_uuid))
            || items(&schema["required"]).any(|name| value.get(name.as_str().unwrap()).is_none())
        {
            return Err(format!("{value} does not match {schema}"));
        }
        items(value).try_for_each(|item| self.validate(&schema["items"], item))?;
        let parts = items(&schema["allOf"]).map(|part| self.resolve(part)).chain([schema]);
        let listed: Vec<&Value> = parts.filter_map(|part| part.get("properties")).collect();
        for (name, member) in value.as_object().into_iter().flatten() {
            match listed.iter().find_map(|properties| properties.get(name)) {
                Some(schema) => self.validate(schema, member)?,
                None if listed.is_empty() => {
                    self.validate(&schema["additionalProperties"], member)?
                }
                None => return Err(format!("unknown property {name}")),
            }
        }
        Ok(())
    }
}

fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

/// The responses are those of `adapters/handlers/rest/handlers_graphql.go` in Weaviate.
#[test]
fn a_server_without_graphql_is_reported_with_its_settings() {
    let (fake, dir) = (FakeWeaviate::start(), TempDir::new().unwrap());
    let store = connect(&fake, &dir, API_KEY);
    let (mut model, index) = (Model::new(), store.open("a", DIMENSION).unwrap());
    model.put(&*index, 0, 1);
    for response in [
        (410, "graphql api is not supported in the current cluster configuration"),
        (422, "graphql api is disabled"),
    ] {
        fake.state.lock().unwrap().graphql_error = Some(response);
        let error = index.search(&model.vector(), 1, &|_| true).unwrap_err().to_string();
        assert!(error.contains("DISABLE_GRAPHQL and NAMESPACES_ENABLED"), "{error}");
    }
}

#[test]
fn a_missing_permission_and_the_limit_on_collections_are_named() {
    let (fake, dir) = (FakeWeaviate::start(), TempDir::new().unwrap());
    let (store, vector) = (connect(&fake, &dir, API_KEY), Model::new().vector());
    let use_index = |name: &str| -> Result<bool, IndexError> {
        let index = store.open(name, DIMENSION)?;
        index.put(0, [1; 32], std::slice::from_ref(&vector), b"")?;
        index.search(&vector, 1, &|_| true)?;
        index.has_queued_vectors()
    };
    for permission in ["update_data", "read_collections", "read_tenants"] {
        fake.state.lock().unwrap().denied = Some(permission);
        let error = use_index(permission).unwrap_err().to_string();
        assert!(error.contains(&format!("insufficient permissions to {permission}")), "{error}");
    }
    fake.state.lock().unwrap().collections_max = Some(3);
    let error = use_index("fourth").unwrap_err().to_string();
    assert!(error.contains("maximum number of collections (3)"), "{error}");
}
