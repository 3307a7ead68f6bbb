//! Each protection of a link, drop zones, the tenant's policy and bad input, on one node.

use std::io::{Cursor, Read, Write};
use std::net::TcpStream;

use reqwest::Method;
use serde_json::{Value, json};
use tests::smtp::Smtp;
use tests::{Api, Client, Server, Start, TIMEOUT, wait};

use super::{
    BOUNDARY, Content, Visitor, expect, http_from, logged, owner_path, part_head, send, text,
};

struct Node {
    url: String,
    http: reqwest::Client,
    admin: Api,
    ann: Api,
    content: Content,
}

impl Node {
    async fn new(server: &Server) -> Self {
        let api = |email| Api::new(&server.url, &server.token(email), TIMEOUT);
        let (admin, ann) = (api("admin@scaidrive.local"), api("ann@example.com"));
        let content = Content::create(&ann).await;
        Self { url: server.url.clone(), http: http_from(1), admin, ann, content }
    }

    async fn link(&self, id: &str, more: Value) -> (Value, Visitor) {
        let link = self.content.link(&self.ann, id, more).await;
        let visitor = Visitor::new(&self.http, &self.url, &link);
        (link, visitor)
    }

    async fn refuse(&self, status: u16, more: Value) {
        let body = self.content.request(&self.content.docs, &more);
        expect(&self.ann, status, "POST", "/external/links", body).await;
    }
}

#[test]
fn a_link_gives_what_it_was_made_for_and_nothing_else() {
    let home = tempfile::tempdir().expect("a folder");
    let server = Start::at(home.path()).ready();
    tokio::runtime::Runtime::new().expect("a runtime").block_on(async {
        let node = Node::new(&server).await;
        assert_eq!(node.ann.json("/config").await["features"]["external_sharing"], true);
        Box::pin(invalid_settings_are_refused(&node)).await;
        Box::pin(visitors_stay_in_the_folder(&node)).await;
        Box::pin(protections_combine(&node)).await;
        Box::pin(views_and_ranges_are_counted(&node)).await;
        Box::pin(an_interrupted_download_resumes(&node)).await;
        Box::pin(a_drop_zone_reveals_nothing(&node)).await;
        Box::pin(the_policy_applies_to_existing_links(&node)).await;
        the_command_line_manages_links(&server, &node);
        Box::pin(a_link_follows_its_item_and_creator(&node)).await;
    });
}

async fn invalid_settings_are_refused(node: &Node) {
    for more in [
        json!({"allowed_ips": ["10.0.0.0/33"]}),
        json!({"allowed_ips": ["example.org"]}),
        json!({"allowed_emails": ["eve@example.org"]}),
        json!({"require_email": true}),
        json!({"notification_email": "a@example.org\r\nBcc: b@example.org"}),
        json!({"password": ""}),
        json!({"password": "x".repeat(1_025)}),
        json!({"password": "password"}),
        json!({"max_downloads": 0}),
        json!({"max_files": 3}),
        json!({"expires_in_days": 0}),
        json!({"expires_at": "2001-01-01T00:00:00Z"}),
        json!({"custom_name": "a\u{0}b"}),
        json!({"link_type": "EDIT"}),
        json!({"link_type": "UPLOAD", "resource_type": "file", "resource_id": node.content.file}),
    ] {
        node.refuse(422, more).await;
    }
    assert_eq!(node.ann.json("/external/links").await["total"], 0);
}

async fn visitors_stay_in_the_folder(node: &Node) {
    let (link, visitor) = node.link(&node.content.docs, json!({})).await;
    assert_eq!(link["url"], format!("{}/share/{}", node.url, text(&link["token"])));
    let by_code = Visitor::new(&node.http, &node.url, &json!({"token": link["short_code"]}));
    assert_eq!(by_code.get("").await.expect(200).json()["name"], "docs");
    let listing = visitor.get("/items?path=sub/").await.expect(200).json();
    assert_eq!(
        (&listing["total"], &listing["items"][0]["path"]),
        (&json!(1), &json!("/sub/b.bin"))
    );
    assert_eq!(visitor.get("/content?path=/sub/b.bin").await.expect(200).body, b"b");
    for route in ["items", "content"] {
        for (path, status) in [
            ("../secret.txt", 422),
            ("/sub/%2e%2e/%2e%2e/secret.txt", 422),
            ("a%00.txt", 422),
            ("..%5Csecret.txt", 404),
            ("/secret.txt", 404),
            ("/a.txt/b", 404),
        ] {
            visitor.get(&format!("/{route}?path={path}")).await.expect(status);
        }
    }
    let archive = visitor.get("/content").await.expect(200).body;
    let archive = zip::ZipArchive::new(Cursor::new(archive)).expect("an archive");
    let files: Vec<_> =
        archive.file_names().flatten().filter(|name| !name.ends_with('/')).collect();
    assert!(files.len() == 2 && !files.concat().contains("secret"), "{files:?}");
    visitor.upload("new.txt", b"new").await.expect(403);
    assert_eq!(logged(&node.ann, &link, "download", "ok").await, 2);
    assert_eq!(logged(&node.ann, &link, "list", "invalid").await, 3);
    let events = node.admin.json("/enterprise/audit/events?action=link.downloaded").await;
    assert_eq!(events["total"], 2, "{events}");
    let unknown = Visitor::new(&node.http, &node.url, &json!({"token": "unknown"})).get("").await;
    expect(&node.ann, 204, "DELETE", &owner_path(&link), Value::Null).await;
    assert_eq!(visitor.get("").await.expect(404).json()["detail"], unknown.json()["detail"]);
}

async fn protections_combine(node: &Node) {
    let more =
        json!({"password": "caf\u{e9}", "allowed_ips": ["127.0.0.2"], "custom_message": "a.txt"});
    let (link, outsider) = node.link(&node.content.file, more).await;
    let forged = outsider.request(Method::GET, "").header("x-forwarded-for", "127.0.0.2");
    send(forged).await.expect(403);
    let mut visitor = Visitor::new(&http_from(2), &node.url, &link);
    let info = visitor.get("").await.expect(200).json();
    assert!(info["next"] == "password" && !info.to_string().contains("a.txt"), "{info}");
    visitor.get("/items").await.expect(401);
    visitor.auth(json!({})).await.expect(401);
    let reply = visitor.auth(json!({"password": "cafe\u{301}"})).await.expect(200);
    let cookie = reply.headers["set-cookie"].to_str().expect("text").split(';').next();
    let session = visitor.session.take();
    let with_cookie =
        visitor.request(Method::GET, "/content").header("cookie", cookie.expect("a pair"));
    assert_eq!(send(with_cookie).await.expect(200).body, Content::A.as_bytes());
    Visitor { session: session.clone(), ..outsider }.get("/content").await.expect(403);
    let (_, other) = node.link(&node.content.file, json!({"password": "caf\u{e9}"})).await;
    Visitor { session, ..other }.get("/content").await.expect(401);
    assert_eq!(logged(&node.ann, &link, "open", "ip_not_allowed").await, 1);
}

async fn views_and_ranges_are_counted(node: &Node) {
    let (_, outsider) =
        node.link(&node.content.docs, json!({"link_type": "VIEW", "max_views": 1})).await;
    let mut viewer = outsider.clone();
    outsider.get("").await.expect(200);
    viewer.auth(json!({})).await.expect(200);
    viewer.get("/items").await.expect(200);
    outsider.get("/items").await.expect(410);
    let preview = viewer.get("/content?path=a.txt").await.expect(200);
    assert!(preview.headers["content-disposition"].as_bytes().starts_with(b"inline"));
    viewer.get("/content?path=sub/b.bin").await.expect(403);
    viewer.get("/content").await.expect(403);

    let (link, mut visitor) = node.link(&node.content.file, json!({"max_downloads": 2})).await;
    visitor.get("/content?inline=true").await.expect(200);
    visitor.auth(json!({})).await.expect(200);
    for _ in 0..6 {
        assert_eq!(visitor.range("/content", "5-").await.expect(206).body, b"56789");
    }
    visitor.range("/content", "0-0").await.expect(410);
    expect(&node.ann, 200, "PATCH", &owner_path(&link), json!({"max_downloads": null})).await;
    visitor.get("/content").await.expect(200);
}

async fn an_interrupted_download_resumes(node: &Node) {
    let bytes = vec![7; 48 << 20];
    let (_, file) = node.ann.upload(&node.content.share, "large", "", &bytes).await.expect("sent");
    let (_, mut visitor) = node.link(&text(&file["id"]), json!({"max_downloads": 1})).await;
    visitor.auth(json!({})).await.expect(200);
    for _ in 0..3 {
        let response = visitor.request(Method::GET, "/content").send().await.expect("a response");
        assert_eq!(response.status(), 200);
    }
    // The node refunds the rest when it notices that the connection is closed.
    let began = std::time::Instant::now();
    while visitor.range("/content", "-1000").await.status != 206 {
        assert!(began.elapsed() < TIMEOUT, "unsent bytes were not refunded");
        tokio::time::sleep(std::time::Duration::from_millis(50)).await;
    }
}

async fn a_drop_zone_reveals_nothing(node: &Node) {
    let more = json!({
        "link_type": "UPLOAD", "max_file_size": 1_000, "allowed_extensions": ["txt"],
        "max_files": 3,
    });
    let (link, visitor) = node.link(&node.content.docs, more).await;
    for path in ["/items", "/content", "/content?path=a.txt", "/content?path=missing"] {
        visitor.get(path).await.expect(403);
    }
    visitor.upload("virus.exe", b"x").await.expect(422);
    visitor.upload("a:b.txt", b"x").await.expect(422);
    visitor.upload("large.txt", &[0; 1_001]).await.expect(413);
    assert!(announce_ten_gigabytes(&visitor.url).starts_with("HTTP/1.1 413"));
    for (sent, name) in [("a.txt", "a.txt"), ("free.txt", "free.txt"), ("../up.txt", "up.txt")] {
        let received = visitor.upload(sent, b"new").await.expect(201).json();
        assert_eq!(received, json!({"files": [{"name": name, "size": 3}]}));
    }
    visitor.upload("fourth.txt", b"x").await.expect(410);
    let children = node.ann.json(&format!("/folders/{}/children", node.content.docs)).await;
    let mut names: Vec<_> = children["items"]
        .as_array()
        .expect("a list")
        .iter()
        .map(|item| text(&item["name"]))
        .collect();
    names.sort();
    assert_eq!(names, ["a (2).txt", "a.txt", "free.txt", "sub", "up.txt"]);
    assert_eq!(node.ann.json(&format!("/files/{}", node.content.file)).await["size"], 10);
    assert_eq!(logged(&node.ann, &link, "upload", "too_large").await, 2);
}

/// Sends the first kilobytes of a 10 GB upload, and returns the start of the response.
fn announce_ten_gigabytes(url: &str) -> String {
    let (host, path) = url.trim_start_matches("http://").split_once('/').expect("a URL");
    let mut stream = TcpStream::connect(host).expect("the node listens");
    stream.set_read_timeout(Some(TIMEOUT)).expect("a timeout");
    let request = format!(
        "POST /{path}/upload HTTP/1.1\r\nhost: {host}\r\ncontent-length: 10000000000\r\n\
         content-type: multipart/form-data; boundary={BOUNDARY}\r\n\r\n{}{}",
        part_head("huge.txt"),
        "x".repeat(4_000),
    );
    stream.write_all(request.as_bytes()).expect("the node reads");
    let mut start = [0; 12];
    stream.read_exact(&mut start).expect("the node responds before the body ends");
    String::from_utf8_lossy(&start).into_owned()
}

async fn the_policy_applies_to_existing_links(node: &Node) {
    let set = async |settings: Value| {
        expect(&node.admin, 200, "PATCH", "/admin/tenant", json!({"settings": settings})).await
    };
    let (link, visitor) = node.link(&node.content.file, json!({})).await;
    set(json!({"external_sharing": false})).await;
    visitor.get("/content").await.expect(403);
    node.refuse(403, json!({})).await;
    let policy = json!({
        "external_sharing": true, "link_password_required": true, "link_max_lifetime_days": 7,
    });
    assert_eq!(set(policy).await["settings"]["link_max_lifetime_days"], 7);
    visitor.get("/content").await.expect(403);
    let blocked = node.ann.json(&owner_path(&link)).await;
    assert!(blocked["status"] == "disabled" && blocked["expires_at"].is_string(), "{blocked}");
    node.refuse(422, json!({})).await;
    node.refuse(422, json!({"password": "tulip", "expires_in_days": 8})).await;
    node.link(&node.content.file, json!({"password": "tulip", "expires_in_days": 7})).await;
    set(json!({"link_password_required": false, "link_max_lifetime_days": null})).await;
    visitor.get("/content").await.expect(200);
}

fn the_command_line_manages_links(server: &Server, node: &Node) {
    let ann = Client::new(server, "ann@example.com");
    let place = format!("{}:/secret.txt", node.content.share);
    let url = ann.run(&["link", "create", &place, "--days", "7", "--max-downloads", "3"]).output;
    assert!(url.starts_with(&format!("{}/share/", node.url)), "{url}");
    assert!(ann.run(&["link", "list", &place]).output.contains("secret.txt\tactive\t0/3"));
    ann.run(&["link", "revoke", &url]);
    assert_eq!(ann.run(&["link", "list", &place]).output, "");
    let all = ann.run(&["link", "list", "--all"]).output;
    let first = all.lines().last().and_then(|line| line.split('\t').next()).expect("a link");
    assert!(ann.run(&["link", "log", first]).output.contains("download\tok\t1\t127.0.0.1"));
    assert_eq!(ann.try_run(&["link", "revoke", "https://example.org/s/none"]).code, Some(4));
}

async fn a_link_follows_its_item_and_creator(node: &Node) {
    let (ann, content) = (&node.ann, &node.content);
    let (link, visitor) = node.link(&content.sub, json!({})).await;
    let (_, outer) = node.link(&content.docs, json!({})).await;
    let (folder, docs) =
        (format!("/folders/{}", content.sub), format!("/folders/{}", content.docs));
    let me = ann.json("/users/me").await["id"].clone();
    let other = json!({"name": "Other", "share_type": "project", "owner_id": me});
    let other = expect(ann, 201, "POST", "/shares", other).await["id"].clone();
    expect(ann, 200, "POST", &format!("{folder}/move"), json!({"target_share_id": other})).await;
    visitor.get("/content?path=b.bin").await.expect(200);
    outer.get("/content?path=sub/b.bin").await.expect(404);
    assert_eq!(ann.json(&owner_path(&link)).await["share_id"], other);
    expect(ann, 204, "DELETE", &docs, Value::Null).await;
    outer.get("/items").await.expect(410);
    expect(ann, 200, "POST", &format!("/trash/folder/{}/restore", content.docs), Value::Null).await;
    outer.get("/items").await.expect(200);
    expect(ann, 204, "DELETE", &format!("{docs}?permanent=true"), Value::Null).await;
    outer.get("/items").await.expect(404);
    let user = format!("/admin/users/{}", text(&me));
    for (action, status) in [("suspend", 403), ("activate", 200)] {
        expect(&node.admin, 200, "POST", &format!("{user}/{action}"), Value::Null).await;
        visitor.get("/items").await.expect(status);
    }
    let deleted = ann.send("DELETE", &format!("/shares/{}", text(&other)), "", None).await;
    assert!(deleted.is_some_and(|(status, _)| status < 300));
    visitor.get("/items").await.expect(410);
}

#[test]
fn a_visitor_proves_an_address_with_a_mailed_code() {
    let (home, smtp) = (tempfile::tempdir().expect("a folder"), Smtp::start());
    let server = Start { environment: smtp.environment(), ..Start::at(home.path()) }.ready();
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    let node = runtime.block_on(Node::new(&server));
    wait("the node can send mail", || {
        runtime.block_on(node.ann.json("/external/links/policy"))["mail_configured"] == true
    });
    runtime.block_on(async {
        let more = json!({
            "password": "tulip", "allowed_emails": ["@example.org"], "notify_on_download": true,
        });
        let (link, mut visitor) = node.link(&node.content.file, more).await;
        let email = "Eve@example.org";
        visitor.auth(json!({"email": email})).await.expect(401);
        let partial = visitor.auth(json!({"password": "tulip"})).await.expect(202);
        assert_eq!(partial.json()["next"], "email");
        visitor.get("/content").await.expect(401);
        visitor.auth(json!({"email": "eve@example.org.test"})).await.expect(403);
        visitor.auth(json!({"email": "a@example.test\r\nBcc: eve@example.org"})).await.expect(422);
        assert_eq!(visitor.auth(json!({"email": email})).await.expect(202).json()["next"], "code");
        let mail = smtp.wait_for("eve@example.org").body;
        let mut numbers = mail.split(|c: char| !c.is_ascii_digit());
        let code = numbers.find(|digits| digits.len() == 6).expect("a code");
        visitor.auth(json!({"email": "mallory@example.org", "code": code})).await.expect(401);
        visitor.get("/content").await.expect(401);
        visitor.auth(json!({"email": email, "code": code})).await.expect(200);
        visitor.get("/content").await.expect(200);
        visitor.clone().auth(json!({"email": email, "code": code})).await.expect(401);
        assert!(smtp.wait_for("ann@example.com").body.contains("eve@example.org"));
        let narrower = json!({"allowed_emails": ["zoe@example.org"]});
        expect(&node.ann, 200, "PATCH", &owner_path(&link), narrower).await;
        visitor.get("/content").await.expect(401);

        for (kind, to) in [("UPLOAD", "drop@example.org"), ("VIEW", "view@example.org")] {
            let more =
                json!({"link_type": kind, "notify_on_access": true, "notification_email": to});
            let (link, _) = node.link(&node.content.docs, more).await;
            let page = format!("{}/share/{}", node.url, link["token"].as_str().expect("a token"));
            assert_eq!(node.http.get(page).send().await.expect("the page").status(), 200);
            let (body, item) =
                (smtp.wait_for(to).body, link["resource_id"].as_str().expect("an id"));
            assert!(body.contains("opened") && body.contains(&format!("/open/folder/{item}")));
        }
        let more = json!({"link_type": "UPLOAD", "notify_on_upload": true,
            "notification_email": "sent@example.org"});
        let (link, _) = node.link(&node.content.docs, more).await;
        let url = format!("{}/share/{}/upload", node.url, link["token"].as_str().expect("a token"));
        let form = "--p\r\ncontent-disposition: form-data; name=sender_name\r\n\r\nEve\r\n--p\r\n\
            content-disposition: form-data; name=file; filename=x.txt\r\n\r\nx\r\n--p--\r\n";
        let request = node.http.post(url).header("content-type", "multipart/form-data; boundary=p");
        assert_eq!(request.body(form).send().await.expect("a response").status(), 200);
        assert!(smtp.wait_for("sent@example.org").body.starts_with("Visitor \"Eve\" uploaded"));
    });
}
