//! Slow clients do not block others.

use axum::body::{Body, BodyDataStream};
use futures_util::StreamExt;
use http::header;
use node_base::Duration;
use tower::ServiceExt;

use super::files::Desk;
use crate::fixture::run;

/// More downloads than fit in the node's read budget.
const STALLED: usize = 40;
const CHUNK: usize = 1 << 20;
const LONG: Duration = Duration::from_secs(600);

/// Starts a download and reads its first frame.
async fn begin(desk: &Desk, path: &str) -> BodyDataStream {
    let request = desk
        .fixture
        .request("GET", path)
        .header(header::AUTHORIZATION, format!("Bearer {}", desk.token))
        .body(Body::empty());
    let response = desk.fixture.router.clone().oneshot(request.expect("a request")).await;
    let mut body = response.expect("routers are infallible").into_body().into_data_stream();
    body.next().await.expect("it is not empty").expect("it is intact");
    body
}

#[test]
fn stalled_downloads_do_not_block_others() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let world = desk.fixture.world.clone();
        let mut bytes = vec![0; 4 * CHUNK];
        world.fill_random(&mut bytes);
        let chunks: Vec<&[u8]> = bytes.chunks(CHUNK).collect();
        let session = desk.session("film", &chunks).await;
        for (index, chunk) in chunks.iter().enumerate() {
            desk.chunk(&session, &index.to_string(), chunk).await.expect(200);
        }
        let file = desk.complete(&session).await.expect(200).json();
        let path = format!("/files/{}/content", file["id"].as_str().expect("an id"));
        let mut stalled = Vec::new();
        for _ in 0..STALLED {
            let begun = world.within(LONG, begin(&desk, &path)).await;
            stalled.push(begun.expect("those before do not hold it up"));
        }
        let whole = world.within(LONG, desk.get(&path)).await;
        assert!(whole.expect("it comes").expect(200).body == bytes);
    });
}
