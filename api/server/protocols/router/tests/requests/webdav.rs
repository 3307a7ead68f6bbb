//! WebDAV requests that race with a write.

use std::future::poll_fn;
use std::pin::Pin;
use std::task::Poll;

use axum::body::Body;
use http::{Request, StatusCode, header};

use super::files::Desk;
use crate::fixture::{Reply, run};

async fn send(
    desk: &Desk,
    method: &str,
    name: &str,
    headers: &[(&str, &str)],
    body: &'static str,
) -> Reply {
    let mut request = Request::builder()
        .method(method)
        .uri(format!("/dav/plans/{name}"))
        .header(header::AUTHORIZATION, format!("Bearer {}", desk.token));
    for (key, value) in headers {
        request = request.header(*key, *value);
    }
    desk.fixture.send(request.body(Body::from(body)).expect("a request")).await
}

/// Polls a request until it has been woken `wakeups` times. Returns its reply if it ends earlier.
async fn advance(
    request: &mut (impl Future<Output = Reply> + Unpin),
    mut wakeups: usize,
) -> Option<Reply> {
    poll_fn(|context| match Pin::new(&mut *request).poll(context) {
        Poll::Ready(reply) => Poll::Ready(Some(reply)),
        Poll::Pending if wakeups == 0 => Poll::Ready(None),
        Poll::Pending => {
            wakeups -= 1;
            Poll::Pending
        }
    })
    .await
}

/// Pauses a conditional request at each point at which it waits, and writes to its file there.
fn check(method: &'static str, replaces: bool) {
    run(move |fixture| async move {
        let desk = Desk::new(fixture).await;
        for wakeups in 0..usize::MAX {
            let (source, target) = (format!("old-{wakeups}.txt"), format!("new-{wakeups}.txt"));
            if replaces {
                send(&desk, "PUT", &target, &[], "target").await.expect(201);
            }
            let created = send(&desk, "PUT", &source, &[], "first").await.expect(201);
            let etag = created.headers["etag"].to_str().expect("ASCII");
            let destination = format!("/dav/plans/{target}");
            let headers = [("if-match", etag), ("destination", destination.as_str())];
            let mut request = Box::pin(send(&desk, method, &source, &headers, ""));
            if let Some(reply) = advance(&mut request, wakeups).await {
                assert!(reply.status.is_success(), "{}", reply.text());
                break;
            }
            // A command that the request has already proposed is applied before this one.
            send(&desk, "MKCOL", &format!("folder-{wakeups}"), &[], "").await.expect(201);
            let written = send(&desk, "PUT", &source, &[], "second").await;
            let reply = request.await;
            if written.status == StatusCode::CREATED {
                assert!(reply.status.is_success(), "{}", reply.text());
            } else {
                written.expect(204);
                reply.expect(412);
                assert_eq!(send(&desk, "GET", &source, &[], "").await.text(), "second");
            }
        }
    });
}

#[test]
fn a_conditional_delete_fails_after_a_concurrent_write() {
    check("DELETE", false);
}

#[test]
fn a_conditional_move_fails_after_a_concurrent_write() {
    check("MOVE", false);
    check("MOVE", true);
}
