//! A Weaviate server on loopback that records its requests and responses.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use axum::Router;
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use serde_json::{Value, json};
use tokio::runtime::Runtime;

pub(super) const API_KEY: &str = "secret";
/// The most objects that one request deletes.
const DELETE_LIMIT: usize = 50;

pub(super) struct Exchange {
    pub(super) method: String,
    pub(super) path: String,
    pub(super) request: Value,
    pub(super) status: u16,
    pub(super) response: Value,
}

#[derive(Default)]
pub(super) struct FakeState {
    /// Objects by class and id.
    pub(super) classes: BTreeMap<String, BTreeMap<String, Value>>,
    pub(super) exchanges: Vec<Exchange>,
    pub(super) is_down: bool,
    pub(super) is_read_only: bool,
    pub(super) ignores_filters: bool,
    /// The status and message for every query.
    pub(super) graphql_error: Option<(u16, &'static str)>,
    /// With `ASYNC_INDEXING`, the ids of the objects that a query does not find yet.
    pub(super) queue: Option<BTreeSet<String>>,
    /// A permission that the key's role lacks.
    pub(super) denied: Option<&'static str>,
    /// `MAXIMUM_ALLOWED_COLLECTIONS_COUNT`.
    pub(super) collections_max: Option<usize>,
}

pub(super) struct FakeWeaviate {
    pub(super) url: String,
    pub(super) state: Arc<Mutex<FakeState>>,
    _runtime: Runtime,
}

impl FakeWeaviate {
    #[expect(clippy::disallowed_types, reason = "the fake listens on loopback")]
    pub(super) fn start() -> Self {
        let state = Arc::new(Mutex::new(FakeState::default()));
        let shared = Arc::clone(&state);
        let handler = move |method: Method, uri: Uri, headers: HeaderMap, body: String| async move {
            if headers
                .get("authorization")
                .is_none_or(|value| *value != format!("Bearer {API_KEY}"))
            {
                return (StatusCode::UNAUTHORIZED, String::new());
            }
            let (method, path) = (method.to_string(), uri.path().to_owned());
            let request = serde_json::from_str(&body).unwrap_or_default();
            let mut state = shared.lock().unwrap();
            let (status, response) = state.respond(&method, &path, &request);
            let text = if response.is_null() { String::new() } else { response.to_string() };
            state.exchanges.push(Exchange { method, path, request, status, response });
            (StatusCode::from_u16(status).unwrap(), text)
        };
        let runtime = Runtime::new().unwrap();
        let listener = runtime.block_on(tokio::net::TcpListener::bind("127.0.0.1:0")).unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        runtime.spawn(axum::serve(listener, Router::new().fallback(handler)).into_future());
        Self { url, state, _runtime: runtime }
    }
}

fn errors(message: &str) -> Value {
    json!({ "error": [{ "message": message }] })
}

fn between<'a>(text: &'a str, start: &str, end: char) -> Option<&'a str> {
    Some(text.split_once(start)?.1.split_once(end)?.0)
}

/// Returns what Weaviate's role-based access control requires for a request.
fn permissions(method: &str, path: &str) -> &'static [&'static str] {
    match (method, path) {
        ("POST", "/v1/graphql") => &["read_collections", "read_data"],
        ("POST", "/v1/batch/objects") => &["create_data", "update_data"],
        ("DELETE", "/v1/batch/objects") => &["delete_data"],
        ("POST", _) => &["create_collections"],
        ("DELETE", _) => &["delete_collections"],
        _ if path.ends_with("/shards") => &["read_tenants"],
        _ => &["read_collections"],
    }
}

impl FakeState {
    fn respond(&mut self, method: &str, path: &str, body: &Value) -> (u16, Value) {
        if let Some(denied) = self.denied.filter(|it| permissions(method, path).contains(it)) {
            return (403, errors(&format!("user 'node' has insufficient permissions to {denied}")));
        }
        let count = self.classes.len();
        match (method, path, path.strip_prefix("/v1/schema/")) {
            _ if self.is_down => (500, errors("out of order")),
            ("GET", _, Some(class)) if self.classes.contains_key(class) => {
                (200, json!({ "class": class }))
            }
            ("GET", _, Some(rest)) if rest.ends_with("/shards") => {
                let is_indexing = self.queue.as_ref().is_some_and(|queue| !queue.is_empty());
                let status = if is_indexing { "INDEXING" } else { "READY" };
                (200, json!([{ "name": "shard", "status": status, "vectorQueueSize": 0 }]))
            }
            ("POST", "/v1/schema", _) if self.collections_max == Some(count) => {
                (422, errors(&format!("maximum number of collections ({count}) reached")))
            }
            ("DELETE", _, Some(class)) => {
                self.classes.remove(class);
                (200, Value::Null)
            }
            ("POST", "/v1/schema", _) => {
                let class = body["class"].as_str().unwrap();
                assert!(self.classes.insert(class.to_owned(), BTreeMap::new()).is_none());
                (200, body.clone())
            }
            ("POST", "/v1/batch/objects", _) => {
                let objects = body["objects"].as_array().unwrap();
                (200, objects.iter().map(|object| self.insert(object.clone())).collect())
            }
            ("DELETE", "/v1/batch/objects", _) => self.delete(&body["match"]),
            ("POST", "/v1/graphql", _) => match self.graphql_error {
                Some((status, message)) => (status, errors(message)),
                None => (200, self.query(body["query"].as_str().unwrap())),
            },
            _ => (404, Value::Null),
        }
    }

    fn insert(&mut self, mut object: Value) -> Value {
        if self.is_read_only {
            object["result"] = json!({ "status": "FAILED", "errors": errors("read-only") });
            return object;
        }
        let class = self.classes.get_mut(object["class"].as_str().unwrap()).unwrap();
        let id = object["id"].as_str().unwrap().to_owned();
        if let Some(queue) = &mut self.queue {
            queue.insert(id.clone());
        }
        class.insert(id, object.clone());
        object["result"] = json!({ "status": "SUCCESS" });
        object
    }

    fn delete(&mut self, selection: &Value) -> (u16, Value) {
        let Some(class) = self.classes.get_mut(selection["class"].as_str().unwrap()) else {
            return (422, errors("no such class"));
        };
        let keys = selection["where"]["valueIntArray"].as_array().unwrap();
        let selected =
            class.extract_if(.., |_, object| keys.contains(&object["properties"]["key"]));
        let count = selected.take(DELETE_LIMIT).count();
        let results =
            json!({ "matches": count, "limit": DELETE_LIMIT, "successful": count, "failed": 0 });
        (200, json!({ "results": results }))
    }

    fn query(&self, query: &str) -> Value {
        let name = between(query, "{Get{", '(').unwrap();
        let Some(class) = self.classes.get(name) else {
            return json!({ "errors": [{ "message": "Cannot query field" }] });
        };
        let list = |name: &str| -> Option<Vec<f64>> {
            Some(between(query, name, ']')?.split(',').map(|n| n.parse().unwrap()).collect())
        };
        let (vector, keys) = (list("{vector:[").unwrap(), list("valueInt:["));
        let limit = between(query, "limit:", ')').unwrap().split(' ').next().unwrap();
        let mut found = Vec::new();
        for (id, object) in class {
            if self.queue.as_ref().is_some_and(|queue| queue.contains(id)) {
                continue;
            }
            let key = object["properties"]["key"].as_f64().unwrap();
            let is_listed = keys.as_ref().is_some_and(|keys| keys.contains(&key));
            if self.ignores_filters || is_listed == query.contains("operator:ContainsAny") {
                let stored = object["vector"].as_array().unwrap().iter().filter_map(Value::as_f64);
                let distance = 1.0 - stored.zip(&vector).map(|(a, b)| a * b).sum::<f64>();
                let mut hit = object["properties"].clone();
                hit["_additional"] = json!({ "distance": distance });
                found.push((distance, hit));
            }
        }
        found.sort_by(|a, b| a.0.total_cmp(&b.0));
        let hits: Vec<_> =
            found.into_iter().take(limit.parse().unwrap()).map(|hit| hit.1).collect();
        json!({ "data": { "Get": { name: hits } } })
    }
}
