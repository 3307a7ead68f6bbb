//! ZIP archives, previews, and what a node does differently behind a reverse proxy.

use std::collections::BTreeMap;
use std::io::{Cursor, Read};
use std::process::Command;

use reqwest::header::HeaderMap;
use reqwest::{Client, RequestBuilder, Response};
use serde_json::{Value, json};
use tempfile::TempDir;
use tests::{Api, Server, Start, TIMEOUT};

/// A node with one user, who owns a share.
pub(crate) struct Owner {
    pub(crate) server: Server,
    pub(crate) api: Api,
    pub(crate) share: String,
    pub(crate) token: String,
    pub(crate) http: Client,
    scratch: TempDir,
}

impl Owner {
    pub(crate) async fn start(configure: impl FnOnce(&mut Start)) -> Self {
        let scratch = tempfile::tempdir().expect("a scratch folder");
        let mut start = Start::at(&scratch.path().join("node"));
        configure(&mut start);
        let mut server = start.ready();
        if !start.listen.ends_with(":0") {
            server.url = format!("http://{}", start.listen);
        }
        let token = server.token("owner@example.com");
        let api = Api::new(&server.url, &token, TIMEOUT);
        let share = api.make_share().await;
        let http = Client::builder().redirect(reqwest::redirect::Policy::none()).timeout(TIMEOUT);
        Self { server, api, share, token, http: http.build().expect("a client"), scratch }
    }

    /// Sends a request that must succeed.
    pub(crate) async fn send(&self, method: &str, path: &str, body: Option<Value>) -> Value {
        let (status, body) = self.api.send(method, path, "", body).await.expect("a response");
        assert!(status < 300, "{method} {path}: {body}");
        body
    }

    /// Uploads files to a share that allows any name.
    pub(crate) async fn put(&self, files: &[(&str, &str)]) {
        let policy = json!({ "settings": { "name_policy": "any" } });
        self.send("PATCH", &format!("/shares/{}", self.share), Some(policy)).await;
        let files = files.iter().map(|(path, text)| ((*path).to_owned(), (*text).to_owned()));
        let key = node_base::sha256(&crate::random_bytes(8)).to_string();
        let files: Vec<(String, String)> = files.collect();
        let mut body = Value::Null;
        // A busy node responds with 503, and the key makes the retry safe.
        for _ in 0..3 {
            let status;
            (status, body) =
                self.api.upload_batch(&self.share, &key, &files).await.expect("a response");
            if status != 503 {
                break;
            }
        }
        let results = body["results"].as_array().unwrap_or_else(|| panic!("{body}"));
        assert!(results.iter().all(|result| result["file"].is_object()), "{body}");
    }

    pub(crate) async fn id(&self, path: &str) -> String {
        let item = self.api.json(&format!("/shares/{}/items?path={path}", self.share)).await;
        item["id"].as_str().expect("an id").to_owned()
    }

    pub(crate) fn get(&self, path: &str) -> RequestBuilder {
        self.http.get(format!("{}/api/v1{path}", self.server.url)).bearer_auth(&self.token)
    }
}

pub(crate) fn header<'a>(headers: &'a HeaderMap, name: &str) -> &'a str {
    headers.get(name).map_or("", |value| value.to_str().expect("ASCII"))
}

/// Returns the entries of an archive with their text.
pub(crate) async fn unzip(response: Response) -> BTreeMap<String, String> {
    assert_eq!(response.status(), 200);
    assert_eq!(header(response.headers(), "content-type"), "application/zip");
    let bytes = response.bytes().await.expect("a complete body");
    let mut archive = zip::ZipArchive::new(Cursor::new(bytes)).expect("an archive");
    let names: Vec<String> = (0..archive.len())
        .map(|index| archive.by_index(index).expect("an entry").name_raw().to_vec())
        .map(|name| String::from_utf8(name).expect("UTF-8"))
        .collect();
    let read = |name: String| {
        let mut text = String::new();
        // The lookup decodes names by their UTF-8 flag, and reading checks the CRC.
        archive.by_name(&name).expect("an entry").read_to_string(&mut text).expect("intact");
        (name, text)
    };
    names.into_iter().map(read).collect()
}

#[tokio::test]
async fn a_folder_downloads_as_an_archive_of_what_the_caller_can_read() {
    let owner = Owner::start(|_| {}).await;
    let large = "0123456789abcdef".repeat(200_000);
    let many: Vec<String> = (0..520).map(|number| format!("many/{number}")).collect();
    // Neighbours are read together, and these interrupt their runs.
    let content_of = |path: &str| match path {
        "many/100" => &large[..(1 << 20) + 1],
        "many/200" => "",
        _ => many.iter().find(|it| *it == path).expect("one of them").as_str(),
    };
    owner.put(&many.iter().map(|path| (path.as_str(), content_of(path))).collect::<Vec<_>>()).await;
    let files = [
        ("top/Übersicht 文件.txt", "unicode"),
        ("top/..\\..\\up", "backslashes"),
        ("top/C:drive", "colon"),
        ("top/inner/deep/large", large.as_str()),
        ("top/inner/empty", ""),
        ("top/secret/plan", "hidden"),
        ("top/trashed", "gone"),
    ];
    owner.put(&files).await;
    let (top, share) = (owner.id("top").await, &owner.share);
    let empty = json!({ "name": "nothing", "share_id": share, "parent_id": top });
    owner.send("POST", "/folders", Some(empty)).await;
    owner.send("DELETE", &format!("/files/{}", owner.id("top/trashed").await), None).await;
    let reader = Api::new(&owner.server.url, &owner.server.token("reader@example.com"), TIMEOUT);
    let content = format!("/folders/{top}/content");
    assert_eq!(reader.get(&content).await.status(), 404);
    let id = reader.json("/users/me").await["id"].clone();
    let member = json!({ "principal_type": "user", "principal_id": id, "role": "reader" });
    owner.send("POST", &format!("/shares/{share}/members"), Some(member)).await;
    let secret = owner.id("top/secret").await;
    let deny = json!({
        "principal_type": "user", "principal_id": id, "ace_type": "deny", "permissions": ["READ"],
    });
    owner.send("POST", &format!("/permissions/acl/folder/{secret}"), Some(deny)).await;

    let response = reader.get(&content).await;
    assert!(header(response.headers(), "content-disposition").contains("filename=\"top.zip\""));
    let expected = [
        ("Übersicht 文件.txt", "unicode"),
        ("..%5C..%5Cup", "backslashes"),
        ("C%3Adrive", "colon"),
        ("inner/", ""),
        ("inner/deep/", ""),
        ("inner/deep/large", large.as_str()),
        ("inner/empty", ""),
        ("nothing/", ""),
    ];
    let expected = BTreeMap::from(expected.map(|(name, text)| (name.to_owned(), text.to_owned())));
    let found = unzip(response).await;
    assert!(found == expected, "{:?}", found.keys());

    let root = format!("/folders/root/content?share_id={share}");
    let all = unzip(owner.api.get(&root).await).await;
    assert_eq!(all.len(), 521 + 11);
    assert_eq!(many.iter().find(|path| all[*path] != content_of(path)), None);
    let file = owner.scratch.path().join("root.zip");
    std::fs::write(&file, owner.api.get(&root).await.bytes().await.expect("a body")).expect("room");
    let tested = Command::new("unzip").arg("-tq").arg(&file).output().expect("unzip is installed");
    assert!(tested.status.success(), "{tested:?}");

    let (inner, colon) = (owner.id("top/inner").await, owner.id("top/C:drive").await);
    let selected = unzip(reader.get(&format!("{content}?ids={inner},{colon},{inner}")).await).await;
    let names = ["C%3Adrive", "inner/", "inner/deep/", "inner/deep/large", "inner/empty"];
    assert!(selected.keys().eq(names), "{:?}", selected.keys());
    let too_many = vec![inner.as_str(); 501].join(",");
    for (ids, status) in [(&*secret, 404), (&top, 404), ("", 422), ("x", 422), (&too_many, 422)] {
        assert_eq!(reader.get(&format!("{content}?ids={ids}")).await.status(), status, "{ids}");
    }
    assert_eq!(reader.get("/folders/root/content").await.status(), 422);

    an_interrupted_archive_is_not_complete(&owner).await;
}

async fn an_interrupted_archive_is_not_complete(owner: &Owner) {
    // Larger than the socket buffers, so that the node is still sending when the folder goes.
    owner.put(&[("doomed/z/z", "last")]).await;
    let sent = owner.api.upload(&owner.share, "large", "", &vec![0; 32 << 20]).await;
    let (_, file) = sent.expect("a response");
    let target = json!({ "target_folder_id": owner.id("doomed").await });
    let path = format!("/files/{}/move", file["id"].as_str().expect("an id"));
    owner.send("POST", &path, Some(target)).await;
    let folder = format!("/folders/{}", owner.id("doomed").await);
    let mut response = owner.api.get(&format!("{folder}/content")).await;
    assert_eq!(response.status(), 200);
    owner.send("DELETE", &folder, None).await;
    let mut received = Vec::new();
    while let Ok(chunk) = response.chunk().await {
        received.extend_from_slice(&chunk.expect("the response is aborted, not ended"));
    }
    let tail = &received[received.len().saturating_sub(1_000)..];
    assert!(!tail.windows(4).any(|bytes| bytes == b"PK\x05\x06"), "it has a central directory");
    assert_eq!(owner.api.get(&format!("{folder}/content")).await.status(), 410);
}

#[tokio::test]
async fn only_harmless_types_are_shown_inline() {
    let owner = Owner::start(|_| {}).await;
    let text = "text/plain; charset=utf-8";
    let cases = [
        ("a.png", "inline", "image/png"),
        ("a.pdf", "inline", "application/pdf"),
        ("a.mp4", "inline", "video/mp4"),
        ("a.mp3", "inline", "audio/mpeg"),
        ("a.html", "inline", text),
        ("a.xhtml", "inline", text),
        ("a.xml", "inline", text),
        ("a.js", "inline", text),
        ("a.svg", "attachment", "image/svg+xml"),
        ("a.swf", "attachment", "application/x-shockwave-flash"),
        ("a", "attachment", "application/octet-stream"),
    ];
    owner.put(&cases.map(|(name, ..)| (name, "<script>alert(1)</script>"))).await;
    for (name, disposition, content_type) in cases {
        let path = format!("/files/{}/content", owner.id(name).await);
        let response = owner.api.get(&format!("{path}?disposition=inline")).await;
        let headers = response.headers();
        assert!(header(headers, "content-disposition").starts_with(disposition), "{name}");
        assert_eq!(header(headers, "content-type"), content_type, "{name}");
        assert_eq!(header(headers, "x-content-type-options"), "nosniff");
        let policy = header(headers, "content-security-policy");
        assert!(policy.contains("default-src 'none'") && !policy.contains("script"), "{policy}");
        assert_eq!(policy.starts_with("sandbox"), name != "a.pdf", "{name}: {policy}");
        let download = owner.api.get(&path).await;
        assert!(header(download.headers(), "content-disposition").starts_with("attachment"));
    }
    let script = format!("/files/{}/content", owner.id("a.js").await);
    for (destination, status) in [("script", 403), ("serviceworker", 403), ("document", 200)] {
        let response = owner.get(&script).header("sec-fetch-dest", destination).send().await;
        assert_eq!(response.expect("a response").status(), status, "{destination}");
    }
    assert_eq!(owner.api.get(&format!("{script}?disposition=run")).await.status(), 422);
}

#[tokio::test]
async fn the_audit_log_has_the_address_that_a_trusted_proxy_reports() {
    let proxies = ("SCAIDRIVE_TRUSTED_PROXIES".to_owned(), "127.0.0.2, 10.0.0.0/8".to_owned());
    let owner = Owner::start(|start| start.environment.push(proxies)).await;
    let token = owner.server.token("admin@scaidrive.local");
    let admin = Api::new(&owner.server.url, &token, TIMEOUT);
    let cases = [
        (1, "203.0.113.9", "127.0.0.1"),
        (2, "203.0.113.9", "203.0.113.9"),
        (2, "192.0.2.1, 203.0.113.10, 10.0.0.6", "203.0.113.10"),
        (2, "203.0.113.9, <b>", "127.0.0.2"),
    ];
    for (number, (peer, forwarded, expected)) in cases.into_iter().enumerate() {
        let peer = std::net::IpAddr::from([127, 0, 0, peer]);
        let client = Client::builder().local_address(peer).build().expect("a client");
        let request = client
            .post(format!("{}/api/v1/admin/groups", owner.server.url))
            .bearer_auth(&token)
            .header("x-forwarded-for", forwarded)
            .header("x-real-ip", "198.51.100.1")
            .header("forwarded", "for=198.51.100.1")
            .body(json!({ "name": format!("group {number}") }).to_string());
        assert_eq!(request.send().await.expect("a response").status(), 201);
        let log = admin.json("/enterprise/audit/events?action=group.created").await;
        assert_eq!(log["events"][0]["ip"], expected, "{log}");
    }
    let events = owner.api.get(&format!("/sync/events?share_id={}", owner.share)).await;
    assert_eq!(header(events.headers(), "x-accel-buffering"), "no");
}

#[tokio::test]
async fn escaped_names_stay_distinct_in_an_archive() {
    let owner = Owner::start(|_| {}).await;
    let names = ["a\\b.txt", "a%5Cb.txt", "a%5Cb (2).txt", "C:d", "C%3Ad", "e\\/f", "e%5C/f"];
    owner.put(&names.map(|name| (name, name))).await;
    let path = format!("/folders/root/content?share_id={}", owner.share);
    let entries = unzip(owner.api.get(&path).await).await;
    assert_eq!(entries.len(), names.len() + 2, "{entries:?}");
    assert!(names.iter().all(|name| entries.values().any(|text| text == name)), "{entries:?}");
    assert_eq!(entries.keys().filter(|path| path.ends_with("/f")).count(), 2, "{entries:?}");
    assert!(entries.keys().all(|path| !path.contains(['\\', ':'])), "{entries:?}");
}
