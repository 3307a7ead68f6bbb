//! Idempotency keys: a retry gets the first response, and a different request is rejected.

use api_identity::issuer::scopes_of;
use api_ops::meta::command::{self, ParentRef};
use api_ops::meta::{Caller, IdempotencyKey, Refusal, TypedCommand, UserCaller};
use api_ops::parts::{Outcome, Proposal};
use axum::body::Body;
use http::header;
use node_base::{Duration, NodeId, sha256};
use serde_json::{Value, json};
use simulator_world::DiskFaults;

use super::files::{Desk, form, text};
use crate::fixture::{Fixture, Reply, run, run_in};

const NODE: NodeId = NodeId(1);

async fn post(desk: &Desk, key: &str, path: &str, kind: &str, body: String) -> Reply {
    let request = desk
        .fixture
        .request("POST", path)
        .header(header::AUTHORIZATION, format!("Bearer {}", desk.token))
        .header(header::CONTENT_TYPE, kind)
        .header("idempotency-key", key)
        .body(Body::from(body));
    desk.fixture.send(request.expect("a request")).await
}

#[track_caller]
fn reused(reply: Reply) {
    let reply = reply.expect(422);
    assert_eq!(reply.json()["detail"][0]["loc"], json!(["header", "Idempotency-Key"]));
}

/// Sends JSON with an idempotency key.
async fn keyed(desk: &Desk, method: &str, key: &str, path: &str, body: &Value) -> Reply {
    let request = desk
        .fixture
        .request(method, path)
        .header(header::AUTHORIZATION, format!("Bearer {}", desk.token))
        .header(header::CONTENT_TYPE, "application/json")
        .header("idempotency-key", key)
        .body(Body::from(if body.is_null() { String::new() } else { body.to_string() }));
    desk.fixture.send(request.expect("a request")).await
}

/// Sends a request before and after `meanwhile`, and asserts that the responses are identical.
async fn twice(
    desk: &Desk,
    (method, path, body): (&str, &str, Value),
    meanwhile: impl AsyncFnOnce(&Value),
) -> Value {
    let first = keyed(desk, method, path, path, &body).await;
    assert!(first.status.is_success(), "{method} {path}: {}", first.text());
    let response = if first.body.is_empty() { Value::Null } else { first.json() };
    meanwhile(&response).await;
    let again = keyed(desk, method, path, path, &body).await;
    assert_eq!((again.status, &again.body), (first.status, &first.body), "{method} {path}");
    for name in [header::ETAG, header::CONTENT_TYPE] {
        assert_eq!(again.headers.get(&name), first.headers.get(&name), "{method} {path}");
    }
    response
}

async fn sign_in_as_admin(fixture: Fixture) -> Desk {
    let token = fixture.token(fixture.root).await;
    Desk { fixture, token, share: String::new() }
}

async fn change(desk: &Desk, method: &str, path: &str, body: Value) {
    let body = Some(body).filter(|body| !body.is_null());
    let reply = desk.fixture.call(method, &desk.token, path, body).await;
    assert!(reply.status.is_success(), "{method} {path}: {}", reply.text());
}

#[test]
fn a_retry_is_replayed_after_the_resource_has_changed() {
    run(|fixture| async move {
        let desk = sign_in_as_admin(fixture).await;
        let delete = async |path: String| change(&desk, "DELETE", &path, Value::Null).await;
        let group = json!({"name": "crew"});
        let created = twice(&desk, ("POST", "/admin/groups", group), async |response: &Value| {
            let path = format!("/admin/groups/{}", text(&response["id"]));
            change(&desk, "PATCH", &path, json!({"name": "band"})).await;
        });
        let group = format!("/admin/groups/{}", text(&created.await["id"]));
        reused(keyed(&desk, "POST", "/admin/groups", "/admin/groups", &json!({"name": "x"})).await);
        let members = format!("{group}/members");
        let ann = json!({"user_id": desk.fixture.ann.to_string()});
        twice(&desk, ("POST", &members, ann), async |_: &Value| {
            delete(format!("{members}/{}", desk.fixture.ann)).await;
        })
        .await;
        twice(&desk, ("PATCH", &group, json!({"name": "trio"})), async |_: &Value| {
            delete(group.clone()).await;
        })
        .await;
        // The key stays bound to its request after the group is deleted.
        reused(keyed(&desk, "PATCH", &group, &group, &json!({"name": "x"})).await);
        let device = json!({"device_id": "dev_desk", "device_name": "desk"});
        twice(&desk, ("POST", "/sync/devices", device), async |_: &Value| {
            change(&desk, "PATCH", "/sync/devices/dev_desk", json!({"device_name": "x"})).await;
        })
        .await;
        let renamed = ("PATCH", "/sync/devices/dev_desk", json!({"device_name": "y"}));
        twice(&desk, renamed, async |_: &Value| delete("/sync/devices/dev_desk".to_owned()).await)
            .await;
    });
}

#[test]
fn responses_for_shares_members_and_invitations_are_replayed() {
    run(|fixture| async move {
        let mut desk = sign_in_as_admin(fixture).await;
        desk.share = desk.share("plans").await;
        let (share, bob) = (format!("/shares/{}", desk.share), desk.fixture.bob.to_string());
        let delete = async |path: String| change(&desk, "DELETE", &path, Value::Null).await;
        twice(&desk, ("PATCH", &share, json!({"name": "one"})), async |_: &Value| {
            change(&desk, "PATCH", &share, json!({"name": "two"})).await;
        })
        .await;
        let member = format!("{share}/members/{bob}");
        let joins = json!({"principal_type": "user", "principal_id": bob, "role": "reader"});
        twice(&desk, ("POST", &format!("{share}/members"), joins), async |_: &Value| {
            change(&desk, "PATCH", &member, json!({"role": "contributor"})).await;
        })
        .await;
        twice(&desk, ("PATCH", &member, json!({"role": "admin"})), async |_: &Value| {
            delete(member.clone()).await;
        })
        .await;
        let invited = json!({"email": "dan@example.com", "role": "reader"});
        let invitations = format!("{share}/invitations");
        twice(&desk, ("POST", &invitations, invited), async |response: &Value| {
            delete(format!("{invitations}/{}", text(&response["id"]))).await;
        })
        .await;
        let quota = format!("/quotas/shares/{}", desk.share);
        let limit = json!({"limit_bytes": 1000, "limit_type": "hard"});
        change(&desk, "PUT", &quota, limit).await;
        let exempt = format!("{quota}/exempt");
        twice(&desk, ("POST", &exempt, json!({"exempt": true})), async |_: &Value| {
            delete(quota.clone()).await;
        })
        .await;
    });
}

#[test]
fn a_retried_user_creation_keeps_a_later_quota() {
    run(|fixture| async move {
        let desk = sign_in_as_admin(fixture).await;
        let new = json!({"email": "eve@example.com", "name": "eve", "quota_bytes": 1000});
        let created = twice(&desk, ("POST", "/admin/users", new), async |response: &Value| {
            let path = format!("/admin/users/{}", text(&response["id"]));
            change(&desk, "PATCH", &path, json!({"quota_bytes": 2000})).await;
        });
        let path = format!("/admin/users/{}", text(&created.await["id"]));
        assert_eq!(desk.get(&path).await.expect(200).json()["quota_bytes"], 2000);
        let named = ("PATCH", path.as_str(), json!({"display_name": "Eve"}));
        twice(&desk, named, async |_: &Value| {
            change(&desk, "DELETE", &path, Value::Null).await;
        })
        .await;
    });
}

/// Returns cheap pseudo-random bytes, which split into chunks of typical size.
fn random_bytes(length: usize) -> Vec<u8> {
    let mut state = 0x9e37_79b9_7f4a_7c15_u64;
    let words = std::iter::repeat_with(move || {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        state.to_le_bytes()
    });
    words.flatten().take(length).collect()
}

#[test]
fn a_large_upload_is_replayed_after_its_folder_is_deleted() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let folder = desk.post("/folders", json!({"share_id": desk.share, "name": "in"})).await;
        let folder = text(&folder.expect(201).json()["id"]);
        let field = |name: &str, value: &str| {
            format!("--b\r\ncontent-disposition: form-data; name=\"{name}\"\r\n\r\n{value}\r\n")
        };
        let head = [
            field("share_id", &desk.share),
            field("folder_id", &folder),
            field("name", "long"),
            "--b\r\ncontent-disposition: form-data; name=\"file\"\r\n\r\n".to_owned(),
        ]
        .concat();
        let body = [head.as_bytes(), &random_bytes(40 << 20), b"\r\n--b--\r\n"].concat();
        let send = async || {
            let request = desk
                .fixture
                .request("POST", "/files")
                .header(header::AUTHORIZATION, format!("Bearer {}", desk.token))
                .header(header::CONTENT_TYPE, "multipart/form-data; boundary=b")
                .header("idempotency-key", "long")
                .body(Body::from(body.clone()));
            desk.fixture.send(request.expect("a request")).await
        };
        let first = send().await.expect(201);
        let file = text(&first.json()["id"]);
        let manifest = desk.get(&format!("/files/{file}/manifest")).await.expect(200).json();
        assert!(manifest["chunks"].as_array().is_some_and(|chunks| chunks.len() > 128));
        change(&desk, "DELETE", &format!("/folders/{folder}"), Value::Null).await;
        assert_eq!(send().await.expect(201).json(), first.json());
    });
}

#[test]
fn the_key_of_a_batch_covers_its_items_and_contents() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let path = format!("/files/batch?share_id={}", desk.share);
        let items = |name: &str| {
            let [a, b] = [("1", name), ("2", "b")]
                .map(|(client_ref, path)| json!({"client_ref": client_ref, "path": path}));
            json!([a, b])
        };
        let send = async |boundary: &str, name: &str, contents: [&str; 2]| {
            let body = form(boundary, &items(name), contents);
            let kind = format!("multipart/form-data; boundary={boundary}");
            post(&desk, "batch", &path, &kind, body).await
        };
        let first = send("one", "a", ["x", "y"]).await.expect(200).json();
        assert_eq!(first["results"][0]["status"], "created");
        // Clients choose a new boundary for each attempt.
        assert_eq!(send("two", "a", ["x", "y"]).await.expect(200).json(), first);
        reused(send("one", "a", ["x", "z"]).await);
        reused(send("one", "a", ["xy", ""]).await);
        reused(send("one", "c", ["x", "y"]).await);
        assert_eq!(desk.listed().await, 2);
        let file = text(&first["results"][1]["file"]["id"]);
        assert_eq!(desk.get(&format!("/files/{file}/content")).await.expect(200).text(), "y");
    });
}

#[test]
fn the_key_of_a_form_covers_its_fields_and_content() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let send = async |boundary: &str, name: &str, content: &str| {
            let head = |name: &str| {
                format!("--{boundary}\r\ncontent-disposition: form-data; name=\"{name}\"\r\n\r\n")
            };
            let body = format!(
                "{}{}\r\n{}{name}\r\n{}{content}\r\n--{boundary}--\r\n",
                head("share_id"),
                desk.share,
                head("name"),
                head("file"),
            );
            let kind = format!("multipart/form-data; boundary={boundary}");
            post(&desk, "form", "/files", &kind, body).await
        };
        let first = send("one", "a", "hello").await.expect(201).json();
        assert_eq!(send("two", "a", "hello").await.expect(201).json(), first);
        reused(send("one", "a", "hollo").await);
        reused(send("one", "b", "hello").await);
        assert_eq!(desk.listed().await, 1);
    });
}

/// Proposes an earlier attempt of Ann's with this key, as if it had been delayed in the network.
async fn delayed_attempt(desk: &Desk, key: &str) -> Outcome {
    let (world, ops) = (&desk.fixture.world, &desk.fixture.state.ops);
    let place = ParentRef { share: desk.share.parse().expect("an id"), parent: None };
    let proposal = Proposal {
        at: world.wall(),
        seed: world.id_seed(),
        caller: Caller::User(UserCaller {
            tenant: desk.fixture.tenant,
            user: desk.fixture.ann,
            scopes: scopes_of(None),
            service_account: None,
            ip: None,
            user_agent: None,
            password_epoch: None,
            token: None,
            limit: None,
            delegation: None,
            exchange: None,
            knows_only_paths: false,
            is_importing: false,
        }),
        idempotency_key: Some(IdempotencyKey::new(key.to_owned(), sha256(b"whatever it said"))),
        if_revision: None,
        command: command::item::CreateFolder { place, name: key.to_owned() }.into_command(),
    };
    ops.raft().propose(&proposal).await.expect("it is one node")
}

/// Creates a folder and moves it to the trash.
async fn trashed(desk: &Desk) -> String {
    let folder = desk.post("/folders", json!({"share_id": desk.share, "name": "in"})).await;
    let folder = text(&folder.expect(201).json()["id"]);
    change(desk, "DELETE", &format!("/folders/{folder}"), Value::Null).await;
    folder
}

async fn restore(desk: &Desk, folder: &str) {
    change(desk, "POST", &format!("/trash/folder/{folder}/restore"), Value::Null).await;
}

async fn upload(desk: &Desk, key: &str, folder: &str) -> Reply {
    let head =
        |name: &str| format!("--b\r\ncontent-disposition: form-data; name=\"{name}\"\r\n\r\n");
    let fields = [("share_id", desk.share.as_str()), ("folder_id", folder), ("name", "b")];
    let fields = fields.map(|(name, value)| format!("{}{value}\r\n", head(name)));
    let body = fields.concat() + &format!("{}hello\r\n--b--\r\n", head("file"));
    post(desk, key, "/files", "multipart/form-data; boundary=b", body).await
}

#[test]
fn a_rejection_cancels_earlier_attempts() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let file = text(&desk.file("a", b"a").await["file_id"]);
        let folder = trashed(&desk).await;
        let copy = async || {
            let target = json!({"target_folder_id": folder, "name": "c"});
            keyed(&desk, "POST", "copy", &format!("/files/{file}/copy"), &target).await
        };
        assert!(upload(&desk, "upload", &folder).await.status.is_client_error());
        assert!(copy().await.status.is_client_error());
        restore(&desk, &folder).await;
        for key in ["upload", "copy"] {
            assert!(
                matches!(delayed_attempt(&desk, key).await, Err(Refusal::Withdrawn { .. })),
                "{key}"
            );
        }
        // An attempt that starts after the rejection can succeed.
        upload(&desk, "upload", &folder).await.expect(201);
        copy().await.expect(201);
    });
}

/// The client disconnects after increasing delays. With one of them the command is in flight. It
/// may predate the rejection, so the node must not propose it again.
#[test]
fn a_cancelled_attempt_is_not_retried_after_a_disconnect() {
    run_in(|fixture, sim| async move {
        let desk = Desk::new(fixture).await;
        let (world, raft) = (&desk.fixture.world, desk.fixture.state.ops.raft());
        let slow = DiskFaults { slow: Duration::from_secs(1), ..DiskFaults::default() };
        let is_left_undone = async |waits_ms: u64| {
            let (key, folder) = (waits_ms.to_string(), trashed(&desk).await);
            assert!(upload(&desk, &key, &folder).await.status.is_client_error());
            restore(&desk, &folder).await;
            let before = raft.applied();
            sim.set_disk_faults(NODE, slow);
            let waits = Duration::from_millis(waits_ms);
            let has_hung_up = world.within(waits, upload(&desk, &key, &folder)).await.is_err();
            sim.set_disk_faults(NODE, DiskFaults::default());
            world.sleep(Duration::from_secs(30)).await;
            let was_proposed = raft.applied() > before;
            let listed = desk.get(&format!("/folders/{folder}/children")).await.expect(200).json();
            change(&desk, "DELETE", &format!("/folders/{folder}"), Value::Null).await;
            has_hung_up && was_proposed && listed["total"] == 0
        };
        for waits_ms in (100..5_000).step_by(100) {
            if is_left_undone(waits_ms).await {
                return;
            }
        }
        panic!("every command that was in flight took effect");
    });
}

#[test]
fn the_key_of_a_completion_covers_its_body() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let session = desk.session("a", &[b"abc"]).await;
        desk.chunk(&session, "0", b"abc").await.expect(200);
        let path = format!("/uploads/{session}/complete");
        let send = async |body: Value| {
            post(&desk, "done", &path, "application/json", body.to_string()).await
        };
        let right = json!({"checksum_sha256": sha256(b"abc").to_string()});
        let first = send(right.clone()).await.expect(200).json();
        assert_eq!(send(right).await.expect(200).json(), first);
        reused(send(json!({"checksum_sha256": sha256(b"abd").to_string()})).await);
        reused(send(json!({})).await);
        // Completing a session twice also works without a key.
        desk.complete(&session).await.expect(200);
    });
}

#[test]
fn a_large_response_is_replayed() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let device = json!({"device_id": "dev_laptop", "device_name": "Laptop"});
        desk.post("/sync/devices", device).await.expect(201);
        let changes: Vec<Value> = (0..300)
            .map(|number| {
                json!({"client_ref": number.to_string(), "resource_type": "folder",
                    "change_type": "created", "name": format!("{number:0>200}")})
            })
            .collect();
        let body = json!({"device_id": "dev_laptop", "share_id": desk.share, "changes": changes});
        let share = format!("/shares/{}", desk.share);
        let response = twice(&desk, ("POST", "/sync/apply", body), async |_: &Value| {
            change(&desk, "DELETE", &share, Value::Null).await;
            change(&desk, "DELETE", &format!("{share}?permanent=true"), Value::Null).await;
        })
        .await;
        assert!(response.to_string().len() > 128 << 10, "it is long");
    });
}
