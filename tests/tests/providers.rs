//! Embedding providers and policies through the API, against a fake provider on loopback.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::path::Path;
use std::sync::{Arc, Mutex};

use serde_json::{Value, json};
use tests::{Api, Server, Start, sign_in};

const PROVIDERS: &str = "/vectorization/providers";
const POLICIES: &str = "/vectorization/policies";
const KEY: &str = "sk-7f3a9c-do-not-store";

/// Starts a server that returns one vector of dimension 3. Returns its URL and the request headers.
fn fake_provider() -> (String, Arc<Mutex<String>>) {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let url = format!("http://{}/v1", listener.local_addr().expect("an address"));
    let seen = Arc::new(Mutex::new(String::new()));
    let log = Arc::clone(&seen);
    std::thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let mut reader = BufReader::new(&stream);
            let lines = (&mut reader).lines().map_while(Result::ok);
            let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
            let length = head.iter().find_map(|line| line.strip_prefix("content-length: "));
            let length = length.and_then(|text| text.parse().ok()).expect("a length");
            reader.read_exact(&mut vec![0; length]).expect("a body");
            *log.lock().expect("not poisoned") = head.join("\n");
            let body = json!({"data": [{"index": 0, "embedding": [1, 2, 3]}]});
            write!(&stream, "HTTP/1.1 200 OK\r\nconnection: close\r\n\r\n{body}").expect("sent");
        }
    });
    (url, seen)
}

fn administrator(server: &Server) -> Api {
    sign_in(server, "admin@scaidrive.local")
}

async fn call(api: &Api, method: &str, path: &str, body: Value, status: u16) -> Value {
    let body = Some(body).filter(|body| !body.is_null());
    let (found, response) = api.send(method, path, "", body).await.expect("a response");
    assert_eq!(found, status, "{method} {path}: {response}");
    assert!(!response.to_string().contains(KEY));
    response
}

async fn test(api: &Api, path: &str) -> Value {
    call(api, "POST", &format!("{path}/test"), Value::Null, 200).await
}

fn contains_key(path: &Path) -> bool {
    if path.is_dir() {
        let mut entries = std::fs::read_dir(path).expect("a directory");
        return entries.any(|entry| contains_key(&entry.expect("an entry").path()));
    }
    String::from_utf8_lossy(&std::fs::read(path).unwrap_or_default()).contains(KEY)
}

#[tokio::test]
async fn a_key_is_used_but_never_shown_or_stored_in_the_clear() {
    let home = tempfile::tempdir().unwrap();
    let key_file = home.path().join("secrets.key");
    std::fs::write(&key_file, "k".repeat(32)).unwrap();
    let mut start = Start::at(&home.path().join("data"));
    start.environment = vec![
        ("SCAIDRIVE_LOG".into(), "debug,openraft=off".into()),
        ("SCAIDRIVE_EGRESS_ALLOW".into(), "10.1.0.0/16, 127.0.0.1".into()),
        ("SCAIDRIVE_SECRETS_KEY_FILE".into(), key_file.display().to_string()),
    ];
    let server = start.ready();
    let (api, (url, seen)) = (administrator(&server), fake_provider());
    let new = json!({
        "name": "own", "kind": "openai_compatible", "endpoint": url, "model": "m", "api_key": KEY,
    });
    call(&sign_in(&server, "ann@example.com"), "POST", PROVIDERS, new.clone(), 403).await;
    assert!(seen.lock().unwrap().is_empty());
    let made = call(&api, "POST", PROVIDERS, new, 201).await;
    assert_eq!((&made["dimension"], &made["has_api_key"]), (&json!(3), &json!(true)));
    let path = format!("{PROVIDERS}/{}", made["id"].as_str().unwrap());

    let moved = call(&api, "PATCH", &path, json!({"endpoint": format!("{url}/b")}), 422).await;
    assert_eq!(moved["detail"][0]["loc"], json!(["body", "api_key"]));
    call(&api, "PATCH", &path, json!({"dimension": 4}), 200).await;
    assert!(test(&api, &path).await["error"].as_str().unwrap().contains("dimension 3"));
    assert_eq!(api.json(&path).await["health"]["status"], "failing");
    call(&api, "PATCH", &path, json!({"dimension": 3}), 200).await;
    seen.lock().unwrap().clear();
    assert_eq!(test(&api, &path).await["success"], true);
    assert!(seen.lock().unwrap().contains(&format!("authorization: Bearer {KEY}")));
    let audit = api.json("/enterprise/audit/events").await.to_string();
    assert!(audit.contains("vectorization.provider_updated") && !audit.contains(KEY));
    assert!(!server.log().contains(KEY));
    let start = server.kill();
    assert!(!contains_key(&home.path().join("data")));

    // Without the key file, and then without the allowed network, the provider stops working.
    for (removed, expected) in [(2, "secrets.key_file"), (1, "egress.allow")] {
        let mut start = start.clone();
        start.environment.remove(removed);
        let server = start.ready();
        let result = test(&administrator(&server), &path).await;
        assert!(result["error"].as_str().unwrap().contains(expected), "{result}");
    }
}

#[tokio::test]
async fn a_new_key_replaces_the_old_one_without_a_restart() {
    let home = tempfile::tempdir().unwrap();
    let mut start = Start::at(home.path());
    start.environment.push(("SCAIDRIVE_EGRESS_ALLOW".into(), "127.0.0.1".into()));
    let server = start.ready();
    let (api, (url, seen)) = (administrator(&server), fake_provider());
    let new = json!({"name": "own", "kind": "openai_compatible", "endpoint": url, "model": "m"});
    let made = call(&api, "POST", PROVIDERS, new, 201).await;
    let path = format!("{PROVIDERS}/{}", made["id"].as_str().unwrap());
    for key in ["sk-first", "sk-second"] {
        call(&api, "PATCH", &path, json!({"api_key": key}), 200).await;
        seen.lock().unwrap().clear();
        assert_eq!(test(&api, &path).await["success"], true);
        assert!(seen.lock().unwrap().contains(&format!("authorization: Bearer {key}")));
    }
}

#[tokio::test]
async fn providers_and_policies_are_validated_and_managed() {
    let home = tempfile::tempdir().unwrap();
    let mut start = Start::at(&home.path().join("data"));
    start
        .environment
        .push(("SCAIDRIVE_SEARCH_MODEL_DIR".into(), home.path().display().to_string()));
    let server = start.ready();
    let api = administrator(&server);
    let is_enabled =
        async || api.json("/admin/tenant").await["settings"]["vectorization_enabled"] == true;
    for (mut body, field) in [
        (json!({"kind": "other"}), "kind"),
        (json!({"kind": "openai"}), "api_key"),
        (json!({"kind": "openai", "api_key": "a\nb"}), "api_key"),
        (json!({"kind": "openai", "endpoint": fake_provider().0}), "endpoint"),
        (json!({"kind": "openai_compatible"}), "endpoint"),
        (json!({"kind": "bedrock", "api_key": KEY, "region": "a/b"}), "region"),
        (json!({"kind": "local", "model": "../a"}), "model"),
        (json!({"kind": "local", "dimension": 5}), "dimension"),
    ] {
        body["name"] = json!("bad");
        let error = call(&api, "POST", PROVIDERS, body, 422).await;
        assert_eq!(error["detail"][0]["loc"], json!(["body", field]));
    }
    assert!(!is_enabled().await);

    let local = json!({"name": "local", "kind": "local"});
    let (status, made) = api.send("POST", PROVIDERS, "once", Some(local.clone())).await.unwrap();
    assert_eq!((status, &made["dimension"], &made["is_default"]), (201, &json!(384), &json!(true)));
    let repeated = api.send("POST", PROVIDERS, "once", Some(local.clone())).await.unwrap();
    assert_eq!(repeated.1["id"], made["id"]);
    call(&api, "POST", PROVIDERS, local, 409).await;
    assert!(is_enabled().await);
    let provider = format!("{PROVIDERS}/{}", made["id"].as_str().unwrap());
    assert!(test(&api, &provider).await["error"].as_str().unwrap().contains("search.model_dir"));

    call(&api, "POST", POLICIES, json!({"name": "typo", "paths": ["/a"]}), 422).await;
    let shares = json!([api.make_share().await]);
    let new = json!({"name": "p", "provider_id": made["id"], "share_ids": shares});
    let policy = call(&api, "POST", POLICIES, new, 201).await;
    let policy = format!("{POLICIES}/{}", policy["id"].as_str().unwrap());
    call(&api, "DELETE", &provider, Value::Null, 422).await;
    tokio::join!(
        call(&api, "PATCH", &policy, json!({"provider_id": null}), 200),
        call(&api, "PATCH", &policy, json!({"mime_types": ["text/*"]}), 200),
    );
    let listed = &api.json(POLICIES).await["policies"][0];
    assert_eq!((&listed["share_ids"], &listed["mime_types"]), (&shares, &json!(["text/*"])));
    for path in [&provider, &policy] {
        call(&api, "DELETE", path, Value::Null, 204).await;
        call(&api, "GET", path, Value::Null, 404).await;
    }
    assert!(!is_enabled().await);
}
