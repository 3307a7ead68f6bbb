use axum::body::{Body, to_bytes};
use http::Request;
use serde_json::{Map, Value, json};

use crate::{REQUEST_BYTES_MAX, Tool, ToolRunner, called_tool, respond};

struct Echo;

impl ToolRunner for Echo {
    fn offers(&self, tool: Tool) -> bool {
        !tool.writes()
    }

    async fn run(&self, tool: Tool, arguments: Map<String, Value>) -> Result<Value, String> {
        tool.check_names(&arguments)?;
        Ok(json!({ "tool": tool.name(), "arguments": arguments }))
    }
}

async fn post(headers: &[(&str, &str)], body: String) -> (u16, Value) {
    let mut request = Request::post("/mcp")
        .header("host", "drive.example.com")
        .header("accept", "application/json, text/event-stream")
        .header("content-type", "application/json");
    for (name, value) in headers {
        request = request.header(*name, *value);
    }
    let response = respond(Echo, request.body(Body::from(body)).unwrap()).await;
    assert!(!response.headers().contains_key("mcp-session-id"));
    let status = response.status().as_u16();
    let body = to_bytes(response.into_body(), usize::MAX).await.unwrap();
    (status, serde_json::from_slice(&body).unwrap_or_default())
}

fn message(method: &str, params: Value) -> String {
    json!({ "jsonrpc": "2.0", "id": 1, "method": method, "params": params }).to_string()
}

async fn call(method: &str, params: Value) -> Value {
    post(&[], message(method, params)).await.1
}

#[tokio::test]
async fn tools_work_without_a_session() {
    let client = json!({ "name": "test", "version": "1" });
    let hello =
        json!({ "protocolVersion": "2025-06-18", "capabilities": {}, "clientInfo": client });
    let server = &call("initialize", hello).await["result"];
    assert_eq!(server["protocolVersion"], "2025-06-18");
    assert_eq!(server["capabilities"], json!({ "tools": {} }));

    let listed = call("tools/list", json!({})).await;
    let tools = listed["result"]["tools"].as_array().unwrap();
    assert_eq!(tools.len(), 7);
    for tool in tools {
        assert_eq!(tool["annotations"]["readOnlyHint"], true);
        let schema = &tool["inputSchema"];
        for name in schema["required"].as_array().unwrap() {
            assert!(schema["properties"][name.as_str().unwrap()].is_object(), "{tool}");
        }
    }

    let found =
        call("tools/call", json!({ "name": "search", "arguments": { "query": "a" } })).await;
    let expected = json!({ "tool": "search", "arguments": { "query": "a" } });
    assert_eq!(found["result"]["structuredContent"], expected);
    assert_eq!(found["result"]["content"][0]["text"], expected.to_string());
}

#[tokio::test]
async fn the_protocol_without_a_handshake_works() {
    let meta = json!({
        "io.modelcontextprotocol/protocolVersion": "2026-07-28",
        "io.modelcontextprotocol/clientCapabilities": {},
        "io.modelcontextprotocol/clientInfo": { "name": "test", "version": "1" },
    });
    let headers = [
        ("mcp-protocol-version", "2026-07-28"),
        ("mcp-method", "tools/call"),
        ("mcp-name", "list_shares"),
    ];
    let body = message("tools/call", json!({ "name": "list_shares", "_meta": meta }));
    let (status, response) = post(&headers, body).await;
    assert_eq!(status, 200, "{response}");
    assert_eq!(response["result"]["structuredContent"]["tool"], "list_shares");
}

#[tokio::test]
async fn bad_requests_are_rejected() {
    let typo = call("tools/call", json!({ "name": "search", "arguments": { "share": 1 } })).await;
    assert_eq!(typo["result"]["isError"], true);
    assert!(typo["result"]["content"][0]["text"].as_str().unwrap().contains("share_id"));
    assert_eq!(call("tools/call", json!({ "name": "delete_file" })).await["error"]["code"], -32602);
    assert_eq!(call("tools/call", json!({ "name": "move_item" })).await["error"]["code"], -32602);
    assert_eq!(call("files/delete", json!({})).await["error"]["code"], -32601);
    let long = message("ping", json!({ "padding": "a".repeat(REQUEST_BYTES_MAX) }));
    for body in [String::new(), "{".into(), "[]".into(), "[".repeat(10_000), long] {
        assert!((400..500).contains(&post(&[], body).await.0));
    }
}

#[test]
fn a_tool_says_whether_it_writes_and_is_recognised_in_a_request() {
    for tool in Tool::ALL {
        let definition = json!(tool.definition());
        let hints = &definition["annotations"];
        assert_eq!(hints["readOnlyHint"], !tool.writes());
        let replaces = matches!(tool, Tool::UpdateFile | Tool::MoveItem);
        assert_eq!(hints["destructiveHint"] == true, replaces);
        let schema = &definition["inputSchema"];
        for name in schema["required"].as_array().unwrap() {
            assert!(schema["properties"][name.as_str().unwrap()].is_object(), "{definition}");
        }
        let request = |method| message(method, json!({ "name": tool.name() })).into_bytes();
        assert_eq!(called_tool(&request("tools/call")), Some(tool));
        assert_eq!(called_tool(&request("prompts/get")), None);
    }
    assert_eq!(called_tool(b"[7]"), None);
}
