//! Comments through their routes.

use api_ops::meta::Scopes;
use axum::body::Body;
use http::header;
use node_base::Duration;
use serde_json::{Value, json};

use super::files::{Desk, text};
use crate::fixture::{Fixture, run, send_to};

/// Returns Ann's desk, and the path of her file.
async fn scene(fixture: Fixture) -> (Desk, String) {
    let desk = Desk::new(fixture).await;
    let file = text(&desk.file("plan.txt", b"plan").await["id"]);
    (desk, format!("/files/{file}"))
}

async fn admit_bob(desk: &Desk) {
    let bob = desk.fixture.bob.to_string();
    let member = json!({"principal_type": "user", "principal_id": bob, "role": "reader"});
    desk.post(&format!("/shares/{}/members", desk.share), member).await.expect(201);
}

#[test]
fn a_reader_takes_part_in_a_thread_and_an_outsider_learns_nothing() {
    run(|fixture| async move {
        let (desk, file) = scene(fixture).await;
        let (fixture, list) = (&desk.fixture, format!("{file}/comments"));
        let (bob, people) =
            (fixture.token(fixture.bob).await, format!("{file}/mention-suggestions"));
        let question = json!({"text": "<i>Final</i>, @bob@example.com and @eve@example.com?"});
        let first = desk.post(&list, question.clone()).await.expect(201).json();
        assert_eq!(first["not_notified"], json!(["bob@example.com", "eve@example.com"]));
        assert_eq!(first["comment"]["text"], question["text"]);
        assert_eq!(desk.get(&people).await.expect(200).json()["users"], json!([]));
        let id = text(&first["comment"]["id"]);
        let (comment, resolution) = (format!("{list}/{id}"), format!("{list}/{id}/resolution"));
        let read_only = fixture.token_with(fixture.ann, Scopes::READ_ONLY).await;
        let body = |method: &str| matches!(method, "POST" | "PATCH").then(|| json!({"text": "x"}));
        for (method, path) in [
            ("GET", &list),
            ("GET", &people),
            ("POST", &list),
            ("PATCH", &comment),
            ("DELETE", &comment),
            ("PUT", &resolution),
            ("DELETE", &resolution),
        ] {
            fixture.call(method, &bob, path, body(method)).await.expect(404);
            let status = if method == "GET" { 200 } else { 403 };
            fixture.call(method, &read_only, path, body(method)).await.expect(status);
        }

        admit_bob(&desk).await;
        assert_eq!(desk.get(&people).await.json()["users"][0]["email"], "bob@example.com");
        let reply = json!({"text": "Yes", "reply_to": id, "mentions": [fixture.ann.to_string()]});
        let reply = fixture.call("POST", &bob, &list, Some(reply)).await.expect(201).json();
        assert_eq!(reply["comment"]["mentions"][0]["display_name"], "ann");
        for method in ["PATCH", "DELETE"] {
            let refused = fixture.call(method, &bob, &comment, body(method)).await.expect(403);
            assert!(refused.text().contains("Only its author"), "{}", refused.text());
        }
        fixture.call("PUT", &bob, &resolution, None).await.expect(204);
        fixture.call("PATCH", &desk.token, &comment, body("PATCH")).await.expect(200);
        let page = fixture.get(&bob, &format!("{list}?limit=1")).await.expect(200).json();
        let shown = &page["comments"][0];
        assert_eq!((&page["total"], &shown["text"]), (&json!(2), &json!("x")));
        assert_eq!(shown["resolved_by"]["display_name"], "bob");
        assert!(shown["edited_at"].is_string() && shown["can_delete"] == false, "{shown}");

        let erase = format!("/admin/users/{}/comments", fixture.bob);
        fixture.call("DELETE", &desk.token, &erase, None).await.expect(403);
        let root = fixture.token(fixture.root).await;
        assert_eq!(fixture.call("DELETE", &root, &erase, None).await.json(), json!({"deleted": 1}));
        fixture.call("DELETE", &desk.token, &comment, None).await.expect(204);
        assert_eq!(desk.get(&list).await.json()["total"], 0);
    });
}

#[test]
fn a_repeated_request_adds_one_comment_and_bad_input_none() {
    run(|fixture| async move {
        let (desk, file) = scene(fixture).await;
        let list = format!("{file}/comments");
        let mut responses = Vec::new();
        for _ in 0..2 {
            let request = desk.fixture.request("POST", &list).header("idempotency-key", "once");
            let request = request
                .header(header::AUTHORIZATION, format!("Bearer {}", desk.token))
                .header(header::CONTENT_TYPE, "application/json")
                .body(Body::from(json!({"text": "Once"}).to_string()));
            responses.push(desk.fixture.send(request.unwrap()).await.expect(201).json());
        }
        assert_eq!(responses[0], responses[1]);
        let unknown = node_base::CommentId::from(1).to_string();
        let crowd = vec![desk.fixture.bob.to_string(); 21];
        for (body, status) in [
            (json!({"text": ""}), 422),
            (json!({"text": "a\u{0}b"}), 422),
            (json!({"text": "x".repeat(10_001)}), 422),
            (json!({"text": "x", "mentions": ["bob"]}), 422),
            (json!({"text": "x", "mentions": crowd}), 422),
            (json!({"text": "x", "reply_to": "first"}), 422),
            (json!({"text": "x", "reply_to": unknown}), 404),
        ] {
            desk.post(&list, body).await.expect(status);
        }
        for query in ["limit=101", "wait=5", "revision=1&wait=61", "revision=-1"] {
            desk.get(&format!("{list}?{query}")).await.expect(422);
        }
        assert_eq!(desk.get(&list).await.json()["total"], 1);

        for _ in 1..200 {
            desk.post(&list, json!({"text": "More"})).await.expect(201);
        }
        let refused = desk.post(&list, json!({"text": "More"})).await.expect(429);
        assert!(refused.text().contains("200 comments in 10 minutes"), "{}", refused.text());
        assert!(refused.headers.contains_key(header::RETRY_AFTER));
    });
}

#[test]
fn a_long_poll_ends_with_a_comment_on_its_file() {
    run(|fixture| async move {
        let (desk, file) = scene(fixture).await;
        let (fixture, other) = (&desk.fixture, text(&desk.file("other", b"other").await["id"]));
        admit_bob(&desk).await;
        let bob = format!("Bearer {}", fixture.token(fixture.bob).await);
        let poll = |revision: &Value| {
            let path = format!("{file}/comments?revision={revision}&wait=60");
            let request = fixture.request("GET", &path).header(header::AUTHORIZATION, &bob);
            fixture
                .world
                .spawn(send_to(fixture.router.clone(), request.body(Body::empty()).unwrap()))
        };
        let second = Duration::from_secs(1);
        let waiting = poll(&json!(0));
        fixture.world.sleep(second).await;
        desk.post(&format!("/files/{other}/comments"), json!({"text": "No"})).await.expect(201);
        fixture.world.sleep(second).await;
        let stats = fixture.state.ops.feed().wait_stats();
        assert_eq!((stats.waiting, stats.wakeups), (1, 0));
        desk.post(&format!("{file}/comments"), json!({"text": "Yes"})).await.expect(201);
        let page = fixture.world.within(second, waiting).await.unwrap().unwrap().json();
        assert_eq!(page["comments"][0]["text"], "Yes");

        let waiting = poll(&page["revision"]);
        fixture.world.sleep(second).await;
        let member = format!("/shares/{}/members/{}", desk.share, fixture.bob);
        fixture.call("DELETE", &desk.token, &member, None).await.expect(204);
        desk.post(&format!("{file}/comments"), json!({"text": "Secret"})).await.expect(201);
        waiting.await.unwrap().expect(404);
    });
}

#[test]
fn a_page_can_hide_resolved_threads_and_find_a_comment() {
    run(|fixture| async move {
        let (desk, file) = scene(fixture).await;
        let (list, mut ids) = (format!("{file}/comments"), Vec::<String>::new());
        let comments = [("a", None), ("b", None), ("c", Some(1)), ("d", Some(1)), ("e", None)];
        for (word, thread) in comments {
            let body = json!({"text": word, "reply_to": thread.map(|at: usize| &ids[at])});
            ids.push(text(&desk.post(&list, body).await.expect(201).json()["comment"]["id"]));
        }
        for id in [&ids[0], &ids[4]] {
            let path = format!("{list}/{id}/resolution");
            desk.fixture.call("PUT", &desk.token, &path, None).await.expect(204);
        }
        // The page's first comment, the start of its thread, and three numbers.
        let fields =
            ["/comments/0/text", "/thread_start/text", "/offset", "/total", "/resolved_threads"];
        for (query, expected) in [
            ("hide_resolved=true".to_owned(), json!(["b", null, 0, 3, 2])),
            (format!("hide_resolved=true&keep={}", ids[0]), json!(["a", null, 0, 4, 1])),
            (format!("hide_resolved=true&around={}", ids[4]), json!(["d", "b", 2, 3, 2])),
            (format!("around={}", ids[3]), json!(["c", "b", 2, 5, 2])),
            ("around=gone&offset=4".to_owned(), json!(["e", null, 4, 5, 2])),
            ("offset=9".to_owned(), json!([null, null, 9, 5, 2])),
        ] {
            let page = desk.get(&format!("{list}?limit=2&{query}")).await.expect(200).json();
            assert_eq!(json!(fields.map(|field| page.pointer(field))), expected, "{query}");
            assert_eq!(page["open_threads"], 1);
        }
    });
}

#[test]
fn a_typed_name_mentions_its_reader_and_any_other_is_reported() {
    run(|fixture| async move {
        let (desk, file) = scene(fixture).await;
        let list = format!("{file}/comments");
        let early = desk.post(&list, json!({"text": "@bob?"})).await.expect(201).json();
        assert_eq!(early["not_notified"], json!(["bob"]));
        admit_bob(&desk).await;
        for (typed, mentioned, missed) in [
            ("Ask @Bob, or (@bob).", 1, json!([])),
            ("@bob's figures, @bob@example.com", 1, json!([])),
            ("@bobby and @bob-eve", 0, json!(["bobby", "bob-eve"])),
            ("Write to eve@bob @10:30, or @ noon", 0, json!([])),
        ] {
            let written = desk.post(&list, json!({"text": typed})).await.expect(201).json();
            let mentions = written["comment"]["mentions"].as_array().unwrap().len();
            assert_eq!((mentions, &written["not_notified"]), (mentioned, &missed), "{typed}");
        }
    });
}
