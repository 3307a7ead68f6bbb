//! Checks that every route has a row in `surfaces.txt`, or a reason in `exempt.txt`.
//!
//! The server lists its REST routes and MCP tools. A router cannot list the others, so they are
//! read from the source.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use super::scene::Stage;
use super::table::{Row, lines};

const METHODS: [&str; 8] = ["get", "head", "post", "put", "patch", "delete", "options", "any"];
/// The folders below `api/server/protocols` that can define routes.
const SOURCES: [&str; 6] =
    ["router/src", "dav/src", "files/src", "http/src", "identity/src", "manage/src"];
/// The code that serves several operations on one route, selected by a name in capitals.
const DISPATCHERS: [(&str, &str); 3] =
    [("dav/mod.rs", "dav"), ("dav/nextcloud/", "nextcloud"), ("wopi/", "wopi")];

/// Returns a message for each route that is missing from the rule tables, or only in them.
pub(super) fn check(stage: &Stage) -> Vec<String> {
    let rest = rest_routes(&stage.admin("GET", "openapi.json", Value::Null));
    let others = SOURCES.into_iter().flat_map(source_routes);
    let mut served: BTreeSet<String> = rest.iter().cloned().chain(others).collect();
    let list = json!({"jsonrpc": "2.0", "id": 1, "method": "tools/list"});
    for tool in stage.admin("POST", "/mcp", list)["result"]["tools"].as_array().expect("a list") {
        served.insert(format!("{} mcp", tool["name"].as_str().expect("a name")));
    }
    let cases = &stage.table.cases;
    let mut listed: BTreeSet<_> = cases.iter().filter_map(|row| rest_route(row, &rest)).collect();
    let exempt = lines("exempt.txt");
    let named = cases.iter().flat_map(|row| row.all("route"));
    for line in named.chain(exempt.iter().map(|(_, line)| line.as_str())) {
        let (methods, path) = line.split_once(' ').expect("methods and a path");
        listed.extend(methods.split(',').map(|method| format!("{method} {path}")));
    }
    let message = |route: &String| match served.contains(route) {
        true => format!("`{route}` needs a row in surfaces.txt or a reason in exempt.txt"),
        false => format!("`{route}` is listed, but is not a route"),
    };
    served.symmetric_difference(&listed).map(message).collect()
}

fn rest_routes(document: &Value) -> Vec<String> {
    let mut routes = Vec::new();
    for (path, operations) in document["paths"].as_object().expect("paths") {
        let path = path.trim_start_matches("/api/v1/");
        let methods = METHODS.into_iter().filter(|method| operations[method].is_object());
        routes.extend(methods.map(|method| format!("{} {path}", method.to_uppercase())));
    }
    routes
}

/// Returns the most specific REST route that matches a request.
fn rest_route(row: &Row, routes: &[String]) -> Option<String> {
    let request = format!("{} {}", row.method, row.url.split('?').next()?);
    let matches = |route: &&String| {
        let (route, request) = (route.split('/'), request.split('/'));
        route.clone().count() == request.clone().count()
            && route.zip(request).all(|(part, given)| part == given || part.starts_with('{'))
    };
    routes.iter().filter(matches).min_by_key(|route| route.matches('{').count()).cloned()
}

/// Returns `METHOD MODULE:PATH` for each `.route(…)`, and `NAME DISPATCHER` for each operation.
fn source_routes(folder: &str) -> Vec<String> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../api/server/protocols").join(folder);
    let mut routes = Vec::new();
    for file in product_files(&root) {
        let name = file.strip_prefix(&root).expect("it is below the root").to_string_lossy();
        let text = std::fs::read_to_string(&file).expect("text");
        let module = name.split(['/', '.']).next().expect("a name");
        let calls = [".route(", ".route_service(", ".nest_service("];
        for call in calls.into_iter().flat_map(|call| text.split(call).skip(1)) {
            let (path, handlers) = arguments(call).split_once(',').expect("two arguments");
            let path = path.split('"').nth(1).unwrap_or(path.trim());
            let calls = handlers.split('(').filter_map(|it| it.rsplit(['.', ':', ' ']).next());
            let mut methods: Vec<&str> = calls.filter(|word| METHODS.contains(word)).collect();
            methods.extend(methods.is_empty().then_some("any"));
            let route = |method: &str| format!("{} {module}:{path}", method.to_uppercase());
            routes.extend(methods.into_iter().map(route));
        }
        for (_, dispatcher) in DISPATCHERS.iter().filter(|(prefix, _)| name.starts_with(prefix)) {
            let patterns = text.lines().filter_map(|line| Some(line.split_once("=>")?.0));
            let literals = patterns.flat_map(|pattern| pattern.split('"').skip(1).step_by(2));
            let is_name = |it: &&str| it.contains(char::is_uppercase) && *it == it.to_uppercase();
            routes.extend(literals.filter(is_name).map(|name| format!("{name} {dispatcher}")));
        }
    }
    routes
}

/// Returns the text up to the parenthesis that closes a call.
fn arguments(text: &str) -> &str {
    let mut depth = 1;
    let end = text.find(|character| {
        depth += i32::from(character == '(') - i32::from(character == ')');
        depth == 0
    });
    &text[..end.expect("balanced parentheses")]
}

/// Leaves out tests, the operator's private socket, and the code that registers REST routes.
fn product_files(path: &Path) -> Vec<PathBuf> {
    let skipped = ["tests", "socket", "routing"];
    match std::fs::read_dir(path) {
        _ if path.file_stem().is_some_and(|stem| skipped.iter().any(|it| stem == *it)) => {
            Vec::new()
        }
        Ok(entries) => entries.flatten().flat_map(|entry| product_files(&entry.path())).collect(),
        Err(_) => Vec::from_iter(path.extension().filter(|it| *it == "rs").map(|_| path.into())),
    }
}
