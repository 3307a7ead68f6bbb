//! Folders and batches in a drop zone, and the sender's name.

use serde_json::{Value, json};

use super::{Browser, Reply};
use crate::downloads::Owner;

const BATCH: (&str, &str) = ("batch", "0123456789abcdef");

impl Browser<'_> {
    /// Sends fields. The value of one whose name ends in `file` is the file's name.
    async fn send_fields(&mut self, fields: &[(&str, &str)]) -> Reply {
        let parts = fields.iter().map(|(name, value)| {
            let file = format!("; filename=\"{value}\"");
            let file = if name.ends_with("file") { file.as_str() } else { "" };
            format!(
                "--part\r\ncontent-disposition: form-data; name={name}{file}\r\n\r\n{value}\r\n"
            )
        });
        let body = format!("{}--part--\r\n", parts.collect::<String>());
        self.post("/upload", "multipart/form-data; boundary=part", body).await
    }

    /// Sends a batch of files from Eve, by path and content.
    async fn send_batch(&mut self, key: &str, files: &[(&str, &str)]) -> Reply {
        let items: Vec<Value> = files.iter().map(|(path, _)| json!({ "path": path })).collect();
        let items = json!(items).to_string();
        let fields = [("sender_name", "Eve"), ("answer", "A-17"), BATCH, ("items", items.as_str())];
        let parts = fields.into_iter().chain(files.iter().map(|(_, text)| ("content", *text)));
        let parts = parts.map(|(name, value)| {
            format!("--part\r\ncontent-disposition: form-data; name={name}\r\n\r\n{value}\r\n")
        });
        let body = format!("{}--part--\r\n", parts.collect::<String>());
        let url = format!("{}/upload/batch", self.url.replace("/share/", "/api/v1/external/"));
        let request = self.owner.http.post(url).header("idempotency-key", key);
        let request = request.header("content-type", "multipart/form-data; boundary=part");
        self.send(request.body(body)).await
    }
}

async fn children(owner: &Owner, path: &str) -> Vec<Value> {
    let page = owner.api.json(&format!("/folders/{}/children", owner.id(path).await)).await;
    page["items"].as_array().expect("a list").clone()
}

async fn names(owner: &Owner, path: &str) -> String {
    let items = children(owner, path).await;
    items.iter().filter_map(|item| item["name"].as_str()).collect::<Vec<_>>().join(", ")
}

#[tokio::test]
async fn a_drop_zone_keeps_folders_and_names_their_sender() {
    let owner = Owner::start(|_| {}).await;
    owner.put(&[("in/Receipts/own.txt", "")]).await;
    let mut browser = Browser::open(&owner, "in", "UPLOAD", json!({ "max_file_size": 60 })).await;
    let (eve, january) = (("sender_name", " Eve \t Adams"), "Receipts/January/invoice.txt");
    let first = [eve, BATCH, ("nested_file", january), ("nested_file", "Receipts/.DS_Store")];
    assert!(!browser.send_fields(&first).await.shows(200, january).text.contains("Receipts (2)"));
    let second =
        [eve, BATCH, ("nested_file", "Receipts/May/invoice.txt"), ("folder", "Receipts/Z")];
    browser.send_fields(&second).await.shows(200, "1 file received");
    let other = [("sender_name", "Sam"), BATCH, ("nested_file", january)];
    browser.send_fields(&other).await.shows(200, "1 file received");
    browser.send_fields(&[("file", "C:/scans/flat.txt")]).await.shows(200, "1 file received");
    let (deep, long) = (format!("{}x.txt", "a/".repeat(21)), "x".repeat(81));
    let large = format!("Large/{long}");
    for (field, status) in [
        (("nested_file", "../x.txt"), 422),
        (("nested_file", deep.as_str()), 422),
        (("nested_file", large.as_str()), 413),
        (("sender_name", long.as_str()), 422),
        (("sender_name", "Eve\u{202e}"), 422),
        (("batch", "short"), 422),
        (("client_modified_at", "yesterday"), 422),
    ] {
        browser.send_fields(&[field, ("file", "late.txt")]).await.shows(status, "role=\"alert\"");
    }
    assert_eq!(names(&owner, "in").await, "flat.txt, Receipts, Receipts (2), Receipts (3)");
    assert_eq!(names(&owner, "in/Receipts").await, "own.txt");
    assert_eq!(names(&owner, "in/Receipts (2)").await, "January, May, Z");
    let senders: Vec<_> =
        children(&owner, "in").await.iter().map(|it| it["sender"].clone()).collect();
    let expected = json!([{ "name": null }, null, { "name": "Eve Adams" }, { "name": "Sam" }]);
    assert_eq!(json!(senders), expected);

    let file = owner.id("in/Receipts (2)/May/invoice.txt").await;
    let link = browser.link["id"].as_str().expect("an id");
    for (path, pointer) in [
        (format!("/files/{file}"), ""),
        (format!("/files/{file}/versions"), "/versions/0"),
        (format!("/activity?resource_id={file}"), "/events/0"),
    ] {
        let body = owner.api.json(&path).await;
        assert_eq!(body.pointer(&format!("{pointer}/sender/name")), Some(&json!("Eve Adams")));
    }
    let recent = owner.api.json("/users/me/recent?by_others=true").await;
    assert_eq!(recent["items"][1]["sender"]["name"], "Sam");
    let log = owner.api.json(&format!("/external/links/{link}/sessions")).await;
    let mut entries = log["sessions"].as_array().expect("a list").iter();
    let entry = entries.find(|it| it["path"] == "/Receipts (2)/May/invoice.txt");
    assert_eq!(entry.expect("an entry")["sender"]["name"], "Eve Adams");
    let token = owner.server.token("admin@scaidrive.local");
    let admin = tests::Api::new(&owner.server.url, &token, tests::TIMEOUT);
    let events = admin.json("/enterprise/audit/events?limit=100").await.to_string();
    assert!(events.contains(r#""visitor_name":"Eve Adams""#), "{events}");
    retry_and_refused_names(&owner).await;
    a_time_applies_to_one_file(&owner).await;
}

async fn a_time_applies_to_one_file(owner: &Owner) {
    owner.put(&[("dated/own", "")]).await;
    let mut browser = Browser::open(owner, "dated", "UPLOAD", json!({})).await;
    let time = ("client_modified_at", "2020-02-03T04:05:06.007Z");
    let skipped = ("nested_file", "d/.DS_Store");
    let lock = ("file", "~$a.docx");
    let fields = [time, ("file", "a"), ("file", "b"), time, skipped, ("file", "c"), lock];
    let reply = browser.send_fields(&fields).await;
    reply.shows(200, "3 files received").shows(200, "left out: .DS_Store, ~$a.docx");
    let items = children(owner, "dated").await;
    let dated = items.iter().filter(|item| item["client_modified_at"] == time.1);
    assert_eq!(dated.filter_map(|item| item["name"].as_str()).collect::<Vec<_>>(), ["a"]);
}

async fn retry_and_refused_names(owner: &Owner) {
    owner.put(&[("again/own.txt", "")]).await;
    let mut browser = Browser::open(owner, "again", "UPLOAD", json!({})).await;
    let url = format!("{}/upload", browser.url.replace("/share/", "/api/v1/external/"));
    let body = ["inv.txt", "A/inv.txt"].map(|path| {
        let head = format!("content-disposition: form-data; name=nested_file; filename=\"{path}\"");
        format!("--part\r\n{head}\r\n\r\ntext\r\n")
    });
    for (key, expected) in [
        ("0123456789abcdef", "A, inv.txt, own.txt"),
        ("0123456789abcdef", "A, inv.txt, own.txt"),
        ("fedcba9876543210", "A, A (2), inv (2).txt, inv.txt, own.txt"),
    ] {
        let request = owner.http.post(&url).header("idempotency-key", key);
        let request = request.header("content-type", "multipart/form-data; boundary=part");
        let reply = browser.send(request.body(format!("{}--part--\r\n", body.concat()))).await;
        assert_eq!(reply.status, 201, "{}", reply.text);
        assert_eq!(names(owner, "again").await, expected);
        assert_eq!(names(owner, "again/A").await, "inv.txt");
    }
    // This share allows almost any name.
    browser.send_fields(&[("nested_file", "B/%22hi%22 5%25.txt")]).await.shows(200, "1 file");
    assert_eq!(names(owner, "again/B").await, "\"hi\" 5%25.txt");
    for path in ["C/..", "../a.txt"] {
        let reply = browser.send_fields(&[("nested_file", path)]).await;
        reply.shows(422, "role=\"alert\"").shows(422, "Rename the file");
    }
}

#[tokio::test]
async fn an_answer_is_stored_with_the_files_if_the_link_asks_a_question() {
    let owner = Owner::start(|_| {}).await;
    owner.put(&[("in/own.txt", "")]).await;
    let mut browser = Browser::open(&owner, "in", "UPLOAD", json!({})).await;
    let (answer, long) = (("answer", " A-17 "), "x".repeat(201));
    browser.send_fields(&[answer, ("file", "early.txt")]).await.shows(200, "1 file received");
    let path = format!("/external/links/{}/question", browser.link["id"].as_str().expect("an id"));
    for (question, status) in [("<b>Order?", 200), (long.as_str(), 422), ("a\u{202e}", 422)] {
        let sent = owner.api.send("PUT", &path, "", Some(json!({ "question": question }))).await;
        assert_eq!(sent.expect("a response").0, status, "{question}");
    }
    let refused = [("answer", long.as_str()), ("file", "late.txt")];
    browser.send_fields(&refused).await.shows(422, "&lt;b&gt;Order?");
    let files = [answer, ("file", "own.txt"), ("nested_file", "May/b.txt")];
    browser.send_fields(&files).await.shows(200, "2 files received");
    let stored = json!({ "request_question": "<b>Order?", "request_answer": "A-17" });
    for (path, expected) in [
        ("in/early.txt", &Value::Null),
        ("in/own.txt", &Value::Null),
        ("in/own (2).txt", &stored),
        ("in/May/b.txt", &stored),
    ] {
        let id = owner.id(path).await;
        assert_eq!(
            &owner.api.json(&format!("/files/{id}")).await["attributes"],
            expected,
            "{path}"
        );
    }
}

#[tokio::test]
async fn each_file_of_a_batch_has_its_own_result_and_a_retry_doubles_none() {
    let owner = Owner::start(|_| {}).await;
    owner.put(&[("in/own.txt", ""), ("in/A/own.txt", "")]).await;
    let limits = json!({ "max_file_size": 5, "allowed_extensions": ["txt"] });
    let mut browser = Browser::open(&owner, "in", "UPLOAD", limits).await;
    let link = format!("/external/links/{}", browser.link["id"].as_str().expect("an id"));
    owner.send("PUT", &format!("{link}/question"), Some(json!({ "question": "Order?" }))).await;
    let files = [
        ("own.txt", "mine"),
        ("A/B/one.txt", "one"),
        ("Large/large.txt", "123456"),
        (".DS_Store", "x"),
        ("A/run.exe", "x"),
        ("../up.txt", "x"),
        ("A/two.txt", ""),
    ];
    let first = browser.send_batch("0123456789abcdef", &files).await;
    assert_eq!(first.status, 200, "{}", first.text);
    let body: Value = serde_json::from_str(&first.text).expect("JSON");
    let results = body["results"].as_array().expect("a list").iter();
    let outcomes: Vec<_> = results.map(|it| json!([it["received"], it["error"]["code"]])).collect();
    let expected = json!([
        [true, null],
        [true, null],
        [false, "PAYLOAD_TOO_LARGE"],
        [false, null],
        [false, "VALIDATION"],
        [false, "VALIDATION"],
        [true, null],
    ]);
    assert_eq!(json!(outcomes), expected);
    assert_eq!(body["results"][5]["error"]["reason"], "invalid_name");
    assert!(!first.text.contains("(2)"), "the visitor learns which names are taken");
    assert_eq!(browser.send_batch("0123456789abcdef", &files).await.text, first.text);
    assert_eq!(browser.send_batch("0123456789abcdef", &files[..1]).await.status, 422);
    let folder = [("sender_name", "Eve"), BATCH, ("folder", "A/C")];
    browser.send_fields(&folder).await.shows(200, "received");
    assert_eq!(names(&owner, "in").await, "A, A (2), own (2).txt, own.txt");
    assert_eq!(names(&owner, "in/A (2)").await, "B, C, two.txt");
    let stored = &children(&owner, "in/A (2)/B").await[0];
    assert_eq!(stored["sender"]["name"], "Eve");
    assert_eq!(stored["attributes"]["request_answer"], "A-17");
    let log = owner.api.json(&format!("{link}/sessions")).await.to_string();
    assert_eq!(log.matches("/A (2)/B/one.txt").count(), 1, "{log}");
}
