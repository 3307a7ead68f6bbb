//! Attributes through every route that sets or shows them.

use axum::body::Body;
use bytes::Bytes;
use http::header;
use serde_json::{Value, json};

use super::files::{Desk, form, text};
use crate::fixture::{Reply, run};

const FORM: &str = "multipart/form-data; boundary=b";
const BYTES: &str = "application/octet-stream";

async fn patch(desk: &Desk, item: &str, attributes: Value) -> Reply {
    let (path, body) = (format!("{item}/attributes"), json!({"attributes": attributes}));
    desk.fixture.call("PATCH", &desk.token, &path, Some(body)).await
}

fn query(attributes: &Value) -> String {
    let escaped: Vec<_> = attributes.to_string().bytes().map(|it| format!("%{it:02X}")).collect();
    format!("attributes={}", escaped.concat())
}

fn file_form(share: &str, name: &str) -> Bytes {
    let head = "--b\r\ncontent-disposition: form-data; name=";
    let file = format!("{head}\"file\"; filename=\"{name}\"\r\n\r\ntext\r\n");
    format!("{head}\"share_id\"\r\n\r\n{share}\r\n{file}--b--\r\n").into()
}

#[test]
fn a_patch_merges_and_shows_wherever_the_item_does() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let created = desk.file("a", b"a").await;
        assert_eq!(created.get("attributes"), None);
        let file = format!("/files/{}", text(&created["id"]));
        let first = patch(&desk, &file, json!({"old": true, "tags": ["x"]})).await.expect(200);
        let merged = patch(&desk, &file, json!({"old": null, "id": 1u64 << 53})).await.expect(200);
        let expected = json!({"tags": ["x"], "id": 1u64 << 53});
        assert_eq!(merged.json()["attributes"], expected);
        for (reply, status) in [(&first, 412), (&merged, 200)] {
            let request = desk
                .fixture
                .request("PATCH", &format!("{file}/attributes"))
                .header(header::AUTHORIZATION, format!("Bearer {}", desk.token))
                .header(header::CONTENT_TYPE, "application/json")
                .header(header::IF_MATCH, &reply.headers[header::ETAG])
                .body(Body::from(r#"{"attributes": {}}"#));
            desk.fixture.send(request.unwrap()).await.expect(status);
        }

        let share = &desk.share;
        for (path, pointer) in [
            (file.clone(), "/attributes"),
            (format!("{file}/attributes"), "/attributes"),
            (format!("/folders/root/children?share_id={share}"), "/items/0/attributes"),
        ] {
            assert_eq!(desk.get(&path).await.json().pointer(pointer), Some(&expected), "{path}");
        }
        let snapshot = desk.get(&format!("/sync/snapshot?share_id={share}")).await.text();
        let line: Value = serde_json::from_str(snapshot.lines().next().unwrap()).unwrap();
        assert_eq!(line["attributes"], expected);
        let feed = desk.get(&format!("/sync/changes?share_id={share}")).await.json();
        let last = feed["changes"].as_array().unwrap().last().unwrap();
        let found = ["change_type", "attributes_only", "version_id", "attributes"];
        let wanted = json!(["updated", true, created["version_id"], expected]);
        assert_eq!(json!(found.map(|field| &last[field])), wanted);
        let renamed = desk.fixture.call("PATCH", &desk.token, &file, Some(json!({"name": "b"})));
        assert_eq!(renamed.await.expect(200).json()["attributes"], expected);
        let target = json!({"target_share_id": share, "name": "c"});
        let copy = desk.post(&format!("{file}/copy"), target).await.expect(201);
        assert_eq!(copy.json()["attributes"], expected);
    });
}

#[test]
fn an_error_names_the_key_and_the_rule() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let file = format!("/files/{}", text(&desk.file("a", b"a").await["id"]));
        for (value, rule) in [
            (json!({"a": 1}), "a list of strings"),
            (json!([1]), "a list of strings"),
            (json!((1u64 << 53) + 1), "9007199254740992"),
            (json!("x".repeat(513)), "at most 512 characters"),
        ] {
            let attributes = json!({"colour": value});
            let path = format!("{file}/content?{}", query(&attributes));
            let put = desk.send("PUT", &path, BYTES, Bytes::from("b")).await;
            for reply in [patch(&desk, &file, attributes).await, put] {
                let error = reply.expect(422).text();
                assert!(error.contains("colour") && error.contains(rule), "{error}");
            }
        }
        assert_eq!(desk.get(&file).await.json()["version"], 1);
    });
}

#[test]
fn every_way_to_write_sets_them_in_its_commit() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let (share, wanted) = (&desk.share, json!({"year": 2026}));
        let folder = json!({"name": "f", "share_id": share, "attributes": wanted});
        assert_eq!(desk.post("/folders", folder).await.expect(201).json()["attributes"], wanted);

        let path = format!("/files?{}", query(&wanted));
        let posted = desk.send("POST", &path, FORM, file_form(share, "a")).await.expect(201).json();
        assert_eq!(posted["attributes"], wanted);
        let (file, base) = (format!("/files/{}", text(&posted["id"])), text(&posted["version_id"]));
        for (round, status) in [(1, 200), (2, 409)] {
            let attributes = query(&json!({"round": round}));
            let path = format!("{file}/content?base_version_id={base}&{attributes}");
            desk.send("PUT", &path, BYTES, Bytes::from(round.to_string())).await.expect(status);
            let found = desk.get(&file).await.json();
            assert_eq!(found["attributes"], json!({"year": 2026, "round": 1}));
        }

        let items = json!([
            {"client_ref": "b", "path": "b", "attributes": {"tags": 1}},
            {"client_ref": "c", "path": "c"},
            {"client_ref": "d", "path": "d", "attributes": wanted},
        ]);
        let (path, body) = (format!("/files/batch?share_id={share}"), form("b", &items, [""; 3]));
        let batch = desk.send("POST", &path, FORM, body.into()).await.expect(200).json();
        assert_eq!(batch["results"][0]["status"], "rejected");
        let found = [1, 2].map(|at: usize| &batch["results"][at]["file"]["attributes"]);
        assert_eq!(found, [&Value::Null, &wanted]);

        // A refusal leaves the session open, and a repeated completion changes nothing.
        let session = desk.session("e", &[b"e"]).await;
        desk.chunk(&session, "0", b"e").await.expect(200);
        let complete = format!("/uploads/{session}/complete");
        desk.post(&complete, json!({"attributes": {"tags": 1}})).await.expect(422);
        for attributes in [&wanted, &json!({"year": 1})] {
            let done = desk.post(&complete, json!({"attributes": attributes})).await.expect(200);
            assert_eq!(done.json()["attributes"], wanted);
        }
    });
}

#[test]
fn who_may_only_create_sets_them_only_on_creation() {
    run(|fixture| async move {
        let mut desk = Desk::new(fixture).await;
        let entry = json!({
            "principal_type": "user", "principal_id": desk.fixture.bob.to_string(),
            "ace_type": "allow", "permissions": ["CREATE"],
        });
        desk.post(&format!("/permissions/acl/share/{}", desk.share), entry).await.expect(201);
        let bob = desk.fixture.token(desk.fixture.bob).await;
        let ann = std::mem::replace(&mut desk.token, bob);
        let (wanted, body) = (json!({"from": "bob"}), file_form(&desk.share, "a"));
        let path = format!("/files?{}", query(&wanted));
        let posted = desk.send("POST", &path, FORM, body).await.expect(201).json();
        assert_eq!(posted.get("attributes"), None);
        let file = format!("/files/{}", text(&posted["id"]));
        patch(&desk, &file, json!({"from": "eve"})).await.expect(403);
        assert_eq!(desk.fixture.get(&ann, &file).await.json()["attributes"], wanted);
    });
}

/// P11.
#[test]
fn a_conflict_keeps_them_on_every_way_to_write() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let (first, share) = (desk.file("a", b"first").await, &desk.share);
        let (id, base) = (text(&first["id"]), text(&first["version_id"]));
        let file = format!("/files/{id}");
        let path = format!("{file}/content?{}", query(&json!({"approved": true})));
        desk.send("PUT", &path, BYTES, Bytes::from("second")).await.expect(200);
        let sent = |way: &str| json!({"approved": null, "way": way});

        let path = format!("{file}/content?base_version_id={base}&{}", query(&sent("put")));
        desk.send("PUT", &path, BYTES, Bytes::from("put")).await.expect(409);
        let items = json!([{
            "client_ref": "a", "path": "a", "replace_file_id": id, "base_version_id": base,
            "attributes": sent("batch"),
        }]);
        let (path, body) = (format!("/files/batch?share_id={share}"), form("b", &items, ["batch"]));
        desk.send("POST", &path, FORM, body.into()).await.expect(200);
        let new = json!({
            "share_id": share, "file_name": "", "file_size": 0, "chunks": [],
            "replace_file_id": id, "base_version_id": base,
        });
        let session = text(&desk.post("/uploads", new).await.expect(201).json()["session_id"]);
        let complete = format!("/uploads/{session}/complete");
        for way in ["session", "repeated"] {
            desk.post(&complete, json!({"attributes": sent(way)})).await.expect(409);
        }

        let open = desk.get("/sync/conflicts").await.expect(200).json();
        let (outsider, mut ways) = (desk.fixture.token(desk.fixture.bob).await, Vec::new());
        for conflict in open["conflicts"].as_array().expect("a list") {
            let conflict = format!("/sync/conflicts/{}", text(&conflict["id"]));
            let kept = format!("{conflict}/attributes");
            desk.fixture.get(&outsider, &kept).await.expect(404);
            let found = desk.get(&kept).await.expect(200).json();
            let way = text(&found["attributes"]["way"]);
            assert_eq!(found["attributes"], sent(&way));
            let resolve = format!("{conflict}/resolve?resolution=CLIENT_WINS");
            desk.fixture.call("POST", &desk.token, &resolve, None).await.expect(200);
            assert_eq!(desk.get(&file).await.json()["attributes"], json!({"way": way}));
            assert_eq!(desk.get(&kept).await.json(), json!({"attributes": {}}));
            ways.push(way);
        }
        ways.sort();
        assert_eq!(ways, ["batch", "put", "session"]);
    });
}
