//! File operations as a second protocol would call them, and what they count.

use api_ops::files::{FileDetails, Files};
use api_ops::meta::command::output::CommitResult;
use api_ops::meta::command::{FileDestination, ParentRef};
use api_ops::meta::table::item::ItemId;
use api_ops::meta::{Refusal, Scopes, UserCaller};
use api_ops::{Call, OpError, VersionSelector};
use axum::body::Body;
use bytes::Bytes;
use futures_util::TryStreamExt;
use node_base::{FileId, UserId};
use serde_json::json;

use super::files::{Desk, text};
use crate::fixture::{run, send_to};

pub(super) fn call(desk: &Desk, user: UserId) -> Call {
    let (tenant, scopes) = (desk.fixture.tenant, Scopes::DEFAULT);
    Call::new(UserCaller {
        tenant,
        user,
        scopes,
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
    })
}

fn new_file(desk: &Desk, name: &str) -> FileDestination {
    let place = ParentRef { share: desk.share.parse().expect("a share id"), parent: None };
    FileDestination::New { place, name: name.to_owned() }
}

async fn write(files: Files<'_>, to: FileDestination, bytes: &[u8]) -> Result<FileId, OpError> {
    let mut write = files.write(to, FileDetails::default()).await?;
    write.push(bytes).await?;
    match write.commit(&[]).await? {
        CommitResult::Committed(view) => match view.id {
            ItemId::File(file) => Ok(file),
            ItemId::Folder(_) => panic!("a write created a folder"),
        },
        CommitResult::Conflicted(..) => panic!("an unconditional write has a conflict"),
    }
}

fn refusal<T>(result: Result<T, OpError>) -> Refusal {
    match result {
        Err(OpError::Refused(refusal)) => refusal,
        Err(error) => panic!("not a refusal: {error}"),
        Ok(_) => panic!("it succeeded"),
    }
}

#[test]
fn a_stream_creates_and_replaces_a_file_only_with_permission() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let (ann, bob) = (call(&desk, desk.fixture.ann), call(&desk, desk.fixture.bob));
        let (ann, bob) = (desk.fixture.state.ops.files(&ann), desk.fixture.state.ops.files(&bob));
        let file = write(ann, new_file(&desk, "a"), b"one").await.expect("her share");
        let replace = FileDestination::Replace { file, base: None };
        assert_eq!(write(ann, replace.clone(), b"second").await.expect("her file"), file);
        let open = ann.open(file, VersionSelector::Current).await.expect("her file");
        let content: Vec<Bytes> = open.read(0..open.size()).try_collect().await.expect("stored");
        assert_eq!(content.concat(), b"second");

        let refused = refusal(bob.write(replace.clone(), FileDetails::default()).await);
        assert!(matches!(refused, Refusal::NotFound(_)), "{refused:?}");
        let member = json!({
            "principal_type": "user", "principal_id": desk.fixture.bob.to_string(),
            "role": "reader",
        });
        desk.post(&format!("/shares/{}/members", desk.share), member).await.expect(201);
        for destination in [replace, new_file(&desk, "b")] {
            let refused = refusal(bob.write(destination, FileDetails::default()).await);
            assert_eq!(refused, Refusal::PermissionDenied);
        }
    });
}

#[test]
fn a_stream_above_the_size_limit_cannot_be_committed() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let root = desk.fixture.token(desk.fixture.root).await;
        let limit = Some(json!({"settings": {"max_file_size_bytes": 10}}));
        desk.fixture.call("PATCH", &root, "/admin/tenant", limit).await.expect(200);
        let ann = call(&desk, desk.fixture.ann);
        let files = desk.fixture.state.ops.files(&ann);
        write(files, new_file(&desk, "fits"), &[1; 10]).await.expect("it is at the limit");
        let large = files.write(new_file(&desk, "large"), FileDetails::default()).await;
        let mut large = large.expect("her share");
        large.push(&[2; 6]).await.expect("it is below the limit");
        assert_eq!(refusal(large.push(&[2; 5]).await), Refusal::FileTooLarge { limit: 10 });
        // A caller that ignores the error must not commit the first six bytes.
        assert_eq!(refusal(large.commit(&[]).await), Refusal::FileTooLarge { limit: 10 });
        assert_eq!(desk.listed().await, 1);
    });
}

/// A lagging replica has the same effect as a change just after the write began.
#[test]
fn the_check_of_a_write_is_repeated_before_it_refuses_or_takes_much_content() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let root = desk.fixture.token(desk.fixture.root).await;
        let set_limit = async |bytes: u64| {
            let limit = Some(json!({"settings": {"max_file_size_bytes": bytes}}));
            desk.fixture.call("PATCH", &root, "/admin/tenant", limit).await.expect(200);
        };
        let ann = call(&desk, desk.fixture.ann);
        let files = desk.fixture.state.ops.files(&ann);
        let begin = async |name: &str| {
            files.write(new_file(&desk, name), FileDetails::default()).await.expect("her share")
        };
        set_limit(10).await;
        let mut raised = begin("raised").await;
        set_limit(4 << 20).await;
        raised.push(&[1; 11]).await.expect("it is below the new limit");
        raised.commit(&[]).await.expect("it is below the new limit");

        let mut lowered = begin("lowered").await;
        set_limit(10).await;
        let refused = refusal(lowered.push(&vec![1; 2 << 20]).await);
        assert_eq!(refused, Refusal::FileTooLarge { limit: 10 });
    });
}

#[test]
fn a_new_version_keeps_the_executable_bit_unless_the_request_states_one() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let file = desk.file("tool", b"one").await;
        let token = desk.fixture.token(desk.fixture.ann).await;
        let path = format!("/api/v1/files/{}/content", text(&file["id"]));
        for (query, expected) in
            [("", false), ("?executable=true", true), ("", true), ("?executable=false", false)]
        {
            let request = http::Request::put(format!("{path}{query}"))
                .header("authorization", format!("Bearer {token}"))
                .body(Body::from(format!("content {query} {expected}")));
            let response = desk.fixture.send(request.expect("a request")).await;
            assert_eq!(response.expect(200).json()["executable"], expected, "{query}");
        }
    });
}

#[test]
fn metrics_count_operations_and_bytes_of_every_protocol() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let ann = call(&desk, desk.fixture.ann);
        let files = desk.fixture.state.ops.files(&ann);
        let file = write(files, new_file(&desk, "direct"), b"12345").await.expect("her share");
        desk.file("http", b"123").await;
        desk.get(&format!("/files/{file}/content")).await.expect(200);
        desk.get(&format!("/files/{file}")).await.expect(200);
        files.stat(ItemId::File(file)).await.expect("her file");
        let request = http::Request::get("/metrics").body(Body::empty()).expect("a request");
        let metrics = send_to(api::metrics::router(desk.fixture.state.clone()), request).await;
        let metrics = metrics.expect(200).text();
        for line in [
            "scaidrive_uploads_bytes_total 8",
            "scaidrive_downloads_bytes_total 5",
            "scaidrive_file_operations_total{operation=\"stat\"} 2",
            "scaidrive_file_operations_total{operation=\"write\"} 1",
            "scaidrive_file_operations_total{operation=\"complete_upload\"} 1",
        ] {
            assert!(metrics.lines().any(|other| other == line), "{line} is not in {metrics}");
        }
    });
}

#[test]
fn the_trash_lists_when_and_by_whom_an_item_was_deleted() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let file = text(&desk.file("a", b"1").await["id"]);
        desk.fixture.call("DELETE", &desk.token, &format!("/files/{file}"), None).await.expect(204);
        let trash = desk.get(&format!("/trash?share_id={}", desk.share)).await.expect(200).json();
        let entry = &trash["items"][0];
        assert_eq!((text(&entry["id"]), text(&entry["type"])), (file, "file".to_owned()));
        assert_eq!(entry["deleted_by"], desk.fixture.ann.to_string());
        assert!(entry["deleted_at"].is_string(), "{entry}");
    });
}
