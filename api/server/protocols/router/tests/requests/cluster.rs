//! The routes for cluster administration.

use axum::body::Body;
use node_base::LEVELS;
use serde_json::{Value, json};

use crate::fixture::run;

const ROUTES: [&str; 7] = ["status", "nodes", "layout", "repair", "scrub", "gc", "lost-files"];

#[test]
fn only_super_administrators_can_read_the_cluster_status() {
    run(|fixture| async move {
        let (root, ann) = (fixture.token(fixture.root).await, fixture.token(fixture.ann).await);
        for what in ROUTES {
            let path = format!("/cluster/{what}");
            fixture.get(&ann, &path).await.expect(403);
            fixture.get(&root, &path).await.expect(200);
        }
        for (query, status) in [("cursor=a.b", 422), ("limit=1001", 422), ("tenant=none", 404)] {
            fixture.get(&root, &format!("/cluster/lost-files?{query}")).await.expect(status);
        }
        let status = fixture.get(&root, "/cluster/status").await.expect(200).json();
        assert_eq!((&status["nodes"], &status["voters"]), (&json!(1), &json!(1)));
        assert_eq!(status["leader_id"], status["node_id"]);
        assert_eq!(status["level"], json!(LEVELS.newest));
        let nodes = fixture.get(&root, "/cluster/nodes").await.expect(200).json();
        let own = &nodes["nodes"][0];
        assert_eq!((&own["version"], &own["level"]), (&status["version"], &status["level"]));
        assert_eq!((&nodes["total"], &nodes["nodes"][0]["role"]), (&json!(1), &json!("leader")));
        let none = fixture.get(&root, "/cluster/nodes?offset=1").await.expect(200).json();
        assert_eq!((&none["total"], &none["nodes"]), (&json!(1), &json!([])));
    });
}

#[test]
fn a_retry_returns_the_same_join_token() {
    run(|fixture| async move {
        let (root, ann) = (fixture.token(fixture.root).await, fixture.token(fixture.ann).await);
        let admit = async |token: &str, key: &str, body: Value| {
            let request = fixture
                .request("POST", "/cluster/nodes")
                .header("authorization", format!("Bearer {token}"))
                .header("idempotency-key", key)
                .body(Body::from(body.to_string()));
            fixture.send(request.expect("a request")).await
        };
        let body = json!({"expires_in_seconds": 600, "uses": 2});
        admit(&ann, "k", body.clone()).await.expect(403);
        let first = admit(&root, "k", body.clone()).await.expect(201).json();
        assert!(first["token"].as_str().expect("a token").starts_with("join_"));
        assert_eq!(admit(&root, "k", body.clone()).await.expect(201).json(), first);
        let other = admit(&root, "l", body).await.expect(201).json();
        assert_ne!(other["token"], first["token"]);
        let never = admit(&root, "m", json!({"expires_in_seconds": 0})).await.expect(422);
        assert!(never.text().contains("expires_in_seconds"), "{}", never.text());
    });
}

#[test]
fn the_last_node_and_unknown_nodes_cannot_be_removed() {
    run(|fixture| async move {
        let root = fixture.token(fixture.root).await;
        let nodes = fixture.get(&root, "/cluster/nodes").await.expect(200).json();
        let own = nodes["nodes"][0]["id"].to_string();
        let node = |id: &str| format!("/cluster/nodes/{id}");
        fixture
            .call("DELETE", &root, &format!("{}?force=true", node(&own)), None)
            .await
            .expect(422);
        fixture.call("POST", &root, &format!("{}/drain", node(&own)), None).await.expect(422);
        for unknown in ["77", "x", "18446744073709551616"] {
            fixture.call("DELETE", &root, &node(unknown), None).await.expect(404);
            let drain = format!("{}/drain", node(unknown));
            fixture.call("POST", &root, &drain, None).await.expect(404);
        }
    });
}

#[test]
fn only_super_administrators_can_limit_the_repair_rate() {
    run(|fixture| async move {
        let (root, ann) = (fixture.token(fixture.root).await, fixture.token(fixture.ann).await);
        let set = async |token: &str, rate: Value| {
            let body = json!({ "bytes_per_second_max": rate });
            fixture.call("PATCH", token, "/cluster/repair", Some(body)).await
        };
        set(&ann, json!(2_000_000)).await.expect(403);
        let refused = set(&root, json!(0)).await.expect(422);
        assert!(refused.text().contains("bytes_per_second_max"), "{}", refused.text());
        for rate in [json!(2_000_000), Value::Null] {
            let reply = set(&root, rate.clone()).await.expect(200).json();
            assert_eq!(reply["bytes_per_second_max"], rate);
            let reply = fixture.call("PATCH", &root, "/cluster/repair", Some(json!({}))).await;
            assert_eq!(reply.expect(200).json()["bytes_per_second_max"], rate, "no change");
            let reply = fixture.get(&root, "/cluster/repair").await.expect(200).json();
            assert_eq!(reply["bytes_per_second_max"], rate);
        }
    });
}
