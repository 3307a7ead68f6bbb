//! How a limit or a restriction ends a link, and what its managers see of that.

use reqwest::Method;
use serde_json::{Value, json};
use tests::{Api, Client, Start, TIMEOUT};

use super::{Content, Visitor, expect, get, http_from, owner_path, text};

const ANN: &str = "ann@example.com";

async fn reported_links(api: &Api, folder: &str) -> Vec<Value> {
    let report = get(api, &format!("/permissions/report/folder/{folder}")).await;
    let entries = report["entries"].as_array().expect("a list").iter();
    entries.map(|entry| entry["link"]["id"].clone()).filter(|id| !id.is_null()).collect()
}

#[tokio::test]
async fn a_used_up_link_is_shown_as_open_and_gives_nothing_new() {
    let home = tempfile::tempdir().expect("a folder");
    let server = Start::at(home.path()).ready();
    let ann = Api::new(&server.url, &server.token(ANN), TIMEOUT);
    let content = Content::create(&ann).await;
    for limit in ["max_views", "max_downloads"] {
        let link = content.link(&ann, &content.docs, json!({ limit: 1 })).await;
        let mut visitor = Visitor::new(&http_from(1), &server.url, &link);
        visitor.auth(json!({})).await.expect(200);
        visitor.get("/content?path=/a.txt").await.expect(200);
        let listed = visitor.get("/items").await.expect(200).json()["total"].take();
        let later = [(format!("docs/{limit}.txt"), "later".to_owned())];
        ann.upload_batch(&content.share, limit, &later).await.expect("a response");

        let items = visitor.get("/items").await.expect(200).json();
        assert!(items["total"] == listed && !items.to_string().contains(limit), "{items}");
        visitor.get(&format!("/content?path=/{limit}.txt")).await.expect(404);
        visitor.get("/content?path=/a.txt").await.expect(200);
        assert_eq!(get(&ann, &owner_path(&link)).await["status"], "active");
        assert_eq!(reported_links(&ann, &content.docs).await, [link["id"].clone()]);
        expect(&ann, 200, "PATCH", &owner_path(&link), json!({"disabled": true})).await;
        visitor.get("/content?path=/a.txt").await.expect(403);
    }

    let link = content.link(&ann, &content.file, json!({"max_views": 1})).await;
    let mut visitor = Visitor::new(&http_from(1), &server.url, &link);
    visitor.auth(json!({})).await.expect(200);
    visitor.get("/content").await.expect(200);
    let put = ann.request(Method::PUT, &format!("/files/{}/content", content.file));
    put.body("next").send().await.expect("a response").error_for_status().expect("a version");
    visitor.get("/content").await.expect(410);
    assert_eq!(get(&ann, &owner_path(&link)).await["status"], "expired");
}

#[tokio::test]
async fn a_restriction_names_the_links_inside_and_ends_those_that_are_not_kept() {
    let home = tempfile::tempdir().expect("a folder");
    let server = Start::at(home.path()).ready();
    let (ann, cli) =
        (Api::new(&server.url, &server.token(ANN), TIMEOUT), Client::new(&server, ANN));
    let content = Content::create(&ann).await;
    let place = |path: &str| format!("{}:/{path}", content.share);
    let link = content.link(&ann, &content.sub, json!({})).await;
    let (id, visitor) = (text(&link["id"]), Visitor::new(&http_from(1), &server.url, &link));
    assert_eq!(reported_links(&ann, &content.docs).await, [id.as_str()]);

    let ran = cli.run(&["acl", "inherit", &place("docs"), "off"]);
    assert!(ran.errors.contains("/docs/sub") && ran.errors.contains(&id), "{ran:?}");
    visitor.get("/items").await.expect(403);
    assert!(reported_links(&ann, &content.docs).await.is_empty());
    assert!(cli.run(&["inbox"]).output.contains("A link to \"sub\" was disabled"));
    cli.run(&["link", "enable", &id]);
    visitor.get("/items").await.expect(200);
    assert!(!cli.run(&["inbox"]).output.contains("was disabled"));

    for (flags, status) in [(&["--keep-links"][..], 200), (&[], 403)] {
        cli.run(&["mv", &place("docs/sub"), &place("")]);
        visitor.get("/items").await.expect(200);
        let ran = cli.run(&[&["mv", &place("sub"), &place("docs/")], flags].concat());
        assert!(ran.errors.contains("download link to"), "{ran:?}");
        visitor.get("/items").await.expect(status);
    }
}

#[tokio::test]
async fn a_restriction_through_the_api_limits_the_owners_unless_it_says_otherwise() {
    let home = tempfile::tempdir().expect("a folder");
    let server = Start::at(home.path()).ready();
    let ann = Api::new(&server.url, &server.token(ANN), TIMEOUT);
    let docs = Content::create(&ann).await.docs;
    for (query, limits) in [("?limit_owners=false", false), ("", true)] {
        let path = format!("/permissions/acl/folder/{docs}/inheritance{query}");
        expect(&ann, 200, "PUT", &path, json!({"inherit_from_parent": false})).await;
        assert_eq!(get(&ann, &format!("/sharing/folder/{docs}")).await["limits_owners"], limits);
    }
}
