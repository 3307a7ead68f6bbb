//! Requests as common HTTP libraries and browsers send them, and tenancy without a shell.

use serde_json::{Value, json};
use tests::{Server, Start};

use super::{ADMIN, Http, Reply, text};

const ORIGIN: &str = "https://app.example.com";
const FORM: (&str, &str) = ("content-type", "multipart/form-data; boundary=b");
const JSON: (&str, &str) = ("content-type", "application/json");

/// Posts a form. Each part is the rest of its `Content-Disposition` and its content.
fn post_form(http: &Http, path: &str, parts: &[(&str, &str)]) -> Reply {
    http.raw("POST", path, &[FORM], form_body(parts).as_bytes())
}

fn form_body(parts: &[(&str, &str)]) -> String {
    let part = |(name, content): &(&str, &str)| {
        format!("--b\r\ncontent-disposition: form-data; name={name}\r\n\r\n{content}\r\n")
    };
    parts.iter().map(part).collect::<String>() + "--b--\r\n"
}

fn content_path(file: &Value) -> String {
    format!("/api/v1/files/{}/content", text(&file["id"]))
}

fn form_parts_come_in_any_order(http: &Http, share: &str) -> Value {
    let folder = json!({ "share_id": share, "name": "docs" });
    let folder = http.send("POST", "/api/v1/folders", &folder).expect(201);
    let mut last = Value::Null;
    for at in 0..5 {
        let name = format!("{at}.txt");
        let mut parts = vec![
            ("share_id", share),
            ("name", name.as_str()),
            ("folder_id", text(&folder["id"])),
            ("executable", "True"),
        ];
        parts.insert(at, ("file; filename=ignored", "content"));
        last = post_form(http, "/api/v1/files", &parts).expect(201);
        assert!(last["path"] == format!("/docs/{name}") && last["executable"] == true, "{last}");
        assert_eq!(http.get(&content_path(&last)).text, "content");
    }
    let dot_net = "file; filename=\"=?utf-8?B?w5xiZXIudHh0?=\"; filename*=utf-8''%C3%9Cber.txt";
    let parts = [(dot_net, "x"), ("name", ""), ("share_id", share)];
    assert_eq!(post_form(http, "/api/v1/files", &parts).expect(201)["name"], "Über.txt");
    let taken = post_form(http, "/api/v1/files", &parts).expect(409);
    assert!(text(&taken["detail"]).contains("PUT"), "{taken}");
    let items = r#"[{"client_ref": "1", "path": "a"}, {"client_ref": "2", "path": "b"}]"#;
    let parts = [("content", "1"), ("items", items), ("content", "22")];
    let batch = post_form(http, &format!("/api/v1/files/batch?share_id={share}"), &parts);
    let batch = batch.expect(200);
    assert_eq!(
        [0, 1].map(|at: usize| batch["results"][at]["file"]["size"].as_u64()),
        [1, 2].map(Some)
    );
    last
}

fn content_is_replaced_conditionally(http: &Http, file: &Value) {
    let path = content_path(file);
    let first = http.get(&path);
    let (tag, date) = (first.header("etag"), first.header("last-modified"));
    let long_ago = "Sat, 01 Jan 2000 00:00:00 GMT";
    for (method, header, status) in [
        ("GET", ("if-modified-since", date), 304),
        ("GET", ("if-modified-since", long_ago), 200),
        ("GET", ("if-unmodified-since", date), 200),
        ("GET", ("if-unmodified-since", long_ago), 412),
        ("PUT", ("if-unmodified-since", long_ago), 412),
        ("HEAD", ("range", "bytes=0-1"), 200),
    ] {
        assert_eq!(http.raw(method, &path, &[header], b"").status, status, "{header:?}");
    }
    let second =
        http.raw("PUT", &path, &[("if-match", tag), ("if-unmodified-since", long_ago)], b"second");
    let shown = second.expect(200);
    assert!(shown["version"] == 2 && shown["executable"] == true, "{shown}");
    http.raw("PUT", &path, &[("if-match", tag)], b"lost").expect(412);
    http.raw("PUT", &path, &[("if-match", second.header("etag"))], b"third").expect(200);
    let third = http.get(&path);
    let unchanged = ("if-unmodified-since", third.header("last-modified"));
    http.raw("PUT", &path, &[unchanged], b"third").expect(200);
    let outdated = format!("{path}?base_version_id={}", text(&file["version_id"]));
    let conflict = http.raw("PUT", &outdated, &[], b"other").expect(409);
    assert_eq!(conflict["error"]["code"], "VERSION_CONFLICT");
    http.raw("PUT", &path, &[("content-encoding", "gzip")], b"packed").expect(415);
    let form = ("content-type", "multipart/form-data; boundary=b");
    http.raw("PUT", &path, &[form], b"wrapped").expect(415);
    assert_eq!(http.get(&path).text, "third");
}

/// Creates a session that empties `file`.
fn start_session(http: &Http, file: &Value, headers: &[(&str, &str)]) -> Reply {
    let body = json!({
        "share_id": file["share_id"], "replace_file_id": file["id"],
        "file_name": "", "file_size": 0,
    });
    http.raw("POST", "/api/v1/uploads", headers, body.to_string().as_bytes())
}

fn session_path(session: &Value, step: &str) -> String {
    format!("/api/v1/uploads/{}/{step}", text(&session["session_id"]))
}

/// `file` describes an outdated version.
fn no_upload_ignores_a_failed_precondition(http: &Http, file: &Value) {
    let (path, outdated) = (content_path(file), file["version_id"].to_string());
    let session = start_session(http, file, &[JSON]).expect(201);
    let batch = format!("/api/v1/files/batch?share_id={}", text(&file["share_id"]));
    let item = json!({ "client_ref": "1", "path": "", "replace_file_id": file["id"] }).to_string();
    let items = form_body(&[("items", item.as_str()), ("content", "lost")]);
    for header in [
        ("if-match", outdated.as_str()),
        ("if-none-match", "*"),
        ("if-unmodified-since", "Sat, 01 Jan 2000 00:00:00 GMT"),
    ] {
        http.raw("PUT", &path, &[header], b"lost").expect(412);
        start_session(http, file, &[JSON, header]).expect(412);
        for step in ["chunks/batch", "delta", "complete"] {
            http.raw("POST", &session_path(&session, step), &[header], b"").expect(412);
        }
        http.raw("POST", &batch, &[FORM, header], items.as_bytes()).expect(400);
    }
    let new = form_body(&[("share_id", text(&file["share_id"])), ("file; filename=new", "x")]);
    http.raw("POST", "/api/v1/files", &[FORM, ("if-match", "*")], new.as_bytes()).expect(412);
    http.raw("POST", "/api/v1/files", &[FORM, ("if-none-match", "*")], new.as_bytes()).expect(201);
    let base = json!({ "base_version_id": file["version_id"] });
    http.send("POST", &session_path(&session, "complete"), &base).expect(400);
    let form = form_body(&[("file", "lost"), ("base_version_id", text(&file["version_id"]))]);
    http.raw("PUT", &format!("{path}?multipart=true"), &[FORM], form.as_bytes()).expect(409);
    assert_eq!(http.get(&path).text, "third");
}

fn a_session_keeps_its_precondition(http: &Http, file: &Value) {
    let path = content_path(file);
    let read = http.get(&path);
    let headers = [JSON, ("if-match", read.header("etag"))];
    let [first, late, synced] = [(); 3].map(|()| start_session(http, file, &headers).expect(201));
    for _ in 0..2 {
        http.raw("POST", &session_path(&first, "complete"), &headers, b"{}").expect(200);
    }
    http.raw("PUT", &path, &[], b"newer").expect(200);
    http.raw("POST", &session_path(&late, "complete"), &[], b"").expect(409);
    let device = json!({ "device_id": "dev_one", "device_name": "a", "platform": "linux" });
    http.send("POST", "/api/v1/sync/devices", &device).expect(201);
    let changes = json!({
        "share_id": file["share_id"], "device_id": "dev_one", "conflict_resolution": "MANUAL",
        "changes": [{
            "client_ref": "1", "change_type": "updated", "resource_type": "file",
            "resource_id": file["id"], "upload_session_id": synced["session_id"],
        }],
    });
    let applied = http.send("POST", "/api/v1/sync/apply", &changes).expect(200);
    assert!(applied["results"][0]["conflict"].is_object(), "{applied}");
    assert_eq!(http.get(&path).text, "newer");
}

fn ignored_parameters_are_named(http: &Http, share: &str) {
    let warning = |names: &str| format!("299 - \"Unknown fields were ignored: {names}\"");
    let found = http.get("/api/v1/search?q=a&attributes=&folderId=b&consistency=stale");
    assert_eq!(found.header("warning"), warning("folderId"));
    let parts = [("file; filename=misplaced", "x"), ("share_id", share), ("parent_id", "a")];
    let created = post_form(http, "/api/v1/files?folder_id=a", &parts);
    assert_eq!(created.header("warning"), warning("parent_id, folder_id"));
}

fn only_listed_origins_are_allowed(http: &Http) {
    let allowed = "access-control-allow-origin";
    for (origin, expected) in [(ORIGIN, ORIGIN), ("https://other.example.com", "")] {
        let headers = [("origin", origin), ("access-control-request-method", "PUT")];
        let preflight = http.raw("OPTIONS", "/api/v1/files/x/content", &headers, b"");
        assert_eq!((preflight.status, preflight.header(allowed)), (200, expected));
        assert_eq!(preflight.header("access-control-allow-credentials"), "");
        let missing = http.raw("GET", "/api/v1/files/x", &headers[..1], b"");
        assert_eq!((missing.status, missing.header(allowed)), (404, expected));
        assert!(missing.header("access-control-expose-headers").contains("x-request-id"));
    }
}

fn a_tenant_is_set_up(server: &Server, admin: &Http, user: &Http) -> String {
    let me = admin.get("/api/v1/users/me").expect(200);
    let tenants = format!("/api/v1/admin/partners/{}/tenants", text(&me["partner_id"]));
    let tenant = admin.send("POST", &tenants, &json!({ "name": "blue" })).expect(201);
    let id = text(&tenant["id"]);
    let (path, limit) = (format!("/api/v1/admin/tenants/{id}"), json!({ "limit_bytes": 3 }));
    admin.send("PUT", &format!("/api/v1/quotas/tenants/{id}"), &limit).expect(200);
    let first = json!({ "email": "boss@blue.example" });
    admin.send("POST", &format!("{path}/administrators"), &first).expect(201);
    let token = server.command(&["token", "--user", "boss@blue.example", "--tenant", id]);
    let boss = Http::new(server, token.trim());
    assert_eq!(boss.get("/api/v1/quotas/tenant").expect(200)["limit_bytes"], 3);
    for other in [&boss, user] {
        other.send("PATCH", &path, &json!({ "status": "suspended" })).expect(403);
    }
    for (status, expected) in [("suspended", 403), ("active", 200)] {
        admin.send("PATCH", &path, &json!({ "status": status })).expect(200);
        assert_eq!(admin.get(&path).expect(200)["status"], status);
        boss.get("/api/v1/admin/users").expect(expected);
    }
    let own = format!("/api/v1/admin/tenants/{}", text(&me["tenant_id"]));
    admin.send("PATCH", &own, &json!({ "status": "suspended" })).expect(422);
    id.to_owned()
}

#[test]
fn the_api_accepts_what_integrations_send() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let mut start = Start::at(&home.path().join("data"));
    start.environment.push(("SCAIDRIVE_HTTP_CORS_ORIGINS".to_owned(), format!("{ORIGIN}/")));
    let server = start.ready();
    let (admin, ann) = (Http::of(&server, ADMIN), Http::of(&server, "ann@example.com"));

    let body = json!({ "name": "Api", "isPublic": true, "settings": { "né\"": 1 } });
    let created = ann.send("POST", "/api/v1/shares", &body);
    assert_eq!(created.header("warning"), "299 - \"Unknown fields were ignored: isPublic, n??\"");
    let (share, me) = (created.expect(201), ann.get("/api/v1/users/me").expect(200));
    assert!(share["share_type"] == "project" && share["owner_id"] == me["id"], "{share}");

    let file = form_parts_come_in_any_order(&ann, text(&share["id"]));
    content_is_replaced_conditionally(&ann, &file);
    no_upload_ignores_a_failed_precondition(&ann, &file);
    a_session_keeps_its_precondition(&ann, &file);
    let outsider = Http::of(&server, "bob@example.com");
    outsider.raw("PUT", &content_path(&file), &[], b"x").expect(404);
    let parts = [("file; filename=x", "x"), ("share_id", text(&share["id"]))];
    post_form(&outsider, "/api/v1/files", &parts).expect(404);
    only_listed_origins_are_allowed(&ann);
    ignored_parameters_are_named(&ann, text(&share["id"]));

    let other_tenant = a_tenant_is_set_up(&server, &admin, &ann);
    let user = json!({ "email": "api@blue.example", "tenant_id": other_tenant });
    let refused = admin.send("POST", "/api/v1/admin/users", &user).expect(422);
    assert_eq!(refused["detail"][0]["loc"], json!(["body", "tenant_id"]));
    let user = json!({ "email": "api@blue.example", "tenant_id": me["tenant_id"] });
    admin.send("POST", "/api/v1/admin/users", &user).expect(201);
}
